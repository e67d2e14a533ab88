//! Boot scripts: a pure function from a machine's task to the text for its loader.

mod build;
mod grub;
mod ipxe;
mod pxelinux;

use std::net::IpAddr;

use muster_raft::Placement;
use muster_render::kernel::{KernelLine, PXELINUX_LACKS_NAMED_INITRDS};
use muster_render::template::NodeView;
use muster_storage::model::{Loader, LocalBoot, Mac, Platform, Revision, Sha256};
use sha2::Digest as _;

use super::provenance::Provenance;
use build::FOR;

pub use muster_render::kernel::Language;

pub use build::Build;

/// How long a machine that has nothing to boot waits before it asks again, in seconds.
pub const HOLD_SECS: u32 = 10;

/// How long a machine waits after its boot failed or its node did not know enough, in seconds.
pub const RETRY_SECS: u32 = 3;

/// What the first lines of a script say: which machine it is for, and what it was made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heading {
    /// The machine's name, if one owns the MAC.
    pub machine: Option<String>,
    /// Hardware address, as known so far.
    pub mac: Option<Mac>,
    /// Where the request came from.
    pub address: IpAddr,
    /// Name of the node that answers.
    pub node: String,
    /// Which rule chose what is booted.
    pub rule: String,
    /// The objects that it was made from; absent if there is neither a machine nor a bootenv.
    pub provenance: Option<Provenance>,
    /// Revision of the state that was read.
    pub revision: Revision,
    /// Whether a quorum confirmed that this revision was the latest.
    pub confirmed: bool,
    /// The directory in which the loader asked for its configuration, with a slash at its end; empty at
    /// the top.
    pub directory: String,
    /// Other builds of iPXE that are loaded first.
    pub chained_ipxe: Vec<ChainedIpxe>,
    /// The builds of the loader that can start the kernel. This is known only for a medium.
    pub fitting: Option<&'static [Build]>,
}

impl Heading {
    /// Whether the loader has asked by IPv6.
    fn is_ipv6(&self) -> bool {
        self.address.to_canonical().is_ipv6()
    }

    /// Whether the loader has named its build. Then it does so again when it asks again.
    fn names_build(&self) -> bool {
        self.directory.starts_with(FOR)
    }
}

/// A build of iPXE that another one loads before it boots anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainedIpxe {
    /// The platform of the iPXE that loads it.
    pub platform: Platform,
    /// What it loads.
    pub loader: Loader,
    /// Where it is, if it is an artifact.
    pub places: Places,
}

/// What the loader is to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// Send its MAC, and read the machine's script.
    Identify,
    /// Boot the local disk.
    Local(LocalBoot),
    /// Show a text, wait, ask again.
    Hold {
        /// The problem and its remedy.
        lines: Vec<String>,
        /// How long to wait.
        wait_secs: u32,
    },
    /// The same, but ask for an address first: the present one does not belong to the machine.
    Readdress {
        /// The problem.
        lines: Vec<String>,
    },
    /// Boot a kernel.
    Kernel {
        /// The kernel.
        kernel: File,
        /// Initial RAM disks, in load order.
        initrds: Vec<File>,
        /// Files that the loader adds to them.
        named_initrds: Vec<NamedFile>,
        /// The command line for each node, in the order of the nodes: it may contain the node's
        /// address.
        args: Vec<KernelLine>,
    },
}

/// An artifact or a file of a medium, pinned to its bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Path below `/artifacts/`, or `/media/NAME/PATH`.
    pub path: String,
    /// Digest of the artifact that has the bytes.
    pub sha256: Sha256,
    /// Which nodes have it.
    pub places: Places,
}

impl File {
    /// The nodes that the script names for this file, with their positions.
    fn servers<'n>(&self, nodes: &'n [NodeView]) -> Vec<(usize, &'n NodeView)> {
        self.places.servers(nodes)
    }
}

/// A file that the loader wraps in a cpio archive, so that the kernel unpacks it into the initramfs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedFile {
    /// Its name in the initramfs.
    pub name: String,
    /// Where nodes serve it: a path without the first slash, with its query.
    pub location: String,
    /// Which nodes have it.
    pub places: Places,
}

/// Which nodes have a file, and which do not. Nothing is known yet about the others, for example
/// when this node has just started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Places {
    /// Names of those that are known to hold it.
    pub holders: Vec<String>,
    /// Names of those that are known to lack it.
    pub lacking: Vec<String>,
}

impl Places {
    /// The places of a blob, as far as this node knows them.
    pub fn of(placement: &Placement, sha256: &Sha256) -> Self {
        let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
        Self {
            holders: owned(placement.holders(sha256)),
            lacking: owned(placement.missing(sha256)),
        }
    }

    /// The node to fetch it from when it is the turn of the node at `position`: that one, or the next
    /// one that may have the file.
    fn server<'n>(&self, nodes: &'n [NodeView], position: usize) -> Option<&'n NodeView> {
        let mut servers = self.servers(nodes);
        servers.sort_by_key(|(at, _)| *at);
        let next = servers.iter().find(|(at, _)| *at >= position);
        next.or(servers.first()).map(|(_, node)| *node)
    }

    /// The nodes that the script names, with their positions: first those that have the file, then
    /// those that may have it. If all are known to lack it, the script names all.
    fn servers<'n>(&self, nodes: &'n [NodeView]) -> Vec<(usize, &'n NodeView)> {
        let may = |node: &NodeView| !self.lacking.contains(&node.name);
        let some = nodes.iter().any(may);
        let named = nodes.iter().enumerate();
        let mut named: Vec<_> = named.filter(|(_, node)| !some || may(node)).collect();
        named.sort_by_key(|(_, node)| !self.holders.contains(&node.name));
        named
    }
}

/// Puts nodes into an order that differs from machine to machine. So the machines of a dead node spread over all others.
pub fn order(nodes: &mut [NodeView], mac: Option<Mac>) {
    let mac = mac.map_or([0; 6], |mac| mac.0);
    nodes.sort_by_cached_key(|node| {
        sha2::Sha256::new()
            .chain_update(mac)
            .chain_update(&node.name)
            .finalize()
    });
}

/// A MAC as it stands in the names of files.
pub fn dashed(mac: Mac) -> String {
    mac.to_string().replace(':', "-")
}

/// The text in the language of the loader. If the loader cannot pass the kernel its arguments, the text
/// makes the machine wait and says why.
pub fn render(language: Language, heading: &Heading, task: &Task, nodes: &[NodeView]) -> String {
    let held = problem(language, task, nodes).map(|problem| Task::Hold {
        lines: vec![problem],
        wait_secs: HOLD_SECS,
    });
    let task = held.as_ref().unwrap_or(task);
    match language {
        Language::Ipxe => ipxe::text(heading, task, nodes),
        Language::Pxelinux => pxelinux::text(heading, task, nodes),
        Language::Grub => grub::text(heading, task, nodes),
    }
}

/// Why a loader cannot hand over a kernel's arguments.
fn problem(language: Language, task: &Task, nodes: &[NodeView]) -> Option<String> {
    let Task::Kernel {
        kernel,
        initrds,
        named_initrds,
        args,
    } = task
    else {
        return None;
    };
    if language == Language::Pxelinux && !named_initrds.is_empty() {
        return Some(PXELINUX_LACKS_NAMED_INITRDS.to_owned());
    }
    let mut lines = args.iter().zip(nodes);
    lines.find_map(|(line, node)| {
        let kernel = names(language, node, std::slice::from_ref(kernel)).concat();
        let initrds = match language {
            Language::Ipxe if !named_initrds.is_empty() => vec![ipxe::ALL_INITRDS.to_owned()],
            Language::Ipxe | Language::Pxelinux | Language::Grub => names(language, node, initrds),
        };
        line.problem(language, &kernel, &initrds)
    })
}

/// The names by which a loader fetches these files from a node.
fn names(language: Language, node: &NodeView, files: &[File]) -> Vec<String> {
    let files = files.iter().map(|file| (file.path.as_str(), file.sha256));
    language.names(node.address, &files.collect::<Vec<_>>())
}

/// The first lines of the text, as comments that all three languages understand.
fn about(heading: &Heading) -> String {
    let confirmed = if heading.confirmed {
        "confirmed by a quorum"
    } else {
        "not confirmed by a quorum"
    };
    let made_of = heading.provenance.as_ref();
    let made_of = made_of.map(|it| format!("# made of {}\n", plain(&it.to_string())));
    format!(
        "# muster: revision {}, {confirmed}, by node {}\n# {}\n{}",
        heading.revision,
        heading.node,
        plain(&heading.rule),
        made_of.unwrap_or_default()
    )
}

/// What is shown on a machine that waits.
fn waiting(heading: &Heading) -> String {
    let mac = heading.mac.map(|mac| mac.to_string()).unwrap_or_default();
    format!(
        "{} waits. MAC {mac}, address {}, node {}",
        named(heading),
        heading.address,
        heading.node
    )
}

fn named(heading: &Heading) -> &str {
    heading.machine.as_deref().unwrap_or("this machine")
}

/// Text that iPXE shows unchanged: one line of printable ASCII without characters that mean
/// something to iPXE.
fn plain(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for (position, word) in text.split_whitespace().enumerate() {
        let word = match word {
            "||" | "&&" | ";" => "/",
            word => word.strip_prefix('#').unwrap_or(word),
        };
        if position > 0 {
            line.push(' ');
        }
        line.extend(word.chars().map(|character| match character {
            '$' | '\\' => '/',
            ' '..='~' => character,
            _ => '?',
        }));
    }
    line
}

#[cfg(test)]
mod tests;
