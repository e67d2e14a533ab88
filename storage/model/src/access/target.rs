//! What a permission is about: a kind, one thing of it, or one field.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use crate::{Lease, Machine, Object, ObjectKind, State};

/// The labels of a machine.
pub type Labels = BTreeMap<String, String>;

/// What a rule can name in `kinds`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Objects. Installs, locks, reports and timelines belong to machines, and tokens to users.
    Objects(ObjectKind),
    /// Leases, and their history.
    Leases,
    /// The nodes, their keys and their status.
    Cluster,
    /// The metrics of the nodes.
    Metrics,
    /// The audit record.
    Audit,
    /// Backups.
    Backups,
}

impl Scope {
    /// Machines.
    pub const MACHINES: Self = Self::Objects(ObjectKind::Machine);
    /// Pools.
    pub const POOLS: Self = Self::Objects(ObjectKind::MachinePool);
    /// Users.
    pub const USERS: Self = Self::Objects(ObjectKind::User);

    /// Every scope.
    pub fn all() -> impl Iterator<Item = Self> {
        let others = [
            Self::Leases,
            Self::Cluster,
            Self::Metrics,
            Self::Audit,
            Self::Backups,
        ];
        ObjectKind::ALL.into_iter().map(Self::Objects).chain(others)
    }

    /// The scope with this word, in the singular or the plural.
    pub fn named(word: &str) -> Option<Self> {
        Self::all().find(|scope| scope.is_called(word))
    }

    /// Its word in rules.
    pub fn word(self) -> &'static str {
        match self {
            Self::Objects(kind) => kind.plural(),
            Self::Leases => "leases",
            Self::Cluster => "cluster",
            Self::Metrics => "metrics",
            Self::Audit => "audit",
            Self::Backups => "backups",
        }
    }

    pub(super) fn is_called(self, word: &str) -> bool {
        word == self.word()
            || match self {
                Self::Objects(kind) => word == kind.singular(),
                Self::Leases => word == "lease",
                Self::Cluster => word == "nodes" || word == "node",
                Self::Backups => word == "backup",
                Self::Metrics | Self::Audit => false,
            }
    }

    /// Whether a selector can choose among them. Leases and reservations have the labels of their machine.
    pub fn has_labels(self) -> bool {
        matches!(
            self,
            Self::MACHINES | Self::Leases | Self::Objects(ObjectKind::Reservation)
        )
    }
}

impl From<ObjectKind> for Scope {
    fn from(kind: ObjectKind) -> Self {
        Self::Objects(kind)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// Which things of a kind, or which fields of a thing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetPart<'a> {
    /// All of them, future ones too.
    All,
    /// At least one, no matter which.
    Any,
    /// The one with this name.
    One(Cow<'a, str>),
}

/// What somebody wants to do something to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessTarget<'a> {
    /// The kind.
    pub scope: Scope,
    /// Which things.
    pub key: TargetPart<'a>,
    /// The labels of the thing, if it has any.
    pub labels: Option<&'a Labels>,
    /// Which fields. One is `NAME`, or `NAME.KEY` for a value in a map such as `labels`.
    pub field: TargetPart<'a>,
}

impl<'a> AccessTarget<'a> {
    /// Everything of a kind.
    pub fn all(scope: impl Into<Scope>) -> Self {
        Self {
            scope: scope.into(),
            key: TargetPart::All,
            labels: None,
            field: TargetPart::All,
        }
    }

    /// Anything of a kind.
    pub fn any(scope: impl Into<Scope>) -> Self {
        Self {
            key: TargetPart::Any,
            field: TargetPart::Any,
            ..Self::all(scope)
        }
    }

    /// One thing that has no labels, or does not exist.
    pub fn named(scope: impl Into<Scope>, key: impl Into<Cow<'a, str>>) -> Self {
        Self {
            key: TargetPart::One(key.into()),
            ..Self::all(scope)
        }
    }

    /// A machine.
    pub fn machine(machine: &'a Machine) -> Self {
        Self::named(Scope::MACHINES, &machine.name).labelled(Some(&machine.labels))
    }

    /// An object.
    pub fn object(state: &'a State, object: &'a Object) -> Self {
        let machine = match object {
            Object::Machine(machine) => return Self::machine(machine),
            // Not by its MAC, which whoever writes a machine can give to that machine.
            Object::Reservation(it) => it.machine.and_then(|uuid| state.machine_with_uuid(uuid)),
            _ => None,
        };
        Self::named(object.kind(), object.key()).labelled(machine.map(|it| &it.labels))
    }

    /// A lease.
    pub fn lease(state: &'a State, lease: &Lease) -> Self {
        let machine = lease.mac.and_then(|mac| state.machine_with_mac(mac));
        Self::named(Scope::Leases, lease.address.to_string()).labelled(machine.map(|it| &it.labels))
    }

    /// The same thing with these labels.
    #[must_use]
    pub fn labelled(self, labels: Option<&'a Labels>) -> Self {
        Self { labels, ..self }
    }

    /// One field of it.
    #[must_use]
    pub fn field(&self, field: impl Into<Cow<'a, str>>) -> Self {
        Self {
            field: TargetPart::One(field.into()),
            ..self.clone()
        }
    }

    /// Any field of it.
    #[must_use]
    pub fn any_field(&self) -> Self {
        Self {
            field: TargetPart::Any,
            ..self.clone()
        }
    }
}

impl fmt::Display for AccessTarget<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let TargetPart::One(field) = &self.field {
            write!(f, "`{field}` of ")?;
        }
        match (&self.key, self.scope) {
            (TargetPart::One(key), scope) => write!(f, "{scope}/{key}"),
            (TargetPart::All, scope @ (Scope::Objects(_) | Scope::Leases)) => {
                write!(f, "all {scope}")
            }
            (_, scope) => write!(f, "{scope}"),
        }
    }
}
