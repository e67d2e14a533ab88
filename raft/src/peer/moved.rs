//! Peers that listen at another address than their member record says.
//!
//! A node that has moved can update its record only through a quorum, and the quorum may need that very node. So peers
//! use the address from which it calls them, until the record changes.

use std::collections::BTreeMap;

use parking_lot::Mutex;

/// The present addresses of peers whose records are out of date.
#[derive(Default)]
pub struct MovedPeers(Mutex<BTreeMap<u64, Move>>);

struct Move {
    recorded: String,
    present: String,
}

impl MovedPeers {
    /// Notes where an authenticated peer listens. Returns whether that is news.
    pub fn note(&self, peer: u64, recorded: String, present: String) -> bool {
        let mut moves = self.0.lock();
        if present == recorded {
            moves.remove(&peer);
            return false;
        }
        let is_news = moves
            .get(&peer)
            .is_none_or(|known| known.present != present);
        moves.insert(peer, Move { recorded, present });
        is_news
    }

    /// Where to dial a peer that is recorded at this address.
    pub fn address(&self, peer: u64, recorded: String) -> String {
        match self.0.lock().get(&peer) {
            Some(known) if known.recorded == recorded => known.present.clone(),
            _ => recorded,
        }
    }
}
