//! A load generator: many DHCP clients at once, and the leases that they get.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::iter::Peekable;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use dhcproto::v4::{Message, MessageType};

use crate::clients::dhcp::{LabDhcpClient, LabDhcpReply, Port, RETRIES};
use crate::clients::ethernet::{Mac, mac_text};

/// How often the stop condition is polled.
const POLL: Duration = Duration::from_millis(50);

/// What one client asks for.
#[derive(Clone, Debug)]
pub struct Task {
    /// The client.
    pub client: LabDhcpClient,
    /// None to get an address; else the address to renew at any server (REBINDING).
    pub renewed: Option<Ipv4Addr>,
}

impl Task {
    /// To get an address.
    pub fn acquire(client: LabDhcpClient) -> Self {
        Self {
            client,
            renewed: None,
        }
    }

    /// To renew a lease.
    pub fn renew(client: LabDhcpClient, address: Ipv4Addr) -> Self {
        Self {
            client,
            renewed: Some(address),
        }
    }
}

/// When clients start.
#[derive(Clone, Copy, Debug)]
pub enum Arrivals {
    /// Closed loop: this number of clients is in flight, and the next starts when one has ended.
    InFlight(usize),
    /// Open loop: this number of clients starts each second. Latency counts from the moment they were due.
    PerSecond(f64),
}

/// When clients retransmit.
#[derive(Clone, Debug)]
pub struct Timeouts {
    /// How long each attempt waits for its answer; after the last the client gives up.
    pub waits: Vec<Duration>,
    /// The number of unanswered REQUESTs after which a client sends a new DISCOVER. With None it never does, like
    /// firmware that stays with its server (OVMF, most ROMs).
    pub restart_after: Option<usize>,
}

impl Timeouts {
    /// 4, 8, 16 and 32 seconds (PXE 2.1 §2.2.5), without a restart.
    pub fn rom() -> Self {
        Self {
            waits: RETRIES.to_vec(),
            restart_after: None,
        }
    }
}

/// An address that a client was given.
#[derive(Clone, Debug)]
pub struct Binding {
    /// The client.
    pub mac: Mac,
    /// The address.
    pub address: Ipv4Addr,
    /// The server identifier.
    pub server: Option<Ipv4Addr>,
    /// From its first message to its ACK.
    pub took: Duration,
    /// The part of it that it spent in time-outs.
    pub waited: Duration,
    /// When the ACK came.
    pub at: Instant,
}

impl Binding {
    /// When its client sent its first message.
    pub fn set_out(&self) -> Instant {
        self.at.checked_sub(self.took).unwrap_or(self.at)
    }
}

/// A client that was not served; its machine does not boot.
#[derive(Clone, Debug)]
pub struct GaveUp {
    /// The client.
    pub mac: Mac,
    /// What the client had asked for last.
    pub asking: MessageType,
    /// When the client gave up.
    pub at: Instant,
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct DhcpLoadOutcome {
    /// How many have started.
    pub started: usize,
    /// Those that were served, in the order of their ACKs.
    pub given: Vec<Binding>,
    /// Those that gave up, as their ROM would.
    pub gave_up: Vec<GaveUp>,
    /// How often a client did not get its offer and restarted.
    pub refused: usize,
    /// Retransmitted messages.
    pub repeats: usize,
}

/// One client in flight.
struct Pending {
    client: LabDhcpClient,
    asking: Message,
    kind: MessageType,
    tries: usize,
    /// When the last attempt was sent, and when it times out.
    sent: Instant,
    next: Instant,
    began: Instant,
    waited: Duration,
}

/// The clients in flight on one port.
struct Generator<'a> {
    port: &'a Port,
    timeouts: &'a Timeouts,
    in_flight: HashMap<u32, Pending>,
    /// The time-outs by transaction. Those of answered messages are stale.
    timers: BinaryHeap<Reverse<(Instant, u32)>>,
    outcome: DhcpLoadOutcome,
}

/// Gets an address for each client, `at_once` at a time, until all are served or have given up, or `until` is true.
pub fn acquire(
    port: &Port,
    clients: &[LabDhcpClient],
    at_once: usize,
    until: impl FnMut(&DhcpLoadOutcome) -> bool,
) -> Result<DhcpLoadOutcome> {
    let timeouts = Timeouts {
        // A client whose offer went to another gets no NAK.
        restart_after: Some(2),
        ..Timeouts::rom()
    };
    let tasks = clients.iter().cloned().map(Task::acquire);
    run(port, tasks, Arrivals::InFlight(at_once), &timeouts, until)
}

/// Runs the tasks until all have ended, or `until` is true.
pub fn run(
    port: &Port,
    tasks: impl Iterator<Item = Task>,
    arrivals: Arrivals,
    timeouts: &Timeouts,
    mut until: impl FnMut(&DhcpLoadOutcome) -> bool,
) -> Result<DhcpLoadOutcome> {
    let mut generator = Generator {
        port,
        timeouts,
        in_flight: HashMap::new(),
        timers: BinaryHeap::new(),
        outcome: DhcpLoadOutcome::default(),
    };
    let mut tasks = tasks.peekable();
    let begin = Instant::now();
    while !until(&generator.outcome) {
        let next_arrival = generator.admit(&mut tasks, arrivals, begin)?;
        if generator.in_flight.is_empty() && next_arrival.is_none() {
            break;
        }
        let now = Instant::now();
        while let Some(Reverse((due, xid))) = generator.timers.peek().copied()
            && due <= now
        {
            generator.timers.pop();
            generator.repeat(xid, now)?;
        }
        let next_timer = generator.timers.peek().map(|Reverse((due, _))| *due);
        let soon = [Some(now + POLL), next_timer, next_arrival];
        let deadline = soon.into_iter().flatten().min().unwrap_or(now);
        if let Some(reply) = port.next(deadline)? {
            generator.on_reply(&reply)?;
        }
    }
    Ok(generator.outcome)
}

impl Generator<'_> {
    /// Starts the clients that are due. Returns when the next one is due.
    fn admit(
        &mut self,
        tasks: &mut Peekable<impl Iterator<Item = Task>>,
        arrivals: Arrivals,
        begin: Instant,
    ) -> Result<Option<Instant>> {
        match arrivals {
            Arrivals::InFlight(most) => {
                while self.in_flight.len() < most
                    && let Some(task) = tasks.next()
                {
                    self.outcome.started += 1;
                    self.start(task, Instant::now())?;
                }
                Ok(None)
            }
            Arrivals::PerSecond(rate) => {
                while tasks.peek().is_some() {
                    let after = Duration::from_secs_f64(self.outcome.started as f64 / rate);
                    let due = begin + after;
                    if due > Instant::now() {
                        return Ok(Some(due));
                    }
                    if let Some(task) = tasks.next() {
                        self.outcome.started += 1;
                        self.start(task, due)?;
                    }
                }
                Ok(None)
            }
        }
    }

    fn start(&mut self, task: Task, began: Instant) -> Result<()> {
        let Task { client, renewed } = task;
        let (asking, kind) = match renewed {
            None => (client.discover(), MessageType::Discover),
            Some(address) => (client.renew(address), MessageType::Request),
        };
        let now = Instant::now();
        self.ask(Pending {
            client,
            asking,
            kind,
            tries: 0,
            sent: now,
            next: now,
            began,
            waited: Duration::ZERO,
        })
    }

    /// Sends a client's message, or gives up after the last attempt.
    fn ask(&mut self, mut pending: Pending) -> Result<()> {
        let (now, xid) = (Instant::now(), pending.asking.xid());
        let Some(wait) = self.timeouts.waits.get(pending.tries) else {
            self.outcome.gave_up.push(GaveUp {
                mac: pending.client.mac,
                asking: pending.kind,
                at: now,
            });
            return Ok(());
        };
        let seconds = now.duration_since(pending.began).as_secs();
        pending
            .asking
            .set_secs(u16::try_from(seconds).unwrap_or(u16::MAX));
        self.port.send(&pending.asking)?;
        pending.tries += 1;
        pending.sent = now;
        pending.next = now + *wait;
        self.timers.push(Reverse((pending.next, xid)));
        self.in_flight.insert(xid, pending);
        Ok(())
    }

    /// No answer has come in time.
    fn repeat(&mut self, xid: u32, now: Instant) -> Result<()> {
        let due = |pending: &Pending| pending.next <= now;
        if !self.in_flight.get(&xid).is_some_and(due) {
            return Ok(());
        }
        let Some(mut pending) = self.in_flight.remove(&xid) else {
            return Ok(());
        };
        pending.waited += pending.next.duration_since(pending.sent);
        let selecting =
            pending.kind == MessageType::Request && pending.asking.ciaddr().is_unspecified();
        if selecting && self.timeouts.restart_after == Some(pending.tries) {
            return self.restart(pending);
        }
        if pending.tries < self.timeouts.waits.len() {
            self.outcome.repeats += 1;
        }
        self.ask(pending)
    }

    fn restart(&mut self, mut pending: Pending) -> Result<()> {
        self.outcome.refused += 1;
        pending.asking = pending.client.discover();
        pending.kind = MessageType::Discover;
        pending.tries = 0;
        self.ask(pending)
    }

    fn on_reply(&mut self, reply: &LabDhcpReply) -> Result<()> {
        let Some(mut pending) = self.in_flight.remove(&reply.message.xid()) else {
            return Ok(());
        };
        match (pending.kind, reply.kind()) {
            // The first offer wins; later ones find the client requesting.
            (MessageType::Discover, Some(MessageType::Offer)) => {
                pending.asking = pending.client.select(reply)?;
                pending.kind = MessageType::Request;
                pending.tries = 0;
                self.ask(pending)
            }
            (MessageType::Request, Some(MessageType::Ack)) => {
                self.outcome.given.push(Binding {
                    mac: pending.client.mac,
                    address: reply.address(),
                    server: reply.server(),
                    took: reply.at.duration_since(pending.began),
                    waited: pending.waited,
                    at: reply.at,
                });
                Ok(())
            }
            (MessageType::Request, Some(MessageType::Nak)) => self.restart(pending),
            _ => {
                self.in_flight.insert(reply.message.xid(), pending);
                Ok(())
            }
        }
    }
}

/// Addresses that were given to two clients, with the first two of them each.
pub fn given_twice(given: &[Binding]) -> Vec<(Ipv4Addr, [Mac; 2])> {
    let mut owners: HashMap<Ipv4Addr, Mac> = HashMap::new();
    let mut twice = Vec::new();
    for one in given {
        let owner = *owners.entry(one.address).or_insert(one.mac);
        if owner != one.mac {
            twice.push((one.address, [owner, one.mac]));
        }
    }
    twice
}

/// Invariant 1 as clients see it: no address was given to two of them.
pub fn one_owner(given: &[Binding]) -> Result<()> {
    if let Some((address, [one, other])) = given_twice(given).first() {
        ensure!(
            one == other,
            "{address} was given to {} and to {}",
            mac_text(*one),
            mac_text(*other)
        );
    }
    Ok(())
}
