//! What this node has observed: the boot steps, architectures and external addresses of machines, and for
//! `muster doctor` relays and foreign DHCP servers.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Instant;

use dhcproto::v4::MessageType;
use muster_site::unknown_machines::{BootRequest, BootStage};
use muster_storage::Command;
use muster_storage::event::Subject;
use muster_storage::model::{Arch, ExternalLease, Mac, TimelineStep};
use muster_storage::state::State;

use super::{DhcpService, Exchange};
use crate::boot::arch;
use crate::dhcp::firmware;
use crate::dhcp::foreign::Intruder;
use crate::dhcp::relays::Seen;
use crate::dhcp::reply::DhcpReply;
use crate::dhcp::request::Request;
use crate::dhcp::unknown_machines::{UnservedMachine, lacking_medium};
use crate::spans::{Protocol, Visit};

impl DhcpService {
    /// Records an offer or a lease in the timeline of a booting machine.
    pub(super) fn note_boot(&self, request: &Request, reply: &DhcpReply, received: Instant) {
        let (Some(mac), Some(step)) = (request.client.mac, boot_step(request, reply)) else {
            return;
        };
        let machine = self
            .cluster
            .read(|state| state.machine_with_mac(mac).map(|machine| machine.uuid));
        if let Some(machine) = machine {
            let visit = Visit {
                protocol: Protocol::Dhcp,
                began: received,
            };
            self.options.recorder.note(machine, step, visit);
        } else {
            let address = Some(reply.yiaddr).filter(|address| !address.is_unspecified());
            self.note_unknown_boot(request, address, BootStage::Dhcp);
        }
    }

    /// Remembers a request of boot firmware for the list of unknown machines.
    pub(super) fn note_unknown_boot(
        &self,
        request: &Request,
        address: Option<Ipv4Addr>,
        stage: BootStage,
    ) {
        let client = &request.client;
        let of_link =
            |state: &State| Some(state.subnets_of_link(&client.link).next()?.cidr.network());
        if client.boots
            && let Some(mac) = client.mac
            && let Some(network) = address.or_else(|| self.cluster.read(of_link))
        {
            self.options.recorder.note_unknown(BootRequest {
                mac,
                address: address.map(Into::into),
                network: network.into(),
                stage,
            });
        }
    }

    /// Stores the architecture that the firmware of a machine says (RFC 4578 §2.1), if it is new. No reply waits for
    /// that: a loader whose script was made too early asks for another one.
    pub(super) fn note_arch(&self, request: &Request) {
        let platform = request.architecture.and(firmware::platform_of(request));
        let Some((platform, mac)) = platform.zip(request.client.mac) else {
            return;
        };
        let news = |state: &State| {
            if let Some(machine) = state.machine_with_mac(mac) {
                return state.arch_news(machine, platform.arch());
            }
            self.note_unknown(state, request, mac, platform.arch());
            None
        };
        if let Some(news) = self.cluster.read(news) {
            self.store(news);
        }
    }

    /// Remembers for `doctor` and `boot explain` if there is no medium for the architecture of an unknown machine.
    fn note_unknown(&self, state: &State, request: &Request, mac: Mac, arch: Arch) {
        if request.kind == MessageType::Discover
            && let Some(subnet) = state.subnets_of_link(&request.client.link).next()
            && let Some(problem) = lacking_medium(state, mac, arch, subnet)
        {
            let (why, now) = (format!("it is {arch}, and {problem}"), Instant::now());
            self.refusals().note_no_boot_file(request, why, now);
            let mut unknown = self.unknown_machines.lock();
            unknown.note(mac, arch, &subnet.name, now);
        }
    }

    /// Stores the address that a client requests from the DHCP server of a subnet in proxy mode (RFC 2131 §4.3.2). If
    /// that server refuses it, the client requests another one next.
    pub(super) fn note_external_lease(&self, state: &State, request: &Request) {
        let client = &request.client;
        let (MessageType::Request, Some(mac)) = (request.kind, client.mac) else {
            return;
        };
        let address = client.requested.unwrap_or(request.ciaddr);
        let lease = ExternalLease { mac, address };
        if let Some(update) = state.external_lease_update(self.cluster.node_id(), lease)
            && state.subnet_with(&client.link, address).is_some()
        {
            self.store(update);
        }
    }

    /// Forgets the offer of each address that becomes free. A RELEASE reaches only one node, and an operator's deletion
    /// none, so this follows the state. Never ends.
    pub async fn forget_offers_of_freed_addresses(self: Arc<Self>) {
        loop {
            let now = self.cluster.read(State::revision);
            let mut follow = self.cluster.follow(now).gathering_leases();
            // If changes are missed, their offers expire by themselves.
            while let Ok(changes) = follow.next().await {
                for change in changes {
                    if let Subject::Lease(lease) = &change.subject
                        && lease.free
                    {
                        self.recent().forget_offer_of(lease.address);
                    }
                }
            }
        }
    }

    /// Writes in the background, unless too many writes are waiting.
    fn store(&self, news: Command) {
        if let Ok(slot) = Arc::clone(&self.waiting).try_acquire_owned() {
            let cluster = self.cluster.clone();
            tokio::spawn(async move {
                arch::store(&cluster, news).await;
                drop(slot);
            });
        }
    }

    /// Remembers the relays by which packets came.
    pub(super) fn note_relays(&self, state: &State, exchanges: &[Exchange]) {
        let relayed = || exchanges.iter().filter(|it| it.request.relayed());
        if relayed().next().is_none() {
            return;
        }
        let mut relays = self.relays.lock();
        for exchange in relayed() {
            let request = &*exchange.request;
            let subnet = state.subnets_of_link(&request.client.link).next();
            let subnet = subnet.map(|subnet| subnet.name.as_str());
            relays.note(request.giaddr, subnet, exchange.received);
        }
    }

    pub(in crate::dhcp) fn note_intruder(&self, server: Ipv4Addr, subnet: &str) {
        let mut seen = self.intruders.lock();
        seen.note(server, subnet, Instant::now());
    }

    /// Relays that forwarded something to this node.
    pub fn relays(&self) -> Vec<Seen> {
        let relays = self.relays.lock();
        relays.seen(Instant::now())
    }

    /// Unknown machines for whose architecture there is no medium.
    pub fn unserved_machines(&self) -> Vec<UnservedMachine> {
        self.cluster
            .read(|state| self.unknown_machines.lock().unserved(state, Instant::now()))
    }

    /// Unexpected servers that clients have selected.
    pub fn intruders(&self) -> Vec<Intruder> {
        let mut seen = self.intruders.lock();
        seen.seen(Instant::now())
    }
}

/// The boot step that a reply is, if any. A client that has an address already only renews its lease.
fn boot_step(request: &Request, reply: &DhcpReply) -> Option<TimelineStep> {
    let address = reply.yiaddr;
    if !request.client.boots || !request.ciaddr.is_unspecified() {
        return None;
    }
    match reply.kind {
        MessageType::Offer if address.is_unspecified() => Some(TimelineStep::ProxyOffered),
        MessageType::Offer => Some(TimelineStep::Offered { address }),
        MessageType::Ack if !address.is_unspecified() => Some(TimelineStep::Bound { address }),
        _ => None,
    }
}
