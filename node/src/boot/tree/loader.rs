//! Serves the files that loaders and firmware fetch by built-in names.

use std::io;
use std::net::IpAddr;

use muster_input::options;
use muster_raft::Placement;
use muster_render::template;
use muster_storage::State;
use muster_storage::model::{LocalBoot, Mac, Platform};
use muster_storage::state::{BootClient, BootSubnet, BootTarget};

use super::super::loaders;
use super::super::names::{self, Config, Who};
use super::plan::UNKNOWN;
use super::{CONFIRM, Content, Problem, Requester, ResponseSource, Tree, leased_to};
use crate::boot::script::{self, ChainedIpxe, Heading, Language, Places, Task};
use crate::spans::Protocol;

/// The media types by which UEFI recognises a file (UEFI 2.10 §24.7.3.1). Without one of them, it accepts only names
/// that end in `.efi`, `.iso` or `.img`.
const EFI: &str = "application/efi";
const EFI_CD: &str = "application/vnd.efi-iso";
const EFI_DISK: &str = "application/vnd.efi-img";
const OCTETS: &str = "application/octet-stream";

pub(super) fn media_type(path: &str) -> &'static str {
    // Debian adds this suffix to signed files.
    let path = path.strip_suffix(".signed").unwrap_or(path);
    match path.rsplit_once('.') {
        Some((_, "efi" | "EFI")) => EFI,
        Some((_, "iso")) => EFI_CD,
        Some((_, "img")) => EFI_DISK,
        _ => OCTETS,
    }
}

impl Tree {
    /// The script that iPXE runs before it has opened a NIC. It only opens one and reads
    /// the machine's script, because that may depend on the address that iPXE gets.
    ///
    /// If DHCP tells iPXE to load something else, there is no such script. Then iPXE does what DHCP
    /// says.
    pub(super) fn autoexec(&self, mac: Option<Mac>, client: Requester) -> Result<Content, Problem> {
        let is_sent_elsewhere = |state: &State| {
            let mac = mac.or_else(|| leased_to(state, client.address));
            sends_ipxe_elsewhere(state, mac, client.address)
        };
        if self.cluster.read(is_sent_elsewhere) {
            let problem = "there is no such script here: DHCP tells iPXE what to load";
            return Err(Problem::NotFound(problem.to_owned()));
        }
        let (node, mut nodes) = template::nodes_for(&self.cluster, Some(client.address));
        let heading = self.cluster.read(|state| {
            let mac = mac.or_else(|| leased_to(state, client.address));
            let plan = mac.map(|mac| {
                state.boot_plan_in(&BootClient { mac }, state.boot_subnet(client.address))
            });
            let machine = plan.as_ref().and_then(|plan| plan.machine);
            Heading {
                machine: machine.map(|machine| machine.name.clone()),
                mac,
                address: client.address,
                node: node.name,
                rule: plan.map_or_else(|| UNKNOWN.to_owned(), |plan| plan.rule),
                provenance: None,
                revision: state.revision(),
                confirmed: false,
                directory: String::new(),
                chained_ipxe: Vec::new(),
                fitting: None,
            }
        });
        script::order(nodes.get_mut(1..).unwrap_or_default(), heading.mac);
        let task = Task::Identify;
        let text = script::render(Language::Ipxe, &heading, &task, &nodes);
        Ok(Content::of_text(text))
    }

    /// The configuration that a loader asks for. A loader tries several names, and goes on at once if
    /// there is nothing at one of them.
    pub(super) async fn config(
        &self,
        config: &Config,
        client: Requester,
    ) -> Result<Content, Problem> {
        self.hear_of_lease(client.address).await;
        let mac = match config.who {
            Who::Mac(mac) => Some(mac),
            Who::Sender => None,
            Who::Uuid(uuid) => self.cluster.read(|state| {
                let machine = |uuid| state.machine_with_uuid(uuid);
                let machine = machine(uuid).or_else(|| machine(names::swapped(uuid)));
                let nics = &machine?.macs;
                let asking = leased_to(state, client.address).filter(|mac| nics.contains(mac));
                asking.or(nics.first().copied())
            }),
            Who::Address(address) => self.cluster.read(|state| leased_to(state, address.into())),
        };
        match (mac, config.who) {
            (None, Who::Uuid(_) | Who::Address(_)) => Err(Problem::NotFound(
                "no machine has this UUID or address".to_owned(),
            )),
            _ => {
                let directory = &config.directory;
                Ok(self.script(config.language, directory, mac, client).await)
            }
        }
    }

    /// A loader, or a file that a loader asks for by a built-in name. Most of those files never
    /// exist, so this node does not ask others about them.
    pub(super) async fn loader(&self, name: &str, client: Requester) -> Result<Content, Problem> {
        if let Some(machine) = self.refuses_loaders(client).await {
            return Err(Problem::NotFound(format!("{machine} boots its local disk")));
        }
        let signed = self.cluster.read(|state| {
            let (medium, path) = state.signed_file(name)?;
            Some((medium.name.clone(), path.to_owned()))
        });
        if let Some((medium, path)) = signed {
            let content = self.medium(&medium, &path, None).await?;
            return Ok(Content {
                media: EFI,
                ..content
            });
        }
        let mut problem = Problem::NotFound(format!("there is no loader `{name}`"));
        let mut content = None;
        // If iPXE chains a build with fewer drivers and gets a different one, that one does not recognise itself, and
        // chains again in a loop.
        let is_ipxe = client.visit.protocol == Protocol::Http && !client.uefi_http;
        let has_more_drivers =
            |other: &&str| name.contains("snponly") && !other.contains("snponly");
        for name in loaders::names(name).filter(|other| !(is_ipxe && has_more_drivers(other))) {
            let found = match name.contains('/') && name != loaders::RHEL_ARM64 {
                true => Ok(None),
                false => self.loader_file(name).await,
            };
            // If the loader directory cannot be read, an artifact may still have this name.
            let file = found.unwrap_or_else(|error| {
                problem = Problem::Disk(error);
                None
            });
            content = file.or_else(|| self.known_artifact(name, None));
            if content.is_some() {
                break;
            }
        }
        let content = content.ok_or(problem)?;
        let media = match media_type(name) {
            // The name does not say what it is, but the firmware was told to boot this file.
            OCTETS if client.uefi_http => EFI,
            media => media,
        };
        Ok(Content { media, ..content })
    }

    /// The machine that asks, if it should boot its disk, and its firmware does so when it finds no
    /// loader. This needs a quorum. Without one the machine gets the loader, and that asks again
    /// what to do.
    async fn refuses_loaders(&self, client: Requester) -> Option<String> {
        let refuses = |state: &State| {
            let mac = leased_to(state, client.address)?;
            let plan = state.boot_plan_in(&BootClient { mac }, state.boot_subnet(client.address));
            let refuses = match state.local_boot(plan.machine) {
                LocalBoot::Refuse => true,
                LocalBoot::Auto => client.uefi_http,
                LocalBoot::Exit | LocalBoot::Sanboot => false,
            };
            let name = || plan.machine.map_or(mac.to_string(), |it| it.name.clone());
            (refuses && plan.target == BootTarget::Local).then(name)
        };
        self.hear_of_lease(client.address).await;
        self.cluster.read(refuses)?;
        match self.confirm(CONFIRM).await {
            true => self.cluster.read(refuses),
            false => None,
        }
    }

    async fn loader_file(&self, name: &str) -> io::Result<Option<Content>> {
        let path = self.loader_dir.join(name);
        let metadata = match tokio::fs::metadata(&path).await {
            Ok(metadata) if metadata.is_file() => metadata,
            Ok(_) => return Ok(None),
            Err(error) => {
                return match error.kind() {
                    io::ErrorKind::NotFound
                    | io::ErrorKind::NotADirectory
                    | io::ErrorKind::InvalidFilename => Ok(None),
                    _ => Err(error),
                };
            }
        };
        Ok(Some(Content {
            length: metadata.len(),
            etag: self.tags.of(&path, &metadata).await?,
            media: OCTETS,
            source: ResponseSource::File(path),
            fact: None,
            provenance: None,
        }))
    }
}

/// All kinds of iPXE that ask by DHCP what to load.
const IPXE: [Platform; 4] = [
    Platform::IpxeBios,
    Platform::IpxeX64,
    Platform::IpxeIa32,
    Platform::IpxeArm64,
];

/// The subnet of a client that has its address from this cluster.
fn subnet_of_holder(state: &State, address: IpAddr) -> Option<BootSubnet<'_>> {
    match address.to_canonical() {
        IpAddr::V4(address) => state.subnet_of_holder(address).map(Into::into),
        IpAddr::V6(address) => state.served_subnet6(address).map(Into::into),
    }
}

/// Whether the machine or its subnet tells iPXE to load something other than Muster's script.
fn sends_ipxe_elsewhere(state: &State, mac: Option<Mac>, address: IpAddr) -> bool {
    let by_loader = subnet_of_holder(state, address).is_some_and(|subnet| {
        let mut loaders = IPXE.iter().filter_map(|it| state.loader(mac, subnet, *it));
        loaders.any(|loader| !loader.restarts_ipxe())
    });
    // Only DHCPv4 has options that name a boot file.
    let IpAddr::V4(address) = address.to_canonical() else {
        return by_loader;
    };
    let machine = mac.and_then(|mac| state.machine_with_mac(mac));
    let subnet = state.subnet_of_holder(address);
    by_loader
        || machine.is_some_and(|machine| options::machine_names_boot_file(state, machine))
        || !machine.is_some_and(|it| it.boots_from_muster())
            && subnet.is_some_and(|it| options::subnet_names_boot_file(state, it))
}

/// The builds of iPXE that were chosen for the client, its subnet or all machines. The iPXE of a client loads the
/// one for its platform before it boots anything.
pub(super) fn chained_ipxe(
    state: &State,
    placement: &Placement,
    mac: Option<Mac>,
    address: IpAddr,
) -> Vec<ChainedIpxe> {
    let Some(subnet) = subnet_of_holder(state, address) else {
        return Vec::new();
    };
    IPXE.into_iter()
        .filter_map(|platform| {
            let loader = state.loader(mac, subnet, platform)?;
            loader.ipxe_chips()?;
            let artifact = state.artifact(loader.as_str());
            let places = artifact.map(|artifact| Places::of(placement, &artifact.sha256));
            Some(ChainedIpxe {
                platform,
                loader: loader.clone(),
                places: places.unwrap_or_default(),
            })
        })
        .collect()
}
