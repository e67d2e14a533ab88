//! This command line works with a node of the last release, and the other way round.

use std::fs;
use std::io::Write as _;
use std::os::unix::net::UnixListener;

use serde_json::json;

use crate::ipv6;
use crate::process::workstation::Workstation;
use crate::process::{Operator, said};
use crate::site_files::machines;
use crate::stand_in::request;

const COMMANDS: &[&str] = &[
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
    "tokens create admin --name ci --roles viewer",
    "tokens list",
    "whoami",
    "users can admin read leases",
    "media import x.iso",
    "media list",
    "media get x",
    "media remove x",
    "media mirror rocky-9 --unset",
    "media check",
];

/// A user with the files that the commands name.
fn user() -> Workstation {
    let user = Workstation::new();
    fs::write(user.path("site.yaml"), machines(1..=2)).unwrap();
    fs::write(user.path("patch.yaml"), "labels: {a: b}").unwrap();
    let iso = "-as mkisofs -r -V X -o x.iso site.yaml".split(' ');
    assert!(
        user.program("xorriso")
            .args(iso)
            .output()
            .unwrap()
            .status
            .success()
    );
    user
}

#[test]
fn only_an_older_node_that_lacks_the_request_is_called_older() {
    const NO_PATH: &str = "the path /api/v1/machines/a does not exist";
    const OLDER: &str = "runs an older version of Muster";
    for (version, key, status, detail, code, part) in [
        ("0.8.0", "a", 404, NO_PATH, 1, OLDER),
        ("0.8.0", "a", 400, "unknown parameter `x`.", 1, OLDER),
        ("0.8.0", "a", 404, "no machine `a`", 3, "no machine `a`"),
        ("0.8.0", "a/b", 404, NO_PATH, 3, NO_PATH),
        (env!("CARGO_PKG_VERSION"), "a", 404, NO_PATH, 3, NO_PATH),
    ] {
        let user = Workstation::new();
        let listener = UnixListener::bind(user.path("old.sock")).unwrap();
        let head = format!(
            "HTTP/1.1 {status} No\r\nmuster-node: n1\r\nmuster-version: {version}\r\nconnection: close"
        );
        std::thread::spawn(move || {
            for mut client in listener.incoming().map_while(Result::ok) {
                request(&client);
                write!(client, "{head}\r\n\r\n{}", json!({"detail": detail})).unwrap();
            }
        });
        user.check(
            &format!("MUSTER_SOCKET=old.sock machines get {key}"),
            code,
            part,
        );
    }
}

#[test]
#[ignore = "needs the lab"]
fn with_the_last_release_commands_end_as_with_this_version() {
    let (old, new) = (user(), user());
    let _sites = [old.old_site("a"), new.site("a")];
    for line in COMMANDS {
        let line = format!("--data-dir a {line}");
        let code = new.command(&line).output().unwrap().status.code();
        old.check(&line, code.unwrap(), "");
    }
}

#[test]
#[ignore = "needs the last release"]
fn with_the_last_release_an_export_replaces_no_password() {
    let user = Workstation::new();
    let site = user.old_site("a");
    Operator::of(&site.dir)
        .apply("{kind: profile, name: p, params: {proxy: 'http://ana:hush@proxy'}}");
    user.done("--data-dir a export out");
    user.done("--data-dir a apply -f out");
    user.check("--data-dir a profiles get p", 0, "ana:hush@");

    Operator::of(&site.dir)
        .apply("{kind: profile, name: q, params: {bios-settings: {AdminPassword: hush}}}");
    user.done("--data-dir a export later");
    user.done("--data-dir a apply -f later");
    user.check("--data-dir a profiles secrets q", 0, "hush");
}

#[test]
#[ignore = "needs the lab"]
fn with_the_last_release_as_node_a_site_is_read() {
    let user = Workstation::new();
    let _site = user.old_site("a");
    let check = |line: &str, code, part| user.check(&format!("--data-dir a {line}"), code, part);
    check("status", 0, "muster init");
    check("machines list", 0, "a-1");
    check("export out", 0, "exported");
    check("subnets6 list", 0, "");
    check("support bundle bundle.tar.gz", 0, "");
    let problems = user
        .program("tar")
        .args(["-xzOf", "bundle.tar.gz", "--wildcards", "*/problems.txt"])
        .output();
    assert_eq!(said(&problems.unwrap()), "");
}

#[test]
#[ignore = "needs the lab"]
fn with_the_last_release_as_client_a_site_with_ipv6_is_read() {
    let (user, site) = ipv6::site();
    let ipv4 =
        "- {kind: subnet, name: four, cidr: 192.0.2.0/24, pools: [192.0.2.100-192.0.2.109]}\n";
    ipv6::ip("address add 192.0.2.11/24 dev nic");
    Operator::of(&site.dir).apply(ipv4);
    fs::write(user.path("site.yaml"), format!("{}{ipv4}", ipv6::OBJECTS)).unwrap();
    for (line, part) in [
        ("subnets list", "192.0.2.0/24"),
        ("leases list", ""),
        ("leases why lab-1", "subnet four"),
        ("cluster status", ipv6::VIRTUAL_IP),
        ("nodes list", "n1"),
        ("settings get cluster", "lease_secs"),
        ("machines list", "lab-1"),
        ("machines timeline lab-1", "address leased"),
        ("machines boots", "lab-1"),
        ("machines discovered", "7xk2q53"),
        ("boot explain lab-1", "target: local"),
        ("ansible-inventory --list", "lab-1"),
        ("zones names lab.example", ipv6::MACHINE),
        ("events list", "address_declined"),
        ("audit list", "subnet6"),
        ("history machine lab-1", "created"),
        ("sets list", "default"),
        ("sets get default", "subnet6"),
        ("roles list", "viewer"),
        ("doctor", "address_declined"),
        ("support bundle bundle.tar.gz", "bundle.tar.gz"),
        ("export", "kind: subnet\n"),
        ("diff -f site.yaml", ""),
        ("apply -f site.yaml --prune --yes", "kept"),
        ("export out", "exported"),
        ("apply -f out --prune --yes", ""),
        ("subnets6 list", "six"),
    ] {
        let output = user
            .old_program()
            .args(["--data-dir", "lab"])
            .args(line.split(' '))
            .output()
            .unwrap();
        assert!(
            output.status.success() && said(&output).contains(part),
            "{line}: {}",
            said(&output)
        );
    }
    user.check("--data-dir lab subnets6 list", 0, "six");
}
