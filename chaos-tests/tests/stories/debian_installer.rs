//! Debian's own installers, with the shipped content and the commands that a user types.
//!
//! `make test` tells one case and `make test-systems` all. `MUSTER_CASES` chooses: it has words, and a case is told if
//! its name contains one of them.

mod site;
mod start;
mod whole;

use std::time::Instant;

use anyhow::{Result, ensure};

/// The case of `make test`.
const QUICK: &str = "debian-12-bios-death";

/// Tells the chosen cases. They take long, so one that fails does not keep the others from being told.
fn tell_chosen<T>(
    cases: impl IntoIterator<Item = (String, T)>,
    story: impl Fn(T) -> Result<()>,
) -> Result<()> {
    let chosen = std::env::var("MUSTER_CASES").unwrap_or_else(|_| QUICK.to_owned());
    let mut failed = Vec::new();
    for (name, case) in cases {
        if !chosen.split_whitespace().any(|word| name.contains(word)) {
            continue;
        }
        let _turn = crate::machines();
        let began = Instant::now();
        match story(case) {
            Ok(()) => println!("{name}: passed in {} s", began.elapsed().as_secs()),
            Err(error) => {
                println!("{name}: FAILED: {error:?}");
                failed.push(name);
            }
        }
    }
    ensure!(failed.is_empty(), "failed: {}", failed.join(" "));
    Ok(())
}
