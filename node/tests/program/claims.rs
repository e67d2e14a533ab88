//! The commands for pools of machines.

use std::fs;

use serde_json::Value;

use crate::process::said;
use crate::process::workstation::{Workstation, WorkstationSite};
use crate::site_files::{logged_in, machines};

/// A release in this pool ends when a person says yes.
const POOL: &str = "\
kind: workflow
name: ask
steps: [{approve: Clean}]
---
kind: pool
name: ci
release_workflow: ask
allow_unerased_disks: true
";

/// A site with `m9` in rack `r0`, and `m10` and `m11` in `r1`. All are in the pool `ci`.
fn offered() -> (Workstation, WorkstationSite) {
    let (user, site) = logged_in();
    fs::write(
        user.path("site.yaml"),
        format!("{POOL}{}", machines(9..=11)),
    )
    .unwrap();
    user.done("apply -f site.yaml");
    user.check("machines offer -l rack --pool ci", 0, "free");
    (user, site)
}

#[test]
fn machines_are_claimed_released_and_withdrawn() {
    let (user, _site) = offered();
    let claim = "machines claim --pool ci --holder db --count 2 --spread rack -o json";
    let shown: Value = serde_json::from_str(&user.done(claim)).unwrap();
    assert_eq!(shown["machines"][0]["name"], "m9");
    assert_eq!(shown["machines"][1]["name"], "m10");
    user.check(
        "machines claim --pool ci --holder web -l rack=r0",
        4,
        "1 held",
    );
    user.check("machines claims --holder db", 0, "admin");
    user.check("machines claims --pool cj", 3, "`cj` does not exist");
    user.check("machines pools -o json", 0, "\"held\": 2");
    user.check("machines withdraw m9", 4, "is held by `db`");
    user.check("machines withdraw m11", 0, "withdrawn");
    assert!(!user.done("export").contains("holder"));

    user.check("machines release m9 --wait --timeout 2s", 7, "goes on");
    user.done("jobs approve 1");
    user.check(
        "machines claim --pool ci --holder web -l rack=r0 --wait",
        0,
        "m9",
    );
}

#[test]
fn a_claim_gets_an_expiry_and_another_user() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db --ttl 8h");
    user.check("machines claims", 0, "EXPIRES");
    let sooner = "machines extend --pool ci --holder db --ttl 1h";
    user.check(sooner, 4, "add --shorten");
    user.check(&format!("{sooner} --shorten"), 0, "shortens");
    assert!(
        !user
            .done("machines extend --pool ci --holder db --never")
            .contains("EXPIRES")
    );
    user.done("users add ben --robot --roles admin");
    user.done("machines transfer --holder db --to ben");
    user.check("machines claims --holder db", 0, "ben");
}

#[test]
fn metrics_count_the_machines_of_pools_and_claims() {
    let (user, site) = offered();
    let claim = "machines claim --pool ci --holder db --count 2 --power";
    user.check(claim, 0, "m10 has got no power action");
    let mut scrape = user.program("curl");
    scrape.args(["-sSf", "http://node/metrics", "--unix-socket"]);
    let metrics = said(&scrape.arg(site.dir.join("muster.sock")).output().unwrap());
    for line in [
        r#"muster_pool_machines{pool="ci",phase="free"} 1"#,
        r#"muster_pool_machines{pool="ci",phase="held"} 2"#,
        r#"muster_claim_machines{pool="ci",holder="db",user="admin"} 2"#,
    ] {
        assert!(metrics.lines().any(|it| it == line), "{line}: {metrics}");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_release_asks_on_a_terminal_and_a_claim_waits_for_it() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db --count 3");
    let mut refused = user.terminal("muster machines release --holder db");
    assert!(refused.shows("[y/N]").contains("m10 of db"));
    refused.press("n\n");
    assert_eq!(refused.exit_code(), 1);

    let waiting = user.terminal("muster machines claim --pool ci --holder web --wait");
    waiting.shows("3 held");
    user.check("machines release m11", 0, "releasing");
    user.done("jobs approve 1");
    waiting.shows("m11");
    assert_eq!(waiting.exit_code(), 0);
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_release_spares_a_machine_that_the_holder_gets_during_the_question() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db");
    let mut terminal = user.terminal("muster machines release --holder db");
    assert!(terminal.shows("[y/N]").contains("m9 of db"));
    user.done("machines claim --pool ci --holder db --count 2");
    terminal.press("y\n");
    assert_eq!(terminal.exit_code(), 0);
    let with_phase = |phase| {
        user.done(&format!(
            "machines list -o name --where claim.phase={phase}"
        ))
    };
    assert_eq!(with_phase("releasing"), "m9\n");
    assert_eq!(with_phase("held"), "m10\n");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_release_does_nothing_if_its_machine_gets_another_holder_during_the_question() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db");
    let mut terminal = user.terminal("muster machines release m9");
    assert!(terminal.shows("[y/N]").contains("m9 of db"));
    user.done("machines release m9");
    user.done("jobs approve 1");
    user.check("machines claim --pool ci --holder web", 0, "m9");
    terminal.press("y\n");
    terminal.shows("nothing was done");
    assert_eq!(terminal.exit_code(), 4);
    user.check("machines claims --holder web -o json", 0, "\"held\"");
}

#[test]
fn a_new_pool_gets_the_default_workflow_and_a_failed_release_is_told() {
    let (user, _site) = logged_in();
    // The site has no rescue system.
    user.check(
        "machines offer a-1 --pool lab",
        4,
        "must be erased before a claim gets it",
    );
    user.check("workflows get release", 0, "purge");
    let pool = "{kind: pool, name: lab, allow_unerased_disks: true}";
    fs::write(user.path("pool.yaml"), pool).unwrap();
    user.done("apply -f pool.yaml");
    user.done("machines offer a-1 --pool lab");
    user.done("machines claim --pool lab --holder db");
    user.check(
        "machines release --holder db --wait",
        1,
        "the release of a-1 has failed",
    );
    user.check("machines release a-1", 1, "the release of a-1 has failed");
    user.check(
        "machines claim --pool lab --holder web",
        4,
        "release that has failed",
    );
    let findings = user.command("doctor").output().unwrap();
    let findings = crate::process::said(&findings);
    assert!(
        findings.contains("muster machines release a-1"),
        "{findings}"
    );
}

#[test]
fn machines_in_maintenance_and_retired_ones_are_not_claimed() {
    let (user, _site) = offered();
    user.done("machines maintenance start m10 --reason DIMM");
    user.done("machines retire m11");
    user.check("machines list", 0, "maintenance");
    user.check(
        "machines claim --pool ci --holder db --count 2",
        4,
        "1 in maintenance, 1 retired",
    );
    user.check("run ask -l rack", 0, "skipping m10: it is in maintenance");
    user.check("jobs get 1", 0, "it is retired");
    user.done("jobs approve 1");

    user.done("machines maintenance end -l rack=r1 --yes");
    user.done("machines retire m11 --undo");
    user.done("machines claim --pool ci --holder db --count 3");
}

#[test]
fn a_selector_skips_a_retired_machine_only_after_its_claim_and_never_for_a_lock() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db -l rack=r0");
    user.done("machines retire m9 m11");
    user.check("machines release -l rack=r0 --yes", 0, "releasing");

    user.done("machines lock -l rack=r1 --yes");
    user.check("machines unlock -l rack=r1 --yes", 0, "it is retired");
    user.check("machines list --where locked", 0, "m11");
    user.done("machines unlock --where retired --yes");
    user.check(
        "machines offer -l rack=r1 --pool ci",
        0,
        "skipping m11: it is retired",
    );
}

#[test]
fn a_claim_waits_for_the_claim_workflow_and_tells_of_its_failure() {
    let (user, _site) = offered();
    fs::write(
        user.path("pool.yaml"),
        format!("{POOL}claim_workflow: ask\n"),
    )
    .unwrap();
    user.done("apply -f pool.yaml");
    user.check("machines claim --pool ci --holder db", 0, "preparing");
    user.check(
        "machines claim --pool ci --holder db --wait --timeout 1s",
        7,
        "goes on",
    );
    user.done("jobs approve 1");
    user.done("machines claim --pool ci --holder db --wait");

    user.done("machines claim --pool ci --holder web");
    user.done("jobs cancel 2");
    user.check(
        "machines claim --pool ci --holder web --wait",
        6,
        "m10 was not handed over",
    );
}

#[test]
fn a_release_by_holder_spares_a_machine_that_was_withdrawn_since() {
    let (user, _site) = offered();
    user.done("machines claim --pool ci --holder db");
    user.done("machines release --holder db");
    user.done("jobs cancel 1");
    user.done("machines withdraw m9");
    user.check(
        "machines release --holder db",
        0,
        "an operator has withdrawn it",
    );
    user.check("jobs get 2", 3, "does not exist");
    user.done("machines release m9 --holder db");
    user.check("jobs get 2", 0, "m9");
}
