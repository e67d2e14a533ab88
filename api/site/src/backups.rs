//! Whether the site makes backups by itself.

use muster_raft::Cluster;

use crate::node::Question;

/// Whether a live node makes scheduled backups, and its last attempt has not failed.
pub async fn are_scheduled(cluster: &Cluster) -> bool {
    let answers = Question::MakesBackups.ask_live_nodes::<bool>(cluster).await;
    answers.contains(&Some(true))
}
