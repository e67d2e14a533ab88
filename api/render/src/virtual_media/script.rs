//! The iPXE script in the ISO of a machine. It tries the reserved addresses, then DHCP on each NIC, and starts again.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::{IpAddr, Ipv4Addr};

use muster_storage::State;
use muster_storage::model::{Mac, Machine, Reservation, Subnet};

use super::template::SCRIPT_BYTES;
use crate::nodes::{NodeView, reached_at};

/// How long a link may take to come up.
const LINK_MS: u32 = 20_000;

/// How long a node may be silent.
const SILENCE_MS: u32 = 10_000;

/// The fewest requests on one NIC. Together they outlast the 50 s for which spanning tree may block a port.
const REQUESTS_MIN: usize = 6;

const BEGINNING: &str = "#!ipxe\necho muster: booting from virtual media\n:start\n";
const END: &str = "echo muster: no NIC of this machine reaches a node\nsleep 5 ||\ngoto start\n";

/// One way to reach the nodes.
struct NicSetup<'a> {
    mac: Mac,
    /// Without it, the NIC uses DHCP.
    reserved: Option<(Ipv4Addr, &'a Subnet)>,
}

/// The script of a machine, exactly as long as a placeholder. That is room for about 60 setups; later ones are left out.
pub fn script(state: &State, machine: &Machine) -> Vec<u8> {
    let mut text = BEGINNING.to_owned();
    for (number, setup) in setups(state, machine).iter().enumerate() {
        let commands = setup.commands(state, number);
        if text.len() + commands.len() + END.len() > SCRIPT_BYTES {
            break;
        }
        text.push_str(&commands);
    }
    text.push_str(END);
    let mut bytes = text.into_bytes();
    bytes.resize(SCRIPT_BYTES, b'\n');
    bytes
}

/// Reserved addresses come first, because an install refuses an address that some other DHCP server may hand out.
fn setups<'a>(state: &'a State, machine: &Machine) -> Vec<NicSetup<'a>> {
    let addresses: BTreeSet<Ipv4Addr> = state.kept_for(machine).collect();
    let mut setups = Vec::new();
    for &mac in &machine.macs {
        for &address in &addresses {
            if let Some(reservation) = state.get::<Reservation>(&address.to_string())
                && (reservation.mac.is_none() || reservation.macs().any(|named| named == mac))
                && state.withheld_from(reservation).is_none()
                && let Some(subnet) = state.subnet_with(&[address], address)
            {
                let reserved = Some((address, subnet));
                setups.push(NicSetup { mac, reserved });
            }
        }
    }
    let by_dhcp = machine.macs.iter().map(|&mac| NicSetup {
        mac,
        reserved: None,
    });
    setups.extend(by_dhcp);
    setups
}

impl NicSetup<'_> {
    /// Finds the NIC, sets it up and asks the nodes. If none answers, it closes the NIC. `number` makes labels unique.
    fn commands(&self, state: &State, number: usize) -> String {
        let mac = self.mac;
        let address = self.address_commands(number);
        let requests = self.requests(state);
        format!(
            "set nic:int32 0\n\
             :find-{number}\n\
             isset ${{net${{nic}}/mac}} || goto next-{number}\n\
             iseq ${{net${{nic}}/mac}} {mac} && goto open-{number} ||\n\
             inc nic && goto find-{number} || goto next-{number}\n\
             :open-{number}\n\
             iflinkwait --timeout {LINK_MS} net${{nic}} || goto close-{number}\n\
             {address}\
             {requests}\
             :close-{number}\n\
             ifclose net${{nic}} ||\n\
             clear net${{nic}}/ip ||\n\
             clear net${{nic}}/netmask ||\n\
             clear net${{nic}}/gateway ||\n\
             :next-{number}\n"
        )
    }

    fn address_commands(&self, number: usize) -> String {
        let Some((address, subnet)) = self.reserved else {
            return format!("ifconf -c dhcp net${{nic}} || goto close-{number}\n");
        };
        let netmask = subnet.cidr.netmask();
        let mut text = format!("set net${{nic}}/ip {address}\nset net${{nic}}/netmask {netmask}\n");
        if let Some(router) = subnet.routers.first() {
            let _ = writeln!(text, "set net${{nic}}/gateway {router}");
        }
        text
    }

    /// Names all servers, also dead ones: nodes can disagree on who is live, and the ISO must be the same on each.
    fn requests(&self, state: &State) -> String {
        let client = self.reserved.map(|(address, _)| IpAddr::V4(address));
        let nodes: Vec<NodeView> = state
            .servers()
            .map(|member| NodeView {
                address: reached_at(state, member, client),
                ..NodeView::of(member)
            })
            .collect();
        let mut text = String::new();
        for node in nodes.iter().cycle().take(nodes.len().max(REQUESTS_MIN)) {
            let (url, mac) = (node.url(), self.mac);
            let _ = writeln!(
                text,
                "chain --replace --autofree --timeout {SILENCE_MS} {url}/boot.ipxe?mac={mac} ||"
            );
        }
        text
    }
}
