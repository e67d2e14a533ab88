//! A wait and a watch go on when their node is killed, or is cut off from the other nodes.

use std::fs::{self, File};
use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{binary, clean};
use muster_chaos::lab::wait_until;

use crate::TIMEOUT;

fn outlast(is_killed: bool) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    cluster.apply("{kind: machine, name: m1, macs: ['52:54:00:00:00:50'], labels: {rack: r1}}")?;
    let leader = cluster.leader()?;
    let nodes @ [first, second, third] = [0, 1, 2].map(|it| cluster.node((leader + it) % 3));
    let token = first.cli(&["users", "token", "admin"])?.ok()?.stdout;
    let desk = cluster
        .lab()
        .host("desk", Some(Ipv4Addr::new(10, 77, 0, 2)))?;
    let printed = cluster.lab().dir().join("printed");
    let start = |words: &str| {
        let mut command = desk.command(binary()?);
        clean(&mut command)
            .args(words.split(' '))
            .env(
                "MUSTER_ENDPOINT",
                nodes
                    .map(|it| format!("https://{}:8092", it.address()))
                    .join(","),
            )
            .env("MUSTER_CA_FILE", first.data_dir().join("ca.pem"))
            .env("MUSTER_TOKEN", &token)
            .stdout(File::options().create(true).append(true).open(&printed)?);
        anyhow::Ok(command.spawn()?)
    };
    let count = |word| anyhow::Ok(fs::read_to_string(&printed)?.matches(word).count());
    let shown = |word| wait_until(word, TIMEOUT, || Ok((count(word)? > 0).then_some(())));
    let mut wait = start("machines wait m1 --for labels.done=yes --timeout 2m")?;
    let mut watch = start("machines watch -l rack=r1 --list -o json")?;
    shown("synced")?;
    wait_until("the wait to begin", TIMEOUT, || {
        Ok(
            (first.metric(r#"muster_api_requests_total{method="GET",status="409"}"#)? > 0.0)
                .then_some(()),
        )
    })?;

    let _faults = match is_killed {
        true => first.kill().map(|_| Vec::new())?,
        false => vec![
            network::cut_between(first.host(), second.host())?,
            network::cut_between(first.host(), third.host())?,
        ],
    };
    ensure!(wait.try_wait()?.is_none(), "the wait ended early");
    second
        .cli(&["--timeout", "60s", "machines", "label", "m1", "done=yes"])?
        .ok()?;
    ensure!(wait.wait()?.success(), "the wait failed");
    shown("\"updated\"")?;
    watch.kill()?;
    watch.wait()?;
    ensure!(
        count("listed")? == 1 && count("\"updated\"")? == 1,
        "{}",
        fs::read_to_string(&printed)?
    );
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn a_wait_and_a_watch_outlast_the_death_of_their_node() -> Result<()> {
    outlast(true)
}

#[test]
#[ignore = "needs the lab"]
fn a_wait_and_a_watch_leave_a_node_without_a_quorum() -> Result<()> {
    outlast(false)
}
