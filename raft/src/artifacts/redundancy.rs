//! Which nodes must have a file before the cluster acknowledges it.

use std::collections::BTreeSet;
use std::sync::Arc;

use muster_storage::listing::some_of;
use muster_storage::model::Member;

use crate::ClusterError;
use crate::node::{LocalNode, View};

/// How many nodes or rooms a message names.
const NAMED_MAX: usize = 5;

/// What kind of file is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A file of the journal or of a job. A witness stores these, so any quorum can.
    Record,
    /// An artifact, which no witness stores.
    Artifact {
        /// Whether the user accepts that only one node or one room has it at first.
        accepts_single_copy: bool,
    },
}

/// The nodes that can store a file, and how many of them must.
pub struct Redundancy {
    /// What is stored.
    pub kind: FileKind,
    /// Who votes.
    pub view: Arc<View>,
    /// The rooms of the nodes, and which are witnesses.
    pub members: Vec<Member>,
}

impl Redundancy {
    /// The redundancy with the members that this node knows now.
    pub fn new(node: &LocalNode, kind: FileKind) -> Self {
        Self {
            kind,
            view: node.view(),
            members: node
                .memory
                .roster(|roster| roster.members().cloned().collect()),
        }
    }

    /// Whether a node stores this kind of file.
    pub fn stores(&self, node: u64) -> bool {
        let is_witness = |member: &Member| member.id.0 == node && member.witness;
        self.kind == FileKind::Record || !self.members.iter().any(is_witness)
    }

    /// Whether these copies are all that is wanted.
    pub fn is_met(&self, holders: &BTreeSet<u64>) -> bool {
        self.has_quorum(holders) && self.why_single(holders).is_none()
    }

    /// Whether the holders are a quorum together with the nodes that do not store the file.
    pub fn has_quorum(&self, holders: &BTreeSet<u64>) -> bool {
        self.view
            .is_quorum(|voter| holders.contains(&voter) || !self.stores(voter))
    }

    /// Refuses if one failure would lose all copies, unless the user accepts that.
    pub fn check_single_copy(&self, holders: &BTreeSet<u64>) -> Result<(), ClusterError> {
        let is_accepted = matches!(
            self.kind,
            FileKind::Artifact {
                accepts_single_copy: true
            }
        );
        let why = self.why_single(holders).filter(|_| !is_accepted);
        why.map_or(Ok(()), |why| Err(ClusterError::SingleCopy(why)))
    }

    /// Says who lacks an artifact if it is on one node or in one room, although the voters are in several.
    fn why_single(&self, holders: &BTreeSet<u64>) -> Option<String> {
        if self.kind == FileKind::Record {
            return None;
        }
        let servers = self.members.iter().filter(|member| !member.witness);
        let (having, mut lacking): (Vec<&Member>, Vec<&Member>) =
            servers.partition(|member| holders.contains(&member.id.0));
        lacking.retain(|member| self.view.is_voter(member.id.0));
        let first = having.first()?;
        let place = match (&first.room, having.len()) {
            (_, 1) => format!("on node `{}`", first.name),
            (Some(room), _) if having.iter().all(|holder| holder.room == first.room) => {
                lacking.retain(|member| member.room != first.room);
                format!("in room `{room}`")
            }
            _ => return None,
        };
        let names = lacking.iter().map(|member| format!("`{}`", member.name));
        (!lacking.is_empty()).then(|| {
            let names = some_of(names, NAMED_MAX);
            format!("{place}, because {names} cannot store it now")
        })
    }
}
