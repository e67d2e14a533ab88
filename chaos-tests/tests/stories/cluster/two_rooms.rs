//! Two rooms, and a witness elsewhere.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::network;
use muster_chaos::faults::slow_link::SlowLink;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{CliAnswer, LabNode};
use muster_chaos::lab::{LabHost, content, virtual_ip, wait_until};
use serde_json::Value;

use super::operator::{wait_all_healthy, wait_finding, write_profile};
use crate::boot::reachability::provisioning_switch;
use crate::guide::Guide;
use crate::{MAC, TIMEOUT, curl, with_logs};

const GUIDE: Guide = Guide(include_str!("../../../../docs/operate/two-rooms.md"));

const ROOMS: [&str; 2] = ["a", "b"];
const WITNESS: usize = 2;

const OBJECTS: &str = "
kind: bootenv
name: live
kernel: live/vmlinuz
---
kind: machine
name: m1
macs: ['52:54:00:00:00:50']
bootenv: live
";

fn site() -> Result<LabCluster> {
    let mut cluster = LabCluster::found(2)?;
    for (node, room) in cluster.nodes().iter().zip(ROOMS) {
        node.stop(TIMEOUT)?;
        node.start_with(&["--room", room])?;
        cluster.wait_settled(TIMEOUT)?;
    }
    let witness = cluster.prepare_joiner()?;
    ensure!(
        GUIDE.setting("MUSTER_ROOM")? == ROOMS[0] && GUIDE.setting("MUSTER_WITNESS")? == "true"
    );
    cluster.node(witness).start_with(&["--witness"])?;
    wait_all_healthy(&cluster)?;
    Ok(cluster)
}

/// Uploads a file whose contents are its path.
fn upload(cluster: &LabCluster, node: &LabNode, path: &str, flags: &[&str]) -> Result<CliAnswer> {
    let file = cluster.lab().dir().join("upload");
    fs::write(&file, path)?;
    let file = file.display().to_string();
    node.cli(&[&["artifacts", "upload", &file, "--path", path], flags].concat())
}

/// Waits until `cluster status` says for each room whether the site survives its loss.
fn wait_survives(node: &LabNode, wanted: [bool; 2]) -> Result<()> {
    wait_until("the verdicts on the rooms", TIMEOUT, || {
        let status: Value = GUIDE.run(node, "cluster status")?.json()?;
        let rooms = status["rooms"].as_array().context("no rooms")?;
        let verdicts = rooms.iter().map(|room| room["survives_loss"] == true);
        ensure!(verdicts.eq(wanted), "{status:#}");
        Ok(Some(()))
    })
}

/// A new client gets a lease, and a machine its script and its kernel at the virtual IP.
fn lease_and_boot(cluster: &LabCluster, machine: &LabHost, number: u32) -> Result<()> {
    let lease = Port::direct(machine)?.bind(&LabDhcpClient::numbered(1, number).pxe())?;
    let witness = cluster.node(WITNESS).address();
    ensure!(lease.server() != Some(witness), "{lease:?}");
    let base = format!("http://{}:8091", virtual_ip::ADDRESS);
    let get = |path: &str| {
        wait_until(path, TIMEOUT, || {
            curl(machine, &["--max-time", "2", &format!("{base}/{path}")]).map(Some)
        })
    };
    let script = get(&format!("boot.ipxe?mac={MAC}"))?;
    ensure!(
        script.contains("live/vmlinuz") && !script.contains(&witness.to_string()),
        "{script}"
    );
    ensure!(get("artifacts/live/vmlinuz")? == "live/vmlinuz");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn each_room_in_turn_loses_power_while_machines_lease_and_boot() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let witness = cluster.node(WITNESS);
        // Only one end delays, so it takes the whole round trip.
        let _far = SlowLink::new(witness.host(), 2 * Duration::from_millis(80), 100)?;
        upload(&cluster, cluster.node(0), "live/vmlinuz", &[])?.ok()?;
        cluster.apply(&format!("{}---{OBJECTS}", content::SUBNET))?;
        virtual_ip::set(&cluster)?;
        let machine = cluster.lab().host("m1", Some([10, 77, 0, 50].into()))?;

        for (number, (dark, lit)) in (1..).zip([(0, 1), (1, 0)]) {
            let (lost, survivor) = (cluster.node(dark), cluster.node(lit));
            wait_survives(survivor, [true, true])?;
            cluster.transfer(dark)?;
            // Without power, a host does not even refuse connections.
            let silence = network::cut(lost.host())?;
            lost.kill()?;
            lease_and_boot(&cluster, &machine, number)?;
            wait_until("the other room to lead", TIMEOUT, || {
                Ok((cluster.leader()? == lit).then_some(()))
            })?;
            wait_survives(survivor, [dark == 0, dark == 1])?;
            let doctor = survivor.cli(&["doctor"])?.stdout;
            ensure!(
                doctor.contains(&format!("the loss of room `{}`", ROOMS[lit])),
                "{doctor}"
            );

            let path = format!("late-{number}");
            let refused = upload(&cluster, survivor, &path, &[])?;
            let flag = GUIDE
                .line("muster artifacts upload")?
                .rsplit(' ')
                .next()
                .unwrap_or_default();
            ensure!(
                refused.code != 0 && refused.stderr.contains(flag),
                "{refused:?}"
            );
            upload(&cluster, survivor, &path, &[flag])?.ok()?;

            silence.heal();
            lost.start_with(&["--room", ROOMS[dark]])?;
            wait_all_healthy(&cluster)?;
        }
        wait_survives(witness, [true, true])?;
        let artifacts: Vec<Value> = witness.cli(&["artifacts", "list"])?.json()?;
        for artifact in &artifacts {
            ensure!(
                artifact["holders"] == serde_json::json!(["n1", "n2"]),
                "{artifact}"
            );
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_witness_that_has_to_win_an_election_hands_over() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let [first, second, witness] = [0, 1, WITNESS].map(|index| cluster.node(index));
        cluster.transfer(0)?;
        second.stop(TIMEOUT)?;
        write_profile(first, "only-on-the-witness", 10)?;
        first.kill()?;
        second.start_with(&["--room", ROOMS[1]])?;
        wait_until("the server to lead", TIMEOUT, || {
            Ok((cluster.leader()? == 1).then_some(()))
        })?;
        second
            .cli(&["profiles", "get", "only-on-the-witness"])?
            .ok()?;
        let refused = second.cli(&["cluster", "transfer", witness.name()])?;
        ensure!(refused.stderr.contains("is a witness"), "{refused:?}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_witness_stays_one_and_serves_no_machines() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let [first, second, witness] = [0, 1, WITNESS].map(|index| cluster.node(index));
        cluster.apply(content::SUBNET)?;
        upload(&cluster, first, "live/vmlinuz", &[])?.ok()?;
        witness.stop(TIMEOUT)?;
        witness.start()?;
        wait_all_healthy(&cluster)?;

        let sockets = witness.host().run("ss", &["-Htuln"])?;
        let ports = sockets
            .lines()
            .filter_map(|line| line.split_whitespace().nth(4)?.rsplit(':').next());
        ensure!(
            ports
                .into_iter()
                .all(|port| ["8092", "8093"].contains(&port)),
            "{sockets}"
        );
        let refused = upload(&cluster, witness, "other", &["--timeout", "1s"])?;
        ensure!(refused.stderr.contains("is a witness"), "{refused:?}");
        let findings: Vec<Value> = witness.cli(&["doctor"])?.json()?;
        let is_about_it =
            |finding: &&Value| finding["node"] == "n3" || finding["check"] == "artifacts";
        // The limit of open files is that of the test.
        let found = findings
            .iter()
            .filter(is_about_it)
            .find(|finding| finding["check"] != "files");
        ensure!(found.is_none(), "{found:?}");

        let drained = GUIDE.run(first, "cluster drain")?.ok()?;
        ensure!(
            drained.stderr.contains("the loss of room `b`"),
            "{drained:?}"
        );
        first.stop(TIMEOUT)?;
        first.start_with(&["--witness"])?;
        ensure!(first.wait_end(TIMEOUT)? == Some(2), "{}", first.log_tail(5));
        first.start()?;
        wait_all_healthy(&cluster)?;
        second.cli(&["cluster", "remove", "n1"])?.ok()?;
        let last = second.cli(&["cluster", "remove", "n2"])?;
        ensure!(
            last.stderr.contains("only a witness would be left"),
            "{last:?}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn with_the_link_between_the_rooms_cut_the_witness_chooses_the_room() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let [first, second, witness] = [0, 1, WITNESS].map(|index| cluster.node(index));
        cluster.transfer(0)?;
        let _cut = network::cut_between(first.host(), second.host())?;
        write_profile(first, "in-room-a", 10)?;
        wait_until("room b to name the way out", TIMEOUT, || {
            let status = second.cli(&["cluster", "status"])?.stdout;
            Ok(status
                .contains("`muster cluster transfer n2` there")
                .then_some(()))
        })?;
        let refused = first.cli(&["cluster", "transfer", "n2"])?;
        ensure!(refused.stderr.contains("on the witness"), "{refused:?}");

        GUIDE.run(witness, "cluster transfer")?.ok()?;
        write_profile(second, "in-room-b", 10)?;
        second.cli(&["profiles", "get", "in-room-a"])?.ok()?;
        witness.cli(&["cluster", "transfer", "n1"])?.ok()?;
        write_profile(first, "in-room-a-again", 10)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_room_is_not_survived_if_the_other_one_has_no_link_to_the_machines() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let (switch, witness) = (provisioning_switch(&cluster)?, cluster.node(WITNESS));
        wait_survives(witness, [true, true])?;
        GUIDE.run(witness, "cluster what-if n2")?.ok()?;
        switch.run("ip", &["link", "set", "dev", "n2", "down"])?;
        wait_survives(witness, [false, true])?;
        let answer = witness.cli(&["cluster", "what-if", "n1"])?;
        ensure!(
            answer.code == 1 && answer.stderr.contains("machines in 10.88.0.0/24"),
            "{answer:?}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_witness_that_is_cut_off_leases_nothing_and_needs_no_confirmation() -> Result<()> {
    let cluster = site()?;
    with_logs(&cluster, || {
        let [first, witness] = [0, WITNESS].map(|index| cluster.node(index));
        cluster.apply("kind: settings\nname: cluster\nreservations_without_quorum: true\n")?;
        let blackhole = "rule add ipproto tcp dport 8093 blackhole";
        witness.stop(TIMEOUT)?;
        witness
            .host()
            .run("ip", &Vec::from_iter(blackhole.split(' ')))?;
        witness.start()?;
        wait_finding(first, "health", "open TCP port 8093")?;

        let _cut = network::cut(witness.host())?;
        wait_until("the witness to say what it serves", TIMEOUT, || {
            let status = witness.cli(&["cluster", "status"])?.stdout;
            Ok(status
                .contains("serves no DHCP client at any time")
                .then_some(()))
        })?;
        let removed = first.cli(&["cluster", "remove", "n3"])?.ok()?;
        ensure!(!removed.stderr.contains("confirm-off"), "{removed:?}");
        witness.kill()?;
        let preview = witness.cli(&["node", "recover"])?;
        ensure!(
            format!("{preview:?}").contains("has no artifacts"),
            "{preview:?}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn with_five_voters_either_room_can_be_lost() -> Result<()> {
    let mut cluster = site()?;
    for room in ROOMS {
        let joiner = cluster.prepare_joiner()?;
        cluster.node(joiner).start_with(&["--room", room])?;
        wait_all_healthy(&cluster)?;
    }
    with_logs(&cluster, || {
        let witness = cluster.node(WITNESS);
        upload(&cluster, cluster.node(0), "live/vmlinuz", &[])?.ok()?;
        cluster.apply(&format!("{}---{OBJECTS}", content::SUBNET))?;
        virtual_ip::set(&cluster)?;
        let machine = cluster.lab().host("m1", Some([10, 77, 0, 50].into()))?;
        for (number, dark) in (1..).zip([0, 1]) {
            let lost = [dark, dark + 3].map(|index| cluster.node(index));
            wait_survives(witness, [true, true])?;
            let too_many = witness.cli(&["cluster", "what-if", "n1", "n2", "n4"])?;
            ensure!(
                too_many.stderr.contains("no connected quorum"),
                "{too_many:?}"
            );
            cluster.transfer(dark)?;
            let silence = [network::cut(lost[0].host())?, network::cut(lost[1].host())?];
            lost.iter().try_for_each(|node| node.kill().map(drop))?;
            lease_and_boot(&cluster, &machine, number)?;
            wait_survives(witness, [dark == 0, dark == 1])?;

            drop(silence);
            for node in lost {
                node.start_with(&["--room", ROOMS[dark]])?;
            }
            wait_all_healthy(&cluster)?;
        }
        Ok(())
    })
}
