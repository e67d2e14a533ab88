//! `make demo KEEP=1`: three nodes and some machines keep running after the command has ended.
//!
//! The keeper runs the demo in a session of its own, so it outlives the shell. What it started ends with it. [`PLACE`]
//! has what users need to reach the nodes, and `make demo-stop` ends it.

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
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{Host, content, node};
use nix::fcntl::{Flock, FlockArg};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, dup2_stderr, dup2_stdout, setsid};

use crate::{M1, M2, Plan, when_interrupted};

/// The state of the running demo.
const PLACE: &str = "/run/muster-demo";
/// The keeper's process id; locked while it runs.
const KEEPER: &str = "keeper.pid";
/// The instructions that are shown after the demo.
const REACH: &str = "reach";
/// The API port of each node. On this host n1 has 18092, n2 28092, n3 38092.
const API_PORT: u16 = 8092;
/// How often the keeper restarts what has ended.
const LOOK: Duration = Duration::from_secs(10);

/// The machines that stay.
const MACHINES: [&Plan; 3] = [&M1, &M2, &M3];
const M3: Plan = Plan {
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
        .arg("--kept")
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
    let _ = fs::remove_dir_all(PLACE);
}

/// Makes this process the keeper, for as long as the result lives.
pub fn become_keeper() -> Result<Flock<File>> {
    setsid().context("beginning a session")?;
    fs::create_dir_all(PLACE).with_context(|| format!("making {PLACE}"))?;
    let file = lock().context("another demo runs")?;
    write(KEEPER, &std::process::id().to_string())?;
    Ok(file)
}

/// Starts machines, forwards the nodes' API to this host, and restarts what ends.
pub fn keep(cluster: &Cluster) -> Result<()> {
    // A copy, as the next build may bring another version.
    let program = cluster.lab().dir().join("muster");
    fs::copy(node::binary()?, &program).context("copying muster")?;
    for node in cluster.nodes() {
        node.set_binary(&program);
    }
    let mut endpoints = Vec::new();
    for (node, port) in cluster
        .nodes()
        .iter()
        .zip((1..).map(|n| n * 10_000 + API_PORT))
    {
        endpoints.push(format!("https://127.0.0.1:{}", open(node.host(), port)?));
    }

    // Machines that have shown their file stay up rather than switch themselves off.
    let stay = content::BOOTENV.replace("lab.report=", "lab.hold=86400 lab.report=");
    let m3 = content::machine(M3.name, M3.mac, M3.color);
    cluster.apply(&format!("{stay}---\n{m3}"))?;
    let mut racks = Racks::new(cluster)?;
    racks.fill(cluster)?;
    let mut machines = Vec::new();
    for plan in MACHINES {
        machines.push(switch_on(cluster, plan)?);
    }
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

fn start_again(cluster: &Cluster, machines: &mut [Machine]) -> Result<()> {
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

fn switch_on(cluster: &Cluster, plan: &Plan) -> Result<Machine> {
    Machine::boot(cluster.lab(), plan.firmware, plan.mac)
}

/// Writes the process id of each node and machine, so that users can kill one.
fn note_processes(cluster: &Cluster, machines: &[Machine]) -> Result<()> {
    for node in cluster.nodes() {
        let pid = node.pid().map(|pid| pid.to_string());
        write(&format!("{}.pid", node.name()), &pid.unwrap_or_default())?;
    }
    for (machine, plan) in machines.iter().zip(MACHINES) {
        write(&format!("{}.pid", plan.name), &machine.pid().to_string())?;
    }
    Ok(())
}

fn say_how_to_reach(cluster: &Cluster, endpoints: &[String]) -> Result<()> {
    let founder = cluster.node(0).data_dir();
    let password =
        fs::read_to_string(founder.join("admin-password")).context("reading the password")?;
    let (password, dir) = (password.trim(), cluster.lab().dir().display());
    fs::copy(founder.join("ca.pem"), place("ca.pem")).context("copying the authority")?;
    write(
        "env",
        &format!(
            "export PATH={dir}:$PATH MUSTER_ENDPOINT={} MUSTER_CA_FILE={PLACE}/ca.pem MUSTER_PASSWORD={password}\n",
            endpoints.join(",")
        ),
    )?;
    write(
        REACH,
        &format!(
            "
Three nodes, three emulated machines and three racks of simulated ones go on running.

The console, for user `admin` with password `{password}`:

  {console}/        your browser warns unless it trusts {PLACE}/ca.pem

As root on this host:

  . {PLACE}/env          from here on `muster` asks these nodes
  muster cluster status
  muster machines list
  muster render m1 hello.cfg     what m1 has shown
  kill -9 $(cat {PLACE}/n1.pid)
                                 ends a node, m1.pid a machine: it is started again within {} s

The API, for the same user:

  {}
  curl --cacert {PLACE}/ca.pem --user admin:{password} \\
      {}/api/v1/machines

Logs are in {dir}. `make demo-stop` ends everything and removes it.
",
            LOOK.as_secs(),
            endpoints.join("  "),
            endpoints[0],
            console = endpoints[0],
        ),
    )
}

/// Forwards a loopback port to the API of a node. Takes another port if this one is in use.
fn open(host: &Host, port: u16) -> Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .or_else(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
        .context("opening a port")?;
    let port = listener.local_addr()?.port();
    let host = host.clone();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let host = host.clone();
            thread::spawn(move || connect(&host, &client));
        }
    });
    Ok(port)
}

/// Copies between a client and the API of a node, until both have closed.
fn connect(host: &Host, client: &TcpStream) -> Result<()> {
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

/// Writes a file that only root may read.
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
    Path::new(PLACE).join(name)
}
