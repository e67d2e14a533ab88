//! Reads Digital Rebar: the lists of `drpcli`, and bundles.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::Ipv4Net;
use muster_input::options;
use muster_input::read::{Content, InputNode};
use muster_model::{self as model, LOCAL, Object, ObjectKind, Pool, SubnetMode};

use super::dhcp::clients::Clients;
use super::dhcp::values::Item;
use super::dhcp::{BOOT_FILE, OldDhcpService, Scope, ScopeKey, Subnet, VENDOR_OPTIONS};
use super::machines::{self, Draft, ExportedNetwork, Login, Params};
use super::record::{self, Idle, SourceObject};
use super::report::{Field, MigrationReport, SourcePlace};
use super::{Import, site};
use crate::ImportError;

const MASK: u8 = 1;
const BROADCAST: u8 = 28;

/// The params that say how to reach a BMC.
const OF_BMC: [&str; 4] = [
    "ipmi/mode",
    "ipmi/address",
    "ipmi/username",
    "ipmi/password",
];

/// The books include the state of an object, and that of a machine's jobs.
const IDLE: Idle = Idle {
    books: "Validated Available Errors ReadOnly Bundle Endpoint Partial CreatedAt CreatedBy LastModifiedAt LastModifiedBy \
            Uuid Secret Fingerprint Runnable CurrentJob CurrentTask Tasks JobState JobExitState JobResultErrors RetryTaskAttempt \
            TaskErrorStacks WorkflowComplete PendingWorkOrders RunningWorkOrders Subnet",
    defaults: "Strategy=MAC Arch=amd64 Locked=false Stage=none PoolAllocated=false PoolStatus=Free WorkOrderMode=false \
               Scoped=false OnlyReservations=false Address=0.0.0.0",
};

/// In the order in which they are read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DrpKind {
    Subnet,
    Reservation,
    Param,
    Profile,
    Machine,
    Lease,
    Bootenv,
    Template,
    Automation,
    Unknown,
}

/// An export does not say what an object is, so its fields must tell.
fn kind_of(record: &SourceObject) -> DrpKind {
    if record.has("Addr") && record.has("ExpireTime") {
        DrpKind::Lease
    } else if record.has("Addr") {
        DrpKind::Reservation
    } else if record.has("Subnet") {
        DrpKind::Subnet
    } else if record.has("HardwareAddrs") || record.has("Uuid") && record.has("Name") {
        DrpKind::Machine
    } else if record.has_any("Schema Secure") {
        DrpKind::Param
    } else if record.has_any("Kernel BootParams OnlyUnknown OS") {
        DrpKind::Bootenv
    } else if record.has("Contents") {
        DrpKind::Template
    } else if record.has_any("Stages Tasks Templates BootEnv") {
        DrpKind::Automation
    } else if record.has_any("Params Profiles") && !record.has("Provider") {
        DrpKind::Profile
    } else {
        DrpKind::Unknown
    }
}

/// An object of a list or of a bundle.
struct Exported {
    kind: DrpKind,
    /// A list has it, but it belongs to a bundle.
    is_read_only: bool,
    record: SourceObject,
}

/// The values of [`OF_BMC`]. An empty one hides that of a profile.
type DrpBmc = BTreeMap<String, String>;

/// A profile, with what machines take from it themselves.
#[derive(Default)]
struct DrpProfile {
    name: Option<String>,
    profiles: Vec<String>,
    bmc: DrpBmc,
}

#[derive(Default)]
struct DrpReader {
    secure: BTreeSet<String>,
    defaults: Params,
    /// The first param, until the defaults have become a profile.
    defaults_at: Option<SourcePlace>,
    /// By their old names. That of the defaults is empty.
    profiles: BTreeMap<String, DrpProfile>,
    /// The lease time of reservations, by the network.
    reserved_secs: Vec<(Ipv4Net, u32)>,
}

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let mut objects = Vec::from_iter(machines::read(import)?.into_iter().flat_map(unpacked));
    objects.sort_by_key(|it| it.kind);
    let mut reader = DrpReader::default();
    for object in objects {
        reader.object(import, object);
    }
    reader.add_defaults(import);
    Ok(())
}

/// The objects of a bundle, or else the object itself.
fn unpacked(mut record: SourceObject) -> Vec<Exported> {
    let Some(field) = ["sections", "Sections"]
        .into_iter()
        .find(|it| record.has(it))
    else {
        return vec![Exported {
            kind: kind_of(&record),
            is_read_only: record.flag("ReadOnly") == Some(true),
            record,
        }];
    };
    let mut objects = Vec::new();
    for (_, section) in record
        .records(field)
        .into_iter()
        .flat_map(SourceObject::into_members)
    {
        for (_, member) in section.into_members() {
            objects.push(Exported {
                kind: kind_of(&member),
                is_read_only: false,
                record: member,
            });
        }
    }
    objects
}

fn take_name(record: &mut SourceObject) -> String {
    let name = record.text("Name").or_else(|| record.text("ID"));
    name.unwrap_or_default()
}

impl DrpReader {
    fn object(&mut self, import: &mut Import<'_>, object: Exported) {
        let Exported {
            kind,
            is_read_only,
            mut record,
        } = object;
        // Also the param of a bundle makes the site's values secret.
        if kind == DrpKind::Param && record.flag("Secure") == Some(true) {
            self.secure.insert(record.peek("Name").unwrap_or_default());
        }
        // The first line stands for all objects of a file, so that the report has them once.
        let file = record.place.at(1);
        if is_read_only {
            let text = "They come from bundles. Name the bundles that are your own too.";
            return import.report.left_out(&file, "objects with ReadOnly", text);
        }
        let text = match kind {
            DrpKind::Subnet => return self.subnet(import, record),
            DrpKind::Reservation => return self.reservation(import, record),
            DrpKind::Param => return self.param(import, record),
            DrpKind::Profile => return self.profile(import, record),
            DrpKind::Machine => {
                self.add_defaults(import);
                return self.machine(import, record);
            }
            DrpKind::Unknown => return machines::unknown(&record, &mut import.report),
            DrpKind::Lease => {
                let text = "Leases are not imported. A client keeps its address if it is free when the client renews it.";
                return import.report.left_out(&file, "leases", text);
            }
            DrpKind::Bootenv => {
                "Bootenvs are not translated. Use Muster's own (`muster media add`), or write one. Import subnets and machines."
            }
            DrpKind::Template => "Go templates are not translated.",
            DrpKind::Automation => {
                "Stages, tasks and workflows need the agent of Digital Rebar, and are not translated."
            }
        };
        let name = take_name(&mut record);
        import.report.left_out(&record.place, &name, text);
    }

    fn subnet(&mut self, import: &mut Import<'_>, mut record: SourceObject) {
        let cidr = record.text("Subnet").unwrap_or_default();
        record.enter_export(&format!("subnet {cidr}"), &IDLE, &mut import.report);
        let service = match ["Enabled", "Proxy", "Unmanaged"].map(|it| record.flag(it)) {
            [Some(false), ..] => OldDhcpService::None,
            [_, Some(true), _] => OldDhcpService::Proxy,
            [.., Some(true)] => OldDhcpService::Addresses,
            _ => OldDhcpService::Provisioning,
        };
        let network = ExportedNetwork {
            cidr: cidr.clone(),
            name: record.text("Name"),
            description: record.text("Description"),
            service,
        };
        let Some(mut subnet) = machines::subnet(import, network, &record.place) else {
            return record.discard(&mut import.report);
        };
        if service != OldDhcpService::Proxy
            && record.flag("OnlyReservations") != Some(true)
            && let Some(first) = record.parsed("ActiveStart")
            && let Some(last) = record.parsed("ActiveEnd")
        {
            let place = record.place.clone();
            subnet
                .pools
                .push((Pool { first, last }, Clients::EVERYONE, place));
        }
        subnet.scope = scope(import, &mut record, "ActiveLeaseTime", Some(subnet.cidr));
        if let Some(secs @ 1..) = record.parsed::<u32>("ReservedLeaseTime") {
            self.reserved_secs.push((subnet.cidr, secs));
        }
        record.skip("Pickers", &mut import.report);
        record.close(&mut import.report);
        if service == OldDhcpService::Proxy
            && !subnet
                .scope
                .values
                .contains_key(&ScopeKey::Option(BOOT_FILE))
        {
            add_plain_proxy(import, subnet, &cidr);
        } else {
            import.dhcp.subnets.push(subnet);
        }
    }

    fn reservation(&self, import: &mut Import<'_>, mut record: SourceObject) {
        let report = &mut import.report;
        let address = record.text("Addr").unwrap_or_default();
        record.enter_export(&format!("reservation {address}"), &IDLE, report);
        let place = record.place.clone();
        let addresses = machines::addresses([address], &place, report);
        let token = record.text("Token").unwrap_or_default();
        let Some(mac) = site::mac(&token, &place, report) else {
            return record.discard(report);
        };
        let mut host = machines::host(mac, addresses, &place);
        host.owner.description = record.text("Description");
        host.scope = scope(import, &mut record, "Duration", None);
        let has_host = |cidr: &Ipv4Net| host.addresses.iter().any(|it| cidr.contains(it));
        let of_subnet = self.reserved_secs.iter().find(|(cidr, _)| has_host(cidr));
        if let Some((_, secs)) = of_subnet
            && !host.scope.values.contains_key(&ScopeKey::LeaseSecs)
        {
            host.scope.set_secs(*secs);
        }
        record.close(&mut import.report);
        machines::reserve(import, host);
    }

    fn param(&mut self, import: &mut Import<'_>, mut record: SourceObject) {
        let name = take_name(&mut record);
        for mut schema in record.records("Schema") {
            if let Some((place, value)) = schema.take("default") {
                let mut defaults = std::mem::take(&mut self.defaults);
                self.add_param(import, &mut defaults, &name, value, &place);
                self.defaults = defaults;
            }
        }
        let text = "Values of the param are not checked by its schema. Its default is in the profile `drp-defaults`.";
        import.report.differs(&record.place, &name, text);
        self.defaults_at.get_or_insert(record.place);
    }

    /// Makes a profile of the defaults of all params, unless that is done.
    fn add_defaults(&mut self, import: &mut Import<'_>) {
        let params = std::mem::take(&mut self.defaults);
        if let Some(place) = self.defaults_at.take()
            && !params.is_empty()
        {
            let shared = DrpProfile {
                name: machines::add_profile(import, "drp-defaults", None, params, &place),
                ..DrpProfile::default()
            };
            self.profiles.insert(String::new(), shared);
        }
    }

    fn add_param(
        &self,
        import: &mut Import<'_>,
        params: &mut Params,
        old: &str,
        value: InputNode,
        place: &SourcePlace,
    ) {
        if let Some(name) = machines::add_param(import, params, old, value, place)
            && self.secure.contains(old)
        {
            import.site.make_secure(&name);
        }
    }

    /// The params of an object. Those of its BMC go into `bmc` instead.
    fn params(
        &self,
        import: &mut Import<'_>,
        record: &mut SourceObject,
        bmc: &mut DrpBmc,
    ) -> Params {
        let mut params = Params::new();
        for field in record
            .records("Params")
            .into_iter()
            .flat_map(|it| it.fields)
        {
            let name = field.name;
            let place = record.place.at(field.line);
            let is_of_bmc = OF_BMC.contains(&name.as_str());
            if is_encrypted(&field.value) {
                let text = "The value is encrypted. Export it with `--decode`.";
                import.report.left_out(&place, &name, text);
                if is_of_bmc {
                    bmc.insert(name, String::new());
                }
            } else if name == "gohai-inventory" {
                let text = "Muster takes its own inventory.";
                import.report.left_out(&place.at(1), &name, text);
            } else if is_of_bmc {
                bmc.insert(name, record::text_of(&field.value).unwrap_or_default());
            } else {
                self.add_param(import, &mut params, &name, field.value, &place);
            }
        }
        params
    }

    fn profile(&mut self, import: &mut Import<'_>, mut record: SourceObject) {
        let old = take_name(&mut record);
        record.enter_export(&format!("profile {old}"), &IDLE, &mut import.report);
        let place = record.place.clone();
        let mut shared = DrpProfile {
            profiles: record.texts("Profiles"),
            ..DrpProfile::default()
        };
        let params = self.params(import, &mut record, &mut shared.bmc);
        let description = record.text("Description");
        record.close(&mut import.report);
        if old != "global" {
            shared.name = machines::add_profile(import, &old, description, params, &place);
        } else if params.is_empty() {
            import.report.used(&place);
        } else {
            // The cluster's own `global` stays as it is.
            let text = "It is the profile `drp-global`, which only the imported machines have.";
            import.report.differs(&place, &old, text);
            shared.name = machines::add_profile(import, "drp-global", description, params, &place);
        }
        self.profiles.entry(old).or_insert(shared);
    }

    fn machine(&self, import: &mut Import<'_>, mut record: SourceObject) {
        let name = take_name(&mut record);
        record.enter_export(&format!("machine {name}"), &IDLE, &mut import.report);
        let mut draft = Draft::new(&name, record.text("Description"), &record.place);
        let mut bmc = DrpBmc::new();
        draft.machine.params = self.params(import, &mut record, &mut bmc).into();
        let report = &mut import.report;
        for text in record.texts("HardwareAddrs") {
            if let Some(mac) = site::mac(&text, &record.place, report) {
                draft.add_mac(mac);
            }
        }
        self.join_profiles(&mut draft, record.texts("Profiles"), &mut bmc, report);
        os(&mut draft, &mut record, report);
        draft.label("pool", record.text("Pool"), report);
        bmc.retain(|_, value| !value.is_empty());
        let [mode, address, user, password] = OF_BMC.map(|it| bmc.remove(it));
        // A profile often has the login for all machines, also for those without a BMC.
        if address.is_some() {
            let login = Login {
                address,
                user,
                password,
            };
            let how = "Export machines and profiles with `--decode`.";
            draft.bmc(mode.as_deref().unwrap_or("ipmi"), login, how, report);
        }
        record.close(report);
        draft.add(import);
    }

    /// Gives a machine its profiles and theirs, and what they know of its BMC.
    fn join_profiles(
        &self,
        draft: &mut Draft,
        own: Vec<String>,
        bmc: &mut DrpBmc,
        report: &mut MigrationReport,
    ) {
        // The last of `next` counts most.
        let mut next = vec![String::new(), "global".to_owned()];
        next.extend(own.into_iter().rev());
        let mut seen = BTreeSet::new();
        while let Some(old) = next.pop() {
            if !seen.insert(old.clone()) {
                continue;
            }
            if let Some(shared) = self.profiles.get(&old) {
                draft.machine.profiles.extend(shared.name.clone());
                for (name, value) in shared.bmc.clone() {
                    bmc.entry(name).or_insert(value);
                }
                next.extend(shared.profiles.iter().rev().cloned());
            } else if !old.is_empty() && old != "global" {
                let text = "The machine lacks this profile, because the files lack it or it is `ReadOnly`.";
                report.left_out(
                    &draft.place,
                    &format!("{}, {old}", draft.machine.name),
                    text,
                );
            }
        }
    }
}

fn is_encrypted(value: &InputNode) -> bool {
    let Content::Map(fields) = &value.content else {
        return false;
    };
    let has = |name: &str| fields.iter().any(|it| it.name == name);
    has("Nonce") && has("Payload")
}

/// Notes the OS that a machine is about to get, or else the one that it has.
fn os(draft: &mut Draft, machine: &mut SourceObject, report: &mut MigrationReport) {
    let mut ordered = machine.text("BootEnv").filter(|it| it != "local");
    if let Some(bootenv) = ordered.take_if(|it| !it.ends_with("-install")) {
        let subject = format!("{}, {bootenv}", draft.machine.name);
        let text = "The machine boots its disk, not this bootenv.";
        report.differs(&draft.place, &subject, text);
    }
    let is_installed = |os: &String| {
        let in_memory = ["local", "sledgehammer", "discovery"];
        !in_memory.iter().any(|word| os.starts_with(word))
    };
    let installed = machine.text("OS").filter(is_installed);
    let is_ordered = ordered.is_some();
    draft.os(ordered.or(installed), is_ordered, report);
}

/// For a proxy that sends only the loaders of Digital Rebar. Muster sends its own.
fn add_plain_proxy(import: &mut Import<'_>, subnet: Subnet, cidr: &str) {
    let Import { site, report, .. } = import;
    let name = site.free_name(ObjectKind::Subnet, subnet.name.as_deref().unwrap_or(cidr));
    let proxy = model::Subnet {
        name: name.clone(),
        description: subnet.description,
        cidr: subnet.cidr,
        mode: SubnetMode::Off,
        ..model::Subnet::default()
    };
    if site.add(Object::Subnet(Box::new(proxy)), &subnet.place, report) {
        site.modes.insert(name, SubnetMode::Proxy);
        LOCAL.clone_into(&mut site.settings.unknown_bootenv);
        let text = "As a proxy, Muster sends its own boot files and no other options. Unknown machines boot their disks.";
        report.differs(&subnet.place, cidr, text);
    }
}

/// What a subnet or a reservation gives, without the boot files of Digital Rebar. Only a subnet has a `cidr`.
fn scope(
    import: &mut Import<'_>,
    record: &mut SourceObject,
    lease_field: &str,
    cidr: Option<Ipv4Net>,
) -> Scope {
    let mut scope = Scope::default();
    if let Some(secs @ 1..) = record.parsed::<u32>(lease_field) {
        scope.set_secs(secs);
    }
    scope.set_addresses(ScopeKey::NextServer, record.parsed("NextServer").as_slice());
    for option in record.records("Options") {
        add_option(import, &mut scope, option, cidr);
    }
    machines::drop_loader(&mut scope.values, &mut import.report);
    scope
}

fn add_option(
    import: &mut Import<'_>,
    scope: &mut Scope,
    mut option: SourceObject,
    cidr: Option<Ipv4Net>,
) {
    let report = &mut import.report;
    let (Some(code), Some(value)) = (option.parsed::<u8>("Code"), option.text("Value")) else {
        let text = "It has no code or no value, and is left out.";
        return report.left_out(&option.place, "option", text);
    };
    let subject = &format!("option {code}");
    let place = &report.statement(&option.place, subject);
    report.decides(place, &[Field::Option(code)]);
    if code == BOOT_FILE && machines::is_loader(&value) {
        let text = "Machines load Muster's boot files, not those of Digital Rebar.";
        report.differs(place, subject, text);
        report.used(place);
    } else if value.contains("{{") {
        report.left_out(place, subject, "Go templates are not translated.");
    } else if code == MASK || code == BROADCAST {
        let usual = cidr.map(|it| {
            if code == MASK {
                it.netmask()
            } else {
                it.broadcast()
            }
        });
        if usual.is_some_and(|it| it.to_string() == value.trim()) {
            report.used(place);
        } else {
            report.left_out(
                place,
                subject,
                "Muster takes this from the network of the subnet.",
            );
        }
    } else if import.may_set(code, place, subject)
        && let Some(bytes) = import.option_value(code, &[], &items(code, &value), place, subject)
    {
        scope.values.set(ScopeKey::Option(code), bytes, place);
    }
}

/// An option without a known type is `string:TEXT`, or its bytes as numbers.
fn items(code: u8, text: &str) -> Vec<Item> {
    if let Some(text) = text.strip_prefix("string:") {
        return vec![Item::Quoted(text.into())];
    }
    if options::has_text(code) {
        return vec![Item::Quoted(text.into())];
    }
    let words = text.split(',').map(str::trim);
    let is_untyped = (code == VENDOR_OPTIONS || code >= 128) && !options::has_addresses(code);
    let bytes: Result<Vec<u8>, _> = words.clone().map(str::parse).collect();
    match bytes {
        Ok(bytes) if is_untyped => vec![Item::Quoted(bytes)],
        _ => words.map(|it| Item::Word(it.to_owned())).collect(),
    }
}
