//! Reads the parts of requests. Errors become problems.

pub mod body;
pub mod extract;
