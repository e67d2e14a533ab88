//! What nodes, clients and the agent all need of files, disks and TLS.

pub mod file;
pub mod reserve;
pub mod tls;

/// The innermost cause of an error. The outer ones of network libraries say little.
pub fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}
