//! Finds the addresses of host names that a source has where Muster needs addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::sync::mpsc;
use std::time::Duration;

use muster_input::file;

use super::files::FILE_MAX;
use super::report::{MigrationReport, SourcePlace};

/// How long DNS may take for a name. After so many time-outs it is not asked again.
const PATIENCE: Duration = Duration::from_secs(3);
const TIME_OUTS_MAX: u32 = 2;

/// Asks for each name only once: first `/etc/hosts`, then DNS.
pub struct Lookup {
    known: BTreeMap<String, Vec<Ipv4Addr>>,
    time_outs_left: u32,
}

impl Lookup {
    pub fn new(hosts: PathBuf, is_offline: bool) -> Result<Self, file::InputFileError> {
        let text = match file::text_within(&hosts, FILE_MAX) {
            // A copy of a server often lacks it.
            Err(file::InputFileError::Unreadable { .. }) => String::new(),
            other => other?,
        };
        let mut known = BTreeMap::<_, Vec<_>>::new();
        for (_, address, names) in hosts_in(&text) {
            let Some(address) = address.parse().ok().and_then(for_clients) else {
                continue;
            };
            for name in names {
                known
                    .entry(name.to_ascii_lowercase())
                    .or_default()
                    .push(address);
            }
        }
        Ok(Self {
            known,
            time_outs_left: if is_offline { 0 } else { TIME_OUTS_MAX },
        })
    }

    /// The addresses that a word stands for. If there are none, the report says so.
    pub fn addresses(
        &mut self,
        word: &str,
        place: &SourcePlace,
        report: &mut MigrationReport,
    ) -> Vec<Ipv4Addr> {
        if let Some(address) = address(word) {
            return vec![address];
        }
        let name = word.trim_end_matches('.').to_ascii_lowercase();
        if !muster_model::is_host_name(&name) || !name.contains(|c: char| c.is_ascii_alphabetic()) {
            let text = "This is neither an IPv4 address nor a host name, and is left out.";
            report.left_out(place, word, text);
            return Vec::new();
        }
        if !self.known.contains_key(&name) {
            let found = self.ask(name.clone());
            self.known.insert(name.clone(), found);
        }
        let found = self.known.get(&name).cloned().unwrap_or_default();
        if found.is_empty() {
            let text = "The name has no address here, so what needs it is left out. Import on a host that resolves it, or add it \
                        to etc/hosts below --root.";
            report.left_out(place, word, text);
        } else {
            let all = Vec::from_iter(found.iter().map(ToString::to_string)).join(", ");
            let text = "The name was resolved now. Muster does not follow its changes.";
            report.differs(place, &format!("{word} is {all}"), text);
        }
        found
    }

    fn ask(&mut self, name: String) -> Vec<Ipv4Addr> {
        if self.time_outs_left == 0 {
            return Vec::new();
        }
        // The resolver of the system has no time-out that a caller can set.
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || sender.send((name, 0).to_socket_addrs()));
        let Ok(answer) = receiver.recv_timeout(PATIENCE) else {
            self.time_outs_left -= 1;
            return Vec::new();
        };
        let found = answer
            .into_iter()
            .flatten()
            .filter_map(|it| for_clients(it.ip()));
        BTreeSet::from_iter(found).into_iter().collect()
    }
}

/// The address, if a DHCP client can use it. Debian gives a host's own name an address on the loopback.
fn for_clients(address: IpAddr) -> Option<Ipv4Addr> {
    match address {
        IpAddr::V4(address) if !address.is_loopback() => Some(address),
        _ => None,
    }
}

/// An address as old servers read it: its numbers may have zeros before them.
pub fn address(word: &str) -> Option<Ipv4Addr> {
    let bytes: Option<Vec<u8>> = word.trim().split('.').map(|it| it.parse().ok()).collect();
    Some(<[u8; 4]>::try_from(bytes?).ok()?.into())
}

/// The entries of a file such as /etc/hosts or /etc/ethers: the line, the first word, and the others.
pub fn hosts_in(text: &str) -> impl Iterator<Item = (usize, &str, Vec<&str>)> {
    text.lines().zip(1..).filter_map(|(line, number)| {
        let mut words = line.split('#').next()?.split_whitespace();
        Some((number, words.next()?, words.collect()))
    })
}
