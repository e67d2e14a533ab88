//! Nodes go off and on, leave and join, while the site rotates, recovers and restores, in any order.
//!
//! `SEEDS=100..200` draws other histories.

mod host;
mod plan;
mod site;

use futures::StreamExt as _;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use plan::OperatorStep::{self, Join, PowerOff, Recover, Remove, Replace, Rotate};
use site::HistorySite;

const STEPS: usize = 10;

/// A history mostly waits for elections.
const AT_ONCE: usize = 4;

async fn run(wants_witness: bool, steps: &[OperatorStep]) {
    let mut site = HistorySite::start(wants_witness).await;
    for step in steps {
        site.take(*step).await;
    }
    site.check_with_all_nodes_on().await;
}

/// Odd seeds have a witness.
fn draw(seed: u64) -> (bool, Vec<OperatorStep>) {
    let (wants_witness, mut rng) = (seed % 2 == 1, StdRng::seed_from_u64(seed));
    let mut plan = plan::OperatorPlan::new(wants_witness);
    plan.take(Join(1));
    plan.take(Join(2));
    let mut next = || {
        let step = plan.draw(&mut rng);
        plan.take(step);
        step
    };
    (wants_witness, (0..STEPS).map(|_| next()).collect())
}

/// Runs the history of a seed. Returns it with its failure, if it has one.
async fn failure(seed: u64) -> Option<String> {
    let (wants_witness, steps) = draw(seed);
    let history = format!("seed {seed}: {steps:?}");
    let ran = tokio::spawn(async move { run(wants_witness, &steps).await });
    Some(format!("{history}\n  {}", ran.await.err()?))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn after_any_history_exactly_one_cluster_leases() {
    let seeds = std::env::var("SEEDS").unwrap_or_else(|_| "20..48".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    let seeds = futures::stream::iter(first.parse().unwrap()..end.parse().unwrap());
    let results: Vec<_> = seeds.map(failure).buffer_unordered(AT_ONCE).collect().await;
    let failures = Vec::from_iter(results.into_iter().flatten());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_old_majority_stops_although_neither_side_has_the_others_ca() {
    run(true, &[PowerOff(1), Rotate, Recover(1), Rotate]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_old_majority_stops_although_the_recovered_node_was_replaced() {
    let moved = Replace { old: 1, new: 3 };
    run(false, &[Recover(1), moved, Rotate, Join(1)]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_removed_node_stops_although_it_knows_no_member_and_no_ca() {
    let (first, second) = (Replace { old: 0, new: 3 }, Replace { old: 1, new: 0 });
    run(false, &[PowerOff(2), Remove(2), first, Rotate, second]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_member_catches_up_although_it_knows_no_member_and_no_ca() {
    let (first, second) = (Replace { old: 0, new: 3 }, Replace { old: 2, new: 0 });
    run(true, &[PowerOff(1), first, Rotate, second, Rotate]).await;
}
