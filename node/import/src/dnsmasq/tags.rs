//! The tags of dnsmasq: which clients have them, and which lines need them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use ipnet::Ipv4Net;

use super::lines::{DnsmasqLine, Lines};
use super::values;
use crate::Import;
use crate::dhcp::clients::{Clients, PARTS_MAX};
use crate::dhcp::comparisons::{self, IPXE, NoCondition, Sent, WHOLE};
use crate::dhcp::values::Item;
use crate::report::{Field, MigrationReport};

pub const VENDOR_CLASS: u8 = 60;
const USER_CLASS: u8 = 77;
const CIRCUIT_ID: u8 = 1;
const REMOTE_ID: u8 = 2;

/// The sub-options of option 175 in which iPXE lists its features.
const IPXE_FEATURES: RangeInclusive<u8> = 0x10..=0x4f;

/// The lines that give a tag for something in a request.
const MATCHERS: [&str; 8] = [
    "dhcp-vendorclass",
    "dhcp-userclass",
    "dhcp-mac",
    "dhcp-circuitid",
    "dhcp-remoteid",
    "dhcp-subscrid",
    "dhcp-match",
    "dhcp-name-match",
];

/// dnsmasq sets these for requests that Muster cannot tell from others. They are no interfaces.
const BUILT_IN: [&str; 2] = ["bootp", "cpewan-id"];

/// Clients have these words only at the beginning of their classes.
const CLASS_STARTS: [&str; 5] = ["PXEClient", "HTTPClient", "iPXE", "gPXE", "MSFT"];

/// A tag that a client must have, or must not have.
#[derive(Clone, Debug)]
pub struct Need {
    pub tag: String,
    pub is_negated: bool,
}

impl Need {
    /// Old files negate with `#`.
    pub fn new(word: &str) -> Self {
        let negated = word.strip_prefix(['!', '#']);
        Self {
            tag: negated.unwrap_or(word).to_owned(),
            is_negated: negated.is_some(),
        }
    }
}

/// The tag in a field. Old files write `net:`, or only its name.
pub fn without_prefix(field: &str) -> &str {
    match field.split_once(':') {
        Some(("set" | "tag" | "net", tag)) => tag,
        _ => field,
    }
}

/// Where the hosts with a tag are.
#[derive(Default)]
struct Members {
    addresses: BTreeSet<Ipv4Addr>,
    /// Whether one has no address, and so has the tag in every network.
    are_everywhere: bool,
}

/// `tag-if`.
struct Derived {
    line: DnsmasqLine,
    tags: Vec<String>,
    needs: Vec<Need>,
}

#[derive(Default)]
pub struct Tags {
    /// Those that follow from the request.
    of_requests: BTreeMap<String, Clients>,
    /// Those of hosts. Each is a group, so no condition grows with the number of hosts.
    of_hosts: BTreeMap<String, Members>,
    /// Those of ranges and interfaces.
    pub of_networks: BTreeSet<String>,
    /// In the order of the file, in which dnsmasq tries them once.
    derived: Vec<Derived>,
    derived_tags: BTreeSet<String>,
    /// What depends on each tag. A finding about a line that sets the tag names these fields.
    decided: BTreeMap<String, BTreeSet<Field>>,
}

impl Tags {
    /// Notes that some fields depend on these tags. All such calls come before [`Tags::read`].
    pub fn decide(&mut self, needs: &[Need], fields: &[Field]) {
        for need in needs {
            let decided = self.decided.entry(need.tag.clone()).or_default();
            decided.extend(fields);
        }
    }

    /// Takes the lines that only give tags.
    pub fn read(&mut self, import: &mut Import<'_>, lines: &mut Lines) {
        for line in lines.take(&["tag-if"]) {
            self.read_derived(line, &mut import.report);
        }
        for line in lines.take(&MATCHERS) {
            self.read_matcher(import, &line);
        }
    }

    fn read_derived(&mut self, line: DnsmasqLine, report: &mut MigrationReport) {
        let mut tags = Vec::new();
        let mut needs = Vec::new();
        for word in line.words() {
            match word.split_once(':') {
                Some(("set", tag)) => tags.push(tag.to_owned()),
                Some(("tag", tag)) => needs.push(Need::new(tag)),
                _ => {
                    let text = "Each field must begin with `set:` or `tag:`. The line is left out.";
                    line.refused(report, text);
                    return;
                }
            }
        }
        report.decides(&line.place, &[Field::Everything]);
        report.used(&line.place);
        self.decide(&needs, &[Field::Everything]);
        self.derived_tags.extend(tags.iter().cloned());
        self.derived.push(Derived { line, tags, needs });
    }

    fn read_matcher(&mut self, import: &mut Import<'_>, line: &DnsmasqLine) {
        let first = line.fields.first().map(Item::text).unwrap_or_default();
        let tag = without_prefix(&first);
        // It is a definition. The lines that need the tag are marked by what they become.
        import.report.used(&line.place);
        let Some(decided) = self.decided.get(tag) else {
            // No line needs the tag, so it does not matter whether Muster could tell its clients.
            return;
        };
        let fields = Vec::from_iter(decided.iter().copied());
        import.report.decides(&line.place, &fields);
        let clients = matched(line, &mut import.report);
        let clients = import.clients_or_nobody(clients, &line.place, &line.subject());
        self.give(tag, clients);
    }

    pub fn give(&mut self, tag: &str, clients: Clients) {
        let earlier = self.of_requests.remove(tag).unwrap_or(Clients::NOBODY);
        self.of_requests.insert(tag.to_owned(), earlier.or(clients));
    }

    /// Notes that a host has joined the group of a tag.
    pub fn give_to_host(&mut self, tag: &str, address: Option<Ipv4Addr>) {
        let members = self.of_hosts.entry(tag.to_owned()).or_default();
        members.addresses.extend(address);
        members.are_everywhere |= address.is_none();
    }

    /// Whether clients get this tag by what they send or by their hosts.
    pub fn is_of_clients(&self, tag: &str) -> bool {
        self.of_requests.contains_key(tag)
            || self.of_hosts.contains_key(tag)
            || self.derived_tags.contains(tag)
            || BUILT_IN.contains(&tag)
    }

    /// Reports a line that needs a tag which nothing sets. It may be the name of an interface.
    pub fn check(&self, line: &DnsmasqLine, needs: &[Need], report: &mut MigrationReport) {
        for need in needs {
            if self.is_of_clients(&need.tag) || self.of_networks.contains(&need.tag) {
                continue;
            }
            let text = "Nothing sets one of its tags, so no client has it. If it is an interface, add `set:NAME` to the range there.";
            match need.is_negated {
                true => line.differs(report, &[], text),
                false => line.left_out(report, &[], text),
            }
        }
    }

    pub fn check_derived(&self, report: &mut MigrationReport) {
        for derived in &self.derived {
            self.check(&derived.line, &derived.needs, report);
        }
    }

    /// Who has each tag in a network. `own` are the tags of its interface and of its ranges.
    pub fn in_network(
        &self,
        network: Ipv4Net,
        own: BTreeMap<String, Clients>,
        report: &mut MigrationReport,
    ) -> Holders<'_> {
        let mut holders = Holders {
            tags: self,
            network,
            own,
        };
        for derived in &self.derived {
            let fitting = holders.fitting(&derived.needs);
            for tag in &derived.tags {
                let earlier = holders.own.get(tag).cloned().unwrap_or(Clients::NOBODY);
                let clients = earlier.or(fitting.clone());
                if clients.parts() <= PARTS_MAX {
                    holders.own.insert(tag.clone(), clients);
                } else {
                    let text = "The condition has too many parts, so no client meets it.";
                    derived.line.left_out(report, &[], text);
                }
            }
        }
        holders
    }
}

/// The clients of each tag in one network.
pub struct Holders<'a> {
    tags: &'a Tags,
    network: Ipv4Net,
    own: BTreeMap<String, Clients>,
}

impl Holders<'_> {
    /// The clients that meet all of these needs.
    pub fn fitting(&self, needs: &[Need]) -> Clients {
        let mut clients = Clients::EVERYONE;
        for need in needs {
            let holders = self.of(&need.tag);
            clients = clients.and(match need.is_negated {
                true => holders.negated(),
                false => holders,
            });
        }
        clients
    }

    fn of(&self, tag: &str) -> Clients {
        let mut clients = Clients::NOBODY;
        for source in [&self.tags.of_requests, &self.own] {
            clients = clients.or(source.get(tag).cloned().unwrap_or(Clients::NOBODY));
        }
        // A host counts only in the network of its address. So other subnets need no class for it.
        let addresses = self.network.network()..=self.network.broadcast();
        let has_hosts = self.tags.of_hosts.get(tag).is_some_and(|members| {
            members.are_everywhere || members.addresses.range(addresses).next().is_some()
        });
        match has_hosts {
            true => clients.or(Clients::group(tag)),
            false => clients,
        }
    }
}

/// The clients to which a line gives its tag.
fn matched(line: &DnsmasqLine, report: &mut MigrationReport) -> Result<Clients, NoCondition> {
    let fields = line.fields.get(1..).unwrap_or_default();
    let text = values::joined(fields);
    match line.name.as_str() {
        "dhcp-vendorclass" => with_class(VENDOR_CLASS, &text, line, report),
        "dhcp-userclass" => with_class(USER_CLASS, &text, line, report),
        "dhcp-mac" => match text.parse() {
            Ok(pattern) => Ok(Clients::macs(vec![pattern])),
            Err(_) => Err(NoCondition::Unknown),
        },
        "dhcp-circuitid" => with_agent_id(CIRCUIT_ID, &text),
        "dhcp-remoteid" => with_agent_id(REMOTE_ID, &text),
        "dhcp-match" => with_option(fields, line, report),
        _ => Err(NoCondition::Unknown),
    }
}

/// The clients that have a text in their vendor class or user class.
pub fn with_class(
    code: u8,
    text: &str,
    line: &DnsmasqLine,
    report: &mut MigrationReport,
) -> Result<Clients, NoCondition> {
    let start = (0, Some(text.len()));
    let clients = comparisons::equals(Sent::Option(code), start, text.as_bytes())?;
    if !CLASS_STARTS.iter().any(|known| text.starts_with(*known)) {
        let text =
            "dnsmasq finds this text anywhere in the class of a client, Muster at its beginning.";
        line.differs(report, &[], text);
    }
    Ok(clients)
}

fn with_agent_id(code: u8, text: &str) -> Result<Clients, NoCondition> {
    comparisons::equals(Sent::Agent(code), WHOLE, &values::identifier(text))
}

/// `dhcp-match`: an option, and perhaps its value.
fn with_option(
    fields: &[Item],
    line: &DnsmasqLine,
    report: &mut MigrationReport,
) -> Result<Clients, NoCondition> {
    let (option, value) = fields.split_first().ok_or(NoCondition::Unknown)?;
    let code = values::code_of(&option.text()).ok_or(NoCondition::Unknown)?;
    if value.is_empty() {
        if let Some(text) = comparisons::caveat_of_exists(Sent::Option(code)) {
            line.differs(report, &[], text);
        }
        return comparisons::exists(Sent::Option(code));
    }
    let bytes = values::of_option(code, value).ok_or(NoCondition::Unknown)?;
    match (code, bytes.as_slice()) {
        (VENDOR_CLASS | USER_CLASS, _) => {
            with_class(code, &String::from_utf8_lossy(&bytes), line, report)
        }
        (IPXE, [feature]) if IPXE_FEATURES.contains(feature) => {
            let text = "Muster tests whether iPXE has this feature. dnsmasq also took an iPXE without it, if the same byte \
                        happened to be in its version or in the id of its NIC.";
            line.check(report, text);
            comparisons::exists(Sent::IpxeFeature(*feature))
        }
        _ => comparisons::equals(Sent::Option(code), (0, Some(bytes.len())), &bytes),
    }
}
