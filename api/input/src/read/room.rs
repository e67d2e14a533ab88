//! Bounds the memory that the values of one text take. Seven bytes of text can be a map that takes seven hundred.

use std::cell::Cell;

/// About how many bytes a value takes beside its text, and how many a map takes beside its values.
pub(super) const VALUE_BYTES: usize = 128;
pub(super) const MAP_BYTES: usize = 640;

/// The memory that is left for a text, or for several together.
#[derive(Clone)]
pub struct Room {
    whole: usize,
    pub(super) left: Cell<usize>,
}

impl Room {
    /// So many bytes.
    pub fn new(bytes: usize) -> Self {
        Self {
            whole: bytes,
            left: Cell::new(bytes),
        }
    }

    /// Takes so many bytes, or says that they are not there.
    pub(super) fn take(&self, bytes: usize) -> Result<(), String> {
        let left = self.left.get().checked_sub(bytes).ok_or_else(|| {
            format!(
                "there are so many values that they would take more than {} MiB of memory; send them in parts",
                self.whole >> 20
            )
        })?;
        self.left.set(left);
        Ok(())
    }
}
