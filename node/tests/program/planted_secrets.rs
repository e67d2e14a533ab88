//! Plants every kind of secret in a site, and searches all that leaves it.

use std::fs;
use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread::JoinHandle;

use nix::sched::{CloneFlags, unshare};
use rustls::pki_types::PrivateKeyDer;
use serde_json::{Value, json};

use crate::doctor::unpacked;
use crate::export::{Generator, MARK, apply, printed};
use crate::process::said;
use crate::process::workstation::{Workstation, until};
use crate::site_files::logged_in;
use crate::stand_in::request;

/// The address of the receivers. Webhooks are not called on loopback.
const HOST: &str = "10.77.0.9";

/// The name of the object that is written last.
const LAST: &str = "the-last-one";

fn enter_own_network() {
    unshare(CloneFlags::CLONE_NEWNET).unwrap();
    for call in ["link set lo up", &format!("address add {HOST}/32 dev lo")] {
        assert!(
            Command::new("ip")
                .args(call.split(' '))
                .status()
                .unwrap()
                .success()
        );
    }
}

fn read_to_last(stream: impl Read) -> String {
    let pieces = BufReader::new(stream)
        .split(b'"')
        .map(|piece| String::from_utf8(piece.unwrap()).unwrap());
    pieces.take_while(|piece| !piece.contains(LAST)).collect()
}

fn webhook_bodies(user: &Workstation) -> JoinHandle<String> {
    let listener = TcpListener::bind((HOST, 0)).unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    apply(
        user,
        &[json!({"kind": "webhook", "name": "all", "url": url, "secret": MARK})],
    );
    std::thread::spawn(move || {
        let bodies = listener.incoming().flatten().map(|mut node| {
            let (_, body) = request(&node);
            node.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n")
                .unwrap();
            String::from_utf8(body).unwrap()
        });
        bodies.take_while(|body| !body.contains(LAST)).collect()
    })
}

fn syslog_messages(user: &Workstation) -> JoinHandle<String> {
    let listener = TcpListener::bind((HOST, 0)).unwrap();
    let made = rcgen::generate_simple_self_signed([HOST.to_owned()]).unwrap();
    let syslog = json!({"address": listener.local_addr().unwrap(), "ca": made.cert.pem()});
    apply(user, &[json!({"kind": "settings", "syslog": syslog})]);
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(muster_raft::crypto()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key)
        .unwrap();
    let tls = rustls::ServerConnection::new(Arc::new(config)).unwrap();
    std::thread::spawn(move || {
        read_to_last(rustls::StreamOwned::new(tls, listener.accept().unwrap().0))
    })
}

/// The output must be about the planted objects, and have none of their secrets.
fn search(name: &str, output: &str) {
    assert!(output.contains("store.example.org"), "{name}: {output}");
    for secret in [MARK, "PRIVATE KEY"] {
        let found = output
            .split_once(secret)
            .map(|(before, _)| before.get(before.len().saturating_sub(300)..));
        assert_eq!(found, None, "{name}");
    }
}

#[test]
#[ignore = "needs root"]
fn no_output_has_a_planted_secret() {
    enter_own_network();
    let (user, _site) = logged_in();
    let receivers = [
        ("webhook", webhook_bodies(&user)),
        ("syslog", syslog_messages(&user)),
    ];
    fs::write(
        user.path("first.json"),
        json!(Generator::site(0)).to_string(),
    )
    .unwrap();
    for line in [
        "diff -f first.json",
        "diff -f first.json -o json --hide-secrets",
    ] {
        search(line, &user.check(line, 1, ""));
    }
    user.check("diff -f first.json -o json", 1, MARK);
    user.done("apply -f first.json");
    let profile =
        || serde_json::from_str::<Value>(&printed(&user, "profiles get p -o json")).unwrap();
    let first = profile();
    apply(&user, &Generator::site(1));
    let line = "diff -f first.json -o yaml --hide-secrets";
    search(line, &user.check(line, 1, ""));
    user.done(&format!("revert profile p --to {}", first["revision"]));
    assert_eq!(profile()["params"], first["params"]);
    apply(&user, &[json!({"kind": "param", "name": "source-url"})]);
    let param = format!("--param source-url=http://ana:{MARK}@host/");
    user.done(&format!("run ask m1 {param}"));
    user.done("machines offer m2 --pool ci");
    user.done(&format!("machines claim --pool ci --holder db {param}"));
    apply(&user, &[json!({"kind": "profile", "name": LAST})]);

    for line in [
        "export",
        "events list -o json",
        "audit list -o json",
        "audit export",
        "history profile p -o json",
    ] {
        search(line, &user.done(line));
    }
    let mut watch = user
        .command("events watch --after 1 -o json")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let watched = read_to_last(watch.stdout.take().unwrap());
    watch.kill().unwrap();
    watch.wait().unwrap();
    search("watch", &watched);
    for (name, receiver) in receivers {
        search(name, &receiver.join().unwrap());
    }
    // Only a bundle takes this for a password.
    let ambiguous = format!("http://ana:123/{MARK}@host");
    apply(
        &user,
        &[json!({"kind": "profile", "name": "port", "description": ambiguous})],
    );
    user.done("support bundle bundle.tar.gz");
    search(
        "bundle",
        &format!("{:?}", unpacked(&user.path("bundle.tar.gz"))),
    );
    user.done("audit verify");
}

#[test]
fn a_bios_password_that_a_machine_reads_is_in_the_audit_log() {
    let (user, site) = logged_in();
    apply(
        &user,
        &[
            json!({"kind": "profile", "name": "global", "params": {"bios-settings": {"SysPwd": MARK}}}),
            json!({"kind": "bootenv", "name": "live", "kernel": "vmlinuz", "kernel_args": "at={{ machine.url }}/t/{{ machine.token }}"}),
        ],
    );
    user.done("machines boot a-1 --bootenv live");
    let fetch = |url: &str| {
        said(
            &user
                .program("curl")
                .args(["-sfm", "30", url])
                .output()
                .unwrap(),
        )
    };
    let port = &site.record["boot_port"];
    let script = fetch(&format!(
        "http://127.0.0.1:{port}/boot.ipxe?mac=52:54:00:00:00:01"
    ));
    let base = script.split(' ').find_map(|word| word.strip_prefix("at="));
    assert!(fetch(&format!("{}/params.json", base.unwrap())).contains(MARK));
    until("the entry of the password", || {
        user.done("audit list --kind secret --key a-1 -o json")
            .contains("bios-settings")
    });
}
