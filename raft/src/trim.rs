//! Shortens the log: when it has grown too large, and when the rules have changed. openraft only counts entries.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::Fatal;

use crate::node::LocalNode;
use crate::store::Size;
use crate::types::TypeConfig;

const LOOK: Duration = Duration::from_secs(1);
/// For a snapshot to be made.
const PATIENCE: Duration = Duration::from_secs(600);

/// Makes a snapshot and shortens the log whenever it has grown by the limit, or has entries that other rules have decided.
pub async fn run(node: Arc<LocalNode>, size: Arc<Size>) {
    let limit = node.options.limits.bytes;
    let mut cut = node.log.purged();
    loop {
        metrics::gauge!("muster_raft_log_grown_bytes").set(size.bytes() as f64);
        let (applied, rules_changed) =
            (node.progress.borrow().applied, node.memory.rules_changed());
        let is_full = size.bytes() >= limit;
        if is_full || rules_changed > cut && rules_changed <= applied {
            let kept = if is_full {
                size.entries_in(limit / 4)
            } else {
                applied
            };
            let through = applied.saturating_sub(kept).max(rules_changed.min(applied));
            match snapshot(&node, applied).await {
                Ok(true) => {
                    size.reset();
                    cut = cut.max(through);
                    tracing::info!(index = through, "shortening the log");
                    if through > 0 && node.raft.trigger().purge_log(through).await.is_err() {
                        return;
                    }
                }
                Ok(false) => {
                    tracing::warn!("the snapshot that is needed to shorten the log is taking long")
                }
                Err(_) => return,
            }
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Makes a snapshot that has the entry `applied`. Returns whether it was made in time.
async fn snapshot(node: &LocalNode, applied: u64) -> Result<bool, Fatal<TypeConfig>> {
    node.raft.trigger().snapshot().await?;
    let made = async {
        let mut metrics = node.raft.metrics();
        loop {
            let snapshot = metrics.borrow_watched().snapshot.map_or(0, |id| id.index());
            if snapshot >= applied || metrics.changed().await.is_err() {
                return;
            }
        }
    };
    Ok(tokio::time::timeout(PATIENCE, made).await.is_ok())
}
