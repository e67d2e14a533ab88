//! Reads MAAS: the JSON of its command line.

mod drivers;

use std::collections::BTreeMap;

use ipnet::Ipv4Net;
use muster_input::read::Content;
use muster_model::{Mac, Pool};

use super::dhcp::clients::Clients;
use super::dhcp::{DNS_SERVERS, OldDhcpService, ROUTERS, ScopeKey, Subnet};
use super::machines::{self, Draft, ExportedNetwork, Login};
use super::record::{self, Idle, SourceObject};
use super::report::{MigrationReport, SourcePlace};
use super::{Import, isc, site};
use crate::ImportError;

/// MAAS has no setting for this.
const LEASE_SECS: u32 = 600;

/// The books include what MAAS has measured of the hardware, because Muster takes its own inventory.
const IDLE: Idle = Idle {
    books: "id *_id resource_uri *_status *_status_name status status_action status_message node_type_name power_state netboot \
            fqdn ip_addresses default_gateways hardware_info hardware_uuid bios_boot_method cpu_count cpu_speed memory storage \
            numanode_set numa_node physicalblockdevice_set children parents effective_mtu \
            interface_speed link_speed link_connected vendor product firmware_version sriov_max_vf discovered vlan vid fabric \
            primary_rack secondary_rack subnet user history global_snippet",
    defaults: "active_discovery=false allow_dns=true allow_proxy=true managed=true rdns_mode=2 space=undefined mtu=1500 \
               name=untagged enabled=true locked=false disable_ipv4=false architecture=amd64/generic power_driver=LAN_2_0 \
               power_boot_type=auto",
};

/// The objects that must wait until all subnets are known.
#[derive(Default)]
struct Waiting {
    ranges: Vec<SourceObject>,
    nodes: Vec<SourceObject>,
    snippets: Vec<SourceObject>,
    logins: Logins,
}

/// The power parameters, by system id.
type Logins = BTreeMap<String, SourceObject>;

/// The MACs of the nodes, by system id.
type Macs = BTreeMap<String, Vec<Mac>>;

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let records = machines::read(import)?;
    // dhcpd.conf has the ranges and the snippets of its subnets.
    let written = Vec::from_iter(import.dhcp.subnets.iter().map(|it| it.cidr));
    let mut waiting = sort(import, records);
    unshare_lone_subnets(&mut import.dhcp.subnets);
    for record in waiting.ranges {
        range(import, record, &written);
    }
    let mut macs = Macs::new();
    for record in waiting.nodes {
        node(import, record, &mut waiting.logins, &mut macs);
    }
    for (id, login) in waiting.logins {
        let text = "These power parameters are for no machine of the files. Add the output of `machines read`.";
        import.report.left_out(&login.place, &id, text);
    }
    for record in waiting.snippets {
        snippet(import, record, &written, &macs)?;
    }
    Ok(())
}

/// Reads the objects that need no others. An export does not say what an object is, so its fields must tell.
fn sort(import: &mut Import<'_>, records: Vec<SourceObject>) -> Waiting {
    let mut waiting = Waiting::default();
    for record in records {
        if record.has("cidr") {
            subnet(import, record);
        } else if record.has("start_ip") {
            waiting.ranges.push(record);
        } else if record.has("ip") && record.has("mac_address") {
            reserved(import, record);
        } else if record.has("interface_set") {
            waiting.nodes.push(record);
        } else if record.has("value") && record.has("enabled") {
            waiting.snippets.push(record);
        } else if has_only_objects(&record) {
            // `machines power-parameters` has an object for each system id.
            waiting.logins.extend(record.into_members());
        } else {
            machines::unknown(&record, &mut import.report);
        }
    }
    waiting
}

fn has_only_objects(record: &SourceObject) -> bool {
    let mut fields = record.fields.iter();
    fields.all(|it| matches!(it.value.content, Content::Map(_)))
}

/// Each subnet of MAAS is in a VLAN, but only several in one VLAN are a shared network.
fn unshare_lone_subnets(subnets: &mut [Subnet]) {
    let mut counts = BTreeMap::<_, usize>::new();
    for subnet in subnets.iter() {
        *counts.entry(subnet.shared_network.clone()).or_default() += 1;
    }
    for subnet in subnets {
        if counts.get(&subnet.shared_network) == Some(&1) {
            subnet.shared_network = None;
        }
    }
}

/// A field of the object in a field, or the text that stands for the object.
fn inner(record: &mut SourceObject, field: &str, name: &str) -> Option<String> {
    record
        .text(field)
        .or_else(|| record.records(field).first_mut()?.text(name))
}

/// What a VLAN says about its subnets.
#[derive(Default)]
struct Vlan {
    is_served: bool,
    link: Option<String>,
}

fn vlan_of(subnet: &mut SourceObject, report: &mut MigrationReport) -> Vlan {
    let Some(mut record) = subnet.records("vlan").pop() else {
        return Vlan::default();
    };
    record.enter_export("VLAN", &IDLE, report);
    let vlan = Vlan {
        is_served: record.flag("dhcp_on") == Some(true) || record.is_set("relay_vlan"),
        link: record.text("id").map(|id| format!("vlan-{id}")),
    };
    report.used(&record.place);
    record.close(report);
    vlan
}

fn subnet(import: &mut Import<'_>, mut record: SourceObject) {
    let cidr = record.text("cidr").unwrap_or_default();
    record.enter_export(&format!("subnet {cidr}"), &IDLE, &mut import.report);
    let place = record.place.clone();
    let vlan = vlan_of(&mut record, &mut import.report);
    let network = ExportedNetwork {
        cidr: cidr.clone(),
        name: record.text("name"),
        description: record.text("description"),
        service: if vlan.is_served {
            OldDhcpService::Provisioning
        } else {
            OldDhcpService::None
        },
    };
    let Some(mut subnet) = machines::subnet(import, network, &place) else {
        return record.discard(&mut import.report);
    };
    let report = &mut import.report;
    let routers = machines::addresses(record.text("gateway_ip"), &place, report);
    let servers = machines::addresses(record.texts("dns_servers"), &place, report);
    subnet.shared_network = vlan.link;
    subnet.scope.set_secs(LEASE_SECS);
    subnet
        .scope
        .set_addresses(ScopeKey::Option(ROUTERS), &routers);
    subnet
        .scope
        .set_addresses(ScopeKey::Option(DNS_SERVERS), &servers);
    if vlan.is_served {
        let text = "MAAS can also send its domain, and itself as server for DNS and time. Only its dhcpd.conf has these: name it too, or add them.";
        report.check(&place, &cidr, text);
    }
    record.close(report);
    import.dhcp.subnets.push(subnet);
}

/// An entry of `reserved-ips read`.
fn reserved(import: &mut Import<'_>, mut record: SourceObject) {
    let report = &mut import.report;
    record.enter_export("reserved IP", &IDLE, report);
    let place = record.place.clone();
    let addresses = machines::addresses(record.text("ip"), &place, report);
    let mac = record.text("mac_address").unwrap_or_default();
    record.close(report);
    if let Some(mac) = site::mac(&mac, &place, report) {
        machines::reserve(import, machines::host(mac, addresses, &place));
    }
}

fn range(import: &mut Import<'_>, mut record: SourceObject, written: &[Ipv4Net]) {
    let report = &mut import.report;
    let ends = ["start_ip", "end_ip"].map(|it| record.text(it).unwrap_or_default());
    let subject = ends.join("-");
    if record.text("type").as_deref() != Some("dynamic") {
        let text = "A reserved range is no pool, and Muster gives out only the addresses of pools. Import subnets, dynamic ranges and machines.";
        return report.left_out(&record.place, &subject, text);
    }
    record.enter_export(&subject, &IDLE, report);
    let place = record.place.clone();
    record.close(report);
    let [first, last] = machines::addresses(ends, &place, report)[..] else {
        // The report has named the ends that are no IPv4 addresses.
        return report.used(&place);
    };
    let Some(subnet) = machines::subnet_with(import, |it| it.contains(&first)) else {
        let text = "No subnet of the files has this range. Add the output of `subnets read`.";
        return import.report.left_out(&place, &subject, text);
    };
    if written.contains(&subnet.cidr) {
        import.report.used(&place);
    } else {
        subnet
            .pools
            .push((Pool { first, last }, Clients::EVERYONE, place));
    }
}

/// Reads a machine, a device or a controller of MAAS, and notes its MACs for the snippets.
fn node(import: &mut Import<'_>, mut record: SourceObject, logins: &mut Logins, macs: &mut Macs) {
    let id = record.text("system_id");
    let name = record.text("hostname").unwrap_or_default();
    record.enter_export(&format!("machine {name}"), &IDLE, &mut import.report);
    let mut draft = Draft::new(&name, record.text("description"), &record.place);
    let mut host_name = Some(name.clone());
    for interface in nics_of(&mut record) {
        nic(import, &mut draft, interface, &mut host_name);
    }
    if let Some(id) = &id {
        macs.insert(id.clone(), draft.machine.macs.clone());
    }
    if record.text("node_type").is_some_and(|it| it != "0") {
        let text = "This is a device or a controller of MAAS. Only its addresses are reserved.";
        import.report.differs(&record.place, &name, text);
        return record.discard(&mut import.report);
    }
    params(import, &mut draft, &mut record);
    labels(&mut draft, &mut record, &mut import.report);
    let id = id.unwrap_or_default();
    bmc(import, &mut draft, &mut record, &id, logins.remove(&id));
    record.close(&mut import.report);
    draft.add(import);
}

/// The interfaces of a node, with the one that it boots from first.
fn nics_of(node: &mut SourceObject) -> Vec<SourceObject> {
    let boot = inner(node, "boot_interface", "name");
    let mut nics = node.records("interface_set");
    nics.sort_by_cached_key(|nic| nic.peek("name") != boot);
    nics
}

/// The first NIC that has an address takes `host_name`.
fn nic(
    import: &mut Import<'_>,
    draft: &mut Draft,
    mut nic: SourceObject,
    host_name: &mut Option<String>,
) {
    let report = &mut import.report;
    let name = nic.text("name").unwrap_or_default();
    nic.enter_export(&format!("{} {name}", draft.machine.name), &IDLE, report);
    let is_physical = nic.text("type").is_none_or(|it| it == "physical");
    if !is_physical {
        let text = "Its bonds, bridges and VLANs are left out, but their addresses are reserved. Set the param `network` before you install it.";
        report.left_out(&draft.place, &draft.machine.name, text);
    }
    let mac = nic.text("mac_address").unwrap_or_default();
    let Some(mac) = site::mac(&mac, &nic.place, report) else {
        return nic.discard(report);
    };
    // Bonds and VLANs repeat the MAC of a NIC.
    if is_physical {
        draft.add_mac(mac);
    }
    let mut links = nic.records("links");
    links.retain(|link| link.peek("mode").as_deref() != Some("dhcp"));
    let fixed = links.iter_mut().filter_map(|link| link.text("ip_address"));
    let addresses = machines::addresses(fixed, &nic.place, report);
    let mut host = machines::host(mac, addresses, &nic.place);
    if !host.addresses.is_empty() {
        host.owner.name = host_name.take();
    }
    nic.close(report);
    machines::reserve(import, host);
}

fn params(import: &mut Import<'_>, draft: &mut Draft, node: &mut SourceObject) {
    // Newer versions have the same map under both names.
    let old = node.records("owner_data").pop();
    let new = node.records("workload_annotations").pop();
    let Some(map) = new.or(old) else { return };
    for field in map.fields {
        let params = &mut draft.machine.params;
        machines::add_param(import, params, &field.name, field.value, &node.place);
    }
}

fn labels(draft: &mut Draft, node: &mut SourceObject, report: &mut MigrationReport) {
    let status = node.text("status_name").unwrap_or_default();
    if status == "Deployed" {
        let text = "A deployed machine may use MAAS as its package proxy, and for DNS and time. Change that before MAAS stops.";
        report.check(&draft.place, &draft.machine.name, text);
    }
    let series = node.text("distro_series").unwrap_or_default();
    let os = node.text("osystem").map(|it| format!("{it}/{series}"));
    draft.os(os, status == "Deploying", report);
    for label in ["pool", "zone", "owner"] {
        draft.label(label, inner(node, label, "name"), report);
    }
    for tag in node.texts("tag_names") {
        draft.label(&format!("tag/{tag}"), Some("true".to_owned()), report);
    }
}

/// `exported` is from `machines power-parameters`.
fn bmc(
    import: &mut Import<'_>,
    draft: &mut Draft,
    node: &mut SourceObject,
    id: &str,
    exported: Option<SourceObject>,
) {
    let own = node.records("power_parameters").pop();
    let Some(kind) = node.text("power_type").filter(|it| it != "manual") else {
        return;
    };
    let none = || SourceObject::new(node.place.at(1), Vec::new());
    let mut parameters = exported.or(own).unwrap_or_else(none);
    if drivers::POWER_TYPES.contains(&kind.as_str()) {
        drivers::carry_over(import, draft, &kind, id, &mut parameters);
    } else {
        let login = Login {
            address: parameters.text("power_address"),
            user: parameters.text("power_user"),
            password: parameters.text("power_pass"),
        };
        let how = "Add the output of `machines power-parameters`.";
        draft.bmc(&kind, login, how, &mut import.report);
    }
    let report = &mut import.report;
    if draft.machine.bmc.is_some() {
        // So the ledger reports the parameters that are left.
        parameters.enter_export("controller", &IDLE, report);
        report.used(&parameters.place);
    }
}

/// Whom a snippet is for.
enum SnippetTarget<'a> {
    All,
    Subnet(Ipv4Net),
    Nics(&'a [Mac]),
    /// A subnet or a machine that the files lack.
    Missing,
}

fn target_of<'a>(
    import: &Import<'_>,
    snippet: &mut SourceObject,
    macs: &'a Macs,
) -> SnippetTarget<'a> {
    let node = inner(snippet, "node", "system_id");
    let subnet = inner(snippet, "subnet", "cidr");
    if let Some(id) = node {
        return macs
            .get(&id)
            .map_or(SnippetTarget::Missing, |it| SnippetTarget::Nics(it));
    }
    let Some(subnet) = subnet else {
        return SnippetTarget::All;
    };
    let is_known = |cidr: &Ipv4Net| import.dhcp.subnets.iter().any(|it| it.cidr == *cidr);
    let cidr = subnet.parse::<Ipv4Net>().ok().filter(is_known);
    cidr.map_or(SnippetTarget::Missing, SnippetTarget::Subnet)
}

/// A snippet is a part of dhcpd.conf. The reader of that enters its statements into the ledger.
fn snippet(
    import: &mut Import<'_>,
    mut record: SourceObject,
    written: &[Ipv4Net],
    macs: &Macs,
) -> Result<(), ImportError> {
    let subject = format!("snippet {}", record.text("name").unwrap_or_default());
    let Some((place, value)) = record.take("value") else {
        return Ok(());
    };
    let Some(text) = record::text_of(&value) else {
        import
            .report
            .left_out(&place, &subject, "Its value is no text.");
        return Ok(());
    };
    let target = target_of(import, &mut record, macs);
    let is_written = match target {
        SnippetTarget::Subnet(cidr) => written.contains(&cidr),
        _ => !written.is_empty(),
    };
    if is_written || record.flag("enabled") != Some(true) {
        import.report.no_effect(&place, &subject);
        return Ok(());
    }
    if record.is_set("iprange") {
        let text = "Muster has no settings for one range. Give them to its subnet, or to a class.";
        import.report.left_out(&place, &subject, text);
        return Ok(());
    }
    match target {
        SnippetTarget::All => isc::read_snippet(import, &text, &place, None),
        SnippetTarget::Subnet(cidr) => isc::read_snippet(import, &text, &place, Some(cidr)),
        SnippetTarget::Nics(macs) => snippet_for_nics(import, &text, &place, macs),
        SnippetTarget::Missing => {
            let text = "The files lack its IPv4 subnet or its machine, so it is left out.";
            import.report.left_out(&place, &subject, text);
            Ok(())
        }
    }
}

/// As MAAS does, puts the snippet into a `host` for each NIC.
fn snippet_for_nics(
    import: &mut Import<'_>,
    text: &str,
    place: &SourcePlace,
    macs: &[Mac],
) -> Result<(), ImportError> {
    if macs.is_empty() {
        let text = "Its machine has no NIC with a MAC, so it is left out.";
        import.report.left_out(place, "snippet", text);
    }
    for mac in macs {
        let name = mac.to_string().replace(':', "-");
        let host = format!("host {name} {{ hardware ethernet {mac};\n{text}\n}}");
        isc::read_snippet(import, &host, place, None)?;
    }
    Ok(())
}
