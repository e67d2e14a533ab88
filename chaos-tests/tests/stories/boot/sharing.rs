//! Machines pass an image on to each other. The hosts run the real agent, and no kernel.

use std::fs;
use std::process::Child;
use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::lab::download_rack::{DownloadRack, DownloadingMachine};
use muster_chaos::lab::wait_until;

const TIMEOUT: Duration = Duration::from_secs(120);

/// A rack whose downloads last long enough to interrupt them, and its image.
fn rack(nodes: u8, machines: u8) -> Result<(DownloadRack, Vec<u8>)> {
    let rack = DownloadRack::new(nodes, machines)?;
    let image = Vec::from_iter((0..24 << 20).map(|at: u32| (at % 251 + at / 70_000) as u8));
    let file = rack.cluster.lab().dir().join("image");
    fs::write(&file, &image)?;
    rack.upload(&file, "image")?;
    rack.limit_links(20)?;
    Ok((rack, image))
}

fn log(machine: &DownloadingMachine) -> String {
    fs::read_to_string(machine.file("log")).unwrap_or_default()
}

/// Starts one machine after the other, each when the one before has its first piece.
fn start(rack: &DownloadRack) -> Result<Vec<Child>> {
    let start = |machine: &DownloadingMachine| {
        let child = machine
            .download("image")?
            .arg("--file")
            .arg(machine.file("image"))
            .spawn()?;
        wait_until("a piece", TIMEOUT, || {
            Ok(log(machine).contains("MUSTER-IMAGE").then_some(()))
        })?;
        Ok(child)
    };
    rack.machines.iter().map(start).collect()
}

fn finish(machine: &DownloadingMachine, child: &mut Child, image: &[u8]) -> Result<()> {
    let status = wait_until("the end", TIMEOUT, || Ok(child.try_wait()?))?;
    ensure!(
        status.success() && fs::read(machine.file("image"))? == image,
        "{}",
        log(machine)
    );
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn the_timeline_names_the_machine_that_has_sent_the_image() -> Result<()> {
    let (rack, image) = rack(1, 3)?;
    for (machine, child) in rack.machines.iter().zip(&mut start(&rack)?) {
        finish(machine, child, &image)?;
    }
    for (name, source) in [
        ("m0", "a node"),
        ("m1", "the machine at 10.77.0.100"),
        ("m2", "the machine at 10.77.0.101"),
    ] {
        wait_until("the step", TIMEOUT, || {
            let timeline = rack
                .cluster
                .cli(&["machines", "timeline", name, "-o", "table"])?
                .stdout;
            let is_whole = timeline.contains("artifacts/image, 25.17 MB at ");
            ensure!(
                is_whole && timeline.contains(&format!("/s from {source}")),
                "{timeline}"
            );
            Ok(Some(()))
        })?;
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn all_get_the_image_while_a_machine_and_a_node_lose_their_power() -> Result<()> {
    let (rack, image) = rack(3, 9)?;
    let mut children = start(&rack)?;
    for host in [&rack.machines[0].host, rack.cluster.node(1).host()] {
        rack.cluster.lab().plug(host.name(), false)?;
    }
    children[0].kill()?;
    let mut others = rack.machines.iter().zip(&mut children).skip(1);
    others.try_for_each(|(machine, child)| finish(machine, child, &image))
}

#[test]
#[ignore = "needs the lab"]
fn machines_on_isolated_ports_get_the_image_from_the_node() -> Result<()> {
    let (rack, image) = rack(1, 3)?;
    for machine in &rack.machines {
        let isolate = ["link", "set", "dev", machine.host.name(), "isolated", "on"];
        muster_chaos::lab::run(rack.cluster.lab().on_switch("bridge").args(isolate))?;
    }
    let mut children = start(&rack)?;
    rack.limit_links(1000)?;
    for (machine, child) in rack.machines.iter().zip(&mut children) {
        finish(machine, child, &image)?;
    }
    let said = log(&rack.machines[2]);
    ensure!(
        said.matches("cannot reach 10.77.0.101:").count() == 1,
        "{said}"
    );
    Ok(())
}
