//! Who a host is, and which addresses it has.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::{Octets, Reservation, TextOctets};

use super::syntax::Statement;
use super::{IscTranslator, conditions, dns};
use crate::dhcp::ImportedHost;
use crate::report::{Field, FindingKind};
use crate::site;

/// Whether a statement of a host says which client it is.
pub fn identifies(statement: &Statement) -> bool {
    matches!(
        statement.words()[..],
        ["hardware" | "uid" | "host-identifier", ..]
            | [
                "option" | "supersede" | "send",
                "dhcp-client-identifier",
                ..
            ]
    )
}

impl IscTranslator<'_, '_> {
    /// A host without its settings. None if Muster cannot have it.
    pub(super) fn host(&mut self, statement: &Statement) -> Option<ImportedHost> {
        let owner = self.owner(statement);
        let addresses = self.fixed_addresses(statement);
        if owner.mac.is_none() && !has_other_identifier(&owner) {
            let text =
                "Nothing that Muster can use says which client this host is, so it is left out.";
            self.leave_out(statement, &[Field::Everything], text);
            return None;
        }
        if addresses.is_empty() && statement.has("fixed-address") {
            let text = "The host has no usable address, so it is left out.";
            self.leave_out(statement, &[Field::Everything], text);
            return None;
        }
        if addresses.is_empty() && owner.mac.is_none() && self.definitions.asks_for_known {
            let text =
                "Without an address and without a MAC, this host does not make its client known.";
            self.differs(statement, &[Field::Answer, Field::Address], text);
        }
        let dns_names = &self.import.dns_updates.host_names;
        Some(ImportedHost {
            owner,
            dns_name: dns_names.get(&dns::declaration_of(statement)).cloned(),
            addresses,
            place: statement.place.clone(),
            ..ImportedHost::default()
        })
    }

    /// Names the hosts whose MAC has another address in the same subnet.
    pub(super) fn report_rival_addresses(&mut self) {
        let import = &mut *self.import;
        let mut first = BTreeMap::new();
        for host in &import.dhcp.hosts {
            let (Some(mac), Some(address)) = (host.owner.mac, host.addresses.first()) else {
                continue;
            };
            let mut subnets = import.dhcp.subnets.iter();
            let Some(subnet) = subnets.position(|subnet| subnet.cidr.contains(address)) else {
                continue;
            };
            let earlier = *first.entry((mac, subnet)).or_insert(*address);
            if earlier != *address {
                let subject = format!("{mac}: {earlier} and {address}");
                let text = "This MAC has two addresses in one subnet. dhcpd gives the first in the file, Muster the lowest, each with the settings of its host. Delete the reservation that you do not want.";
                import.report.note(
                    FindingKind::Differs,
                    &[Field::Everything],
                    &host.place,
                    &subject,
                    text,
                );
            }
        }
    }

    fn owner(&mut self, host: &Statement) -> Reservation {
        let mut owner = Reservation {
            description: Some(host.text(1)),
            ..Reservation::default()
        };
        for statement in host.inner().iter().filter(|inner| identifies(inner)) {
            self.import
                .report
                .decides(&statement.place, &[Field::Everything]);
            self.identify(&mut owner, statement);
        }
        if owner.mac.is_some() && has_other_identifier(&owner) {
            owner.client_id = None;
            owner.circuit_id = None;
            owner.remote_id = None;
            let text = "Muster recognizes this host by its MAC alone.";
            self.differs(host, &[Field::Address], text);
        }
        owner
    }

    fn identify(&mut self, owner: &mut Reservation, statement: &Statement) {
        let last = statement.items_from(statement.items.len().saturating_sub(1));
        let value = conditions::constant(last, &self.definitions);
        match (statement.words().as_slice(), value) {
            (["hardware", "ethernet", mac], _) => {
                owner.mac = site::mac(mac, &statement.place, &mut self.import.report);
            }
            ([_, "dhcp-client-identifier", ..] | ["uid", _], Some(bytes)) => {
                owner.client_id = Some(Octets(bytes));
            }
            (["host-identifier", "option", "agent.circuit-id", _], Some(bytes)) => {
                owner.circuit_id = Some(TextOctets(bytes));
            }
            (["host-identifier", "option", "agent.remote-id", _], Some(bytes)) => {
                owner.remote_id = Some(TextOctets(bytes));
            }
            _ => self.leave_out(statement, &[], "Muster cannot recognize a client by this."),
        }
        // If the host is left out later, its own finding stands for this statement.
        self.used(statement);
    }

    fn fixed_addresses(&mut self, host: &Statement) -> Vec<Ipv4Addr> {
        let import = &mut *self.import;
        let mut addresses = Vec::new();
        for statement in host
            .inner()
            .iter()
            .filter(|inner| inner.first() == "fixed-address")
        {
            let place = &statement.place;
            import.report.decides(place, &[Field::Address]);
            for item in statement.items_from(1) {
                if !conditions::is_word(item, ",") {
                    let word = item.text();
                    addresses.extend(import.lookup.addresses(&word, place, &mut import.report));
                }
            }
            import.report.used(place);
        }
        addresses
    }
}

fn has_other_identifier(owner: &Reservation) -> bool {
    owner.client_id.is_some() || owner.circuit_id.is_some() || owner.remote_id.is_some()
}
