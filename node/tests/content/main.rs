//! Tries all content in `deploy/content` on a real node with made-up media. No test names an OS: the folders say
//! what there is, and what is expected. `docs/development/content-tests.md` describes their `tests/`.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod answers;
mod blivet;
mod disks;
mod expected;
mod folders;
mod hooks;
mod image_secrets;
mod kubernetes;
mod operations;
mod params;
#[path = "../program/process/mod.rs"]
mod process;
mod proof;
mod renderings;
mod reports;
mod shellcheck;
mod site;
mod talos;
mod user_data;
mod validators;

/// The tests share one rendering of all content, but nextest would start a process for each. So a suite runs this one.
#[test]
#[ignore = "needs the lab"]
fn all_pass_in_one_process() {
    let status = std::process::Command::new(std::env::current_exe().unwrap())
        .args([
            "--include-ignored",
            "--skip",
            "all_pass_in_one_process",
            "--skip",
            "long::",
        ])
        .status();
    assert!(status.unwrap().success());
}

/// Fails with all findings at once.
#[track_caller]
fn assert_none(findings: impl IntoIterator<Item = String>) {
    let findings = Vec::from_iter(findings);
    assert!(findings.is_empty(), "\n{}", findings.join("\n"));
}
