//! What DHCP may do on a node that has no quorum (invariant 7).

use super::Cluster;

impl Cluster {
    /// Whether this node may give the leases of [`State::lease_without_quorum`](muster_storage::State::lease_without_quorum)
    /// now. The majority waits for it only if its state is sound, and no older than its own joining.
    pub fn may_serve_reservations_alone(&self) -> bool {
        let node = &self.parts.node;
        node.is_in_minority()
            && !self.is_witness()
            && node.fault().is_none()
            && !node.abstentions().rolled_back
            && node
                .memory
                .roster(|roster| roster.member(node.id).is_some())
    }

    /// Which DHCP clients this node serves while it has no quorum, in words.
    pub fn dhcp_without_quorum(&self) -> &'static str {
        if self.is_witness() {
            return "it is a witness, and serves no DHCP client at any time";
        }
        let is_enabled = self.read(|state| state.settings().reservations_without_quorum);
        match (
            self.caught_up_once(),
            is_enabled && self.may_serve_reservations_alone(),
        ) {
            (true, true) => {
                "it confirms existing leases, and gives short leases for reservations by MAC"
            }
            (true, false) => "it grants no new leases, but confirms existing leases",
            (false, true) => {
                "it gives short leases for reservations by MAC, and serves no other DHCP client"
            }
            (false, false) => {
                "it neither grants nor confirms any lease, because it has had no quorum since it started"
            }
        }
    }

    /// Which addresses of changed reservations are blocked and until when, and which removed nodes need a confirmation.
    pub fn reservation_warnings(&self) -> Vec<String> {
        self.read(|state| self.parts.promises.reservation_warnings(state))
    }
}
