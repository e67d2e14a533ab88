//! A serial console through OpenSSH's client. It trusts only the accepted host key, and reads no configuration.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;
use std::time::Duration;

use muster_bmc::BmcTarget;
use muster_storage::model::{BmcCause, BmcProblem, BmcSsh};
use nix::errno::Errno;
use nix::libc;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::sync::Semaphore;
use tokio::sync::mpsc::Receiver;
use tokio::time::{sleep, timeout};

use super::vendors::{Commands, ShellGuard, Vendor};
use crate::readings::failed;

/// How long the login, and each command, may take.
const ANSWER_WAIT: Duration = Duration::from_secs(30);

/// If the prompt has not come back this long after a start command, the console is open.
const SETTLE: Duration = Duration::from_secs(3);

/// With these, a BMC can send 200 kB/s. A serial port has a twentieth of that.
const READ_MAX: usize = 4096;
const READ_PAUSE: Duration = Duration::from_millis(20);

/// The most bytes of ssh's messages that are shown.
const MESSAGE_MAX: u64 = 400;

/// Limits the processes that ask for host keys.
static SCANS: Semaphore = Semaphore::const_new(16);

const ASK_PASSWORD: &str = "#!/bin/sh\nprintf '%s\\n' \"$BMC_PASSWORD\"\n";

const OPTIONS: &[&str] = &[
    "StrictHostKeyChecking=yes",
    "HostKeyAlias=bmc",
    "UserKnownHostsFile=known_hosts",
    "GlobalKnownHostsFile=/dev/null",
    "PreferredAuthentications=password,keyboard-interactive",
    "NumberOfPasswordPrompts=1",
    "EscapeChar=none",
    "RequestTTY=force",
    "ConnectTimeout=10",
    "ServerAliveInterval=15",
    "LogLevel=ERROR",
    // The empty line says that the login has worked, also if the machine prints nothing.
    "PermitLocalCommand=yes",
    "LocalCommand=echo",
];

/// An open console. Dropping it ends the process.
pub struct SshConsole {
    child: Child,
    guard: ShellGuard,
    _files: TempDir,
}

impl SshConsole {
    /// Logs in, starts the console, and also returns its first output. With `evict`, a session that has the console
    /// loses it.
    pub async fn open(
        target: &BmcTarget,
        ssh: &BmcSsh,
        evict: bool,
    ) -> Result<(Self, Vec<u8>), BmcProblem> {
        let vendor = Vendor::named(&ssh.vendor).map_err(failed)?;
        let commands = vendor.commands_for(ssh).map_err(failed)?;
        let port = ssh.port.unwrap_or(vendor.port);
        let mut console = Self::spawn(target, port, &ssh.host_key, vendor).map_err(cannot_run)?;
        if !matches!(timeout(ANSWER_WAIT, console.read(1)).await, Ok(Ok(_))) {
            return Err(console.login_problem(target, port, &ssh.host_key).await);
        }
        let first_output = match vendor.has_shell() {
            true => console.leave_shell(&commands, evict).await?,
            false => console.settle().await?.unwrap_or_default(),
        };
        Ok((console, first_output))
    }

    /// Goes from the shell to the console. A kill command is sent only after the BMC has refused that.
    async fn leave_shell(
        &mut self,
        commands: &Commands,
        evict: bool,
    ) -> Result<Vec<u8>, BmcProblem> {
        self.guard.sees_prompt(b"\n");
        self.skip_to_prompt().await?;
        self.run_all(&commands.prepare).await?;
        let mut first_output = self.start(&commands.start).await?;
        if first_output.is_none() && evict {
            self.run_all(&commands.kill).await?;
            first_output = self.start(&commands.start).await?;
        }
        let advice = match commands.kill.is_empty() {
            true => "close that, or set `bmc.ssh.kill_command`",
            false => "take it over (`muster machines console --take-over`)",
        };
        first_output.ok_or_else(|| failed(format!(
            "the BMC refuses the console; check that it is enabled; if another session has it, {advice}"
        )))
    }

    /// Tries commands until one opens the console, and returns its output.
    async fn start(&mut self, commands: &[String]) -> Result<Option<Vec<u8>>, BmcProblem> {
        for command in commands {
            self.enter(command).await?;
            if let Some(output) = self.settle().await? {
                return Ok(Some(output));
            }
        }
        Ok(None)
    }

    /// The output during [`SETTLE`]. None if the prompt comes back.
    async fn settle(&mut self) -> Result<Option<Vec<u8>>, BmcProblem> {
        let mut output = Vec::new();
        let mut keep = |part: &[u8]| output.extend_from_slice(part);
        match timeout(SETTLE, self.until_prompt(&mut keep)).await {
            Ok(ended) => ended.map(|()| None),
            Err(_) => Ok(Some(output)),
        }
    }

    async fn run_all(&mut self, commands: &[String]) -> Result<(), BmcProblem> {
        for command in commands {
            self.enter(command).await?;
            self.skip_to_prompt().await?;
        }
        Ok(())
    }

    async fn enter(&mut self, command: &str) -> Result<(), BmcProblem> {
        self.write(format!("{command}\r").as_bytes()).await
    }

    /// What the shell prints is not for the users of the console.
    async fn skip_to_prompt(&mut self) -> Result<(), BmcProblem> {
        timeout(ANSWER_WAIT, self.until_prompt(&mut |_: &[u8]| {}))
            .await
            .map_err(|_| failed("the BMC shows no known prompt; check `bmc.ssh.vendor`"))?
    }

    /// Passes on keys and output, until the connection fails or the keys end.
    pub async fn relay(
        &mut self,
        keys: &mut Receiver<Vec<u8>>,
        mut print: impl FnMut(&[u8]),
    ) -> Result<(), BmcProblem> {
        loop {
            tokio::select! {
                // No key may follow a prompt that has arrived.
                biased;
                ended = self.until_prompt(&mut print) => {
                    ended?;
                    return Err(failed("the BMC has ended the console"));
                }
                typed = keys.recv() => {
                    let Some(typed) = typed else { return Ok(()) };
                    let typed = self.guard.without_escapes(typed);
                    self.write(&typed).await?;
                }
            }
        }
    }

    fn spawn(
        target: &BmcTarget,
        port: u16,
        host_key: &str,
        vendor: &'static Vendor,
    ) -> io::Result<Self> {
        let private = Permissions::from_mode(0o700);
        let files = tempfile::Builder::new()
            .permissions(private.clone())
            .tempdir()?;
        let ask_password = files.path().join("ask-password");
        fs::write(&ask_password, ASK_PASSWORD)?;
        fs::set_permissions(&ask_password, private)?;
        fs::write(
            files.path().join("known_hosts"),
            format!("bmc {host_key}\n"),
        )?;
        let (user, password) = target.credentials();
        let child = program("ssh", port)
            .args(["-F", "none", "-l", user])
            .args(OPTIONS.iter().map(|option| format!("-o{option}")))
            .args(["--", target.host()])
            .current_dir(files.path())
            .env("TERM", "vt100")
            .env("SSH_ASKPASS", ask_password)
            .env("SSH_ASKPASS_REQUIRE", "force")
            .env("BMC_PASSWORD", password)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        Ok(Self {
            child,
            guard: ShellGuard::new(vendor),
            _files: files,
        })
    }

    /// Cancelling this loses no output.
    async fn until_prompt(&mut self, print: &mut impl FnMut(&[u8])) -> Result<(), BmcProblem> {
        loop {
            let output = self.read(READ_MAX).await?;
            print(&output);
            if self.guard.sees_prompt(&output) {
                return Ok(());
            }
            if output.len() == READ_MAX {
                sleep(READ_PAUSE).await;
            }
        }
    }

    async fn read(&mut self, most: usize) -> Result<Vec<u8>, BmcProblem> {
        let stdout = self.child.stdout.as_mut().ok_or_else(closed)?;
        let mut output = vec![0; most];
        let Ok(length @ 1..) = stdout.read(&mut output).await else {
            return Err(closed());
        };
        output.truncate(length);
        Ok(output)
    }

    async fn write(&mut self, keys: &[u8]) -> Result<(), BmcProblem> {
        let stdin = self.child.stdin.as_mut().ok_or_else(closed)?;
        match timeout(ANSWER_WAIT, stdin.write_all(keys)).await {
            Ok(Ok(())) => Ok(()),
            _ => Err(closed()),
        }
    }

    /// ssh has one exit code for all failures, so the host keys tell them apart.
    async fn login_problem(mut self, target: &BmcTarget, port: u16, accepted: &str) -> BmcProblem {
        let _ = self.child.kill().await;
        let mut message = Vec::new();
        if let Some(stderr) = self.child.stderr.take() {
            let _ = stderr.take(MESSAGE_MAX).read_to_end(&mut message).await;
        }
        let message = String::from_utf8_lossy(&message)
            .trim()
            .replace(char::is_control, " ");
        let offered = host_keys(target, port).await.unwrap_or_default();
        let (cause, detail) = if offered.is_empty() {
            (
                BmcCause::Unreachable,
                format!("the BMC does not answer SSH: {message}"),
            )
        } else if offered.iter().any(|key| key == accepted) {
            (
                BmcCause::Login,
                format!("the SSH login to the BMC has failed: {message}"),
            )
        } else {
            let why = "the BMC has another SSH host key; if that is expected, run `muster machines bmc ssh` again";
            (BmcCause::Certificate, why.to_owned())
        };
        BmcProblem { cause, detail }
    }
}

/// The host keys of a BMC. RSA comes last.
pub async fn host_keys(target: &BmcTarget, port: u16) -> Result<Vec<String>, BmcProblem> {
    let scan = async {
        let _permit = SCANS.acquire().await;
        let mut command = program("ssh-keyscan", port);
        command.args(["-t", "ed25519,ecdsa,rsa", "--", target.host()]);
        command.output().await
    };
    let output = timeout(ANSWER_WAIT, scan)
        .await
        .map_err(|_| closed())?
        .map_err(cannot_run)?;
    let text = String::from_utf8_lossy(&output.stdout);
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let mut keys =
        Vec::from_iter(lines.filter_map(|line| Some(line.split_once(' ')?.1.to_owned())));
    keys.sort();
    Ok(keys)
}

fn program(name: &str, port: u16) -> Command {
    let mut command = Command::new(name);
    command.env_clear().kill_on_drop(true);
    command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command.arg("-p").arg(port.to_string());
    // SAFETY: the function makes one system call, and neither allocates nor locks.
    unsafe { command.pre_exec(drop_ambient_capabilities) };
    command
}

/// Otherwise a child inherits the network capabilities that systemd gives the node.
fn drop_ambient_capabilities() -> io::Result<()> {
    const CLEAR: libc::c_ulong = libc::PR_CAP_AMBIENT_CLEAR_ALL as libc::c_ulong;
    const UNUSED: libc::c_ulong = 0;
    // SAFETY: this operation takes no pointers.
    let status = unsafe { libc::prctl(libc::PR_CAP_AMBIENT, CLEAR, UNUSED, UNUSED, UNUSED) };
    match Errno::result(status) {
        // EINVAL means that the kernel has no ambient capabilities.
        Ok(_) | Err(Errno::EINVAL) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

fn closed() -> BmcProblem {
    failed("the SSH connection to the BMC has ended")
}

fn cannot_run(error: io::Error) -> BmcProblem {
    failed(format!(
        "cannot run OpenSSH's client: {error}; install it on every node"
    ))
}
