//! `make demo KEEP=1`: three nodes and some machines keep running after the command has ended.
//!
//! The keeper runs the demo in a session of its own, so it outlives the shell. What it started ends with it.
//! [`state_dir`] has what users need to reach the nodes, and `make demo-stop` ends it.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use muster_chaos::clients::fleet::racks::Racks;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{LabHost, content, node};
use nix::fcntl::{Flock, FlockArg};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, dup2_stderr, dup2_stdout, setsid};

use crate::emulated::{DemoMachine, M1, M2};
use crate::{Form, when_interrupted};

/// The keeper's process id; locked while it runs.
const KEEPER: &str = "keeper.pid";
/// The instructions that are shown after the demo.
const REACH: &str = "reach";
/// The API port of each node. On this host n1 has 18092, n2 28092, n3 38092.
const API_PORT: u16 = 8092;
/// How often the keeper restarts what has ended.
const LOOK: Duration = Duration::from_secs(10);

/// The machines that stay.
const MACHINES: [&DemoMachine; 3] = [&M1, &M2, &M3];
const M3: DemoMachine = DemoMachine {
    name: "m3",
    mac: "52:54:00:00:00:52",
    firmware: Firmware::Bios,
    color: "yellow",
};

/// Runs the demo in a keeper, and returns after it. If a keeper runs already, says how to reach its nodes.
pub fn start() -> Result<ExitCode> {
    if running()?.is_some() {
        println!("A demo runs already; `make demo-stop` ends it.");
        print!("{}", fs::read_to_string(place(REACH)).unwrap_or_default());
        return Ok(ExitCode::SUCCESS);
    }
    remove();
    let program = std::env::current_exe().context("finding this program")?;
    let mut keeper = Command::new(program)
        .args(std::env::args_os().skip(1))
        .arg("--keeper")
        .stdin(Stdio::null())
        .spawn()
        .context("starting the keeper")?;
    let pid = Pid::from_raw(i32::try_from(keeper.id()).context("a process id")?);
    when_interrupted(move || {
        let _ = kill(pid, Signal::SIGTERM);
    });
    loop {
        if let Some(status) = keeper.try_wait().context("asking after the keeper")? {
            let code = status.code().and_then(|code| u8::try_from(code).ok());
            return Ok(ExitCode::from(code.unwrap_or(1)));
        }
        match fs::read_to_string(place(REACH)) {
            Ok(reach) if !reach.is_empty() => {
                print!("{reach}");
                return Ok(ExitCode::SUCCESS);
            }
            _ => thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// Removes the state of a demo.
pub fn remove() {
    let _ = fs::remove_dir_all(state_dir());
}

/// The process that keeps the demo running.
pub struct Keeper {
    _lock: Flock<File>,
    /// One on the host's loopback for each node. They are opened before this process may leave the host's network.
    listeners: Vec<TcpListener>,
}

impl Keeper {
    /// Makes this process the keeper, for as long as the result lives.
    pub fn new() -> Result<Self> {
        setsid().context("beginning a session")?;
        let dir = state_dir();
        fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;
        let lock = lock().context("another demo runs")?;
        write(KEEPER, &std::process::id().to_string())?;
        let listeners = (1..=3).map(|number| listen(number * 10_000 + API_PORT));
        Ok(Self {
            _lock: lock,
            listeners: listeners.collect::<Result<_>>()?,
        })
    }

    /// Starts machines, forwards the nodes' API to this host, and restarts what ends.
    pub fn keep(mut self, cluster: &LabCluster, form: Form) -> Result<()> {
        // A copy, as the next build may bring another version.
        let program = cluster.lab().dir().join("muster");
        fs::copy(node::binary()?, &program).context("copying muster")?;
        let mut endpoints = Vec::new();
        for (node, listener) in cluster.nodes().iter().zip(self.listeners.drain(..)) {
            node.set_binary(&program);
            endpoints.push(format!("https://{}", listener.local_addr()?));
            forward(listener, node.host().clone());
        }

        let mut racks = Racks::new(cluster)?;
        racks.fill(cluster)?;
        let mut machines = match form {
            Form::Emulated => start_machines(cluster)?,
            Form::Simulated => Vec::new(),
        };
        note_processes(cluster, &machines)?;
        say_how_to_reach(cluster, &endpoints)?;

        // Closes the output, so that a pipe sees its end.
        let nowhere = File::options().write(true).open("/dev/null")?;
        dup2_stdout(&nowhere)?;
        dup2_stderr(&nowhere)?;
        loop {
            thread::sleep(LOOK);
            // A failure is retried in the next round.
            let _ = start_again(cluster, &mut machines);
            let _ = racks.go_on();
        }
    }
}

fn start_machines(cluster: &LabCluster) -> Result<Vec<Machine>> {
    // Machines that have shown their file stay up rather than switch themselves off.
    let stay = content::BOOTENV.replace("lab.report=", "lab.hold=86400 lab.report=");
    let m3 = content::machine(M3.name, M3.mac, M3.color);
    cluster.apply(&format!("{stay}---\n{m3}"))?;
    MACHINES
        .iter()
        .map(|plan| switch_on(cluster, plan))
        .collect()
}

fn start_again(cluster: &LabCluster, machines: &mut [Machine]) -> Result<()> {
    for node in cluster.nodes().iter().filter(|node| !node.is_running()) {
        node.start()?;
    }
    for (machine, plan) in machines.iter_mut().zip(MACHINES) {
        if !machine.is_on() {
            *machine = switch_on(cluster, plan)?;
        }
    }
    note_processes(cluster, machines)
}

fn switch_on(cluster: &LabCluster, plan: &DemoMachine) -> Result<Machine> {
    Machine::boot(cluster.lab(), plan.firmware, plan.mac)
}

/// Writes the process id of each node and machine, so that users can kill one.
fn note_processes(cluster: &LabCluster, machines: &[Machine]) -> Result<()> {
    for node in cluster.nodes() {
        let pid = node.pid().map(|pid| pid.to_string());
        write(&format!("{}.pid", node.name()), &pid.unwrap_or_default())?;
    }
    for (machine, plan) in machines.iter().zip(MACHINES) {
        write(&format!("{}.pid", plan.name), &machine.pid().to_string())?;
    }
    Ok(())
}

fn say_how_to_reach(cluster: &LabCluster, endpoints: &[String]) -> Result<()> {
    let founder = cluster.node(0).data_dir();
    let password =
        fs::read_to_string(founder.join("admin-password")).context("reading the password")?;
    let password = password.trim();
    fs::copy(founder.join("ca.pem"), place("ca.pem")).context("copying the authority")?;
    let dir = shell_word(cluster.lab().dir());
    let [ca, env, pid] = ["ca.pem", "env", "n2.pid"].map(|name| shell_word(&place(name)));
    write(
        "env",
        &format!(
            "export PATH={dir}:\"$PATH\" MUSTER_ENDPOINT={} MUSTER_CA_FILE={ca} MUSTER_PASSWORD={password}\n",
            endpoints.join(",")
        ),
    )?;
    write(
        REACH,
        &format!(
            "
The three nodes go on running, with three more racks of simulated machines.

The console and the API, for user `admin` with password `{password}`:

  {all}

Your browser warns unless it trusts {ca}.
It cannot reach the nodes' own network, so here the console does not move to another node by itself.

In a shell of the user who has started the demo:

  . {env}    # from here on `muster` asks these nodes
  muster cluster status
  muster machines list
  muster render m1 hello.cfg    # the file that m1 gets
  kill -9 $(cat {pid})    # ends a node; it is started again within {seconds} s
  curl --cacert {ca} --user admin:{password} {first}/api/v1/machines

Logs are in {dir}. `make demo-stop` ends everything and removes it.
",
            all = endpoints.join("  "),
            first = endpoints[0],
            seconds = LOOK.as_secs(),
        ),
    )
}

/// A path as a shell must be given it.
fn shell_word(path: &Path) -> String {
    let text = path.display().to_string();
    let is_plain = |letter: char| letter.is_alphanumeric() || "/._-".contains(letter);
    match text.chars().all(is_plain) {
        true => text,
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// Opens a loopback port, or another one if this one is in use.
fn listen(port: u16) -> Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .or_else(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
        .context("opening a port")
}

/// Forwards the connections of a port to the API of a node.
fn forward(listener: TcpListener, host: LabHost) {
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let host = host.clone();
            thread::spawn(move || connect(&host, &client));
        }
    });
}

/// Copies between a client and the API of a node, until both have closed.
fn connect(host: &LabHost, client: &TcpStream) -> Result<()> {
    let address = host.address().context("a node has an address")?;
    let node = host.inside(|| Ok(TcpStream::connect((address, API_PORT))?))?;
    thread::scope(|scope| {
        scope.spawn(|| carry(client, &node));
        carry(&node, client);
    });
    Ok(())
}

fn carry(mut from: &TcpStream, mut to: &TcpStream) {
    let _ = io::copy(&mut from, &mut to);
    let _ = to.shutdown(Shutdown::Write);
}

/// The running keeper.
fn running() -> Result<Option<Pid>> {
    if !place(KEEPER).exists() || lock().is_ok() {
        return Ok(None);
    }
    let pid = fs::read_to_string(place(KEEPER)).context("reading the keeper's process id")?;
    let pid = pid.trim().parse().context("the keeper's process id")?;
    Ok(Some(Pid::from_raw(pid)))
}

/// Takes the lock that the keeper has while it lives.
fn lock() -> Result<Flock<File>> {
    let file = File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(place(KEEPER))?;
    Flock::lock(file, FlockArg::LockExclusiveNonblock).map_err(|(_, error)| error.into())
}

/// Writes a file that only its owner may read.
fn write(name: &str, text: &str) -> Result<()> {
    let path = place(name);
    let mut options = File::options();
    let file = options
        .create(true)
        .write(true)
        .truncate(true)
        .mode(0o600)
        .open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("writing {}", path.display()))
}

fn place(name: &str) -> PathBuf {
    state_dir().join(name)
}

/// The state of the running demo. `demo-stop.sh` looks there too.
fn state_dir() -> PathBuf {
    let named = std::env::var_os("XDG_CACHE_HOME").filter(|dir| !dir.is_empty());
    let usual = || std::env::home_dir().unwrap_or_default().join(".cache");
    named.map_or_else(usual, PathBuf::from).join("muster/demo")
}
