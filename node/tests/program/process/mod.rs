//! The program as processes.
#![allow(dead_code, clippy::unwrap_used, clippy::expect_used)]

#[path = "../../common/built.rs"]
mod built;
pub mod workstation;

use std::fs::{self, File};
use std::net::TcpListener;
use std::ops::Range;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// Ends its process, whatever the test does.
pub struct NodeProcess(pub Child);

impl Drop for NodeProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl NodeProcess {
    pub fn stop(mut self) -> i32 {
        let pid = Pid::from_raw(i32::try_from(self.0.id()).unwrap());
        kill(pid, Signal::SIGTERM).unwrap();
        self.0.wait().unwrap().code().unwrap_or(-1)
    }
}

/// Ports below those that the kernel gives to connections, so that nobody takes one by chance.
const PORTS: Range<u16> = 20_000..32_000;

/// How many ports a process reserves at a time.
const BLOCK: u16 = 20;

/// A port that no other test gets while this process runs, in this process or another.
pub fn free_port() -> String {
    static RESERVED: Mutex<Range<u16>> = Mutex::new(0..0);
    let is_free = |port: &u16| TcpListener::bind(("0.0.0.0", *port)).is_ok();
    let mut reserved = RESERVED.lock().unwrap();
    loop {
        match reserved.find(is_free) {
            Some(port) => return port.to_string(),
            None => *reserved = reserve_block(),
        }
    }
}

/// The lock of a block is an abstract socket. Like ports it belongs to the network namespace, and the kernel frees it
/// when the process ends.
fn reserve_block() -> Range<u16> {
    let blocks = PORTS.step_by(BLOCK.into());
    // Not the block that the last test has just left.
    let skipped = std::process::id() as usize % blocks.len();
    for first in blocks.clone().skip(skipped).chain(blocks) {
        let name = SocketAddr::from_abstract_name(format!("muster-test-ports-{first}"));
        if let Ok(lock) = UnixDatagram::bind_addr(&name.unwrap()) {
            std::mem::forget(lock);
            return first..first + BLOCK;
        }
    }
    panic!("other tests have all ports in {PORTS:?}");
}

/// The program, or another version of it that `PROGRAM` names, whatever else is set where the test runs.
pub fn muster() -> Command {
    let program = std::env::var_os("PROGRAM");
    let mut command = Command::new(program.unwrap_or(built::program("muster").into()));
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("MUSTER_")) {
        command.env_remove(name);
    }
    command.env("MUSTER_CONTEXT", "local");
    command
}

/// Who calls the program for the node on a directory.
pub struct Operator<'a>(&'a Path);

impl<'a> Operator<'a> {
    pub fn of(dir: &'a Path) -> Self {
        Self(dir)
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = muster();
        command.args(["-o", "json", "--data-dir"]).arg(self.0);
        command.args(arguments);
        command
    }

    pub fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// What is said when it succeeds.
    pub fn done(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "{arguments:?}: {}", said(&output));
        said(&output)
    }

    pub fn apply(&self, documents: &str) {
        let file = self.0.with_extension("yaml");
        fs::write(&file, documents).unwrap();
        self.done(&["apply", "-f", file.to_str().unwrap()]);
        fs::remove_file(&file).unwrap();
    }
}

/// All that a command wrote.
pub fn said(output: &Output) -> String {
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    text(&output.stdout) + &text(&output.stderr)
}

/// What the nodes on a directory say goes to a file beside it.
fn log(dir: &Path) -> File {
    let path = dir.with_extension("log");
    let log = File::options().create(true).append(true).open(path);
    log.unwrap()
}

pub fn serve(dir: &Path) -> Command {
    let mut command = muster();
    command
        .args(["serve", "--node-name", "n1", "--advertise", "127.0.0.1"])
        .args(["--dhcp-interfaces", "none", "--data-dir"])
        .arg(dir)
        .stdout(log(dir))
        .stderr(log(dir));
    for port in ["--api-port", "--boot-port", "--peer-port", "--tftp-port"] {
        command.args([port, &free_port()]);
    }
    command
}

/// Waits until the node belongs to a cluster and has said so.
pub fn started(command: &mut Command, dir: &Path) -> NodeProcess {
    let mut node = NodeProcess(command.spawn().unwrap());
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let status = muster()
            .args(["cluster", "status", "--timeout", "1s", "--data-dir"])
            .arg(dir)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
        if status.is_ok_and(|status| status.success()) {
            return node;
        }
        let said = || std::fs::read_to_string(dir.with_extension("log")).unwrap_or_default();
        let ended = node.0.try_wait().unwrap();
        assert!(ended.is_none(), "the node ended, {ended:?}: {}", said());
        assert!(
            Instant::now() < deadline,
            "the node does not serve: {}",
            said()
        );
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn mode(path: &Path) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

pub fn check_private(dir: &Path) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        match path.file_name().unwrap().to_str().unwrap() {
            "ca.pem" => assert_eq!(mode(&path), 0o644),
            "muster.sock" => assert_eq!(mode(&path), 0o660),
            _ => {
                assert_eq!(mode(&path) & 0o077, 0, "{}", path.display());
                if path.is_dir() {
                    check_private(&path);
                }
            }
        }
    }
}
