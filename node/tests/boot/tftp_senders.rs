//! What holds for both TFTP senders: that of a node's own addresses, and that of a virtual IP.
//!
//! A virtual IP cannot be in 127.0.0.0/8, so each test has a network namespace, and needs root.

use std::net::{IpAddr, SocketAddr};
use std::process::Command;
use std::time::{Duration, Instant};

use nix::sched::{CloneFlags, unshare};
use serde_json::{Value, json};

use crate::support::BootTestSite;
use crate::support::tftp::{TftpAnswer, TftpTestClient, serve, wait_for_answer};

const OWN_ADDRESSES: [&str; 2] = ["10.77.0.11/24", "fd77::11/64"];
const VIRTUAL_IPS: [&str; 2] = ["10.77.0.10/24", "fd77::10/64"];

const NO_LOSS: fn(usize) -> bool = |_| false;

fn ip(arguments: &str) {
    let status = Command::new("ip").args(arguments.split(' ')).status();
    assert!(status.unwrap().success(), "ip {arguments}");
}

async fn set_tftp_mtu(site: &BootTestSite, mtu: Value) {
    let settings = json!({"settings": {"service_addresses": [VIRTUAL_IPS[0]], "tftp_mtu": mtu}});
    site.apply(&settings.to_string()).await;
}

/// A node that holds the virtual IPs, and all addresses at which it serves TFTP.
async fn senders() -> (BootTestSite, Vec<SocketAddr>) {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    ip("link set lo up");
    let site = BootTestSite::new().await;
    set_tftp_mtu(&site, Value::Null).await;
    let subnet = json!({"name": "six", "cidr": "fd77::/64", "service_address": "fd77::10"});
    site.apply(&json!({"subnet6": subnet}).to_string()).await;
    let mut addresses: Vec<IpAddr> = Vec::new();
    for network in OWN_ADDRESSES.iter().chain(&VIRTUAL_IPS) {
        ip(&format!("address add {network} dev lo"));
        addresses.push(network.split_once('/').unwrap().0.parse().unwrap());
    }
    let port = serve(&site).await.port();
    let mut servers = Vec::new();
    for address in addresses {
        servers.push(SocketAddr::new(address, port));
        wait_for_answer(SocketAddr::new(address, port)).await;
    }
    (site, servers)
}

/// The value that the server grants for one of the options.
async fn granted(client: &mut TftpTestClient, path: &str, options: &str, name: &str) -> usize {
    client.request(1, path, options).await;
    let answer = client.receive().await;
    client.abort().await;
    let TftpAnswer::Options(options) = answer else {
        panic!("{answer:?} for {path} at {}", client.server);
    };
    let (_, value) = options.iter().find(|option| option.0 == name).unwrap();
    value.parse().unwrap()
}

/// The length of the IP packets that carry full blocks, if a client asks for this block size.
async fn packet_length(server: SocketAddr, asked: usize) -> usize {
    let (mut client, options) = (
        TftpTestClient::new(server).await,
        format!("blksize {asked}"),
    );
    let block = granted(&mut client, "undionly.kpxe", &options, "blksize").await;
    let ip_header = if server.is_ipv4() { 20 } else { 40 };
    ip_header + 8 + 4 + block
}

#[tokio::test]
#[ignore = "needs root"]
async fn only_a_virtual_ip_answers_from_the_port_of_the_request() {
    let (_site, servers) = senders().await;
    for (index, server) in servers.into_iter().enumerate() {
        let mut client = TftpTestClient::new(server).await;
        client.request(1, "undionly.kpxe", "").await;
        assert_eq!(
            client.receive().await,
            TftpAnswer::Data(1, b"loader".to_vec())
        );
        let sender = client.transfer.unwrap();
        assert_eq!(sender.ip(), server.ip());
        assert_eq!(sender == server, index >= OWN_ADDRESSES.len(), "{server}");
    }
}

/// ESXi's loader asks for the size of each of its modules, and ends each of these transfers with ERROR 8.
#[tokio::test]
#[ignore = "needs root"]
async fn transfers_that_the_client_has_ended_take_no_place() {
    let (site, servers) = senders().await;
    let module = vec![7; 5000];
    site.artifact("module", &module).await;
    for server in servers {
        // Like firmware, these clients do not report a closed port.
        let mut probes = Vec::new();
        for _ in 0..120 {
            let mut probe = TftpTestClient::new(server).await;
            let size = granted(&mut probe, "artifacts/module", "tsize 0", "tsize").await;
            assert_eq!(size, module.len(), "{server}");
            probes.push(probe);
        }
        let mut client = TftpTestClient::new(server).await;
        let read = client.read("artifacts/module", "", NO_LOSS).await;
        assert!(read == Ok(module.clone()), "{server}");
    }
}

/// The client repeats no request. It would also see an answer to its ERROR, or a block that is sent again.
#[tokio::test]
#[ignore = "needs root"]
async fn after_an_error_the_same_port_may_ask_again_at_once() {
    let (site, servers) = senders().await;
    site.artifact("module", &[7; 5000]).await;
    for server in servers {
        let mut client = TftpTestClient::new(server).await;
        for _ in 0..60 {
            let size = granted(&mut client, "artifacts/module", "tsize 0", "tsize").await;
            assert_eq!(size, 5000, "{server}");
            client.request(1, "artifacts/module", "").await;
            let first = client.receive().await;
            assert_eq!(first, TftpAnswer::Data(1, vec![7; 512]), "{server}");
            client.abort().await;
        }
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn blocks_fit_the_interface_and_an_ethernet_frame() {
    let (site, servers) = senders().await;
    let file = vec![7; 5000];
    site.artifact("file", &file).await;
    for (mtu, asked, expected) in [(9000, 8192, 1500), (1500, 70_000, 1500), (1450, 1468, 1450)] {
        ip(&format!("link set lo mtu {mtu}"));
        for server in &servers {
            let length = packet_length(*server, asked).await;
            assert_eq!(length, expected, "{server} with MTU {mtu}");
            let (mut client, options) = (
                TftpTestClient::new(*server).await,
                format!("blksize {asked}"),
            );
            let read = client.read("artifacts/file", &options, NO_LOSS).await;
            assert!(read == Ok(file.clone()), "{server} with MTU {mtu}");
        }
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_setting_lowers_the_blocks_for_a_tunnel_on_the_way() {
    let (site, servers) = senders().await;
    set_tftp_mtu(&site, 1400.into()).await;
    let deadline = Instant::now() + Duration::from_secs(30);
    for server in &servers {
        while packet_length(*server, 1468).await != 1400 {
            assert!(Instant::now() < deadline, "{server} ignores the setting");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    ip("link set lo mtu 1300");
    for server in servers {
        assert_eq!(packet_length(server, 1468).await, 1300, "{server}");
        let mut client = TftpTestClient::new(server).await;
        let block = granted(&mut client, "undionly.kpxe", "blksize 600", "blksize").await;
        assert_eq!(block, 600, "{server}");
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn text_is_converted_for_netascii() {
    let (site, servers) = senders().await;
    // The first line end is split between two blocks.
    let line = [b'x'; 511];
    let text = [&line[..], b"\ncaf\xe9\r\n\nend\r"].concat();
    let converted = [&line[..], b"\r\ncaf\xe9\r\0\r\n\r\nend\r\0"].concat();
    site.artifact("text", &text).await;
    for server in servers {
        for (mode, expected) in [
            ("netascii", &converted),
            ("NetASCII", &converted),
            ("octet", &text),
        ] {
            let mut client = TftpTestClient::new(server).await;
            client.mode = mode;
            let size = granted(&mut client, "artifacts/text", "tsize 0", "tsize").await;
            assert_eq!(size, expected.len(), "{mode} at {server}");
            let read = client.read("artifacts/text", "", NO_LOSS).await;
            assert_eq!(read.as_ref(), Ok(expected), "{mode} at {server}");
        }
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn what_cannot_be_sent_in_a_mode_is_refused_with_advice() {
    let (site, servers) = senders().await;
    site.artifact("binary", b"MZ\r\n\0\n").await;
    site.artifact("long", &vec![b'x'; (256 << 10) + 1]).await;
    for server in servers {
        for (mode, path) in [
            ("netascii", "artifacts/binary"),
            ("netascii", "artifacts/long"),
            ("mail", "undionly.kpxe"),
            ("image", "undionly.kpxe"),
        ] {
            let mut client = TftpTestClient::new(server).await;
            client.mode = mode;
            client.request(1, path, "").await;
            let case = format!("{path} as {mode} at {server}");
            assert_eq!(client.receive().await, TftpAnswer::Error(0), "{case}");
            let message = &client.error_message;
            assert!(message.contains("mode octet"), "{case}: {message}");
        }
    }
}
