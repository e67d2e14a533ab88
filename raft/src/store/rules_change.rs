//! Where in the log the rules have last changed. The log is cut there, so that no node applies an entry by other rules than
//! those that first decided it: a node that joins or is repaired begins with a snapshot.

use std::io;

use muster_storage::engine::Rows;
use muster_storage::{Command, CommandEntry, schema};
use openraft::EntryPayload;

use super::note;
use crate::types::LogEntry;

/// From which entry on the cluster has had its schema.
#[derive(Clone, Copy, Debug)]
pub struct RulesChange {
    pub schema: u16,
    /// The last entry that other rules may have decided, or 0.
    pub index: u64,
}

impl RulesChange {
    /// None if there is no cluster yet, or if an older version has written the rows.
    pub fn noted_in(rows: &dyn Rows) -> io::Result<Option<Self>> {
        let decode = |bytes: Vec<u8>| {
            let (schema, index) = bytes.split_first_chunk()?;
            Some(Self {
                schema: u16::from_be_bytes(*schema),
                index: u64::from_be_bytes(index.try_into().ok()?),
            })
        };
        Ok(rows.note(note::RULES_CHANGE)?.and_then(decode))
    }

    /// The note beside the rows.
    pub fn note(self) -> (&'static str, Vec<u8>) {
        let bytes = [&self.schema.to_be_bytes()[..], &self.index.to_be_bytes()];
        (note::RULES_CHANGE, bytes.concat())
    }
}

/// The schema with which an entry founds a cluster, if this version lacks its rules.
pub fn older_founding(entry: &CommandEntry) -> Option<u16> {
    entry.proposals.iter().find_map(|it| match &it.command {
        Command::Found(founding) => {
            Some(founding.member.max_schema).filter(|it| *it < schema::OLDEST)
        }
        _ => None,
    })
}

/// Whether the entries from this one on were decided by rules that this version lacks.
pub fn founds_older_cluster(entry: &LogEntry) -> bool {
    let EntryPayload::Normal(bytes) = &entry.payload else {
        return false;
    };
    schema::decode_entry(&bytes.0).is_ok_and(|entry| older_founding(&entry).is_some())
}
