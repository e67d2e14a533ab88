//! Tests of `proposals/ticket.rs`.

use muster_raft::test_support::internals::proposals_ticket::octets;
use muster_storage::{Actor, Command, Proposal, RequestId};
use uuid::Uuid;

#[test]
fn octets_are_those_of_the_encoding() {
    let proposal = Proposal {
        request: RequestId(Uuid::nil()),
        actor: Actor("test".into()),
        origin: None,
        if_match: None,
        overridden: Vec::new(),
        tenant_network: false,
        remember: None,
        command: Command::RevokeJoinTokens,
    };
    let encoded = rmp_serde::to_vec_named(&proposal).unwrap();
    assert_eq!(octets(&proposal).unwrap(), encoded.len());
}
