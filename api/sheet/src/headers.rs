//! What a header means. One that is not understood wholly means nothing, because its cells may be passwords.

use std::fmt;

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
    /// The host or URL of its BMC.
    BmcAddress,
    /// The TCP or UDP port of its BMC.
    BmcPort,
    /// The MAC of its BMC.
    BmcMac,
    /// The user of its BMC.
    BmcUser,
    /// The password of its BMC.
    BmcPassword,
    /// The protocol of its BMC.
    BmcProtocol,
    /// The value of this label.
    Label(String),
    /// Labels, as in `a=b|c=d`.
    Labels,
    /// In a sheet with a row for each NIC: the name of the NIC.
    Interface,
    /// In such a sheet: whether it is the NIC that the machine boots from.
    Default,
    /// Whether the row is to be left out, as in the tables of xCAT.
    Disable,
    /// In a sheet of networks: this field of a subnet.
    OfSubnet(&'static str),
    /// Nothing that Muster needs.
    Ignored,
}

/// The meanings with their words, and the headers that have them: as [`plain`] gives them.
pub const KNOWN: &[(Meaning, &str, &str)] = &[
    (
        Meaning::Name,
        "name",
        "name hostname host node nodename machine machinename server servername device devicename computername systemname fqdn rechner rechnername gerätename geraetename gertename nom",
    ),
    (
        Meaning::Mac,
        "mac",
        "mac macs macaddress macaddresses macaddr macadresse macadressen adressemac addressmac ethernetaddress hardwareaddress hwaddr hwaddress physicaladdress macid",
    ),
    (
        Meaning::Address,
        "address",
        "ip ips address ipaddress ipaddr ipv4 ipv4address ipadresse adresseip addressip adresse adminip hostip primaryip primaryip4 primaryipv4 fixedaddress osip",
    ),
    (
        Meaning::Serial,
        "serial",
        "serial serialnumber serialno serialnr serialnum sn servicetag serverservicetag systemserial systemserialnumber systemserialno systemsn serverserial serverserialnumber serversn chassisserial seriennummer numerodeserie",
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
        "bmc bmcip bmcaddress bmcaddr bmcipaddress bmcipadresse bmcadresse bmcipv4 bmcipv4address bmcipaddr bmchost bmchostname bmcurl bmcname bmcdnsname bmcfqdn",
    ),
    (
        Meaning::BmcMac,
        "bmc.mac",
        "bmcmac bmcmacaddress bmcmacaddr bmcmacadresse",
    ),
    (
        Meaning::BmcUser,
        "bmc.user",
        "bmcuser bmcusername bmclogin bmcbenutzer bmcuserid bmcdefaultuser bmcdefaultusername user username login benutzer",
    ),
    (
        Meaning::BmcPassword,
        "bmc.password",
        "bmcpassword bmcpass bmcpasswd bmcpw bmcpwd bmcpasswort bmcdefaultpassword bmcuniquepassword bmcfactorypassword password pass passwd passwort kennwort",
    ),
    (Meaning::BmcProtocol, "bmc.protocol", "bmctype bmcprotocol"),
    (Meaning::BmcPort, "bmc.port", "bmcport"),
    (Meaning::Labels, "labels", "labels"),
    (Meaning::Interface, "interface", "interface"),
    (Meaning::Default, "default", "default"),
    (Meaning::Disable, "disable", "disable"),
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

/// What vendors and tools call a BMC. A name stands before those that are a part of it.
const BMCS: [&str; 15] = [
    "ibmc",
    "bmc",
    "cimc",
    "irmc",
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

/// Headers whose column may be about the machine or about its BMC.
pub const EITHER: [&str; 2] = ["management", "mgmt"];

/// What a header calls a NIC of the machine, or says of it. Digits are left out, so `ensf` is `ens1f0`.
const NICS: &str = "nic card adapter interface port ethernet network lan lom ocp eth eno ens ensf enp enps enpsf em \
    onboard embedded integrated g gb gbe first second main primary secondary admin data prod production \
    host system server node machine device os";

/// What a header calls the network from which machines are installed.
const PROVISIONING: &str =
    "provisioning provision prov pxe netboot boot install installation deploy deployment";

/// One of these beside `MAC` leaves no doubt that the column is meant to be read.
const CERTAIN: &str = "nic eth eno lan lom port onboard pxe boot admin host primary system server";

/// With one of these in its remark, a column of MACs may be there only for people.
const LOOSE_REMARKS: &str = "second adapter interface node machine device deploy netboot";

/// The most of such words on each side of `MAC`, as in `Embedded NIC 1 Port 1 PXE MAC`.
const QUALIFIERS_MAX: usize = 5;

/// What a remark in brackets may say of any column.
const ANY_REMARKS: &str = "required mandatory optional unique if known any available or and lowercase uppercase text \
    pflicht pflichtfeld obligatoire facultatif";

/// How a remark begins that gives an example.
const EXAMPLES: [&str; 6] = ["e.g.", "eg ", "example", "for example", "format", "z.b."];

/// The word `address` in other scripts, as in `MAC-адрес`.
const ADDRESSES: [&str; 7] = [
    "адреса",
    "адрес",
    "地址",
    "位址",
    "アドレス",
    "주소",
    "διεύθυνση",
];

/// Punctuation beyond ASCII. Any other such character is a part of a word.
const PUNCTUATION: &str = "‐‑–—’“”„«»·•°№：＊／，\u{ad}\u{200b}\u{feff}";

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

impl Meaning {
    /// The words of remarks that leave this meaning as it is. `IP (static)` is an address, and `IP (gateway)` is none.
    fn remarks(&self) -> &'static str {
        match self {
            Self::Name => "short full fqdn dns new kurz",
            Self::Mac => "hex aa bb cc dd ee ff xx colon colons comma separated with without",
            Self::Address => {
                "fixed static reserved dhcp fest statisch fixe cidr v main new os node provisioning install prod \
                 production data private internal public host server system primary admin pxe boot lan nic eth eno"
            }
            Self::Serial => {
                "system server chassis dell hp hpe lenovo supermicro vendor manufacturer"
            }
            Self::BmcAddress => {
                "fixed static reserved dhcp fest statisch cidr v dedicated shared ip ipv dns fqdn"
            }
            Self::BmcMac => "hex aa bb cc dd ee ff xx dedicated shared lan",
            Self::BmcUser | Self::BmcPassword => "default factory initial new plain admin root",
            Self::Label(_) => {
                "u ru units bottom top start from code name number no id short team email"
            }
            Self::Description | Self::Profiles | Self::Labels => {
                "free internal short comma separated list"
            }
            _ => "",
        }
    }

    fn is_of_bmc(&self) -> bool {
        self.to_string().starts_with("bmc.")
    }
}

/// A header in lower case, in its parts.
pub struct Header {
    /// What is outside brackets, as [`plain`] gives it.
    pub main: String,
    /// What is inside them.
    remark: String,
}

impl Header {
    pub fn of(text: &str) -> Self {
        let (mut main, mut remark) = (String::new(), String::new());
        let mut depth = 0_usize;
        for c in text.to_lowercase().chars() {
            match c {
                '(' | '[' | '（' => depth += 1,
                ')' | ']' | '）' => {
                    depth = depth.saturating_sub(1);
                    remark.push(' ');
                }
                _ if depth > 0 => remark.push(c),
                _ => main.push(c),
            }
        }
        Self {
            main: plain(&main),
            remark,
        }
    }

    /// What it would mean without its remark.
    pub fn main_meaning(&self) -> Option<Meaning> {
        meaning_of_word(&self.main)
    }

    /// Whether it names a NIC, as `eth0`, `Provisioning NIC` or `NIC1 (PXE)` do.
    pub fn is_nic(&self) -> bool {
        let letters = without_digits(&self.main);
        let mut rests =
            without_qualifiers(&letters, |word, qualifier| word.strip_prefix(qualifier));
        !letters.is_empty() && rests.any(str::is_empty) && self.remark_keeps(&Meaning::Mac)
    }

    fn remark_keeps(&self, meaning: &Meaning) -> bool {
        let is_synonym = |text: &str| meaning_of_word(&plain(text)).as_ref() == Some(meaning);
        let is_harmless = |word: &str| {
            word.is_empty()
                || has(ANY_REMARKS, word)
                || has(meaning.remarks(), word)
                || *meaning == Meaning::Mac && qualifiers().any(|qualifier| qualifier == word)
                || meaning.is_of_bmc() && BMCS.contains(&word)
                || is_synonym(word)
        };
        let mut words = self.remark.split([' ', ',', ';', ':', '/', '-', '_', '.']);
        let example = EXAMPLES.iter().find_map(|it| self.remark.strip_prefix(it));
        // Any word passes for the host of a BMC, so its example must look like one.
        example.is_some_and(|it| *meaning != Meaning::BmcAddress || it.contains('.'))
            || is_synonym(&self.remark)
            || words.all(|word| is_harmless(&without_digits(&plain(word))))
    }
}

/// A text without its case, its spaces and its punctuation.
pub fn plain(text: &str) -> String {
    // A spreadsheet saves `?` for each letter that the encoding lacks.
    let mut lower = text
        .to_lowercase()
        .replace('é', "e")
        .replace("??", "\u{fffd}");
    // Alone, the word may as well stand for a street.
    if lower.contains(|c: char| c.is_ascii_alphabetic()) {
        for word in ADDRESSES {
            lower = lower.replace(word, "address");
        }
    }
    lower.retain(|c| match c.is_ascii() {
        true => c.is_ascii_alphanumeric(),
        false => !c.is_whitespace() && !PUNCTUATION.contains(c) && !matches!(c, '（' | '）'),
    });
    lower
}

fn without_digits(word: &str) -> String {
    word.replace(|c: char| c.is_ascii_digit(), "")
}

fn has(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it == word)
}

/// The words that leave a MAC one of the machine.
fn qualifiers() -> impl Iterator<Item = &'static str> {
    [NICS, PROVISIONING]
        .into_iter()
        .flat_map(str::split_whitespace)
}

/// A word, and what is left of it each time that `strip` takes off the longest qualifier.
fn without_qualifiers<'a>(
    word: &'a str,
    strip: fn(&'a str, &str) -> Option<&'a str>,
) -> impl Iterator<Item = &'a str> {
    let shorter = move |rest: &&'a str| {
        let rests = qualifiers().filter_map(|qualifier| strip(rest, qualifier));
        rests.min_by_key(|shorter| shorter.len())
    };
    std::iter::successors(Some(word), shorter).take(QUALIFIERS_MAX + 1)
}

/// As in `NIC1 MAC`, `mac2`, `eth0_mac` and `Provisioning NIC MAC Address`.
fn is_mac(word: &str) -> bool {
    let letters = without_digits(word);
    without_qualifiers(&letters, |word, qualifier| word.strip_prefix(qualifier))
        .flat_map(|rest| without_qualifiers(rest, |word, qualifier| word.strip_suffix(qualifier)))
        .any(|rest| known(rest) == Some(Meaning::Mac))
}

/// As in `Provisioning IP` and `PXE IP Address`. A `Boot Address` may be that of a server, or a MAC.
fn is_provisioning_address(word: &str) -> bool {
    let names = PROVISIONING.split_whitespace();
    let mut rests = names.filter_map(|name| word.strip_prefix(name));
    rests.any(|rest| rest.starts_with("ip") && known(rest) == Some(Meaning::Address))
}

pub fn meaning_of(text: &str) -> Option<Meaning> {
    let lower = text.to_ascii_lowercase();
    let start = ["labels.", "label.", "label:"]
        .iter()
        .find(|it| lower.starts_with(*it));
    if let Some(name) = start.and_then(|it| text.get(it.len()..)) {
        return Some(Meaning::Label(name.trim().to_owned()));
    }
    // Exports of Metal3 have the paths of fields.
    let field = ["spec.", "metadata."]
        .iter()
        .find_map(|it| lower.trim_start_matches('.').strip_prefix(it))
        .unwrap_or(text);
    if is_marked_bmc(field) {
        return None;
    }
    // The remark can be a part of the name, as in `IP (iLO)` and `BMC (password)`.
    meaning_of_word(&plain(field)).or_else(|| {
        let header = Header::of(field);
        header.main_meaning().filter(|it| header.remark_keeps(it))
    })
}

/// Whether signs are all that a header says of a BMC, as in `BMC ***` and `BMC #`. They may stand for `password`.
fn is_marked_bmc(text: &str) -> bool {
    let mut rest = without_digits(&plain(text));
    for name in BMCS {
        rest = rest.replace(name, "");
    }
    // A header row may begin with `#`, and one star marks a required column.
    let text = text.strip_prefix('#').unwrap_or(text);
    let text = text.strip_suffix('*').unwrap_or(text);
    rest.is_empty() && text.contains(['*', '＊', '#', '•', '·', '?', '№'])
}

fn known(word: &str) -> Option<Meaning> {
    let found = KNOWN.iter().find(|(.., all)| has(all, word));
    found.map(|(meaning, ..)| meaning.clone())
}

/// What the rest of a header means beside the name of a BMC, as in `iDRAC9 IP` and `BMC/IPMI IP`.
fn meaning_beside_bmc(rest: &str) -> Option<Meaning> {
    let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    let second = BMCS.iter().find_map(|it| rest.strip_prefix(it));
    known(&format!("bmc{}", second.unwrap_or(rest)))
}

fn meaning_of_word(word: &str) -> Option<Meaning> {
    // `IPMI/BMC` also ends with `ibmc`, so each name is tried.
    let without_name = |name: &&str| word.strip_prefix(name).or(word.strip_suffix(name));
    let mut rests = BMCS.iter().filter_map(without_name).peekable();
    if rests.peek().is_some() && word != "power" {
        return rests.find_map(meaning_beside_bmc);
    }
    if is_mac(word) {
        return Some(Meaning::Mac);
    }
    if is_provisioning_address(word) {
        return Some(Meaning::Address);
    }
    let label = LABELS.iter().find(|(_, all)| has(all, word));
    known(word).or(label.map(|(name, _)| Meaning::Label((*name).to_owned())))
}

/// Whether a header such as `Mgmt IP` may be about the machine or about its BMC.
pub fn is_either(text: &str) -> bool {
    [plain(text), Header::of(text).main].iter().any(|word| {
        let rest = EITHER
            .iter()
            .find_map(|it| meaning_of_word(word.strip_prefix(it).or(word.strip_suffix(it))?));
        matches!(rest, Some(Meaning::Address | Meaning::Mac))
    })
}

/// Whether a header that is taken for a MAC or an address says so only loosely, as `Data MAC` and `PXE IP` do.
pub fn is_guess(text: &str) -> bool {
    let Header { main, remark } = Header::of(text);
    let word = without_digits(&main);
    let word = EITHER
        .iter()
        .fold(word, |word, either| word.replace(either, ""));
    let mut rests = CERTAIN
        .split_whitespace()
        .flat_map(|nic| [word.strip_prefix(nic), word.strip_suffix(nic)])
        .flatten();
    let is_certain = known(&main).or(known(&word)).is_some()
        || rests.any(|rest| rest.is_empty() || known(rest) == Some(Meaning::Mac));
    let is_loose = |word: &str| is_mac(word) || is_provisioning_address(word);
    let has_loose_remark = LOOSE_REMARKS
        .split_whitespace()
        .any(|word| remark.contains(word));
    if is_certain {
        return is_mac(&word) && has_loose_remark;
    }
    is_loose(&word) || Header::of(text).is_nic()
}

/// Whether a header says that machines boot by its NIC.
pub fn names_provisioning(text: &str) -> bool {
    let header = plain(text);
    PROVISIONING
        .split_whitespace()
        .any(|word| header.contains(word))
}

/// Whether a header has a name for a BMC in it.
pub fn names_bmc(text: &str) -> bool {
    let word = plain(text);
    BMCS.iter().any(|it| word.contains(it))
}

/// Whether a column gives way to another one with the same meaning, as `iLO Name` does to `iLO IP`.
pub fn is_second_choice(text: &str, meaning: &Meaning) -> bool {
    let signs: &[&str] = match meaning {
        Meaning::Address => return is_provisioning_address(&Header::of(text).main),
        Meaning::BmcAddress => &["name", "fqdn"],
        Meaning::Name => &["fqdn"],
        Meaning::Serial => &["chassis"],
        Meaning::Label(_) => &["slot"],
        _ => &[],
    };
    let word = plain(text);
    signs.iter().any(|it| word.contains(it))
}
