//! Whether the site makes backups by itself.

use muster_raft::Cluster;

use crate::node::Question;

/// Whether a live node makes scheduled backups, and its last attempt has not failed.
pub async fn are_scheduled(cluster: &Cluster) -> bool {
    let answers = Question::MakesBackups.ask_live_nodes::<bool>(cluster).await;
    answers.contains(&Some(true))
}

/// What to tell before Muster generates BMC passwords.
pub async fn warning_before_rotation(cluster: &Cluster) -> Option<String> {
    let warning = "no node makes scheduled backups, and Muster will have the only copy of the new BMC passwords; run `muster backup` afterwards, because an earlier backup lacks them";
    (!are_scheduled(cluster).await).then(|| warning.to_owned())
}
