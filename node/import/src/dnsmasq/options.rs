//! The lines of dnsmasq that give something to the clients with some tags: options, boot files and silence.

use std::net::Ipv4Addr;

use muster_input::options;

use super::lines::{DnsmasqLine, Lines};
use super::raspberry_pi;
use super::tags::{self, Need, VENDOR_CLASS};
use super::values::{self, SERVER_ADDRESS};
use crate::Import;
use crate::dhcp::clients::Clients;
use crate::dhcp::values::Item;
use crate::dhcp::{BOOT_FILE, ForcedOption, SERVER_NAME, ScopeKey, VENDOR_OPTIONS, Values};
use crate::report::{Field, FindingKind, MigrationReport};

/// In a list of addresses, this stands for the old server.
pub const ITSELF: [u8; 4] = [0; 4];

/// Classless static routes, under both their codes.
const ROUTES: [u8; 2] = [121, 249];

const BOOT_FIELDS: [Field; 3] = [Field::File, Field::Option(BOOT_FILE), Field::NextServer];

/// The names of architectures in `pxe-service`, by their numbers.
const ARCHITECTURES: [&str; 12] = [
    "x86PC",
    "PC98",
    "IA64_EFI",
    "Alpha",
    "Arc_x86",
    "Intel_Lean_Client",
    "IA32_EFI",
    "x86-64_EFI",
    "Xscale_EFI",
    "BC_EFI",
    "ARM32_EFI",
    "ARM64_EFI",
];

/// dnsmasq has another order of precedence for each of these.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Ignore,
    Menu,
    /// What PXE clients get for which there is no menu. A proxy does not answer them for this alone.
    WithoutMenu,
    Boot,
    Option,
    /// Its value is added to those of other lines for the same option.
    SubOption,
    /// It counts only if no other line gives the same thing.
    Fallback,
}

/// What a line gives, and to whom.
pub struct Setting {
    pub line: DnsmasqLine,
    pub origin: Origin,
    pub needs: Vec<Need>,
    /// What the line asks of a client beside its tags.
    pub clients: Clients,
    pub values: Values,
}

/// With `keeps_fields`, boot files do not go into option 67.
pub fn read(import: &mut Import<'_>, lines: &mut Lines, keeps_fields: bool) -> Vec<Setting> {
    let file_key = match keeps_fields {
        true => ScopeKey::File,
        false => ScopeKey::Option(BOOT_FILE),
    };
    let mut settings = Vec::new();
    for line in lines.take(&["dhcp-ignore"]) {
        settings.extend(ignore(line, &mut import.report));
    }
    let menu = Vec::from_iter(lines.take(&["pxe-service"]).into_iter().map(MenuItem::of));
    settings.extend(raspberry_pi::settings(import, &menu));
    for item in menu {
        if item.file().is_some() || !raspberry_pi::is_pi_item(&item) {
            settings.extend(menu_file(import, item, file_key));
        }
    }
    for line in lines.take(&["dhcp-boot"]) {
        settings.extend(boot(import, line, file_key));
    }
    for line in lines.take(&["dhcp-option", "dhcp-option-force"]) {
        settings.extend(option(import, &line));
    }
    settings
}

impl Setting {
    pub fn new(line: DnsmasqLine, origin: Origin, needs: Vec<Need>) -> Self {
        Self {
            line,
            origin,
            needs,
            clients: Clients::EVERYONE,
            values: Values::new(),
        }
    }

    /// What it decides for its clients.
    pub fn fields(&self) -> Vec<Field> {
        self.values.keys().map(|key| key.field()).collect()
    }

    pub fn set(&mut self, key: ScopeKey, value: Vec<u8>) {
        self.values.set(key, value, &self.line.place);
    }

    /// A line that names no server sends clients to dnsmasq itself, whatever other lines name.
    fn set_server(&mut self, import: &mut Import<'_>, server: Option<&String>) {
        let mut found = Vec::new();
        if let Some(server) = server.filter(|it| !it.is_empty()) {
            let report = &mut import.report;
            found = import.lookup.addresses(server, &self.line.place, report);
        }
        let address = found.first().map_or(ITSELF, Ipv4Addr::octets);
        self.set(ScopeKey::NextServer, address.to_vec());
    }
}

fn ignore(line: DnsmasqLine, report: &mut MigrationReport) -> Option<Setting> {
    report.decides(&line.place, &[Field::Answer]);
    let words = line.words();
    let needs = Vec::from_iter(words.iter().map(|it| Need::new(tags::without_prefix(it))));
    // Without tags it is for nobody, not for all.
    if needs.is_empty() {
        return None;
    }
    let mut setting = Setting::new(line, Origin::Ignore, needs);
    setting.set(ScopeKey::Ignore, vec![1]);
    Some(setting)
}

/// The tags at the beginning of a line, and the words after them.
fn split_needs(line: &DnsmasqLine) -> (Vec<Need>, Vec<String>) {
    let mut needs = Vec::new();
    let mut rest = Vec::new();
    for word in line.words() {
        match word.split_once(':') {
            Some(("tag" | "net", tag)) if rest.is_empty() => needs.push(Need::new(tag)),
            _ => rest.push(word),
        }
    }
    (needs, rest)
}

/// `dhcp-boot=[tags,]file[,server name[,server address]]`.
fn boot(import: &mut Import<'_>, line: DnsmasqLine, file_key: ScopeKey) -> Option<Setting> {
    let report = &mut import.report;
    report.decides(&line.place, &BOOT_FIELDS);
    let (needs, words) = split_needs(&line);
    let Some(file) = words.first() else {
        line.left_out(report, &[], "This names no file.");
        return None;
    };
    let mut setting = Setting::new(line, Origin::Boot, needs);
    setting.set(file_key, file.as_bytes().to_vec());
    if let Some(name) = words.get(1).filter(|it| !it.is_empty()) {
        let text =
            "Muster sends the name of the boot server only as option 66, not in the field `sname`.";
        setting.line.differs(report, &[Field::ServerName], text);
        setting.set(ScopeKey::Option(SERVER_NAME), name.as_bytes().to_vec());
    }
    setting.set_server(import, words.get(2));
    Some(setting)
}

/// `pxe-service=[tags,]architecture,text[,file|type[,server]]`.
pub struct MenuItem {
    pub line: DnsmasqLine,
    pub needs: Vec<Need>,
    /// Those after the tags.
    words: Vec<String>,
}

impl MenuItem {
    fn of(line: DnsmasqLine) -> Self {
        let (needs, words) = split_needs(&line);
        Self { line, needs, words }
    }

    pub fn architecture(&self) -> Option<u16> {
        architecture(self.words.first()?)
    }

    pub fn text(&self) -> &str {
        self.words.get(1).map_or("", String::as_str)
    }

    /// A number in its place stands for the disk, or for a type of boot server.
    pub fn file(&self) -> Option<&String> {
        let is_file = |word: &&String| !word.is_empty() && word.parse::<u16>().is_err();
        self.words.get(2).filter(is_file)
    }

    /// Whether it tells firmware to boot from its disk.
    pub fn is_local_boot(&self) -> bool {
        self.words.iter().skip(2).all(|word| word == "0")
    }
}

/// The file and the server of a menu item.
fn menu_file(import: &mut Import<'_>, item: MenuItem, file_key: ScopeKey) -> Option<Setting> {
    let (file, architecture) = (item.file().cloned(), item.architecture());
    let MenuItem { line, needs, words } = item;
    let report = &mut import.report;
    report.decides(&line.place, &BOOT_FIELDS);
    report.decides(&line.place, &[Field::Option(VENDOR_OPTIONS)]);
    let Some(file) = file else {
        let text = "This names no file that Muster could give to firmware.";
        line.left_out(report, &[], text);
        return None;
    };
    let Some(architecture) = architecture else {
        let text = "dnsmasq does not know this architecture, so the line is left out.";
        line.refused(report, text);
        return None;
    };
    let text = "Muster shows no menu. Firmware loads the first file for its architecture.";
    line.differs(report, &[], text);
    let mut setting = Setting::new(line, Origin::Menu, needs);
    setting.clients = Clients::is(|it| it.architectures = vec![architecture]);
    // dnsmasq adds the layer of the boot, which firmware begins with 0.
    let layer = if file.contains('.') { "" } else { ".0" };
    setting.set(file_key, format!("{file}{layer}").into_bytes());
    setting.set_server(import, words.get(3));
    Some(setting)
}

fn architecture(word: &str) -> Option<u16> {
    let mut numbered = (0_u16..).zip(ARCHITECTURES);
    let named = numbered.find(|(_, name)| name.eq_ignore_ascii_case(word));
    named
        .map(|(number, _)| number)
        .or_else(|| word.parse().ok())
}

/// `dhcp-option=[tags,][vendor:class,|encap:option,]code[,value]`.
#[derive(Default)]
struct DnsmasqOption<'a> {
    needs: Vec<Need>,
    vendor_class: Option<String>,
    /// The option in which it is a sub-option.
    outer: Option<u8>,
    code: u8,
    value: &'a [Item],
}

impl<'a> DnsmasqOption<'a> {
    fn parse(fields: &'a [Item]) -> Option<Self> {
        let mut written = Self::default();
        for (at, field) in fields.iter().enumerate() {
            let word = field.text();
            if let Some(code) = values::code_of(&word) {
                written.code = code;
                written.value = fields.get(at + 1..)?;
                return Some(written);
            }
            match word.split_once(':') {
                Some(("vendor", class)) => {
                    written.vendor_class = Some(class.to_owned());
                    written.outer = Some(VENDOR_OPTIONS);
                }
                Some(("encap", outer)) => written.outer = Some(outer.parse().ok()?),
                Some(("option" | "vi-encap", _)) => return None,
                _ => written.needs.push(Need::new(tags::without_prefix(&word))),
            }
        }
        None
    }

    /// What the client gets. None if the value does not fit.
    fn bytes(&self) -> Option<Vec<u8>> {
        if self.outer.is_none() {
            return values::of_option(self.code, self.value);
        }
        let value = values::of_sub_option(self.value);
        let length = u8::try_from(value.len()).ok()?;
        Some([vec![self.code, length], value].concat())
    }
}

fn option(import: &mut Import<'_>, line: &DnsmasqLine) -> Option<Setting> {
    if line.words().iter().any(|it| it.starts_with("option6:")) {
        line.left_out(&mut import.report, &[], "Muster serves no IPv6.");
        return None;
    }
    let Some(written) = DnsmasqOption::parse(&line.fields) else {
        let text = "Muster does not know this option, and clients do not get it.";
        line.left_out(&mut import.report, &[Field::AnyOption], text);
        return None;
    };
    let key = match written.outer.unwrap_or(written.code) {
        SERVER_ADDRESS => ScopeKey::NextServer,
        code if import.may_set(code, &line.place, &line.subject()) => ScopeKey::Option(code),
        _ => return None,
    };
    import.report.decides(&line.place, &[key.field()]);
    let Some(bytes) = written.bytes() else {
        let text = "The value does not fit the option, and is left out.";
        // With names, dnsmasq is less strict than Muster.
        match options::has_addresses(written.code) {
            true => line.refused(&mut import.report, text),
            false => line.left_out(&mut import.report, &[], text),
        }
        return None;
    };
    let origin = match written.outer {
        Some(_) => Origin::SubOption,
        None => Origin::Option,
    };
    let mut setting = Setting::new(line.clone(), origin, written.needs);
    if let Some(class) = &written.vendor_class {
        setting.clients = of_vendor(import, class, line)?;
    }
    if let ScopeKey::Option(code) = key {
        report_differences(line, code, &bytes, &mut import.report);
        if line.name == "dhcp-option-force" {
            import.dhcp.forced.push(ForcedOption {
                code,
                place: line.place.clone(),
                subject: line.subject(),
            });
        }
    }
    setting.set(key, bytes);
    Some(setting)
}

/// The clients that get the sub-options of a vendor. None if Muster does not send them.
fn of_vendor(import: &mut Import<'_>, class: &str, line: &DnsmasqLine) -> Option<Clients> {
    let report = &mut import.report;
    if class.starts_with("PXEClient") {
        let text = "Muster tells PXE firmware by itself to load its file immediately.";
        line.left_out(report, &[], text);
        return None;
    }
    let text =
        "With the options of a vendor, dnsmasq repeats the client's vendor class. Muster does not.";
    line.differs(report, &[Field::Option(VENDOR_CLASS)], text);
    if class.is_empty() {
        return Some(Clients::EVERYONE);
    }
    let clients = tags::with_class(VENDOR_CLASS, class, line, report);
    Some(import.clients_or_nobody(clients, &line.place, &line.subject()))
}

/// Says where Muster sends an option otherwise than dnsmasq.
fn report_differences(line: &DnsmasqLine, code: u8, bytes: &[u8], report: &mut MigrationReport) {
    if bytes.is_empty() {
        return;
    }
    let names_itself = line.words().iter().any(|word| word == "0.0.0.0");
    if names_itself && !options::has_addresses(code) && !ROUTES.contains(&code) {
        let text =
            "dnsmasq may put its own address in the place of 0.0.0.0. Muster sends it as it is.";
        line.differs(report, &[], text);
    }
    if code == SERVER_NAME {
        let text = "A client that does not ask for this option got it in the field `sname`, which Muster leaves empty.";
        let fields = [Field::ServerName];
        report.note(
            FindingKind::Check,
            &fields,
            &line.place,
            &line.subject(),
            text,
        );
    }
}
