//! The boot data in a reply, in the form that each firmware and loader understands.

use std::net::Ipv4Addr;

use muster_input::options::boot::BootSettings;
use muster_storage::model::{Loader, Platform};

use super::request::{Firmware, Request};
use crate::boot::loaders::standard;

/// How the file names of pxelinux and of its HTTP variant end.
const PXELINUX: &str = "pxelinux.0";

/// Long enough to read the error on the screen.
const PXELINUX_REBOOT_SECS: u32 = 10;

/// Boot data of one reply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Boot {
    /// `siaddr`: where the file is.
    pub server: Option<Ipv4Addr>,
    /// Option 66.
    pub server_name: Option<String>,
    /// `file` and option 67. Empty for a device that gets only a server.
    pub file: String,
    /// Option 67, if the site sets it apart from `file`.
    pub file_option: Option<String>,
    /// Further options by code: 43, 60, 97, 175, 211.
    pub options: Vec<(u8, Vec<u8>)>,
}

/// Boot data that the site has configured. It overrides the defaults.
#[derive(Clone, Debug, Default)]
pub struct Overrides {
    /// The server and the file. That file wins over `loader`.
    pub site: BootSettings,
    /// Whether option 66 is sent as it is set, even if it is another address than `next_server`.
    pub keeps_server_name: bool,
    /// The loader that the machine, its profiles or its subnet name.
    pub loader: Option<Loader>,
    /// Whether iPXE reads its script by TFTP. It then keeps asking until some node holds the virtual IP; by HTTP it
    /// would give up when the host of a killed node refuses the connection.
    pub script_by_tftp: bool,
    /// Option 43 for PXE ROMs.
    pub vendor_options: Option<Vec<u8>>,
}

/// The boot data as it is configured, without options for firmware. `usual` is the server of a file that names none.
pub fn plain(site: &BootSettings, usual: Option<Ipv4Addr>) -> Boot {
    let file = site.file.clone().unwrap_or_default();
    let needs_server = !file.is_empty() && !file.contains("://") && site.server_name.is_none();
    let mut server = site.next_server.or(usual.filter(|_| needs_server));
    let mut server_name = site.server_name.clone();
    if !site.is_exact {
        server = server.or(site.named_server());
        server_name = server_name.or_else(|| server.map(|address| address.to_string()));
    }
    Boot {
        server,
        server_name,
        file,
        file_option: site.file_option.clone(),
        options: Vec::new(),
    }
}

/// The platform for a protocol and an architecture (RFC 4578 §2.1 and the IANA registry). None for an unsupported
/// architecture.
pub fn platform(firmware: Firmware, architecture: u16) -> Option<Platform> {
    let of_family = match architecture {
        // PC BIOS, and its HTTP boot.
        0 | 20 => [Platform::Bios, Platform::HttpBios, Platform::IpxeBios],
        // x86 UEFI, 32 bits.
        6 | 15 => [Platform::UefiIa32, Platform::HttpIa32, Platform::IpxeIa32],
        // x86-64 UEFI; 9 is what old firmware sends for it.
        7 | 9 | 16 | 17 => [Platform::UefiX64, Platform::HttpX64, Platform::IpxeX64],
        // ARM64 UEFI.
        11 | 19 => [
            Platform::UefiArm64,
            Platform::HttpArm64,
            Platform::IpxeArm64,
        ],
        _ => return None,
    };
    let [pxe, http, ipxe] = of_family;
    Some(match firmware {
        Firmware::Pxe => pxe,
        Firmware::Http => http,
        Firmware::Ipxe => ipxe,
    })
}

/// The platform of the client. A PXE ROM that names no architecture is taken for a PC BIOS.
pub fn platform_of(request: &Request) -> Option<Platform> {
    let firmware = request.firmware?;
    let architecture = match firmware {
        Firmware::Http => request.architecture?,
        Firmware::Pxe | Firmware::Ipxe => request.architecture.unwrap_or(0),
    };
    platform(firmware, architecture)
}

/// The loader for a platform: the configured one, or else that of the distribution's `ipxe` package.
pub fn loader(platform: Platform, chosen: Option<&Loader>) -> &str {
    chosen.map_or(standard(platform).name, Loader::as_str)
}

/// What the client loads, on the node at `address`.
fn file(
    request: &Request,
    firmware: Firmware,
    address: Ipv4Addr,
    boot_port: u16,
    overrides: &Overrides,
) -> Option<String> {
    let chosen = overrides.loader.as_ref();
    let platform = platform_of(request);
    let loader = |platform| loader(platform, chosen).to_owned();
    match firmware {
        Firmware::Pxe => platform.map(loader),
        Firmware::Http => {
            let file = loader(platform?);
            match file.contains("://") {
                true => Some(file),
                false => Some(format!("http://{address}:{boot_port}/{file}")),
            }
        }
        // Another iPXE is chained from the script, which can tell the two apart.
        Firmware::Ipxe if request.ipxe_fetches_by_http => match chosen {
            Some(loader) if !loader.restarts_ipxe() => Some(loader.as_str().to_owned()),
            _ if overrides.script_by_tftp => Some(match request.client.mac {
                // iPXE sends no query by TFTP.
                Some(mac) => format!(
                    "tftp://{address}/boot.ipxe-01-{}",
                    crate::boot::script::dashed(mac)
                ),
                None => format!("tftp://{address}/boot.ipxe"),
            }),
            _ => Some(script_url(request, address, boot_port)),
        },
        // Without HTTP, this iPXE could not fetch the script.
        Firmware::Ipxe => platform.map(loader),
    }
}

/// The configured boot data, completed with Muster's own. None if there is no file for the client.
fn completed(
    request: &Request,
    firmware: Firmware,
    address: Ipv4Addr,
    boot_port: u16,
    overrides: &Overrides,
) -> Option<Boot> {
    let ours = || file(request, firmware, address, boot_port, overrides);
    let mut site = overrides.site.clone();
    if firmware == Firmware::Ipxe && request.ipxe_fetches_by_http {
        site = site.for_ipxe();
    }
    let server = site.server().unwrap_or(address);
    let keeps_name = overrides.keeps_server_name || site.named_server().is_none();
    let kept_name = site.server_name.filter(|_| keeps_name);
    Some(Boot {
        server: Some(server),
        server_name: kept_name.or_else(|| Some(server.to_string())),
        file: site.file.or_else(ours)?,
        file_option: site.file_option,
        options: Vec::new(),
    })
}

/// Boot data from the node at `address` for the client of `request`. None for clients that did not ask for it: an
/// operating system would misread a boot file name.
pub fn boot(
    request: &Request,
    address: Ipv4Addr,
    boot_port: u16,
    overrides: &Overrides,
    proxy: bool,
) -> Option<Boot> {
    let firmware = request.firmware?;
    let mut boot = if overrides.site.is_exact && overrides.site.file.is_some() {
        plain(&overrides.site, Some(address))
    } else {
        completed(request, firmware, address, boot_port, overrides)?
    };
    match firmware {
        // Option 175 saves the three seconds in which iPXE waits for a proxyDHCP server. In proxy mode this node is
        // that server, so iPXE must wait, and recognises it by the vendor class.
        Firmware::Ipxe if proxy => boot.options.push((60, b"PXEClient".to_vec())),
        Firmware::Ipxe => boot.options.push((175, vec![176, 1, 1])),
        Firmware::Pxe => {
            boot.options.push((60, b"PXEClient".to_vec()));
            // PXE 2.1 §2.4.1, discovery control: no prompt, no discovery, boot the named file.
            let own = || vec![6, 1, 8, 255];
            let vendor = overrides.vendor_options.clone().unwrap_or_else(own);
            boot.options.push((43, vendor));
        }
        Firmware::Http => boot.options.push((60, b"HTTPClient".to_vec())),
    }
    // RFC 5071 §6: seconds until pxelinux reboots after a failure. The default is five minutes.
    if boot.file.ends_with(PXELINUX) {
        boot.options
            .push((211, PXELINUX_REBOOT_SECS.to_be_bytes().to_vec()));
    }
    // RFC 4578 §2.3: the reply carries the machine identifier of the request.
    if let Some(id) = &request.machine_id {
        boot.options.push((97, id.clone()));
    }
    Some(boot)
}

/// The per-machine iPXE script on the node at `address`.
fn script_url(request: &Request, address: Ipv4Addr, boot_port: u16) -> String {
    let query = match request.client.mac {
        Some(mac) => format!("?mac={mac}"),
        None => String::new(),
    };
    format!("http://{address}:{boot_port}/boot.ipxe{query}")
}
