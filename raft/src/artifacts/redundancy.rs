//! Which nodes must have a file before the cluster acknowledges it.

use std::collections::BTreeSet;
use std::sync::Arc;

use muster_storage::listing::some_of;
use muster_storage::model::Member;

use crate::Error;
use crate::node::{Node, View};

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
    kind: FileKind,
    view: Arc<View>,
    members: Vec<Member>,
}

impl Redundancy {
    pub fn new(node: &Node, kind: FileKind) -> Self {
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
    pub fn check_single_copy(&self, holders: &BTreeSet<u64>) -> Result<(), Error> {
        let is_accepted = matches!(
            self.kind,
            FileKind::Artifact {
                accepts_single_copy: true
            }
        );
        let why = self.why_single(holders).filter(|_| !is_accepted);
        why.map_or(Ok(()), |why| Err(Error::SingleCopy(why)))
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

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use muster_storage::NodeId;
    use muster_storage::model::Sha256;

    use super::*;

    /// A site of voters. Each letter is the room of a node, `-` a node without one, and `W` a witness.
    fn site(rooms: &str, kind: FileKind) -> Redundancy {
        let member = |(id, room): (u64, char)| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: Ipv4Addr::LOCALHOST.into(),
            peer_port: 0,
            api_port: 0,
            boot_port: 0,
            version: String::new(),
            min_schema: 1,
            max_schema: 8,
            key_hash: Sha256::default(),
            identifiers: Vec::new(),
            macs: Vec::new(),
            addresses6: Vec::new(),
            witness: room == 'W',
            room: room.is_lowercase().then(|| room.to_string()),
        };
        let members: Vec<Member> = (1..).zip(rooms.chars()).map(member).collect();
        let view = View {
            voters: vec![members.iter().map(|member| member.id.0).collect()],
            ..View::default()
        };
        Redundancy {
            kind,
            view: Arc::new(view),
            members,
        }
    }

    #[test]
    fn an_artifact_needs_a_quorum_and_two_places() {
        let kind = FileKind::Artifact {
            accepts_single_copy: false,
        };
        let cases: [(&str, &[u64], bool); 12] = [
            ("-", &[1], true),
            ("---", &[1], false),
            ("---", &[1, 3], true),
            ("-----", &[1, 2], false),
            ("abW", &[1], false),
            ("abW", &[1, 2], true),
            ("--W", &[2], false),
            ("aaW", &[1, 2], true),
            ("aab", &[1, 2], false),
            ("aabbW", &[1, 2], false),
            ("aabbW", &[1, 3], true),
            ("aa-", &[1, 2], false),
        ];
        for (rooms, holders, is_met) in cases {
            let holders = holders.iter().copied().collect();
            let found = site(rooms, kind).is_met(&holders);
            assert_eq!(found, is_met, "{rooms} {holders:?}");
        }
    }

    #[test]
    fn a_witness_counts_for_a_record_only_with_its_copy() {
        let site = site("abW", FileKind::Record);
        assert!(!site.is_met(&[1].into()));
        assert!(site.is_met(&[1, 3].into()));
    }
}
