//! Which entries of the sealed files are about a key, so that a search for it opens no other file.
//!
//! Each node builds the index in memory after it has started. A file that is not in it yet is searched whole.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::event::Subject;
use muster_storage::journal::{Body, JournalEntry, JournalFile};
use muster_storage::journal_file::{self, OnDisk};
use muster_storage::model::{ObjectKind, Sha256};
use parking_lot::RwLock;
use tokio::time::{Instant, sleep};

use crate::RECORD;
use crate::files::{self, in_turn};

/// Between two looks for new files.
const LOOK: Duration = Duration::from_secs(2);

/// Only so many of the newest files of each stream are indexed. A full file takes about 16 KiB.
const FILES_MAX: usize = 8192;

/// What an entry can be found by.
#[derive(Clone, Copy, Hash)]
pub enum IndexTerm<'a> {
    /// Its key.
    Key(&'a str),
    /// The object of which it has a version.
    Version(ObjectKind, &'a str),
    /// The kind of the object that it has deleted.
    Deletion(ObjectKind),
}

impl IndexTerm<'_> {
    /// Two terms may have the same hash, so readers check what they get.
    pub(crate) fn hashed(self) -> u32 {
        BuildHasherDefault::<DefaultHasher>::default().hash_one(self) as u32
    }
}

/// One sorted number for each term: its hash in the high bits, and the position of its entry in the low ones.
type FileIndex = Box<[u32]>;

/// The bits that a position in this file needs.
fn position_bits(file: &JournalFile) -> u32 {
    let last = u32::try_from(file.last.saturating_sub(file.first)).unwrap_or(u32::MAX);
    u32::MAX >> (last | 1).leading_zeros()
}

/// The index of a node. Clones share it.
#[derive(Clone, Default)]
pub struct KeyIndex(Arc<RwLock<BTreeMap<Sha256, FileIndex>>>);

impl KeyIndex {
    /// The positions of the entries that may have a term, in their order. None if the file is not indexed.
    pub(crate) fn positions(&self, file: &JournalFile, term: u32) -> Option<Vec<usize>> {
        let files = self.0.read();
        let terms = files.get(&file.sha256)?;
        let bits = position_bits(file);
        let from = terms
            .iter()
            .skip(terms.partition_point(|word| *word < term & !bits));
        let found = from.take_while(|word| **word <= term | bits);
        Some(found.map(|word| (word & bits) as usize).collect())
    }

    /// Follows the files of the audit log. Never returns.
    pub async fn keep(&self, cluster: &Cluster) {
        loop {
            sleep(LOOK).await;
            self.update(cluster).await;
        }
    }

    /// Indexes the files on this node, the newest first, and forgets deleted ones. It takes at most half of a core.
    pub async fn update(&self, cluster: &Cluster) {
        let sealed: Vec<JournalFile> = cluster.read(|state| {
            let newest = |stream| state.journal_files(stream).rev().take(FILES_MAX);
            RECORD.into_iter().flat_map(newest).cloned().collect()
        });
        let kept: BTreeSet<_> = sealed.iter().map(|file| file.sha256).collect();
        self.0.write().retain(|digest, _| kept.contains(digest));
        for file in sealed {
            if self.0.read().contains_key(&file.sha256) {
                continue;
            }
            let (began, bits) = (Instant::now(), position_bits(&file));
            if let Ok(OnDisk::Whole(packed)) = files::on_disk(cluster, &file).await
                && let Ok(Some(index)) = in_turn(move || index_of(&packed, bits)).await
            {
                self.0.write().insert(file.sha256, index);
            }
            sleep(began.elapsed()).await;
        }
    }
}

/// None for a damaged file, which its readers report.
fn index_of(packed: &[u8], position_bits: u32) -> Option<FileIndex> {
    let mut terms = Vec::new();
    for (position, stored) in (0..).zip(journal_file::unpack(packed).ok()?) {
        let Body::Act(act) = JournalEntry::decode(&stored).ok()?.body else {
            continue;
        };
        let mut add = |term: IndexTerm<'_>| terms.push((term.hashed() & !position_bits) | position);
        add(IndexTerm::Key(&act.key));
        if let Some(Subject::Object(object)) = act.subject.as_deref() {
            add(IndexTerm::Version(object.kind(), &object.key()));
            if act.action == "deleted" {
                add(IndexTerm::Deletion(object.kind()));
            }
        }
    }
    terms.sort_unstable();
    terms.dedup();
    Some(terms.into())
}
