//! Builds a state from its stored rows. Decoding a row needs no state, so callers can do that on several threads.

use std::sync::Arc;

use super::row::{Digest, RowKey, StateRow};
use super::table::{State, Stored};
use crate::schema::{self, Corrupt};
use crate::{Lease, StoredRecord};

/// A stored row, decoded and hashed.
#[derive(Debug)]
pub struct DecodedRow {
    key: RowKey,
    row: StateRow,
    stored: Stored,
}

impl DecodedRow {
    /// Decodes a stored key and its value.
    pub fn new(key: &[u8], value: &[u8]) -> Result<Self, Corrupt> {
        let (row_key, row) = StateRow::decode(key, value)?;
        Ok(Self {
            key: row_key,
            row,
            stored: Stored {
                octets: value.len(),
                digest: Digest::of_row(key, value),
            },
        })
    }

    /// The row.
    pub fn row(&self) -> &StateRow {
        &self.row
    }

    /// What it adds to the digest of the state.
    pub fn digest(&self) -> Digest {
        self.stored.digest
    }
}

/// A state that has only some of its rows so far.
#[derive(Debug, Default)]
pub struct PartialState {
    state: State,
    /// These are indexed at the end, all at once.
    leases: Vec<Arc<StoredRecord<Lease>>>,
}

impl PartialState {
    /// Adds a row. Rows can come in any order.
    pub fn add(&mut self, DecodedRow { key, row, stored }: DecodedRow) {
        self.state.count_stored(&row, stored);
        match row {
            StateRow::Lease(record) => self.leases.push(record),
            row => drop(self.state.index(&key, Some(row), stored)),
        }
    }

    /// The state, once all rows are added.
    pub fn finish(mut self) -> Result<State, Corrupt> {
        let found = self.state.meta.schema;
        if found > schema::CURRENT {
            return Err(Corrupt::Newer {
                what: "state",
                found,
            });
        }
        self.state.load_leases(self.leases);
        self.state.site_changed = self.state.revision();
        Ok(self.state)
    }
}

impl State {
    /// Loads the state from stored rows. They can be in any order.
    pub fn load(rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>) -> Result<Self, Corrupt> {
        let mut state = PartialState::default();
        for (key, value) in rows {
            state.add(DecodedRow::new(&key, &value)?);
        }
        state.finish()
    }
}
