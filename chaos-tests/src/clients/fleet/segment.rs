//! DHCP for many clients at once on one segment: each thread asks for its own machine.

use std::collections::{BTreeMap, HashMap};
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use dhcproto::v4::{DhcpOption, Flags, Message, MessageType, OptionCode};
use parking_lot::{Mutex, MutexGuard};

use crate::clients::dhcp::{LabDhcpClient, LabDhcpReply, Port};

/// How often the listener checks whether to stop.
const POLL: Duration = Duration::from_millis(100);

/// Dispatches the replies on a segment to their clients.
#[derive(Debug)]
pub struct Segment<'a> {
    port: &'a Port,
    waiting: Mutex<HashMap<u32, Sender<LabDhcpReply>>>,
    over: AtomicBool,
    repeats: Mutex<BTreeMap<&'static str, usize>>,
}

/// How a client asks for an address. After the last time-out it gives up.
#[derive(Clone, Copy, Debug)]
pub struct Behavior {
    /// The names of its DISCOVERs and REQUESTs in reports.
    pub names: [&'static str; 2],
    /// The time-outs of a DISCOVER.
    pub discover: &'static [Duration],
    /// The time-outs of a REQUEST.
    pub request: &'static [Duration],
    /// How long offers are collected before one is chosen.
    pub offer_choice: OfferChoice,
    /// Whether it receives only broadcasts.
    pub broadcast: bool,
    /// Whether it acts on NAKs.
    pub accepts_naks: bool,
}

/// Which of several offers is taken, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfferChoice {
    /// The first offer, at once.
    First,
    /// The first offer, but only after the time-out of the DISCOVER (OVMF).
    FirstOfWait,
    /// The first offer if it says not to wait for proxyDHCP, else the last offer within this time (iPXE).
    Last(Duration),
}

impl<'a> Segment<'a> {
    /// Creates a dispatcher for `port`. Nobody else may read from that port.
    pub fn new(port: &'a Port) -> Self {
        Self {
            port,
            waiting: Mutex::default(),
            over: AtomicBool::new(false),
            repeats: Mutex::default(),
        }
    }

    /// Dispatches replies until [`Segment::close`].
    pub fn listen(&self) -> Result<()> {
        while !self.over.load(Ordering::Relaxed) {
            let Some(reply) = self.port.next(Instant::now() + POLL)? else {
                continue;
            };
            if let Some(client) = self.waiting().get(&reply.message.xid()) {
                // The client may just have given up.
                let _ = client.send(reply);
            }
        }
        Ok(())
    }

    /// Ends [`Segment::listen`].
    pub fn close(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    /// Whether its clients are behind a relay.
    pub fn is_relayed(&self) -> bool {
        matches!(self.port, Port::Relay(_))
    }

    /// The number of retransmissions, by kind of client and message.
    pub fn repeats(&self) -> BTreeMap<&'static str, usize> {
        let repeats = self.repeats.lock();
        repeats.clone()
    }

    /// DISCOVER, OFFER, REQUEST, ACK. Returns the ACK. Ignores offers that are not `acceptable`.
    pub fn acquire(
        &self,
        client: &LabDhcpClient,
        behavior: &Behavior,
        acceptable: impl Fn(&LabDhcpReply) -> bool,
    ) -> Result<LabDhcpReply> {
        let offer = self.discover(client, behavior, acceptable)?;
        let request = client.select(&offer)?;
        let what = behavior.names[1];
        let ack = self.ask(request, what, behavior, behavior.request, |answers, end| {
            first(answers, end, |reply| match reply.kind() {
                Some(MessageType::Ack) => reply.server() == offer.server(),
                Some(MessageType::Nak) => behavior.accepts_naks,
                _ => false,
            })
        })?;
        ensure!(
            ack.kind() == Some(MessageType::Ack),
            "{client} is refused {}, which it was offered",
            offer.address()
        );
        ensure!(
            ack.address() == offer.address(),
            "{client} is offered {} and given {}",
            offer.address(),
            ack.address()
        );
        Ok(ack)
    }

    fn discover(
        &self,
        client: &LabDhcpClient,
        behavior: &Behavior,
        acceptable: impl Fn(&LabDhcpReply) -> bool,
    ) -> Result<LabDhcpReply> {
        let wanted =
            |reply: &LabDhcpReply| reply.kind() == Some(MessageType::Offer) && acceptable(reply);
        self.ask(
            client.discover(),
            behavior.names[0],
            behavior,
            behavior.discover,
            |answers, end| {
                let chosen = first(answers, end, wanted)?;
                Some(match behavior.offer_choice {
                    OfferChoice::First => chosen,
                    OfferChoice::FirstOfWait => {
                        std::thread::sleep(end.saturating_duration_since(Instant::now()));
                        chosen
                    }
                    OfferChoice::Last(_) if says_no_proxy(&chosen) => chosen,
                    OfferChoice::Last(window) => {
                        let until = Instant::now() + window;
                        let more = std::iter::from_fn(|| first(answers, until, wanted));
                        more.last().unwrap_or(chosen)
                    }
                })
            },
        )
    }

    /// Retransmits a message until `choose` finds an answer before a time-out.
    fn ask(
        &self,
        mut message: Message,
        what: &'static str,
        behavior: &Behavior,
        waits: &[Duration],
        choose: impl Fn(&Receiver<LabDhcpReply>, Instant) -> Option<LabDhcpReply>,
    ) -> Result<LabDhcpReply> {
        let xid = message.xid();
        if behavior.broadcast {
            message.set_flags(Flags::default().set_broadcast());
        }
        let (sender, answers) = channel();
        self.waiting().insert(xid, sender);
        let began = Instant::now();
        let mut answer = Ok(None);
        for (copy, wait) in waits.iter().enumerate() {
            message.set_secs(u16::try_from(began.elapsed().as_secs()).unwrap_or(u16::MAX));
            if copy > 0 {
                let mut repeats = self.repeats.lock();
                *repeats.entry(what).or_default() += 1;
            }
            answer = self
                .port
                .send(&message)
                .map(|()| choose(&answers, Instant::now() + *wait));
            if !matches!(answer, Ok(None)) {
                break;
            }
        }
        self.waiting().remove(&xid);
        match answer? {
            Some(reply) => Ok(reply),
            None => bail!(
                "no answer to {} copies of {what} in {:.1} s",
                waits.len(),
                began.elapsed().as_secs_f64()
            ),
        }
    }

    fn waiting(&self) -> MutexGuard<'_, HashMap<u32, Sender<LabDhcpReply>>> {
        self.waiting.lock()
    }
}

/// The first answer before `end` that is `wanted`.
fn first(
    answers: &Receiver<LabDhcpReply>,
    end: Instant,
    wanted: impl Fn(&LabDhcpReply) -> bool,
) -> Option<LabDhcpReply> {
    loop {
        let left = end.saturating_duration_since(Instant::now());
        match answers.recv_timeout(left) {
            Ok(reply) if wanted(&reply) => return Some(reply),
            Ok(_) => {}
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => return None,
        }
    }
}

/// Whether option 175.176 is 1, which tells iPXE not to wait for a proxyDHCP server.
fn says_no_proxy(reply: &LabDhcpReply) -> bool {
    octets(reply, 175).is_some_and(|value| value.windows(3).any(|part| part == [176, 1, 1]))
}

/// Whether a reply is marked for UEFI HTTP Boot, which ignores all other replies.
pub fn is_for_http(reply: &LabDhcpReply) -> bool {
    octets(reply, 60) == Some(b"HTTPClient")
}

fn octets(reply: &LabDhcpReply, code: u8) -> Option<&[u8]> {
    match reply.option(OptionCode::from(code)) {
        Some(DhcpOption::BootfileName(value) | DhcpOption::ClassIdentifier(value)) => Some(value),
        Some(DhcpOption::Unknown(option)) => Some(option.data()),
        _ => None,
    }
}

/// The boot server and the boot file that a reply names.
pub fn boot_file(reply: &LabDhcpReply) -> Option<(Ipv4Addr, String)> {
    let file = octets(reply, 67).or_else(|| reply.message.fname())?;
    let file = file.split(|octet| *octet == 0).next()?;
    let file = String::from_utf8(file.to_vec()).ok()?;
    (!file.is_empty()).then(|| (reply.message.siaddr(), file))
}
