//! Which nodes machines do not reach, by the reports of all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use muster_storage::{NodeId, State};
use serde::{Deserialize, Serialize};

use super::networks::{BootNetwork, address_in};
use super::probe::BootService;
use crate::gossip::Gossip;

/// What a node has found in its last round of probes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ProbeReport {
    /// Where its peers are to probe it. The member record has the other ports.
    pub tftp_port: u16,
    /// Its own addresses that have no link.
    pub without_carrier: BTreeSet<IpAddr>,
    /// The services that have answered its last probe.
    pub answered: BTreeSet<(BootService, IpAddr)>,
    /// Those that have not answered several in a row.
    pub silent: BTreeSet<(BootService, IpAddr)>,
}

impl Gossip for ProbeReport {
    const TAG: u8 = 0xda;
}

type Reports = BTreeMap<NodeId, ProbeReport>;

/// A node that machines do not reach in one network.
#[derive(Clone, Debug)]
pub struct Unreachable {
    /// The node.
    pub node: NodeId,
    /// Its address for that network.
    pub address: IpAddr,
    cidr: Option<IpNet>,
    cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    NoCarrier,
    Silent(BootService),
    AllSilent,
}

impl Unreachable {
    /// What is wrong, and what to check.
    pub fn describe(&self, state: &State) -> String {
        let name = state
            .member(self.node)
            .map_or_else(|| self.node.to_string(), |member| member.name.clone());
        let (what, check) = match self.cause {
            Cause::NoCarrier => ("has no carrier", "its cable and its switch port"),
            Cause::Silent(BootService::Tftp) => ("does not answer TFTP", "its firewall"),
            Cause::Silent(BootService::Http) => {
                ("does not answer HTTP boot requests", "its firewall")
            }
            Cause::AllSilent => (
                "answers neither TFTP nor HTTP boot requests",
                "its firewall and the VLAN of its switch port",
            ),
        };
        format!("node `{name}` {what} at {}; check {check}", self.address)
    }

    /// The address by which boot scripts name the node. It gives up an address without a carrier, and is then named by
    /// its advertised one.
    pub(super) fn address_in_scripts(&self, state: &State) -> IpAddr {
        state.member(self.node).map_or(self.address, |member| {
            address_in(member, self.cidr).unwrap_or(member.address)
        })
    }
}

pub(super) fn judge(networks: &[BootNetwork], reports: &Reports) -> Vec<Unreachable> {
    let mut found: Vec<Unreachable> = Vec::new();
    for network in networks {
        for node in reports.keys().copied() {
            let Some((address, cause)) = problem_of(node, network, reports) else {
                continue;
            };
            // An advertised address serves its own subnet and those behind relays.
            if !found
                .iter()
                .any(|known| known.node == node && known.address == address)
            {
                found.push(Unreachable {
                    node,
                    address,
                    cidr: network.cidr,
                    cause,
                });
            }
        }
    }
    found
}

fn problem_of(node: NodeId, network: &BootNetwork, reports: &Reports) -> Option<(IpAddr, Cause)> {
    let without_carrier = &reports.get(&node)?.without_carrier;
    let Some(address) = network.nodes.get(&node).copied() else {
        let cidr = network.cidr?;
        let given_up = without_carrier
            .iter()
            .find(|address| cidr.contains(*address))?;
        return Some((*given_up, Cause::NoCarrier));
    };
    let is_silent = |service| is_silent(service, address, network, reports);
    let cause = match (is_silent(BootService::Tftp), is_silent(BootService::Http)) {
        _ if without_carrier.contains(&address) => Cause::NoCarrier,
        (true, true) => Cause::AllSilent,
        (true, false) => Cause::Silent(BootService::Tftp),
        (false, true) => Cause::Silent(BootService::Http),
        (false, false) => return None,
    };
    Some((address, cause))
}

/// Whether a service answers no peer, while that of another node does. Where no node answers, the site blocks probes.
/// Only the word of a peer counts that is itself seen to be in the network.
fn is_silent(
    service: BootService,
    address: IpAddr,
    network: &BootNetwork,
    reports: &Reports,
) -> bool {
    let reaches =
        |report: &ProbeReport, address: &IpAddr| report.answered.contains(&(service, *address));
    let answers = |address: &IpAddr| reports.values().any(|report| reaches(report, address));
    let is_witness = |node: &NodeId, report: &ProbeReport| {
        network.nodes.get(node).is_some_and(answers)
            || network.nodes.values().any(|other| reaches(report, other))
    };
    !answers(&address)
        && reports.iter().any(|(node, report)| {
            report.silent.contains(&(service, address)) && is_witness(node, report)
        })
}

/// The live nodes that machines reach in a network.
pub(super) fn serving(network: &BootNetwork, unreachable: &[Unreachable]) -> Vec<NodeId> {
    let is_reached = |address: &IpAddr| unreachable.iter().all(|found| found.address != *address);
    network
        .nodes
        .iter()
        .filter(|(_, address)| is_reached(address))
        .map(|(node, _)| *node)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The unreachable ones of so many nodes. `outcome` says whether a probe from one to another is answered; none if only
    /// the last one has failed.
    fn unreachable(count: u8, outcome: fn(u8, u8) -> Option<bool>) -> Vec<u64> {
        let address = |node| IpAddr::from([10, 0, 0, node]);
        let network = BootNetwork {
            cidr: "10.0.0.0/24".parse().ok(),
            nodes: (1..=count)
                .map(|node| (NodeId(node.into()), address(node)))
                .collect(),
        };
        let probes = |from, wanted| {
            let peers = (1..=count).filter(|to| *to != from && outcome(from, *to) == Some(wanted));
            peers.map(|to| (BootService::Tftp, address(to))).collect()
        };
        let report = |from| ProbeReport {
            answered: probes(from, true),
            silent: probes(from, false),
            ..ProbeReport::default()
        };
        let reports = (1..=count)
            .map(|from| (NodeId(from.into()), report(from)))
            .collect();
        judge(&[network], &reports)
            .iter()
            .map(|found| found.node.0)
            .collect()
    }

    #[test]
    fn a_node_behind_a_firewall_is_found_also_by_a_single_peer() {
        assert_eq!(unreachable(3, |_, to| Some(to != 2)), [2]);
        assert_eq!(unreachable(2, |_, to| Some(to != 2)), [2]);
        assert_eq!(unreachable(3, |_, to| Some(to == 1)), [2, 3]);
    }

    #[test]
    fn a_node_in_the_wrong_vlan_accuses_nobody() {
        assert_eq!(unreachable(3, |from, to| Some(from != 3 && to != 3)), [3]);
        let with_lost_packet = |from, to| ((from, to) != (1, 2)).then_some(from != 3 && to != 3);
        assert_eq!(unreachable(3, with_lost_packet), [3]);
    }

    #[test]
    fn a_site_that_blocks_all_probes_has_no_unreachable_node() {
        assert!(unreachable(3, |_, _| Some(false)).is_empty());
    }
}
