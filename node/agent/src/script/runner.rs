//! The process that runs one script: it masks and writes the log, stops the script when its time is up, and writes the
//! ending. A script ends with its own process, even if a daemon keeps its output open. One that is stopped ends with the
//! last of its descendants.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, PipeReader, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, SendError, SyncSender};
use std::time::{Duration, Instant};
use std::{env, thread};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_agent_protocol::mask::Mask;
use muster_agent_protocol::messages::{Proxy, Script, ScriptEnding, exit_message};
use nix::fcntl::{Flock, FlockArg};
use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;

use super::folders::Folders;
use super::{descendants, ending, files, log};
use crate::home::{self, Home};
use crate::{AgentError, variable};

/// How long a script and its descendants have between TERM and KILL.
const GRACE: Duration = Duration::from_secs(10);

/// How long descendants are waited for after KILL. One that hangs in a driver never ends.
const AFTER_KILL: Duration = Duration::from_secs(5);

/// How long the rest of its output may take after its end.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// The time between two looks at the clock and for a stop.
const TICK: Duration = Duration::from_millis(200);

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Some programs read only the small names, and some only the capital ones.
const PROXY_VARIABLES: [&str; 4] = ["http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"];
const NO_PROXY_VARIABLES: [&str; 2] = ["no_proxy", "NO_PROXY"];

enum Event {
    Printed(Vec<u8>),
    /// No process has the output open.
    Closed,
    /// The script's own process has ended.
    Exited(WaitStatus),
    /// No descendant is left.
    Alone,
}

pub fn run() -> Result<(), AgentError> {
    let folders = Folders::of(&Home::open()?);
    let ticket = Flock::lock(File::open(folders.ticket())?, FlockArg::LockExclusive)
        .map_err(|(_, error)| error)?;
    io::stdout().write_all(b"\n")?;
    let script: Script = serde_json::from_reader(io::stdin().lock())?;
    let mut watch = start(&script, &folders.work)
        .map(|(process, events)| Watch::new(&script, &folders, process, events));
    let mut ending = match &mut watch {
        Ok(watch) => watch.until_end(),
        Err(error) => ScriptEnding {
            message: format!(
                "the script cannot be started in {}: {error}",
                folders.work.display()
            ),
            ..ScriptEnding::default()
        },
    };
    if ending.done {
        match files::collect(&folders.work, &folders.files()) {
            Ok(files) => ending.files = files,
            Err(why) => ending.lose_files(&why),
        }
    }
    fs::remove_dir_all(&folders.work).ok();
    let (bytes, left_out) = log::bounded(&folders.shared).unwrap_or_default();
    folders.keep(&ScriptEnding {
        ticket: script.ticket,
        log: BASE64_STANDARD.encode(bytes),
        left_out,
        ..ending
    })?;
    drop(ticket);
    if let Ok(watch) = watch {
        watch.outlast_daemons();
    }
    Ok(())
}

fn start(script: &Script, work: &Path) -> Result<(Pid, Receiver<Event>), AgentError> {
    fs::remove_dir_all(work).ok();
    for folder in ["outputs", "secrets", files::FOLDER] {
        home::make_private(&work.join(folder))?;
    }
    let text = script.text.trim_start_matches(['\u{feff}', '\n', ' ']);
    let file = work.join("script");
    fs::write(&file, text)?;
    let (reader, writer) = io::pipe()?;
    let mut command = interpreter(text);
    command
        .arg(file)
        .current_dir(work)
        .process_group(0)
        .env("MUSTER_STEP", work)
        .envs(variables(script))
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer);
    descendants::adopt()?;
    let id = command
        .spawn()
        .map(|child| child.id())
        .map_err(|error| format!("{}: {error}", command.get_program().to_string_lossy()))?;
    drop(command);
    let process = Pid::from_raw(id.try_into()?);
    let (sender, events) = mpsc::sync_channel(4);
    let exits = sender.clone();
    thread::spawn(move || tell_exits(process, &exits));
    thread::spawn(move || tell_output(reader, &sender));
    Ok((process, events))
}

/// `/run` is mounted without `exec`, so this reads the first line as the kernel would.
fn interpreter(text: &str) -> Command {
    let first = text.lines().next().and_then(|it| it.strip_prefix("#!"));
    let first = first.unwrap_or("/bin/sh").trim();
    let Some((program, argument)) = first.split_once([' ', '\t']) else {
        return Command::new(first);
    };
    let mut command = Command::new(program);
    command.arg(argument.trim());
    command
}

/// What a script gets besides the environment of the agent. That comes first, also if it names a proxy.
fn variables(script: &Script) -> Vec<(&'static str, String)> {
    let is_unset = |name: &str| env::var_os(name).is_none();
    let mut all = vec![("PATH", PATH.to_owned()), ("HOME", "/root".to_owned())];
    all.retain(|(name, _)| is_unset(name));
    if let Some(Proxy { url, except }) = &script.proxy
        && PROXY_VARIABLES.into_iter().all(is_unset)
    {
        let mut direct = except.clone();
        direct.extend(NO_PROXY_VARIABLES.map(variable));
        direct.retain(|it| !it.is_empty());
        direct.dedup();
        all.extend(PROXY_VARIABLES.map(|name| (name, url.clone())));
        all.extend(NO_PROXY_VARIABLES.map(|name| (name, direct.join(","))));
    }
    all
}

fn tell_exits(script: Pid, events: &SyncSender<Event>) -> Result<(), SendError<Event>> {
    while let Some(status) = descendants::next_to_end() {
        if status.pid() == Some(script) {
            events.send(Event::Exited(status))?;
        }
    }
    events.send(Event::Alone)
}

fn tell_output(mut reader: PipeReader, events: &SyncSender<Event>) -> Result<(), SendError<Event>> {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(length @ 1..) = reader.read(&mut buffer) {
        events.send(Event::Printed(
            buffer.get(..length).unwrap_or_default().to_vec(),
        ))?;
    }
    events.send(Event::Closed)
}

/// A script that has been started.
struct Watch<'a> {
    script: &'a Script,
    folders: &'a Folders,
    /// Its own process, which leads its group.
    process: Pid,
    events: Receiver<Event>,
    log: log::Writer,
    mask: Mask,
    /// What it has written to `secrets/`.
    secrets: BTreeMap<String, String>,
    began: Instant,
    /// When it got TERM, and why.
    stopped: Option<(Instant, String)>,
    exited: Option<(Instant, WaitStatus)>,
    /// Since when no descendant is left.
    alone: Option<Instant>,
    is_closed: bool,
}

impl<'a> Watch<'a> {
    fn new(
        script: &'a Script,
        folders: &'a Folders,
        process: Pid,
        events: Receiver<Event>,
    ) -> Self {
        Self {
            script,
            folders,
            process,
            events,
            log: log::Writer::new(&folders.shared),
            mask: Mask::of(&script.secrets),
            secrets: BTreeMap::new(),
            began: Instant::now(),
            stopped: None,
            exited: None,
            alone: None,
            is_closed: false,
        }
    }

    fn until_end(&mut self) -> ScriptEnding {
        while !self.has_ended() {
            match self.events.recv_timeout(TICK) {
                Ok(Event::Printed(bytes)) => {
                    self.learn_secrets();
                    // A log that cannot be written must not stop the script.
                    self.log.add(&self.mask.add(&bytes)).ok();
                }
                Ok(Event::Closed) => self.is_closed = true,
                Ok(Event::Exited(status)) => self.exited = Some((Instant::now(), status)),
                Ok(Event::Alone) => self.alone = Some(Instant::now()),
                Err(_) => {}
            }
            self.stop_if_due();
        }
        self.learn_secrets();
        self.log.add(&self.mask.finish()).ok();
        ending::read(&self.folders.work, self.failure(), &self.mask)
    }

    fn has_ended(&self) -> bool {
        let has_said_all = |since: Instant| self.is_closed || since.elapsed() >= LAST_WORDS;
        match (&self.stopped, self.exited, self.alone) {
            (_, _, Some(since)) | (None, Some((since, _)), None) => has_said_all(since),
            (Some((since, _)), Some(_), None) => since.elapsed() >= GRACE + AFTER_KILL,
            (_, None, None) => false,
        }
    }

    fn stop_if_due(&mut self) {
        if self.script.unstoppable || self.alone.is_some() {
            return;
        }
        if let Some((since, _)) = &self.stopped {
            if since.elapsed() >= GRACE {
                descendants::signal(self.process, Signal::SIGKILL);
            }
        } else if self.exited.is_none()
            && let Some(why) = self.reason_to_stop()
        {
            descendants::signal(self.process, Signal::SIGTERM);
            // A process that is suspended would not hear it.
            descendants::signal(self.process, Signal::SIGCONT);
            self.stopped = Some((Instant::now(), why));
        }
    }

    fn reason_to_stop(&self) -> Option<String> {
        let limit = self.script.timeout_secs;
        if self.began.elapsed() >= Duration::from_secs(limit) {
            return Some(format!("it has timed out after {limit} s"));
        }
        self.folders
            .stop()
            .exists()
            .then(|| "it was stopped".to_owned())
    }

    fn learn_secrets(&mut self) {
        let now = ending::outputs(&self.folders.work.join("secrets"));
        if now != self.secrets {
            self.mask
                .hide(self.script.secrets.iter().chain(now.values()));
            self.secrets = now;
        }
    }

    fn failure(&self) -> Option<String> {
        if let Some((_, why)) = &self.stopped {
            return Some(why.clone());
        }
        match self.exited {
            Some((_, WaitStatus::Exited(_, 0))) => None,
            Some((_, WaitStatus::Exited(_, code))) => Some(exit_message(code)),
            Some((_, WaitStatus::Signaled(_, signal, _))) => {
                Some(format!("signal {}", signal as i32))
            }
            _ => Some("a signal has ended it".to_owned()),
        }
    }

    /// A daemon that the script has started would die of a closed pipe.
    fn outlast_daemons(self) {
        if !self.is_closed {
            let before_close = self
                .events
                .iter()
                .take_while(|it| !matches!(it, Event::Closed));
            before_close.for_each(drop);
        }
    }
}
