//! Data is erased only with a flag that says so, or after a question that has shown it.

use serde_json::json;

use super::Rack;
use crate::process::Operator;

const QUESTION: &str = "Continue? [y/N]";

/// Another DHCP server gives out the addresses on loopback, so a report from there needs no lease.
const WITH_LAYOUT: &str = "
- {kind: subnet, name: lo, cidr: 127.0.0.0/24, mode: proxy, discovery: true}
- {kind: bootenv, name: os, partial: true, takes_layout: true}
- {kind: param, name: install-storage, schema: {format: storage-layout}, default: [
    {disks: {serial: OS}, volumes: [{mount: /}]},
    {disks: {serial: DATA}, keep: true, volumes: [{mount: /data}]}]}
";

/// `web1` has the OS `os`, and `web2` has none. The installer `other` erases all disks.
fn with_installed_machine() -> Rack {
    let rack = Rack::new().with_pool();
    Operator::of(&rack.site.dir)
        .apply("{kind: bootenv, name: other, installs: true, kernel: kernel}");
    rack.desk.done("machines install web1 --bootenv os");
    rack.boot(1, "done");
    rack
}

#[test]
fn neither_yes_nor_force_erases_an_os() {
    let rack = with_installed_machine();
    for line in [
        "machines install web1 --bootenv os",
        "machines install web1 --bootenv os --dry-run",
        "machines install web1 --bootenv other --yes --force",
        "machines offer web1 --pool ci --yes",
    ] {
        rack.desk.check(line, 4, "add --reinstall");
    }
    let selector = "machines install -l rack=r1 --bootenv other --yes --force";
    rack.desk.check(selector, 6, "add --reinstall");
    assert_eq!(rack.names("status=pending"), "web2\n");

    rack.desk
        .done("machines install web1 --bootenv other --reinstall");
    assert_eq!(rack.names("status=pending"), "web1\nweb2\n");
}

#[test]
fn an_offer_says_that_it_erases() {
    let rack = with_installed_machine();
    let offer = "machines offer web1 --pool ci --reinstall";
    rack.desk
        .check(&format!("{offer} --dry-run"), 0, "loses its OS: web1");
    rack.desk.check(offer, 0, "is running on web1");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_yes_on_a_terminal_erases_what_the_question_has_shown() {
    let rack = with_installed_machine();
    for (machines, pending) in [("web1", "web1\n"), ("-l rack=r1", "web1\nweb2\n")] {
        for (answer, code, expected) in [("n\n", 1, ""), ("y\n", 0, pending)] {
            let mut terminal = rack.start(&format!("install {machines} --bootenv other"));
            let shown = terminal.shows(QUESTION);
            assert!(shown.contains("loses its OS: web1"), "{shown}");
            terminal.press(answer);
            assert_eq!(terminal.exit_code(), code, "{machines}");
            assert_eq!(rack.names("status=pending"), expected, "{machines}");
        }
        rack.desk.done("machines cancel web1");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn nothing_is_erased_if_the_plan_changes_before_the_answer() {
    for (machines, code) in [("web1", 4), ("web1 web2", 6)] {
        let rack = with_installed_machine();
        rack.desk
            .done("machines patch web1 -p {\"params\":{\"install-disk\":{\"serial\":\"A\"}}}");
        let mut terminal = rack.start(&format!("install {machines} --bootenv other"));
        terminal.shows(QUESTION);
        rack.desk
            .done("machines patch web1 -p {\"params\":{\"install-disk\":{\"serial\":\"B\"}}}");
        terminal.press("y\n");
        terminal.shows("since the plan was shown");
        assert_eq!(terminal.exit_code(), code, "{machines}");
        assert_eq!(rack.names("status=installed"), "web1\n", "{machines}");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_question_that_has_shown_no_erase_allows_none() {
    let rack = Rack::new().with_pool();
    let mut terminal = rack.start("offer --where name=web1 --pool ci --reinstall");
    assert!(!terminal.shows(QUESTION).contains("erases"));
    rack.desk.done("machines install web1 --bootenv os");
    rack.boot(1, "done");
    terminal.press("y\n");
    terminal.shows("since the plan was shown");
    assert_eq!(terminal.exit_code(), 4);
    assert_eq!(rack.names("status=installed"), "web1\n");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_yes_releases_only_the_claim_that_the_question_has_shown() {
    let rack = Rack::new().with_pool();
    rack.desk.done("machines offer web1 --pool ci");
    let claim = "machines claim --pool ci --holder db";
    rack.desk
        .check(&format!("{claim} --dry-run"), 0, "web1 (no disk is erased)");
    rack.desk.done(claim);
    for (is_changed, code, held) in [(true, 4, "web1\n"), (false, 0, "")] {
        let mut terminal = rack.start("release --holder db");
        terminal.shows(QUESTION);
        if is_changed {
            Operator::of(&rack.site.dir)
                .apply("{kind: workflow, name: ask, steps: [{approve: Wiped}]}");
        }
        terminal.press("y\n");
        assert_eq!(terminal.exit_code(), code, "{is_changed}");
        assert_eq!(rack.names("claim.phase=held"), held, "{is_changed}");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_kept_disk_is_erased_only_if_it_is_given_up() {
    let rack = with_installed_machine();
    Operator::of(&rack.site.dir).apply(WITH_LAYOUT);
    let disk =
        |name, serial| json!({"name": name, "size_mb": 960_000, "serial": serial, "blank": true});
    let mac = "52:54:00:00:01:03";
    let hardware = json!({"serial": "7XK2Q53", "cards": [{"mac": mac}],
        "disks": [disk("sda", "OS"), disk("sdb", "DATA")]});
    let report = json!({"mac": mac, "secret": "any", "hardware": hardware}).to_string();
    let url = format!("{}/agent/v1/report", rack.site.url);
    rack.curl(&["--cacert", "lab/ca.pem", "-d", &report, &url])
        .unwrap();
    rack.desk.done("machines accept 7XK2Q53 --name web3");
    rack.desk.done("machines install web3 --bootenv os");
    rack.boot(3, "done");
    rack.desk.done("params delete install-storage");

    let install = "install web3 --bootenv other";
    let terminal = rack.start(install);
    terminal.shows("add --give-up DATA");
    assert_eq!(terminal.exit_code(), 4);
    for (flags, code, part) in [
        ("--reinstall --yes --force", 4, "add --give-up DATA"),
        ("--give-up DATA", 4, "add --reinstall"),
        ("--reinstall --give-up DATA", 0, ""),
    ] {
        rack.desk
            .check(&format!("machines {install} {flags}"), code, part);
    }
    assert_eq!(rack.names("status=pending"), "web3\n");
}
