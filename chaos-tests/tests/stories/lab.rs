//! Tests of the lab itself: faults must take effect and heal, or no story means anything.

use std::fs;
use std::io::{ErrorKind, Read as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::faults::network;
use muster_chaos::lab::uplink::Uplink;
use muster_chaos::lab::{Lab, LabHost, run, wait_until};

use crate::TIMEOUT;

const A: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 11);
const B: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 12);
const C: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 13);

/// Whether a datagram sent from one host reaches a port of another.
fn reaches(from: &LabHost, to: &LabHost, port: u16) -> Result<bool> {
    let address = SocketAddr::from((to.address().context("an address")?, port));
    let bind =
        |host: &LabHost, port| host.inside(|| Ok(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, port))?));
    let (sender, receiver) = (bind(from, 0)?, bind(to, port)?);
    receiver.set_read_timeout(Some(Duration::from_millis(300)))?;
    sender.send_to(b"hello", address)?;
    match receiver.recv_from(&mut [0; 8]) {
        Ok(_) => Ok(true),
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
            Ok(false)
        }
        Err(error) => Err(error).context("receiving"),
    }
}

/// The outside is a host of a second lab.
#[test]
#[ignore = "needs the lab"]
fn a_lab_reaches_the_outside_only_while_it_has_an_uplink() -> Result<()> {
    let outside = Lab::new()?.host("outside", None)?;
    outside.run("ip", &["address", "add", "192.0.2.80/32", "dev", "lo"])?;
    let server = outside.inside(|| Ok(TcpListener::bind("192.0.2.80:0")?))?;
    let address = server.local_addr()?;
    let lab = Lab::new()?;
    let machine = lab.host("a", Some(A))?;
    let connect = |timeout| machine.inside(|| Ok(TcpStream::connect_timeout(&address, timeout)?));

    ensure!(
        connect(Duration::from_secs(1)).is_err(),
        "the lab has a way out"
    );
    let uplink = Uplink::open_with(&lab, outside.command("slirp4netns"))?;
    connect(TIMEOUT).context("connecting through the uplink")?;
    drop(uplink);
    ensure!(
        connect(Duration::from_secs(1)).is_err(),
        "the uplink is still there"
    );
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn faults_take_effect_and_heal() -> Result<()> {
    let lab = Lab::new()?;
    let (a, b, c) = (
        lab.host("a", Some(A))?,
        lab.host("b", Some(B))?,
        lab.host("c", Some(C))?,
    );
    ensure!(reaches(&a, &b, 67)?, "a healthy network carries nothing");

    let split = network::cut_between(&a, &b)?;
    ensure!(
        !reaches(&a, &b, 5000)? && !reaches(&b, &a, 5000)?,
        "a cut between two lets them talk"
    );
    ensure!(
        reaches(&a, &c, 5000)? && reaches(&c, &b, 5000)?,
        "a cut between two reaches others"
    );
    split.heal();

    let silence = network::silence_dhcp(&b)?;
    ensure!(
        !reaches(&a, &b, 67)? && !reaches(&a, &b, 4011)?,
        "a silenced server hears clients"
    );
    ensure!(
        reaches(&a, &b, 69)? && reaches(&a, &c, 67)?,
        "the silence reaches other services or servers"
    );
    let alone = network::cut(&c)?;
    ensure!(
        !reaches(&a, &c, 5000)? && !reaches(&c, &a, 5000)?,
        "a host that was cut off talks"
    );
    alone.heal();
    ensure!(reaches(&a, &c, 5000)?, "a healed cut still drops frames");
    ensure!(!reaches(&a, &b, 67)?, "healing one fault healed another");
    silence.heal();
    ensure!(reaches(&a, &b, 67)?, "a healed silence still drops frames");

    lab.plug("b", false)?;
    ensure!(!reaches(&a, &b, 5000)?, "an unplugged host hears");
    lab.plug("b", true)?;
    // The kernel tells the bridge of a new carrier later, by a worker that runs once a second.
    wait_until("a host that is plugged in again to hear", TIMEOUT, || {
        Ok(reaches(&a, &b, 5000)?.then_some(()))
    })
}

#[test]
#[ignore = "needs the lab"]
fn nothing_stays_behind() -> Result<()> {
    let namespaces = || run(Command::new("ip").args(["netns", "list"]));
    let lab = Lab::new()?;
    let dir = lab.dir().to_owned();
    let prefix = format!(
        "{}-",
        dir.file_name()
            .and_then(|name| name.to_str())
            .context("a name")?
    );
    let host = lab.host("a", Some(A))?;
    let mut left_running = host
        .command("sh")
        .args(["-c", "echo in; exec sleep 600"])
        .stdout(Stdio::piped())
        .spawn()?;
    // Until then it may not have entered the namespace yet.
    let mut said = [0; 3];
    left_running
        .stdout
        .as_mut()
        .context("its output")?
        .read_exact(&mut said)?;
    ensure!(namespaces()?.contains(&prefix), "the lab has no namespaces");

    drop((host, lab));
    ensure!(!namespaces()?.contains(&prefix), "namespaces stay behind");
    ensure!(!dir.exists(), "the scratch directory stays behind");
    ensure!(
        !left_running.wait()?.success(),
        "what ran in the lab was left running"
    );
    Ok(())
}

/// As when a test runner ends a test that takes too long.
#[test]
#[ignore = "needs the lab"]
fn nothing_stays_behind_a_killed_process() -> Result<()> {
    let mut tool = Command::new(crate::built("muster-chaos")?)
        .args(["dhcp", "failover", "--lab", "kill-leader"])
        .stdout(Stdio::null())
        .spawn()?;
    let name = format!("muster-{}-0", tool.id());
    let node = wait_until("a node to run", TIMEOUT, || {
        let pids = run(Command::new("ip").args(["netns", "pids", &format!("{name}-n1")]))?;
        let has_started = |pid: &&str| {
            fs::read_to_string(format!("/proc/{pid}/cmdline"))
                .is_ok_and(|line| line.contains("serve"))
        };
        Ok(pids.lines().find(has_started).map(str::to_owned))
    });
    tool.kill()?;
    tool.wait()?;
    let network = format!("/proc/{}/ns/net", node?);
    wait_until("the lab to be gone", TIMEOUT, || {
        let namespaces = run(Command::new("ip").args(["netns", "list"]))?;
        ensure!(!namespaces.contains(&name), "namespaces stay behind");
        ensure!(!fs::exists(&network)?, "the node still runs");
        Ok((!std::env::temp_dir().join(&name).exists()).then_some(()))
    })
}
