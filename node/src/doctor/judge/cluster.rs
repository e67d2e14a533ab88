//! What is wrong with the cluster, as the node that answers sees it.

use std::collections::BTreeSet;

use muster_raft::HealthState;

use super::super::facts::{Alert, ClusterFacts, ExaminedNode, MemberFacts};
use super::{Finding, Severity, dhcp, found, objects, on_node};

/// How many log entries a node may be behind before that is a finding.
const LAG_WARNING: u64 = 10_000;
/// How many findings one rule lists; it only counts the rest.
pub(super) const MANY: usize = 10;

/// All findings about the cluster. `nodes` says from which subnets relays forward requests.
pub fn findings(cluster: &ClusterFacts, nodes: &[ExaminedNode]) -> Vec<Finding> {
    if cluster.is_removed {
        return vec![removed()];
    }
    let mut findings = Vec::new();
    findings.extend(quorum(cluster));
    findings.extend(members(cluster));
    findings.extend(versions(cluster));
    findings.extend(outdated_common(cluster));
    findings.extend(ca_rotation(cluster));
    findings.extend(old_keys(cluster));
    findings.extend(backup_of_keys(cluster));
    findings.extend(subnets(cluster, nodes));
    findings.extend(objects::findings(cluster));
    findings.extend(artifacts(cluster));
    findings.extend(alerts(cluster));
    findings
}

/// All else that such a node knows of the cluster is out of date, and would blame healthy nodes.
fn removed() -> Finding {
    found(
        Severity::Error,
        "quorum",
        "the node that answered was removed from its cluster, or the cluster was restored without it",
        "it takes no part any more, and what it shows is out of date",
        "run `muster doctor` on a member; stop this node, move its data aside, and join it again if you need it",
    )
}

fn quorum(cluster: &ClusterFacts) -> Option<Finding> {
    if cluster.quorum {
        return None;
    }
    let dead: Vec<&str> = dead(cluster).map(|member| member.name.as_str()).collect();
    Some(found(
        Severity::Error,
        "quorum",
        "the node that answered has no quorum",
        &format!(
            "it serves boot files, but cannot start installs or change objects; {}",
            cluster
                .minority_dhcp
                .as_deref()
                .unwrap_or("it grants no new leases")
        ),
        match dead.as_slice() {
            [] => "check that the nodes reach each other on the peer port (8093 by default): run \
                   `muster cluster status` on each"
                .to_owned(),
            dead => format!(
                "start {}, or repair the network to them; if they have new addresses, restart this node with --join and one \
                 of those; if a majority is lost for good, read \
                 docs/operate/backup.md before you do anything else",
                dead.join(", ")
            ),
        },
    ))
}

/// Whether a member is unhealthy, and will not get over that in a moment.
pub(super) fn is_stuck(member: &MemberFacts) -> bool {
    let state = member
        .unhealthy
        .as_ref()
        .map(|unhealthy| HealthState::named(&unhealthy.state));
    state.is_some_and(|state| state != HealthState::CatchingUp && state.is_left_behind())
}

fn dead(cluster: &ClusterFacts) -> impl Iterator<Item = &MemberFacts> {
    cluster.members.iter().filter(|member| !member.live)
}

fn members(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = Vec::new();
    let voters = cluster.members.iter().filter(|it| it.voter);
    let voters: Vec<&MemberFacts> = voters.collect();
    for member in &cluster.members {
        let name = &member.name;
        let of = |finding: Finding| on_node(name, finding);
        if let Some(fault) = &member.fault {
            findings.push(of(found(
                Severity::Error,
                "fault",
                fault,
                "the node has stopped taking part in the cluster, or its data may be wrong",
                format!(
                    "read the log of `{name}`; then stop the node and run `muster node check` there"
                ),
            )));
        } else if !member.live && !member.displaced {
            let cause = member
                .unhealthy
                .as_ref()
                .map(|unhealthy| format!(": {}", unhealthy.reason));
            findings.push(of(found(
                Severity::Error,
                "peer",
                format!("the other nodes do not hear from the node{}", cause.unwrap_or_default()),
                "the cluster survives one fewer failure; machines that know only this node must wait",
                format!(
                    "check that its process runs and that the others reach its peer port (8093 by default); if the node \
                     is gone for good, run `muster cluster replace {name} NEW`"
                ),
            )));
        }
        if member.draining {
            findings.push(of(found(
                Severity::Warning,
                "draining",
                "the node is about to stop",
                "it does not lead and takes no new work",
                format!("finish the work that it was drained for, then restart it, or run `muster cluster drain {name} --end`"),
            )
            .because(format!("node `{name}` is drained"))));
        }
        if member.live && member.lag > LAG_WARNING {
            findings.push(of(found(
                Severity::Warning,
                "lag",
                format!("the node is {} log entries behind", member.lag),
                "its answers may be out of date, and it asks a quorum more often",
                "wait as long as the number falls; if it does not, check the node's disk and network",
            )));
        }
    }
    match voters.len() {
        0 => {}
        1 => findings.push(found(
            Severity::Warning,
            "voters",
            "the cluster has one voter",
            "when this node stops, nothing is served",
            "add two more nodes, see docs/operate/cluster.md",
        )),
        even if even % 2 == 0 => findings.push(found(
            Severity::Warning,
            "voters",
            format!("the cluster has {even} voters, an even number"),
            "it survives no more failures than with one fewer voter, and one more node can fail",
            "add a node, or remove one",
        )),
        _ => {}
    }
    let live = voters
        .iter()
        .filter(|voter| voter.live && !is_stuck(voter))
        .count();
    if cluster.quorum && voters.len() > 1 && live <= voters.len() / 2 + 1 && live < voters.len() {
        findings.push(found(
            Severity::Error,
            "redundancy",
            format!(
                "only {live} of {} voters are live and healthy",
                voters.len()
            ),
            "if one more fails, the cluster has no quorum",
            "bring back the nodes that are down before you touch any other",
        ));
    }
    findings
}

fn versions(cluster: &ClusterFacts) -> Option<Finding> {
    let mut versions: Vec<&str> = cluster.members.iter().map(|it| &*it.version).collect();
    versions.sort_unstable();
    versions.dedup();
    (versions.len() > 1).then(|| {
        found(
            Severity::Note,
            "versions",
            format!("the nodes run different versions: {}", versions.join(", ")),
            "this is normal during an upgrade; new features stay off until all nodes support them",
            "finish the upgrade",
        )
    })
}

fn outdated_common(cluster: &ClusterFacts) -> Option<Finding> {
    let version = cluster.outdated_common.as_ref()?;
    Some(found(
        Severity::Warning,
        "versions",
        format!("content pack `common` {version} is too old for this version"),
        "a finalized cluster refuses the installs that build on it",
        "run `muster content upgrade`",
    ))
}

fn ca_rotation(cluster: &ClusterFacts) -> Option<Finding> {
    cluster.rotating_ca.then(|| {
        found(
            Severity::Warning,
            "certificate",
            "a rotation of the CA has begun, and is not finished",
            "nodes and agents still trust the old CA, and so whoever has its key",
            "run `muster cluster rotate-ca`; it names the nodes and agents that lack the new CA",
        )
    })
}

fn old_keys(cluster: &ClusterFacts) -> Option<Finding> {
    (cluster.has_old_keys && !cluster.rotating_ca).then(|| {
        found(
            Severity::Note,
            "certificate",
            "a rotation has left older keys for secrets",
            "whoever has a disk from that time can use them",
            "run `muster cluster rotate-keys`",
        )
    })
}

fn backup_of_keys(cluster: &ClusterFacts) -> Option<Finding> {
    cluster.lacks_backup_of_keys.then(|| {
        found(
            Severity::Warning,
            "backups",
            "no backup was made since the keys or the CA were replaced",
            "a restore would bring back the old keys, and agents refuse an old CA",
            "run `muster backup FILE --passphrase-file FILE`; nodes with a schedule make one by themselves",
        )
    })
}

fn subnets(cluster: &ClusterFacts, nodes: &[ExaminedNode]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for subnet in &cluster.subnets {
        let name = &subnet.name;
        findings.extend(dhcp::pool(subnet));
        let relays = nodes.iter().flat_map(|node| &node.links.relays);
        let relayed = relays
            .filter_map(|relay| relay.subnet.as_ref())
            .any(|it| it == name);
        if subnet.servers.is_empty() && !relayed {
            findings.push(found(
                Severity::Warning,
                "relays",
                format!("no DHCP request has come from subnet `{name}`"),
                "no node has an address in it, and no relay has forwarded a request from it since the \
                 nodes started",
                format!(
                    "configure the router of `{name}` to forward DHCP to all nodes (ip \
                     helper-address), or give the nodes an interface in this subnet"
                ),
            ).about("subnet", name));
        }
    }
    findings
}

fn artifacts(cluster: &ClusterFacts) -> Vec<Finding> {
    let listed = cluster.incomplete.iter().take(MANY).map(|artifact| {
        let path = &artifact.path;
        let missing = artifact.missing.join(", ");
        match artifact.holders.is_empty() {
            true => found(
                Severity::Error,
                "artifacts",
                format!("no live node has `{path}`"),
                "machines that need this file cannot boot",
                format!("bring back a node that had it, or upload it again: `muster artifacts upload FILE --path {path}`"),
            )
            .because("files that machines boot are on no live node"),
            false if artifact.holders.len() == 1 => found(
                Severity::Warning,
                "artifacts",
                format!("`{path}` is not on {missing} yet"),
                "only one node has this file, so it is lost with that node",
                format!("keep {} running; if this does not change, check the disks of the other nodes", artifact.holders.join(", ")),
            ),
            false => found(
                Severity::Note,
                "artifacts",
                format!("`{path}` is not on {missing} yet"),
                "these nodes fetch it from another node when a machine asks for it",
                "wait; if this does not change, check the disks of these nodes",
            ),
        }
    });
    let more = cluster.incomplete.len().saturating_sub(MANY);
    let counted = (more > 0).then(|| {
        found(
            Severity::Note,
            "artifacts",
            format!("{more} more artifacts are not on all nodes"),
            "nodes fetch them from each other",
            "see `holders` in `muster artifacts list -o json`",
        )
    });
    listed.chain(counted).collect()
}

/// One finding for each cause, with its newest alert.
fn alerts(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut causes: Vec<(&Alert, BTreeSet<&str>)> = Vec::new();
    for alert in &cluster.alerts {
        let is_same =
            |first: &Alert| (&first.kind, &first.present) == (&alert.kind, &alert.present);
        match causes.iter_mut().find(|(first, _)| is_same(first)) {
            Some((_, subjects)) => subjects.extend([alert.about.as_str()]),
            None => causes.push((alert, BTreeSet::from([alert.about.as_str()]))),
        }
    }
    causes.sort_by_key(|(alert, _)| alert.present.is_none());
    causes
        .into_iter()
        .filter_map(|(alert, subjects)| of_alert(alert, subjects.len() - 1))
        .collect()
}

fn of_alert(alert: &Alert, others: usize) -> Option<Finding> {
    let (meaning, next) = alert.advice?;
    let mut told = format!("{} at {}: {}", alert.kind, alert.at, alert.about);
    if others > 0 {
        told += &format!(", and {others} more in `muster events list --kind alert`");
    }
    let (kind, key) = alert.object.clone().unzip();
    let next = next.replace("NAME", key.as_deref().unwrap_or("NAME"));
    let finding = Finding {
        kind,
        key,
        cause: alert.present.clone(),
        ..found(Severity::Warning, "alerts", told, meaning, next)
    };
    Some(finding.past_if(alert.present.is_none()))
}
