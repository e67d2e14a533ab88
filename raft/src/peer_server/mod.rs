//! The listening end of the links between nodes: who may connect, who may call what, and which part
//! of the node answers.

pub(crate) mod listen;
mod service;

pub use listen::serve;
#[cfg(feature = "test-support")]
pub use listen::{Origin, members_server};
pub use service::PeerService;
