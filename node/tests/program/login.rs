//! Who calls a node from elsewhere is told which flag helps when that does not work.

use std::fs;
use std::process::Output;

use crate::process::workstation::{PASSWORD, Workstation};
use crate::process::{Operator, free_port, muster, said, serve, started};

/// Of a command line.
type Words<'a> = &'a [&'a str];

#[test]
fn each_cause_has_its_own_hint() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    let nodes: serde_json::Value =
        serde_json::from_str(&operator.done(&["nodes", "list"])).unwrap();
    let endpoint = |port: &str| format!("https://127.0.0.1:{}", nodes[0][port]);
    let (api, boot, peer) = (
        endpoint("api_port"),
        endpoint("boot_port"),
        endpoint("peer_port"),
    );
    let closed = format!("https://127.0.0.1:{}", free_port());
    let ca = dir.join("ca.pem");
    let ca = ca.to_str().unwrap();
    operator.apply("{kind: user, name: eve, password: correct-horse-battery, roles: [viewer]}");
    let token = operator.done(&["users", "token", "eve"]);
    let own = ["--ca-file", ca, "--token", token.trim()];
    let ask = |endpoint: &str, flags: &[&str], command: &[&str]| -> Output {
        let mut asked = muster();
        asked.args(["--timeout", "1s", "--endpoint", endpoint]);
        asked.args(flags).args(command).output().unwrap()
    };
    let list: &[&str] = &["machines", "list"];
    let empty = scratch.path().join("empty");
    fs::write(&empty, "").unwrap();
    let cases: &[(&str, Words<'_>, Words<'_>, i32, &str)] = &[
        (&api, &own, list, 0, ""),
        (&api, &[], list, 5, "with --ca-file"),
        (&api, &["--ca-file", ca], list, 1, "give --token"),
        (
            &api,
            &["--ca-file", ca, "--token", "old"],
            list,
            1,
            "give the new token",
        ),
        (
            &api,
            &["--ca-file", ca, "--password", "x"],
            list,
            1,
            "users passwd admin",
        ),
        (
            &api,
            &["--ca-file", empty.to_str().unwrap()],
            list,
            2,
            "no certificate",
        ),
        (
            &api,
            &own,
            &["users", "token", "admin"],
            1,
            "lacks the permission `admin`",
        ),
        (&boot, &own, list, 5, "does not use TLS"),
        (&peer, &own, list, 5, "the port of the API"),
        (&api, &own, &["machines", "get", ""], 2, "not a valid name"),
        (&closed, &own, list, 5, "muster is running there"),
        ("http://127.0.0.1:1", &own, list, 2, "https://HOST:8092"),
    ];
    for (endpoint, flags, command, code, hint) in cases {
        let output = ask(endpoint, flags, command);
        let told = said(&output);
        assert_eq!(output.status.code(), Some(*code), "{hint}: {told}");
        assert!(told.contains(hint), "no {hint:?}: {told}");
    }
}

#[test]
fn what_is_set_and_empty_is_not_given() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    let mut list = operator.command(&["machines", "list"]);
    for name in ["TOKEN", "PASSWORD", "ENDPOINT", "CA_FILE", "SOCKET"] {
        list.env(format!("MUSTER_{name}"), "");
    }
    let output = list.output().unwrap();
    assert!(output.status.success(), "{}", said(&output));
    // Out of a file that was written on Windows.
    let token = operator.done(&["users", "token", "admin"]);
    for (token, code) in [(format!("{}\r\n", token.trim()), 0), ("a\nb".to_owned(), 2)] {
        let output = operator.run(&["--token", &token, "machines", "list"]);
        assert_eq!(output.status.code(), Some(code), "{}", said(&output));
    }
}

#[test]
fn commands_find_a_machine_by_what_is_known_of_it() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(
        "kind: subnet\nname: lab\ncidr: 10.77.0.0/24\n---\n\
         kind: machine\nname: m1\nmacs: ['52:54:00:00:00:50']\n---\n\
         kind: reservation\naddress: 10.77.0.50\nmachine: m1\n---\n\
         kind: template\nname: t\ncontents: '{{ machine.name }}'\n",
    );
    let machine: serde_json::Value =
        serde_json::from_str(&operator.done(&["machines", "get", "m1"])).unwrap();
    let uuid = machine["uuid"].as_str().unwrap();
    for key in ["m1", uuid, "52-54-00-00-00-50", "10.77.0.50"] {
        assert_eq!(operator.done(&["render", key, "t"]), "m1");
        for command in [
            &["machines", "get", key][..],
            &["machines", "lock", key],
            &["machines", "unlock", key],
            &["machines", "label", key, "rack=1"],
            &["machines", "params", key],
            &["machines", "timeline", key],
            &["boot", "explain", key],
            &["leases", "why", key],
        ] {
            let told = operator.done(command);
            let listed = matches!(command[1], "params" | "timeline" | "unlock" | "label");
            assert!(listed || told.contains("m1"), "{command:?}: {told}");
        }
    }
}

#[test]
fn a_user_who_may_not_read_nodes_logs_in() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    Operator::of(&site.dir).apply(&format!(
        "[{{kind: role, name: leases, rules: [{{verbs: [read], kinds: [leases]}}]}},\
          {{kind: user, name: eve, password: {PASSWORD}, roles: [leases]}}]"
    ));
    let token = desk.done("--data-dir lab users token eve");
    for login in [
        format!("{} --username eve", site.login),
        format!("login --token {token}"),
    ] {
        desk.done(&login);
        desk.done("leases list");
        desk.check("nodes list", 1, "eve");
    }
}
