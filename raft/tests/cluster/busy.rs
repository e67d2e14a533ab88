//! However long an order takes, Raft goes on. Here work lasts until the test ends it, so no speed is measured.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use muster_raft::{Cluster, run_aside};
use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use crate::common::{Three, has, until, write};

/// As on a small node.
const WORKERS: usize = 3;

/// After this time work ends by itself, so that a test fails instead of hanging.
const LONGEST: Duration = Duration::from_secs(60);

fn runtime() -> Runtime {
    muster_raft::runtime(WORKERS).unwrap()
}

/// Work that blocks its thread until it is released.
struct BlockingWork {
    begun: oneshot::Sender<()>,
    released: mpsc::Receiver<()>,
}

/// The test's end of it.
struct Hold {
    begun: oneshot::Receiver<()>,
    release: mpsc::Sender<()>,
}

fn long_work() -> (BlockingWork, Hold) {
    let (tell, begun) = oneshot::channel();
    let (release, released) = mpsc::channel();
    let work = BlockingWork {
        begun: tell,
        released,
    };
    (work, Hold { begun, release })
}

impl BlockingWork {
    fn run(self) {
        self.begun.send(()).unwrap();
        let _ = self.released.recv_timeout(LONGEST);
    }
}

impl Hold {
    async fn has_begun(&mut self) {
        (&mut self.begun).await.unwrap();
    }

    fn end(self) {
        let is_running = self.release.send(()).is_ok();
        assert!(is_running, "the work has held up what the test waited for");
    }
}

/// Keeps the next entry waiting for the state, and all readers behind it, as while a large entry is applied.
async fn hold_state(node: &Cluster) -> Hold {
    let (work, mut hold) = long_work();
    let node = node.clone();
    std::thread::spawn(move || node.read(|_| work.run()));
    hold.has_begun().await;
    hold
}

async fn hears_of_all(node: &Cluster) {
    let begun = Instant::now();
    until("each peer has said how it is", || {
        let since = begun.elapsed().as_millis();
        let nodes = node.status().nodes;
        let mut ages = nodes.iter().map(|node| node.last_contact_ms);
        ages.all(|age| age.is_some_and(|age| u128::from(age) < since))
    })
    .await;
}

#[test]
fn nodes_whose_state_is_busy_take_entries_answer_heartbeats_and_vote() {
    runtime().block_on(async {
        let three = Three::start().await;
        three.agree().await;
        let position = three.leader();
        let leader = &three.nodes[position];
        let followers = [1, 2].map(|after| &three.nodes[(position + after) % 3]);

        let mut holds = Vec::new();
        let mut readers = Vec::new();
        for follower in followers {
            holds.push(hold_state(follower).await);
            for _ in 0..2 * WORKERS {
                let node = follower.clone();
                readers.push(tokio::spawn(async move {
                    until("it has caught up", || has(&node, "last")).await;
                }));
            }
        }
        for name in ["first", "second", "third", "last"] {
            write(leader, name).await;
            // A quorum has to answer a heartbeat for this.
            leader.read_linear(|_| ()).await.unwrap();
            hears_of_all(leader).await;
            assert!(leader.is_leader(), "after the {name} write");
        }
        leader.stop().await;
        until("another node leads", || {
            followers.iter().any(|node| node.is_leader())
        })
        .await;

        holds.into_iter().for_each(Hold::end);
        for reader in readers {
            reader.await.unwrap();
        }
        three.stop().await;
    });
}

#[test]
fn more_orders_than_workers_hold_up_no_write() {
    runtime().block_on(async {
        let node = Cluster::solo().await;
        let mut holds = Vec::new();
        for _ in 0..2 * WORKERS {
            let (work, mut hold) = long_work();
            tokio::spawn(run_aside(async move { work.run() }));
            hold.has_begun().await;
            holds.push(hold);
        }
        write(&node, "meanwhile").await;
        holds.into_iter().for_each(Hold::end);
        node.stop().await;
    });
}

#[test]
fn timers_go_on_beside_a_task_that_keeps_its_worker() {
    runtime().block_on(async {
        let (work, mut hold) = long_work();
        let tick = || tokio::time::sleep(Duration::from_millis(20));
        tokio::spawn(async move {
            // The worker that watches the timers wakes up for this task.
            tick().await;
            work.run();
        });
        hold.has_begun().await;
        tick().await;
        hold.end();
    });
}
