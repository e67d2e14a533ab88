//! Secrets reach a machine by HTTPS only, with the clients that installers have.

use std::net::Ipv4Addr;

use muster_api::server::{Serving, serve_tls};
use muster_node::boot::{Tree, https};
use muster_storage::Command;
use serde_json::json;
use tokio::net::TcpListener;

use crate::support::{BootTestSite, MAC, UUID, tftp, write};

const SECRET: &str = "open sesame";

/// A site, and the path of its machine's files with the token.
async fn site() -> (BootTestSite, String) {
    let site = BootTestSite::new().await;
    site.lab().await;
    for object in [
        json!({"template": {"name": "key", "contents": SECRET}}),
        json!({"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "kernel_args": "token={{ machine.token }}",
            "files": [{"path": "key", "template": "key", "https_only": true}]}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    write(site.dir.path(), "ca.pem", site.cluster.ca_pem().as_ref());
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    let token = script
        .split_whitespace()
        .find_map(|word| word.strip_prefix("token="));
    let path = format!("/machines/{UUID}/t/{}", token.unwrap());
    (site, path)
}

/// Serves HTTPS at an address, and returns the URL.
async fn serve(site: &BootTestSite, address: Ipv4Addr) -> String {
    let listener = TcpListener::bind((address, 0)).await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let tree = Tree::new(site.cluster.clone(), &site.loaders(), site.recorder.clone());
    let serving = Serving::new(https::router(tree), site.cluster.api_tls());
    tokio::spawn(serve_tls(listener, serving, site.stop.clone()));
    url
}

const CURL: &str = "curl -s -m 30 --noproxy * --cacert ca.pem";
const WGET: &str = "wget -qO- -t 1 -T 30 --no-proxy --ca-certificate=ca.pem";

async fn output(site: &BootTestSite, line: &str) -> String {
    let mut words = line.split(' ');
    let mut command = std::process::Command::new(words.next().unwrap());
    command.args(words).current_dir(site.dir.path());
    let output = tokio::task::spawn_blocking(move || command.output()).await;
    String::from_utf8(output.unwrap().unwrap().stdout).unwrap()
}

#[tokio::test]
async fn a_secret_needs_https_the_token_and_the_address() {
    let (site, path) = site().await;
    let url = serve(&site, Ipv4Addr::LOCALHOST).await;
    for (arguments, answer) in [
        (format!("{url}{path}/key"), SECRET),
        (format!("{url}{path}x/key"), "the token is not valid"),
        (
            format!("{url}/machines/{UUID}/key"),
            "only the machine itself",
        ),
        (
            format!("--interface 127.0.0.2 {url}{path}/key"),
            "127.0.0.2 is not an address",
        ),
        (
            format!("{url}{path}/report?status=done"),
            "a machine can read only its files",
        ),
        (
            format!("http://{}{path}/key", site.address),
            "this file is served only by HTTPS",
        ),
        (
            format!("http://{}/machines/{UUID}/key", site.address),
            "this file is served only by HTTPS",
        ),
    ] {
        let text = output(&site, &format!("{CURL} {arguments}")).await;
        assert!(text.starts_with(answer), "{arguments}: {text}");
    }
    let mut client = tftp::TftpTestClient::new(tftp::serve(&site).await).await;
    client.request(1, &format!("{path}/key"), "").await;
    assert!(matches!(
        client.receive().await,
        tftp::TftpAnswer::Error { .. }
    ));
}

#[tokio::test]
async fn a_static_address_gets_by_https_only_what_it_gets_by_http() {
    let (site, path) = site().await;
    let url = serve(&site, Ipv4Addr::LOCALHOST).await;
    for object in [
        json!({"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "files": [
            {"path": "key", "template": "key", "https_only": true}, {"path": "seed", "template": "key"}]}}),
        json!({"machine": {"name": "m1", "macs": [MAC], "uuid": UUID, "bootenv": "lab",
            "params": {"install-kernel-args": "ip=127.0.0.2:::8::eth0:none"}}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    for (file, answer) in [
        ("seed", SECRET),
        ("key", "127.0.0.2 is not an address"),
        ("params.json", "127.0.0.2 is not an address"),
    ] {
        let line = format!("{CURL} --interface 127.0.0.2 {url}{path}/{file}");
        let text = output(&site, &line).await;
        assert!(text.starts_with(answer), "{file}: {text}");
    }
}

#[tokio::test]
#[ignore = "needs wget"]
async fn curl_and_wget_trust_a_node_at_its_second_address() {
    let (site, path) = site().await;
    let second = Ipv4Addr::new(127, 0, 0, 253);
    let mut member = site
        .cluster
        .read(|state| state.members().next().unwrap().clone());
    member.identifiers.push(second);
    site.propose(Command::UpdateMember(Box::new(member))).await;
    let url = format!("{}{path}/key", serve(&site, second).await);
    // A node without peers renews only on order, and does not store its new key.
    let _ = site.cluster.renew_certificates(None).await;
    for client in [CURL, WGET] {
        assert_eq!(
            output(&site, &format!("{client} {url}")).await,
            SECRET,
            "{client}"
        );
    }
}

#[tokio::test]
async fn the_password_hash_of_the_rescue_system_reaches_a_static_address_only_by_https() {
    let (site, path) = site().await;
    let url = serve(&site, Ipv4Addr::LOCALHOST).await;
    let contents = include_str!("../../../deploy/content/rescue/templates/root-password-hash");
    for object in [
        json!({"template": {"name": "key", "contents": contents}}),
        json!({"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "files": [{"path": "key", "template": "key"}]}}),
        json!({"machine": {"name": "m1", "macs": [MAC], "uuid": UUID, "bootenv": "lab",
            "params": {"install-kernel-args": "ip=127.0.0.2:::8::eth0:none", "root-password-hash": SECRET}}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    for (url, answer) in [(url, SECRET), (format!("http://{}", site.address), "")] {
        let line = format!("{CURL} --interface 127.0.0.2 {url}{path}/key");
        assert_eq!(output(&site, &line).await.trim(), answer, "{url}");
    }
}
