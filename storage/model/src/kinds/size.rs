//! How large objects are.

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
        // What cannot be expressed is refused when it is written.
        crate::schema::encoded_size(self).unwrap_or_default()
    }
}
