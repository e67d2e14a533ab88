//! What the agent sends and receives, and the little code that it shares with nodes.
//!
//! The agent links no other crate of Muster, because machines fetch it at each discovery. The model stores some of these
//! types, so their serialized form is part of its schemas.

pub mod download;
pub mod escapes;
pub mod file;
mod hardware;
mod mac;
pub mod mask;
pub mod messages;
pub mod serials;
mod sha256;

pub use hardware::{Disk, Hardware, MemoryModule, Nic, printable};
pub use mac::{BadMac, Mac, plain_dashes};
pub use serials::parse_uuid;
pub use sha256::{BadSha256, Sha256};
