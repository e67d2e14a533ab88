//! The agent as a service: it asks the nodes what to do, and does that. No error ends it.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use muster_agent_protocol::messages::{
    AgentAnswer, AgentCall, CALL_PATH, ENDING_PATH, ENROLL_PATH, Enrollment, FILE_PATH,
    HostIdentity, ScriptEnding, Ticket,
};
use nix::fcntl::{Flock, FlockArg};

use crate::home::{self, Home, Settings};
use crate::nodes::{self, Nodes};
use crate::script::RunningScript;
use crate::{AgentError, host, install, pause};

/// The longest pause after an error. If the agent has worked for longer, the pauses begin anew.
const AFTER_ERROR_MAX: Duration = Duration::from_secs(20);

const AFTER_ERROR: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(250))
    .with_max_delay(AFTER_ERROR_MAX)
    .without_max_times();

/// The shortest and the longest time between two calls while a script runs. It grows while the script is silent.
const WHILE_RUNNING: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(4));

/// The longest such time that a node can ask for.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// How long a shutdown may take before the agent asks again.
const SHUTDOWN: Duration = Duration::from_secs(120);

/// How long the agent waits before it believes that `reboot` has failed. A shutdown that has begun can cut it short.
const AFTER_REFUSAL: Duration = Duration::from_secs(5);

/// The time over which the agents of a site fetch a new build.
const SPREAD: Duration = Duration::from_secs(5);

/// How long a build that has failed is not tried again. It may only have met a cluster without a quorum.
const BAD_BUILD: Duration = Duration::from_secs(600);

/// After so many calls in a row that got no work and were not held for this long, the agent pauses.
const NOT_HELD: (u32, Duration) = (5, Duration::from_secs(1));

struct AgentService {
    home: Home,
    call: AgentCall,
    /// The digest of this program.
    own: String,
    /// The last script that it was given. No node can make it run that one again.
    last: Option<Ticket>,
    /// A build that it has tried to become, and when.
    bad_build: Option<(String, Instant)>,
}

pub fn run() -> Result<(), AgentError> {
    let home = Home::open()?;
    let only_one = Flock::lock(
        File::create(home.passing.join("lock"))?,
        FlockArg::LockExclusiveNonblock,
    );
    let _only_one = only_one.map_err(|_| "an agent is running already")?;
    let call = AgentCall {
        boot: home.boot_id()?,
        process: hex::encode(rand::random::<[u8; 16]>()),
        arch: std::env::consts::ARCH.to_owned(),
        ..AgentCall::default()
    };
    let own = nodes::sha256(&fs::read(&home.program).unwrap_or_default());
    let (mut service, mut said) = (
        AgentService {
            home,
            call,
            own,
            last: None,
            bad_build: None,
        },
        String::new(),
    );
    let mut pauses = AFTER_ERROR.build();
    loop {
        let began = Instant::now();
        let why = service
            .serve()
            .err()
            .map(|it| it.to_string())
            .unwrap_or_default();
        if why != said {
            println!("muster-agent: {why}");
            said = why;
        }
        if began.elapsed() > AFTER_ERROR_MAX {
            pauses = AFTER_ERROR.build();
        }
        pause(pauses.next().unwrap_or(AFTER_ERROR_MAX));
    }
}

/// The nodes in a random order, so that each gets its share of the agents.
pub fn nodes(settings: &Settings) -> Result<Nodes, AgentError> {
    let mut urls = settings.nodes.clone();
    rand::seq::SliceRandom::shuffle(urls.as_mut_slice(), &mut rand::rng());
    Ok(Nodes::new(&urls.join(","), settings.authorities.clone())?.logged_in(&settings.login))
}

pub fn enroll(nodes: &mut Nodes, settings: &mut Settings) -> Result<(), AgentError> {
    let enrollment = Enrollment {
        token: settings.token.clone().unwrap_or_default(),
        host: host::read(Path::new("/")),
    };
    nodes.post::<AgentAnswer>(ENROLL_PATH, &enrollment)?;
    settings.token = None;
    Ok(())
}

/// Succeeds if a node accepts the login of this machine.
pub fn check() -> Result<(), AgentError> {
    let mut settings = home::read(&Home::open()?.settings())?;
    enroll(&mut nodes(&settings)?, &mut settings)
}

/// A full disk must not keep the agent from the task that cleans it.
fn try_to_save(file: &Path, settings: &Settings) {
    if let Err(error) = home::write(file, settings) {
        println!("muster-agent: {}: {error}", file.display());
    }
}

/// Reboots the machine. If it refuses, the nodes are told why.
fn reboot(nodes: &mut Nodes, ticket: Option<Ticket>) -> Result<(), AgentError> {
    println!("muster-agent: it reboots the machine");
    let Some(why) = refusal_of_reboot() else {
        sleep(SHUTDOWN);
        return Ok(());
    };
    sleep(AFTER_REFUSAL);
    let message = format!("the command `reboot` has failed: {why}");
    if let Some(ticket) = ticket {
        report_failure(nodes, ticket, message.clone())?;
    }
    Err(message.into())
}

fn refusal_of_reboot() -> Option<String> {
    let output = match Command::new("reboot").stdout(Stdio::inherit()).output() {
        Ok(output) => output,
        Err(error) => return Some(error.to_string()),
    };
    // A signal comes from the shutdown itself.
    let code = output.status.code().filter(|it| *it != 0)?;
    Some(match String::from_utf8_lossy(&output.stderr).trim() {
        "" => format!("exit code {code}"),
        said => said.replace('\n', " "),
    })
}

fn report_failure(nodes: &mut Nodes, ticket: Ticket, message: String) -> Result<(), AgentError> {
    let ending = ScriptEnding {
        ticket,
        message,
        ..ScriptEnding::default()
    };
    nodes.post::<AgentAnswer>(ENDING_PATH, &ending)?;
    Ok(())
}

/// Sends an ending, and the files that the node asks for. Another node asks for them again.
fn report(
    nodes: &mut Nodes,
    running: &RunningScript,
    mut ending: ScriptEnding,
) -> Result<(), AgentError> {
    while let Some(name) = nodes.post::<AgentAnswer>(ENDING_PATH, &ending)?.wanted_file {
        let file = ending.files.iter().find(|it| it.name == name);
        let file = file.ok_or("a node asks for a file that the script has not left")?;
        let path = format!("{FILE_PATH}/{}/{name}", ending.ticket.start);
        match running.open(file) {
            Ok(opened) => nodes.upload(&path, opened, file.size)?,
            Err(why) => ending.lose_files(&why),
        }
    }
    Ok(())
}

impl AgentService {
    /// Works until an error. The settings are read anew each time, because the machine may have enrolled again.
    fn serve(&mut self) -> Result<(), AgentError> {
        let file = self.home.settings();
        let mut settings: Settings = home::read(&file).map_err(|error| {
            format!("{}: {error}; run `muster machines enroll`", file.display())
        })?;
        let mut nodes = nodes(&settings)?;
        if settings.token.is_some() {
            enroll(&mut nodes, &mut settings)?;
            try_to_save(&file, &settings);
        }
        self.call.authorities = Some(settings.authorities.clone());
        let mut in_vain = 0;
        loop {
            if let Some(running) = RunningScript::find(&self.home) {
                self.follow(&mut nodes, running)?;
            }
            let bad = self
                .bad_build
                .iter()
                .filter(|(_, at)| at.elapsed() < BAD_BUILD)
                .map(|(sha256, _)| sha256);
            self.call.builds = bad.chain([&self.own]).cloned().collect();
            self.call.host = host::read(Path::new("/"));
            let began = Instant::now();
            let answer: AgentAnswer = nodes.wait_for(CALL_PATH, &self.call)?;
            let is_in_vain = answer.script.is_none() && began.elapsed() < NOT_HELD.1;
            in_vain = if is_in_vain { in_vain + 1 } else { 0 };
            if in_vain >= NOT_HELD.0 {
                pause(NOT_HELD.1);
            }
            if let Some(script) = answer.script {
                if self.last == Some(script.ticket) {
                    return Err("a node has sent a script again; it is not run twice".into());
                }
                self.last = Some(script.ticket);
                println!("muster-agent: it runs a step of job {}", script.ticket.job);
                if let Err(error) = RunningScript::start(&self.home, &script) {
                    self.give_up(&mut nodes, script.ticket, &error)?;
                }
            } else if answer.reboot {
                reboot(&mut nodes, answer.reboot_ticket)?;
            } else if let Some(authorities) = answer.authorities {
                settings = Settings {
                    authorities: authorities.clone(),
                    ..home::read(&file)?
                };
                // The nodes must not count on a CA that a restart would lose.
                home::write(&file, &settings)?;
                nodes.trust(authorities.clone());
                self.call.authorities = Some(authorities);
            } else if let Some(program) = answer.program {
                // All agents hear of it at once.
                sleep(SPREAD.mul_f32(rand::random()));
                let bytes = install::download(&program)?;
                self.bad_build = Some((program.sha256, Instant::now()));
                install::replace_with(&self.home, &bytes)?;
            } else if !answer.nodes.is_empty() && answer.nodes != settings.nodes {
                settings = Settings {
                    nodes: answer.nodes,
                    ..home::read(&file)?
                };
                try_to_save(&file, &settings);
                nodes = self::nodes(&settings)?;
            }
        }
    }

    /// Says that a script could not be started. If no node hears that, a new id tells them that the script is lost.
    fn give_up(
        &mut self,
        nodes: &mut Nodes,
        ticket: Ticket,
        why: &AgentError,
    ) -> Result<(), AgentError> {
        self.call.process = hex::encode(rand::random::<[u8; 16]>());
        let message = format!("the agent cannot start the script: {why}");
        report_failure(nodes, ticket, message)
    }

    /// Sends the log of a script while it runs, and then its ending.
    fn follow(&mut self, nodes: &mut Nodes, running: RunningScript) -> Result<(), AgentError> {
        let (mut logged, mut wait) = (0, WHILE_RUNNING.0);
        while !running.ends_within(wait) {
            let progress = running.progress(logged);
            wait = if progress.log.is_empty() {
                (wait * 3 / 2).min(WHILE_RUNNING.1)
            } else {
                WHILE_RUNNING.0
            };
            // The script goes on without a quorum.
            match nodes.post::<AgentAnswer>(
                CALL_PATH,
                &AgentCall {
                    running: Some(progress),
                    host: HostIdentity::default(),
                    ..self.call.clone()
                },
            ) {
                Ok(AgentAnswer { stop: true, .. }) => running.stop()?,
                Ok(answer) => {
                    wait = wait.max(Duration::from_millis(answer.pause_millis).min(PAUSE_MAX));
                    if answer.logged != u64::MAX {
                        logged = answer.logged;
                    }
                }
                Err(_) => wait = WHILE_RUNNING.1,
            }
        }
        match running.ending() {
            Some(ending) => report(nodes, &running, ending)?,
            // As another process, the agent tells the nodes that the script is lost.
            None => self.call.process = hex::encode(rand::random::<[u8; 16]>()),
        }
        running.forget();
        Ok(())
    }
}
