//! `muster import`: turns the configuration of another server into site files and a report. It asks no cluster.

mod netbox;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;
use ipnet::Ipv4Net;
use muster_import::{Finding, FindingKind, ImportOutput, ImportSource, Imported, MigrationOptions};
use serde_json::json;

use crate::{CliError, Printer, runtime};
use netbox::NetBoxOptions;

/// How many errors the command itself shows.
const SHOWN_MAX: usize = 10;

/// What `import` takes.
#[derive(Clone, Debug, Args)]
pub struct ImportOptions {
    /// The kind of server.
    source: ImportSource,
    /// Its files or directories. With cobbler, maas and foreman, also name the dhcpd.conf that it uses. With netbox,
    /// its URL.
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
    #[command(flatten)]
    netbox: NetBoxOptions,
}

impl ImportOptions {
    fn read_files(&self) -> Result<Imported, CliError> {
        if self.netbox != NetBoxOptions::default() {
            return Err(CliError::Usage(
                "--site, --tag, --role, --range-role, --mode, --allow-empty and --netbox-… are only for `muster import netbox`"
                    .to_owned(),
            ));
        }
        Ok(muster_import::import(&MigrationOptions {
            source: self.source,
            paths: self.paths.clone(),
            root: self.root.clone(),
            server: self.server.clone(),
            rendered: self.rendered.clone(),
            per_subnet: self.per_subnet,
            offline: self.offline,
        })?)
    }

    fn read_netbox(&self) -> Result<Imported, CliError> {
        let flags_for_files = [
            ("--root", self.root.is_some()),
            ("--server", !self.server.is_empty()),
            ("--secrets", self.secrets.is_some()),
            ("--rendered", self.rendered.is_some()),
            ("--per-subnet", self.per_subnet),
            ("--offline", self.offline),
        ];
        if let Some((flag, _)) = flags_for_files.iter().find(|(_, is_given)| *is_given) {
            return Err(CliError::Usage(format!(
                "{flag} is for the files of other servers, not for NetBox; leave it out"
            )));
        }
        let [url] = self.paths.as_slice() else {
            return Err(CliError::Usage(
                "give one URL of NetBox; for several sites or tags, repeat --site or --tag"
                    .to_owned(),
            ));
        };
        runtime()?.block_on(crate::progress::during(
            self.netbox.import(&url.to_string_lossy(), &self.out),
        ))
    }
}

fn server(text: &str) -> Result<Ipv4Net, &'static str> {
    let network = text.trim().parse::<Ipv4Net>().ok();
    let network = network.filter(|it| it.prefix_len() > 30 || it.addr() != it.network());
    network.ok_or(
        "write the server's own address with its prefix, as `ip address` shows it: 10.77.0.1/24",
    )
}

impl From<muster_import::ImportError> for CliError {
    fn from(error: muster_import::ImportError) -> Self {
        match error {
            muster_import::ImportError::Usage(problem) => Self::Usage(problem),
            muster_import::ImportError::File(error) => error.into(),
            muster_import::ImportError::Failed(problem) => Self::Failed(problem),
        }
    }
}

pub fn run(printer: Printer, flags: &ImportOptions) -> Result<(), CliError> {
    let imported = if flags.source == ImportSource::Netbox {
        flags.read_netbox()?
    } else {
        flags.read_files()?
    };
    let written = imported.write(&flags.out, flags.secrets.as_deref())?;
    let findings = &imported.findings;
    if printer.for_programs() {
        return printer.object(&json!({
            "objects": written.counts,
            "report": written.report,
            "secrets": written.secrets,
            "notes": findings,
        }));
    }
    let errors = findings
        .iter()
        .filter(|it| it.kind == FindingKind::SourceError);
    for error in errors.take(SHOWN_MAX) {
        eprintln!("muster: warning: {error}");
    }
    printer.text(&summary(&flags.out, &written, findings))
}

/// What was written, how many findings of each kind there are, and what to do next.
fn summary(dir: &Path, written: &ImportOutput, findings: &[Finding]) -> String {
    let mut counts = BTreeMap::<FindingKind, usize>::new();
    for finding in findings {
        *counts.entry(finding.kind).or_default() += 1;
    }
    let mut text = format!(
        "Wrote {} ({}). Read {}:\n",
        dir.display(),
        written.summary,
        written.report.display()
    );
    for (kind, count) in counts {
        let _ = writeln!(text, "  {}: {count}", kind.title());
    }
    format!("{text}\n{}", written.next_steps)
}
