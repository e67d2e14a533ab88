//! How large objects are.

use std::io::{self, Write};

use super::Object;

impl Object {
    /// The most bytes in a stored object, and in the contents of a template.
    pub const OCTETS_MAX: usize = 1 << 20;

    /// The most [`octets`](Self::octets) that the API takes of this object. A template has some room for its name.
    pub fn octets_allowed(&self) -> usize {
        match self {
            Self::Template(_) => Self::OCTETS_MAX + 1024,
            _ => Self::OCTETS_MAX,
        }
    }

    /// Octets that it has as it is stored.
    pub fn octets(&self) -> usize {
        let mut counted = Counted(0);
        // What cannot be expressed is refused when it is written.
        let _ = rmp_serde::encode::write_named(&mut counted, self);
        counted.0
    }
}

struct Counted(usize);

impl Write for Counted {
    fn write(&mut self, octets: &[u8]) -> io::Result<usize> {
        self.0 = self.0.saturating_add(octets.len());
        Ok(octets.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
