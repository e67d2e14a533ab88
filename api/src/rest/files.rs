//! Artifacts, and how their bytes are uploaded.

pub mod announced;
pub mod artifacts;
pub mod incoming;
pub mod isos;
pub mod uploads;
