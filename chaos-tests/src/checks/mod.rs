//! What must hold after a test, and the record of what tests have shown.

pub mod invariant;
pub mod proof;
