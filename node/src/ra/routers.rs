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

/// After how many unanswered solicitations a router is forgotten, whatever its lifetime.
const UNANSWERED_MAX: u32 = 3;

/// How long a known router has for each of them. It is generous, because routers delay and rate-limit their answers.
const RETRY_AFTER: Duration = Duration::from_secs(20);

/// The longest that any router stays silent (the limit of MaxRtrAdvInterval, §6.2.1).
const SILENCE_MAX: Duration = Duration::from_secs(1800).saturating_add(ANSWER_TIME);

/// The most routers that are remembered for a link. One is enough to silence a node.
const ROUTERS_MAX: usize = 8;

#[derive(Debug)]
struct HeardRouter {
    router: Router,
    /// When it is forgotten.
    until: Instant,
    /// The solicitations since its last advertisement.
    unanswered: u32,
    /// When its time for the last of them is over.
    retry_at: Option<Instant>,
}

impl HeardRouter {
    /// A solicitation does not count while the time for the last one runs, so that probes cannot hurry a router.
    fn solicited(&mut self, now: Instant) {
        if self.retry_at.is_some_and(|retry_at| now < retry_at) {
            return;
        }
        self.unanswered = self.unanswered.saturating_add(1);
        self.retry_at = Some(now + RETRY_AFTER);
        if self.unanswered >= UNANSWERED_MAX {
            self.until = self.until.min(now + RETRY_AFTER);
        }
    }
}

/// What a node knows of the routers on one link.
#[derive(Debug, Default)]
pub(super) struct Routers {
    heard: BTreeMap<Ipv6Addr, HeardRouter>,
    /// When the first solicitation was sent, since the start or since the last router has gone.
    searching_since: Option<Instant>,
    solicitations: u32,
    /// None if it is due now.
    next_solicitation: Option<Instant>,
}

impl Routers {
    /// Notes an advertisement. A router that stops sends the lifetime 0 (§6.2.5).
    ///
    /// A sender with the lifetime 0 and without the flag M, such as a Thread border router, is no router: no machine can
    /// boot with what it says.
    pub(super) fn hear(&mut self, router: Router, now: Instant) {
        let known = self.heard.get(&router.address);
        let was_default = known.is_some_and(|known| known.router.lifetime_secs > 0);
        let memory = match router.lifetime_secs {
            0 if was_default || !router.is_managed => Duration::ZERO,
            0 => SILENCE_MAX,
            secs => SILENCE_MAX.min(Duration::from_secs(secs.into())),
        };
        if known.is_none() && (memory.is_zero() || self.heard.len() >= ROUTERS_MAX) {
            return;
        }
        let heard = HeardRouter {
            router,
            until: now + memory,
            unanswered: 0,
            retry_at: None,
        };
        self.heard.insert(heard.router.address, heard);
        self.expire(now);
    }

    /// Forgets the routers whose time is over. After the last one, the search begins anew.
    pub(super) fn expire(&mut self, now: Instant) {
        let had_router = !self.heard.is_empty();
        self.heard.retain(|_, heard| now < heard.until);
        if had_router && self.heard.is_empty() {
            *self = Self::default();
        }
    }

    pub(super) fn is_solicitation_due(&self, now: Instant) -> bool {
        let mut retries = self.heard.values().filter_map(|heard| heard.retry_at);
        self.next_solicitation.is_none_or(|due| due <= now) || retries.any(|due| due <= now)
    }

    /// Makes a solicitation due.
    pub(super) fn solicit_soon(&mut self) {
        self.next_solicitation = None;
    }

    /// Notes that a solicitation was sent. A router on the node's own host need not answer, because it may ignore what
    /// comes from its own address.
    pub(super) fn solicited(&mut self, now: Instant, own_addresses: &[Ipv6Addr]) {
        for (address, heard) in &mut self.heard {
            match own_addresses.contains(address) {
                true => heard.retry_at = None,
                false => heard.solicited(now),
            }
        }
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
            .map(|heard| heard.router.clone())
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
    fn first_free_second(advertisements: &[(u64, u16)], own: &[Ipv6Addr]) -> Option<u64> {
        first_free_second_with(own, |second, routers, now| {
            for (_, lifetime_secs) in advertisements.iter().filter(|(at, _)| *at == second) {
                routers.hear(router(*lifetime_secs), now);
            }
        })
    }

    /// The same, with something that happens at the start of each second.
    fn first_free_second_with(
        own: &[Ipv6Addr],
        mut happen: impl FnMut(u64, &mut Routers, Instant),
    ) -> Option<u64> {
        let (start, mut routers) = (Instant::now(), Routers::default());
        (0..2000).find(|second| {
            let now = start + Duration::from_secs(*second);
            happen(*second, &mut routers, now);
            routers.expire(now);
            if routers.is_solicitation_due(now) {
                routers.solicited(now, own);
            }
            routers.is_routerless(now)
        })
    }

    #[test]
    fn a_node_advertises_only_after_routers_have_not_answered() {
        for (advertisements, expected) in [
            (&[][..], 4),
            // It leaves the solicitations at 4, 24 and 44 s unanswered.
            (&[(3, 1800)], 68),
            (&[(3, 65535)], 68),
            // It answers the third one late, and then none from 244 s on.
            (&[(3, 1800), (60, 1800)], 308),
            // It says goodbye.
            (&[(1, 1800), (10, 0)], 14),
            // It is no default router any more, but goes on advertising the flag M.
            (&[(1, 1800), (10, 0), (11, 0)], 78),
            // It only answers.
            (&[(1, 30), (32, 30)], 66),
        ] {
            assert_eq!(
                first_free_second(advertisements, &[]),
                Some(expected),
                "{advertisements:?}"
            );
        }
    }

    #[test]
    fn a_router_on_the_own_host_need_not_answer() {
        let own = [router(0).address];
        assert_eq!(first_free_second(&[(3, 65535)], &own), Some(1811));
        assert_eq!(first_free_second(&[(3, 1800), (600, 1800)], &own), None);
    }

    #[test]
    fn probes_do_not_hurry_a_router_that_limits_its_answers() {
        let free = first_free_second_with(&[], |second, routers, now| {
            if second % 50 == 0 {
                routers.hear(router(1800), now);
            }
            routers.solicit_soon();
        });
        assert_eq!(free, None);
    }

    #[test]
    fn a_sender_that_offers_neither_a_default_route_nor_dhcp6_is_no_router() {
        let free = first_free_second_with(&[], |_, routers, now| {
            let sender = Router {
                is_managed: false,
                ..router(0)
            };
            routers.hear(sender, now);
        });
        assert_eq!(free, Some(4));
    }
}
