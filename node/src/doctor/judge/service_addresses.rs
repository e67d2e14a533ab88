//! What is wrong with the service addresses, or that there are none.

use super::super::facts::ClusterFacts;
use super::{Finding, Severity, found};

const CHECK: &str = "service-addresses";

pub fn findings(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = Vec::new();
    if cluster.service_addresses.is_empty()
        && cluster.members.len() > 1
        && !cluster.subnets.is_empty()
    {
        findings.push(found(
            Severity::Note,
            CHECK,
            "the site has no virtual IP",
            "a machine whose node dies early in its boot depends on its firmware to try again",
            "add a free address of the nodes' network to `service_addresses` in the settings; see \
             docs/operate/service-addresses.md",
        ));
    }
    for status in &cluster.service_addresses {
        let address = &status.address;
        if let Some(mac) = &status.other_host {
            findings.push(found(
                Severity::Error,
                CHECK,
                format!("the host with MAC {mac} has the virtual IP {address}, and is no node"),
                "requests to this address may go to that host; no node takes the address while it answers",
                "take the address from that host, or choose another one",
            ));
        } else if status.holders.is_empty() {
            findings.push(found(
                Severity::Error,
                CHECK,
                format!("no node holds the virtual IP {address}"),
                "relays and clients that know only this address get no answer",
                "`muster cluster status` says why each node cannot hold it",
            ));
        }
        findings.extend(status.unable.iter().map(|unable| Finding {
            node: Some(unable.node.clone()),
            ..found(
                Severity::Warning,
                CHECK,
                format!("the node cannot hold the virtual IP {address}"),
                "the address does not move to this node when the others fail",
                &unable.why,
            )
        }));
    }
    findings
}
