//! A witness leads only until another node can (ADR 48).
//!
//! It must be able to win an election, because it may have the only surviving copy of the last entries.

use std::sync::Arc;
use std::time::Duration;

use super::Leadership;

/// Between two looks.
const LOOK: Duration = Duration::from_millis(50);

/// Hands leadership to the first node that has caught up. Runs as long as the witness.
pub async fn hand_over_as_witness(leadership: Arc<Leadership>) {
    let node = &leadership.node;
    loop {
        tokio::time::sleep(LOOK).await;
        let view = node.view();
        if !view.leads_quorum(node.id.0) {
            continue;
        }
        let Ok(_no_relay) = leadership.relay.try_lock() else {
            continue;
        };
        let successor = leadership.best_voter(&view);
        if let Some(successor) = successor.filter(|voter| view.has_caught_up(*voter))
            && let Err(error) = leadership.transfer(Some(successor)).await
        {
            tracing::debug!(successor, %error, "the witness cannot hand leadership over yet");
        }
    }
}
