//! How a node looks after the artifacts and the files of the journal on its disk: it removes those that are no
//! longer used, and verifies the others from time to time.

mod garbage;
mod verify;

use metrics::{Unit, counter, describe_counter};
use muster_raft::Cluster;

const REMOVED: &str = "muster_artifacts_removed_total";
const VERIFIED: &str = "muster_artifacts_verified_bytes_total";
const DAMAGED: &str = "muster_artifacts_damaged_total";

/// Describes the metrics.
pub fn describe() {
    describe_counter!(
        REMOVED,
        "Files removed from this node's disk because no artifact uses them any more"
    );
    describe_counter!(
        VERIFIED,
        Unit::Bytes,
        "Bytes of artifacts read again from this node's disk and compared with their digests"
    );
    describe_counter!(
        DAMAGED,
        "Artifacts that were damaged on this node's disk; the node moved them aside and fetched them again"
    );
    // An alert cannot see that a counter has grown if the counter first appears with 1.
    counter!(DAMAGED).increment(0);
}

/// Removes and verifies this node's artifacts. Never ends.
pub async fn run(cluster: Cluster) {
    tokio::join!(garbage::run(cluster.clone()), verify::run(cluster));
}
