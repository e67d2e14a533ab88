//! Tries all content in `deploy/content` on a real node with made-up media. No test names a system: the folders say
//! what there is, and what is expected. `docs/development/content-tests.md` describes their `tests/`.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod answers;
mod disks;
mod expected;
mod folders;
mod hooks;
mod kubernetes;
mod operations;
mod params;
#[path = "../program/process/mod.rs"]
mod process;
mod proof;
mod renderings;
mod reports;
mod site;
mod talos;
mod user_data;
mod validators;

/// Fails with all findings at once.
#[track_caller]
fn assert_none(findings: impl IntoIterator<Item = String>) {
    let findings = Vec::from_iter(findings);
    assert!(findings.is_empty(), "\n{}", findings.join("\n"));
}
