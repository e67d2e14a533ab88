//! Reads Foreman: the JSON of its API.

use std::collections::{BTreeMap, BTreeSet};

use super::dhcp::{DNS_SERVERS, OldDhcpService, ROUTERS, ScopeKey};
use super::machines::{self, Draft, ExportedNetwork, Login, Params};
use super::record::{self, Idle, SourceObject};
use super::report::{MigrationReport, SourcePlace};
use super::{Import, site};
use crate::ImportError;

/// What the API has in place of a hidden value.
const HIDDEN: &str = "*****";

/// Beside each `…_id` stands a `…_name`, which is reported if nothing reads it.
const IDLE: Idle = Idle {
    books: "id *_id *_at *_status *_status_label name ancestry parent_name certname capabilities permissions owner_type \
            last_report last_compile uptime_seconds reported_data token fqdn identifier primary subnet_name mask",
    defaults: "enabled=true managed=true provision_method=build network_type=IPv4 boot_mode=DHCP \
               mtu=1500 virtual=false execution=true use_image=false",
};

/// In the order in which they are read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ForemanKind {
    Subnet,
    Parameter,
    Group,
    Host,
    Unknown,
}

/// An export does not say what an object is, so its fields must tell.
fn kind_of(record: &SourceObject) -> ForemanKind {
    let is_nested = record.has("title") && record.has_any("ancestry parent_id");
    if record.has_any("network_address mask") {
        ForemanKind::Subnet
    } else if record.has_any("certname build interfaces") {
        ForemanKind::Host
    } else if is_nested && record.has_any("operatingsystem_id subnet_id domain_id") {
        ForemanKind::Group
    } else if record.has("name") && record.has("value") {
        ForemanKind::Parameter
    } else {
        ForemanKind::Unknown
    }
}

/// What tells an object from the others of its kind.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Key(String),
    Position(usize),
}

fn identity_of(record: &SourceObject, position: usize) -> Identity {
    let key = ["id", "title", "name"]
        .into_iter()
        .find_map(|it| record.peek(it));
    key.map_or(Identity::Position(position), Identity::Key)
}

/// A host group, or the global parameters.
struct Group {
    profile: String,
    params: Params,
}

/// By their titles. That of the global parameters is empty.
type Groups = BTreeMap<String, Group>;

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let records = machines::read(import)?;
    let records = distinct(unpaged(records, &mut import.report)?);
    let (global, others): (Vec<_>, Vec<_>) = records
        .into_iter()
        .partition(|it| kind_of(it) == ForemanKind::Parameter);
    let mut groups = Groups::new();
    if let Some(place) = global.first().map(|it| it.place.clone()) {
        let params = params(import, global);
        let name = machines::add_profile(import, "foreman-global", None, params.clone(), &place);
        if let Some(profile) = name {
            groups.insert(String::new(), Group { profile, params });
        }
    }
    for record in others {
        match kind_of(&record) {
            ForemanKind::Subnet => subnet(import, record),
            ForemanKind::Group => group(import, record, &mut groups),
            ForemanKind::Host => host(import, record, &groups),
            _ if record.has_any("template_kind_id snippet layout") => {
                let name = record.peek("name").unwrap_or_default();
                let text = "Templates in Ruby are not translated.";
                import.report.left_out(&record.place, &name, text);
            }
            ForemanKind::Parameter | ForemanKind::Unknown => {
                machines::unknown(&record, &mut import.report)
            }
        }
    }
    Ok(())
}

/// Each object once, in the order of the kinds.
fn distinct(records: Vec<SourceObject>) -> Vec<SourceObject> {
    let mut objects = BTreeMap::<_, SourceObject>::new();
    for (position, record) in records.into_iter().enumerate() {
        let key = match kind_of(&record) {
            // These are of many kinds, whose ids overlap.
            ForemanKind::Unknown => (ForemanKind::Unknown, Identity::Position(position)),
            kind => (kind, identity_of(&record, position)),
        };
        // The answer for one object has more than its entry in a list.
        if objects.get(&key).is_none_or(|it| !it.has("parameters")) {
            objects.insert(key, record);
        }
    }
    objects.into_values().collect()
}

/// What the pages of one list have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct List {
    kind: Option<ForemanKind>,
    search: Option<String>,
    count: usize,
}

/// The objects that the files have of a list.
struct ForemanObjects {
    first_page: SourcePlace,
    objects: BTreeSet<Identity>,
}

/// The objects of all pages, and those that are on none. A list that lacks some is refused.
fn unpaged(
    records: Vec<SourceObject>,
    report: &mut MigrationReport,
) -> Result<Vec<SourceObject>, ImportError> {
    let (pages, mut objects): (Vec<_>, Vec<_>) =
        records.into_iter().partition(|it| it.has("results"));
    let mut lists = BTreeMap::<List, ForemanObjects>::new();
    for mut page in pages {
        let count = count_of(&mut page, report);
        let results = page.records("results");
        // The page after the last one is empty.
        if results.is_empty() && page.parsed::<usize>("page").is_some_and(|it| it > 1) {
            continue;
        }
        let list = List {
            kind: results.first().map(kind_of),
            search: page.text("search"),
            count,
        };
        let found = lists.entry(list).or_insert(ForemanObjects {
            first_page: page.place,
            objects: BTreeSet::new(),
        });
        for record in results {
            found.objects.insert(identity_of(&record, objects.len()));
            objects.push(record);
        }
    }
    for (List { count, .. }, found) in lists {
        let present = found.objects.len();
        if present < count {
            let problem = format!(
                "the list has {count} objects, but the files have only {present}; name all its pages, or export it with `per_page={count}`"
            );
            return Err(found.first_page.refusal(&problem));
        }
    }
    Ok(objects)
}

/// How many objects all pages of a list have.
fn count_of(page: &mut SourceObject, report: &mut MigrationReport) -> usize {
    let total = page.parsed::<usize>("total");
    let count = page
        .parsed::<usize>("subtotal")
        .or(total)
        .unwrap_or_default();
    if let Some(total) = total.filter(|it| count < *it) {
        let text = "The list is the result of a search, so it has only a part of the site.";
        report.check(&page.place, &format!("{count} of {total}"), text);
    }
    count
}

fn cidr_of(subnet: &mut SourceObject) -> Option<String> {
    // `cidr` is only the length of the prefix.
    let [whole, network, prefix] = ["network_address", "network", "cidr"].map(|it| subnet.text(it));
    whole.or_else(|| Some(format!("{}/{}", network?, prefix?)))
}

fn subnet(import: &mut Import<'_>, mut record: SourceObject) {
    let cidr = cidr_of(&mut record).unwrap_or_default();
    record.enter_export(&format!("subnet {cidr}"), &IDLE, &mut import.report);
    let place = record.place.clone();
    let is_served = ["dhcp", "dhcp_id"]
        .map(|it| record.is_set(it))
        .contains(&true);
    let network = ExportedNetwork {
        cidr: cidr.clone(),
        name: record.text("name"),
        description: record.text("description"),
        service: if is_served {
            OldDhcpService::Provisioning
        } else {
            OldDhcpService::None
        },
    };
    let Some(mut subnet) = machines::subnet(import, network, &place) else {
        return record.discard(&mut import.report);
    };
    let report = &mut import.report;
    let servers = ["dns_primary", "dns_secondary"].map(|it| record.text(it));
    let servers = machines::addresses(servers.into_iter().flatten(), &place, report);
    let routers = machines::addresses(record.text("gateway"), &place, report);
    subnet
        .scope
        .set_addresses(ScopeKey::Option(DNS_SERVERS), &servers);
    subnet
        .scope
        .set_addresses(ScopeKey::Option(ROUTERS), &routers);
    if is_served {
        let text = "`from` and `to` are no pool. Pools, lease times and other options are only in the dhcpd.conf of the proxy: name it too.";
        report.check(&place, &cidr, text);
        for (explained, _) in ["from", "to"].into_iter().filter_map(|it| record.take(it)) {
            report.used(&explained);
        }
    }
    record.close(report);
    import.dhcp.subnets.push(subnet);
}

fn params(import: &mut Import<'_>, parameters: Vec<SourceObject>) -> Params {
    let mut params = Params::new();
    for parameter in parameters {
        param(import, &mut params, parameter);
    }
    params
}

fn param(import: &mut Import<'_>, params: &mut Params, mut parameter: SourceObject) {
    let old = parameter.text("name").unwrap_or_default();
    let is_hidden = ["hidden_value?", "hidden_value"]
        .map(|it| parameter.flag(it))
        .contains(&Some(true));
    let place = parameter.place;
    // An empty text is a value too, so it is not taken as other fields are.
    let Some(field) = parameter.fields.into_iter().find(|it| it.name == "value") else {
        return import
            .report
            .left_out(&place, &old, "The parameter has no value.");
    };
    let value = record::text_of(&field.value).unwrap_or_default();
    if value == HIDDEN {
        let text = "The value is hidden. Export it with `show_hidden_parameters=true`, or a global one with `show_hidden=true`.";
        return import.report.left_out(&place, &old, text);
    }
    if value.contains("<%") {
        let text = "The value has Ruby in it, which Muster does not run.";
        import.report.differs(&place, &old, text);
    }
    let name = machines::add_param(import, params, &old, field.value, &place);
    if is_hidden && let Some(name) = name {
        import.site.make_secure(&name);
    }
}

fn note_entry(record: &SourceObject, name: &str, report: &mut MigrationReport) {
    if !record.has("parameters") {
        let text = "This entry of a list has no parameters, and a host has only its first NIC. Add the answer for this one object.";
        report.check(&record.place, name, text);
    }
}

fn group(import: &mut Import<'_>, mut record: SourceObject, groups: &mut Groups) {
    let title = record.text("title").unwrap_or_default();
    record.enter_export(&format!("host group {title}"), &IDLE, &mut import.report);
    note_entry(&record, &title, &mut import.report);
    let params = params(import, record.records("parameters"));
    let description = record.text("description");
    let name = machines::add_profile(import, &title, description, params.clone(), &record.place);
    record.close(&mut import.report);
    if let Some(profile) = name {
        groups.insert(title, Group { profile, params });
    }
}

fn host(import: &mut Import<'_>, mut record: SourceObject, groups: &Groups) {
    let name = record.text("name").unwrap_or_default();
    let nics = nics_of(&mut record);
    record.enter_export(&format!("host {name}"), &IDLE, &mut import.report);
    note_entry(&record, &name, &mut import.report);
    let mut draft = Draft::new(&name, record.text("comment"), &record.place);
    let is_managed = record.flag("managed") != Some(false);
    let mut host_name = Some(name);
    for interface in nics {
        nic(import, &mut draft, interface, host_name.take(), is_managed);
    }

    let [title, short] = ["hostgroup_title", "hostgroup_name"].map(|it| record.text(it));
    let title = title.or(short);
    let inherited = join_groups(&mut draft, title.as_deref(), groups, &mut import.report);
    // What a host has from its domain, subnet, OS or location becomes its own.
    let mut own = params(import, record.records("all_parameters"));
    own.retain(|name, value| inherited.get(name) != Some(&*value));
    own.extend(params(import, record.records("parameters")));
    draft.machine.params = own.into();

    let report = &mut import.report;
    let is_ordered = record.flag("build") == Some(true);
    draft.os(record.text("operatingsystem_name"), is_ordered, report);
    draft.label("hostgroup", title, report);
    for label in ["location", "organization", "environment", "owner"] {
        draft.label(label, record.text(&format!("{label}_name")), report);
    }
    record.close(report);
    draft.add(import);
}

/// The interfaces of a host, with the one for its install first.
fn nics_of(host: &mut SourceObject) -> Vec<SourceObject> {
    let mut nics = host.records("interfaces");
    // The host repeats these of its first NIC, and an entry of a list has nothing else.
    let first = Vec::from_iter(
        host.fields
            .extract_if(.., |it| it.name == "mac" || it.name == "ip"),
    );
    if nics.is_empty() {
        nics.push(SourceObject::new(host.place.clone(), first));
    }
    let mut sorted = Vec::new();
    let mut others = Vec::new();
    for mut nic in nics {
        if nic.flag("provision") == Some(true) {
            sorted.push(nic);
        } else {
            others.push(nic);
        }
    }
    sorted.append(&mut others);
    sorted
}

/// Gives a machine the profiles of a host group and of those around it. Returns the params that it gets from them.
fn join_groups(
    draft: &mut Draft,
    title: Option<&str>,
    groups: &Groups,
    report: &mut MigrationReport,
) -> Params {
    let nested = std::iter::successors(title, |it| Some(it.rsplit_once('/')?.0));
    let mut inherited = Params::new();
    for title in nested.filter(|it| !it.is_empty()).chain([""]) {
        if let Some(group) = groups.get(title) {
            draft.machine.profiles.push(group.profile.clone());
            // The inner groups came first, and count more.
            inherited = group.params.clone().into_iter().chain(inherited).collect();
        } else if !title.is_empty() {
            let text = "The files lack this host group, so it is no profile. Add the output of `/api/hostgroups`.";
            report.left_out(&draft.place.at(1), title, text);
        }
    }
    inherited
}

fn nic(
    import: &mut Import<'_>,
    draft: &mut Draft,
    mut nic: SourceObject,
    host_name: Option<String>,
    is_managed: bool,
) {
    let report = &mut import.report;
    nic.enter_export(
        &format!("interface of {}", draft.machine.name),
        &IDLE,
        report,
    );
    let place = nic.place.clone();
    let [kind, address, mac, name] = ["type", "ip", "mac", "name"].map(|it| nic.text(it));
    let is_virtual =
        nic.flag("virtual") == Some(true) || matches!(kind.as_deref(), Some("bond" | "bridge"));
    let mac = mac.and_then(|it| site::mac(&it, &place, report));
    if kind.as_deref() == Some("bmc") {
        bmc(draft, &mut nic, address.clone().or(name.clone()), report);
    } else if is_virtual {
        let text = "Its bonds, bridges and VLANs are left out. Set the param `network` before you install it.";
        report.left_out(&draft.place, &draft.machine.name, text);
    } else if let Some(mac) = mac {
        draft.add_mac(mac);
    }
    let is_managed = nic.flag("managed") != Some(false) && is_managed;
    nic.close(report);

    let Some(address) = address else {
        return report.used(&place);
    };
    let Some(mac) = mac.filter(|_| is_managed) else {
        let text = "The address is not reserved, because its interface has no MAC, or Foreman does not manage it.";
        return report.left_out(&place, &address, text);
    };
    let addresses = machines::addresses([address], &place, report);
    let mut host = machines::host(mac, addresses, &place);
    host.owner.name = name.or(host_name);
    machines::reserve(import, host);
}

fn bmc(
    draft: &mut Draft,
    nic: &mut SourceObject,
    address: Option<String>,
    report: &mut MigrationReport,
) {
    let login = Login {
        address,
        user: nic.text("username"),
        password: nic.text("password").filter(|it| it != HIDDEN),
    };
    let kind = nic.text("provider");
    let how = "Foreman may hide the password; then run `muster machines bmc set`.";
    draft.bmc(kind.as_deref().unwrap_or("ipmi"), login, how, report);
}
