//! An upload just before each fault, and the check that no acknowledged artifact is lost.

use std::fs;

use anyhow::Result;

use super::check::{ChaosRule, Violation};
use super::site::ChaosSite;
use crate::lab::content;

/// The size of each file.
const BYTES: usize = 1 << 20;

fn path(number: usize) -> String {
    format!("uploads/{number}")
}

fn contents(number: usize) -> String {
    format!("{number:7}\n").repeat(BYTES / 8)
}

/// Uploads the file with this number, while the cluster is whole.
pub fn upload(site: &ChaosSite, number: usize) -> Result<()> {
    let file = site.cluster.lab().dir().join("upload");
    fs::write(&file, contents(number))?;
    content::upload(&site.cluster, &file, &path(number))
}

/// Every member must serve each of the first `count` files.
pub fn violations(site: &ChaosSite, count: usize) -> Vec<Violation> {
    let mut violations = Vec::new();
    for node in site.members().iter().map(|index| site.node(*index)) {
        for number in 0..count {
            let url = format!("{}/artifacts/{}", node.boot_url(), path(number));
            let served = node
                .host()
                .run("curl", &["--silent", "--fail", "--max-time", "60", &url]);
            if !served.is_ok_and(|served| served == contents(number)) {
                violations.push(Violation {
                    rule: ChaosRule::ArtifactKept,
                    what: format!("{} does not serve {}", node.name(), path(number)),
                    part: Vec::new(),
                });
            }
        }
    }
    violations
}
