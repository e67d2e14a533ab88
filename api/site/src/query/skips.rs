//! Which machines a write skips when a selector has chosen them. Bulk requests ask here, and so do clients that write to
//! the matches one by one.

use muster_storage::State;
use muster_types::fields::{MAINTENANCE, RETIRED, STATUS};
use muster_types::lifecycle::IN_MAINTENANCE;
use uuid::Uuid;

use super::condition::{Condition, Test};
use super::field::Field;

/// How a machine is out of service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutOfService {
    /// It is in maintenance.
    Maintenance,
    /// It is retired, and its last claim is over.
    Retired,
}

impl OutOfService {
    /// All that apply to a machine. A retired machine serves its holder until it is released.
    pub fn of(state: &State, machine: Uuid) -> Vec<Self> {
        let maintenance = state.maintenance(machine).map(|_| Self::Maintenance);
        let retired = state
            .retirement(machine)
            .filter(|_| state.claim_of(machine).is_none())
            .map(|_| Self::Retired);
        maintenance.into_iter().chain(retired).collect()
    }

    /// The reason for people.
    pub fn why(self) -> &'static str {
        match self {
            Self::Maintenance => IN_MAINTENANCE,
            Self::Retired => "it is retired",
        }
    }

    /// Both the field of a machine and its status.
    fn word(self) -> &'static str {
        match self {
            Self::Maintenance => MAINTENANCE,
            Self::Retired => RETIRED,
        }
    }
}

impl Condition {
    /// Why a write to the matches of this condition skips a machine. A request that only names its machines has an empty
    /// condition, and skips none.
    pub fn skips(&self, state: &State, machine: Uuid) -> Option<OutOfService> {
        OutOfService::of(state, machine)
            .into_iter()
            .find(|out| !self.is_empty() && !self.asks_for(out.word()))
    }

    /// Whether it asks for machines that have this field, or the status of the same name.
    fn asks_for(&self, word: &str) -> bool {
        let is_meant = |field: &Field| field.path.split('.').next() == Some(word);
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().any(|part| part.asks_for(word)),
            Self::Test(field, Test::Is { text, .. }) if field.path == STATUS => text == word,
            Self::Test(field, _) => is_meant(field),
            // As in `maintenance!=null`.
            Self::Not(inner) => {
                matches!(&**inner, Self::Test(field, Test::Is { .. } | Test::Matches { .. }) if is_meant(field))
            }
        }
    }
}
