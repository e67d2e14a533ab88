//! The rules that turn facts into findings: each finding says what is wrong, what that means, and
//! what to do next.

use muster_types::cluster::{Finding, Severity};

use super::facts::SiteFacts;

mod access;
mod backups;
mod causes;
mod clocks;
mod cluster;
mod dhcp;
mod dns;
mod dns_updates;
mod failures;
mod hardware;
mod health;
mod ipv6;
mod journal;
mod loaders;
mod machines;
mod node;
mod objects;
mod rooms;
mod routers;
mod sightings;
#[cfg(test)]
mod tests;
mod virtual_ips;

/// All findings, the worst first.
pub fn judge(site: &SiteFacts) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(cluster) = &site.cluster {
        findings.extend(cluster::findings(cluster, &site.nodes));
        findings.extend(health::findings(cluster, &site.nodes));
        findings.extend(rooms::findings(cluster));
        findings.extend(backups::findings(site));
        findings.extend(virtual_ips::findings(cluster));
        findings.extend(dns::of_cluster(cluster));
        findings.extend(ipv6::findings(cluster, &site.nodes));
        findings.extend(routers::findings(&site.nodes));
    }
    findings.extend(access::findings(&site.access));
    findings.extend(journal::findings(&site.access));
    findings.extend(machines::findings(&site.machines));
    findings.extend(failures::findings(&site.machines));
    findings.extend(hardware::findings(&site.machines));
    findings.extend(site.unheard.iter().map(node::unheard));
    let cluster = site.cluster.as_ref();
    let needs_ipv4 = cluster.is_some_and(|cluster| !cluster.subnets.is_empty());
    for node in &site.nodes {
        findings.extend(node::findings(node, needs_ipv4));
    }
    let published = site.nodes.iter().flat_map(|node| &node.dns_updates);
    findings.extend(published.flat_map(dns_updates::findings));
    findings.extend(sightings::findings(&site.nodes));
    findings.extend(clocks::findings(site));
    if let Some(cluster) = &site.cluster {
        causes::blame_nodes(cluster, &mut findings);
    }
    findings.sort_by(|one, other| one.severity.cmp(&other.severity));
    findings
}

fn found(
    severity: Severity,
    check: &str,
    finding: impl Into<String>,
    meaning: &str,
    next: impl Into<String>,
) -> Finding {
    Finding {
        severity,
        check: check.to_owned(),
        node: None,
        finding: finding.into(),
        meaning: meaning.to_owned(),
        next: next.into(),
        kind: None,
        key: None,
        cause: None,
        past: None,
    }
}

/// The finding, as one about this node.
fn on_node(name: &str, finding: Finding) -> Finding {
    Finding {
        node: Some(name.to_owned()),
        ..finding
    }
}
