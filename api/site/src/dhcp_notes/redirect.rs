//! Finds the settings by which DHCP sends a machine to another boot server, or gives it no boot file.
//!
//! Nobody knows how a machine will boot next. So each kind of firmware is tried on each network where the machine may
//! be, and the result says in which of these cases it holds.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_input::options;
use muster_input::options::boot::{BOOT_FILE, BootSettings, SERVER_NAME, deciding, option};
use muster_render::template::boot_address6;
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::command::{DhcpClient, Traits};
use muster_storage::model::{
    Arch, ClientKey, Loader, Mac, Machine, RecordValue, Subnet, SubnetMode,
};
use muster_storage::state::{Classified, Layer, LayerSource};
use muster_types::dhcp::{DhcpNote, DhcpNoteCode};

use crate::visible;

/// The most pairs of a NIC and a subnet that are tried for one machine.
const LINKS_MAX: usize = 64;

/// The most of them that a note names.
const NAMED_MAX: usize = 3;

/// A NIC in a subnet.
type NicInSubnet<'a> = (Mac, &'a Subnet);

/// How firmware boots from the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Method {
    BiosPxe,
    UefiPxe,
    HttpBoot,
}

impl Method {
    fn all_of(arch: Arch) -> &'static [Self] {
        match arch {
            Arch::X86_64 => &[Self::BiosPxe, Self::UefiPxe, Self::HttpBoot],
            Arch::Arm64 => &[Self::UefiPxe, Self::HttpBoot],
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::BiosPxe => "BIOS PXE",
            Self::UefiPxe => "UEFI PXE",
            Self::HttpBoot => "HTTP Boot",
        }
    }

    /// What the firmware says about itself (RFC 4578 §2.1).
    fn firmware(self, arch: Arch) -> Traits {
        let (vendor, number) = match (self, arch) {
            (Self::BiosPxe, _) => ("PXEClient", 0),
            (Self::UefiPxe, Arch::X86_64) => ("PXEClient", 7),
            (Self::UefiPxe, Arch::Arm64) => ("PXEClient", 11),
            (Self::HttpBoot, Arch::X86_64) => ("HTTPClient", 16),
            (Self::HttpBoot, Arch::Arm64) => ("HTTPClient", 19),
        };
        let undi = if self == Self::BiosPxe {
            "002001"
        } else {
            "003016"
        };
        Traits {
            vendor_class: Some(format!("{vendor}:Arch:{number:05}:UNDI:{undi}")),
            architectures: vec![number],
            ..Traits::default()
        }
    }

    /// What the iPXE that this firmware has loaded says about itself.
    fn ipxe(self, arch: Arch) -> Traits {
        let by_pxe = match self {
            Self::BiosPxe => Self::BiosPxe,
            Self::UefiPxe | Self::HttpBoot => Self::UefiPxe,
        };
        Traits {
            user_classes: vec!["iPXE".to_owned()],
            // HTTP and TFTP, which every build that can run Muster's script has.
            ipxe_features: vec![19, 21],
            ..by_pxe.firmware(arch)
        }
    }
}

/// A value, and where it is set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Setting {
    value: String,
    field: String,
    owner: String,
    is_of_machine: bool,
}

/// What is set for one client, and the layers that it comes from.
struct BootData<'a> {
    site: BootSettings,
    layers: Vec<Layer<'a>>,
    subnet: &'a Subnet,
}

impl BootData<'_> {
    /// The setting that keeps the client away. Its value is the other server, or is empty if there is no file.
    fn cause(&self, state: &State) -> Option<Setting> {
        let of_file = match self.site.file.as_deref() {
            Some("") => Some(""),
            // A user name before the host may be a token.
            Some(url) if url.contains("://") => {
                let server = url.split('/').nth(2)?.rsplit('@').next()?;
                server.split(':').next()
            }
            _ => None,
        };
        let (value, (field, source)) = match of_file {
            Some(host) => (
                host.to_owned(),
                self.origin("boot_file", BOOT_FILE, |layer| layer.boot_file.is_some())?,
            ),
            None => (
                self.site.server()?.to_string(),
                self.origin("next_server", SERVER_NAME, |layer| {
                    layer.next_server.is_some()
                })?,
            ),
        };
        let owner = match source {
            LayerSource::Machine(machine) => format!("machine `{}`", machine.name),
            LayerSource::Reservation(reservation) => format!("reservation {}", reservation.address),
            LayerSource::Class(class) => format!("class `{}`", class.name),
            LayerSource::Subnet => format!("subnet `{}`", self.subnet.name),
            LayerSource::Site => "the settings".to_owned(),
        };
        let is_cause = self.site.file.as_deref() == Some("") || is_other_server(state, &value);
        is_cause.then_some(Setting {
            value,
            field,
            owner,
            is_of_machine: matches!(source, LayerSource::Machine(_)),
        })
    }

    /// Where this field is set, or else this option.
    fn origin(
        &self,
        field: &str,
        code: u8,
        has_field: fn(&&Layer<'_>) -> bool,
    ) -> Option<(String, LayerSource<'_>)> {
        let mut layers = deciding(&self.layers).iter();
        if let Some(layer) = layers.clone().find(has_field) {
            return Some((format!("`{field}`"), layer.source));
        }
        let layer = layers.find(|layer| option([*layer], code).is_some())?;
        Some((format!("option {code}"), layer.source))
    }
}

/// Whether a host is known not to be this cluster. A template or an IPv6 address may be either.
fn is_other_server(state: &State, host: &str) -> bool {
    if let Ok(address) = host.parse() {
        return !state.is_own_address(address);
    }
    let label = host.split('.').next().unwrap_or(host);
    let mut site_names = state.settings().site_names.iter();
    options::is_host_name(host)
        && state.member_named(label).is_none()
        && !site_names.any(|name| name.eq_ignore_ascii_case(host))
        && !resolves_to_cluster(state, &host.to_ascii_lowercase())
}

/// Whether a zone of the site gives a name the address of a node or a virtual IP.
fn resolves_to_cluster(state: &State, name: &str) -> bool {
    let records = state
        .zone_of(name)
        .and_then(|zone| state.records_of(zone, name, None, state.time()));
    records
        .into_iter()
        .flatten()
        .any(|record| matches!(record, RecordValue::A(address) if state.is_own_address(address)))
}

/// One way to boot one NIC.
struct Trial<'a> {
    state: &'a State,
    link: NicInSubnet<'a>,
    bootenv: Option<&'a str>,
}

impl Trial<'_> {
    /// None if the client gets no answer at all. Templates are not rendered.
    fn boot_data(&self, traits: Traits) -> Option<BootData<'_>> {
        let (mac, subnet) = self.link;
        let client = DhcpClient {
            mac: Some(mac),
            client_id: None,
            boots: true,
            link: vec![subnet.cidr.network()],
            requested: None,
            lease_secs: None,
            hostname: None,
            relay: None,
            traits,
        };
        let client = Classified::with_bootenv(&client, self.bootenv);
        let layers = self.state.layers_of(&client, subnet);
        let site = BootSettings::of(subnet, &layers, |_, value| Some(value.to_owned()));
        (!self.state.ignores(&client, subnet)).then_some(BootData {
            site,
            layers,
            subnet,
        })
    }

    /// What keeps the firmware away, or the iPXE that it loads. For the firmware, also the file that the site has set.
    fn cause(&self, method: Method, arch: Arch) -> Option<(Setting, Option<String>)> {
        let firmware = self.boot_data(method.firmware(arch))?;
        // Muster's own file for HTTP Boot is a URL, and so is its script for iPXE.
        let has_own_url = method == Method::HttpBoot && firmware.site.file.is_none();
        if let Some(cause) = firmware.cause(self.state).filter(|_| !has_own_url) {
            return Some((cause, firmware.site.file));
        }
        let mut ipxe = self.boot_data(method.ipxe(arch))?;
        ipxe.site = ipxe.site.for_ipxe();
        let starts_ipxe = firmware.site.file.as_deref().is_none_or(Loader::is_ipxe);
        let is_redirected = starts_ipxe && ipxe.site.file.is_some();
        Some((ipxe.cause(self.state).filter(|_| is_redirected)?, None))
    }
}

/// Where the NICs have been. If they were nowhere: the subnets of their reservations, or else all that serve anybody.
fn links<'a>(state: &'a State, macs: &[Mac], machine: Option<&'a Machine>) -> Vec<NicInSubnet<'a>> {
    let subnet_of = |address: Ipv4Addr| state.subnet_with(&[address], address);
    let last_address = |mac: Mac| {
        let mut external = machine
            .into_iter()
            .flat_map(|machine| state.external_leases(machine));
        let external = external.find(|lease| lease.mac == mac);
        let own = state.leases_of(&ClientKey::Mac(mac));
        let own = own
            .map(|record| &record.object)
            .chain(state.identified_lease(mac));
        let own = own.max_by_key(|lease| lease.bound_at);
        external
            .map(|lease| lease.address)
            .or(own.map(|lease| lease.address))
    };
    let mut links: Vec<NicInSubnet<'a>> = macs
        .iter()
        .filter_map(|mac| Some((*mac, subnet_of(last_address(*mac)?)?)))
        .collect();
    let has_ipv6 = machine.is_some_and(|machine| boot_address6(state, machine).is_some());
    if links.is_empty() && !has_ipv6 {
        let of_macs = macs.iter().filter_map(|mac| state.reserved_for_mac(*mac));
        let reserved = machine
            .into_iter()
            .flat_map(|machine| state.kept_for(machine));
        let reserved: BTreeSet<Ipv4Addr> = reserved.chain(of_macs).collect();
        let may_be_there = |subnet: &&Subnet| match reserved.len() {
            0 => matches!(subnet.mode, SubnetMode::Full | SubnetMode::Proxy),
            _ => reserved.iter().any(|address| subnet.cidr.contains(address)),
        };
        let subnets: Vec<&Subnet> = state.all::<Subnet>().filter(may_be_there).collect();
        // The first NIC is tried in all subnets before the limit is reached.
        let all = macs
            .iter()
            .flat_map(|mac| subnets.iter().map(move |subnet| (*mac, *subnet)));
        links.extend(all.take(LINKS_MAX));
    }
    links.retain(|(_, subnet)| subnet.mode != SubnetMode::Off);
    links.truncate(LINKS_MAX);
    links
}

/// The cases in which one setting keeps a machine away.
#[derive(Default)]
struct Cases {
    methods: BTreeSet<Method>,
    /// Positions in the list of links.
    links: BTreeSet<usize>,
    uefi_loader: Option<String>,
}

impl Cases {
    /// `if it boots by … in …, `, or nothing if the cases are all there are.
    fn condition(&self, arch: Arch, links: &[NicInSubnet<'_>]) -> String {
        let mut parts = Vec::new();
        if self.methods.len() < Method::all_of(arch).len() {
            let names: Vec<&str> = self.methods.iter().map(|method| method.name()).collect();
            parts.push(format!("by {}", names.join(" or ")));
        }
        if self.links.len() < links.len() {
            let own = self
                .links
                .iter()
                .filter_map(|position| links.get(*position));
            let names = own.map(|(mac, subnet)| format!("with {mac} in subnet `{}`", subnet.name));
            parts.push(names.take(NAMED_MAX).collect::<Vec<_>>().join(" or "));
        }
        if parts.is_empty() {
            return String::new();
        }
        format!("if it boots {}, ", parts.join(" "))
    }
}

/// A setting by which DHCP sends a machine to another boot server, or gives it no boot file.
#[derive(Clone, Debug)]
pub struct Redirect {
    cause: Setting,
    condition: String,
    machine: Option<String>,
    /// The file that UEFI PXE firmware is told to load, if this setting sends it away wherever the machine is.
    pub uefi_loader: Option<String>,
}

impl Redirect {
    /// The other server. None if the machine gets no boot file.
    pub fn server(&self) -> Option<&str> {
        Some(self.cause.value.as_str()).filter(|server| !server.is_empty())
    }

    /// The note, as far as the user may read it.
    pub fn note(&self, permissions: &Permissions) -> DhcpNote {
        let (code, effect) = match self.server() {
            Some(_) => (
                DhcpNoteCode::OtherBootServer,
                "sends it to another boot server",
            ),
            None => (DhcpNoteCode::NoBootFile, "gives it no boot file"),
        };
        let text = if visible::site(permissions) {
            format!("{}DHCP {effect}: {}", self.condition, self.details())
        } else {
            let may = if self.condition.is_empty() {
                ""
            } else {
                "in some cases, "
            };
            format!("{may}DHCP {effect}; {}", visible::HIDDEN_REASON)
        };
        DhcpNote {
            code,
            text,
            ..DhcpNote::default()
        }
    }

    fn details(&self) -> String {
        let Setting { field, owner, .. } = &self.cause;
        let says = self
            .server()
            .map_or_else(|| "is empty".to_owned(), |server| format!("names {server}"));
        let remedy = match &self.machine {
            Some(name) if !self.cause.is_of_machine => {
                format!("run `muster machines patch {name} -p 'next_server: muster'`")
            }
            _ => "remove that".to_owned(),
        };
        format!("{field} of {owner} {says}; to boot it from this cluster, {remedy}")
    }
}

/// The settings that keep a client with these NICs from booting from this cluster. With `bootenv`, as they will be once
/// its machine has that.
pub fn redirects(state: &State, macs: &[Mac], bootenv: Option<&str>) -> Vec<Redirect> {
    let machine = macs.first().and_then(|mac| state.machine_with_mac(*mac));
    let arch = state.arch_of(machine).unwrap_or_default();
    let links = links(state, macs, machine);
    let mut found: BTreeMap<Setting, Cases> = BTreeMap::new();
    for (position, &link) in links.iter().enumerate() {
        let trial = Trial {
            state,
            link,
            bootenv,
        };
        for &method in Method::all_of(arch) {
            let Some((cause, file)) = trial.cause(method, arch) else {
                continue;
            };
            let cases = found.entry(cause).or_default();
            cases.methods.insert(method);
            cases.links.insert(position);
            if method == Method::UefiPxe {
                cases.uefi_loader = file;
            }
        }
    }
    let redirects = found.into_iter().map(|(cause, cases)| Redirect {
        cause,
        condition: cases.condition(arch, &links),
        machine: machine.map(|machine| machine.name.clone()),
        uefi_loader: cases
            .uefi_loader
            .filter(|_| cases.links.len() == links.len()),
    });
    redirects.take(NAMED_MAX).collect()
}
