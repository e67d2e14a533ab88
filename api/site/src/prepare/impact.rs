//! Whom a change hurts. Every way to write or delete objects asks [`hurts`] before it proposes anything, so a dry run
//! and the real write say the same.

mod ipv6;
mod leases;
mod names;
mod replaced_nics;

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::listing::shortened;
use muster_storage::model::{Listed, Machine, Object, ObjectKind, Profile};
use muster_types::writes::CAN_HURT;
use uuid::Uuid;

use super::Warning;
pub use ipv6::subnet6_asks_nodes;
use leases::Serving;

/// How many clients or objects one text names. The others are counted.
const NAMED_MAX: usize = 5;

/// How many texts one answer includes. People read them before they answer a question.
const TOLD_MAX: usize = 20;

/// What is written and deleted in one step. It is made before the state is read, because there may be very much of it.
#[derive(Default)]
pub struct Proposed<'a> {
    /// Each object as it will be, by kind and key. `None` if it is deleted.
    objects: BTreeMap<ObjectKind, BTreeMap<String, Option<&'a Object>>>,
    /// The written subnets, by their network addresses.
    subnets: BTreeMap<Ipv4Addr, Serving<'a>>,
    /// The addresses of the written reservations.
    reserved: BTreeSet<Ipv4Addr>,
    machines: BTreeMap<Uuid, &'a Machine>,
}

impl<'a> Proposed<'a> {
    /// These writes and deletions.
    pub fn new(written: &'a [Object], deleted: &[(ObjectKind, String)]) -> Self {
        let mut proposed = Self::default();
        for (kind, key) in deleted {
            let of_kind = proposed.objects.entry(*kind).or_default();
            of_kind.insert(key.clone(), None);
        }
        for object in written {
            let of_kind = proposed.objects.entry(object.kind()).or_default();
            of_kind.insert(object.key(), Some(object));
            match object {
                Object::Subnet(subnet) => {
                    let network = subnet.cidr.network();
                    proposed.subnets.insert(network, Serving::of(subnet));
                }
                Object::Reservation(reservation) => {
                    proposed.reserved.insert(reservation.address);
                }
                Object::Machine(machine) => {
                    proposed.machines.insert(machine.uuid, machine);
                }
                _ => {}
            }
        }
        proposed
    }

    fn of_kind(&self, kind: ObjectKind) -> impl Iterator<Item = (&String, &Option<&'a Object>)> {
        self.objects.get(&kind).into_iter().flatten()
    }

    /// `None` if the object stays as it is, and `Some(None)` if it is deleted.
    fn get(&self, kind: ObjectKind, key: &str) -> Option<Option<&'a Object>> {
        self.objects.get(&kind)?.get(key).copied()
    }
}

/// Who loses something by a change. The texts tell the user nothing hidden. The state is locked anew for each object.
pub async fn hurts(
    permissions: &Permissions,
    cluster: &Cluster,
    proposed: &Proposed<'_>,
) -> Vec<Warning> {
    let mut found = Vec::new();
    for kind in CAN_HURT {
        let Some(objects) = proposed.objects.get(&kind) else {
            continue;
        };
        for key in objects.keys() {
            let texts = match kind {
                ObjectKind::Subnet => {
                    Vec::from_iter(leases::of_subnet(permissions, cluster, proposed, key).await)
                }
                _ => cluster.read(|state| {
                    let site = SiteImpact {
                        permissions,
                        state,
                        proposed,
                    };
                    site.hurt_by(kind, key)
                }),
            };
            found.extend(texts.into_iter().map(|text| Warning {
                kind,
                key: key.clone(),
                text,
            }));
        }
    }
    found
}

/// The texts for an answer: the first ones, and how many more there are.
pub fn told_of_hurts(hurts: &[Warning]) -> Vec<String> {
    shortened(hurts, TOLD_MAX, " like these")
}

/// The site before and after a change, and who asks.
struct SiteImpact<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    proposed: &'a Proposed<'a>,
}

impl<'a> SiteImpact<'a> {
    /// Who loses something by the change of an object that is not an IPv4 subnet.
    fn hurt_by(&self, kind: ObjectKind, key: &str) -> Vec<String> {
        match kind {
            ObjectKind::Machine => replaced_nics::of_machine(self, key)
                .into_iter()
                .chain(self.lost_bmc_password(key))
                .collect(),
            ObjectKind::Subnet6 => ipv6::of_subnet(self, key),
            ObjectKind::Reservation => leases::of_reservation(self, key)
                .into_iter()
                .chain(leases::of_blocked_address(self, key))
                .collect(),
            ObjectKind::Profile => Vec::from_iter(self.lost_job_values(key)),
            ObjectKind::Zone => Vec::from_iter(names::of_zone(self, key)),
            ObjectKind::Settings => names::of_settings(self, key),
            _ => Vec::new(),
        }
    }

    /// The values that jobs have stored in a profile, and that the change removes.
    fn lost_job_values(&self, key: &str) -> Option<String> {
        let known = &self.state.object(ObjectKind::Profile, key)?.object;
        // Their names are not for everybody.
        self.name_of(known)?;
        let after = self.after::<Profile>(key);
        let stays = |name: &String| {
            after.is_some_and(|new| new.params.contains_key(name) || new.sealed.contains_key(name))
        };
        let mut lost = self.state.stored_by_jobs(known);
        lost.retain(|name| !stays(name));
        let names = some_of(lost.iter().map(|name| format!("`{name}`")), lost.len());
        (!lost.is_empty()).then(|| {
            format!("this removes {names}, which jobs store there; it may have the only copy")
        })
    }

    /// A generated BMC password goes with the other secrets of a deleted machine.
    fn lost_bmc_password(&self, key: &str) -> Option<String> {
        let machine = self.state.get::<Machine>(key)?;
        let is_deleted = self.after::<Machine>(key).is_none()
            && !self.proposed.machines.contains_key(&machine.uuid);
        let passwords = &self.state.power(machine.uuid)?.passwords;
        let has_generated = passwords.iter().any(|kept| kept.is_generated);
        (is_deleted && has_generated && self.permissions.may(Verb::Read, &AccessTarget::machine(machine))).then(|| {
            format!(
                "Muster has generated the password of its BMC, and keeps that only for `deleted_secrets_days`; to save it, run \
                 `muster machines bmc password {key} --all`"
            )
        })
    }

    /// An object after the change.
    fn after<K: Listed + 'static>(&self, key: &str) -> Option<&'a K> {
        match self.proposed.get(K::KIND, key) {
            Some(changed) => K::of(changed?),
            None => self.state.get(key),
        }
    }

    /// All objects of a kind after the change.
    fn all_after(&self, kind: ObjectKind) -> Vec<&'a Object> {
        let stored = self.state.objects_after(kind, None).map(|it| &it.object);
        let unchanged = stored.filter(|it| self.proposed.get(kind, &it.key()).is_none());
        let written = self.proposed.of_kind(kind).filter_map(|(_, it)| *it);
        unchanged.chain(written).collect()
    }

    /// The name of an object for a text. `None` if the user may not read the object.
    fn name_of(&self, object: &Object) -> Option<String> {
        let target = AccessTarget::object(self.state, object);
        let is_readable = self.permissions.may(Verb::Read, &target);
        is_readable.then(|| format!("{} `{}`", object.kind(), object.key()))
    }
}

/// The first of `count` names, and how many more there are.
fn some_of(names: impl IntoIterator<Item = String>, count: usize) -> String {
    let named = Vec::from_iter(names.into_iter().take(NAMED_MAX));
    match (named.join(", "), count.saturating_sub(named.len())) {
        (names, 0) => names,
        (_, hidden) if named.is_empty() => format!("{hidden} that you may not read"),
        (names, more) => format!("{names} and {more} more"),
    }
}
