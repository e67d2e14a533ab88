//! The rules that turn facts into findings: each finding says what is wrong, what that means, and
//! what to do next.

use serde::{Deserialize, Serialize};

use super::facts::Site;

mod access;
mod cluster;
mod dhcp;
mod journal;
mod loaders;
mod node;
mod objects;
#[cfg(test)]
mod tests;

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Machines are not served, or soon will not be.
    Error,
    /// It works, but it may not survive the next failure.
    Warning,
    /// Worth knowing.
    Note,
}

/// Something that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// How bad it is.
    pub severity: Severity,
    /// What was checked: `quorum`, `disk`, `relays` …; these names do not change, so that programs can
    /// rely on them.
    pub check: String,
    /// On which node; absent when it concerns the cluster.
    pub node: Option<String>,
    /// What is wrong.
    pub finding: String,
    /// What that means.
    pub meaning: String,
    /// What to do next.
    pub next: String,
    /// The kind of the object that it is about. Who may not read the object does not get the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The key of that object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

impl Finding {
    fn about(self, kind: &str, key: &str) -> Self {
        Self {
            kind: Some(kind.to_owned()),
            key: Some(key.to_owned()),
            ..self
        }
    }
}

/// All findings, the worst first.
pub fn judge(site: &Site) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(cluster) = &site.cluster {
        findings.extend(cluster::findings(cluster, &site.nodes));
    }
    findings.extend(access::findings(&site.access));
    findings.extend(journal::findings(&site.access));
    findings.extend(site.unheard.iter().map(node::unheard));
    for node in &site.nodes {
        findings.extend(node::findings(node));
    }
    findings.sort_by_key(|finding| finding.severity);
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
    }
}
