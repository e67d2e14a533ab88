//! Finds machines, reservations and leases by a host name. This is an index over the stored rows, and is not stored itself.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use crate::state::indexes::{replace, short_hash, update};
use crate::state::shared_table::SharedTable;
use crate::{Lease, LeaseState, Object, ObjectKind, is_host_name};

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct HostNames {
    /// A name in lower case from right to left, and the kind and key of its object. A name with dots is also here by
    /// its first part, and one with underscores also by its spelling with hyphens.
    objects: SharedTable<BTreeSet<(String, ObjectKind, String)>>,
    /// Bound leases, by a hash of the first part of their host name. There can be a million.
    leases: BTreeSet<(u32, Ipv4Addr)>,
}

impl HostNames {
    pub fn index_object(&mut self, before: Option<&Object>, after: Option<&Object>) {
        for (object, comes) in [(before, false), (after, true)] {
            let Some((object, name)) = object.zip(object.and_then(name_of)) else {
                continue;
            };
            let with_hyphens = name.contains('_').then(|| with_os_label(name));
            let spellings = [name].into_iter().chain(with_hyphens.as_deref());
            let entries = spellings
                .flat_map(|spelling| [spelling, first_label(spelling)])
                .map(|spelling| (reversed(spelling), object.kind(), object.key()));
            update(&mut self.objects, entries, comes);
        }
    }

    pub fn index_lease(&mut self, before: Option<&Lease>, after: Option<&Lease>) {
        replace(&mut self.leases, [before, after], lease_entry);
    }

    pub fn load_leases<'a>(&mut self, leases: impl Iterator<Item = &'a Lease>) {
        self.leases = leases.filter_map(lease_entry).collect();
    }

    pub fn without_leases(&self) -> Self {
        Self {
            objects: self.objects.clone(),
            leases: BTreeSet::new(),
        }
    }

    /// The objects that have this name, or a name that begins with this one part.
    pub fn objects(&self, name: &str) -> impl Iterator<Item = (ObjectKind, &str)> + use<'_> {
        let wanted = reversed(name);
        let found = self
            .from(wanted.clone())
            .take_while(move |it| it.0 == wanted);
        found.map(|(_, kind, key)| (*kind, key.as_str()))
    }

    /// Whether an object has a name below this one.
    pub fn has_below(&self, name: &str) -> bool {
        let start = reversed(name) + ".";
        self.from(start.clone())
            .next()
            .is_some_and(|it| it.0.starts_with(&start))
    }

    fn from(&self, start: String) -> impl Iterator<Item = &(String, ObjectKind, String)> + use<'_> {
        self.objects
            .range((start, ObjectKind::ALL[0], String::new())..)
    }

    /// The leases that may have this name.
    pub fn leases(&self, label: &str) -> impl Iterator<Item = Ipv4Addr> + use<'_> {
        let hash = hash(label);
        self.leases
            .range((hash, Ipv4Addr::UNSPECIFIED)..=(hash, Ipv4Addr::BROADCAST))
            .map(|it| it.1)
    }
}

/// The host name that the site has given to a machine or a reservation.
pub(in crate::state) fn name_of(object: &Object) -> Option<&str> {
    match object {
        Object::Machine(machine) => Some(machine.name.as_str()).filter(|it| is_host_name(it)),
        Object::Reservation(reservation) => reservation.name.as_deref(),
        _ => None,
    }
}

/// The host name of the OS on a machine with this name: its first label in lower case, with a hyphen for each character
/// that a host name cannot have.
pub fn os_host_name(machine_name: &str) -> String {
    const LABEL_MAX: usize = 63;
    let letters = first_label(machine_name).chars().take(LABEL_MAX);
    let label: String = letters
        .map(|letter| match letter.is_ascii_alphanumeric() {
            true => letter.to_ascii_lowercase(),
            false => '-',
        })
        .collect();
    match label.trim_matches('-') {
        "" => "machine".to_owned(),
        trimmed => trimmed.to_owned(),
    }
}

/// A name whose first label is replaced by its [`os_host_name`].
pub fn with_os_label(name: &str) -> String {
    match name.split_once('.') {
        Some((_, domain)) => format!("{}.{domain}", os_host_name(name)),
        None => os_host_name(name),
    }
}

/// The first part of the name that a client has chosen. It cannot choose a domain.
pub(in crate::state) fn label_of(lease: &Lease) -> Option<&str> {
    let name = lease
        .hostname
        .as_deref()
        .filter(|_| lease.state == LeaseState::Bound)?;
    Some(first_label(name))
}

/// The part of a name before its first dot.
pub fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

fn lease_entry(lease: &Lease) -> Option<(u32, Ipv4Addr)> {
    Some((hash(label_of(lease)?), lease.address))
}

fn reversed(name: &str) -> String {
    Vec::from_iter(name.rsplit('.'))
        .join(".")
        .to_ascii_lowercase()
}

fn hash(label: &str) -> u32 {
    short_hash(label.bytes().map(|byte| byte.to_ascii_lowercase()))
}
