//! A node of 0.2.0 ignores parameters that it does not know. Each new command does what it says there, or refuses.

use std::fs;

use crate::process::workstation::Workstation;
use crate::site_files::machines;

const REFUSED: &[&str] = &[
    "apply -f site.yaml --dry-run",
    "apply -f site.yaml --set site",
    "apply -f site.yaml --prune --yes",
    "diff -f site.yaml",
    "diff -f site.yaml --set site --prune",
    "content list",
    "content install debian-12",
    "content upgrade --yes",
    "content remove debian-12",
    "machines report a-1",
    "render a-1 motd --bootenv deb",
    "sets list",
    "sets get default",
    "sets forget default",
    "machines list -l rack=r1",
    "machines list --where name=none",
    "machines list --sort name",
    "machines list --fields name",
    "machines list --count",
    "templates list --where name=none",
    "machines wait a-1 --for bootenv=local",
    "machines watch --list",
    "events watch --kind step",
    "events watch --kind machine,lease -l rack",
    "machines patch -l rack -f patch.yaml --yes",
    "machines delete --where name=none --yes",
    "leases delete --where state=bound --yes",
    "machines label -l rack a=b --yes",
    "machines install -l rack --bootenv deb --yes",
    "machines create -f site.yaml --dry-run",
    "machines apply -f site.yaml --dry-run",
    "machines patch a-1 -f patch.yaml --dry-run",
    "machines delete a-1 --dry-run",
    "machines label a-1 a=b --dry-run",
    "machines install a-1 --bootenv deb --dry-run",
    "machines cancel a-1 --dry-run",
    "machines lock a-1 --dry-run",
    "machines unlock a-1 --dry-run",
];

#[test]
fn new_commands_work_or_refuse() {
    let user = Workstation::new();
    let site = user.old_site("a");
    user.done(&site.login);
    let write = |name, text: &str| fs::write(user.path(name), text).unwrap();
    write("site.yaml", &machines(1..=2));
    write("patch.yaml", "labels: {a: b}");
    write("operations.yaml", "[{op: add, path: /params/a, value: b}]");
    write("if.yaml", &(machines(1..=1) + "if: {exists: true}"));
    let stored = || user.done("machines list -o json");
    let before = stored();
    for line in REFUSED {
        user.check(
            line,
            1 + i32::from(line.starts_with("diff")),
            "older version",
        );
    }
    user.check("machines patch a-1 -f operations.yaml", 1, "");
    user.check("apply -f if.yaml", 1, "`if`");
    user.check("machines list", 0, "a-1");
    user.check("explain machine.macs", 0, "MAC");
    user.done("params set timezone UTC");
    user.done("export out");
    user.done("apply -f out");
    assert_eq!(stored(), before);

    let edit = user
        .command("machines edit a-1")
        .env("EDITOR", "sed -i s/local/hold/")
        .output();
    assert!(edit.unwrap().status.success());
    user.check("machines get a-1", 0, "bootenv: hold");
}
