//! A dead follower costs the leader next to nothing.

use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use crate::common::Three;

/// Set for the process that measures.
const ALONE: &str = "MUSTER_TEST_ALONE";

/// Processor time of this process.
fn busy() -> Duration {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat
        .rsplit(')')
        .next()
        .unwrap()
        .split_whitespace()
        .collect();
    let ticks: u64 = fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap();
    Duration::from_millis(ticks * 10)
}

/// The share of a core that this process uses during the next seconds.
async fn load_during(secs: u64) -> f64 {
    let (before, start) = (busy(), Instant::now());
    tokio::time::sleep(Duration::from_secs(secs)).await;
    (busy() - before).as_secs_f64() / start.elapsed().as_secs_f64()
}

/// Starts itself again in a process of its own, so that the processor time of other tests is not counted.
#[test]
fn an_idle_leader_does_not_chase_a_dead_follower() {
    if std::env::var_os(ALONE).is_some() {
        measure();
    } else {
        let name = "dead_follower::an_idle_leader_does_not_chase_a_dead_follower";
        let mut alone = Command::new(std::env::current_exe().unwrap());
        let output = alone.args(["--exact", name]).env(ALONE, "1").output();
        let said = String::from_utf8(output.unwrap().stdout).unwrap();
        assert!(said.contains("ok. 1 passed"), "{said}");
    }
}

#[tokio::main]
async fn measure() {
    let mut three = Three::start().await;
    // What idle nodes cost depends on the host, so the same run measures that first.
    let healthy = load_during(3).await;
    let leader = three.nodes.remove(three.leader());
    let mut others = three.nodes;
    let dead = others.pop().unwrap();
    let port = dead.peer_port();
    dead.stop().await;
    drop(dead);
    // In the dead one's place, count who knocks, and hang up at once.
    let knocks = Arc::new(AtomicU32::new(0));
    let listener = tokio::net::TcpListener::bind((Ipv4Addr::UNSPECIFIED, port))
        .await
        .unwrap();
    let counter = Arc::clone(&knocks);
    let counting = tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            counter.fetch_add(1, Ordering::Relaxed);
            drop(socket);
        }
    });
    tokio::time::sleep(Duration::from_secs(1)).await;
    let (knocks_before, start) = (knocks.load(Ordering::Relaxed), Instant::now());
    let share = load_during(5).await;
    let seconds = start.elapsed().as_secs_f64();
    let per_second = f64::from(knocks.load(Ordering::Relaxed) - knocks_before) / seconds;
    println!(
        "two nodes knock {per_second:.1} times a second and use {:.1} % of a core; three healthy ones use {:.1} %",
        share * 100.0,
        healthy * 100.0
    );
    // Leader and follower both knock, and both are in this process.
    assert!(per_second < 10.0);
    assert!(share < 1.5 * healthy);
    counting.abort();
    assert!(leader.has_quorum());
    leader.stop().await;
    others[0].stop().await;
}
