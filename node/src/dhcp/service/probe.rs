//! Conflict detection in the background: when a client is offered an address that it does not have,
//! the node probes the address. The offer does not wait for that. An address that answers is
//! quarantined, as after a DECLINE.

use std::collections::HashMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dhcproto::v4::MessageType;
use muster_storage::command::Command;
use muster_storage::model::{AlertKind, ConflictDetection, LeaseState};
use muster_storage::state::State;
use muster_storage::{Mac, Rejection};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;

use super::{DhcpService, Exchange};
use crate::alert;
use crate::dhcp::conflict::{Conflict, PROBES_MAX, ProbeAnswer, Probed, Probes, Way};
use crate::dhcp::foreign::AlertLimiter;
use crate::dhcp::icmp::EchoSocket;
use crate::dhcp::metrics;
use crate::dhcp::reply::DhcpReply;
use crate::dhcp::request::Firmware;
use crate::ethernet::arp::ArpSocket;

/// How old an offer may be when its address is probed. A client that has accepted the address probes it too, and would
/// take our probe for a conflict (RFC 5227 §2.1.1). No client is that fast. If the client accepted the same address
/// from another node earlier, the address is bound and not probed.
const OFFER_AGE_MAX: Duration = Duration::from_millis(200);

/// How long to wait after a socket has failed.
const PAUSE: Duration = Duration::from_secs(1);

/// How often the holder of a port's address is probed, and how long each probe waits. A router may drop the first one
/// while it looks up the host.
const HOLDER_TRIES: u32 = 3;
const HOLDER_TIMEOUT: Duration = Duration::from_millis(400);

/// How many holders are probed at a time. Each takes a socket.
const HOLDER_PROBES_MAX: usize = 64;

/// An address to be probed, and when it was offered.
type Due = (Instant, Ipv4Addr);

/// The pending probes, and a queue for each socket.
#[derive(Debug)]
pub(super) struct Prober {
    probes: Mutex<Probes>,
    ways: Mutex<HashMap<Way, mpsc::Sender<Due>>>,
    alerts: Mutex<AlertLimiter>,
    pub holder_probes: Semaphore,
}

impl Default for Prober {
    fn default() -> Self {
        Self {
            probes: Mutex::default(),
            ways: Mutex::default(),
            alerts: Mutex::default(),
            holder_probes: Semaphore::new(HOLDER_PROBES_MAX),
        }
    }
}

impl Prober {
    fn probes(&self) -> MutexGuard<'_, Probes> {
        self.probes.lock()
    }

    fn ways(&self) -> MutexGuard<'_, HashMap<Way, mpsc::Sender<Due>>> {
        self.ways.lock()
    }

    /// Whether to raise an alert about an address now.
    fn allows_alert(&self, address: Ipv4Addr) -> bool {
        self.alerts.lock().allows(address, Instant::now())
    }
}

/// A socket that sends ARP or ICMP probes.
enum ProbeSocket {
    Arp(ArpSocket),
    Echo(EchoSocket),
}

impl ProbeSocket {
    fn open(way: Way) -> io::Result<Self> {
        Ok(match way {
            Way::Arp(index) => Self::Arp(ArpSocket::open(index)?),
            Way::Echo => Self::Echo(EchoSocket::open(rand::random())?),
        })
    }

    fn probe(&self, address: Ipv4Addr) -> io::Result<()> {
        match self {
            Self::Arp(socket) => socket.probe(address),
            Self::Echo(socket) => socket.probe(address),
        }
    }

    /// The next reply, with the sender's MAC if it is known.
    async fn next(&self) -> io::Result<(Option<Mac>, Ipv4Addr)> {
        match self {
            Self::Arp(socket) => socket.next().await.map(|(by, it)| (Some(by), it)),
            Self::Echo(socket) => socket.next().await.map(|it| (None, it)),
        }
    }
}

fn way_to_client(exchange: &Exchange) -> Way {
    if exchange.request.relayed() {
        Way::Echo
    } else {
        Way::Arp(exchange.link.index)
    }
}

impl DhcpService {
    /// Whether a host on the client's link answers at an address. Unlike the probe of an offer, this waits.
    pub(super) async fn is_in_use(exchange: &Exchange, address: Ipv4Addr) -> io::Result<bool> {
        let socket = ProbeSocket::open(way_to_client(exchange))?;
        for _ in 0..HOLDER_TRIES {
            socket.probe(address)?;
            let reply = async {
                while socket.next().await?.1 != address {}
                Ok(true)
            };
            if let Ok(answered) = tokio::time::timeout(HOLDER_TIMEOUT, reply).await {
                return answered;
            }
        }
        Ok(false)
    }

    /// Queues a probe for an offered address that the client does not have yet: by ARP on the node's own link, by ICMP
    /// behind a relay.
    pub(super) fn probe(&self, state: &State, exchange: &Exchange, reply: &DhcpReply) {
        let request = &*exchange.request;
        let address = reply.yiaddr;
        if reply.kind != MessageType::Offer {
            return;
        }
        let known = state.lease(address).map(|record| &record.object);
        let held = known.is_some_and(|lease| lease.state == LeaseState::Bound);
        if held || state.is_reserved(address) {
            return;
        }
        let way = way_to_client(exchange);
        // An answer by ICMP does not say who sent it. It may come from this client, if it had the
        // address or asks for it. Firmware has only just started and does not answer yet. iPXE may:
        // it may ask again while it waits for its script.
        let asks_again = request.client.requested == Some(address)
            || known.is_some_and(|lease| lease.mac == request.client.mac);
        let is_firmware = matches!(request.firmware, Some(Firmware::Pxe | Firmware::Http));
        let may_be_its_own = asks_again && !is_firmware;
        if way == Way::Echo && may_be_its_own {
            return;
        }
        let Some(subnet) = state.subnet_with(&request.client.link, address) else {
            return;
        };
        if subnet.conflict_detection == ConflictDetection::Off {
            return;
        }
        let Some(asker) = self.prober.ways().get(&way).cloned() else {
            return;
        };
        let now = Instant::now();
        let mut probes = self.prober.probes();
        if probes.begin((way, address), &request.client, &subnet.name, now) {
            // If there is no room, the probe is left out: nothing depends on it.
            let _ = asker.try_send((now, address));
        }
    }

    /// Sends the probes of one socket and handles the replies, until `stop`.
    pub async fn detect_conflicts(self: Arc<Self>, way: Way, stop: CancellationToken) {
        loop {
            let problem = tokio::select! {
                () = stop.cancelled() => return,
                Err(problem) = self.detect(way) => problem,
            };
            match problem.kind() {
                io::ErrorKind::PermissionDenied | io::ErrorKind::Unsupported => {
                    tracing::warn!(?way, error = %problem, "cannot check whether offered addresses are in use");
                    return;
                }
                // The interface is down, and may come up again.
                _ => tracing::debug!(?way, error = %problem, "cannot probe addresses right now"),
            }
            tokio::select! {
                () = stop.cancelled() => return,
                () = tokio::time::sleep(PAUSE) => {}
            }
        }
    }

    /// The same, until the socket fails.
    async fn detect(self: &Arc<Self>, way: Way) -> io::Result<()> {
        let asker = ProbeSocket::open(way)?;
        let (sender, mut waiting) = mpsc::channel(PROBES_MAX as usize);
        // A new socket replaces the sender of the old one. Probes for a closed socket are dropped.
        self.prober.ways().insert(way, sender);
        loop {
            tokio::select! {
                Some((since, address)) = waiting.recv() => {
                    if since.elapsed() <= OFFER_AGE_MAX {
                        asker.probe(address)?;
                    }
                }
                heard = asker.next() => {
                    let (by, address) = heard?;
                    self.answered_by((way, address), by);
                }
            }
        }
    }

    fn answered_by(self: &Arc<Self>, probed: Probed, by: Option<Mac>) {
        let address = probed.1;
        let answer = self.prober.probes().answered(probed, by, Instant::now());
        match answer {
            ProbeAnswer::InUse(conflict) => {
                let service = Arc::clone(self);
                tokio::spawn(async move { service.quarantine(address, by, conflict).await });
            }
            ProbeAnswer::Disbelieved(subnet) => {
                let by = by.map(tracing::field::display);
                tracing::debug!(%address, mac = by, subnet, "ignored: too many addresses answer probes");
                metrics::conflict(&subnet, metrics::Conflict::Disbelieved);
            }
            ProbeAnswer::Nothing => {}
        }
    }

    async fn quarantine(&self, address: Ipv4Addr, by: Option<Mac>, conflict: Box<Conflict>) {
        let Conflict { client, subnet } = *conflict;
        let hardware = by.map(tracing::field::display);
        let proposal = self.cluster.own_proposal(Command::Quarantine {
            client: Box::new(client),
            address,
            node: self.node,
        });
        let result = match self.cluster.propose(proposal).await {
            Ok(outcome) => outcome.result,
            Err(problem) => {
                tracing::warn!(
                    %address,
                    mac = hardware,
                    subnet,
                    error = %problem,
                    "an offered address is already in use, and may not have been quarantined"
                );
                return metrics::conflict(&subnet, metrics::Conflict::NotWritten);
            }
        };
        match result {
            Ok(_) => {
                tracing::warn!(
                    %address,
                    mac = hardware,
                    subnet,
                    "an offered address is already in use; it is quarantined"
                );
                metrics::conflict(&subnet, metrics::Conflict::Quarantined);
            }
            // The client has accepted the address before this was written, or another client has,
            // to which a peer offered it. An ICMP answer may have come from that client, so there
            // is no alert then.
            Err(Rejection::AddressTaken { .. }) if by.is_none() => {
                return metrics::conflict(&subnet, metrics::Conflict::Taken);
            }
            Err(Rejection::AddressTaken { .. }) => {
                tracing::warn!(
                    %address,
                    mac = hardware,
                    subnet,
                    "an offered address is already in use, but a client has accepted it"
                );
                metrics::conflict(&subnet, metrics::Conflict::Taken);
            }
            Err(rejection) => {
                tracing::debug!(
                    %address,
                    mac = hardware,
                    subnet,
                    error = %rejection,
                    "the address was not quarantined"
                );
                return;
            }
        }
        if self.prober.allows_alert(address) {
            let trouble = AlertKind::AddressInUse {
                subnet,
                address,
                by,
            };
            alert::raise(self.cluster.clone(), trouble).await;
        }
    }
}
