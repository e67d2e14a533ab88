//! Which routers a link has, when to solicit them, and whether a node may advertise there. It does no I/O.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::{Duration, Instant};

use super::advertisement::Router;

/// How long a router may take to answer: it waits up to 3.5 s (RTR_SOLICITATION_INTERVAL, RFC 4861 §10).
const ANSWER_TIME: Duration = Duration::from_secs(4);

/// How many solicitations follow each other closely, in case one is lost (MAX_RTR_SOLICITATIONS).
const FIRST_SOLICITATIONS: u32 = 3;

/// The time between later ones. They find a router that only answers, or that was out of reach at first.
const SOLICIT_EVERY: Duration = Duration::from_secs(200);

/// How long a router with the lifetime 0 is remembered: until it has missed three solicitations.
const MEMORY: Duration = SOLICIT_EVERY.saturating_mul(3).saturating_add(ANSWER_TIME);

/// The most routers that are remembered for a link. One is enough to silence a node.
const ROUTERS_MAX: usize = 8;

/// What a node knows of the routers on one link.
#[derive(Debug, Default)]
pub(super) struct Routers {
    /// Each with the time at which it is forgotten.
    heard: BTreeMap<Ipv6Addr, (Router, Instant)>,
    /// When the first solicitation was sent, since the start or since the last router has gone.
    searching_since: Option<Instant>,
    solicitations: u32,
    /// None if it is due now.
    next_solicitation: Option<Instant>,
}

impl Routers {
    /// Notes an advertisement. A router that stops sends the lifetime 0 (§6.2.5).
    pub(super) fn hear(&mut self, router: Router, now: Instant) {
        let known = self.heard.get(&router.address);
        let was_default = known.is_some_and(|(known, _)| known.lifetime_secs > 0);
        if known.is_none() && self.heard.len() >= ROUTERS_MAX {
            return;
        }
        let memory = match router.lifetime_secs {
            0 if was_default => Duration::ZERO,
            0 => MEMORY,
            secs => Duration::from_secs(secs.into()),
        };
        self.heard.insert(router.address, (router, now + memory));
        self.expire(now);
    }

    /// Forgets the routers whose time is over. After the last one, the search begins anew.
    pub(super) fn expire(&mut self, now: Instant) {
        let had_router = !self.heard.is_empty();
        self.heard.retain(|_, (_, until)| now < *until);
        if had_router && self.heard.is_empty() {
            *self = Self::default();
        }
    }

    pub(super) fn is_solicitation_due(&self, now: Instant) -> bool {
        self.next_solicitation.is_none_or(|due| due <= now)
    }

    /// Makes a solicitation due.
    pub(super) fn solicit_soon(&mut self) {
        self.next_solicitation = None;
    }

    /// Notes that a solicitation was sent.
    pub(super) fn solicited(&mut self, now: Instant) {
        self.searching_since.get_or_insert(now);
        self.solicitations = self.solicitations.saturating_add(1);
        let is_early = self.heard.is_empty() && self.solicitations < FIRST_SOLICITATIONS;
        self.next_solicitation = Some(now + if is_early { ANSWER_TIME } else { SOLICIT_EVERY });
    }

    /// Whether routers have had the time to answer, and none has.
    pub(super) fn is_routerless(&self, now: Instant) -> bool {
        self.heard.is_empty()
            && self
                .searching_since
                .is_some_and(|since| since + ANSWER_TIME <= now)
    }

    pub(super) fn all(&self) -> Vec<Router> {
        self.heard
            .values()
            .map(|(router, _)| router.clone())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn router(lifetime_secs: u16) -> Router {
        Router {
            address: Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 1),
            lifetime_secs,
            is_managed: true,
            on_link: Vec::new(),
            autonomous: Vec::new(),
        }
    }

    /// The first second at which a node may advertise. Each advertisement is its second and its lifetime.
    fn first_free_second(advertisements: &[(u64, u16)]) -> Option<u64> {
        let (start, mut routers) = (Instant::now(), Routers::default());
        (0..2000).find(|second| {
            let now = start + Duration::from_secs(*second);
            for (_, lifetime_secs) in advertisements.iter().filter(|(at, _)| at == second) {
                routers.hear(router(*lifetime_secs), now);
            }
            routers.expire(now);
            if routers.is_solicitation_due(now) {
                routers.solicited(now);
            }
            routers.is_routerless(now)
        })
    }

    #[test]
    fn a_node_advertises_only_after_routers_have_not_answered() {
        for (advertisements, expected) in [
            (&[][..], 4),
            (&[(3, 1800)], 1807),
            // It says goodbye.
            (&[(1, 1800), (10, 0)], 14),
            // It is no default router any more, but goes on advertising.
            (&[(1, 1800), (10, 0), (11, 0)], 619),
            // It only answers.
            (&[(1, 30), (32, 30)], 66),
        ] {
            assert_eq!(
                first_free_second(advertisements),
                Some(expected),
                "{advertisements:?}"
            );
        }
    }
}
