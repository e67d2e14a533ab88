//! One live node holds the virtual IP, whatever happens to the others.

use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use dhcproto::v4::{DhcpOption, MessageType};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet::PacketSocket;
use muster_chaos::clients::one_address::OneAddress;
use muster_chaos::clients::tftp::{self, Settings, Transfer};
use muster_chaos::faults::clock::WallClock;
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::binary;
use muster_chaos::lab::virtual_ip::{self, ADDRESS, holder, hosts};
use muster_chaos::lab::{Lab, content, wait_until};
use nix::sys::signal::Signal;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use crate::{MAC, TIMEOUT, wait_alone, wait_finding, with_logs};

const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 5);

fn on_site(nodes: u8, story: impl FnOnce(&LabCluster) -> Result<()>) -> Result<()> {
    let cluster = LabCluster::found(nodes)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        virtual_ip::set(&cluster)?;
        story(&cluster)
    })
}

fn wait_moved_from(cluster: &LabCluster, node: usize) -> Result<()> {
    wait_until("the address to move", TIMEOUT, || {
        Ok((holder(cluster)? != node).then_some(()))
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_address_moves_when_its_holder_is_killed_hangs_or_is_cut_off() -> Result<()> {
    on_site(3, |cluster| {
        let clients = OneAddress::new(cluster)?;
        for fault in ["killed", "hangs", "cut off"] {
            let index = holder(cluster)?;
            cluster.transfer(index)?;
            let node = cluster.node(index);
            let (cut, gaps) = clients.during(|| {
                match fault {
                    "killed" => drop(node.kill()?),
                    "hangs" => node.freeze()?,
                    _ => {
                        let cut = network::cut(node.host())?;
                        return wait_taken_by_another(cluster, index).map(|()| Some(cut));
                    }
                }
                // The kernel has ended the address of the old holder by then.
                wait_moved_from(cluster, index).map(|()| None)
            })?;
            println!("the leader holds the address and {fault}: {gaps}");
            match cut {
                Some(cut) => cut.heal(),
                None if node.is_running() => node.signal(Signal::SIGCONT)?,
                None => node.start()?,
            }
            cluster.wait_settled(TIMEOUT)?;
            clients.wait_served()?;
        }
        wait_until("the status to name the holder", TIMEOUT, || {
            let status: Value = cluster.cli(&["cluster", "status"])?.json()?;
            let name = cluster.node(holder(cluster)?).name();
            Ok(
                (status["service_addresses"][0]["holders"] == serde_json::json!([name]))
                    .then_some(()),
            )
        })
    })
}

/// UEFI follows every announcement, and would begin a transfer at one holder and acknowledge it at the other.
#[test]
#[ignore = "needs the lab"]
fn in_a_split_only_the_holder_with_the_quorum_goes_on_announcing() -> Result<()> {
    /// One comes each second.
    const ANNOUNCEMENTS: usize = 25;
    on_site(3, |cluster| {
        let alone = holder(cluster)?;
        let _cut = network::cut_from_peers(cluster, alone)?;
        wait_alone(cluster, alone)?;
        wait_taken_by_another(cluster, alone)?;
        let socket = PacketSocket::open(&cluster.lab().host("listener", None)?)?;
        let (mut senders, deadline) = (Vec::new(), Instant::now() + TIMEOUT);
        while senders.len() < ANNOUNCEMENTS {
            let frame = socket
                .receive_frame(deadline)?
                .context("nobody announces the address")?;
            let is_arp = frame.get(12..14) == Some(&[8, 6]);
            if is_arp && frame.get(28..32) == Some(&ADDRESS.octets()) {
                senders.push(frame[6..12].to_vec());
            }
        }
        senders.dedup();
        ensure!(senders.len() == 1, "{senders:02x?}");
        ensure!(
            hosts(cluster)?.contains(&alone),
            "the lone node serves no more"
        );
        Ok(())
    })
}

/// A node that is cut off keeps the address, because it cannot know that another has it.
fn wait_taken_by_another(cluster: &LabCluster, cut_off: usize) -> Result<()> {
    wait_until("another host to have the address", TIMEOUT, || {
        Ok(hosts(cluster)?.into_iter().find(|it| *it != cut_off))
    })
    .map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn clients_with_one_address_go_on_while_each_node_is_drained_and_restarted() -> Result<()> {
    on_site(3, |cluster| {
        let ((), gaps) = OneAddress::new(cluster)?.during(|| {
            for turn in 0..3 {
                let index = holder(cluster)?;
                let node = cluster.node(index);
                if turn > 0 {
                    node.cli(&["cluster", "drain", node.name()])?.ok()?;
                    wait_moved_from(cluster, index)?;
                }
                node.stop(TIMEOUT)?;
                ensure!(
                    !hosts(cluster)?.contains(&index),
                    "a node that has stopped leaves the address behind"
                );
                node.start()?;
                cluster.wait_settled(TIMEOUT)?;
            }
            Ok(())
        })?;
        println!("rolling restart: {gaps}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_last_node_holds_the_address_without_a_quorum() -> Result<()> {
    on_site(3, |cluster| {
        let (clients, first) = (OneAddress::new(cluster)?, holder(cluster)?);
        let last = (first + 1) % 3;
        cluster.wait_settled(TIMEOUT)?;
        cluster.node((first + 2) % 3).kill()?;
        cluster.node(first).kill()?;
        wait_alone(cluster, last)?;
        wait_moved_from(cluster, first)?;
        clients.wait_served()
    })
}

#[test]
#[ignore = "needs the lab"]
fn in_a_split_the_side_with_the_quorum_gives_out_leases() -> Result<()> {
    on_site(3, |cluster| {
        let first = holder(cluster)?;
        let others = [1, 2].map(|it| cluster.node((first + it) % 3).host());
        let split = others.map(|other| network::cut_between(cluster.node(first).host(), other));
        let split = split.into_iter().collect::<Result<Vec<_>>>()?;
        wait_alone(cluster, first)?;
        let relay = Port::relay(
            &cluster.lab().host("relay", Some(CLIENT))?,
            &[ADDRESS],
            Vec::new(),
        )?;
        wait_taken_by_another(cluster, first)?;
        relay.bind(&LabDhcpClient::numbered(1, 1))?;
        drop(split);
        holder(cluster).map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_that_hears_nobody_on_the_link_gives_way_although_it_has_a_quorum() -> Result<()> {
    // The site lists no router, because that is the switch itself, which no fault reaches.
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let first = virtual_ip::set(&cluster)?;
        let _fault = network::drop_arp(cluster.node(first).host())?;
        wait_moved_from(&cluster, first)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_that_is_removed_gives_up_the_address_although_it_runs() -> Result<()> {
    on_site(3, |cluster| {
        let clients = OneAddress::new(cluster)?;
        let first = holder(cluster)?;
        let removed = cluster.node(first);
        let other = cluster.node((first + 1) % 3);
        other
            .cli(&["--timeout", "1m", "cluster", "remove", removed.name()])?
            .ok()?;
        wait_moved_from(cluster, first)?;
        clients.wait_served()?;
        ensure!(removed.is_running(), "the removed node has ended");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_without_port_53_leaves_the_address_to_a_node_that_has_it() -> Result<()> {
    on_site(2, |cluster| {
        let first = holder(cluster)?;
        let _other_program = cluster
            .node(first)
            .host()
            .inside(|| Ok(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 53))?))?;
        cluster.apply("kind: zone\nname: lab.example\n")?;
        wait_moved_from(cluster, first)?;

        // It is better than nobody.
        let second = 1 - first;
        cluster.node(second).stop(TIMEOUT)?;
        wait_moved_from(cluster, second)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_repairs_what_other_programs_do_to_its_network() -> Result<()> {
    on_site(1, |cluster| {
        let own = cluster.node(0).address();
        let host = cluster.node(0).host();
        let changes = format!(
            "echo 1 > /proc/sys/net/ipv4/conf/eth0/promote_secondaries && ip rule del priority 69 && \
             ip address del {own}/24 dev eth0 && ip address add {own}/24 broadcast + dev eth0"
        );
        host.run("sh", &["-c", &changes])?;
        wait_until("the host to be as before", TIMEOUT, || {
            let rules = host.run("ip", &["rule"])?;
            ensure!(rules.contains("blackhole"), "{rules}");
            let listed = host.run("ip", &["-4", "address", "show", "dev", "eth0"])?;
            let position = |address: Ipv4Addr| {
                let found = listed.find(&format!("inet {address}/"));
                found.with_context(|| listed.clone())
            };
            ensure!(position(own)? < position(ADDRESS)?, "{listed}");
            let route = host.run("ip", &["route", "get", &CLIENT.to_string()])?;
            ensure!(route.contains(&format!("src {own}")), "{route}");
            Ok(Some(()))
        })
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_second_nic_of_the_holder_is_not_taken_for_another_host() -> Result<()> {
    on_site(1, |cluster| {
        // The NIC has no address, so it sends nothing but its answers to the holder's ARP probes.
        let (host, switch) = (cluster.node(0).host(), cluster.lab().host("second", None)?);
        host.cable("eth1", &switch, "eth1")?;
        host.run(
            "sh",
            &["-c", "echo 1 > /proc/sys/net/ipv6/conf/eth1/disable_ipv6"],
        )?;
        let bridge = "ip link add br0 up type bridge && ip link set eth0 master br0 && ip link set eth1 master br0";
        switch.run("sh", &["-c", bridge])?;
        let sent = || host.run("cat", &["/sys/class/net/eth1/statistics/tx_packets"]);
        let before = sent()?;
        wait_until("the second NIC to answer", TIMEOUT, || {
            Ok((sent()? != before).then_some(()))
        })?;
        let findings = cluster.cli(&["doctor", "--probe"])?.stdout;
        ensure!(
            findings.contains("one voter") && !findings.contains("is no node"),
            "{findings}"
        );
        Ok(())
    })
}

/// Founds a cluster in which each node has a wall clock of its own.
fn found_with_clocks(size: usize) -> Result<(LabCluster, Vec<WallClock>)> {
    let mut cluster = LabCluster::empty(Lab::new()?);
    let mut clocks = Vec::new();
    for number in 0..size {
        let index = match number {
            0 => cluster.prepare_founder()?,
            _ => cluster.prepare_joiner()?,
        };
        let clock = WallClock::at(cluster.lab().dir().join(format!("{index}.clock")))?;
        let node = cluster.node_mut(index);
        node.set_program(&binary()?, &clock.environment());
        node.start()?;
        node.wait_serving(TIMEOUT)?;
        clocks.push(clock);
    }
    cluster.wait_settled(TIMEOUT)?;
    Ok((cluster, clocks))
}

#[test]
#[ignore = "needs the lab"]
fn the_address_is_served_while_the_clock_of_a_node_is_wrong() -> Result<()> {
    let (cluster, clocks) = found_with_clocks(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        let first = virtual_ip::set(&cluster)?;
        let clients = OneAddress::new(&cluster)?;
        let other = (first + 1) % 3;
        for (index, seconds) in [(first, 5_i32), (first, -5), (first, 0), (other, 5)] {
            let node = cluster.node(index);
            clocks[index].set(i64::from(seconds) * 1000)?;
            wait_until("the node to see the jump", TIMEOUT, || {
                let offset = node.metric("muster_raft_clock_offset_seconds")?;
                ensure!((offset - f64::from(seconds)).abs() < 1.0, "{offset}");
                Ok(Some(()))
            })?;
            clients
                .wait_served()
                .with_context(|| format!("{} is off by {seconds} s", node.name()))?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_transfer_goes_on_at_the_next_holder() -> Result<()> {
    on_site(3, |cluster| {
        let (mut bytes, file) = (vec![0_u8; 1_200_000], cluster.lab().dir().join("file"));
        StdRng::seed_from_u64(1).fill(&mut bytes[..]);
        fs::write(&file, &bytes)?;
        content::upload(cluster, &file, "file")?;
        let host = cluster.lab().host("client", Some(CLIENT))?;
        // With blocks of 16 bytes, the node dies after their numbers have started again.
        for (block, window) in [(1468, 1), (16, 4)] {
            let node = cluster.node(holder(cluster)?);
            // Like UEFI, this client gives up if a host says that the port is closed.
            let settings = Settings {
                block,
                window,
                ..Settings::PATIENT
            };
            let (mut got, mut killed) = (Vec::new(), None);
            host.inside(|| {
                Transfer::begin(CLIENT, ADDRESS, "artifacts/file", &settings)?.receive(|data| {
                    got.extend_from_slice(data);
                    if got.len() > 1_100_000 {
                        killed.get_or_insert_with(|| node.kill());
                    }
                })
            })?;
            killed.context("the file is too short")??;
            ensure!(got == bytes, "other bytes have arrived");
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn tftp_hpa_goes_on_although_it_ignores_old_blocks() -> Result<()> {
    on_site(3, |cluster| {
        let (lab, mut bytes) = (cluster.lab(), vec![0_u8; 1_200_000]);
        let (file, copy) = (lab.dir().join("file"), lab.dir().join("copy"));
        StdRng::seed_from_u64(2).fill(&mut bytes[..]);
        fs::write(&file, &bytes)?;
        content::upload(cluster, &file, "file")?;
        let (host, node) = (lab.host("client", Some(CLIENT))?, holder(cluster)?);
        lab.slow(host.name(), 2)?;
        let mut client = host
            .command("tftp")
            .args([
                "-m",
                "binary",
                &ADDRESS.to_string(),
                "-c",
                "get",
                "artifacts/file",
            ])
            .arg(&copy)
            .spawn()?;
        wait_until("the transfer to be under way", TIMEOUT, || {
            Ok((fs::metadata(&copy)?.len() > 200_000).then_some(()))
        })?;
        cluster.node(node).kill()?;
        ensure!(fs::read(&copy)? != bytes, "the transfer was over too early");
        client.wait()?;
        ensure!(fs::read(&copy)? == bytes, "other bytes have arrived");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn firmware_is_sent_to_the_address_and_kernels_come_from_all_nodes() -> Result<()> {
    on_site(3, |cluster| {
        let macs = Vec::from_iter((0..12).map(|it| format!("52:54:00:00:01:{it:02x}")));
        let machines = macs
            .iter()
            .enumerate()
            .map(|(it, mac)| content::machine(&format!("m{it}"), mac, "red"));
        content::install(cluster, &[("m", MAC, "blue")])?;
        cluster.apply(&machines.collect::<Vec<_>>().join("---\n"))?;
        let host = cluster.lab().host("client", Some(CLIENT))?;
        let offer = Port::direct(&host)?.retransmit_until(
            &LabDhcpClient::numbered(1, 1).pxe().discover(),
            MessageType::Offer,
        )?;
        ensure!(offer.message.siaddr() == ADDRESS, "{:?}", offer.message);
        let read = |path: &str| -> Result<String> {
            Ok(String::from_utf8(host.inside(|| {
                tftp::read(CLIENT, ADDRESS, path, &Settings::PATIENT)
            })?)?)
        };
        wait_until("each node to be the first for some kernel", TIMEOUT, || {
            let mut firsts = String::new();
            for mac in &macs {
                let script = read(&format!("boot.ipxe-01-{}", mac.replace(':', "-")))?;
                firsts += script
                    .lines()
                    .find(|it| it.starts_with("kernel "))
                    .and_then(|it| it.split("/artifacts").next())
                    .context("no kernel")?;
            }
            Ok(cluster
                .nodes()
                .iter()
                .all(|it| firsts.contains(&it.boot_url()))
                .then_some(()))
        })?;
        let config = read(&format!("pxelinux.cfg/01-{}", MAC.replace(':', "-")))?;
        ensure!(config.contains(&format!("KERNEL {ADDRESS}::")), "{config}");
        ensure!(read("nothing").is_err(), "a missing file was sent");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_address_of_an_old_server_is_taken_when_that_is_gone() -> Result<()> {
    let cluster = LabCluster::found(2)?;
    with_logs(&cluster, || {
        cluster.apply(
            &content::SUBNET.replace("10.77.0.100-10.77.0.199", &format!("{ADDRESS}-10.77.0.13")),
        )?;
        wait_finding(&cluster, "the site has no virtual IP")?;
        let old = cluster.lab().host("old", Some(ADDRESS))?;
        cluster.apply(&format!(
            "kind: settings\nname: cluster\nservice_addresses: [{ADDRESS}/24]\n"
        ))?;
        wait_finding(&cluster, "and is no node")?;
        ensure!(
            hosts(&cluster)?.is_empty(),
            "a node has taken the address of another host"
        );
        cluster.lab().remove_host(old)?;
        let index = holder(&cluster)?;

        // No client gets the address, and one that names it as its server is answered.
        let port = Port::direct(&cluster.lab().host("client", None)?)?;
        let client = LabDhcpClient::numbered(1, 1);
        let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
        ensure!(offer.address() == Ipv4Addr::new(10, 77, 0, 13), "{offer:?}");
        let mut request = client.select(&offer)?;
        request
            .opts_mut()
            .insert(DhcpOption::ServerIdentifier(ADDRESS));
        let ack = port.retransmit_until(&request, MessageType::Ack)?;
        ensure!(ack.server() == Some(ADDRESS), "{ack:?}");

        cluster.apply("kind: settings\nname: cluster\nservice_addresses: []\n")?;
        wait_until("the host to be as it was", TIMEOUT, || {
            let rules = cluster.node(index).host().run("ip", &["rule"])?;
            Ok((hosts(&cluster)?.is_empty() && !rules.contains("blackhole")).then_some(()))
        })
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_routed_address_is_served_by_each_host_that_has_it() -> Result<()> {
    on_site(2, |cluster| {
        let routed = Ipv4Addr::new(10, 255, 0, 1);
        cluster.node(0).host().run(
            "ip",
            &["address", "add", &format!("{routed}/32"), "dev", "lo"],
        )?;
        cluster.apply(&format!(
            "kind: settings\nname: cluster\nservice_addresses: [{routed}/32, 10.99.0.1/24]\n"
        ))?;
        wait_finding(cluster, "its host does not have this routed address")?;
        wait_finding(cluster, "it has no working interface in 10.99.0.0/24")?;
        let relay = cluster.lab().host("relay", Some(CLIENT))?;
        relay.run(
            "ip",
            &[
                "route",
                "add",
                &routed.to_string(),
                "via",
                &cluster.node(0).address().to_string(),
            ],
        )?;
        let ack = Port::relay(&relay, &[routed], Vec::new())?
            .bind(&LabDhcpClient::numbered(1, 1).pxe())?;
        ensure!(
            (ack.server(), ack.message.siaddr()) == (Some(routed), routed),
            "{ack:?}"
        );
        let script =
            relay.inside(|| tftp::read(CLIENT, routed, "boot.ipxe", &Settings::PATIENT))?;
        ensure!(script.starts_with(b"#!ipxe"), "no script");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_file_that_names_no_address_is_not_taken_for_a_change_by_others() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    let file = cluster.lab().dir().join("settings.yaml");
    for addresses in ["[10.77.0.10/24]", "", "[10.77.0.10/24]"] {
        fs::write(
            &file,
            format!("kind: settings\nname: cluster\nservice_addresses: {addresses}\n"),
        )?;
        let answer = cluster.cli(&["apply", "-f", &file.to_string_lossy()])?;
        let said = answer.stdout + &answer.stderr;
        ensure!(answer.code == 0 && !said.contains("others"), "{said}");
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn addresses_that_cannot_work_are_refused_with_the_reason() -> Result<()> {
    on_site(1, |cluster| {
        cluster.apply(&format!(
            "kind: reservation\naddress: 10.77.0.8\nmac: '{MAC}'\n"
        ))?;
        for (addresses, reason) in [
            ("10.77.0.8/24", "is reserved for a client"),
            ("10.77.0.9", "with its prefix"),
            ("10.77.0.0/24", "not the address of a host"),
            ("10.77.0.1/24", "a router of subnet `lab`"),
            ("10.77.0.11/24", "the address of node `n1`"),
            ("10.77.0.10/24, 10.77.0.9/24", "a link needs only one"),
        ] {
            let refusal = cluster.apply(&format!(
                "kind: settings\nname: cluster\nservice_addresses: [{addresses}]\n"
            ));
            ensure!(
                format!("{refusal:?}").contains(reason),
                "{addresses}: {refusal:?}"
            );
        }
        // A program that does not know the field leaves it alone.
        cluster.apply("kind: settings\nname: cluster\nlease_secs: 99\n")?;
        let settings = cluster.cli(&["settings", "get", "cluster"])?.ok()?.stdout;
        ensure!(settings.contains(&format!("{ADDRESS}/24")), "{settings}");
        Ok(())
    })
}
