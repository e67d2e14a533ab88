//! What Cobbler, Digital Rebar, MAAS and Foreman share: files of objects, networks in which they boot machines, and machines.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::LazyLock;

use ipnet::{IpNet, Ipv4Net};
use muster_content::Catalog;
use muster_input::read::{Content, InputNode};
use muster_model::{
    Bmc, BmcProtocol, Mac, Machine, Object, ObjectKind, Profile, Reservation, parse_uuid,
};
use regex::Regex;
use serde_json::Value;

use super::dhcp::{
    BOOT_FILE, ImportedHost, OldDhcpService, SERVER_NAME, ScopeKey, ScopeRule, Subnet, Values,
};
use super::record::{self, SourceObject};
use super::report::{Field, FindingKind, MigrationReport, SourcePlace};
use super::site::ImportedSite;
use super::{Import, files, isc};
use crate::ImportError;

pub type Params = BTreeMap<String, Value>;

/// How deeply the value of a param may be nested.
const DEPTH_MAX: usize = 32;

/// What a cluster takes of labels. One that is too much would cost the whole machine.
const LABELS_MAX: usize = 64;
const LABEL_NAME_MAX: usize = 63;
const LABEL_VALUE_MAX: usize = 255;

/// Parts of the names of the boot files that these servers have themselves.
const LOADERS: &str = "pxelinux grub shim ipxe gpxe undionly elilo yaboot /cblr/ bootx64 bootia32 bootaa64 bootppc boots390";

/// The options that go with such a file: its server, the vendor class, and the configuration and the prefix of PXELINUX.
const OF_LOADERS: [u8; 4] = [SERVER_NAME, 60, 209, 210];

/// The old servers name these releases by word, and Muster's content by number.
const CODE_NAMES: [(&str, &str); 5] = [
    ("jammy", "22.04"),
    ("noble", "24.04"),
    ("resolute", "26.04"),
    ("bookworm", "12"),
    ("trixie", "13"),
];

static OS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"^(ubuntu|debian|rocky|alma|rhel|red ?hat|centos|fedora)\D*(\d+)(\.\d+)?").ok()
});
/// A password in a kickstart, a preseed, a script, XML or a URL. The one group that matches has it.
pub static PASSWORD: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let before = r"^[ \t#]*rootpw(?:[ \t]+--[a-z-]+)*[ \t]+|--(?:password|passphrase|activationkey) |(?i:passw(?:or)?d|passphrase|_pass|secret|activationkey)=";
    let forms = [
        &format!(r#"(?m)(?:{before})(?:"([^"$\n][^"\n]*)"|'([^'\n]+)'|([^\s"'$*!\\-]\S*))"#),
        r"(?:passwd/[a-z-]*password[a-z-]*[ \t]+string|/\S*(?:pass|pw)\S*[ \t]+password)[ \t]+([^\s$*!].*)",
        r#"\becho +(?:-\w+ +)?["']?([^\s"'$|][^"'|\n]*?)["']? *\| *(?:\S*/)?(?:ch)?passwd\b"#,
        r"<\w*password>([^<\s][^<\n]*)<",
        r"://[^\s/:@]+:([^\s/@$][^\s/@]*)@",
        r"(?s:PRIVATE KEY-----(.+?)-----END)",
    ];
    Regex::new(&forms.join("|")).ok()
});
static CATALOG: LazyLock<Option<Catalog>> = LazyLock::new(|| Catalog::built_in().ok());

/// Reads the files of ISC dhcpd among the paths, and returns the objects of all others.
pub fn read(import: &mut Import<'_>) -> Result<Vec<SourceObject>, ImportError> {
    let mut dhcpd = Vec::new();
    let mut exports = Vec::new();
    let mut others = Vec::new();
    for named in &import.options.paths {
        for path in files::below(named)? {
            if !is_data(&path) && isc::is_its_file(&path) {
                dhcpd.push(path);
            } else if is_data(&path) || path == *named {
                exports.push(path);
            } else {
                others.push(path);
            }
        }
    }
    // These come first, because they may include some of the others.
    if !dhcpd.is_empty() {
        isc::read(import, &dhcpd)?;
        take_over_booting(import);
    }
    let mut records = Vec::new();
    for path in exports {
        if !import.files.has_read(&path) {
            records.extend(objects_in(import, &path)?);
        }
    }
    for path in others.iter().filter(|it| !import.files.has_read(it)) {
        let place = SourcePlace::new(muster_input::file::name(path), 1);
        let text = "It is not read, because it is no JSON or YAML. Templates are not translated.";
        import.report.left_out(&place, "the file", text);
    }
    if let Some(first) = records.first() {
        let text = "This report does not name the fields that have their defaults, or by which the old server keeps its books.";
        let place = first.place.at(1);
        import
            .report
            .note(FindingKind::NoEffect, &[], &place, "all objects", text);
    }
    Ok(records)
}

fn is_data(path: &Path) -> bool {
    let extension = path.extension().and_then(|it| it.to_str());
    matches!(extension, Some("json" | "yaml" | "yml"))
}

fn objects_in(import: &mut Import<'_>, path: &Path) -> Result<Vec<SourceObject>, ImportError> {
    let file = import.files.read(path)?;
    let mut records = Vec::new();
    for node in record::documents(&file)?
        .into_iter()
        .flat_map(record::items_of)
    {
        let place = file.at(node.line);
        let Some(record) = SourceObject::of(node, &place) else {
            return Err(place.refusal("this is not an object; export the lists as JSON"));
        };
        records.push(record);
    }
    Ok(records)
}

/// Lets Muster boot the machines that dhcpd.conf sends to the old server.
pub fn take_over_booting(import: &mut Import<'_>) {
    let Import { dhcp, report, .. } = import;
    for subnet in &mut dhcp.subnets {
        if subnet.service == OldDhcpService::Addresses {
            subnet.service = OldDhcpService::Provisioning;
            let text = "Machines load Muster's boot files, not those of the old server that `filename` and `next-server` name.";
            let fields = [Field::NextServer, Field::File, Field::Option(BOOT_FILE)];
            let subject = subnet.cidr.to_string();
            report.note(FindingKind::Differs, &fields, &subnet.place, &subject, text);
        }
    }
    let of_subnets = dhcp.subnets.iter_mut().map(|it| &mut it.scope);
    let of_hosts = dhcp.hosts.iter_mut().map(|it| &mut it.scope);
    for scope in of_subnets.chain(of_hosts).chain([&mut dhcp.global]) {
        drop_loader(&mut scope.values, report);
        drop_loaders(&mut scope.rules, report);
    }
    drop_loaders(&mut dhcp.classes, report);
}

/// Takes the boot data out of rules, and the rules away that have nothing else.
fn drop_loaders(rules: &mut Vec<ScopeRule>, report: &mut MigrationReport) {
    for rule in rules.iter_mut() {
        drop_loader(&mut rule.values, report);
    }
    for rule in rules.extract_if(.., |rule| rule.values.is_empty()) {
        report.used(&rule.place);
    }
}

pub fn is_loader(file: &str) -> bool {
    let file = file.to_lowercase();
    LOADERS.split(' ').any(|part| file.contains(part))
}

/// Takes the boot data away, unless it names a file of the site's own. Its statements count as translated, because
/// Muster's own boot data takes their place.
pub fn drop_loader(values: &mut Values, report: &mut MigrationReport) {
    // That dhcpd sends no file by default must not keep Muster from sending its own.
    let is_stated = values.sources().any(|(key, _)| key == ScopeKey::File);
    if !is_stated && values.get(&ScopeKey::File).is_some_and(Vec::is_empty) {
        values.remove(&ScopeKey::File);
    }
    let mut dropped = Vec::new();
    let mut has_own_file = false;
    for key in [ScopeKey::File, ScopeKey::Option(BOOT_FILE)] {
        match values.get(&key) {
            Some(file) if is_loader(&String::from_utf8_lossy(file)) => dropped.push(key),
            Some(_) => has_own_file = true,
            None => {}
        }
    }
    if !has_own_file {
        if !dropped.is_empty() {
            dropped.extend(OF_LOADERS.map(ScopeKey::Option));
        }
        dropped.push(ScopeKey::NextServer);
    }
    for key in dropped {
        let taken = values.take(key);
        for (_, place) in taken.sources() {
            report.used(place);
        }
    }
}

/// What each export says about a network.
pub struct ExportedNetwork {
    pub cidr: String,
    pub name: Option<String>,
    pub description: Option<String>,
    pub service: OldDhcpService,
}

/// The subnet for a network, unless it is no IPv4 or is there already. The report says which.
pub fn subnet(
    import: &mut Import<'_>,
    network: ExportedNetwork,
    place: &SourcePlace,
) -> Option<Subnet> {
    let report = &mut import.report;
    let cidr = match network.cidr.trim().parse::<IpNet>() {
        Ok(IpNet::V4(cidr)) => cidr.trunc(),
        Ok(IpNet::V6(_)) => {
            report.left_out(place, &network.cidr, "Muster has no DHCPv6.");
            return None;
        }
        Err(_) => {
            let subject = format!("subnet {}", network.name.unwrap_or_default());
            report.left_out(place, &subject, "It has no valid network, and is left out.");
            return None;
        }
    };
    if let Some(first) = import.dhcp.subnets.iter_mut().find(|it| it.cidr == cidr) {
        first.name = first.name.take().or(network.name);
        first.description = first.description.take().or(network.description);
        let text = "An earlier file has this subnet too, and the settings of that one count.";
        report.differs(place, &cidr.to_string(), text);
        return None;
    }
    Some(Subnet {
        name: network.name,
        description: network.description,
        ..Subnet::new(cidr, network.service, place.clone())
    })
}

/// The IPv4 addresses among some texts. The report names the others.
pub fn addresses(
    texts: impl IntoIterator<Item = String>,
    place: &SourcePlace,
    report: &mut MigrationReport,
) -> Vec<Ipv4Addr> {
    // One address that is left out does not explain what becomes of its object.
    let line = place.at(place.line);
    let mut addresses = Vec::new();
    for text in texts {
        if let Some(address) = super::lookup::address(&text) {
            addresses.push(address);
        } else if text.contains(':') {
            report.left_out(&line, &text, "Muster has no DHCPv6.");
        } else {
            report.left_out(
                &line,
                &text,
                "This is not an IPv4 address, and is left out.",
            );
        }
    }
    addresses
}

/// The host for a NIC, for [`reserve`].
pub fn host(mac: Mac, addresses: Vec<Ipv4Addr>, place: &SourcePlace) -> ImportedHost {
    ImportedHost {
        owner: Reservation {
            mac: Some(mac),
            ..Reservation::default()
        },
        addresses,
        place: place.clone(),
        ..ImportedHost::default()
    }
}

/// Reserves the addresses of a host. A NIC without any needs no reservation.
pub fn reserve(import: &mut Import<'_>, host: ImportedHost) {
    if host.addresses.is_empty() {
        import.report.used(&host.place);
    } else {
        import.dhcp.hosts.push(host);
    }
}

pub fn subnet_with<'a>(
    import: &'a mut Import<'_>,
    is_it: impl Fn(Ipv4Net) -> bool,
) -> Option<&'a mut Subnet> {
    import.dhcp.subnets.iter_mut().find(|it| is_it(it.cidr))
}

/// None if it is nested too deeply.
fn value_of(node: InputNode, depth: usize) -> Option<Value> {
    let depth = depth.checked_sub(1)?;
    match node.content {
        Content::Text(text) => Some(text.into()),
        Content::Plain { value, .. } => Some(value),
        Content::List(items) => items.into_iter().map(|it| value_of(it, depth)).collect(),
        Content::Map(fields) => fields
            .into_iter()
            .map(|it| Some((it.name, value_of(it.value, depth)?)))
            .collect(),
    }
}

/// Makes a param secure if its value has a password somewhere in it.
pub fn protect(site: &mut ImportedSite, name: &str, value: &Value) {
    match value {
        Value::String(text) if PASSWORD.iter().any(|it| it.is_match(text)) => {
            site.make_secure(name)
        }
        Value::Array(items) => items.iter().for_each(|it| protect(site, name, it)),
        Value::Object(fields) => fields.values().for_each(|it| protect(site, name, it)),
        _ => {}
    }
}

/// Adds a variable of the source to params, and returns the name that it gets.
pub fn add_param(
    import: &mut Import<'_>,
    params: &mut Params,
    old: &str,
    value: InputNode,
    place: &SourcePlace,
) -> Option<String> {
    let name = import.site.param_name(old);
    let place = &place.at(value.line);
    let value =
        value_of(value, DEPTH_MAX).filter(|it| !it.is_null() && !params.contains_key(&name));
    let Some(value) = value else {
        let text = "The param has no value, is nested too deeply, or gets the name of another one.";
        import.report.left_out(place, old, text);
        return None;
    };
    if name != old {
        import.report.differs(
            &place.at(1),
            &format!("{old} is {name}"),
            "The param has another name.",
        );
    }
    protect(&mut import.site, &name, &value);
    params.insert(name.clone(), value);
    Some(name)
}

/// Adds a profile, and returns its name.
pub fn add_profile(
    import: &mut Import<'_>,
    old: &str,
    description: Option<String>,
    params: Params,
    place: &SourcePlace,
) -> Option<String> {
    let name = import.site.free_name(ObjectKind::Profile, old);
    let profile = Profile {
        name: name.clone(),
        description,
        params,
        ..Profile::default()
    };
    import
        .site
        .add(Object::Profile(profile), place, &mut import.report)
        .then_some(name)
}

/// How the old server reaches a BMC. An export often lacks a part.
pub struct Login {
    pub address: Option<String>,
    pub user: Option<String>,
    pub password: Option<String>,
}

/// A machine that is being read.
pub struct Draft {
    pub machine: Machine,
    pub place: SourcePlace,
}

impl Draft {
    pub fn new(name: &str, description: Option<String>, place: &SourcePlace) -> Self {
        Self {
            machine: Machine {
                name: name.to_owned(),
                description,
                ..Machine::default()
            },
            place: place.clone(),
        }
    }

    pub fn add_mac(&mut self, mac: Mac) {
        if !self.machine.macs.contains(&mac) {
            self.machine.macs.push(mac);
        }
    }

    pub fn label(&mut self, name: &str, value: Option<String>, report: &mut MigrationReport) {
        let Some(value) = value else { return };
        let name = name.replace(
            |c: char| !c.is_ascii_alphanumeric() && !"-_./".contains(c),
            "-",
        );
        if self.machine.labels.len() < LABELS_MAX
            && name.len() <= LABEL_NAME_MAX
            && value.len() <= LABEL_VALUE_MAX
        {
            self.machine
                .labels
                .insert(name, value.replace(char::is_control, " "));
        } else {
            report.left_out(
                &self.place,
                &format!("{}, {name}", self.machine.name),
                "The label is too long, or the machine has too many.",
            );
        }
    }

    /// Notes the OS that the machine has, or that the old server was ordered to install.
    pub fn os(&mut self, os: Option<String>, is_ordered: bool, report: &mut MigrationReport) {
        if is_ordered {
            let text = "The old server had pending installs for these machines. Muster boots their disks until you request the installs again.";
            report.check(&self.place, &self.machine.name, text);
        }
        let Some(os) = os else { return };
        let stock = stock_name(&os);
        // The first line stands for all machines of a file, so each OS is named once.
        let file = self.place.at(1);
        if let Some(name) = &stock {
            let text = format!(
                "Machines with this OS have the label `bootenv={name}`. Run `muster media add {name}` before you install one. \
                 It gets Muster's answer file, not that of the old server."
            );
            report.check(&file, &os, text);
        } else {
            let text = "Muster has no content pack for this OS. Write a bootenv before you install it. Its machines have the label `os`.";
            report.left_out(&file, &os, text);
        }
        self.label("bootenv", stock, report);
        self.label("os", Some(os), report);
    }

    /// `kind` is the old server's name for the protocol. `how` says how to get a login that is incomplete.
    pub fn bmc(&mut self, kind: &str, login: Login, how: &str, report: &mut MigrationReport) {
        let place = &self.place.at(self.place.line);
        let name = &self.machine.name;
        let Ok(protocol) = kind.parse::<BmcProtocol>() else {
            let text = format!(
                "Muster controls power by IPMI or Redfish, not by `{kind}`. A power driver may do; see `muster explain driver`."
            );
            return report.left_out(place, name, text);
        };
        let Login {
            address: Some(address),
            user: Some(user),
            password: Some(password),
        } = login
        else {
            let text = "Its BMC is left out, because it needs an address, a user and a password.";
            return report.left_out(place, name, format!("{text} {how}"));
        };
        let bmc = Bmc {
            address,
            user,
            password: Some(password),
            password_sealed: None,
            protocol: Some(protocol),
            certificate: None,
            ..Bmc::default()
        };
        if !bmc.against().is_empty() {
            let text = "Its BMC is left out, because its address or its login is not valid. Muster uses no plain HTTP.";
            return report.left_out(place, name, text);
        }
        if protocol == BmcProtocol::Redfish {
            let text = "By Redfish, Muster sends the password only to a BMC whose certificate it knows. Set `bmc.certificate`.";
            report.check(place, name, text);
        }
        self.machine.bmc = Some(Box::new(bmc));
    }

    pub fn add(mut self, import: &mut Import<'_>) {
        let name = name_of(&self.machine.name);
        if name != self.machine.name {
            import.report.differs(
                &self.place,
                &format!("{} is {name}", self.machine.name),
                "The machine has another name.",
            );
        }
        self.machine.name = name;
        import.site.add(
            Object::Machine(self.machine),
            &self.place,
            &mut import.report,
        );
    }
}

/// A valid name for a machine. That is no MAC and no UUID.
pub fn name_of(old: &str) -> String {
    let name = super::site::plain_name(old);
    let is_id = name.parse::<Mac>().is_ok() || parse_uuid(&name).is_some();
    if is_id {
        format!("host-{}", name.replace(':', "-"))
    } else {
        name
    }
}

/// Muster's content for an OS such as `ubuntu/jammy`, `rocky-9.3-install` or `CentOS Stream 9`.
fn stock_name(os: &str) -> Option<String> {
    let os = CODE_NAMES
        .iter()
        .fold(os.to_lowercase(), |text, (word, version)| {
            text.replace(word, version)
        });
    let found = OS.as_ref()?.captures(&os)?;
    let part = |at| found.get(at).map_or("", |it| it.as_str());
    let name = match part(1) {
        "ubuntu" => format!("ubuntu-{}{}", part(2), part(3)),
        "redhat" | "red hat" => format!("rhel-{}", part(2)),
        "centos" => format!("centos-stream-{}", part(2)),
        "fedora" => "fedora".to_owned(),
        family => format!("{family}-{}", part(2)),
    };
    CATALOG.as_ref()?.get(&name).map(|_| name)
}

/// Names an object that is of no kind that the import knows.
pub fn unknown(record: &SourceObject, report: &mut MigrationReport) {
    let name = ["name", "Name", "title", "ID", "id"]
        .into_iter()
        .find_map(|it| record.peek(it));
    let text = "By its fields, this is nothing that Muster imports from this kind of server.";
    report.left_out(&record.place, name.as_deref().unwrap_or("object"), text);
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // A test fails by a panic.
mod tests {
    use serde_json::json;

    use crate::{FindingKind, ImportSource, MigrationOptions};

    #[test]
    fn the_report_names_the_fields_that_say_something_and_no_others() {
        let drp = json!([
            {"Name": "lab", "Subnet": "10.0.0.0/24", "Strategy": "MAC", "Validated": true, "New": 1,
             "Options": [{"Code": 1, "Value": "255.255.255.0"}, {"Code": 3, "Value": "10.0.0.1"}]},
            {"Addr": "10.0.0.9", "Token": "52:54:00:00:00:01", "Strategy": "MAC"},
            {"Name": "global", "Params": {}},
            {"Name": "m1", "Uuid": "1", "HardwareAddrs": ["52:54:00:00:00:01"], "Arch": "amd64"},
        ]);
        let maas = json!([
            {"id": 1, "cidr": "10.0.0.0/24", "managed": true, "vlan": {"id": 1, "dhcp_on": true, "mtu": 1500}, "New": 1},
            {"type": "dynamic", "start_ip": "10.0.0.100", "end_ip": "10.0.0.200", "resource_uri": "/a"},
            {"system_id": "a", "hostname": "m1", "cpu_test_status": 2, "interface_set": [
                {"name": "eth0", "type": "physical", "mac_address": "52:54:00:00:00:01", "enabled": true}]},
        ]);
        let foreman = json!([
            {"id": 1, "network_address": "10.0.0.0/24", "dhcp_id": 1, "from": "10.0.0.10", "to": "10.0.0.20"},
            {"id": 1, "name": "m1", "build": false, "created_at": "then", "mac": "52:54:00:00:00:01", "ip": "10.0.0.9", "New": 1},
        ]);
        for (source, export) in [
            (ImportSource::Drp, drp),
            (ImportSource::Maas, maas),
            (ImportSource::Foreman, foreman),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("all.json");
            std::fs::write(&path, format!("{export:#}")).unwrap();
            let imported = crate::import(&MigrationOptions::new(source, vec![path])).unwrap();
            let lost = imported
                .findings
                .iter()
                .filter(|it| it.kind == FindingKind::LeftOut);
            let lost = Vec::from_iter(lost.map(|it| it.statement.as_str()));
            assert_eq!(lost, ["New"], "{source:?}: {}", imported.report());
        }
    }
}
