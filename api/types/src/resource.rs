//! What can be listed, searched and watched.

use muster_model::ObjectKind;
use muster_model::access::Scope;
use muster_model::event::Subject;

use crate::Problem;
use crate::nearest::advice;

/// What a list has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    /// The objects of a kind.
    Objects(ObjectKind),
    /// The leases.
    Leases,
    /// The nodes.
    Nodes,
}

impl Resource {
    /// The machines.
    pub const MACHINES: Self = Self::Objects(ObjectKind::Machine);

    /// Every resource.
    pub fn all() -> impl Iterator<Item = Self> {
        let objects = ObjectKind::ALL.into_iter().map(Self::Objects);
        objects.chain([Self::Leases, Self::Nodes])
    }

    /// What rules call it.
    pub fn scope(self) -> Scope {
        match self {
            Self::Objects(kind) => kind.into(),
            Self::Leases => Scope::Leases,
            Self::Nodes => Scope::Cluster,
        }
    }

    /// The word for one item.
    pub fn singular(self) -> &'static str {
        match self {
            Self::Objects(kind) => kind.singular(),
            Self::Leases => "lease",
            Self::Nodes => "node",
        }
    }

    /// The field that has the key of an item.
    pub fn key_field(self) -> &'static str {
        match self {
            Self::Objects(kind) => kind.key_field(),
            Self::Leases => "address",
            Self::Nodes => "name",
        }
    }

    /// The word in paths and commands.
    pub fn plural(self) -> &'static str {
        match self {
            Self::Objects(kind) => kind.plural(),
            Self::Leases => "leases",
            Self::Nodes => "nodes",
        }
    }
}

/// The kinds of events.
pub fn event_kinds() -> impl Iterator<Item = &'static str> {
    ObjectKind::ALL
        .into_iter()
        .map(ObjectKind::singular)
        .chain(Subject::OTHER_KINDS)
}

/// Reads the name of a kind of event, in the singular or the plural.
pub fn event_kind(name: &str) -> Result<&'static str, Problem> {
    let name = name.trim();
    if let Ok(kind) = name.parse::<ObjectKind>() {
        return Ok(kind.singular());
    }
    let found = event_kinds().find(|kind| *kind == name || name.strip_suffix('s') == Some(kind));
    found.ok_or_else(|| {
        let advice = advice(name, &Vec::from_iter(event_kinds()));
        Problem::of_parameter(
            "kinds",
            &format!("`{name}` is not a kind of event; {advice}"),
        )
    })
}
