//! Stores the data of the cluster on disk: rows and log in RocksDB, artifacts and the journal as files, and backups.
//! The state itself and its rules are in the crate [`model`].

pub mod backup;
pub mod blobs;
pub mod engine;
pub mod journal_file;

pub use muster_model as model;
pub use muster_model::{
    Actor, Command, CommandEntry, Effect, Feature, Mac, NodeId, Proposal, ProposalOutcome,
    Rejection, Remember, RequestId, Revision, State, StateChange, Timestamp, access, command,
    event, journal, listing, schema, state,
};
