//! Decides which addresses are probed and which replies are trusted. It does no I/O: the sockets are in [`super::arp`]
//! and [`super::icmp`].

use std::collections::{BTreeSet, HashMap};
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use muster_storage::Mac;
use muster_storage::command::DhcpClient;

/// How long to wait for a reply. Hosts reply within milliseconds.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);

/// Most probes per second, so that a burst of clients does not cause a broadcast storm.
pub const PROBES_MAX: u32 = 200;

/// Most addresses for which one MAC is trusted. A host that replies for more is taken for proxy ARP (RFC 1027).
const TRUSTED_PER_MAC: usize = 3;

/// The same limit for all hosts behind one relay, where the sender of a reply is unknown.
const TRUSTED_PER_RELAY: usize = 16;

/// Most replies that are trusted within [`REMEMBERED`], from all senders together. Replies can be forged, and forged
/// ones must not empty a pool.
const TRUSTED_MAX: usize = 64;

/// How long the sender of a reply is remembered.
const REMEMBERED: Duration = Duration::from_secs(3600);

/// How an address is probed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Way {
    /// By ARP on the link of the interface with this index.
    Arp(u32),
    /// By ICMP echo, behind a relay.
    Echo,
}

/// An address to probe, and how.
pub type Probed = (Way, Ipv4Addr);

/// The sender of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Responder {
    /// An ARP reply has its sender's MAC.
    Hardware(Mac),
    /// An ICMP reply has no MAC: only the relay is known.
    Behind(Option<Ipv4Addr>),
}

impl Responder {
    fn trusted_max(self) -> usize {
        match self {
            Self::Hardware(_) => TRUSTED_PER_MAC,
            Self::Behind(_) => TRUSTED_PER_RELAY,
        }
    }
}

/// An offered address that another host already uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The client that it was offered to.
    pub client: DhcpClient,
    /// Name of its subnet.
    pub subnet: String,
}

/// What a reply to a probe means.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProbeAnswer {
    /// The address is in use.
    InUse(Box<Conflict>),
    /// It is ignored, because there were too many replies. Has the name of the subnet.
    Disbelieved(String),
    /// It matches no probe, or comes from the client itself.
    Nothing,
}

/// Pending probes, and the senders of earlier replies.
#[derive(Debug, Default)]
pub struct Probes {
    pending: HashMap<Probed, (Instant, Conflict)>,
    responders: HashMap<Responder, (Instant, BTreeSet<Ipv4Addr>)>,
    second: Option<(Instant, u32)>,
}

impl Probes {
    /// Whether to probe an address that was just offered to a client. A client without a MAC causes no probe: its own
    /// reply would look like a conflict.
    pub fn begin(
        &mut self,
        probed: Probed,
        client: &DhcpClient,
        subnet: &str,
        now: Instant,
    ) -> bool {
        let (since, sent) = match self.second {
            Some((since, sent))
                if now.saturating_duration_since(since) < Duration::from_secs(1) =>
            {
                (since, sent)
            }
            _ => {
                self.pending.retain(|_, (until, _)| *until > now);
                (now, 0)
            }
        };
        let waits = self
            .pending
            .get(&probed)
            .is_some_and(|(until, _)| *until > now);
        if waits || sent >= PROBES_MAX || client.mac.is_none() {
            return false;
        }
        self.second = Some((since, sent + 1));
        let conflict = Conflict {
            client: client.clone(),
            subnet: subnet.to_owned(),
        };
        self.pending.insert(probed, (now + REPLY_TIMEOUT, conflict));
        true
    }

    /// Handles a reply for an address. `by` is the sender's MAC, if the reply has one.
    pub fn answered(&mut self, probed: Probed, by: Option<Mac>, now: Instant) -> ProbeAnswer {
        let Some((until, conflict)) = self.pending.get(&probed) else {
            return ProbeAnswer::Nothing;
        };
        if *until <= now || (by.is_some() && conflict.client.mac == by) {
            return ProbeAnswer::Nothing;
        }
        let conflict = conflict.clone();
        let relay = conflict.client.traits.giaddr;
        let responder = by.map_or(Responder::Behind(relay), Responder::Hardware);
        if !self.trusts(responder, probed.1, now) {
            return ProbeAnswer::Disbelieved(conflict.subnet);
        }
        self.pending.remove(&probed);
        ProbeAnswer::InUse(Box::new(conflict))
    }

    fn trusts(&mut self, by: Responder, address: Ipv4Addr, now: Instant) -> bool {
        self.responders.retain(|_, (until, _)| *until > now);
        let trusted: usize = self.responders.values().map(|(_, all)| all.len()).sum();
        let fresh = || (now + REMEMBERED, BTreeSet::new());
        let (_, known) = self.responders.entry(by).or_insert_with(fresh);
        if known.contains(&address) {
            return true;
        }
        if known.len() >= by.trusted_max() || trusted >= TRUSTED_MAX {
            if known.is_empty() {
                self.responders.remove(&by);
            }
            return false;
        }
        known.insert(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Probed = (Way::Arp(1), Ipv4Addr::new(10, 77, 0, 100));
    const OTHER: Mac = Mac([2, 0, 0, 0, 0, 9]);

    fn client() -> DhcpClient {
        DhcpClient {
            mac: Some(Mac([2, 0, 0, 0, 0, 1])),
            client_id: None,
            boots: false,
            link: vec![Ipv4Addr::new(10, 77, 0, 1)],
            requested: None,
            lease_secs: None,
            hostname: None,
            relay: None,
            traits: muster_storage::command::Traits::default(),
        }
    }

    #[test]
    fn another_that_answers_in_time_is_a_conflict() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        assert_eq!(
            probes.answered(A, Some(OTHER), now),
            ProbeAnswer::Nothing,
            "nobody asked"
        );
        assert!(probes.begin(A, &client(), "lab", now));
        assert!(!probes.begin(A, &client(), "lab", now), "it is under way");
        let own = client().mac.unwrap_or(OTHER);
        assert_eq!(
            probes.answered(A, Some(own), now),
            ProbeAnswer::Nothing,
            "its own"
        );
        let elsewhere = (Way::Arp(2), A.1);
        assert_eq!(
            probes.answered(elsewhere, Some(OTHER), now),
            ProbeAnswer::Nothing
        );
        let conflict = Conflict {
            client: client(),
            subnet: "lab".to_owned(),
        };
        assert_eq!(
            probes.answered(A, Some(OTHER), now),
            ProbeAnswer::InUse(Box::new(conflict))
        );
        assert_eq!(
            probes.answered(A, Some(OTHER), now),
            ProbeAnswer::Nothing,
            "told once"
        );
        assert!(probes.begin(A, &client(), "lab", now));
        let late = probes.answered(A, Some(OTHER), now + REPLY_TIMEOUT);
        assert_eq!(late, ProbeAnswer::Nothing, "too late");
        let unknown = DhcpClient {
            mac: None,
            ..client()
        };
        assert!(!probes.begin(elsewhere, &unknown, "lab", now));
    }

    fn trusted(probes: &mut Probes, last: u32, by: Mac, at: Instant) -> bool {
        let probed = (Way::Arp(1), Ipv4Addr::from(0x0a4d_0000 + last));
        assert!(probes.begin(probed, &client(), "lab", at));
        match probes.answered(probed, Some(by), at) {
            ProbeAnswer::InUse(_) => true,
            ProbeAnswer::Disbelieved(subnet) => subnet != "lab",
            ProbeAnswer::Nothing => false,
        }
    }

    #[test]
    fn a_host_that_answers_for_everything_is_not_trusted() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        for last in 1..=TRUSTED_PER_MAC as u32 {
            assert!(trusted(&mut probes, last, OTHER, now));
        }
        assert!(!trusted(&mut probes, 100, OTHER, now));
        assert!(trusted(&mut probes, 1, OTHER, now), "believed before");
        let another = Mac([2, 0, 0, 0, 0, 8]);
        assert!(trusted(&mut probes, 101, another, now), "somebody else");
        let later = now + REMEMBERED;
        assert!(trusted(&mut probes, 100, OTHER, later), "after a while");
    }

    #[test]
    fn behind_a_relay_it_is_not_known_who_answers() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        let behind = |last: u8| {
            let mut client = client();
            client.traits.giaddr = Some(Ipv4Addr::new(10, 78, last, 1));
            client
        };
        let mut ask = |relay, last| {
            let probed = (Way::Echo, Ipv4Addr::new(10, 78, relay, last));
            assert!(probes.begin(probed, &behind(relay), "lab", now));
            matches!(probes.answered(probed, None, now), ProbeAnswer::InUse(_))
        };
        let trusted = (1..=100).filter(|last| ask(1, *last)).count();
        assert_eq!(trusted, TRUSTED_PER_RELAY);
        assert!(ask(2, 1), "behind another");
    }

    /// A router with proxy ARP does not hide the real holder of an address.
    #[test]
    fn the_second_answer_to_a_probe_counts() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        for last in 1..=TRUSTED_PER_MAC as u32 {
            trusted(&mut probes, last, OTHER, now);
        }
        assert!(probes.begin(A, &client(), "lab", now));
        let router = probes.answered(A, Some(OTHER), now);
        assert_eq!(router, ProbeAnswer::Disbelieved("lab".to_owned()));
        let holder = probes.answered(A, Some(Mac([2, 0, 0, 0, 0, 8])), now);
        assert!(matches!(holder, ProbeAnswer::InUse(_)), "{holder:?}");
    }

    #[test]
    fn a_forger_of_answers_does_not_empty_a_pool() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        let forged = (0..1000u32).filter(|number| {
            let [a, b, c, d] = number.to_be_bytes();
            let at = now + Duration::from_millis(u64::from(*number) * 10);
            trusted(&mut probes, *number, Mac([2, 1, a, b, c, d]), at)
        });
        assert_eq!(forged.count(), TRUSTED_MAX);
        assert!(probes.responders.len() <= TRUSTED_MAX);
    }

    #[test]
    fn probes_are_rate_limited() {
        let (mut probes, now) = (Probes::default(), Instant::now());
        let begun = |probes: &mut Probes, at| {
            let many = 0..10 * PROBES_MAX;
            many.filter(|it| probes.begin((Way::Arp(1), Ipv4Addr::from(*it)), &client(), "lab", at))
                .count()
        };
        assert_eq!(begun(&mut probes, now), PROBES_MAX as usize);
        let later = now + Duration::from_secs(1);
        assert_eq!(begun(&mut probes, later), PROBES_MAX as usize);
        let left = probes.pending.len();
        assert_eq!(left, PROBES_MAX as usize, "old ones are gone");
    }
}
