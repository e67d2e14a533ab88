//! The files that no live node would have without a certain node.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use muster_storage::listing::some_of;
use muster_storage::model::{Artifact, Sha256};
use muster_storage::{NodeId, State, journal_file};

use super::{Artifacts, holdings};
use crate::wire::proto::HoldingsReply;

/// How many files a message names.
const NAMED_MAX: usize = 5;

/// An artifact or a journal file that only one node has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastCopy {
    /// The path of the artifact, or the entries of the journal file.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// The most that another node has fetched of it.
    pub copied: u64,
}

/// The files that only one node has.
#[derive(Clone, Debug)]
pub struct LastCopies {
    /// Whether that node is live, so that the others can still fetch them.
    pub is_live: bool,
    /// The artifacts, and then the journal files.
    pub files: Vec<LastCopy>,
}

impl LastCopies {
    /// The first names, for a message. None if there are no such files.
    pub fn summary(&self) -> Option<String> {
        let names = self.files.iter().map(|file| format!("`{}`", file.name));
        (!self.files.is_empty()).then(|| some_of(names, NAMED_MAX))
    }
}

/// What the other live nodes have together.
#[derive(Default)]
struct OtherCopies {
    whole: BTreeSet<Sha256>,
    partial: BTreeMap<Sha256, u64>,
}

impl OtherCopies {
    fn add(&mut self, reply: &HoldingsReply) {
        self.whole.extend(holdings::digests(reply));
        for copy in &reply.partial {
            if let Ok(digest) = copy.sha256.as_ref().try_into() {
                let written = self.partial.entry(Sha256(digest)).or_default();
                *written = copy.written.max(*written);
            }
        }
    }
}

impl Artifacts {
    /// Asks all live members what they have now. One that does not answer counts as having nothing, and a `member` of
    /// which nothing is known as having everything.
    pub async fn last_copies(&self, member: NodeId) -> LastCopies {
        let ask = async |id| (id, self.present_holdings(id).await);
        let replies = join_all(self.node.members().into_iter().map(ask)).await;
        let mut is_live = self.node.peers.is_live(member.0);
        let mut held = self.held_by(member);
        let mut others = OtherCopies::default();
        for (id, reply) in replies {
            match reply {
                Some(reply) if id == member => {
                    is_live = true;
                    held = Some(holdings::digests(&reply).into());
                }
                Some(reply) => others.add(&reply),
                None => {}
            }
        }
        let is_last = |sha256: &Sha256| {
            !others.whole.contains(sha256) && held.as_ref().is_none_or(|held| held.contains(sha256))
        };
        let files = self.node.memory.read(|state| list(state, &others, is_last));
        LastCopies { is_live, files }
    }

    async fn present_holdings(&self, member: NodeId) -> Option<HoldingsReply> {
        if member == self.node.id {
            return Some(self.serve_holdings());
        }
        if !self.node.peers.is_live(member.0) {
            return None;
        }
        holdings::ask(&self.node, member.0).await.ok()
    }
}

fn list(state: &State, others: &OtherCopies, is_last: impl Fn(&Sha256) -> bool) -> Vec<LastCopy> {
    let copy = |name, sha256, size| LastCopy {
        name,
        size,
        copied: others
            .partial
            .get(&sha256)
            .map_or(0, |written| size.min(*written)),
    };
    let artifacts = state
        .all::<Artifact>()
        .filter(|artifact| is_last(&artifact.sha256))
        .map(|artifact| copy(artifact.path.clone(), artifact.sha256, artifact.size));
    let journal = state
        .all_journal_files()
        .filter(|file| is_last(&file.sha256))
        .map(|file| copy(journal_file::describe(file), file.sha256, file.size));
    artifacts.chain(journal).collect()
}
