//! Clients of the nodes: one protocol at a time, or whole machines that boot ([`fleet`]).

pub mod browser;
pub mod dhcp;
pub mod ethernet;
pub mod fleet;
pub mod http;
pub mod one_address;
pub mod tftp;
pub mod tls;
pub mod writers;
