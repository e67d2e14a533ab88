//! DHCP clients that get, renew, release, decline and forget addresses, directly and through a relay, and record the
//! answers.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use dhcproto::v4::{DhcpOption, Message, MessageType};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::endpoints::Endpoints;
use super::history::{Exchange, History, HistoryRecord, Intent, Response};
use crate::clients::dhcp::{LabDhcpClient, LabDhcpReply, Port, RETRIES};
use crate::clients::ethernet::{Mac, mac_text};
use crate::lab::{Lab, LabHost};

/// Promised lease time: short, so that addresses change hands within a run.
pub const LEASE: u32 = 40;
/// The clients' network; machines have reservations in it.
pub const SUBNET: &str = "\
kind: settings
name: cluster
decline_secs: 30
---
kind: subnet
name: lab
cidr: 10.77.0.0/16
pools: [10.77.8.0-10.77.11.255]
routers: [10.77.0.1]
lease_secs: 40
";
/// Addresses of the pool that many clients ask for.
const CONTESTED: u8 = 24;
/// The number of clients on one port.
const CLIENTS: u32 = 24;
/// The time-outs of a renewal. The client tries again later.
const RENEWING: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(2)];

/// What a client holds.
#[derive(Clone, Debug)]
struct Held {
    address: Ipv4Addr,
    /// Server identifier, and its location if it sent the ACK itself.
    server: Option<Ipv4Addr>,
    at: Option<(Mac, Ipv4Addr)>,
    until: Instant,
}

/// A number of clients that take turns.
pub struct Leases<'a> {
    endpoints: &'a Endpoints,
    history: &'a History,
    host: LabHost,
    relayed: bool,
    family: u8,
}

/// An answer, or none, with its times.
struct Attempt {
    start: Instant,
    requested: Instant,
    reply: Option<LabDhcpReply>,
}

impl<'a> Leases<'a> {
    /// Clients with MACs of their own; if `relayed`, behind the relay with this number.
    pub fn new(
        lab: &Lab,
        endpoints: &'a Endpoints,
        history: &'a History,
        number: u8,
        relayed: bool,
    ) -> Result<Self> {
        let address = relayed.then(|| Ipv4Addr::new(10, 77, 0, 200 + number));
        let host = lab.host(&format!("dhcp{number}"), address)?;
        crate::clients::fleet::widen(&host)?;
        Ok(Self {
            endpoints,
            history,
            host,
            relayed,
            family: 0x40 + number,
        })
    }

    /// Runs until `over`.
    pub fn run(&self, seed: u64, over: &AtomicBool) -> Result<()> {
        let mut rng = StdRng::seed_from_u64(seed);
        let clients: Vec<LabDhcpClient> = (0..CLIENTS)
            .map(|number| LabDhcpClient::numbered(self.family, number))
            .collect();
        let mut held: Vec<Option<Held>> = vec![None; clients.len()];
        let mut port = self.open(&self.endpoints.addresses())?;
        while !over.load(Ordering::Relaxed) {
            port.relay_to(&self.endpoints.addresses());
            let index = rng.random_range(0..clients.len());
            let (Some(client), Some(slot)) = (clients.get(index), held.get_mut(index)) else {
                continue;
            };
            *slot = self.act(&port, client, slot.take(), &mut rng, over)?;
            thread::sleep(Duration::from_millis(rng.random_range(50..350)));
        }
        Ok(())
    }

    fn open(&self, servers: &[Ipv4Addr]) -> Result<Port> {
        match self.relayed {
            true => Port::relay(&self.host, servers, Vec::new()),
            false => Port::direct(&self.host),
        }
    }

    /// One random action of a client. Returns what it then holds.
    fn act(
        &self,
        port: &Port,
        client: &LabDhcpClient,
        held: Option<Held>,
        rng: &mut StdRng,
        over: &AtomicBool,
    ) -> Result<Option<Held>> {
        let Some(held) = held.filter(|held| held.until > Instant::now()) else {
            let contested = rng.random_bool(0.5).then(|| contested(rng));
            return self.bind(port, client, contested, over);
        };
        match rng.random_range(0..20) {
            0..3 => self.bind(port, client, Some(held.address), over),
            3..7 if held.at.is_some() && !self.relayed => {
                self.renew(port, client, held, Intent::Renew)
            }
            3..12 => self.renew(port, client, held, Intent::Rebind),
            12..14 => self.renew(port, client, held, Intent::Reboot),
            14..18 => self.give_up(port, client, &held, Intent::Release),
            18 => self.give_up(port, client, &held, Intent::Decline),
            // It is switched off, and forgets.
            _ => Ok(None),
        }
    }

    /// Gets an address with the time-outs of a ROM. Restarts after a NAK.
    fn bind(
        &self,
        port: &Port,
        client: &LabDhcpClient,
        wished: Option<Ipv4Addr>,
        over: &AtomicBool,
    ) -> Result<Option<Held>> {
        let start = Instant::now();
        loop {
            let mut discover = client.discover();
            if let Some(address) = wished {
                let options = discover.opts_mut();
                options.insert(DhcpOption::RequestedIpAddress(address));
            }
            let offer = ask(port, &discover, &RETRIES, &[MessageType::Offer], over)?;
            let mut attempt = Attempt {
                start,
                requested: offer.requested,
                reply: None,
            };
            if let Some(offer) = offer.reply {
                let request = client.select(&offer)?;
                let answers = [MessageType::Ack, MessageType::Nak];
                let answer = ask(port, &request, &RETRIES, &answers, over)?;
                (attempt.requested, attempt.reply) = (answer.requested, answer.reply);
            }
            let refused =
                attempt.reply.as_ref().and_then(LabDhcpReply::kind) == Some(MessageType::Nak);
            let Some(held) = self.note(client, Intent::Bind, &attempt, None, over)? else {
                if refused && !over.load(Ordering::Relaxed) {
                    continue;
                }
                return Ok(None);
            };
            return Ok(Some(held));
        }
    }

    /// Renews or confirms a lease. Without an answer the client keeps it.
    fn renew(
        &self,
        port: &Port,
        client: &LabDhcpClient,
        held: Held,
        want: Intent,
    ) -> Result<Option<Held>> {
        let message = match want {
            Intent::Reboot => client.reboot(held.address),
            _ => client.renew(held.address),
        };
        let never = AtomicBool::new(false);
        let answers = [MessageType::Ack, MessageType::Nak];
        if let Port::Direct(packet_socket) = port {
            // So that unicast replies reach it.
            packet_socket.hold(held.address, client.mac);
        }
        let attempt = match (want, held.at) {
            (Intent::Renew, Some(server)) => {
                let start = Instant::now();
                port.send_to(&message, server)?;
                let [_, wait] = RENEWING;
                let reply = receive(port, &message, &answers, start + wait)?;
                Attempt {
                    start,
                    requested: start,
                    reply,
                }
            }
            _ => ask(port, &message, &RENEWING, &answers, &never)?,
        };
        if let Port::Direct(packet_socket) = port {
            packet_socket.forget(held.address);
        }
        let refused = attempt.reply.as_ref().and_then(LabDhcpReply::kind) == Some(MessageType::Nak);
        let renewed = self.note(client, want, &attempt, Some(held.address), &never)?;
        Ok(renewed.or_else(|| (!refused).then_some(held)))
    }

    /// Releases or declines an address. Neither message gets an answer.
    fn give_up(
        &self,
        port: &Port,
        client: &LabDhcpClient,
        held: &Held,
        want: Intent,
    ) -> Result<Option<Held>> {
        let Some(server) = held.server else {
            return Ok(None);
        };
        let now = Instant::now();
        // The client stops using the address before it tells the server.
        let attempt = Attempt {
            start: now,
            requested: now,
            reply: None,
        };
        let never = AtomicBool::new(false);
        self.note(client, want, &attempt, Some(held.address), &never)?;
        port.send(&match want {
            Intent::Decline => client.decline(held.address, server),
            _ => client.release(held.address, server),
        })?;
        Ok(None)
    }

    /// Records an exchange. Returns what the client then holds.
    fn note(
        &self,
        client: &LabDhcpClient,
        want: Intent,
        attempt: &Attempt,
        address: Option<Ipv4Addr>,
        over: &AtomicBool,
    ) -> Result<Option<Held>> {
        let reply = attempt.reply.as_ref();
        let said = match reply.and_then(LabDhcpReply::kind) {
            Some(MessageType::Ack) => Response::Ack,
            Some(MessageType::Nak) => Response::Nak,
            _ => Response::Nothing,
        };
        // The client was told to stop, which is not the servers' fault.
        if said == Response::Nothing && want == Intent::Bind && over.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let given = reply.filter(|_| said == Response::Ack);
        let seconds = given.and_then(LabDhcpReply::seconds);
        let end = reply.map_or_else(Instant::now, |reply| reply.at);
        self.history.add(HistoryRecord::Exchange(Exchange {
            start: self.history.at(attempt.start),
            requested: self.history.at(attempt.requested),
            end: self.history.at(end),
            mac: mac_text(client.mac),
            relayed: self.relayed,
            want,
            said,
            address: given.map(LabDhcpReply::address).or(address),
            seconds,
            from: reply.map(|reply| *reply.from.ip()),
        }));
        let Some(reply) = given else { return Ok(None) };
        let seconds = seconds.context("an ACK without a time")?;
        Ok(Some(Held {
            address: reply.address(),
            server: reply.server(),
            at: reply.from_mac.map(|mac| (mac, *reply.from.ip())),
            until: attempt.requested + Duration::from_secs(u64::from(seconds)),
        }))
    }
}

fn contested(rng: &mut StdRng) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 8, rng.random_range(0..CONTESTED))
}

/// Retransmits a message until it is answered or times out. The lease counts from the first copy, since any copy may be
/// the answered one.
fn ask(
    port: &Port,
    message: &Message,
    waits: &[Duration],
    kinds: &[MessageType],
    over: &AtomicBool,
) -> Result<Attempt> {
    let start = Instant::now();
    let mut reply = None;
    for wait in waits {
        port.send(message)?;
        reply = receive(port, message, kinds, Instant::now() + *wait)?;
        if reply.is_some() || over.load(Ordering::Relaxed) {
            break;
        }
    }
    Ok(Attempt {
        start,
        requested: start,
        reply,
    })
}

fn receive(
    port: &Port,
    message: &Message,
    kinds: &[MessageType],
    deadline: Instant,
) -> Result<Option<LabDhcpReply>> {
    while let Some(reply) = port.next(deadline)? {
        let wanted = reply.kind().is_some_and(|kind| kinds.contains(&kind));
        if wanted && reply.message.xid() == message.xid() {
            return Ok(Some(reply));
        }
    }
    Ok(None)
}
