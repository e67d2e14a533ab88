//! What all resources have in common: what is kept of them, and how they are planned and changed.

use crate::protocol::Diagnostic;
use crate::value::Value;

/// A resource in the state.
pub struct ResourceState {
    /// Its attributes. Null if it does not exist.
    pub state: Value,
    /// What only the provider reads.
    pub private: Vec<u8>,
}

impl ResourceState {
    /// A resource without private data.
    pub fn of(state: Value) -> Self {
        Self {
            state,
            private: Vec::new(),
        }
    }
}

/// What an apply will do to a resource.
pub struct ResourcePlan {
    /// Its attributes afterwards.
    pub state: Value,
    /// The attributes whose change destroys it and creates another one.
    pub replaced_by: Vec<&'static str>,
    /// What people should know before they agree.
    pub warnings: Vec<String>,
    /// The warning that says which disks it erases.
    pub erasure: Option<Diagnostic>,
}

impl ResourcePlan {
    /// A plan that replaces the resource if one of the `fixed` attributes changes.
    pub fn new(prior: &Value, state: Value, fixed: &[&'static str]) -> Self {
        let changes = |name: &&'static str| !prior.is_null() && state.get(name) != prior.get(name);
        let replaced_by = fixed.iter().copied().filter(changes).collect();
        Self {
            state,
            replaced_by,
            warnings: Vec::new(),
            erasure: None,
        }
    }
}

/// A plan that is to be carried out.
pub struct ResourceChange {
    pub prior: ResourceState,
    pub planned: Value,
    pub config: Value,
}

/// What has become of a resource.
pub struct Applied {
    pub kept: ResourceState,
    pub warnings: Vec<String>,
    /// Why it is not as planned. A new resource is tainted then, so that the next apply replaces it.
    pub error: Option<String>,
}

impl Applied {
    /// A success.
    pub fn to(kept: ResourceState) -> Self {
        Self {
            kept,
            warnings: Vec::new(),
            error: None,
        }
    }
}
