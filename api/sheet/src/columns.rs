//! Finds the header of a sheet, and what each column means.

use std::collections::BTreeMap;
use std::fmt;

use crate::Fault;
use crate::grid::{COLUMNS_MAX, Row, TITLES_MAX};
use crate::rows::{address, is_error, is_nothing, macs};

/// What a column has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The name of the machine.
    Name,
    /// MACs of the machine. Several columns may have some.
    Mac,
    /// The address to reserve for it.
    Address,
    /// Its serial.
    Serial,
    /// A note for people.
    Description,
    /// Its profiles.
    Profiles,
    /// The host or URL of its controller.
    BmcAddress,
    /// The MAC of its controller.
    BmcMac,
    /// The user of its controller.
    BmcUser,
    /// The password of its controller.
    BmcPassword,
    /// The protocol of its controller.
    BmcProtocol,
    /// The value of this label.
    Label(String),
    /// Labels, as in `a=b|c=d`.
    Labels,
    /// In a sheet with a row for each card: the name of the card.
    Interface,
    /// In such a sheet: whether it is the card that the machine boots from.
    Default,
    /// In a sheet of networks: this field of a subnet.
    OfSubnet(&'static str),
    /// Nothing that Muster needs.
    Ignored,
}

/// The meanings with their words, and the headers that have them: in lower case, with only letters and digits.
const KNOWN: &[(Meaning, &str, &str)] = &[
    (
        Meaning::Name,
        "name",
        "name hostname host node nodename machine machinename server servername device devicename computername systemname fqdn rechner rechnername gertename nom",
    ),
    (
        Meaning::Mac,
        "mac",
        "mac macs macaddress macaddresses macaddr macadresse macadressen adressemac ethernetaddress hardwareaddress hwaddr hwaddress physicaladdress macid",
    ),
    (
        Meaning::Address,
        "address",
        "ip ips address ipaddress ipaddr ipv4 ipv4address ipadresse adresseip adresse adminip hostip primaryip primaryip4 primaryipv4 fixedaddress osip",
    ),
    (
        Meaning::Serial,
        "serial",
        "serial serialnumber serialno serialnr serialnum sn servicetag serverservicetag systemserial systemserialnumber chassisserial seriennummer numerodeserie",
    ),
    (
        Meaning::Description,
        "description",
        "description comment comments note notes beschreibung kommentar bemerkung",
    ),
    (Meaning::Profiles, "profiles", "profiles"),
    (
        Meaning::BmcAddress,
        "bmc.address",
        "bmc bmcip bmcaddress bmcaddr bmcipaddress bmcipadresse bmcadresse bmcipv4 bmchost bmchostname bmcurl bmcname bmcfqdn",
    ),
    (
        Meaning::BmcMac,
        "bmc.mac",
        "bmcmac bmcmacaddress bmcmacaddr bmcmacadresse",
    ),
    (
        Meaning::BmcUser,
        "bmc.user",
        "bmcuser bmcusername bmclogin bmcbenutzer user username login benutzer",
    ),
    (
        Meaning::BmcPassword,
        "bmc.password",
        "bmcpassword bmcpass bmcpasswd bmcpw bmcpwd bmcpasswort bmcdefaultpassword password pass passwd passwort kennwort",
    ),
    (Meaning::BmcProtocol, "bmc.protocol", "bmctype bmcprotocol"),
    (Meaning::Labels, "labels", "labels"),
    (Meaning::Interface, "interface", "interface"),
    (Meaning::Default, "default", "default"),
    (Meaning::Ignored, "ignore", ""),
];

/// The headers that become labels, by the name of the label.
const LABELS: &[(&str, &str)] = &[
    (
        "rack",
        "rack racktag rackname rackid racknumber rackno cabinet schrank",
    ),
    (
        "position",
        "position rank positionustart u ru unit rackunit rackposition racku slot he",
    ),
    ("model", "model devicetype servermodel modelnumber modell"),
    ("vendor", "vendor manufacturer make hersteller"),
    ("role", "role devicerole rolle"),
    ("appliance", "appliance"),
    ("group", "group groups groupname"),
    ("function", "functionalgroupname"),
    ("site", "site datacenter"),
    ("location", "location room standort"),
    ("row", "row"),
    ("tenant", "tenant"),
    ("owner", "owner"),
    ("tags", "tags"),
    ("asset-tag", "assettag"),
];

/// What vendors and tools call a controller.
const CONTROLLERS: [&str; 11] = [
    "ipmi",
    "idrac",
    "drac",
    "ilom",
    "ilo",
    "xcc",
    "imm",
    "redfish",
    "controller",
    "oob",
    "power",
];

/// Headers whose column may be about the machine or about its controller.
const EITHER: [&str; 2] = ["management", "mgmt"];

/// What a header calls a network card, or says of it.
const CARDS: [&str; 14] = [
    "nic", "eth", "eno", "lan", "lom", "port", "onboard", "pxe", "boot", "admin", "host",
    "primary", "system", "server",
];

/// The most characters of a header that are read. Each fault and each label of its column repeats it.
const HEADER_MAX: usize = 256;

/// A sheet without its titles.
pub struct Table {
    pub columns: Vec<(String, Meaning)>,
    pub rows: Vec<Row>,
}

impl Table {
    pub fn has(&self, meaning: &Meaning) -> bool {
        self.columns.iter().any(|(_, it)| it == meaning)
    }
}

impl fmt::Display for Meaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Label(name) => write!(f, "labels.{name}"),
            Self::OfSubnet(field) => f.write_str(field),
            other => f.write_str(
                KNOWN
                    .iter()
                    .find(|(it, ..)| it == other)
                    .map_or("", |(_, word, _)| word),
            ),
        }
    }
}

/// A header without its case, its punctuation and a remark in brackets.
fn plain(header: &str) -> String {
    let lower = header.to_lowercase().replace('é', "e");
    let remark = lower.split_once('(').filter(|(_, rest)| {
        !["bmc"]
            .iter()
            .chain(&CONTROLLERS)
            .chain(&EITHER)
            .any(|it| rest.contains(it))
    });
    remark
        .map_or(lower.as_str(), |(start, _)| start)
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .collect()
}

pub fn meaning_of(header: &str) -> Option<Meaning> {
    let start = ["labels.", "label.", "label:"]
        .iter()
        .find(|it| header.to_ascii_lowercase().starts_with(*it));
    if let Some(name) = start.and_then(|it| header.get(it.len()..)) {
        return Some(Meaning::Label(name.trim().to_owned()));
    }
    let word = plain(header);
    let has = |list: &str, word: &str| list.split(' ').any(|it| it == word && !it.is_empty());
    let known = |word: &str| {
        KNOWN
            .iter()
            .find(|(.., all)| has(all, word))
            .map(|(it, ..)| it.clone())
    };
    let names = || ["bmc"].iter().chain(&CONTROLLERS);
    let of_controller = names().find_map(|it| word.strip_prefix(it).or(word.strip_suffix(it)));
    if let Some(rest) = of_controller.filter(|_| word != "power") {
        // `iDRAC9 IP`, `BMC/IPMI IP`.
        let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let rest = names().find_map(|it| rest.strip_prefix(it)).unwrap_or(rest);
        return known(&format!("bmc{rest}"));
    }
    // `NIC1 MAC`, `mac2`, `eth0_mac`, `PXE MAC Address`.
    let letters = word.replace(|c: char| c.is_ascii_digit(), "");
    let is_mac = |rest: &str| known(rest) == Some(Meaning::Mac);
    if CARDS.iter().chain(&[""]).any(|it| {
        letters.strip_prefix(it).is_some_and(is_mac) || letters.strip_suffix(it).is_some_and(is_mac)
    }) {
        return Some(Meaning::Mac);
    }
    let label = LABELS.iter().find(|(_, all)| has(all, &word));
    known(&word).or(label.map(|(name, _)| Meaning::Label((*name).to_owned())))
}

/// Whether a row has a MAC or an address. It is then no header, although some of its values may be the words of one.
fn is_data(row: &Row) -> bool {
    row.cells
        .iter()
        .any(|it| is_macs(&it.text) || address(it.text.trim()).is_ok())
}

fn is_macs(text: &str) -> bool {
    macs(text).is_ok_and(|it| !it.is_empty())
}

/// How many cells of a row are known headers.
pub fn score(row: &Row) -> usize {
    if is_data(row) {
        return 0;
    }
    row.cells
        .iter()
        .filter(|it| it.text.len() < 100 && meaning_of(it.text.trim()).is_some())
        .count()
}

/// Reads the word for a meaning that somebody gives a column.
fn told_meaning(header: &str, word: &str) -> Result<Meaning, Fault> {
    let known = KNOWN
        .iter()
        .find(|(_, it, _)| *it == word)
        .map(|(it, ..)| it.clone());
    known.or_else(|| meaning_of(word)).ok_or_else(|| {
        let words = Vec::from_iter(KNOWN.iter().map(|(_, word, _)| *word)).join(", ");
        Fault::of_file(format!(
            "column `{header}` cannot mean `{word}`; there are labels.NAME, {words}"
        ))
    })
}

/// The words that somebody gives to columns, by their headers in lower case. Of two for one header the first counts.
fn by_header(told: &BTreeMap<String, String>) -> Result<BTreeMap<String, &str>, Fault> {
    if told.len() > COLUMNS_MAX || told.values().any(|word| word.len() > HEADER_MAX) {
        return Err(Fault::of_file(format!(
            "give meanings to at most {COLUMNS_MAX} columns, each with at most {HEADER_MAX} bytes"
        )));
    }
    let mut meanings = BTreeMap::new();
    for (header, word) in told {
        let header = header.trim().to_lowercase();
        meanings.entry(header).or_insert(word.trim());
    }
    Ok(meanings)
}

pub fn find(
    mut rows: Vec<Row>,
    told: &BTreeMap<String, String>,
    notes: &mut Vec<String>,
) -> Result<Table, Vec<Fault>> {
    let meanings = by_header(told).map_err(|fault| vec![fault])?;
    let told_for = |header: &str| meanings.get(&header.trim().to_lowercase());
    let weight = |row: &Row| {
        score(row)
            + row
                .cells
                .iter()
                .filter(|it| told_for(&it.text).is_some())
                .count()
    };
    let top = rows.iter().take(TITLES_MAX).map(weight).enumerate();
    let Some((place, 1..)) = top.min_by_key(|(_, weight)| std::cmp::Reverse(*weight)) else {
        let problem = match rows.is_empty() {
            true => "the file is empty",
            false => {
                "no row names the columns; put a row above the machines, such as: name,mac,address,rack"
            }
        };
        return Err(vec![Fault::of_file(problem)]);
    };
    let header = rows.remove(place);
    let mut faults = Vec::from_iter(against_titles(rows.drain(..place).as_slice(), &header));
    if place > 0 {
        notes.push(format!(
            "row {} names the columns; what is above it was not read",
            header.number
        ));
    }
    let mut columns = Vec::new();
    for cell in &header.cells {
        let text = String::from_iter(
            cell.text
                .trim()
                .chars()
                .take(HEADER_MAX)
                .map(|c| if c.is_control() { ' ' } else { c }),
        );
        let meaning = match told_for(&cell.text) {
            Some(word) => told_meaning(&text, word).map_err(|it| faults.push(it)).ok(),
            None if is_either(&text) => {
                let problem = format!(
                    "column `{text}` may be about the machine or about its controller; {}",
                    advice(&text, "bmc.address")
                );
                faults.push(Fault::at(header.number, problem));
                None
            }
            None => meaning_of(&text),
        };
        columns.push((text, meaning.unwrap_or(Meaning::Ignored)));
    }
    let headers = Vec::from_iter(columns.iter().map(|(text, _)| text.to_lowercase()));
    let unused = told
        .keys()
        .filter(|it| !headers.contains(&it.trim().to_lowercase()));
    faults.extend(unused.map(|it| Fault::at(header.number, format!("there is no column `{it}`"))));
    // A second page of a printed list repeats the header.
    let texts =
        |row: &Row| Vec::from_iter(row.cells.iter().map(|it| it.text.trim().to_lowercase()));
    let repeated = texts(&header);
    rows.retain(|row| texts(row) != repeated);
    let comments = Vec::from_iter(rows.extract_if(.., |it| is_comment(it)).map(|it| it.number));
    if let Some(first) = comments.first() {
        notes.push(format!(
            "rows that begin with # were not read: {}, from row {first} on",
            comments.len()
        ));
    }
    let mut table = Table { columns, rows };
    table.find_macs(|header| told_for(header).is_some(), notes);
    table.settle(|header| told_for(header).is_some());
    faults.extend(
        table
            .doubts()
            .into_iter()
            .map(|it| Fault::at(header.number, it)),
    );
    if faults.is_empty() {
        Ok(table)
    } else {
        Err(faults)
    }
}

/// What is above the header is not read, so it must not be a machine or a part of the header.
fn against_titles(titles: &[Row], header: &Row) -> Option<Fault> {
    let is_machine = |row: &&Row| !is_comment(row) && row.cells.iter().any(|it| is_macs(&it.text));
    if let Some(row) = titles.iter().find(is_machine) {
        let problem = format!(
            "it has a MAC, but the columns are named only in row {}; give each table a file of its own",
            header.number
        );
        return Some(Fault::at(row.number, problem));
    }
    let above = titles.last().filter(|it| it.number + 1 == header.number)?;
    let mut pairs = above.cells.iter().zip(&header.cells).skip(1);
    pairs
        .any(|(group, own)| {
            let is_controller = meaning_of(&group.text) == Some(Meaning::BmcAddress)
                || EITHER.contains(&plain(&group.text).as_str());
            is_controller && matches!(meaning_of(&own.text), Some(Meaning::Address | Meaning::Mac))
        })
        .then(|| {
            Fault::at(
                above.number,
                "the header has two rows; make one of them, with headers such as `BMC IP`",
            )
        })
}

/// Not `#1`, and not `#REF!` or `#N/A`, which a spreadsheet puts in place of a value.
fn is_comment(row: &Row) -> bool {
    let rest = row
        .cells
        .first()
        .and_then(|it| it.text.strip_prefix('#').filter(|_| !is_error(&it.text)));
    rest.is_some_and(|it| !it.starts_with(|c: char| c.is_ascii_digit()))
}

fn is_either(header: &str) -> bool {
    let word = plain(header);
    let rest = EITHER
        .iter()
        .find_map(|it| meaning_of(word.strip_prefix(it).or(word.strip_suffix(it))?));
    matches!(rest, Some(Meaning::Address | Meaning::Mac))
}

fn advice(header: &str, meaning: &str) -> String {
    format!("rename it, or say what it means, as in --column '{header}={meaning}'")
}

impl Table {
    /// Looks at unknown columns that are full of MACs. One that is named after a card has those of the machine. Others
    /// may have those of a switch.
    fn find_macs(&mut self, is_told: impl Fn(&str) -> bool, notes: &mut Vec<String>) {
        for (at, (header, meaning)) in self.columns.iter_mut().enumerate() {
            let cells = self.rows.iter().filter_map(|it| it.cells.get(at));
            let mut filled = cells.filter(|it| !is_nothing(&it.text)).peekable();
            if *meaning != Meaning::Ignored
                || is_told(header)
                || filled.peek().is_none()
                || !filled.all(|it| is_macs(&it.text))
            {
                continue;
            }
            let letters = plain(header).replace(|c: char| c.is_ascii_digit(), "");
            match CARDS.contains(&letters.as_str()) {
                true => *meaning = Meaning::Mac,
                false => notes.push(format!("column `{header}` has MACs, and was not read; if they are those of the machines, {}", advice(header, "mac"))),
            }
        }
    }

    /// Decides what depends on other columns.
    fn settle(&mut self, is_told: impl Fn(&str) -> bool) {
        let has_controller = self.has(&Meaning::BmcAddress) || self.has(&Meaning::BmcMac);
        let has_cards = self.has(&Meaning::Interface);
        let all = self.columns.clone();
        let is_bare = |header: &str| {
            !plain(header).contains("bmc")
                && !CONTROLLERS.iter().any(|it| plain(header).contains(it))
        };
        let is_filled = |at: usize| {
            self.rows.iter().any(|row| {
                row.cells
                    .get(at)
                    .is_some_and(|it| !it.text.trim().is_empty())
            })
        };
        let filled = Vec::from_iter((0..all.len()).map(is_filled));
        for (at, (header, meaning)) in self
            .columns
            .iter_mut()
            .enumerate()
            .filter(|(_, it)| !is_told(&it.0))
        {
            let twins = || {
                all.iter()
                    .enumerate()
                    .filter(|(other, it)| *other != at && it.1 == *meaning)
            };
            let is_unused = match *meaning {
                // A login without more words is that of the controller only if the sheet has no other.
                Meaning::BmcUser | Meaning::BmcPassword => {
                    is_bare(header)
                        && (!has_controller && !has_cards || twins().any(|(_, it)| !is_bare(&it.0)))
                }
                Meaning::Default => !has_cards,
                Meaning::Description => twins().any(|(other, _)| other < at),
                Meaning::Mac | Meaning::Ignored => false,
                _ => {
                    filled.get(at) == Some(&false)
                        && twins().any(|(other, _)| other < at || filled.get(other) == Some(&true))
                }
            };
            if is_unused {
                *meaning = Meaning::Ignored;
            }
        }
    }

    fn doubts(&self) -> Vec<String> {
        let mut found = Vec::new();
        for (at, (header, meaning)) in self.columns.iter().enumerate() {
            let first = self.columns.iter().take(at).find(|(_, it)| it == meaning);
            if let Some((first, _)) = first
                .filter(|_| !matches!(meaning, Meaning::Mac | Meaning::Ignored | Meaning::Labels))
            {
                found.push(format!(
                    "columns `{first}` and `{header}` both mean {meaning}; for one of them, {}",
                    advice(header, "ignore")
                ));
            }
        }
        let keys = [
            Meaning::Name,
            Meaning::Mac,
            Meaning::Serial,
            Meaning::BmcAddress,
            Meaning::BmcMac,
        ];
        if !keys.iter().any(|it| self.has(it)) {
            found.push(format!(
                "no column has names, MACs, serials or controllers; {}",
                advice("HEADER", "mac")
            ));
        }
        found
    }
}
