//! What a script sees of other machines and of the site: only what the user of its job may read, and never a secure param.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use muster_storage::State;
use muster_storage::access::{ADMIN, AccessTarget, Permissions, Verb};
use muster_storage::model::{Job, LeaseState, Machine, ObjectKind, Reservation, Selector};
use muster_storage::state::AddressSource;
use serde_json::{Map, Value, json};

use super::context::harmless;
use super::reader::only_readable;

/// The permissions on which a job runs. None if its user is gone.
pub(super) fn permissions_of(state: &State, job: &Job) -> Option<Permissions> {
    let name = &state.user_of_job(job).0;
    // A discovery rule is no user. It acts for the site.
    match name == ADMIN || is_discovery_rule(state, name) {
        true => Some(Permissions::of_root()),
        false => Permissions::of_user(state, name),
    }
}

pub(super) fn is_discovery_rule(state: &State, actor: &str) -> bool {
    actor.starts_with("rule:") && state.user(actor).is_none()
}

/// The `address` and the `primary_address` of a machine in a job. A claim's `network` steers only its holder's jobs.
pub(super) fn addresses_in_job(state: &State, job: &Job, machine: &Machine) -> [Option<IpAddr>; 2] {
    let takes_static =
        !state.has_network_of_claim(machine) || state.claim_steers(job, Some(machine));
    let mut ranked = state.machine_addresses(machine, state.time()).into_iter();
    let primary = ranked.find(|found| takes_static || found.source != AddressSource::Static);
    let address = match primary {
        Some(found) if found.source == AddressSource::Static && found.address.is_ipv4() => {
            Some(found.address)
        }
        _ => address_of(state, machine),
    };
    [address, primary.map(|found| found.address).or(address)]
}

/// The IPv4 address of a machine, or else its IPv6 address.
fn address_of(state: &State, machine: &Machine) -> Option<IpAddr> {
    let ipv6 = || {
        state
            .addresses6_of(machine)
            .first()
            .copied()
            .map(IpAddr::V6)
    };
    ipv4_address_of(state, machine)
        .map(IpAddr::V4)
        .or_else(ipv6)
}

/// The address of the first NIC's lease, else of a reservation, else that from another DHCP server, else the one from
/// which the machine has reported its hardware. Released scripts rely on this order.
fn ipv4_address_of(state: &State, machine: &Machine) -> Option<Ipv4Addr> {
    let is_of_another = |address: Ipv4Addr| {
        let lease = state.lease(address);
        state.is_reserved(address) || lease.is_some_and(|it| it.object.state == LeaseState::Bound)
    };
    let reported = || {
        let IpAddr::V4(address) = state.inventory(machine.uuid)?.sighting.source() else {
            return None;
        };
        (!is_of_another(address)).then_some(address)
    };
    let mut leases = state.leases_on_nics(machine);
    let external = state
        .external_leases(machine)
        .next()
        .map(|lease| lease.address);
    let leased = leases.find(|lease| external.is_none() || !state.is_proxied(lease.address));
    leased
        .map(|it| it.address)
        .or_else(|| {
            let mut reserved = state.kept_for(machine);
            reserved.find(|address| state.foreign_lease(*address, state.time()).is_none())
        })
        .or(external)
        .or_else(reported)
}

/// Describes machines for one script.
pub(super) struct Others<'a> {
    pub state: &'a State,
    pub job: &'a Job,
    pub permissions: Option<&'a Permissions>,
    /// Whether the script asks for params. They are large, and so is the hardware.
    pub has_params: bool,
    pub has_hardware: bool,
}

impl<'a> Others<'a> {
    fn may_read(&self, machine: &Machine, field: &'static str) -> bool {
        let target = AccessTarget::machine(machine);
        self.permissions
            .is_some_and(|it| it.may(Verb::Read, &target.field(field)))
    }

    /// The machines that fit, in the order of their names. To be in the list tells of their labels.
    pub fn selected(&self, selector: &Selector) -> Vec<&'a Machine> {
        let all = self.state.all::<Machine>();
        let mut fitting =
            Vec::from_iter(all.filter(|it| selector.fits(it) && self.may_read(it, "labels")));
        fitting.sort_by(|one, other| self.state.name_order().compare(&one.name, &other.name));
        fitting
    }

    /// The pools of the subnets that may be read, each as `FIRST-LAST`.
    pub fn pools(&self) -> Vec<String> {
        let may_read = |subnet: &str| {
            let record = self.state.object(ObjectKind::Subnet, subnet);
            self.permissions
                .zip(record)
                .is_some_and(|(permissions, record)| {
                    permissions.may(
                        Verb::Read,
                        &AccessTarget::object(self.state, &record.object).field("pools"),
                    )
                })
        };
        let pools = self.state.pools().filter(|it| may_read(it.subnet));
        pools.map(|it| it.pool.to_string()).collect()
    }

    /// The readable reservations of the addresses that are values of these params. All of a site would be too many.
    pub fn reservations(&self, params: &Value) -> Vec<Value> {
        let values = params.as_object().into_iter().flat_map(Map::values);
        let texts = BTreeSet::from_iter(values.filter_map(Value::as_str));
        let found = texts.into_iter().filter_map(|text| self.reservation(text));
        found.collect()
    }

    fn reservation(&self, address: &str) -> Option<Value> {
        let state = self.state;
        let record = state.object(ObjectKind::Reservation, address)?;
        let target = AccessTarget::object(state, &record.object);
        // A script must learn that its address is taken, also in the trial of a narrow token, but not by whom.
        if self.job.hides_reservations {
            let is_readable = permissions_of(state, self.job)?.may(Verb::Read, &target);
            return is_readable.then(|| json!({"address": address, "machine": ""}));
        }
        if !self.permissions?.may(Verb::Read, &target) {
            return None;
        }
        let reservation = state.get::<Reservation>(address)?;
        let machine = match reservation.machine {
            Some(uuid) => state.machine_with_uuid(uuid),
            None => reservation.mac.and_then(|mac| state.machine_with_mac(mac)),
        };
        let owner = machine
            .filter(|machine| self.may_read(machine, "name"))
            .map(|machine| machine.name.clone())
            .or_else(|| reservation.mac.map(|mac| mac.to_string()));
        Some(json!({"address": address, "machine": owner.unwrap_or_default()}))
    }

    /// A machine on which the job runs scripts. Such a script could find out the address anyway.
    pub fn worker(&self, machine: &Machine) -> Value {
        let mut value = self.any(machine);
        self.add_addresses(&mut value, machine);
        value
    }

    /// Any machine whose labels may be read.
    pub fn any(&self, machine: &Machine) -> Value {
        let mut value = json!({"name": machine.name, "uuid": machine.uuid, "address": null, "primary_address": null, "labels": machine.labels});
        if self.may_read(machine, "address") {
            self.add_addresses(&mut value, machine);
        }
        if self.has_params {
            value["params"] = self.params(machine).into();
        }
        if self.has_hardware
            && self.may_read(machine, "hardware")
            && let Some(inventory) = self.state.inventory(machine.uuid)
        {
            value["hardware"] = harmless(json!(inventory.sighting.hardware));
        }
        value
    }

    fn add_addresses(&self, value: &mut Value, machine: &Machine) {
        let [address, primary] = addresses_in_job(self.state, self.job, machine);
        value["address"] = json!(address);
        value["primary_address"] = json!(primary);
    }

    fn params(&self, machine: &Machine) -> Map<String, Value> {
        let Some(permissions) = self.permissions else {
            return Map::new();
        };
        let params = self.state.params_in_job(self.job, Some(machine));
        only_readable(permissions, machine, params)
            .into_iter()
            .filter(|(name, _)| !self.state.is_secret(name))
            .filter_map(|(name, it)| Some((name.to_owned(), it.value.plain()?.clone())))
            .collect()
    }
}
