//! The program of one version calls nodes of the other, as people do in the middle of an upgrade: each command
//! does what it says, or says why not.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;

use super::Binaries;
use super::rolling::{Swap, swap};
use crate::{TIMEOUT, with_logs};

const SITE: &str = "\
kind: template
name: t
contents: '{{ machine.name }}'
---
kind: bootenv
name: live
files: [{path: t, template: t}]
---
kind: machine
name: m1
macs: ['52:54:00:00:00:50']
---
kind: subnet
name: lab
cidr: 192.0.2.0/24
mode: 'off'
";

/// What is called, in this order, with what on standard input.
const CALLS: &[(&str, &str)] = &[
    ("apply -f -", SITE),
    ("apply -f -", SITE),
    ("machines list", ""),
    ("machines get m1", ""),
    (
        "machines create -f -",
        "{name: m2, macs: ['52:54:00:00:00:51']}",
    ),
    ("machines patch m2 -f -", "{params: {a: 1}}"),
    (
        "machines apply -f -",
        "{name: m2, macs: ['52:54:00:00:00:51'], bootenv: live}",
    ),
    ("machines label m2 rack=r1", ""),
    ("machines labelled rack=r1", ""),
    ("machines lock m2 --reason db", ""),
    ("machines unlock m2", ""),
    ("machines params m2", ""),
    ("machines timeline m2", ""),
    ("machines delete m2", ""),
    ("subnets get lab", ""),
    (
        "reservations create -f -",
        "{address: 192.0.2.9, machine: m1}",
    ),
    ("reservations delete 192.0.2.9", ""),
    ("render m1 t", ""),
    ("artifacts upload /etc/os-release --path lab/file", ""),
    ("artifacts delete lab/file", ""),
    ("boot explain 52:54:00:00:00:50", ""),
    ("settings get cluster", ""),
    ("leases list", ""),
    ("events list", ""),
    ("nodes list", ""),
    (
        "users create -f -",
        "{name: bob, password: correct horse battery}",
    ),
    ("users token bob", ""),
    ("users delete bob", ""),
    ("cluster status", ""),
    ("cluster upgrade check", ""),
    ("cluster upgrade status", ""),
    ("cluster join-token", ""),
];

#[test]
#[ignore = "needs the lab"]
fn either_version_calls_nodes_of_the_other() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    for (server, caller) in [(&old, &new), (&new, &old)] {
        let cluster = LabCluster::found_with(1, server)?;
        with_logs(&cluster, || all_work(&cluster, 0, caller))?;
    }
    Ok(())
}

/// Each write is asked for on a node of one version, and made by a leader of the other.
#[test]
#[ignore = "needs the lab"]
fn both_versions_work_in_one_cluster() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    let cluster = LabCluster::found_with(3, &old)?;
    let upgraded = 2;
    with_logs(&cluster, || {
        swap(&cluster, upgraded, &new, Swap::Drained)?;
        for (leader, asked) in [(0, upgraded), (upgraded, 0)] {
            cluster.transfer(leader)?;
            for caller in [&old, &new] {
                all_work(&cluster, asked, caller)
                    .with_context(|| format!("on {}", cluster.node(asked).name()))?;
            }
        }
        invariant::same_everywhere(&cluster)
    })
}

/// An older leader could send it entries for which it has no rules.
#[test]
#[ignore = "needs the lab"]
fn a_new_node_joins_only_when_the_leader_has_its_version() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    let mut cluster = LabCluster::found_with(3, &old)?;
    let joiner = cluster.prepare_joiner()?;
    with_logs(&cluster, || {
        swap(&cluster, 1, &new, Swap::Drained)?;
        cluster.transfer(0)?;
        let node = cluster.node(joiner);
        node.set_binary(&new);
        node.start()?;
        wait_until("the refusal", TIMEOUT, || {
            Ok(node
                .log()
                .contains("can join only when the leader")
                .then_some(()))
        })?;
        let refused = cluster.node(0).cli(&["nodes", "get", node.name()])?;
        ensure!(refused.code != 0, "it is a member: {refused:?}");

        cluster
            .node(0)
            .cli(&["cluster", "transfer", cluster.node(1).name()])?
            .ok()?;

        cluster.wait_settled(TIMEOUT)?;
        let log = node.log();
        ensure!(log.contains("installed a snapshot"), "{log}");
        invariant::same_everywhere(&cluster)
    })
}

fn all_work(cluster: &LabCluster, node: usize, caller: &Path) -> Result<()> {
    let node = cluster.node(node);
    // The node keeps running; only the command line changes.
    node.set_binary(caller);
    let mut failed = Vec::new();
    for (call, stdin) in CALLS {
        let arguments: Vec<&str> = call.split(' ').collect();
        let answer = node.cli_with(&arguments, stdin)?;
        if answer.code != 0 {
            failed.push(format!("{answer:?}"));
        }
    }
    ensure!(failed.is_empty(), "by {}: {failed:#?}", caller.display());
    Ok(())
}
