//! The interfaces of a system: its MACs, its reservations and its BMC.

use std::net::Ipv4Addr;

use muster_input::read::Content;
use muster_model::{Mac, is_host_name};
use serde_json::{Map, Value, json};

use super::blend::{Blend, field, field_text, is_on, value_of};
use super::infiniband::{self, PortAddress};
use crate::Import;
use crate::machines::{self, Draft, Login};
use crate::record::SourceObject;
use crate::report::MigrationReport;
use crate::site;

/// The fields of an interface that the import reads.
const READ: &str = "bonding bonding_master bonding_opts bridge_opts dns_name if_gateway interface_master interface_type ip_address \
    ipv6_address ipv6_default_gateway ipv6_prefix ipv6_secondaries mac_address management mtu netmask static static_routes subnet";

pub struct Nic {
    pub name: String,
    pub record: SourceObject,
    /// Whether it is a port of InfiniBand, or a partition on one.
    pub is_infiniband: bool,
}

impl Nic {
    /// In the order of the file.
    pub fn all_of(system: &SourceObject) -> Vec<Self> {
        let Some(Content::Map(fields)) = field(system, "interfaces").map(|it| &it.content) else {
            return Vec::new();
        };
        let nic = |name: &String, node| {
            Some(Self {
                name: name.clone(),
                record: SourceObject::of(node, &system.place)?,
                is_infiniband: false,
            })
        };
        let mut nics: Vec<Self> = fields
            .iter()
            .filter_map(|it| nic(&it.name, it.value.clone()))
            .collect();
        infiniband::mark(&mut nics);
        nics
    }

    /// What a template sees. Cobbler adds the fields that the file of an older version lacks.
    pub fn values(&self) -> Map<String, Value> {
        let blank = |key| match key {
            "static" | "management" => json!(false),
            "static_routes" | "ipv6_secondaries" => json!([]),
            _ => json!(""),
        };
        let own = self
            .record
            .fields
            .iter()
            .map(|it| (it.name.clone(), value_of(&it.value)));
        READ.split(' ')
            .map(|it| (it.to_owned(), blank(it)))
            .chain(own)
            .collect()
    }

    pub fn text(&self, name: &str) -> String {
        field_text(&self.record, name)
    }

    /// A field that has had two names.
    pub fn either(&self, new: &str, old: &str) -> String {
        Some(self.text(new))
            .filter(|it| !it.is_empty())
            .unwrap_or_else(|| self.text(old))
    }

    pub fn kind(&self) -> String {
        self.either("interface_type", "bonding").to_lowercase()
    }

    /// The list of netplan that has it.
    pub fn section(&self) -> &'static str {
        match self.kind().as_str() {
            _ if self.is_infiniband => "ethernets",
            _ if self.name.contains('.') => "vlans",
            "bond" | "master" | "bonded_bridge_slave" => "bonds",
            "bridge" => "bridges",
            _ => "ethernets",
        }
    }

    pub fn master(&self) -> Option<String> {
        self.kind()
            .ends_with("slave")
            .then(|| self.either("interface_master", "bonding_master"))
    }
}

/// The MACs of a machine, with the NIC for its management first and InfiniBand last. Reserves the addresses.
pub fn macs(import: &mut Import<'_>, system: &str, nics: &[Nic], blend: &Blend) -> Vec<Mac> {
    let mut macs = Vec::new();
    let mut held = Vec::new();
    let mut with_mac: Vec<&Nic> = nics.iter().collect();
    with_mac.retain(|nic| !nic.text("mac_address").is_empty());
    with_mac.sort_by_key(|nic| nic.is_infiniband);
    for nic in with_mac {
        let Some(mac) = mac_of(nic, &mut import.report) else {
            continue;
        };
        if nic.kind() != "bmc" && !macs.contains(&mac) {
            let position = if is_on(&nic.text("management")) {
                0
            } else {
                macs.len()
            };
            macs.insert(position, mac);
        }
        if let Some(holder) = holder_of(nic, nics) {
            held.push(&holder.name);
            reserve(import, system, nic, mac, holder, blend);
        }
    }
    for nic in nics.iter().filter(|it| !held.contains(&&it.name)) {
        let subject = [nic.text("ip_address"), nic.text("dns_name")].join(" ");
        if subject != " " {
            let text = "A reservation needs a MAC and an address, so this interface has none. Keep its address out of the pools.";
            import
                .report
                .left_out(&nic.record.place, subject.trim(), text);
        }
    }
    macs
}

fn mac_of(nic: &Nic, report: &mut MigrationReport) -> Option<Mac> {
    match PortAddress::of(nic) {
        Some(address) => Some(address.mac()),
        None => site::mac(&nic.text("mac_address"), &nic.record.place, report),
    }
}

/// Whether dhcpd.conf has this reservation. Cobbler writes the address of InfiniBand there as a client identifier.
fn is_reserved_by_id(import: &Import<'_>, nic: &Nic, address: Ipv4Addr) -> bool {
    PortAddress::of(nic).is_some_and(|port| {
        let hosts = import.dhcp.hosts.iter();
        hosts
            .filter(|host| host.addresses.contains(&address))
            .filter_map(|host| host.owner.client_id.as_ref())
            .any(|id| id.0.ends_with(port.guid()))
    })
}

/// The interface whose address a NIC asks for: itself, its bond, or the bridge of that.
fn holder_of<'a>(nic: &'a Nic, nics: &'a [Nic]) -> Option<&'a Nic> {
    let chain = std::iter::successors(Some(nic), |it| represented_by(it, nics));
    chain.take(3).find(|it| !it.text("ip_address").is_empty())
}

/// The bond or bridge that may ask with the MAC of this member. All its members share one reservation.
fn represented_by<'a>(member: &Nic, nics: &'a [Nic]) -> Option<&'a Nic> {
    let name = member.master()?;
    nics.iter().find(|it| it.name == name)
}

/// Reserves the address of `holder` for the MAC of `nic`.
fn reserve(
    import: &mut Import<'_>,
    system: &str,
    nic: &Nic,
    mac: Mac,
    holder: &Nic,
    blend: &Blend,
) {
    let description = format!("{system} {}", nic.name);
    let place = import.report.statement(&nic.record.place, &description);
    let address = holder.text("ip_address");
    let Some(Ok(address)) = address.split('/').next().map(str::parse::<Ipv4Addr>) else {
        // Cobbler checks an address when it loads a system.
        let text = "This is no IPv4 address, and is not reserved.";
        return import.report.old_server_refuses(&place, &address, text);
    };
    if is_reserved_by_id(import, nic, address) {
        return import.report.used(&place);
    }
    let mut names = vec![holder.text("dns_name")];
    if nic.kind() != "bmc" {
        names.push(blend.text("hostname"));
    }
    let mut host = machines::host(mac, vec![address], &place);
    host.owner.name = names.into_iter().find(|it| is_host_name(it));
    host.owner.description = Some(description);
    machines::reserve(import, host);
}

/// Takes the fields `power_*`.
pub fn bmc(
    draft: &mut Draft,
    system: &mut SourceObject,
    nics: &[Nic],
    report: &mut MigrationReport,
) {
    let [kind, address, user, password] =
        ["power_type", "power_address", "power_user", "power_pass"].map(|it| system.text(it));
    let of_nic = nics
        .iter()
        .filter(|it| it.kind() == "bmc")
        .map(|it| it.either("ip_address", "mac_address"))
        .find(|it| !it.is_empty());
    let kind = match kind.as_deref().unwrap_or("ipmi") {
        "idrac" | "imm" | "ilo3" | "ilo4" | "ilo5" | super::blend::INHERIT => "ipmi",
        kind if kind.starts_with("ipmi") => "ipmi",
        kind => kind,
    };
    let address = address.or(of_nic);
    if address.is_some() || user.is_some() || password.is_some() {
        let login = Login {
            address,
            user,
            password,
        };
        draft.bmc(kind, login, "Run `muster machines bmc set`.", report);
    }
}
