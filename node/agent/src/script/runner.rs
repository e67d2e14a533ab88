//! The process that runs one script: it masks and writes the log, stops the script when its time is up, and writes the
//! ending. The script ends with its own process, even if a daemon keeps its output open.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use muster_model::Output;
use muster_types::agent::{Ending, Script};
use nix::fcntl::{Flock, FlockArg};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::mask::Mask;
use super::{ENDING, FOLDER, STOP, TICKET, log};
use crate::Error;
use crate::home::{self, Home};

/// How long a script has between TERM and KILL.
const GRACE: Duration = Duration::from_secs(10);

/// How long the rest of its output may take after its end.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// The time between two looks at the clock and for a stop.
const TICK: Duration = Duration::from_millis(200);

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

enum Event {
    Printed(Vec<u8>),
    Closed,
    Exited(io::Result<ExitStatus>),
}

pub fn run() -> Result<(), Error> {
    let home = Home::open()?;
    let (dir, work) = (home.kept.join(FOLDER), home.passing.join(FOLDER));
    let ticket = Flock::lock(File::open(dir.join(TICKET))?, FlockArg::LockExclusive)
        .map_err(|(_, error)| error)?;
    io::stdout().write_all(b"\n")?;
    let script: Script = serde_json::from_reader(io::stdin().lock())?;
    let (ending, events) = match start(&script, &work) {
        Ok((group, events)) => (watch(&script, (&dir, &work), group, &events), Some(events)),
        Err(error) => (
            Ending {
                message: format!("the script cannot be started: {error}"),
                ..Ending::default()
            },
            None,
        ),
    };
    fs::remove_dir_all(&work).ok();
    home::write(
        &dir.join(ENDING),
        &Ending {
            ticket: script.ticket,
            ..ending
        },
    )?;
    drop(ticket);
    // A daemon that the script has started would die of a closed pipe.
    events.into_iter().flatten().for_each(drop);
    Ok(())
}

/// `/run` is mounted without `exec`, so this reads the first line as the kernel would.
fn start(script: &Script, work: &Path) -> Result<(Pid, Receiver<Event>), Error> {
    fs::remove_dir_all(work).ok();
    ["outputs", "secrets"]
        .into_iter()
        .try_for_each(|it| home::make_private(&work.join(it)))?;
    let (text, file) = (
        script.text.trim_start_matches(['\u{feff}', '\n', ' ']),
        work.join("script"),
    );
    fs::write(&file, text)?;
    let first = text
        .lines()
        .next()
        .and_then(|it| it.strip_prefix("#!"))
        .unwrap_or("/bin/sh")
        .trim();
    let (program, argument) = first
        .split_once([' ', '\t'])
        .map_or((first, None), |(program, rest)| {
            (program, Some(rest.trim()))
        });
    let (mut reader, writer) = io::pipe()?;
    let mut command = Command::new(program);
    command
        .args(argument)
        .arg(file)
        .current_dir(work)
        .process_group(0)
        .env("MUSTER_STEP", work);
    let unset = [("PATH", PATH), ("HOME", "/root")]
        .into_iter()
        .filter(|(name, _)| std::env::var_os(name).is_none());
    command
        .envs(unset)
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer);
    let mut child = command
        .spawn()
        .map_err(|error| format!("{program}: {error}"))?;
    drop(command);
    let (group, (sender, events)) = (Pid::from_raw(child.id().try_into()?), mpsc::sync_channel(4));
    let exits = sender.clone();
    thread::spawn(move || exits.send(Event::Exited(child.wait())));
    thread::spawn(move || {
        let mut buffer = vec![0; 64 << 10];
        while let Some(bytes @ [_, ..]) = reader
            .read(&mut buffer)
            .ok()
            .and_then(|length| buffer.get(..length))
        {
            sender.send(Event::Printed(bytes.to_vec()))?;
        }
        sender.send(Event::Closed)
    });
    Ok((group, events))
}

fn watch(
    script: &Script,
    (dir, work): (&Path, &Path),
    group: Pid,
    events: &Receiver<Event>,
) -> Ending {
    let (mut log, mut mask, mut secrets) =
        (log::Writer::new(dir), Mask::default(), BTreeMap::new());
    mask.hide(script.secrets.iter());
    let mut learn_secrets = |mask: &mut Mask| {
        let now = outputs(&work.join("secrets"));
        if now != secrets {
            mask.hide(script.secrets.iter().chain(now.values()));
            secrets = now;
        }
    };
    let (began, limit) = (Instant::now(), Duration::from_secs(script.timeout_secs));
    let (mut stopped, mut exited, mut is_closed) =
        (None::<(Instant, String)>, None::<(Instant, _)>, false);
    while exited
        .as_ref()
        .is_none_or(|(at, _)| !is_closed && at.elapsed() < LAST_WORDS)
    {
        match events.recv_timeout(TICK) {
            Ok(Event::Printed(bytes)) => {
                learn_secrets(&mut mask);
                // A full disk must not stop the script.
                log.add(&mask.add(&bytes)).ok();
            }
            Ok(Event::Closed) => is_closed = true,
            Ok(Event::Exited(status)) => exited = Some((Instant::now(), status)),
            Err(_) => {}
        }
        match &stopped {
            _ if script.unstoppable || exited.is_some() => {}
            Some((at, _)) if at.elapsed() >= GRACE => {
                killpg(group, Signal::SIGKILL).unwrap_or_default()
            }
            Some(_) => {}
            None => {
                let late = (began.elapsed() >= limit)
                    .then(|| format!("it has timed out after {} s", script.timeout_secs));
                stopped = late
                    .or_else(|| dir.join(STOP).exists().then(|| "it was stopped".to_owned()))
                    .map(|why| (Instant::now(), why));
                if stopped.is_some() {
                    killpg(group, Signal::SIGTERM).ok();
                }
            }
        }
    }
    learn_secrets(&mut mask);
    log.add(&mask.finish()).ok();
    let status = exited.and_then(|(_, status)| status.ok());
    let failure = match (
        stopped,
        status.and_then(|it| it.code()),
        status.and_then(|it| it.signal()),
    ) {
        (Some((_, why)), ..) => {
            killpg(group, Signal::SIGKILL).ok();
            Some(why)
        }
        (_, Some(0), _) => None,
        (_, Some(code), _) => Some(format!("exit code {code}")),
        (_, None, signal) => Some(format!("signal {}", signal.unwrap_or(0))),
    };
    let said = text(&work.join("message"))
        .map(|it| String::from_utf8_lossy(&mask.whole(it.as_bytes())).into_owned());
    let (hidden, outputs): (BTreeMap<_, _>, _) = outputs(&work.join("outputs"))
        .into_iter()
        .partition(|(_, it)| mask.finds(it));
    Ending {
        done: failure.is_none(),
        reboot: work.join("reboot").exists(),
        again: work.join("again").exists(),
        message: Vec::from_iter(failure.into_iter().chain(said)).join(": "),
        outputs,
        secrets: hidden.into_iter().chain(secrets).collect(),
        ..Ending::default()
    }
}

/// The beginning of a file, without its last line end. It is long enough for a node to see that it is too long.
fn text(file: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    file.is_file()
        .then(|| File::open(file))?
        .ok()?
        .take(Output::OCTETS_MAX as u64 + 2)
        .read_to_end(&mut bytes)
        .ok()?;
    Some(String::from_utf8_lossy(bytes.strip_suffix(b"\n").unwrap_or(&bytes)).into_owned())
}

/// The files of a folder, up to the first one that is beyond the limits of a node.
fn outputs(dir: &Path) -> BTreeMap<String, String> {
    let (mut all, mut octets) = (BTreeMap::new(), 0);
    for file in fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .take(Output::COUNT_MAX + 1)
    {
        if let Some(text) = text(&file.path()).filter(|_| octets <= Output::OCTETS_MAX) {
            octets += text.len();
            all.insert(file.file_name().to_string_lossy().into_owned(), text);
        }
    }
    all
}
