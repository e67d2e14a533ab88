//! Which interfaces of a system are IPoIB, and how Muster knows their ports.

use muster_model::Mac;

use super::cards::Card;

/// The address of an IPoIB interface (RFC 4391 §9.1.1). Cobbler takes it in place of a MAC.
pub struct PortAddress([u8; 20]);

impl PortAddress {
    pub fn of(card: &Card) -> Option<Self> {
        let digits = card.text("mac_address").replace(':', "");
        hex::decode(digits).ok()?.try_into().ok().map(Self)
    }

    /// The only part that does not change.
    pub fn guid(&self) -> &[u8] {
        &self.0[12..]
    }

    /// The MAC by which DHCP knows the port: its GUID without the fourth and the fifth byte.
    pub fn mac(&self) -> Mac {
        let [.., a, b, c, _, _, d, e, f] = self.0;
        Mac([a, b, c, d, e, f])
    }

    pub fn with_colons(&self) -> String {
        self.0.map(|byte| format!("{byte:02x}")).join(":")
    }
}

/// Marks the ports, and their partitions such as `ib0.8001`.
pub fn mark(cards: &mut [Card]) {
    let ports = cards.iter().filter(|card| is_port(card));
    let ports: Vec<String> = ports.map(|card| card.name.clone()).collect();
    for card in cards {
        let parent = card.name.split('.').next().unwrap_or_default();
        card.is_infiniband = ports
            .iter()
            .any(|port| *port == card.name || port == parent);
    }
}

/// An interface has only one type, so the members of a bond are known by their addresses or their names.
fn is_port(card: &Card) -> bool {
    match card.kind().as_str() {
        "infiniband" => true,
        "" | "na" | "slave" | "bond_slave" if card.text("mac_address").is_empty() => {
            is_port_name(&card.name)
        }
        "" | "na" | "slave" | "bond_slave" => PortAddress::of(card).is_some(),
        _ => false,
    }
}

/// A name from the kernel or from systemd, such as `ib0` or `ibp1s0`. `ibft0` is Ethernet.
fn is_port_name(name: &str) -> bool {
    name.strip_prefix("ib").is_some_and(|rest| {
        let number = rest.strip_prefix(['o', 'p', 'P', 's']).unwrap_or(rest);
        number.starts_with(|sign: char| sign.is_ascii_digit())
    })
}
