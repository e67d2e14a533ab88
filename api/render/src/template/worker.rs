//! Compiles and renders in separate processes, because the template engine has no limits for time and memory. A
//! process that takes too long is killed. One that uses too much memory fails by itself.
//!
//! A worker is this program, started again. It reads orders from its standard input and writes answers to its
//! standard output. Each is JSON after its length, in four bytes, big endian. The worker sends an empty answer
//! once it has compiled new templates, and then one answer for each text. An order contains several texts,
//! because one round trip takes longer than rendering most of them.

use std::io::{self, BufReader, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use nix::sys::resource::{Resource, setrlimit};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::runtime::{Handle, RuntimeFlavor};

use super::compile::{Compiled, Problem, Sources};
use super::groups::GroupsJson;
use super::variables::{Changes, Variables, read_groups};
use super::{OUTPUT_MAX, TURNS_MAX, What, render_here};

/// The subcommand that starts the program as a worker.
pub const COMMAND: &str = "render-worker";

/// How long a text may take.
const RENDER: Duration = Duration::from_secs(1);

/// How long all texts of an order may take together. This is less than the time that callers wait.
const ALL: Duration = Duration::from_millis(1700);

/// How long a worker may take to compile all templates. It does this first when they are new to it.
const COMPILE: Duration = Duration::from_secs(4);

/// Memory limit of a worker, in bytes.
const MEMORY_MAX: u64 = 256 << 20;

/// CPU time limit of a worker, in seconds, so that it ends even if nobody is left to kill it.
const LIFE_SECS: u64 = 600;

/// Longest order or answer, in bytes.
const FRAME_MAX: usize = 64 << 20;

/// How many bytes of answers are read at a time.
const READ_BYTES: usize = 64 << 10;

static PROGRAM: OnceLock<PathBuf> = OnceLock::new();

/// Idle workers.
static IDLE: Mutex<Vec<Worker>> = Mutex::new(Vec::new());

/// A text to render.
pub(super) struct WantedText<'a> {
    pub variables: &'a Value,
    pub groups: Option<&'a GroupsJson>,
    pub what: &'a What,
}

/// The groups of a text. A worker keeps the last ones from one order to the next.
#[derive(Serialize, Deserialize)]
enum OrderedGroups<Json> {
    None,
    Last,
    New(Json),
}

#[derive(Serialize)]
struct Order<'a> {
    /// All templates, unless they are the same as in the previous order.
    texts: Option<Vec<(&'a str, &'a str)>>,
    wanted: Vec<OrderedText<&'a str, &'a Value, &'a What>>,
}

#[derive(Deserialize)]
struct Received {
    texts: Option<Vec<(String, String)>>,
    wanted: Vec<OrderedText<String, Value, What>>,
}

type OrderedText<Text, V, W> = (Changes<Text, V>, OrderedGroups<Text>, W);

/// The result for a text.
type Rendered = Result<String, Problem>;

/// From now on, renders in separate processes of `program`.
pub fn isolate(program: &Path) {
    let _ = PROGRAM.set(program.to_owned());
}

/// Renders texts in workers. `None` when [`isolate`] was not called, and texts are rendered in this process.
pub(super) fn render(sources: &Sources, wanted: &[WantedText<'_>]) -> Option<Vec<Rendered>> {
    let program = PROGRAM.get()?;
    let end = Instant::now() + ALL;
    let mut rendered = Vec::with_capacity(wanted.len());
    while let Some(left) = wanted.get(rendered.len()..).filter(|left| !left.is_empty()) {
        let failure = match Instant::now() < end {
            true => ask(program, sources, left, end, &mut rendered),
            false => Err(WorkerFailure::Unreached),
        };
        // The first text without an answer caused the failure. Another worker gets the texts after it.
        if let Err(failure) = failure {
            rendered.push(Err(failure.problem()));
        }
    }
    Some(rendered)
}

/// Asks a worker for something that needs no variables. `None` when [`isolate`] was not called.
pub(super) fn inquire(sources: &Sources, what: &What) -> Option<Rendered> {
    // Otherwise each request would start a worker of its own.
    static TURN: Mutex<()> = Mutex::new(());
    PROGRAM.get()?;
    let nothing = Value::Object(serde_json::Map::new());
    without_holding_up_tasks(|| {
        let _turn = TURN.lock();
        let wanted = WantedText {
            variables: &nothing,
            groups: None,
            what,
        };
        render(sources, &[wanted])?.pop()
    })
}

/// Checks are also made by async tasks. While one of them waits, another thread takes over the others.
fn without_holding_up_tasks<T>(wait: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(wait),
        _ => wait(),
    }
}

/// Sends an order to a worker, and keeps the worker for the next order if it still works.
fn ask(
    program: &Path,
    sources: &Sources,
    wanted: &[WantedText<'_>],
    end: Instant,
    rendered: &mut Vec<Rendered>,
) -> Result<(), WorkerFailure> {
    let idle = IDLE.lock().pop();
    let before = rendered.len();
    if let Some(mut worker) = idle {
        match worker.ask(sources, wanted, end, rendered) {
            // The worker may have ended while it was idle, or had too little memory left from earlier
            // orders. That is not the fault of this order.
            Err(WorkerFailure::Gone(_)) => {}
            asked => return asked.map(|()| worker.keep()),
        }
    }
    let answered = rendered.len().saturating_sub(before);
    let left = wanted.get(answered..).unwrap_or_default();
    let mut worker = Worker::start(program).map_err(WorkerFailure::Start)?;
    worker.ask(sources, left, end, rendered)?;
    worker.keep();
    Ok(())
}

/// Why a worker gave no answer.
enum WorkerFailure {
    Start(io::Error),
    Late,
    /// The text was not rendered, because others took too long.
    Unreached,
    /// The worker ended, with this status if it is known.
    Gone(Option<ExitStatus>),
    TooLong,
}

impl WorkerFailure {
    fn problem(self) -> Problem {
        let unreached = matches!(self, Self::Unreached);
        let message = match self {
            Self::Start(error) => format!("cannot start a process to render it: {error}"),
            Self::Late => format!("rendering takes longer than {} s", RENDER.as_secs()),
            Self::Unreached => {
                "it was not rendered, because the texts before it took too long".to_owned()
            }
            Self::Gone(status) => {
                let status = status.map_or_else(|| "no status".to_owned(), |it| it.to_string());
                format!(
                    "rendering needs more than {} MiB of memory, or the template engine crashed ({status})",
                    MEMORY_MAX >> 20
                )
            }
            Self::TooLong => format!(
                "the template has more than {} MiB of input",
                FRAME_MAX >> 20
            ),
        };
        Problem {
            unreached,
            ..Problem::message(message)
        }
    }
}

/// The socket that is the standard input and output of a worker. Unlike a pipe, it can be read with a time limit.
struct WorkerConnection {
    socket: UnixStream,
    deadline: Instant,
}

impl Read for WorkerConnection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // A limit of zero is not valid, and an answer that has arrived counts even after the deadline.
        let left = self.deadline.saturating_duration_since(Instant::now());
        let left = left.max(Duration::from_micros(1));
        self.socket.set_read_timeout(Some(left))?;
        self.socket.read(buffer)
    }
}

struct Worker {
    child: Child,
    connection: BufReader<WorkerConnection>,
    /// The templates that it has.
    sources: Option<Sources>,
    /// The groups that it has.
    groups: Option<GroupsJson>,
}

impl Worker {
    fn start(program: &Path) -> io::Result<Self> {
        let (socket, of_worker) = UnixStream::pair()?;
        // A worker that was stopped takes no order.
        socket.set_write_timeout(Some(COMPILE))?;
        let child = Command::new(program)
            .arg(COMMAND)
            .env_clear()
            .stdin(OwnedFd::from(of_worker.try_clone()?))
            .stdout(OwnedFd::from(of_worker))
            .stderr(Stdio::null())
            .spawn()?;
        let connection = WorkerConnection {
            socket,
            deadline: Instant::now(),
        };
        Ok(Self {
            child,
            connection: BufReader::with_capacity(READ_BYTES, connection),
            sources: None,
            groups: None,
        })
    }

    /// Sends an order, and adds each answer to `rendered` until there is a failure.
    fn ask(
        &mut self,
        sources: &Sources,
        wanted: &[WantedText<'_>],
        end: Instant,
        rendered: &mut Vec<Rendered>,
    ) -> Result<(), WorkerFailure> {
        let began = Instant::now();
        let known = self
            .sources
            .as_ref()
            .is_some_and(|known| known.same(sources));
        let mut before = None;
        let changed = wanted.iter().map(|text| {
            let changes = Changes::between(before.replace(text.variables), text.variables);
            (changes, self.order_groups(text.groups), text.what)
        });
        let order = Order {
            texts: (!known).then(|| sources.texts().collect()),
            wanted: changed.collect(),
        };
        let order = serde_json::to_vec(&order).map_err(|_| WorkerFailure::TooLong)?;
        if order.len() > FRAME_MAX {
            return Err(WorkerFailure::TooLong);
        }
        if write_frame(&mut self.connection.get_mut().socket, &order).is_err() {
            return Err(self.gone());
        }
        let mut end = end;
        if !known {
            self.answer_within(COMPILE)?;
            // Starting and compiling do not count against the time for the texts.
            end += began.elapsed();
            self.sources = Some(sources.clone());
        }
        for text in wanted {
            let patience = match text.what {
                What::Check(_) | What::Problems => COMPILE,
                What::Named(_)
                | What::Trial(_)
                | What::Inspect(_)
                | What::Text(_)
                | What::Refusal(_) => end.saturating_duration_since(Instant::now()).min(RENDER),
            };
            let answer = match self.answer_within(patience) {
                Err(WorkerFailure::Late) if patience < RENDER => {
                    return Err(WorkerFailure::Unreached);
                }
                answer => answer?,
            };
            let answer = serde_json::from_slice(&answer).map_err(|_| self.gone())?;
            rendered.push(answer);
        }
        Ok(())
    }

    fn order_groups<'a>(&mut self, groups: Option<&'a GroupsJson>) -> OrderedGroups<&'a str> {
        let Some(groups) = groups else {
            return OrderedGroups::None;
        };
        match self.groups.replace(Arc::clone(groups)) {
            Some(last) if last == *groups => OrderedGroups::Last,
            _ => OrderedGroups::New(groups),
        }
    }

    fn keep(self) {
        let mut idle = IDLE.lock();
        if idle.len() < TURNS_MAX {
            idle.push(self);
        }
    }

    fn answer_within(&mut self, patience: Duration) -> Result<Vec<u8>, WorkerFailure> {
        self.connection.get_mut().deadline = Instant::now() + patience;
        match read_frame(&mut self.connection) {
            Ok(Some(answer)) => Ok(answer),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(WorkerFailure::Late),
            Ok(None) | Err(_) => Err(self.gone()),
        }
    }

    /// Returns how the worker ended. If it had already ended, the kill does not change its status.
    fn gone(&mut self) -> WorkerFailure {
        let _ = self.child.kill();
        WorkerFailure::Gone(self.child.wait().ok())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The main loop of a worker: renders until its input is closed.
pub fn work() -> io::Result<()> {
    let limit = |resource, most| setrlimit(resource, most, most).map_err(io::Error::from);
    limit(Resource::RLIMIT_DATA, MEMORY_MAX)?;
    limit(Resource::RLIMIT_CPU, LIFE_SECS)?;
    limit(Resource::RLIMIT_CORE, 0)?;
    let (mut orders, mut answers) = (io::stdin().lock(), io::stdout().lock());
    let mut compiled = Arc::new(Compiled::default());
    let mut last_groups = None;
    while let Some(order) = read_frame(&mut orders)? {
        let order: Received = serde_json::from_slice(&order)?;
        if let Some(texts) = &order.texts {
            let texts = texts.iter().map(|(name, text)| (&**name, &**text));
            compiled = Arc::new(Compiled::new(texts));
            // The time for rendering starts here.
            write_frame(&mut answers, &[])?;
        }
        let mut variables = Variables::default();
        for (changes, groups, what) in &order.wanted {
            // The texts after it would see wrong variables. JSON has no value that the engine refuses.
            variables.change(changes).map_err(io::Error::other)?;
            let groups = match groups {
                OrderedGroups::None => None,
                OrderedGroups::Last => last_groups.clone(),
                OrderedGroups::New(json) => {
                    last_groups = Some(read_groups(json).map_err(io::Error::other)?);
                    last_groups.clone()
                }
            };
            let variables = variables.clone().with_groups(groups);
            let answer: Rendered = render_here(&compiled, variables, what);
            write_frame(&mut answers, &serde_json::to_vec(&answer)?)?;
        }
    }
    Ok(())
}

fn write_frame(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    let length = u32::try_from(bytes.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    // One write, so that the reader wakes once.
    to.write_all(&[&length.to_be_bytes(), bytes].concat())?;
    to.flush()
}

/// The next frame. `None` at the end of the input.
fn read_frame(from: &mut impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut length = [0; 4];
    match from.read_exact(&mut length) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    let length = u64::from(u32::from_be_bytes(length));
    if length > FRAME_MAX.max(2 * OUTPUT_MAX) as u64 {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut bytes = Vec::new();
    let read = from.take(length).read_to_end(&mut bytes)? as u64;
    if read < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(Some(bytes))
}
