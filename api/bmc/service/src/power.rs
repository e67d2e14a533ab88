//! The leader's work with BMCs: it carries out power orders, and polls for the state of machines.
//!
//! Only the fence in `State::apply` keeps two nodes from sending at once, so a node that wrongly believes that it leads
//! does no harm.

mod cleanups;
mod fence;
mod orders;
mod polls;
mod source;
mod worker_limit;

use std::sync::Arc;

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::PowerPhase;
use tokio::runtime::Handle;

use crate::readings::BmcReader;
use worker_limit::WorkerLimit;

const ORDERS: &str = "muster_power_orders_total";
const POLLS: &str = "muster_bmc_polls_total";

/// Describes the metrics, and starts each at 0.
pub fn describe() {
    describe_counter!(
        ORDERS,
        "Power actions that this node has ended, by outcome: done, failed, unknown"
    );
    describe_counter!(
        POLLS,
        "Readings that this node has taken of BMCs by itself, by outcome: answered, failed"
    );
    for outcome in [PowerPhase::Done, PowerPhase::Failed, PowerPhase::Unknown] {
        counter!(ORDERS, "outcome" => outcome.to_string()).increment(0);
    }
    for outcome in ["answered", "failed"] {
        counter!(POLLS, "outcome" => outcome).increment(0);
    }
}

/// Never ends.
pub async fn run(cluster: Cluster, reader: Arc<BmcReader>) {
    // The limits are separate, so that a power action does not miss its turn behind a burst of polls.
    let for_orders = WorkerLimit::third_of(&Handle::current());
    let for_polls = WorkerLimit::third_of(&Handle::current());
    tokio::join!(
        orders::run(&cluster, &for_orders),
        polls::run(&cluster, &reader, &for_polls)
    );
}

fn is_in_charge(cluster: &Cluster) -> bool {
    cluster.acts_for_site() && !cluster.read(State::is_paused)
}
