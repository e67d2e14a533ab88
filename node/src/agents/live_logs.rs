//! The logs of running scripts, in memory. The agent has the whole log, and sends it again to a node that lacks it.
//!
//! They are masked when they are read, because most never are.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_types::agent::{PIECE_MAX, ScriptProgress};
use muster_types::mask::Mask;
use parking_lot::Mutex;

/// The most bytes of one log, and of all. With many logs, each gets its share.
const OCTETS_MAX: (usize, usize) = (1 << 20, 64 << 20);

/// For how long the log of a script is kept whose agent has gone. It may say why.
const KEPT: Duration = Duration::from_secs(24 * 3600);

/// The logs, by the revisions of their starts.
#[derive(Clone, Default)]
pub struct LiveLogs {
    windows: Arc<Mutex<HashMap<u64, Window>>>,
    /// Most secrets are the same for all machines of a job, and are kept once.
    secrets: Arc<Mutex<HashSet<Arc<str>>>>,
}

/// The end of one log.
struct Window {
    /// How many bytes came before it.
    offset: u64,
    bytes: VecDeque<u8>,
    heard_at: Instant,
    /// What is masked in it. The outputs of a job that is cancelled are deleted before its scripts end.
    secrets: Vec<Arc<str>>,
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
    /// Begins the log of a script.
    pub(super) fn open(&self, start: u64, secrets: BTreeSet<String>) {
        let secrets = secrets.into_iter().map(|it| self.shared(it)).collect();
        self.windows.lock().entry(start).or_insert(Window {
            offset: 0,
            bytes: VecDeque::new(),
            heard_at: Instant::now(),
            secrets,
        });
    }

    fn shared(&self, secret: String) -> Arc<str> {
        let mut all = self.secrets.lock();
        let secret = all
            .get(secret.as_str())
            .cloned()
            .unwrap_or_else(|| secret.into());
        all.insert(Arc::clone(&secret));
        secret
    }

    pub(super) fn is_open(&self, start: u64) -> bool {
        self.windows.lock().contains_key(&start)
    }

    /// The secrets with which a log was begun.
    pub(super) fn secrets(&self, start: u64) -> Vec<Arc<str>> {
        let all = self.windows.lock();
        all.get(&start)
            .map(|it| it.secrets.clone())
            .unwrap_or_default()
    }

    /// Adds a piece to a log that is open. Returns up to which offset this node has it, which is where the agent goes on.
    pub(super) fn add(&self, piece: &ScriptProgress) -> Option<u64> {
        let bytes = BASE64_STANDARD.decode(&piece.log).unwrap_or_default();
        let mut all = self.windows.lock();
        let most = share(all.len());
        let window = all.get_mut(&piece.ticket.start)?;
        window.heard_at = Instant::now();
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
        Some(window.end())
    }

    /// The piece at an offset, or the first one after it.
    pub fn piece(&self, start: u64, offset: u64) -> Option<ScriptProgress> {
        let (first, mut bytes, secrets) = {
            let all = self.windows.lock();
            let window = all.get(&start).filter(|it| offset < it.end())?;
            (
                window.offset,
                Vec::from(window.bytes.clone()),
                window.secrets.clone(),
            )
        };
        let mask = Mask::of(&secrets);
        let unfinished = mask.in_doubt_at_end(&bytes);
        let cut_off = if first > 0 {
            mask.in_doubt_at_start(&bytes)
        } else {
            0
        };
        mask.cover(&mut bytes);
        bytes.iter_mut().take(cut_off).for_each(|it| *it = 0);
        bytes.truncate(bytes.len() - unfinished);
        let offset = offset.max(first);
        let rest = bytes.get(usize::try_from(offset - first).ok()?..)?;
        let bytes = rest.get(..PIECE_MAX as usize).unwrap_or(rest);
        Some(ScriptProgress {
            offset,
            log: BASE64_STANDARD.encode(bytes),
            ..ScriptProgress::default()
        })
    }

    pub(super) fn remove(&self, start: u64) {
        self.windows.lock().remove(&start);
    }

    /// Drops old logs, and keeps the others to their share.
    pub(super) fn expire(&self) {
        let mut all = self.windows.lock();
        all.retain(|_, it| it.heard_at.elapsed() < KEPT);
        let most = share(all.len());
        all.values_mut().for_each(|it| it.shorten(most));
        drop(all);
        self.secrets.lock().retain(|it| Arc::strong_count(it) > 1);
    }
}
