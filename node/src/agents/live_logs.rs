//! The logs of running scripts, in memory. The agent has the whole log, and sends it again to a node that lacks it.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_types::agent::{PIECE_MAX, Progress};
use parking_lot::Mutex;

/// The most bytes of one log, and of all. With many logs, each gets its share.
const OCTETS_MAX: (usize, usize) = (1 << 20, 64 << 20);

/// For how long the log of a script is kept whose agent has gone. It may say why.
const KEPT: Duration = Duration::from_secs(24 * 3600);

/// The logs, by the revisions of their starts.
#[derive(Clone, Default)]
pub struct LiveLogs(Arc<Mutex<HashMap<u64, Window>>>);

/// The end of one log.
struct Window {
    /// How many bytes came before it.
    offset: u64,
    bytes: VecDeque<u8>,
    heard_at: Instant,
}

impl Window {
    fn end(&self) -> u64 {
        self.offset.saturating_add(self.bytes.len() as u64)
    }

    fn shorten(&mut self, most: usize) {
        let surplus = self.bytes.len().saturating_sub(most);
        self.bytes.drain(..surplus);
        self.bytes.shrink_to(2 * most);
        self.offset = self.offset.saturating_add(surplus as u64);
    }
}

fn share(logs: usize) -> usize {
    (OCTETS_MAX.1 / logs.max(1)).min(OCTETS_MAX.0)
}

impl LiveLogs {
    /// Adds a piece. Returns up to which offset this node has the log, which is where the agent goes on.
    pub fn add(&self, piece: &Progress) -> u64 {
        let (mut all, bytes) = (
            self.0.lock(),
            BASE64_STANDARD.decode(&piece.log).unwrap_or_default(),
        );
        let (most, heard_at) = (share(all.len()), Instant::now());
        let window = all.entry(piece.ticket.start).or_insert_with(|| Window {
            offset: 0,
            bytes: VecDeque::new(),
            heard_at,
        });
        window.heard_at = heard_at;
        // An agent leaves a gap when it is far behind its script. A short one is asked for again.
        if piece.offset.saturating_sub(window.end()) >= OCTETS_MAX.0 as u64 {
            (window.offset, window.bytes) = (piece.offset, VecDeque::new());
        }
        let known = window
            .end()
            .checked_sub(piece.offset)
            .and_then(|it| usize::try_from(it).ok());
        window.bytes.extend(
            known
                .and_then(|known| bytes.get(known..))
                .unwrap_or_default(),
        );
        window.shorten(most);
        window.end()
    }

    /// The piece at an offset, or the first one after it.
    pub fn piece(&self, start: u64, offset: u64) -> Option<Progress> {
        let all = self.0.lock();
        let window = all.get(&start)?;
        let offset = offset.max(window.offset);
        let rest = window
            .bytes
            .iter()
            .skip(usize::try_from(offset - window.offset).ok()?);
        let bytes = Vec::from_iter(rest.take(PIECE_MAX as usize).copied());
        Some(Progress {
            offset,
            log: BASE64_STANDARD.encode(bytes),
            ..Progress::default()
        })
    }

    pub(super) fn remove(&self, start: u64) {
        self.0.lock().remove(&start);
    }

    /// Drops old logs, and keeps the others to their share.
    pub(super) fn expire(&self) {
        let mut all = self.0.lock();
        all.retain(|_, it| it.heard_at.elapsed() < KEPT);
        let most = share(all.len());
        all.values_mut().for_each(|it| it.shorten(most));
    }
}
