//! `muster certificates`, with files that OpenSSL made and with curl as the client.

use std::fs;
use std::process::Stdio;

use crate::process::workstation::{Workstation, until};
use crate::process::{Operator, free_port, said, started};

const NAME: &str = "muster.site.test";

fn openssl(desk: &Workstation, line: &str) -> String {
    let output = desk
        .program("openssl")
        .args(line.split_whitespace())
        .output()
        .unwrap();
    assert!(output.status.success(), "{line}: {}", said(&output));
    said(&output)
}

/// Makes `FILE.pem` and `FILE.key`, and the authority `FILE.ca` that has signed them.
fn issue(desk: &Workstation, file: &str, key: &str) {
    openssl(
        desk,
        &format!(
            "req -x509 -nodes -newkey rsa:2048 -subj /CN=Company -keyout ca.key -out {file}.ca"
        ),
    );
    openssl(
        desk,
        &format!(
            "req -x509 -nodes -newkey {key} -subj /CN=site -CA {file}.ca -CAkey ca.key -keyout {file}.key -out {file}.pem \
         -addext subjectAltName=DNS:{NAME} -addext basicConstraints=CA:FALSE"
        ),
    );
}

/// Whether the node on a port of this host proves that it has a name.
fn verifies(desk: &Workstation, name: &str, port: &str, ca: &str) -> bool {
    let line =
        format!("-m 30 --cacert {ca} --connect-to ::127.0.0.1:{port} https://{name}/api/v1/whoami");
    desk.program("curl")
        .args(line.split(' '))
        .output()
        .unwrap()
        .status
        .success()
}

#[test]
#[ignore = "needs openssl"]
fn every_node_shows_the_certificate_without_a_restart_and_after_one() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    Operator::of(&site.dir).apply(&format!(
        "{{kind: settings, name: cluster, site_names: [{NAME}, n2]}}"
    ));
    let ports = [site.record["api_port"].to_string(), free_port()];
    assert!(verifies(&desk, NAME, &ports[0], "lab/ca.pem"));
    issue(&desk, "old", "rsa:2048");
    desk.done("--data-dir lab certificates set site --chain old.pem --key old.key");

    fs::write(
        desk.path("join"),
        desk.done("--data-dir lab cluster join-token"),
    )
    .unwrap();
    let mut second = desk.command(&format!(
        "serve --node-name n2 --data-dir n2 --advertise 127.0.0.1 --dhcp-interfaces none \
         --join-token-file join --join 127.0.0.1:{} --api-port {}",
        site.record["peer_port"], ports[1]
    ));
    for port in ["--boot-port", "--peer-port", "--tftp-port"] {
        second.args([port, &free_port()]);
    }
    let node = started(
        second.stdout(Stdio::null()).stderr(Stdio::null()),
        &desk.path("n2"),
    );
    let all_by = |ca| {
        until(ca, || {
            ports.iter().all(|port| verifies(&desk, NAME, port, ca))
        })
    };
    all_by("old.ca");
    // The name of a node is its own, whatever the settings say.
    assert!(verifies(&desk, "n2", &ports[1], "lab/ca.pem"));
    assert!(!verifies(&desk, "n2", &ports[0], "lab/ca.pem"));
    assert!(verifies(&desk, "127.0.0.1", &ports[0], "lab/ca.pem"));

    issue(&desk, "new", "ec -pkeyopt ec_paramgen_curve:P-384");
    desk.done("--data-dir n2 certificates set site --chain new.pem --key new.key");
    all_by("new.ca");
    assert_eq!(node.stop(), 0);
    let _node = started(&mut second, &desk.path("n2"));
    all_by("new.ca");
    desk.done("--data-dir lab certificates delete site");
    all_by("lab/ca.pem");
}

#[test]
#[ignore = "needs openssl"]
fn the_cluster_renews_the_certificate_of_the_site_with_that_of_the_node() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    Operator::of(&site.dir).apply(&format!(
        "{{kind: settings, name: cluster, site_names: [{NAME}]}}"
    ));
    let port = site.record["api_port"].to_string();
    let shown = || {
        assert!(verifies(&desk, NAME, &port, "lab/ca.pem"));
        let text = openssl(
            &desk,
            &format!("s_client -connect 127.0.0.1:{port} -servername {NAME}"),
        );
        text.split("CERTIFICATE-----").nth(1).unwrap().to_owned()
    };
    let first = shown();
    assert_eq!(shown(), first);
    desk.done("--data-dir lab cluster renew-certificates");
    assert_ne!(shown(), first);
}

#[test]
#[ignore = "needs openssl"]
fn files_work_as_people_have_them_or_the_cause_is_named() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    let set = |files: &str, code, part| {
        desk.check(
            &format!("--data-dir lab certificates set site {files}"),
            code,
            part,
        )
    };
    issue(&desk, "a", "rsa:2048");
    openssl(
        &desk,
        "pkey -in a.key -aes256 -passout pass:secret -out locked.key",
    );
    openssl(&desk, "pkey -in a.key -traditional -out rsa.key");
    openssl(&desk, "x509 -in a.pem -outform der -out a.cer");
    set("--chain a.pem --key locked.key", 1, "passphrase");
    set("--chain a.pem --key ca.key", 1, "does not belong");
    set("--chain a.key --key a.pem", 1, "no certificate");
    set("--chain a.pem", 1, "private_key");
    set("--chain a.cer --key a.key", 2, "convert DER");
    assert!(!set("--chain a.pem --key a.key --dry-run", 0, "dry run").contains("PRIVATE KEY"));
    assert!(!desk.done("--data-dir lab certificates list").contains(NAME));

    let joined = ["a.pem", "rsa.key", "a.ca"].map(|file| {
        fs::read_to_string(desk.path(file))
            .unwrap()
            .trim()
            .to_owned()
    });
    let from_windows = format!("\u{feff}{}", joined.concat().replace('\n', "\r\n"));
    let bytes: Vec<u8> = from_windows
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    fs::write(desk.path("all.pem"), bytes).unwrap();
    set("--chain all.pem", 0, "site_names");
    desk.check("--data-dir lab certificates list", 0, NAME);
    desk.check("--data-dir lab doctor", 0, "no name of the site");

    let operator = Operator::of(&site.dir);
    operator.apply(&format!(
        "{{kind: settings, name: cluster, site_names: [{NAME}]}}"
    ));
    operator.done(&[
        "certificates",
        "patch",
        "site",
        "-p",
        "description: ticket 17",
    ]);
    assert!(!set("--chain a.pem -o json", 0, "ticket 17").contains("not in use"));
    assert!(verifies(
        &desk,
        NAME,
        &site.record["api_port"].to_string(),
        "a.ca"
    ));
    assert!(!operator.done(&["doctor"]).contains("certificate"));
}
