//! Injects the faults of a plan, and repairs them.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use nix::sys::signal::Signal;

use super::history::{self, History, HistoryRecord};
use super::plan::{ChaosStep, FaultKind, FaultSpec};
use super::site::ChaosSite;
use crate::faults::disk::{Filled, Hanging, LoopDisk};
use crate::faults::network::{self, NetworkFault};
use crate::lab::cluster::PEER_PORT;
use crate::lab::wait_until;

/// The MTU of a switch port that was set up wrongly.
const SMALL_MTU: u16 = 1400;
/// A slow disk alternates between these two times.
const STALL: Duration = Duration::from_millis(400);
const FLOW: Duration = Duration::from_millis(150);
/// The pauses between restarts in a storm.
const STORM: [Duration; 3] = [
    Duration::from_millis(100),
    Duration::from_millis(700),
    Duration::from_millis(1800),
];

/// An active fault.
struct Injected {
    what: String,
    /// The nodes in a minority.
    alone: Vec<usize>,
    repair: Repair,
}

/// How a fault is undone.
enum Repair {
    Done,
    Start(Vec<usize>),
    Continue(Vec<usize>),
    Links(Vec<NetworkFault>),
    Room(Filled),
    Thaw(Hanging),
    Flow(Slow),
    NewDisk(usize),
    Clock(usize),
    /// The node is killed, and starts from this snapshot of its disk.
    RollBack(usize, PathBuf),
}

/// Runs one step, waits for the cluster to recover, and records the fault.
pub fn run_step(site: &mut ChaosSite, step: &ChaosStep, history: &History) -> Result<()> {
    let size = u8::try_from(site.members().len())?;
    let start = history.now();
    let beside = step
        .beside
        .as_ref()
        .map(|fault| inject(site, fault))
        .transpose()?;
    let mut struck = inject(site, &step.blow).with_context(|| format!("{step}"))?;
    if let Some(beside) = &beside {
        struck.what = format!("{}, and {}", struck.what, beside.what);
    }
    let in_force = history.now();
    eprintln!("{:7.1} s: {}", start as f64 / 1e6, struck.what);
    thread::sleep(step.lasts);
    let healing = history.now();
    let mut troubles = Vec::new();
    let crashed = crashed(site, &struck.repair);
    if !crashed.is_empty() {
        troubles.push(format!("ended by themselves: {}", crashed.join("; ")));
    }
    undo(site, struck.repair)?;
    beside.map_or(Ok(()), |beside| undo(site, beside.repair))?;
    let whole = site.settle();
    // Nodes that ended meanwhile or failed to start.
    let ended = site.ended()?;
    if !ended.is_empty() {
        troubles.push(format!("ended by themselves: {}", ended.join("; ")));
    }
    if let Err(error) = whole {
        troubles.push(format!("{error:#}"));
        // Waits once more, so that the next step is judged by itself.
        if let Err(error) = site.settle() {
            troubles.push(format!("and still not: {error:#}"));
        }
    }
    let alone = struck.alone.iter().map(|index| site.node(*index));
    let (alone, alone_names): (Vec<Ipv4Addr>, Vec<String>) = alone
        .map(|node| (node.address(), node.name().to_owned()))
        .unzip();
    history.add(HistoryRecord::Fault(history::InjectedFault {
        start,
        struck: in_force,
        healing,
        end: history.now(),
        kind: step.blow.kind.name().to_owned(),
        what: struck.what,
        alone,
        alone_names,
        majority_works: !step.blow.takes_majority(size),
        trouble: (!troubles.is_empty()).then(|| troubles.join("; ")),
    }));
    Ok(())
}

/// Members that have stopped although nobody killed them.
fn crashed(site: &ChaosSite, repair: &Repair) -> Vec<String> {
    let killed: &[usize] = match repair {
        Repair::Start(killed) => killed,
        _ => &[],
    };
    let members = site
        .members()
        .iter()
        .filter(|index| !killed.contains(index));
    let nodes = members.map(|index| site.node(*index));
    let ended = nodes.filter(|node| !node.is_running());
    ended
        .map(|node| format!("{}: {}", node.name(), node.log_tail(5)))
        .collect()
}

fn inject(site: &mut ChaosSite, blow: &FaultSpec) -> Result<Injected> {
    let who = site.find(&blow.who);
    let rest = site.others(&who);
    let first = *who.first().context("nobody to strike")?;
    let names = |of: &[usize]| {
        let names: Vec<&str> = of.iter().map(|index| site.node(*index).name()).collect();
        names.join(", ")
    };
    let led = site.cluster.leader().ok();
    let of: Vec<String> = who
        .iter()
        .map(|index| match Some(*index) == led {
            true => format!("{} (leads)", site.node(*index).name()),
            false => site.node(*index).name().to_owned(),
        })
        .collect();
    let of = of.join(", ");
    // The other nodes, if they are no majority.
    let majority = rest.len() > site.members().len() / 2;
    let left = if majority { Vec::new() } else { rest.clone() };
    let (what, alone, repair) = match blow.kind {
        FaultKind::Kill => {
            for index in &who {
                site.node(*index).kill()?;
            }
            (format!("SIGKILL of {of}"), left, Repair::Start(who))
        }
        FaultKind::Pause => {
            for index in &who {
                site.node(*index).freeze()?;
            }
            (format!("SIGSTOP of {of}"), left, Repair::Continue(who))
        }
        FaultKind::Split => {
            let links = links(&who, &rest);
            let cuts = cut_all(site, &links, network::cut_between)?;
            let what = format!("{of} split from {}", names(&rest));
            (what, who, Repair::Links(cuts))
        }
        FaultKind::Partial => {
            let links = partial(site, &who, &rest, blow.way);
            let cuts = cut_all(site, &links, network::cut_between)?;
            let texts = links.iter().map(|(a, b)| names(&[*a, *b]));
            let what = format!("no link between {}", texts.collect::<Vec<_>>().join("; "));
            (what, Vec::new(), Repair::Links(cuts))
        }
        FaultKind::OneWay => {
            let heard = blow.way.is_multiple_of(2);
            let mut links = links(&who, &rest);
            if !heard {
                links = links.into_iter().map(|(a, b)| (b, a)).collect();
            }
            let cuts = cut_all(site, &links, network::cut_one_way)?;
            let how = if heard {
                "is not heard"
            } else {
                "does not hear"
            };
            let what = format!("{of} {how}");
            (what, Vec::new(), Repair::Links(cuts))
        }
        FaultKind::Cut => {
            let cut = network::cut(site.node(first).host())?;
            (format!("{of} cut off"), who, Repair::Links(vec![cut]))
        }
        FaultKind::DiskFull => {
            let filled = site.disk(first)?.fill()?;
            (
                format!("disk of {of} full"),
                Vec::new(),
                Repair::Room(filled),
            )
        }
        FaultKind::DiskHang => {
            let hanging = site.disk(first)?.hang()?;
            (
                format!("disk of {of} hangs"),
                Vec::new(),
                Repair::Thaw(hanging),
            )
        }
        FaultKind::DiskSlow => {
            let slow = Slow::begin(site.disk(first)?)?;
            (format!("disk of {of} slow"), Vec::new(), Repair::Flow(slow))
        }
        FaultKind::DiskFail => {
            match blow.way.is_multiple_of(2) {
                true => site.disk(first)?.fail()?,
                false => site.disk(first)?.become_read_only()?,
            }
            let what = format!("disk of {of} fails");
            (what, Vec::new(), Repair::NewDisk(first))
        }
        FaultKind::Power => {
            cut_power(site, &who)?;
            (format!("power cut of {of}"), left, Repair::Start(who))
        }
        FaultKind::Clock => {
            site.clock(first)?.set(blow.jump)?;
            let what = format!("clock of {of} jumps by {} s", blow.jump / 1000);
            (what, Vec::new(), Repair::Clock(first))
        }
        FaultKind::Storm => {
            storm(site, &who, blow.way)?;
            (format!("restart storm of {of}"), Vec::new(), Repair::Done)
        }
        FaultKind::Member => {
            let what = change_members(site, first, blow.way)?;
            (what, Vec::new(), Repair::Done)
        }
        FaultKind::Upgrade => {
            let to = site.upgrade(first)?;
            (
                format!("{of} restarted with {to}"),
                Vec::new(),
                Repair::Done,
            )
        }
        FaultKind::Rollback => {
            let repair = Repair::RollBack(first, snapshot_running(site, first)?);
            (format!("rollback of {of}"), Vec::new(), repair)
        }
        FaultKind::Mtu => {
            let limit = network::limit_mtu(site.node(first).host(), SMALL_MTU)?;
            let what = format!("MTU {SMALL_MTU} on the switch port of {of}");
            (what, Vec::new(), Repair::Links(vec![limit]))
        }
        FaultKind::BlockedPort => {
            let block = network::block_port(site.node(first).host(), PEER_PORT)?;
            let what = format!("port {PEER_PORT} of {of} blocked");
            (what, Vec::new(), Repair::Links(vec![block]))
        }
    };
    Ok(Injected {
        what,
        alone,
        repair,
    })
}

fn undo(site: &mut ChaosSite, repair: Repair) -> Result<()> {
    match repair {
        Repair::Done => Ok(()),
        Repair::Start(killed) => site.start(&killed),
        Repair::Continue(stopped) => stopped
            .iter()
            .try_for_each(|index| site.node(*index).signal(Signal::SIGCONT)),
        Repair::Links(cuts) => {
            cuts.into_iter().for_each(NetworkFault::heal);
            Ok(())
        }
        Repair::Room(filled) => {
            drop(filled);
            Ok(())
        }
        Repair::Thaw(hanging) => {
            drop(hanging);
            Ok(())
        }
        Repair::Flow(slow) => slow.end(),
        Repair::NewDisk(index) => {
            if site.node(index).is_running() {
                site.node(index).kill()?;
            }
            site.change_disk(index, LoopDisk::repair)?;
            site.start(&[index])
        }
        Repair::Clock(index) => site.clock(index)?.set(0),
        Repair::RollBack(index, snapshot) => {
            site.node(index).kill()?;
            site.change_disk(index, |disk| disk.restore(&snapshot))?;
            site.start(&[index])
        }
    }
}

/// Takes a snapshot of a node's disk, and lets the node go on.
fn snapshot_running(site: &ChaosSite, index: usize) -> Result<PathBuf> {
    site.node(index).freeze()?;
    let snapshot = site.disk(index)?.snapshot("earlier")?;
    site.node(index).signal(Signal::SIGCONT)?;
    Ok(snapshot)
}

/// All pairs of a node in `these` and a node in `those`.
fn links(these: &[usize], those: &[usize]) -> Vec<(usize, usize)> {
    let pairs = |one: &usize| {
        let one = *one;
        those.iter().map(move |other| (one, *other))
    };
    these.iter().flat_map(pairs).collect()
}

/// The links to cut: one link between two nodes, or, with five or more nodes and an odd `way`, all links except a ring.
/// In a ring of five, each node reaches a different majority.
fn partial(site: &ChaosSite, who: &[usize], rest: &[usize], way: u8) -> Vec<(usize, usize)> {
    let members = site.members();
    if members.len() < 5 || way.is_multiple_of(2) {
        let other = who.get(1).or(rest.first());
        let pair = who.first().zip(other);
        return pair
            .map(|(one, other)| (*one, *other))
            .into_iter()
            .collect();
    }
    let count = members.len();
    let mut apart = Vec::new();
    for (at, one) in members.iter().enumerate() {
        for (beyond, other) in members.iter().enumerate().skip(at + 2) {
            if (at, beyond) != (0, count - 1) {
                apart.push((*one, *other));
            }
        }
    }
    apart
}

fn cut_all(
    site: &ChaosSite,
    links: &[(usize, usize)],
    cut: fn(&crate::lab::LabHost, &crate::lab::LabHost) -> Result<NetworkFault>,
) -> Result<Vec<NetworkFault>> {
    let cuts = links
        .iter()
        .map(|(one, other)| cut(site.node(*one).host(), site.node(*other).host()));
    cuts.collect()
}

/// Freezes the nodes, and rolls their disks back to what was synced.
fn cut_power(site: &mut ChaosSite, who: &[usize]) -> Result<()> {
    for index in who {
        site.node(*index).freeze()?;
    }
    for index in who {
        let left = site.disk(*index)?.snapshot("cut")?;
        site.node(*index).kill()?;
        site.change_disk(*index, |disk| disk.restore(&left))?;
    }
    Ok(())
}

/// Kills and starts nodes in turn, three rounds, without waiting until any serves.
fn storm(site: &ChaosSite, who: &[usize], way: u8) -> Result<()> {
    let pause = STORM
        .get(usize::from(way) % STORM.len())
        .copied()
        .unwrap_or_default();
    for _ in 0..3 {
        for index in who {
            // The node may not have come up since its last restart.
            if site.node(*index).is_running() {
                site.node(*index).kill()?;
            }
            site.start(&[*index])?;
            thread::sleep(pause);
        }
    }
    Ok(())
}

fn change_members(site: &mut ChaosSite, old: usize, way: u8) -> Result<String> {
    let old_name = site.node(old).name().to_owned();
    let timeout = ["--timeout", "1m"];
    match way % 3 {
        0 => {
            site.node(old).kill()?;
            let new = site.begin_join()?;
            let new_name = site.node(new).name().to_owned();
            let known = wait_until("a new node to be known", Duration::from_secs(60), || {
                // The leader decides, and each has to see it by itself.
                for other in site.others(&[old]) {
                    let status = site.node(other).quick_status()?;
                    let is = |name: &str, live: bool| {
                        let mut nodes = status.nodes.iter();
                        nodes.any(|one| one.name == name && one.live == live)
                    };
                    if !is(&old_name, false) || !is(&new_name, true) {
                        return Ok(None);
                    }
                }
                Ok(Some(()))
            });
            known?;
            let order = ["cluster", "replace", &old_name, &new_name];
            site.order(&[old], &[&timeout[..], &order].concat())?;
            site.exchange(old, Some(new))?;
            Ok(format!("{old_name} killed and replaced by {new_name}"))
        }
        1 => {
            let new = site.join()?;
            let new_name = site.node(new).name().to_owned();
            remove(site, old, &old_name)?;
            site.exchange(old, None)?;
            Ok(format!("{new_name} added and {old_name} removed"))
        }
        _ => {
            remove(site, old, &old_name)?;
            site.exchange(old, None)?;
            let new = site.join()?;
            let new_name = site.node(new).name().to_owned();
            Ok(format!("{old_name} removed and {new_name} added"))
        }
    }
}

fn remove(site: &ChaosSite, old: usize, name: &str) -> Result<()> {
    site.order(&[old], &["--timeout", "1m", "cluster", "remove", name])
}

/// A disk that stalls repeatedly.
struct Slow {
    over: Arc<AtomicBool>,
    pulse: JoinHandle<Result<()>>,
}

impl Slow {
    fn begin(disk: &LoopDisk) -> Result<Self> {
        let over = Arc::new(AtomicBool::new(false));
        let stall = disk.staller();
        let ended = Arc::clone(&over);
        let pulse = thread::spawn(move || {
            while !ended.load(Ordering::Relaxed) {
                let hanging = stall()?;
                thread::sleep(STALL);
                drop(hanging);
                thread::sleep(FLOW);
            }
            Ok(())
        });
        Ok(Self { over, pulse })
    }

    fn end(self) -> Result<()> {
        self.over.store(true, Ordering::Relaxed);
        let ended = self.pulse.join();
        ended.map_err(|_| anyhow!("the slow disk broke"))?
    }
}
