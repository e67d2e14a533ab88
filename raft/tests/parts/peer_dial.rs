//! Tests of `peer/dial.rs`.

use std::cell::Cell;
use std::io;

use muster_raft::test_support::Gate;
use muster_raft::test_support::internals::peer_dial::{DialFailure, PAUSE, RESET_RETRIES};

/// Dials a peer that resets so many connections and refuses the rest. Returns the number of attempts.
async fn dial_dying_peer(gate: &Gate, resets: u32) -> u32 {
    let attempts = Cell::new(0);
    let dial = || {
        let is_listening = attempts.replace(attempts.get() + 1) < resets;
        let kind = if is_listening {
            io::ErrorKind::ConnectionReset
        } else {
            io::ErrorKind::ConnectionRefused
        };
        std::future::ready(Err::<(), _>(io::Error::from(kind)))
    };
    assert!(gate.pass(dial).await.is_err());
    attempts.get()
}

#[tokio::test(start_paused = true)]
async fn a_dying_peer_is_dialled_until_its_host_refuses() {
    let gate = Gate::default();
    assert_eq!(dial_dying_peer(&gate, 3).await, 4);
    assert_eq!(gate.failure(), Some(DialFailure::Refused));
}

#[tokio::test(start_paused = true)]
async fn resets_prove_no_death_and_are_retried_only_once() {
    let gate = Gate::default();
    assert_eq!(dial_dying_peer(&gate, u32::MAX).await, RESET_RETRIES + 1);
    assert_eq!(gate.failure(), Some(DialFailure::Reset));
    tokio::time::sleep(PAUSE).await;
    assert_eq!(dial_dying_peer(&gate, u32::MAX).await, 1);
}
