//! Packets that real clients do not send on request, against real nodes.

use std::fs;
use std::net::{Ipv6Addr, SocketAddrV6, UdpSocket};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::ipv6::Families;
use muster_chaos::lab::{LabHost, content, wait_until};
use nix::net::if_::if_nametoindex;

use super::{OWN, dig, ip, on_site, set_mac};
use crate::{MAC, TIMEOUT, curl};

const SOLICIT: u8 = 1;
const ADVERTISE: u8 = 2;
const REQUEST: u8 = 3;
const RENEW: u8 = 5;
const REPLY: u8 = 7;
const RELEASE: u8 = 8;
const DECLINE: u8 = 9;
const RELAY_FORWARD: u8 = 12;

const CLIENT_ID: u16 = 1;
const SERVER_ID: u16 = 2;
const IA_NA: u16 = 3;
const OPTION_REQUEST: u16 = 6;
const RELAY_MESSAGE: u16 = 9;
const STATUS: u16 = 13;
const USER_CLASS: u16 = 15;
const INTERFACE_ID: u16 = 18;
const CLIENT_FQDN: u16 = 39;
const BOOT_URL: u16 = 59;
const RELAY_PORT: u16 = 135;

/// A DUID-UUID, which names no NIC.
const DUID: &[u8] = b"\0\x040123456789abcdef";

/// A header, and options after it.
fn message(header: &[u8], options: &[(u16, &[u8])]) -> Result<Vec<u8>> {
    let mut message = header.to_vec();
    for (code, value) in options {
        message.extend(code.to_be_bytes());
        message.extend(u16::try_from(value.len())?.to_be_bytes());
        message.extend(*value);
    }
    Ok(message)
}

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
struct Dhcp6TestClient {
    host: LabHost,
    socket: UdpSocket,
    servers: SocketAddrV6,
}

impl Dhcp6TestClient {
    fn plug_in(cluster: &LabCluster) -> Result<Self> {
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
        let message = message(
            &[kind, 0, 0, kind],
            &[&[(CLIENT_ID, DUID)], options].concat(),
        )?;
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
        let client = Dhcp6TestClient::plug_in(cluster)?;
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
        let client = Dhcp6TestClient::plug_in(cluster)?;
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

#[test]
#[ignore = "needs the lab"]
fn a_machine_with_ipv4_gets_its_record_when_its_installer_uses_the_address() -> Result<()> {
    on_site(Families::Both, "", |cluster| {
        let kernel = cluster.lab().dir().join("vmlinuz");
        fs::write(&kernel, "kernel")?;
        content::upload(cluster, &kernel, "deb/vmlinuz")?;
        let reservation = "kind: reservation\naddress: 10.77.0.50\nmachine: m1\n";
        cluster.apply(&[content::SUBNET, INSTALLER, reservation].join("---\n"))?;
        cluster
            .cli(&["machines", "install", "m1", "--bootenv", "deb"])?
            .ok()?;
        let client = Dhcp6TestClient::plug_in(cluster)?;
        let [server, granted] = client.solicit()?;
        client.exchange(
            REQUEST,
            &[
                (SERVER_ID, &server),
                (IA_NA, &granted),
                (USER_CLASS, b"\0\x04iPXE"),
            ],
            3,
        )?;
        ip(
            &client.host,
            &format!("address add {OWN}/64 dev eth0 nodad"),
        )?;

        let node = "http://[2001:db8:77::12]:8091";
        let token = wait_until("a script with the token", TIMEOUT, || {
            let script = curl(&client.host, &[&format!("{node}/boot.ipxe?mac={MAC}")])?;
            let mut words = script.split_whitespace();
            Ok(words
                .find(|word| word.starts_with("token=mmt_"))
                .map(str::to_owned))
        })?;
        let record = || dig(&client.host, "2001:db8:77::12", "m1.lab.example AAAA");
        ensure!(record()?.is_empty(), "the firmware has made a record");

        // As Debian's installer, which never asks DHCPv6.
        let machine: serde_json::Value = cluster.cli(&["machines", "get", "m1"])?.json()?;
        let uuid = machine["uuid"].as_str().context("a UUID")?;
        curl(
            &client.host,
            &[
                "--data",
                "",
                &format!("{node}/machines/{uuid}/report?{token}"),
            ],
        )?;
        wait_until("the record", TIMEOUT, || {
            Ok((record()? == OWN).then_some(()))
        })
    })
}

/// A relay that sends from a port of its own, and gives only a link-local link address.
struct Relay(UdpSocket);

impl Relay {
    fn plug_in(cluster: &LabCluster) -> Result<Self> {
        let host = cluster.lab().host("relay", Some([10, 77, 0, 2].into()))?;
        let socket = host.inside(|| Ok(UdpSocket::bind("[::]:5470")?))?;
        socket.set_read_timeout(Some(Duration::from_secs(10)))?;
        socket.connect("[2001:db8:77::11]:547")?;
        Ok(Self(socket))
    }

    /// Forwards a message of the client with this link-local address.
    fn forward(&self, client: &str, kind: u8, options: &[(u16, &[u8])]) -> Result<()> {
        let [link, client] =
            ["fe80::1".parse::<Ipv6Addr>()?, client.parse()?].map(|address| address.octets());
        let inner = message(
            &[kind, 0, 0, kind],
            &[&[(CLIENT_ID, DUID), (IA_NA, &[0; 12])], options].concat(),
        )?;
        let header = [&[RELAY_FORWARD, 0][..], &link, &client].concat();
        let options = [
            (INTERFACE_ID, &b"vlan0.10"[..]),
            (RELAY_PORT, &[0, 0]),
            (RELAY_MESSAGE, &inner),
        ];
        self.0.send(&message(&header, &options)?)?;
        Ok(())
    }

    /// The message inside the next reply.
    fn answer(&self) -> Result<Vec<u8>> {
        let mut reply = vec![0; 1500];
        let length = self.0.recv(&mut reply).context("waiting for a reply")?;
        // The header of a relay message is 30 bytes longer than that of a client's.
        let inner = option(reply.get(30..length).unwrap_or_default(), RELAY_MESSAGE);
        Ok(inner.context("a message inside")?.to_vec())
    }
}

fn wait_finding(cluster: &LabCluster, text: &str) -> Result<()> {
    wait_until(text, TIMEOUT, || {
        let findings = cluster.cli(&["doctor"])?.stdout;
        ensure!(findings.contains(text), "{findings}");
        Ok(Some(()))
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_link_local_relay_is_served_as_the_doctor_advises_with_options_and_copied_duids_are_found()
-> Result<()> {
    on_site(Families::Ipv6, "", |cluster| {
        let (relay, machine) = (Relay::plug_in(cluster)?, "fe80::5054:ff:fe00:50");
        relay.forward(machine, SOLICIT, &[])?;
        let entry = r#"{"interface_id":"vlan0.10","link_address":"fe80::1"}"#;
        wait_finding(
            cluster,
            &format!("add `{}` to `relay_interfaces`", entry.replace('"', "\\\"")),
        )?;
        let subnet = format!(
            "kind: subnet6\nname: far\ncidr: 2001:db8:78::/64\nrelay_interfaces: [{entry}]\n"
        );
        let options =
            "options: {fqdn: '{{ machine.name }}', 59: 'http://ztp.example/{{ machine.name }}'}\n";
        cluster
            .node(0)
            .cli_with(&["apply", "-f", "-"], &(subnet + options))?
            .ok()?;

        let wanted = [(OPTION_REQUEST, &[0, 39, 0, 59][..])];
        relay.forward(machine, SOLICIT, &wanted)?;
        let advertised = relay.answer()?;
        ensure!(
            option(&advertised, CLIENT_FQDN) == Some(b"\x01\x02m1"),
            "{advertised:?}"
        );
        ensure!(
            option(&advertised, BOOT_URL) == Some(b"http://ztp.example/m1"),
            "{advertised:?}"
        );

        let server = option(&advertised, SERVER_ID).context("a server DUID")?;
        for (clone, kind) in [
            ("fe80::a", REQUEST),
            ("fe80::b", REQUEST),
            ("fe80::a", RENEW),
        ] {
            relay.forward(clone, kind, &[wanted[0], (SERVER_ID, server)])?;
            // They are no machines, so the templates fail.
            let reply = relay.answer()?;
            ensure!(
                option(&reply, IA_NA).is_some() && option(&reply, BOOT_URL).is_none(),
                "{reply:?}"
            );
        }
        wait_finding(cluster, "the hosts fe80::a and fe80::b send the same DUID")
    })
}
