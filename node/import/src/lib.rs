//! Turns the configuration of another server into the objects of a site and a report. It asks no cluster.
//!
//! Each source has a module. It reads files, enters each statement into the report's ledger, and gives what it can
//! translate to the site. All that is about DHCP goes through `dhcp`, which knows how Muster says it. A statement that
//! has not reached an object by the end is reported as left out.
//!
//! NetBox is no DHCP server and has no files. Its module gets the lists that the command line has read from its API.

mod cobbler;
mod dhcp;
mod dns_updates;
mod dnsmasq;
mod drp;
mod files;
mod foreman;
mod isc;
mod kea;
pub mod lease_files;
mod lookup;
mod maas;
mod machines;
pub mod netbox;
mod output;
mod record;
mod report;
mod site;
mod sizes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use ipnet::Ipv4Net;
use muster_model::{Object, SubnetMode};

use dhcp::Dhcp;
use files::Files;
use lookup::Lookup;
pub use output::ImportOutput;
pub use report::{Field, Finding, FindingKind};
use report::{MigrationReport, SourcePlace};
use site::ImportedSite;

/// Why nothing is imported.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The options or the files are wrong.
    #[error("{0}")]
    Usage(String),
    /// A file cannot be read.
    #[error(transparent)]
    File(#[from] muster_input::file::InputFileError),
    /// The result cannot be written.
    #[error("{0}")]
    Failed(String),
}

/// The server that a site moves away from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ImportSource {
    /// ISC dhcpd: dhcpd.conf, and dhcpd.leases if it has hosts.
    Isc,
    /// Kea: kea-dhcp4.conf.
    Kea,
    /// dnsmasq: dnsmasq.conf.
    Dnsmasq,
    /// Cobbler 2.8 or 3: /var/lib/cobbler.
    Cobbler,
    /// Digital Rebar: lists from drpcli, or bundles.
    Drp,
    /// MAAS: the JSON of its command line.
    Maas,
    /// Foreman: the JSON of its API.
    Foreman,
    /// NetBox: its URL.
    Netbox,
}

impl ImportSource {
    /// As on the command line.
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// What to import, and how.
#[derive(Clone, Debug)]
pub struct MigrationOptions {
    /// The kind of server.
    pub source: ImportSource,
    /// Its files or directories.
    pub paths: Vec<PathBuf>,
    /// A copy of the old server's `/`, below which absolute paths are looked for.
    pub root: Option<PathBuf>,
    /// The old server's addresses, each with the prefix of its network.
    pub server: Vec<Ipv4Net>,
    /// A directory with Cobbler's output, for templates that cannot be translated.
    pub rendered: Option<PathBuf>,
    /// Whether what holds for the whole server goes into each subnet, not into the settings.
    pub per_subnet: bool,
    /// Whether host names are looked up only in `/etc/hosts`.
    pub offline: bool,
}

impl MigrationOptions {
    /// For these files, and otherwise as the command without flags.
    pub fn new(source: ImportSource, paths: Vec<PathBuf>) -> Self {
        Self {
            source,
            paths,
            root: None,
            server: Vec::new(),
            rendered: None,
            per_subnet: false,
            offline: false,
        }
    }

    /// Where an absolute path is in the copy of the old server, if it is there.
    fn below_root(&self, path: &Path) -> Option<PathBuf> {
        let below = self.root.as_ref()?.join(path.strip_prefix("/").ok()?);
        below.exists().then_some(below)
    }
}

/// What the files of another server have become.
#[derive(Debug)]
pub struct Imported {
    /// The objects, with their secrets in clear. All subnets are off.
    pub objects: Vec<Object>,
    /// The subnets that the old server served, with the mode that they get at the switch.
    pub modes: BTreeMap<String, SubnetMode>,
    /// All that people must know, in the order of the report.
    pub findings: Vec<Finding>,
    source: ImportSource,
    /// The names of the files that were read.
    read: Vec<String>,
    /// The params whose values are secrets.
    secure: BTreeSet<String>,
}

impl Imported {
    /// The objects as they are after the switch.
    pub fn switched_on(&self) -> Vec<Object> {
        let mut objects = self.objects.clone();
        for object in &mut objects {
            if let Object::Subnet(subnet) = object
                && let Some(mode) = self.modes.get(&subnet.name)
            {
                subnet.mode = *mode;
            }
        }
        objects
    }

    /// The findings as Markdown.
    pub fn report(&self) -> String {
        report::markdown(&self.findings)
    }
}

/// An import that is under way.
struct Import<'a> {
    options: &'a MigrationOptions,
    files: Files,
    lookup: Lookup,
    dhcp: Dhcp,
    dns_updates: dns_updates::DnsUpdates,
    site: ImportedSite,
    report: MigrationReport,
}

/// Reads the files of another server. It writes nothing.
pub fn import(options: &MigrationOptions) -> Result<Imported, ImportError> {
    let find = |path: &PathBuf| options.below_root(path).unwrap_or_else(|| path.clone());
    let options = &MigrationOptions {
        paths: options.paths.iter().map(find).collect(),
        ..options.clone()
    };
    let files = Files::new(options.root.clone())?;
    let mut import = Import {
        options,
        lookup: Lookup::new(files.rooted("/etc/hosts"), options.offline)?,
        files,
        dhcp: Dhcp::default(),
        dns_updates: dns_updates::DnsUpdates::default(),
        site: ImportedSite::new(options.source.name()),
        report: MigrationReport::default(),
    };
    match options.source {
        ImportSource::Isc => isc::read(&mut import, &options.paths),
        ImportSource::Kea => kea::read(&mut import),
        ImportSource::Dnsmasq => dnsmasq::read(&mut import),
        ImportSource::Cobbler => cobbler::read(&mut import),
        ImportSource::Drp => drp::read(&mut import),
        ImportSource::Maas => maas::read(&mut import),
        ImportSource::Foreman => foreman::read(&mut import),
        ImportSource::Netbox => Err(ImportError::Usage(
            "NetBox has no files to import; give its URL".to_owned(),
        )),
    }?;
    Ok(import.finish())
}

impl Import<'_> {
    fn finish(mut self) -> Imported {
        let per_subnet = self.options.per_subnet || self.dhcp.subnets.len() == 1;
        self.dns_updates.take_domains_from(&self.dhcp);
        for host in &self.dhcp.hosts {
            self.dns_updates.report_lost_name(host, &mut self.report);
        }
        self.dhcp
            .write(per_subnet, &mut self.site, &mut self.report);
        let own_address = self.options.server.first().map(|own| own.addr().into());
        self.dns_updates
            .write(own_address, &mut self.site, &mut self.report);
        let read: Vec<String> = self.files.names().iter().map(ToString::to_string).collect();
        let secure = self.site.secure_params().clone();
        let modes = std::mem::take(&mut self.site.modes);
        let objects = self.site.finish();
        let whole = SourcePlace::new(read.first().map_or("", String::as_str), 1);
        sizes::report_too_large(&objects, &whole, &mut self.report);
        if self.options.per_subnet {
            sizes::report_repeated_macs(&objects, &whole, &mut self.report);
        }
        Imported {
            source: self.options.source,
            read,
            findings: self.report.finish(),
            secure,
            modes,
            objects,
        }
    }
}
