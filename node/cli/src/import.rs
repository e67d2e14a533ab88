//! `muster import`: turns the configuration of another server into site files and a report. It asks no cluster.
//!
//! Each source has a module. It reads [`files`], and says what it finds to the [`Site`] and the [`Report`]. All that is
//! about DHCP goes through [`dhcp`], which knows how Muster says it.

mod cobbler;
mod dhcp;
mod dnsmasq;
mod drp;
mod files;
mod foreman;
mod isc;
mod kea;
mod lookup;
mod maas;
mod machines;
mod output;
mod record;
mod report;
mod site;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use ipnet::Ipv4Net;

use crate::{Error, Printer};
use dhcp::Dhcp;
use files::Files;
use lookup::Lookup;
use report::Report;
use site::Site;

/// What `import` takes.
#[derive(Clone, Debug, Args)]
pub struct ImportOptions {
    /// The kind of server.
    source: Source,
    /// Its files or directories. With cobbler, maas and foreman, also name the dhcpd.conf that it uses.
    #[arg(value_name = "PATH", required = true)]
    paths: Vec<PathBuf>,
    /// Write the site files and the report into this directory.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Look for absolute paths below this directory, which is a copy of the old server's /.
    #[arg(long, value_name = "DIR")]
    root: Option<PathBuf>,
    /// The old server's address with its prefix, as in 10.77.0.1/24. Repeat it for each of its networks.
    #[arg(long, value_name = "ADDRESS/PREFIX", value_delimiter = ',', value_parser = server)]
    server: Vec<Ipv4Net>,
    /// Write passwords and hashes to this file [default: DIR.secrets.yaml].
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// For templates that cannot be translated, take Cobbler's output from this directory: a file for each system.
    #[arg(long, value_name = "DIR")]
    rendered: Option<PathBuf>,
    /// Write options and classes of the whole server into each subnet, not into the settings of the cluster.
    #[arg(long)]
    per_subnet: bool,
    /// Look up host names only in /etc/hosts, not by DNS.
    #[arg(long)]
    offline: bool,
}

fn server(text: &str) -> Result<Ipv4Net, &'static str> {
    let network = text.trim().parse::<Ipv4Net>().ok();
    let network = network.filter(|it| it.prefix_len() > 30 || it.addr() != it.network());
    network.ok_or(
        "write the server's own address with its prefix, as `ip address` shows it: 10.77.0.1/24",
    )
}

/// The server that a site moves away from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Source {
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
}

/// An import that is under way.
struct Import<'a> {
    options: &'a ImportOptions,
    files: Files,
    lookup: Lookup,
    dhcp: Dhcp,
    site: Site,
    report: Report,
}

impl<'a> Import<'a> {
    fn read(options: &'a ImportOptions) -> Result<Self, Error> {
        let files = Files::new(options.root.clone())?;
        let mut import = Self {
            options,
            lookup: Lookup::new(files.rooted("/etc/hosts"), options.offline),
            files,
            dhcp: Dhcp::default(),
            site: Site::new(options.source.name()),
            report: Report::default(),
        };
        match options.source {
            Source::Isc => isc::read(&mut import, &options.paths),
            Source::Kea => kea::read(&mut import),
            Source::Dnsmasq => dnsmasq::read(&mut import),
            Source::Cobbler => cobbler::read(&mut import),
            Source::Drp => drp::read(&mut import),
            Source::Maas => maas::read(&mut import),
            Source::Foreman => foreman::read(&mut import),
        }?;
        let dhcp = std::mem::take(&mut import.dhcp);
        let per_subnet = options.per_subnet || dhcp.subnets.len() == 1;
        dhcp.write(per_subnet, &mut import.site, &mut import.report);
        Ok(import)
    }
}

impl Source {
    /// As on the command line.
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

pub fn run(printer: Printer, options: &ImportOptions) -> Result<(), Error> {
    let mut options = options.clone();
    for path in &mut options.paths {
        let below = options.root.as_ref().zip(path.strip_prefix("/").ok());
        if let Some(below) = below
            .map(|(root, it)| root.join(it))
            .filter(|it| it.exists())
        {
            *path = below;
        }
    }
    let Import {
        site,
        report,
        files,
        ..
    } = Import::read(&options)?;
    output::write(printer, &options, site, &report, &files.names())
}
