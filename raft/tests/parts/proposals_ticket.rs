//! Tests of `proposals/ticket.rs`.

use muster_raft::test_support::internals::proposals_ticket::octets;
use muster_storage::{Actor, Command, Proposal, RequestId};
use uuid::Uuid;

#[test]
fn octets_are_those_of_the_encoding() {
    let proposal = Proposal::new(
        RequestId(Uuid::nil()),
        Actor("test".into()),
        Command::RevokeJoinTokens,
    );
    let encoded = rmp_serde::to_vec_named(&proposal).unwrap();
    assert_eq!(octets(&proposal).unwrap(), encoded.len());
}
