//! Packets that real clients do not send on request, against real nodes.

use std::fs;
use std::net::{Ipv6Addr, SocketAddrV6, UdpSocket};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::ipv6::Families;
use muster_chaos::lab::{Host, content, wait_until};
use nix::net::if_::if_nametoindex;

use super::{OWN, ip, on_site, set_mac};
use crate::{MAC, TIMEOUT, curl};

const SOLICIT: u8 = 1;
const ADVERTISE: u8 = 2;
const REQUEST: u8 = 3;
const REPLY: u8 = 7;
const RELEASE: u8 = 8;
const DECLINE: u8 = 9;

const CLIENT_ID: u16 = 1;
const SERVER_ID: u16 = 2;
const IA_NA: u16 = 3;
const STATUS: u16 = 13;

/// The first DHCPv6 option with this code in a message.
fn option(message: &[u8], wanted: u16) -> Option<&[u8]> {
    let mut rest = message.get(4..)?;
    loop {
        let ([a, b, c, d], after) = rest.split_first_chunk()?;
        let (value, after) = after.split_at_checked(u16::from_be_bytes([*c, *d]).into())?;
        if u16::from_be_bytes([*a, *b]) == wanted {
            return Some(value);
        }
        rest = after;
    }
}

/// A host with [`MAC`], and its DHCPv6 port.
struct Client {
    host: Host,
    socket: UdpSocket,
    servers: SocketAddrV6,
}

impl Client {
    fn plug_in(cluster: &Cluster) -> Result<Self> {
        let host = cluster.lab().host("m1", None)?;
        set_mac(&host, MAC, "eui64")?;
        let (socket, index) =
            host.inside(|| Ok((UdpSocket::bind("[::]:546")?, if_nametoindex("eth0")?)))?;
        socket.set_read_timeout(Some(Duration::from_secs(10)))?;
        let servers = SocketAddrV6::new("ff02::1:2".parse()?, 547, 0, index);
        Ok(Self {
            host,
            socket,
            servers,
        })
    }

    /// Sends a message whose transaction id is its type, and returns so many answers to it.
    fn exchange(&self, kind: u8, options: &[(u16, &[u8])], answers: usize) -> Result<Vec<Vec<u8>>> {
        let mut message = vec![kind, 0, 0, kind];
        for (code, value) in [(CLIENT_ID, &b"\0\x040123456789abcdef"[..])]
            .iter()
            .chain(options)
        {
            message.extend(
                [
                    code.to_be_bytes(),
                    u16::try_from(value.len())?.to_be_bytes(),
                ]
                .concat(),
            );
            message.extend(*value);
        }
        self.socket.send_to(&message, self.servers)?;
        let receive = |_| {
            let mut answer = vec![0; 1500];
            let length = self
                .socket
                .recv(&mut answer)
                .context("waiting for an answer")?;
            answer.truncate(length);
            let expected = if kind == SOLICIT { ADVERTISE } else { REPLY };
            ensure!(answer.starts_with(&[expected, 0, 0, kind]), "{answer:?}");
            Ok(answer)
        };
        (0..answers).map(receive).collect()
    }

    /// The server DUID and the IA_NA that all three nodes advertise.
    fn solicit(&self) -> Result<[Vec<u8>; 2]> {
        let answers = self.exchange(SOLICIT, &[(IA_NA, &[0; 12])], 3)?;
        let parts = |answer: &Vec<u8>| {
            [SERVER_ID, IA_NA].map(|code| option(answer, code).unwrap_or_default().to_vec())
        };
        let [server, granted] = parts(&answers[0]);
        ensure!(
            answers
                .iter()
                .all(|answer| parts(answer) == parts(&answers[0])),
            "{answers:?}"
        );
        ensure!(
            granted.get(16..32) == Some(&OWN.parse::<Ipv6Addr>()?.octets()),
            "{granted:?}"
        );
        Ok([server, granted])
    }
}

#[test]
#[ignore = "needs the lab"]
fn other_nodes_finish_the_exchange_of_a_killed_one_and_count_damaged_packets() -> Result<()> {
    on_site(Families::Ipv6, "", |cluster| {
        let client = Client::plug_in(cluster)?;
        let [server, granted] = client.solicit()?;
        let leader = cluster.leader()?;
        cluster.node(leader).kill()?;

        let mut nested = vec![SOLICIT, 0, 0, 0];
        for _ in 0..35 {
            let length = u16::try_from(nested.len())?.to_be_bytes();
            nested = [&[12][..], &[0; 33], &[0, 9], &length, &nested].concat();
        }
        for damaged in [&[SOLICIT, 0, 0, 0, 0, 1, 0, 9][..], &nested] {
            client.socket.send_to(damaged, client.servers)?;
        }
        for reply in client.exchange(REQUEST, &[(SERVER_ID, &server), (IA_NA, &granted)], 2)? {
            ensure!(option(&reply, IA_NA) == Some(&granted), "{reply:?}");
        }
        for reason in ["truncated", "too_many_relays"] {
            let metric = format!("muster_dhcp6_dropped_total{{reason=\"{reason}\"");
            let count = cluster.node((leader + 1) % 3).metric(&metric)?;
            ensure!(count == 1.0, "{metric} is {count}");
        }
        Ok(())
    })
}

const INSTALLER: &str = "\
kind: bootenv
name: deb
kernel: deb/vmlinuz
kernel_args: 'token={{ machine.token }} {% if ipv6 is defined %}own={{ ipv6.address }}{% endif %}'
installs: true
";

#[test]
#[ignore = "needs the lab"]
fn only_the_machine_gets_its_token_also_after_a_release_and_a_decline_raises_an_alert() -> Result<()>
{
    on_site(Families::Ipv6, "", |cluster| {
        let kernel = cluster.lab().dir().join("vmlinuz");
        fs::write(&kernel, "kernel")?;
        content::upload(cluster, &kernel, "deb/vmlinuz")?;
        cluster.apply(INSTALLER)?;
        cluster
            .cli(&["machines", "install", "m1", "--bootenv", "deb"])?
            .ok()?;
        let client = Client::plug_in(cluster)?;
        let [server, granted] = client.solicit()?;
        let named = [(SERVER_ID, &server[..]), (IA_NA, &granted)];
        for reply in client.exchange(RELEASE, &named, 3)? {
            ensure!(
                option(&reply, STATUS).is_some_and(|status| status.starts_with(&[0, 0])),
                "{reply:?}"
            );
        }

        let url = format!("http://[2001:db8:77::12]:8091/boot.ipxe?mac={MAC}");
        let script_for = |address: &str| {
            ip(
                &client.host,
                &format!("address add {address}/64 dev eth0 nodad"),
            )?;
            curl(&client.host, &["--interface", address, &url])
        };
        let refused = script_for("2001:db8:77:0:5054:ff:fe00:51")?;
        ensure!(
            refused.contains("is not an address of this machine") && !refused.contains("token="),
            "{refused}"
        );
        let script = script_for(OWN)?;
        ensure!(
            script.contains("token=mmt_") && script.contains(&format!("own={OWN} ")),
            "{script}"
        );

        for _ in 0..2 {
            client.exchange(DECLINE, &named, 3)?;
        }
        wait_until("the alert", TIMEOUT, || {
            let findings = cluster.cli(&["doctor"])?.stdout;
            ensure!(
                findings.contains("two hosts use one address in subnet6 `lab`"),
                "{findings}"
            );
            Ok(Some(()))
        })
    })
}
