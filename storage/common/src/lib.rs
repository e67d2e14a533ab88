//! What nodes and clients both need of files, disks and TLS.

pub mod reserve;
pub mod tls;

pub use muster_agent_protocol::file;

/// The innermost cause of an error. The outer ones of network libraries say little.
pub fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}
