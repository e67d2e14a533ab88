//! `pxe-service=0,"Raspberry Pi Boot"`. A Pi says that it is a PC with a BIOS, and boots from the network only if it finds
//! this text in the menu of option 43. It takes no boot file, and loads from the DHCP server or from that of option 66.

use super::options::{ITSELF, MenuItem, Origin, Setting};
use super::tags::VENDOR_CLASS;
use crate::Import;
use crate::dhcp::clients::Clients;
use crate::dhcp::{ForcedOption, SERVER_NAME, ScopeKey, VENDOR_OPTIONS};
use crate::report::Field;

const BIOS: u16 = 0;
const PXE_CLIENT: &str = "PXEClient";

/// Sub-options of option 43 (PXE 2.1, table 2-1).
const DISCOVERY_CONTROL: u8 = 6;
const MENU: u8 = 9;
const PROMPT: u8 = 10;
const END: u8 = 255;

/// Bits of the discovery control: no search for boot servers, and no menu for a client that has got a file.
const NO_SEARCH: u8 = 0b0011;
const FILE_FIRST: u8 = 0b1000;

/// A time-out of no seconds, and the text that dnsmasq shows.
const DEFAULT_PROMPT: [u8; 6] = [PROMPT, 4, 0, b'P', b'X', b'E'];

pub fn is_pi_item(item: &MenuItem) -> bool {
    item.architecture() == Some(BIOS) && item.text().contains("Raspberry Pi")
}

/// What the items for a Pi give, the strongest first.
pub fn settings(import: &mut Import<'_>, menu: &[MenuItem]) -> Vec<Setting> {
    let for_bios = Vec::from_iter(menu.iter().filter(|item| item.architecture() == Some(BIOS)));
    // PCs get the same option, and must go on loading their files.
    let has_files = for_bios.iter().any(|item| item.file().is_some());
    let control = NO_SEARCH | if has_files { FILE_FIRST } else { 0 };
    let mut settings = Vec::new();
    for item in menu.iter().filter(|item| is_pi_item(item)) {
        let fields = [Field::Option(VENDOR_OPTIONS)];
        let Some(option) = menu_option(control, item.text()) else {
            let text = "Its text is too long for a menu.";
            item.line.left_out(&mut import.report, &fields, text);
            continue;
        };
        if for_bios.len() > 1 || !item.is_local_boot() {
            let text = "The menu has only this text, which a Raspberry Pi looks for. A PC loads its file, or else boots its disk.";
            item.line.differs(&mut import.report, &fields, text);
        }
        let mut setting = for_pi(item, Origin::Menu);
        setting.set(ScopeKey::Option(VENDOR_OPTIONS), option);
        settings.push(setting);
        settings.extend(old_server(import, item));
    }
    let first = menu.iter().find(|item| is_pi_item(item));
    settings.extend(first.map(|item| for_all_pxe_clients(import, item)));
    settings
}

/// Option 43 with one item, which has the type 0: a PC boots from its disk. None if the text does not fit.
fn menu_option(control: u8, text: &str) -> Option<Vec<u8>> {
    let mut item = vec![0, 0, u8::try_from(text.len()).ok()?];
    item.extend(text.as_bytes());
    let mut option = vec![DISCOVERY_CONTROL, 1, control];
    option.extend(DEFAULT_PROMPT);
    option.extend([MENU, u8::try_from(item.len()).ok()?]);
    option.extend(item);
    option.push(END);
    Some(option)
}

fn pxe_clients() -> Clients {
    Clients::is(|condition| condition.vendor_classes = vec![format!("{PXE_CLIENT}*")])
}

fn for_pi(item: &MenuItem, origin: Origin) -> Setting {
    let mut setting = Setting::new(item.line.clone(), origin, item.needs.clone());
    let bios = Clients::is(|condition| condition.architectures = vec![BIOS]);
    setting.clients = pxe_clients().and(bios);
    setting
}

/// Keeps a Pi loading from the old server. None if its address is not known.
fn old_server(import: &mut Import<'_>, item: &MenuItem) -> Option<Setting> {
    let fields = [Field::Option(SERVER_NAME)];
    if import.options.server.is_empty() {
        let text = "A Raspberry Pi will ask Muster for its files. Upload them as artifacts, or import again with --server.";
        item.line.differs(&mut import.report, &fields, text);
        return None;
    }
    let text = "A Raspberry Pi loads its files from the DHCP server, unless option 66 names another one. So that option now names \
                the old server, which must stay up.";
    item.line.differs(&mut import.report, &fields, text);
    let mut setting = for_pi(item, Origin::Fallback);
    setting.set(ScopeKey::Option(SERVER_NAME), ITSELF.into());
    Some(setting)
}

/// With any menu, dnsmasq tells all PXE clients that it is a PXE server, whatever their architectures and tags are.
fn for_all_pxe_clients(import: &mut Import<'_>, item: &MenuItem) -> Setting {
    let line = &item.line;
    let mut setting = Setting::new(line.clone(), Origin::WithoutMenu, Vec::new());
    setting.clients = pxe_clients();
    let mut option = vec![DISCOVERY_CONTROL, 1, FILE_FIRST];
    option.extend(DEFAULT_PROMPT);
    option.push(END);
    setting.set(ScopeKey::Option(VENDOR_OPTIONS), option);
    setting.set(ScopeKey::Option(VENDOR_CLASS), PXE_CLIENT.into());
    import.dhcp.forced.push(ForcedOption {
        code: VENDOR_CLASS,
        place: line.place.clone(),
        subject: line.subject(),
    });
    setting
}
