//! DHCPv6 and what follows from it, packet by packet.

mod addresses;
mod boot;
mod codec;
mod names;
mod options;
mod relays;

use std::net::Ipv6Addr;

use muster_node::boot::first_loader::LoaderFiles;
use muster_node::dhcp6::boot_url::BootServers;
use muster_node::dhcp6::client::Arrival;
use muster_node::dhcp6::decide::{Dhcp6Decision, NodeStatus, Silence, decide, server_duid};
use muster_node::dhcp6::message::{
    Association, Dhcp6Options, Dhcp6Packet, DhcpOption, Message, MessageType, code,
};
use muster_storage::model::{Member, Seen};
use muster_storage::{Command, Mac};

use crate::world::{MAC, World};

/// The address of [`MAC`] in the subnet `lab`, worked out by hand from RFC 4291.
const OWN: &str = "2001:db8:77:0:5054:ff:fe00:50";

/// The link-local address that firmware makes from [`MAC`].
const LINK_LOCAL: &str = "fe80::5054:ff:fe00:50";

/// A DUID-UUID, which names no NIC.
const DUID: &[u8] = b"\0\x040123456789abcdef";

const IAID: [u8; 4] = [1, 2, 3, 4];

const SITE: &str = "
- {kind: subnet6, name: lab, cidr: '2001:db8:77::/64', dns_servers: ['2001:db8:77::53'], domain_name: lab.example, lease_secs: 1000}
- {kind: subnet6, name: far, cidr: '2001:db8:78::/64'}
- {kind: machine, name: web1, macs: ['52:54:00:00:00:50']}
";

fn ip6(text: &str) -> Ipv6Addr {
    text.parse().unwrap()
}

/// The nodes `a` and `b` with the addresses `::11` and `::12` in `lab`, and further objects.
fn site(objects: &str) -> World {
    let mut world = World::of(&format!("{SITE}{objects}"));
    for (name, address) in [("a", "2001:db8:77::11"), ("b", "2001:db8:77::12")] {
        let member = Member {
            addresses6: vec![ip6(address)],
            ..world.state.member_named(name).unwrap().clone()
        };
        world.apply(Command::UpdateMember(Box::new(member)));
    }
    world
}

/// A packet of a client, and how the node that gets it is doing.
#[derive(Clone)]
struct Query {
    packet: Dhcp6Packet,
    arrival: Arrival,
    is_draining: bool,
    holds_virtual_ip: bool,
}

impl Query {
    /// A valid message of [`MAC`] on the link of the nodes.
    fn new(world: &World, kind: MessageType) -> Self {
        use MessageType::{Decline, InformationRequest, Release, Renew, Request};
        let mut options = Dhcp6Options::default();
        options.push(code::CLIENT_ID, DUID);
        if matches!(kind, Request | Renew | Release | Decline) {
            options.push(code::SERVER_ID, server_duid(&world.state));
        }
        if kind != InformationRequest {
            options.push(code::IA_NA, association(IAID, &[]));
        }
        let message = Message {
            kind,
            transaction: [7, 8, 9],
            options,
        };
        Self {
            packet: Dhcp6Packet {
                relays: Vec::new(),
                message,
            },
            arrival: Arrival {
                source: ip6(LINK_LOCAL),
                destination: ip6("ff02::1:2"),
                frame_source: Some(Mac(MAC)),
                link: world.state.member(world.node).unwrap().addresses6.clone(),
            },
            is_draining: false,
            holds_virtual_ip: false,
        }
    }

    fn without(mut self, code: u16) -> Self {
        self.packet
            .message
            .options
            .0
            .retain(|option| option.code != code);
        self
    }

    /// With this option in place of those that have its code.
    fn with(self, code: u16, value: impl Into<Vec<u8>>) -> Self {
        self.without(code).and(code, value)
    }

    fn and(mut self, code: u16, value: impl Into<Vec<u8>>) -> Self {
        self.packet
            .message
            .options
            .0
            .push(DhcpOption::new(code, value));
        self
    }

    fn naming(self, addresses: &[&str]) -> Self {
        self.with(code::IA_NA, association(IAID, addresses))
    }

    /// As UEFI sends it, with a vendor class and an architecture.
    fn by_firmware(self, class: &str, architecture: u16) -> Self {
        let length = u16::try_from(class.len()).unwrap().to_be_bytes();
        self.with(
            code::VENDOR_CLASS,
            [&343u32.to_be_bytes()[..], &length, class.as_bytes()].concat(),
        )
        .with(code::ARCHITECTURE, architecture.to_be_bytes())
    }

    fn by_pxe(self) -> Self {
        self.by_firmware("PXEClient:Arch:00007:UNDI:003001", 7)
    }

    /// The decision. Both packets go through their wire format.
    fn ask(&self, world: &World) -> Result<Dhcp6Decision, Silence> {
        let boot_servers = BootServers {
            files: LoaderFiles {
                node: world.node,
                live: &|node| Some(node) != world.dead,
                holds: &|node, _| world.holders.contains(&node),
                lacks: &|name| world.lacking.iter().any(|lacking| name.contains(lacking)),
            },
            boot_port: 8091,
            is_usable: &|_| self.holds_virtual_ip,
            holder_lacks: &|_, _| false,
        };
        let node = NodeStatus {
            is_healthy: world.quorum,
            is_draining: self.is_draining,
            peers_on_link: &|_| {
                let members = world.state.members().map(|member| member.id);
                members
                    .filter(|id| *id != world.node && Some(*id) != world.dead)
                    .collect()
            },
            boot_servers,
        };
        let received =
            |packet: &Dhcp6Packet| Dhcp6Packet::decode(&packet.encode().unwrap()).unwrap();
        let answer = decide(&world.state, &received(&self.packet), &self.arrival, &node)?;
        Ok(Dhcp6Decision {
            reply: received(&answer.reply),
            ..answer
        })
    }

    fn options(&self, world: &World) -> Dhcp6Options {
        self.ask(world).unwrap().reply.message.options
    }

    /// The addresses in the first IA_NA of the answer, each with its valid lifetime.
    fn granted(&self, world: &World) -> Vec<(String, u32)> {
        let granted = Association::decode(self.options(world).get(code::IA_NA).unwrap()).unwrap();
        let lifetimes = granted.options.all(code::IA_ADDRESS);
        let lifetimes =
            lifetimes.map(|value| u32::from_be_bytes(value[20..24].try_into().unwrap()));
        granted
            .addresses()
            .map(|address| address.to_string())
            .zip(lifetimes)
            .collect()
    }

    fn address(&self, world: &World) -> String {
        self.granted(world).remove(0).0
    }

    /// Asks both nodes, and writes the steps that they report. Returns how many these are.
    fn record(&self, world: &mut World) -> usize {
        let mut count = 0;
        for name in ["b", "a"] {
            world.node = world.state.member_named(name).unwrap().id;
            if let Some((machine, step)) = self.ask(world).unwrap().step {
                let seen = vec![Seen {
                    machine,
                    at: world.now,
                    step,
                }];
                world.apply(Command::Saw {
                    node: world.node,
                    seen,
                });
                count += 1;
            }
        }
        count
    }
}

fn association(id: [u8; 4], addresses: &[&str]) -> Vec<u8> {
    let mut association = Association {
        id,
        ..Association::default()
    };
    for address in addresses {
        association.add_address(ip6(address), 0);
    }
    association.encode().unwrap()
}

fn status(options: &Dhcp6Options) -> Option<u16> {
    Some(u16::from_be_bytes(
        *options.get(code::STATUS)?.first_chunk()?,
    ))
}
