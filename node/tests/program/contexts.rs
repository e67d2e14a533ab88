//! `muster login` and `muster context`.

use std::fs;
use std::process::Stdio;

use serde_json::Value;

use crate::process::workstation::{PASSWORD, Workstation, WorkstationSite, until};
use crate::process::{Operator, check_private, free_port, said, serve, started};

/// By the command that `login` tells people to run.
fn fingerprint(desk: &Workstation, site: &WorkstationSite) -> String {
    let mut openssl = desk.program("openssl");
    openssl
        .args(["x509", "-noout", "-fingerprint", "-sha256", "-in"])
        .arg(site.dir.join("ca.pem"));
    said(&openssl.output().unwrap())
        .split_once('=')
        .unwrap()
        .1
        .trim()
        .to_owned()
}

fn contexts(desk: &Workstation) -> Vec<Value> {
    serde_json::from_str(&desk.done("context list -o json")).unwrap()
}

fn first_contact(desk: &Workstation, site: &WorkstationSite) {
    let mut terminal = desk.terminal(&format!("muster login {} --password {PASSWORD}", site.url));
    terminal.shows("Trust this CA?");
    terminal.press("\n");
    terminal.shows("no credentials were sent");
    assert_eq!(terminal.exit_code(), 1);
    assert!(contexts(desk).is_empty());

    let mut terminal = desk.terminal(&format!("muster login {}", site.url));
    terminal.shows(&fingerprint(desk, site));
    terminal.shows("Trust this CA?");
    terminal.press("y\n");
    terminal.shows("Password for admin:");
    terminal.enter_hidden(PASSWORD);
    assert!(!terminal.shows("logged in as admin").contains(PASSWORD));
    assert_eq!(terminal.exit_code(), 0);

    desk.check("machines list", 0, "lab-1");
    check_private(&desk.path(".config"));
    let stored = fs::read_to_string(desk.path(".config/muster/contexts.yaml")).unwrap();
    assert!(stored.contains("mst_") && !stored.contains(PASSWORD));
    assert!(!desk.done("context list -o json").contains("mst_"));
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_person_confirms_the_fingerprint_before_the_password() {
    let desk = Workstation::new();
    first_contact(&desk, &desk.site("lab"));
}

#[test]
#[ignore = "needs the lab"]
fn a_node_of_the_last_release_takes_a_login() {
    let desk = Workstation::new();
    first_contact(&desk, &desk.old_site("lab"));
}

#[test]
#[ignore = "needs openssl"]
fn a_script_has_to_name_the_authority() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    let (url, right) = (&site.url, fingerprint(&desk, &site));
    let trusting = format!("{url} --ca-file lab/ca.pem");
    fs::write(desk.path("wrong"), "wrong").unwrap();
    for (arguments, code, hint) in [
        (String::new(), 2, "say where"),
        (format!("{url} --password {PASSWORD}"), 2, "give --ca-file"),
        (
            format!("{url} --fingerprint {}", "0".repeat(64)),
            1,
            right.as_str(),
        ),
        (format!("{url} --ca-file wrong"), 2, "no certificate"),
        (trusting.clone(), 2, "--password-file"),
        (
            format!("{trusting} --password-file wrong"),
            1,
            "users passwd admin",
        ),
        (format!("{trusting} --token wrong"), 1, "users token"),
        (format!("{trusting} --context ../up"), 2, "not a valid name"),
        (format!("{trusting} --context local"), 2, "another name"),
        (url.replace("https", "http"), 2, "https://HOST"),
        (url.replace("//", "//admin:x@"), 2, "--username"),
        (
            format!("127.0.0.1:{}", site.record["boot_port"]),
            5,
            "port of the API",
        ),
    ] {
        desk.check(&format!("login {arguments}"), code, hint);
    }
    assert!(contexts(&desk).is_empty());
    let token = desk.done("--data-dir lab users token admin");
    desk.done(&format!(
        "MUSTER_TOKEN={token} login {url}/api/v1/ --fingerprint {right}"
    ));
    desk.check("machines list", 0, "lab-1");
    assert_eq!(contexts(&desk)[0]["endpoints"], serde_json::json!([url]));
}

#[test]
fn a_node_that_is_named_wins_over_the_current_context() {
    let desk = Workstation::new();
    let (lab, prod) = (desk.site("lab"), desk.site("prod"));
    desk.done(&format!("{} --context prod", prod.login));
    desk.done(&format!("{} --context lab", lab.login));
    let at_lab = format!("MUSTER_ENDPOINT={} MUSTER_CA_FILE=lab/ca.pem", lab.url);
    for (start, code, part) in [
        ("", 0, "lab-1"),
        (
            "MUSTER_CONTEXT= MUSTER_ENDPOINT= MUSTER_SOCKET=",
            0,
            "lab-1",
        ),
        ("--context prod", 0, "prod-1"),
        ("MUSTER_CONTEXT=prod", 0, "prod-1"),
        ("--data-dir prod", 0, "prod-1"),
        ("MUSTER_CONTEXT=lab --socket prod/muster.sock", 0, "prod-1"),
        ("MUSTER_CONTEXT=lab MUSTER_DATA_DIR=prod", 0, "prod-1"),
        (&at_lab, 1, "not logged in"),
        (
            &format!("{at_lab} MUSTER_TOKEN=x --context prod"),
            0,
            "prod-1",
        ),
        (
            &format!("{at_lab} MUSTER_DATA_DIR=prod --context local"),
            0,
            "prod-1",
        ),
        (
            &format!("--context lab --endpoint {}", prod.url),
            2,
            "only one",
        ),
        ("--token x", 1, "give the new token"),
        ("--context prdo", 2, "did you mean `prod`"),
    ] {
        desk.check(&format!("{start} machines list"), code, part);
    }
    desk.check("machines list --data-dir prod", 0, "prod-1");
    desk.check(
        &format!("{at_lab} context use prod"),
        0,
        "MUSTER_ENDPOINT is set",
    );
    desk.check("machines list", 0, "prod-1");
    desk.check("context remove prod", 0, "node on this host");
    assert!(!desk.path(".config/muster/prod.ca.pem").exists());
    desk.done("context use lab");
    desk.done("context use local");
    assert_eq!(contexts(&desk)[0]["current"], false);

    fs::write(desk.path(".config/muster/contexts.yaml"), "[").unwrap();
    desk.check("--context lab machines list", 2, "contexts.yaml");
    desk.check("--data-dir prod machines list", 0, "prod-1");
}

#[test]
#[ignore = "needs openssl"]
fn a_changed_authority_is_refused() {
    let desk = Workstation::new();
    let mut command = serve(&desk.path("lab"));
    let site = desk.site_by("lab", command.arg("--found"));
    desk.done(&site.login);
    let before = fingerprint(&desk, &site);
    drop(site);
    fs::remove_dir_all(desk.path("lab")).unwrap();
    let site = desk.site_by("lab", &mut command);

    desk.check("machines list", 5, "CA HAS CHANGED");
    for line in [
        "login",
        &site.login,
        &format!("login {} --context new", site.url),
    ] {
        let text = desk.check(line, 1, "CA HAS CHANGED");
        assert!(
            text.contains(&before) && text.contains(&fingerprint(&desk, &site)),
            "{text}"
        );
    }
    desk.done("context remove 127.0.0.1");
    desk.done(&site.login);
}

#[test]
fn an_expired_token_is_renewed_for_the_same_user() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    Operator::of(&site.dir).apply(&format!(
        "{{kind: user, name: eve, roles: [viewer], password: {PASSWORD}}}"
    ));
    desk.done(&format!("{} --username eve --ttl 1s", site.login));
    until("the token to expire", || {
        !desk
            .command("machines list")
            .output()
            .unwrap()
            .status
            .success()
    });
    desk.check("machines list", 1, "run `muster login");
    desk.check("login --password-file password", 0, "as eve");
    desk.done("machines list");
}

#[test]
fn removing_a_context_revokes_only_the_token_that_its_login_made() {
    let desk = Workstation::new();
    let mut site = desk.site("lab");
    let token = desk.done("--data-dir lab users token admin");
    desk.done(&format!(
        "login {} --ca-file lab/ca.pem --token {token} --context given",
        site.url
    ));
    for name in ["first", "second"] {
        desk.done(&format!("{} --context {name}", site.login));
    }
    for name in ["first", "given"] {
        desk.done(&format!("MUSTER_SOCKET=none context remove {name}"));
    }
    assert_eq!(desk.done("tokens list").matches("admin").count(), 2);
    desk.done(&format!("--token {token} whoami"));
    site.node = None;
    desk.check("context remove second", 0, "is not revoked");
    assert!(contexts(&desk).is_empty());
}

#[test]
fn logins_at_the_same_time_are_all_kept() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    std::thread::scope(|scope| {
        for number in 0..8 {
            let (desk, login) = (&desk, &site.login);
            scope.spawn(move || {
                desk.done(&format!(
                    "MUSTER_CONFIG_DIR=other/muster {login} --context c{number}"
                ))
            });
        }
    });
    let list = desk.done(&format!(
        "XDG_CONFIG_HOME={} context list",
        desk.path("other").display()
    ));
    assert_eq!(list.matches(&site.url).count(), 8, "{list}");
    assert!(contexts(&desk).is_empty());
}

#[test]
#[ignore = "slow"]
fn a_context_serves_diagnosis_and_survives_a_dead_node() {
    let desk = Workstation::new();
    let mut site = desk.site("lab");
    fs::write(
        desk.path("join"),
        desk.done("--data-dir lab cluster join-token"),
    )
    .unwrap();
    let _others = ["n2", "n3"].map(|name| {
        let mut command = desk.command(&format!(
            "serve --node-name {name} --data-dir {name} --advertise 127.0.0.1 --dhcp-interfaces none \
             --join-token-file join --join 127.0.0.1:{}",
            site.record["peer_port"]
        ));
        for port in ["--api-port", "--boot-port", "--peer-port", "--tftp-port"] {
            command.args([port, &free_port()]);
        }
        started(command.stdout(Stdio::null()).stderr(Stdio::null()), &desk.path(name))
    });
    desk.done(&site.login);
    until("three voters", || {
        desk.done("cluster status -o json")
            .matches("\"voter\"")
            .count()
            == 2
    });

    // What these two find depends on the host.
    for line in ["doctor", "cluster drill node-loss --minutes 0.1 --yes"] {
        let output = desk.command(line).args(["-o", "json"]).output().unwrap();
        assert!(
            serde_json::from_slice::<Value>(&output.stdout).is_ok(),
            "{line}: {}",
            said(&output)
        );
    }
    desk.done("support bundle bundle.tar.gz");

    site.node = None;
    desk.check("machines list --timeout 60s", 0, "lab-1");
    desk.done("login --password-file password --timeout 60s");
}
