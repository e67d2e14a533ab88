//! Which node should hold an address, by what the nodes tell each other.

use std::net::IpAddr;

use muster_storage::{Mac, NodeId};
use serde::{Deserialize, Serialize};

use crate::gossip::Gossip;

/// How good a holder a node is. The fields count in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Standing {
    /// It hears a router or another node on the link of the address. Peers may reach it over another link.
    pub linked: bool,
    /// It has a quorum, or had one before the election that is going on.
    pub quorum: bool,
    /// It is not about to stop, and no peer that is as well connected lacks less.
    pub serving: bool,
    pub node: NodeId,
}

impl Standing {
    /// An address moves only for this, and not for the id of a node. Each move breaks connections.
    fn fitness(self) -> (bool, bool, bool) {
        (self.linked, self.quorum, self.serving)
    }

    /// The standing of a node with these lacks. They count by way of `serving`, so that all nodes compare the same
    /// fields. If two nodes ranked each other differently, each could wait for the other.
    pub fn among(self, peers: &[Claim], lacks: Lacks) -> Self {
        let serves_more = |peer: &Claim| {
            // A peer that drains is still better than a node from which nothing boots.
            let is_needed = lacks.dhcp && lacks.tftp && !peer.lacks.tftp;
            let is_as_fit = |other: &Self| {
                (other.serving || is_needed)
                    && (other.linked, other.quorum) >= (self.linked, self.quorum)
            };
            peer.lacks < lacks && peer.standing.as_ref().is_ok_and(is_as_fit)
        };
        Self {
            serving: self.serving && !peers.iter().any(serves_more),
            ..self
        }
    }
}

/// What a node cannot serve at an address. The fields count in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Lacks {
    /// Its health is worse than that of its peers, so its answers may be out of date.
    pub replication: bool,
    pub dhcp: bool,
    pub dns: bool,
    pub tftp: bool,
}

/// What a node says about an address.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Claim {
    pub address: IpAddr,
    /// Its own standing, or why it cannot hold the address.
    pub standing: Result<Standing, String>,
    /// The best holder among itself and its live peers. So two nodes that do not reach each other learn of each other.
    pub holder: Option<Standing>,
    /// A host outside the cluster that has the address.
    pub stranger: Option<Mac>,
    /// The files in its loader directory, if it is the holder and they are few.
    pub loaders: Option<Vec<String>>,
    pub lacks: Lacks,
}

impl Gossip for Claim {
    const TAG: u8 = 0xd8;
}

impl Claim {
    /// Whether the node that says this holds the address.
    pub fn is_of_holder(&self) -> bool {
        self.holder.is_some() && self.holder == self.standing.as_ref().ok().copied()
    }

    /// Whether that node could take the address from one that stops. If it lacks something, it is `serving` only once
    /// it has heard of the stop.
    pub fn is_of_successor(&self) -> bool {
        let is_willing = |it: &Standing| it.serving || self.lacks != Lacks::default();
        !self.is_of_holder() && self.standing.as_ref().is_ok_and(is_willing)
    }
}

/// Whether a node should hold the address from now on. A holder gives way only when a better node holds the address too,
/// so a hand-over leaves no gap.
pub fn should_hold(own: Standing, holds: bool, peers: &[Claim]) -> bool {
    let mut holders = peers
        .iter()
        .filter_map(|it| it.holder)
        .filter(|it| it.node != own.node);
    let mut candidates = peers.iter().filter_map(|it| it.standing.as_ref().ok());
    match holds {
        true => holders.all(|it| it < own),
        false => holders.all(|it| it.fitness() < own.fitness()) && candidates.all(|it| *it < own),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fit(node: u64) -> Standing {
        Standing {
            linked: true,
            quorum: true,
            serving: true,
            node: NodeId(node),
        }
    }

    fn claim(standing: Standing, holder: Option<Standing>) -> Claim {
        Claim {
            address: IpAddr::from([10, 77, 0, 10]),
            standing: Ok(standing),
            holder,
            stranger: None,
            loaders: None,
            lacks: Lacks::default(),
        }
    }

    const NO_DNS: Lacks = Lacks {
        replication: false,
        dhcp: false,
        dns: true,
        tftp: false,
    };

    #[test]
    fn a_node_that_lacks_a_service_leaves_the_address_to_one_that_has_it() {
        let peers = [claim(fit(1), None)];
        let lacking = fit(3).among(&peers, NO_DNS);
        assert!(!should_hold(lacking, false, &peers));
        // The peer need not know why.
        assert!(should_hold(fit(1), false, &[claim(lacking, None)]));
        assert!(should_hold(fit(1), false, &[claim(lacking, Some(lacking))]));
        assert!(!should_hold(lacking, true, &[claim(fit(1), Some(fit(1)))]));
    }

    #[test]
    fn an_unreachable_node_leaves_the_address_to_a_holder_that_drains() {
        let draining = Standing {
            serving: false,
            ..fit(1)
        };
        let peers = [claim(draining, Some(draining))];
        let unreachable = Lacks {
            dhcp: true,
            tftp: true,
            ..Lacks::default()
        };
        assert!(!should_hold(
            fit(3).among(&peers, unreachable),
            false,
            &peers
        ));
        assert!(should_hold(fit(3).among(&peers, NO_DNS), false, &peers));
    }

    #[test]
    fn an_unhealthy_node_ranks_last_but_is_better_than_nobody() {
        let unhealthy = Lacks {
            replication: true,
            ..Lacks::default()
        };
        let peer = Claim {
            lacks: NO_DNS,
            ..claim(fit(1), None)
        };
        let peers = [peer];
        assert!(!should_hold(fit(3).among(&peers, unhealthy), false, &peers));
        assert!(should_hold(fit(3).among(&[], unhealthy), false, &[]));
    }

    #[test]
    fn a_lack_does_not_count_while_no_peer_is_better() {
        let draining = Standing {
            serving: false,
            ..fit(1)
        };
        let alone = Standing {
            quorum: false,
            ..fit(1)
        };
        let no_dhcp = Lacks {
            dhcp: true,
            ..Lacks::default()
        };
        for (standing, lacks) in [
            (fit(1), NO_DNS),
            (fit(1), no_dhcp),
            (draining, Lacks::default()),
            (alone, Lacks::default()),
        ] {
            let peer = Claim {
                lacks,
                ..claim(standing, None)
            };
            let own = fit(3).among(&[peer], NO_DNS);
            assert_eq!(own, fit(3), "{standing:?} {lacks:?}");
        }
    }

    #[test]
    fn one_node_takes_a_free_address_and_a_returning_node_leaves_it_alone() {
        assert!(should_hold(fit(2), false, &[claim(fit(1), None)]));
        assert!(!should_hold(fit(1), false, &[claim(fit(2), None)]));
        let unable = Claim {
            standing: Err("no link".to_owned()),
            ..claim(fit(2), None)
        };
        assert!(should_hold(fit(1), false, &[unable]));
        assert!(!should_hold(fit(3), false, &[claim(fit(1), Some(fit(1)))]));
        assert!(should_hold(fit(1), true, &[claim(fit(3), Some(fit(1)))]));
    }

    #[test]
    fn a_weak_holder_gives_way_once_another_has_taken_over() {
        for weak in [
            Standing {
                linked: false,
                ..fit(3)
            },
            Standing {
                serving: false,
                ..fit(3)
            },
            Standing {
                quorum: false,
                ..fit(3)
            },
        ] {
            assert!(should_hold(weak, true, &[claim(fit(1), Some(weak))]));
            assert!(should_hold(fit(1), false, &[claim(weak, Some(weak))]));
            assert!(should_hold(fit(1), true, &[claim(weak, Some(weak))]));
            assert!(!should_hold(weak, true, &[claim(fit(1), Some(fit(1)))]));
            assert!(should_hold(weak, false, &[]), "it is better than nobody");
        }
    }

    #[test]
    fn nodes_that_do_not_reach_each_other_agree_through_a_third() {
        assert!(!should_hold(fit(3), false, &[claim(fit(2), Some(fit(1)))]));
        assert!(!should_hold(fit(1), true, &[claim(fit(2), Some(fit(3)))]));
        assert!(should_hold(fit(3), true, &[claim(fit(2), Some(fit(3)))]));
    }
}
