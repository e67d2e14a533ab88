//! Which blobs have been artifacts. Anybody may fetch these by their digests, but no other blob: those may have secrets,
//! also while the state does not name them yet, or not any more.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use muster_storage::State;
use muster_storage::event::Subject;
use muster_storage::model::{Object, Sha256};
use parking_lot::Mutex;

/// The file in the data directory that keeps them over a restart.
const FILE: &str = "public-blobs.json";

/// The artifacts that this node has seen in the state, as long as their bytes are here.
pub struct Former {
    path: PathBuf,
    seen: Mutex<BTreeSet<Sha256>>,
}

impl Former {
    /// Reads those that were noted in `dir`. Where none were, as after a restore, all count that are `public` by the state.
    pub fn open(dir: &Path, public: impl FnOnce() -> BTreeSet<Sha256>) -> Self {
        let path = dir.join(FILE);
        let seen = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let seen = public();
                save(&path, &seen);
                seen
            }
            read => serde_json::from_slice(&read.unwrap_or_default()).unwrap_or_default(),
        };
        Self {
            path,
            seen: Mutex::new(seen),
        }
    }

    /// Notes the present artifacts. `held` are the blobs of this node.
    pub fn note(&self, present: impl Iterator<Item = Sha256>, held: &BTreeSet<Sha256>) {
        let before = self.seen.lock().clone();
        let after = BTreeSet::from_iter(before.intersection(held).copied().chain(present));
        if after != before {
            save(&self.path, &after);
            *self.seen.lock() = after;
        }
    }

    /// Whether a blob is known to have been an artifact. The history has those that were replaced at once.
    pub fn has(&self, state: &State, sha256: &Sha256) -> bool {
        if self.seen.lock().contains(sha256) {
            return true;
        }
        let history = state.events_after(state.history_start());
        history.into_iter().flatten().any(|change| {
            matches!(&change.subject, Subject::Object(Object::Artifact(it)) if it.sha256 == *sha256)
        })
    }
}

/// The blobs that the state does not name as a log, a returned file or a file of the journal.
pub fn not_private(state: &State, held: &BTreeSet<Sha256>) -> BTreeSet<Sha256> {
    let mut public = held.clone();
    let journal = state.all_journal_files().map(|it| it.sha256);
    for private in journal.chain(state.logs()) {
        public.remove(&private);
    }
    public
}

/// A failure matters only to a boot that has begun before the next restart.
fn save(path: &Path, seen: &BTreeSet<Sha256>) {
    let write = || -> io::Result<()> {
        let partial = path.with_extension("partial");
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(0o600);
        let mut file = options.open(&partial)?;
        file.write_all(&serde_json::to_vec(seen)?)?;
        fs::rename(&partial, path)
    };
    if let Err(error) = write() {
        tracing::debug!(%error, "cannot note which files have been artifacts");
    }
}
