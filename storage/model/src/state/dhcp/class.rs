//! Finds the classes of a DHCP client, and what the client gets because of them.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use uuid::Uuid;

use super::classified::{ClassPlace, Classified};
use crate::command::DhcpClient;
use crate::state::table::State;
use crate::{
    Class, Condition, Lease, Machine, NextServer, Octets, Reservation, SiteDhcp, Subnet, wildcard,
};

/// Sub-options of option 82 (RFC 3046 §2.0).
const CIRCUIT_ID: u8 = 1;
const REMOTE_ID: u8 = 2;

/// Something that gives a client options and a boot server: its machine, its reservation, a class, its subnet or the site.
#[derive(Clone, Copy, Debug)]
pub struct Layer<'a> {
    /// What it is.
    pub source: LayerSource<'a>,
    /// Its options.
    pub options: &'a BTreeMap<String, String>,
    /// Its boot server.
    pub next_server: Option<Ipv4Addr>,
    /// Its value for the field `file`.
    pub boot_file: Option<&'a str>,
}

/// What a [`Layer`] is.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum LayerSource<'a> {
    /// The client's machine.
    Machine(&'a Machine),
    /// Its reservation.
    Reservation(&'a Reservation),
    /// A class of the reservation, the subnet or the site.
    Class(&'a Class),
    /// The subnet.
    Subnet,
    /// The settings.
    Site,
}

impl State {
    /// The options and classes for all subnets.
    pub fn site_dhcp(&self) -> &SiteDhcp {
        &self.settings().dhcp
    }

    /// The classes of a client in the order in which they count: those of its reservation, those of the subnet, each with
    /// its position, then those of the site.
    pub fn classes_of<'a>(
        &'a self,
        client: &Classified<'_>,
        subnet: &'a Subnet,
    ) -> Vec<(Option<usize>, &'a Class)> {
        let of_site = &self.site_dhcp().classes;
        if of_site.is_empty() && subnet.classes.is_empty() && !self.reservations.has_classes() {
            return Vec::new();
        }
        let places = client.places_in(subnet, || self.find_classes(client, subnet));
        let classes = places.iter().filter_map(|place| match *place {
            ClassPlace::Reservation(at) => {
                let reservation = self.reservation_of(client, subnet)?;
                Some((None, reservation.classes.get(at)?))
            }
            ClassPlace::Subnet(at) => Some((Some(at), subnet.classes.get(at)?)),
            ClassPlace::Site(at) => Some((None, of_site.get(at)?)),
        });
        classes.collect()
    }

    /// Tries the condition of each class.
    fn find_classes(&self, client: &Classified<'_>, subnet: &Subnet) -> Vec<ClassPlace> {
        // Those of the site are decided first, because the others may name them.
        let of_site = (0..).map(ClassPlace::Site).zip(&self.site_dhcp().classes);
        let of_subnet = (0..).map(ClassPlace::Subnet).zip(&subnet.classes);
        let reservation = self.reservation_of(client, subnet);
        let own = reservation.into_iter().flat_map(|it| &it.classes);
        let of_reservation = (0..).map(ClassPlace::Reservation).zip(own);
        let is_member = |group: &String| reservation.is_some_and(|it| it.groups.contains(group));
        let mut found: Vec<(ClassPlace, &Class)> = Vec::new();
        for (place, class) in of_site.chain(of_subnet).chain(of_reservation) {
            let is_in = |name: &String| found.iter().any(|(_, it)| it.name == *name);
            let condition = &class.condition;
            if fits(&condition.classes, is_in)
                && !condition.not_classes.iter().any(is_in)
                && fits(&condition.groups, is_member)
                && self.meets(client, subnet, condition)
            {
                found.push((place, class));
            }
        }
        found.sort_by_key(|(place, _)| *place);
        found.into_iter().map(|(place, _)| place).collect()
    }

    /// The class from whose pools a client gets new addresses. None means the pools of the subnet itself.
    pub(in crate::state) fn pool_class(
        &self,
        client: &Classified<'_>,
        subnet: &Subnet,
    ) -> Option<usize> {
        let mut classes = self.classes_of(client, subnet).into_iter();
        classes.find(|(_, class)| !class.pools.is_empty())?.0
    }

    /// Whether the site, any reservation or any subnet in the client's network has classes.
    pub fn has_classes(&self, link: &[Ipv4Addr]) -> bool {
        !self.site_dhcp().classes.is_empty()
            || self.reservations.has_classes()
            || self
                .subnets_of_link(link)
                .any(|subnet| !subnet.classes.is_empty())
    }

    /// Whether a class says that the client gets no answer.
    pub fn ignores(&self, client: &Classified<'_>, subnet: &Subnet) -> bool {
        self.classes_of(client, subnet)
            .iter()
            .any(|(_, class)| class.ignore)
    }

    /// The reservation of a client in a subnet.
    pub fn reservation_of(&self, client: &DhcpClient, subnet: &Subnet) -> Option<&Reservation> {
        self.get(&self.reserved_for(client, subnet).next()?.to_string())
    }

    /// All that gives a client options and a boot server. The first that sets something counts.
    pub fn layers_of<'a>(&'a self, client: &Classified<'_>, subnet: &'a Subnet) -> Vec<Layer<'a>> {
        let layer = |source: LayerSource<'a>, options, next_server| Layer {
            source,
            options,
            next_server,
            boot_file: match source {
                LayerSource::Reservation(reservation) => reservation.boot_file.as_deref(),
                LayerSource::Class(class) => class.boot_file.as_deref(),
                LayerSource::Subnet => subnet.boot_file.as_deref(),
                LayerSource::Machine(_) | LayerSource::Site => None,
            },
        };
        let machine = self.machine_of(client).map(|it| {
            let next_server = match it.next_server {
                Some(NextServer::At(address)) => Some(address),
                Some(NextServer::Muster) | None => None,
            };
            layer(LayerSource::Machine(it), &it.options, next_server)
        });
        let reservation = self.reservation_of(client, subnet);
        let classes = self.classes_of(client, subnet).into_iter();
        machine
            .into_iter()
            .chain(
                reservation
                    .map(|it| layer(LayerSource::Reservation(it), &it.options, it.next_server)),
            )
            .chain(
                classes.map(|(_, it)| layer(LayerSource::Class(it), &it.options, it.next_server)),
            )
            .chain([
                layer(LayerSource::Subnet, &subnet.options, subnet.next_server),
                layer(LayerSource::Site, &self.site_dhcp().options, None),
            ])
            .collect()
    }

    fn machine_of(&self, client: &DhcpClient) -> Option<&Machine> {
        client.mac.and_then(|mac| self.machine_with_mac(mac))
    }

    fn meets(&self, client: &Classified<'_>, subnet: &Subnet, condition: &Condition) -> bool {
        let traits = &client.traits;
        let vendor = traits.vendor_class.as_deref();
        let users = || traits.user_classes.iter().map(String::as_str);
        let stored = || Some(self.bootenv_of(self.machine_of(client)?));
        let bootenv = || client.bootenv.or_else(stored);
        fits(&condition.vendor_classes, |wanted| {
            vendor.is_some_and(|class| wildcard::matches(wanted, class))
        }) && fits(&condition.user_classes, |wanted| {
            users().any(|class| wildcard::matches(wanted, class))
        }) && fits(&condition.enterprises, |wanted| {
            traits.enterprises.contains(wanted)
        }) && fits(&condition.architectures, |wanted| {
            traits.architectures.contains(wanted)
        }) && fits(&condition.relays, |wanted| traits.giaddr == Some(*wanted))
            && fits(&condition.ipxe_features, |wanted| {
                traits.ipxe_features.contains(wanted)
            })
            && fits(&condition.circuit_ids, |wanted| {
                self.agent_id(client, subnet, CIRCUIT_ID) == Some(wanted.0.as_slice())
            })
            && fits(&condition.remote_ids, |wanted| {
                self.agent_id(client, subnet, REMOTE_ID) == Some(wanted.0.as_slice())
            })
            && fits(&condition.bootenvs, |wanted| {
                bootenv() == Some(wanted.as_str())
            })
            && fits(&condition.macs, |wanted| {
                client.mac.is_some_and(|mac| wanted.fits(mac))
            })
            && condition
                .reserved
                .is_none_or(|wanted| wanted == self.reserved_for(client, subnet).next().is_some())
            && condition
                .known
                .is_none_or(|known| known == self.machine_of(client).is_some())
    }

    /// The name that the relay gives to the client's port (RFC 3046 §3.1).
    pub(in crate::state) fn circuit_id<'a>(
        &'a self,
        client: &'a DhcpClient,
        subnet: &Subnet,
    ) -> Option<&'a [u8]> {
        self.agent_id(client, subnet, CIRCUIT_ID)
    }

    /// The name that the relay gives to the client (RFC 3046 §3.2).
    pub(in crate::state) fn remote_id<'a>(
        &'a self,
        client: &'a DhcpClient,
        subnet: &Subnet,
    ) -> Option<&'a [u8]> {
        self.agent_id(client, subnet, REMOTE_ID)
    }

    fn agent_id<'a>(
        &'a self,
        client: &'a DhcpClient,
        subnet: &Subnet,
        code: u8,
    ) -> Option<&'a [u8]> {
        let sent = client.relay.as_ref();
        // A renewal by unicast does not pass the relay, so it has no such option. Then the last lease has it.
        let relay = sent.or_else(|| self.last_lease(client, subnet)?.relay.as_deref())?;
        sub_option(relay, code)
    }

    /// The UUID of the client's firmware. Operating systems do not send it, so it can come from the last lease.
    pub(in crate::state) fn uuid_of(&self, client: &DhcpClient, subnet: &Subnet) -> Option<Uuid> {
        let sent = client.traits.uuid;
        sent.or_else(|| self.last_lease(client, subnet)?.uuid.as_deref().copied())
    }

    /// The last lease of the client in `subnet`.
    fn last_lease(&self, client: &DhcpClient, subnet: &Subnet) -> Option<&Lease> {
        let key = self.client_key(client, subnet)?;
        self.leases_of(&key)
            .map(|record| &record.object)
            .filter(|lease| lease.subnet == subnet.name)
            .max_by_key(|lease| (lease.bound_at, lease.address))
    }
}

/// Whether any item of a list matches. An empty list matches everything.
fn fits<T>(list: &[T], one: impl FnMut(&T) -> bool) -> bool {
    list.is_empty() || list.iter().any(one)
}

/// The circuit id and the remote id in option 82. None if it names no port.
pub(super) fn port_in(relay: &Octets) -> Option<(&[u8], Option<&[u8]>)> {
    Some((sub_option(relay, CIRCUIT_ID)?, sub_option(relay, REMOTE_ID)))
}

/// The value of a sub-option of option 82.
fn sub_option(relay: &Octets, wanted: u8) -> Option<&[u8]> {
    let mut rest = relay.0.as_slice();
    while let [code, length, after @ ..] = rest {
        let (value, next) = after.split_at_checked(usize::from(*length))?;
        if *code == wanted {
            return Some(value);
        }
        rest = next;
    }
    None
}
