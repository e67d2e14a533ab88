//! Packets that go to a link directly, past the kernel's routes.

pub mod arp;
pub mod frame;
