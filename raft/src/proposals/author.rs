//! In whose name a command is proposed. The audit record names this person, whichever node does the work.

use muster_storage::Actor;
use muster_storage::journal::Origin;
use serde::{Deserialize, Serialize};

/// Who makes a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Author {
    /// The user or node.
    pub actor: Actor,
    /// Where the request of a user came from.
    pub origin: Option<Box<Origin>>,
}

impl From<Actor> for Author {
    fn from(actor: Actor) -> Self {
        Self {
            actor,
            origin: None,
        }
    }
}
