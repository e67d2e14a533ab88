//! What an operator does and sees while a node does not work.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use crate::TIMEOUT;

/// Waits until a profile with so many bytes of text is written through this node.
pub fn write_profile(node: &LabNode, name: &str, bytes: usize) -> Result<()> {
    let text = "x".repeat(bytes);
    let profile = format!("kind: profile\nname: {name}\nparams:\n  note: x{text}\n");
    wait_until(&format!("a write through {}", node.name()), TIMEOUT, || {
        let apply = ["--timeout", "2s", "apply", "-f", "-"];
        node.cli_with(&apply, &profile)?.ok().map(|_| Some(()))
    })
}

/// Waits until `asked` reports this health for `node`.
pub fn wait_health(asked: &LabNode, node: &LabNode, wanted: &str) -> Result<()> {
    wait_until(&format!("{} to be {wanted}", node.name()), TIMEOUT, || {
        let status = asked.quick_status()?;
        let health = status.health_of(node.name()).context("no health")?;
        ensure!(health == wanted, "it is {health}");
        Ok(Some(()))
    })
}

/// Waits until every node is healthy and ready.
pub fn wait_all_healthy(cluster: &LabCluster) -> Result<()> {
    cluster.wait_settled(TIMEOUT)?;
    for node in cluster.nodes() {
        wait_health(node, node, "healthy")?;
        wait_until("a node to be ready", TIMEOUT, || {
            Ok((node.get("/readyz")?.0 == 200).then_some(()))
        })?;
    }
    Ok(())
}

/// Waits until `doctor` fails with a finding of this check that has this text.
pub fn wait_finding(asked: &LabNode, check: &str, text: &str) -> Result<()> {
    wait_until(&format!("doctor to say {text:?}"), TIMEOUT, || {
        let doctor = asked.cli(&["doctor"])?;
        let findings: Vec<Value> = serde_json::from_str(&doctor.stdout)?;
        let is_wanted =
            |finding: &Value| finding["check"] == check && finding.to_string().contains(text);
        ensure!(
            doctor.code == 1 && findings.iter().any(is_wanted),
            "exit {}: {}",
            doctor.code,
            doctor.stdout
        );
        Ok(Some(()))
    })
}
