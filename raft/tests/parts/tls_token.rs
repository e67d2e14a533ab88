//! Tests of `tls/token.rs`.

use muster_raft::ClusterError;
use muster_raft::test_support::internals::tls_token::Token;

#[test]
fn text_comes_back_whole_and_garbage_does_not() {
    let token = Token::generate([7; 32]);
    let text = format!(" {token}\n");
    assert!(text.parse::<Token>().unwrap() == token);
    for bad in ["", "muster1-", "muster1-AAAA", "other", "muster1-ä"] {
        assert!(matches!(bad.parse::<Token>(), Err(ClusterError::BadToken)));
    }
}
