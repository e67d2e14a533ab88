//! The refusals after which a node must stop serving.

use std::net::SocketAddr;

use tonic::metadata::MetadataValue;
use tonic::{Code, Status};

/// The metadata that names the refusal.
const HEADER: &str = "muster-refusal";

/// What a removed node is told.
pub const REMOVED: &str = "this node was removed from the cluster";

/// Why a peer refuses a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerRefusal {
    /// The node was removed from the cluster.
    Removed,
    /// Another host already serves as this node.
    Copy,
}

impl PeerRefusal {
    /// The answer to a removed node.
    pub fn removed() -> Status {
        Self::Removed.status(REMOVED.to_owned())
    }

    /// The answer to a copy of the member that is live at this address.
    pub fn copy_of(member: SocketAddr) -> Status {
        Self::Copy.status(format!("another host serves as this node, at {member}"))
    }

    /// The refusal in a peer's answer, if it has one.
    pub fn of(status: &Status) -> Option<Self> {
        if status.code() != Code::PermissionDenied {
            return None;
        }
        let sent = status.metadata().get(HEADER)?.to_str().ok()?;
        [Self::Removed, Self::Copy]
            .into_iter()
            .find(|refusal| refusal.word() == sent)
    }

    fn word(self) -> &'static str {
        match self {
            Self::Removed => "removed",
            Self::Copy => "copy",
        }
    }

    /// The gRPC status of this refusal, with this message.
    pub fn status(self, message: String) -> Status {
        let mut status = Status::permission_denied(message);
        status
            .metadata_mut()
            .insert(HEADER, MetadataValue::from_static(self.word()));
        status
    }
}
