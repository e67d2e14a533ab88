//! The files of the system that dnsmasq reads too: `/etc/hosts`, `/etc/ethers` and `/etc/resolv.conf`.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use super::lines::{DnsmasqLine, Lines};
use crate::dhcp::values::Item;
use crate::files::{self, Text};
use crate::report::SourcePlace;
use crate::{Import, ImportError, lookup};

/// An entry of a hosts file.
pub struct HostsEntry {
    /// It is not in the ledger yet.
    pub place: SourcePlace,
    pub address: IpAddr,
    pub names: Vec<String>,
}

/// The entries of all hosts files.
pub fn hosts(
    import: &mut Import<'_>,
    lines: &mut Lines,
    start: &SourcePlace,
) -> Result<Vec<HostsEntry>, ImportError> {
    let mut texts = Vec::new();
    if lines.last_used("no-hosts", &mut import.report).is_none() {
        texts.extend(own_file(import, "/etc/hosts", start)?);
    }
    for line in lines.take(&["addn-hosts", "hostsdir"]) {
        let named = line.value();
        let report = &mut import.report;
        let Some(found) = import.files.find(&named, line.file(), &line.place, report) else {
            continue;
        };
        report.used(&line.place);
        for path in files::below(&found)? {
            texts.push(import.files.read(&path)?);
        }
    }
    Ok(texts.iter().flat_map(entries_in).collect())
}

fn entries_in(file: &Text) -> Vec<HostsEntry> {
    let mut entries = Vec::new();
    for (number, address, names) in lookup::hosts_in(&file.text) {
        if let Ok(address) = address.parse() {
            entries.push(HostsEntry {
                place: file.at(number),
                address,
                names: names.into_iter().map(str::to_owned).collect(),
            });
        }
    }
    entries
}

/// The entries of `/etc/ethers` as lines of `dhcp-host`, if dnsmasq reads that file.
pub fn ethers(import: &mut Import<'_>, lines: &mut Lines) -> Result<Vec<DnsmasqLine>, ImportError> {
    let Some(switch) = lines.last_used("read-ethers", &mut import.report) else {
        return Ok(Vec::new());
    };
    let Some(file) = own_file(import, "/etc/ethers", &switch.place)? else {
        return Ok(Vec::new());
    };
    let mut hosts = Vec::new();
    for (number, mac, others) in lookup::hosts_in(&file.text) {
        let words = std::iter::once(mac).chain(others);
        let fields = words.map(|word| Item::Word(word.to_owned())).collect();
        let line = DnsmasqLine::enter(file.at(number), "dhcp-host", fields, &mut import.report);
        hosts.push(line);
    }
    Ok(hosts)
}

/// The servers of `resolv.conf` that other hosts can ask too.
pub fn name_servers(
    import: &mut Import<'_>,
    lines: &mut Lines,
    start: &SourcePlace,
) -> Result<Vec<Ipv4Addr>, ImportError> {
    let named = lines.last_used("resolv-file", &mut import.report);
    if lines.last_used("no-resolv", &mut import.report).is_some() {
        return Ok(Vec::new());
    }
    let path = named.map_or_else(|| "/etc/resolv.conf".to_owned(), |line| line.value());
    let Some(file) = own_file(import, &path, start)? else {
        return Ok(Vec::new());
    };
    let mut servers = Vec::new();
    for (_, keyword, values) in lookup::hosts_in(&file.text) {
        if keyword == "nameserver" {
            servers.extend(values.first().and_then(|value| lookup::address(value)));
        }
    }
    servers.retain(|server| !server.is_loopback());
    Ok(servers)
}

/// A file that dnsmasq reads without being told. That of this host counts only if this is the old server.
fn own_file(
    import: &mut Import<'_>,
    path: &str,
    from: &SourcePlace,
) -> Result<Option<Text>, ImportError> {
    let options = import.options;
    let mut candidates = Vec::new();
    if options.root.is_some() || options.paths.iter().any(|it| it.starts_with("/etc")) {
        candidates.push(import.files.rooted(path));
    }
    let name = path.rsplit('/').next().unwrap_or(path);
    candidates.push(Path::new(&*from.file).with_file_name(name));
    match candidates.iter().find(|it| it.is_file()) {
        Some(found) => import.files.read(found).map(Some),
        None => {
            let text = "dnsmasq reads this file too, and it is not here. If it has entries, copy it and give --root.";
            import.report.check(from, path, text);
            Ok(None)
        }
    }
}
