//! Explains why firmware for which Muster has no boot loader, such as U-Boot or that of POWER machines, got no boot file.

use dhcproto::v4::MessageType;

use super::decide::{DhcpAction, Reason};
use super::firmware;
use super::request::Request;

/// Petitboot boots from the configuration file in this option (RFC 5071 §4).
const CONFIG_FILE: u8 = 209;

fn is_u_boot(request: &Request) -> bool {
    let vendor = request.client.traits.vendor_class.as_deref();
    let start = vendor.and_then(|vendor| vendor.get(..6));
    start.is_some_and(|start| start.eq_ignore_ascii_case("U-Boot"))
}

/// Whether this is a DISCOVER of firmware that Muster cannot boot by itself.
pub fn has_no_loader(request: &Request) -> bool {
    request.kind == MessageType::Discover
        && (request.architecture.is_some() || is_u_boot(request))
        && firmware::platform_of(request).is_none()
}

/// The firmware in words. The numbers are those of IANA's registry of processor architecture types.
fn firmware_name(request: &Request) -> String {
    let name = match request.architecture {
        _ if is_u_boot(request) => "U-Boot",
        Some(21..=24) => "U-Boot",
        Some(12..=14) => "POWER firmware or Petitboot",
        _ => "its firmware",
    };
    match request.architecture {
        Some(number) => format!("{name} (architecture {number})"),
        None => name.to_owned(),
    }
}

/// Why such firmware gets no boot file by this action, with the remedy. None for other clients, and if it gets one.
pub fn explain(request: &Request, action: &DhcpAction) -> Option<String> {
    if !has_no_loader(request) {
        return None;
    }
    let is_proxy = match action {
        DhcpAction::Reply(reply) => {
            let has_file = reply
                .boot
                .as_ref()
                .is_some_and(|boot| !boot.file.is_empty());
            if has_file || request.asks(CONFIG_FILE) && reply.parameters.contains_key(&CONFIG_FILE)
            {
                return None;
            }
            false
        }
        DhcpAction::Silent(Reason::NotForProxy) => true,
        DhcpAction::Silent(_)
        | DhcpAction::Propose(_)
        | DhcpAction::Confirm
        | DhcpAction::TakeOver(_) => {
            return None;
        }
    };
    let remedy = match request.firmware.and(request.architecture) {
        Some(number) => format!("set option 67 in a class with `match: {{architectures: [{number}]}}`"),
        None if is_proxy => "proxy mode answers only PXE, HTTP Boot and iPXE, so set the file on the other DHCP server".to_owned(),
        None => "it is no PXE client, so it needs option 67 in its reservation, or in a class that names it in \
                 `vendor_classes` or `macs`, or `boot_data_for_all` in the subnet"
            .to_owned(),
    };
    let name = firmware_name(request);
    Some(format!("Muster has no boot loader for {name}; {remedy}"))
}
