//! Scheduled backups that are missing, fail or are overdue.

use super::super::facts::{ExaminedNode, SiteFacts};
use super::{Finding, Severity, found, on_node};

const CHECK: &str = "backups";

pub fn findings(site: &SiteFacts) -> Vec<Finding> {
    let of_nodes = site.nodes.iter().flat_map(|node| {
        let findings = of_node(node).into_iter().chain(failed_command(node));
        findings.map(|finding| on_node(&node.name, finding))
    });
    of_nodes.chain(coverage(site)).collect()
}

fn coverage(site: &SiteFacts) -> Option<Finding> {
    // A node that did not answer may have a schedule.
    if !site.unheard.is_empty() {
        return None;
    }
    let scheduled = site
        .nodes
        .iter()
        .filter(|node| node.backups.is_some())
        .count();
    let has_only_copy = scheduled == 0 && site.machines.has_generated_passwords;
    let (finding, meaning) = match scheduled {
        0 if has_only_copy => (
            "no node makes scheduled backups, and Muster has the only copy of BMC passwords",
            "unless you make backups yourself, nobody can log in to these BMCs after the loss of all nodes",
        ),
        0 => (
            "no node makes scheduled backups",
            "unless you make backups yourself, nothing can be restored after a mistake or the loss of all nodes",
        ),
        1 if site.nodes.len() > 1 => (
            "only one node makes scheduled backups",
            "they stop when that node fails",
        ),
        _ => return None,
    };
    let next = "set MUSTER_BACKUP_DIR and MUSTER_BACKUP_PASSPHRASE_FILE on all nodes; see docs/operate/backup.md";
    let severity = if has_only_copy {
        Severity::Warning
    } else {
        Severity::Note
    };
    Some(found(severity, CHECK, finding, meaning, next))
}

fn of_node(node: &ExaminedNode) -> Option<Finding> {
    let backups = node.backups.as_ref()?;
    let dir = backups.dir.display();
    let finding = match (&backups.problem, backups.age_secs) {
        (Some(problem), _) => format!("the scheduled backup fails: {problem}"),
        (None, Some(age)) if age > backups.every_secs.saturating_mul(2) => {
            format!("the newest backup in {dir} is {} hours old", age / 3600)
        }
        _ => return incomplete(&backups.missing),
    };
    Some(found(
        Severity::Warning,
        CHECK,
        finding,
        "a restore from this directory would lose more than the schedule allows",
        format!("check {dir} and the passphrase file; the node tries again by itself"),
    ))
}

fn failed_command(node: &ExaminedNode) -> Option<Finding> {
    let problem = node.backups.as_ref()?.command_problem.as_ref()?;
    Some(found(
        Severity::Warning,
        CHECK,
        format!("the backup command fails: {problem}"),
        "the newest backup may not have left the site, so it would be lost with it",
        "read its error output, and correct MUSTER_BACKUP_COMMAND or its target; the node tries again by itself",
    ))
}

fn incomplete(missing: &[String]) -> Option<Finding> {
    let first = missing.first()?;
    Some(found(
        Severity::Warning,
        CHECK,
        format!(
            "the last scheduled backup lacks {} of the artifacts, such as `{first}`",
            missing.len()
        ),
        "no live node had them; this node keeps its oldest backups too, which may have them",
        "bring back a node that has them, or upload or delete these artifacts",
    ))
}
