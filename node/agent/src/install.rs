//! Makes this program the agent of its machine, and replaces it with another build.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use muster_agent_protocol::messages::{Login, Program};

use crate::home::{self, Home, Settings};
use crate::{AgentError, given_authority, nodes, service, variable};

const UNIT: &str = "/etc/systemd/system/muster-agent.service";
const ENABLED: &str = "/etc/systemd/system/multi-user.target.wants/muster-agent.service";

/// How long a new build may take to call a node.
const CHECK: Duration = Duration::from_secs(60);

/// `KillMode` lets a script, and what it has started, outlive a restart of the agent.
const SERVICE: &str = "[Unit]
Description=Muster agent
After=network.target
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/local/sbin/muster-agent serve
Restart=always
RestartSec=2
KillMode=process

[Install]
WantedBy=multi-user.target
";

/// When the agent enrolls and begins to serve.
#[derive(Clone, Copy, PartialEq)]
pub enum When {
    /// A person waits for the result.
    Now,
    /// When the OS runs. This may be the chroot of an installer.
    Later,
    /// At once, in an OS without systemd.
    InBackground,
}

pub fn run(when: When) -> Result<(), AgentError> {
    let home = Home::open().map_err(|error| {
        format!("cannot make the folders of the agent: {error}; run this as root")
    })?;
    let mut settings = Settings {
        nodes: variable("MUSTER_NODES")
            .split(',')
            .map(str::to_owned)
            .collect(),
        authorities: given_authority(),
        login: Login {
            machine: variable("MUSTER_MACHINE"),
            secret: hex::encode(rand::random::<[u8; 32]>()),
        },
        token: Some(variable("MUSTER_TOKEN")),
    };
    // A token that is refused must leave an agent that works as it is.
    if when == When::Now {
        service::enroll(&mut service::nodes(&settings)?, &mut settings)?;
    }
    home::write(&home.settings(), &settings)?;
    fs::create_dir_all(home.program.parent().unwrap_or(Path::new("/")))?;
    muster_agent_protocol::file::replace(
        &home.program,
        &fs::read("/proc/self/exe")
            .or_else(|_| fs::read(std::env::args().next().unwrap_or_default()))?,
        0o755,
    )?;
    let has_systemd = home.is_usual && Path::new("/run/systemd/system").exists();
    if has_systemd || home.is_usual && when == When::Later {
        fs::create_dir_all(Path::new(ENABLED).parent().unwrap_or(Path::new("/")))?;
        fs::write(UNIT, SERVICE)?;
        fs::remove_file(ENABLED).ok();
        std::os::unix::fs::symlink(UNIT, ENABLED)?;
    }
    let systemctl = |words: &[&str]| {
        Command::new("systemctl")
            .args(words)
            .status()
            .is_ok_and(|it| it.success())
    };
    let is_started = has_systemd
        && systemctl(&["daemon-reload"])
        && systemctl(&["restart", "--no-block", "muster-agent"]);
    match when {
        When::Later => println!("muster-agent: it is installed, and enrolls when the OS runs"),
        _ if is_started => {
            println!("muster-agent: it is enrolled, and runs as the service muster-agent")
        }
        _ if has_systemd => {
            return Err(
                "systemd does not start the agent; see `systemctl status muster-agent`".into(),
            );
        }
        _ => {
            let log = fs::File::create(home.passing.join("agent.log"))?;
            let mut serve = Command::new(&home.program);
            serve
                .arg("serve")
                .current_dir("/")
                .env_remove("MUSTER_TOKEN")
                .process_group(0);
            serve
                .stdin(Stdio::null())
                .stdout(log.try_clone()?)
                .stderr(log)
                .spawn()?;
            println!(
                "muster-agent: it runs; without systemd, start `{} serve` at each boot",
                home.program.display()
            );
        }
    }
    Ok(())
}

/// Fetches another build.
pub fn download(program: &Program) -> Result<Vec<u8>, AgentError> {
    let bytes = nodes::download(&program.url)?;
    (nodes::sha256(&bytes) == program.sha256)
        .then_some(bytes)
        .ok_or_else(|| "the new agent has come damaged".into())
}

/// Becomes another build, if that one can call a node. Returns only if it fails. The old file stays beside the new one.
pub fn replace_with(home: &Home, bytes: &[u8]) -> Result<(), AgentError> {
    let next = home.program.with_extension("next");
    muster_agent_protocol::file::replace(&next, bytes, 0o755)?;
    let mut check = Command::new(&next)
        .arg("check")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let began = Instant::now();
    while check.try_wait()?.is_none() && began.elapsed() < CHECK {
        std::thread::sleep(Duration::from_millis(50));
    }
    check.kill()?;
    let said = check.wait_with_output()?;
    if !said.stdout.starts_with(b"muster-agent ") {
        return Err("the new agent does not work on this machine".into());
    }
    fs::copy(&home.program, home.program.with_extension("old"))?;
    fs::rename(next, &home.program)?;
    println!(
        "muster-agent: it is now {}",
        String::from_utf8_lossy(&said.stdout).trim()
    );
    Err(Command::new(&home.program).arg("serve").exec().into())
}
