//! Tests of `peer_server/listen.rs`.

use muster_raft::test_support::internals::peer_server_listen::{
    HANDSHAKES_MAX, MEMBER_HANDSHAKES_MAX, Places,
};

#[test]
fn strangers_that_say_nothing_do_not_keep_members_out() {
    let places = Places::default();
    let strangers: Vec<_> = std::iter::repeat_with(|| places.take(|| false))
        .take_while(Option::is_some)
        .collect();
    assert_eq!(strangers.len(), HANDSHAKES_MAX);
    let members: Vec<_> = std::iter::repeat_with(|| places.take(|| true))
        .take_while(Option::is_some)
        .collect();
    assert_eq!(members.len(), MEMBER_HANDSHAKES_MAX);
    drop(strangers);
    assert!(places.take(|| false).is_some());
}
