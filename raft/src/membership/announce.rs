//! A node tells the cluster its address, ports, room, version and key.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::Command;
use muster_storage::model::Member;

use crate::credentials::Credentials;
use crate::node::LocalNode;
use crate::proposals::Proposals;

/// Between two looks at the record.
const LOOK: Duration = Duration::from_secs(1);

/// Updates this node's member record whenever it differs from what is true now.
pub async fn announce(
    node: Arc<LocalNode>,
    proposals: Arc<Proposals>,
    credentials: Arc<Credentials>,
) {
    let mut key = credentials.key_changes();
    loop {
        let known = node.memory.read(|state| state.member(node.id).cloned());
        let present = |known: &Member| Member {
            witness: known.witness,
            room: node.options.room.clone(),
            identifiers: known.identifiers.clone(),
            macs: known.macs.clone(),
            addresses6: known.addresses6.clone(),
            ..node.options.member(node.id, credentials.key_hash())
        };
        if let Some(member) = known.filter(|known| *known != present(known)) {
            let command = Command::UpdateMember(Box::new(present(&member)));
            match proposals.command(node.actor(), command).await {
                Ok(outcome) if outcome.result.is_ok() => {}
                Ok(outcome) => {
                    tracing::error!(error = ?outcome, "the cluster refuses this node's new address, version or key");
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot tell the cluster this node's address yet")
                }
            }
        }
        tokio::select! {
            () = tokio::time::sleep(LOOK) => {}
            Ok(()) = key.changed() => {}
        }
    }
}
