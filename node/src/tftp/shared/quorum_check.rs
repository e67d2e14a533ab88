//! Keeps a node that is cut off from its peers from starting a transfer that it cannot finish.
//!
//! Such a node holds the virtual IP too, and may answer a client's ARP request last. Within a second, the holder with
//! the quorum announces the address, and gets the acknowledgements of a transfer that it has never heard of. So a node
//! answers a request only after a quorum has answered it, or if the client still asks it after that announcement.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use super::FORGOTTEN;

/// Longer than another node needs to take the address and to announce it. UEFI repeats a request after 3 to 4 s.
const QUORUM_WAIT: Duration = Duration::from_millis(2500);

/// Remembers the requests that got no answer for lack of a quorum. Clones share it.
#[derive(Clone, Default)]
pub struct QuorumCheck {
    /// By client and path, because some ROMs repeat a request from another port. Each entry has first kept a slot for
    /// [`QUORUM_WAIT`], which limits their number.
    unanswered: Arc<Mutex<HashMap<(IpAddr, String), Instant>>>,
}

impl QuorumCheck {
    /// Whether to answer the request that arrived at `received`.
    pub async fn admits(
        &self,
        cluster: &Cluster,
        client: IpAddr,
        path: &str,
        received: Instant,
    ) -> bool {
        let request = (client, path.to_owned());
        let given_up = self.unanswered.lock().get(&request).copied();
        if given_up.is_some_and(|given_up| given_up <= received) {
            return true;
        }
        let deadline = Instant::now() + QUORUM_WAIT;
        if let Ok(Ok(())) = timeout_at(deadline, cluster.read_linear(|_| ())).await {
            return true;
        }
        // A node that stops fails at once.
        tokio::time::sleep_until(deadline).await;
        tracing::debug!(address = %client, "TFTP request is answered only if it is repeated: no quorum");
        self.unanswered.lock().entry(request).or_insert(deadline);
        false
    }

    pub fn forget_old(&self) {
        let mut unanswered = self.unanswered.lock();
        unanswered.retain(|_, given_up| given_up.elapsed() < FORGOTTEN);
    }
}
