//! The promised times of a failover, on virtual time, with clients at work.

use std::sync::Arc;
use std::time::Duration;

use muster_raft::Latency;
use tokio::time::sleep;

use crate::chance::Chance;
use crate::liveness::write_through;
use crate::mutant::Mutant;
use crate::net::Weather;
use crate::oracle::Oracle;
use crate::run::{form_cluster, on_virtual_time};
use crate::site::SimulatedSite;
use crate::work::{self, SimulatedClients};
use crate::world::World;

/// The longest outage that a slow site may have.
const PROMISED: Duration = Duration::from_secs(10);
/// For so long before and after the failure, there must be no election.
const CALM: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
enum FailoverFailure {
    LeaderKilled,
    LeaderCutOff,
    FollowerKilled,
    LeaderDrained,
}

/// How long writes stop on three nodes with this sync time and round trip, in milliseconds.
fn outage(
    (sync, round_trip): (u64, u64),
    failure: FailoverFailure,
    mutant: Option<Mutant>,
) -> Result<Duration, String> {
    let slowest = Latency {
        sync: Duration::from_millis(sync),
        round_trip: Duration::from_millis(round_trip),
    };
    on_virtual_time(1, async move || {
        let site = SimulatedSite {
            slowest,
            ..SimulatedSite::default()
        };
        let world = World::new(Arc::new(Chance::new(1)), Oracle::new(false), mutant, site);
        form_cluster(&world, 3, vec![work::subnet()]).await?;
        SimulatedClients::start(&world);
        let leader = stable_leader(&world).await?;
        let began = world.oracle.now();
        let survivor = fail(&world, leader, failure).await?;
        while !write_through(world.life(survivor), PROMISED).await {
            if world.oracle.now() - began > PROMISED {
                return Err("writes do not resume".to_owned());
            }
        }
        let outage = world.oracle.now() - began;
        stable_leader(&world).await?;
        world.oracle.violation().map_or(Ok(outage), Err)
    })
}

/// Returns a follower that goes on.
async fn fail(world: &World, leader: u64, failure: FailoverFailure) -> Result<u64, String> {
    let followers = world.all_but(leader);
    match failure {
        FailoverFailure::LeaderKilled => world.kill(leader, false),
        FailoverFailure::FollowerKilled => world.kill(followers[1], false),
        FailoverFailure::LeaderCutOff => {
            world.net.cut(&[leader], &followers);
            world.net.cut(&followers, &[leader]);
            world.kill(leader, true);
        }
        FailoverFailure::LeaderDrained => {
            let cluster = world.life(leader).ok_or("the leader is dead")?.cluster;
            cluster
                .drain(cluster.node_id())
                .await
                .map_err(|error| error.to_string())?;
        }
    }
    Ok(followers[0])
}

/// The leader, if no vote changes for a while, and all running nodes are healthy then.
async fn stable_leader(world: &World) -> Result<u64, String> {
    let votes = || {
        Vec::from_iter(
            world
                .alive()
                .into_iter()
                .map(|node| world.oracle.vote_of(node)),
        )
    };
    let before = votes();
    sleep(CALM).await;
    if votes() != before {
        return Err(format!("the votes {before:?} have become {:?}", votes()));
    }
    let lives = world
        .alive()
        .into_iter()
        .filter_map(|node| world.life(node));
    match lives
        .map(|life| life.cluster.health())
        .find(|health| !health.is_healthy())
    {
        Some(health) => Err(health.reason),
        None => world.leader().ok_or_else(|| "nobody leads".to_owned()),
    }
}

#[test]
#[ignore = "slow"]
fn writes_resume_within_ten_seconds_on_a_slow_site_and_the_leader_stays() {
    let mut missed = Vec::new();
    for site in [(120, 0), (500, 0), (0, 80), (0, 250), (250, 125)] {
        for failure in [
            FailoverFailure::LeaderKilled,
            FailoverFailure::LeaderCutOff,
            FailoverFailure::FollowerKilled,
            FailoverFailure::LeaderDrained,
        ] {
            let outage = outage(site, failure, None);
            println!("{site:?} {failure:?}: {outage:?}");
            if !outage.is_ok_and(|outage| outage <= PROMISED) {
                missed.push((site, failure));
            }
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
fn a_fast_site_fails_over_quickly() {
    for (failure, limit) in [
        (FailoverFailure::LeaderKilled, 100),
        (FailoverFailure::LeaderCutOff, 1200),
    ] {
        let outage = outage((0, 0), failure, None).unwrap();
        println!("{failure:?}: {outage:?}");
        assert!(
            outage < Duration::from_millis(limit),
            "{failure:?}: {outage:?}"
        );
    }
}

#[test]
fn a_slow_site_does_not_fail_over_if_late_answers_are_dropped() {
    let outage = outage(
        (120, 0),
        FailoverFailure::LeaderKilled,
        Some(Mutant::DropLateAnswers),
    );
    assert_eq!(outage, Err("writes do not resume".to_owned()));
}

/// Whether the leader stays if it loses large packets for a while, and small ones begin to wait in a queue.
fn leader_stays(queue_millis: u64, loss: Duration) -> bool {
    on_virtual_time(1, async move || {
        let world = World::new(
            Arc::new(Chance::new(1)),
            Oracle::new(false),
            None,
            SimulatedSite::default(),
        );
        form_cluster(&world, 3, Vec::new()).await.unwrap();
        let leader = stable_leader(&world).await.unwrap();
        world.net.set_weather(Weather {
            delay: queue_millis..queue_millis + 2,
            ..Weather::fair()
        });
        world.net.narrow(leader);
        sleep(loss).await;
        world.leader() == Some(leader)
    })
}

#[test]
fn a_link_that_has_just_become_full_is_not_taken_for_broken() {
    assert!(leader_stays(50, Duration::from_secs(5)));
    assert!(!leader_stays(0, Duration::from_secs(5)));
    assert!(!leader_stays(50, Duration::from_secs(20)));
}
