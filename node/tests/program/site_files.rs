//! A site that is kept in files: diff, apply with sets and pruning, export, and edit.

use std::fs;
use std::ops::RangeInclusive;

use crate::process::workstation::{Workstation, WorkstationSite};

const BASE: &str = "\
kind: bootenv
name: deb
kernel: vmlinuz
installs: true
";

/// A user who is logged in to a site with the installer `deb`.
pub fn logged_in() -> (Workstation, WorkstationSite) {
    let user = Workstation::new();
    let site = user.site("a");
    user.done(&site.login);
    fs::write(user.path("base.yaml"), BASE).unwrap();
    user.done("artifacts upload base.yaml --path vmlinuz");
    user.done("apply -f base.yaml");
    (user, site)
}

/// Machines `mN`, ten in each rack.
pub fn machines(numbers: RangeInclusive<u16>) -> String {
    let machine = |it: u16| {
        let [high, low] = it.to_be_bytes();
        format!(
            "---\nkind: machine\nname: m{it}\nmacs: [52:54:00:01:{high:02x}:{low:02x}]\nbootenv: local\nlabels: {{rack: r{}}}\n",
            it / 10
        )
    };
    numbers.map(machine).collect()
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_site_of_a_hundred_machines_follows_its_files() {
    let (user, _site) = logged_in();
    let write = |text: String| fs::write(user.path("site.yaml"), text).unwrap();
    let (diff, apply) = (
        "diff -f site.yaml --set site --prune",
        "apply -f site.yaml --set site --prune",
    );
    write(machines(1..=100));
    user.done(apply);
    user.done("machines install m5 --bootenv deb");
    user.done("machines label -l rack=r0 owner=db --yes");
    assert_eq!(user.done(diff), "");

    write(machines(2..=101).replacen("rack: r0", "rack: spare", 1));
    let changes = user.check(diff, 1, "-  rack: r0\n+  rack: spare\n");
    let objects: Vec<&str> = changes
        .lines()
        .filter_map(|line| line.strip_prefix("+++ machine "))
        .collect();
    assert_eq!(objects, ["m2", "m101 (created)", "m1 (deleted)"]);
    let planned = user.done(&format!("{apply} --dry-run"));
    let done = user.check(apply, 0, "changed: labels.rack");
    assert!(planned.starts_with(&done), "{planned}\n{done}");
    assert_eq!(user.done(apply).matches("unchanged").count(), 100);
    assert_eq!(user.done(diff), "");
    assert_eq!(user.done("machines list -l owner=db --count"), "8\n");

    write(String::new());
    user.check(&format!("{apply} --yes"), 1, "nothing was done");
    user.check(diff, 2, "no objects");
    write(machines(20..=101));
    user.check(apply, 2, "--yes");
    user.check(&format!("{apply} --yes"), 0, "kept: it is being installed");
    user.done("machines wait m5 --for phase=armed --timeout 0s");

    write(machines(21..=101));
    for (answer, code, count) in [("n\n", 1, "84\n"), ("y\n", 0, "83\n")] {
        let mut terminal = user.terminal(&format!("muster {apply}"));
        assert!(
            terminal
                .shows("Continue? [y/N]")
                .contains("delete machine m20")
        );
        terminal.press(answer);
        assert_eq!(terminal.exit_code(), code);
        assert_eq!(user.done("machines list --count"), count);
    }
}

const SECRETS: &str = "
- {kind: param, name: key, default: one}
- {kind: machine, name: m1, params: {key: two}}
- {kind: user, name: eve, password: three-words}
- {kind: artifact, path: vmlinuz, file: base.yaml}
";

#[test]
fn an_export_rebuilds_the_site_on_an_empty_cluster() {
    let (user, _site) = logged_in();
    let site = machines(1..=1)
        + "params: {key: two, empty: []}\n---
- {kind: param, name: key, secure: true, default: one}
- {kind: param, name: list, default: []}
- {kind: user, name: eve, password: three-words}
- {kind: settings, lease_secs: 60}
- {kind: subnet, name: lab, cidr: 192.0.2.0/24, mode: 'off'}
- {kind: reservation, address: 192.0.2.9, machine: m1}
- {kind: template, name: t, contents: \"key {{ params.key }}\\n\\n\"}";
    fs::write(user.path("site.yaml"), site).unwrap();
    user.done("apply -f site.yaml");
    user.done("machines install m1 --bootenv deb");
    let exported = user.done("export");
    for part in ["uuid", "revision", "_at:", "two", "three-words"] {
        assert!(!exported.contains(part), "{part}: {exported}");
    }
    user.done("export out");
    user.done("diff -f out");

    let other = user.site("b");
    user.done(&other.login);
    user.done("machines delete b-1");
    let missing = user.check("apply -f out", 1, "--secrets");
    for part in [
        "param key: default",
        "machine m1: params.key",
        "user eve: password",
        "artifact vmlinuz",
    ] {
        assert!(missing.contains(part), "{part}: {missing}");
    }
    fs::write(
        user.path("secrets.yaml"),
        SECRETS.replace("base.yaml", "null"),
    )
    .unwrap();
    user.check("apply -f out --secrets secrets.yaml", 6, "artifact vmlinuz");
    user.check("apply -f out --prune", 1, "while files are missing");
    for (from, to) in [
        ("three-words", "abc,HUNTER2"),
        ("two", "!HUNTER2 "),
        ("base.yaml", "absent"),
    ] {
        fs::write(user.path("secrets.yaml"), SECRETS.replace(from, to)).unwrap();
        let said = user.check("apply -f out --secrets secrets.yaml --dry-run", 2, "");
        assert!(!said.contains("HUNTER2"), "{said}");
    }
    fs::write(user.path("secrets.yaml"), SECRETS).unwrap();
    user.done("apply -f out --secrets secrets.yaml");
    assert_eq!(user.done("export"), exported);
    user.done("diff -f site.yaml");

    fs::create_dir(user.path("out/more")).unwrap();
    for (file, why) in [
        ("out/empty.yaml", "is empty"),
        ("out/more/a.yaml", "subdirectories"),
    ] {
        fs::write(user.path(file), "").unwrap();
        user.check("apply -f out --prune --yes", 2, why);
    }

    // The next export removes its own files, and replaces no others.
    user.done("templates delete t");
    user.done("export out");
    assert!(!user.path("out/templates.yaml").exists());
    fs::write(user.path("out/users.yaml"), "mine").unwrap();
    user.check("export out", 1, "users.yaml");
}

#[test]
fn an_edit_removes_a_field_that_a_put_would_keep() {
    let (user, _site) = logged_in();
    user.done("machines patch a-1 -p {\"next_server\":\"muster\"}");
    let mut edit = user.command("machines edit a-1");
    let edit = edit.env("EDITOR", "sed -i /^next_server/d").output();
    assert!(edit.unwrap().status.success());
    assert!(!user.done("machines get a-1").contains("next_server"));
}

#[test]
#[ignore = "needs script, for a terminal"]
fn an_edit_keeps_what_was_typed_and_what_others_wrote() {
    let (user, _site) = logged_in();
    user.done("machines label a-1 rack=r1");
    let editor = |own: &str, others: &str| {
        let script =
            format!("#!/bin/sh\nsed -i '{own}' \"$1\"\nmuster machines label a-1 {others}\n");
        fs::write(user.path("editor"), script).unwrap();
        user.terminal("env TMPDIR=. 'EDITOR=sh editor' muster machines edit a-1")
    };
    let has = |labels: &str| {
        assert_eq!(
            user.done(&format!("machines list --count -l {labels}")),
            "1\n"
        )
    };
    assert_eq!(editor("s/r1/r2/", "owner=db").exit_code(), 0);
    has("rack=r2,owner=db");

    for (own, others, problem, typed, code) in [
        (
            "s/r2/r3/",
            "rack=r4",
            "labels.rack: they wrote \"r4\", you wrote \"r3\"",
            "r3",
            4,
        ),
        (
            "s/^bootenv/bootnev/",
            "a=b",
            "did you mean `bootenv`?",
            "bootnev",
            1,
        ),
    ] {
        let mut terminal = editor(own, others);
        terminal.shows(problem);
        terminal.press("n\n");
        terminal.shows("saved in ");
        let saved = user.path(&terminal.shows(".yaml"));
        assert_eq!(terminal.exit_code(), code);
        assert!(fs::read_to_string(saved).unwrap().contains(typed));
        has("rack=r4");
    }
    let mut terminal = editor("s/r4/r5/", "rack=r6");
    terminal.shows("[y/N]");
    terminal.press("y\n");
    assert_eq!(terminal.exit_code(), 0);
    has("rack=r5");
}
