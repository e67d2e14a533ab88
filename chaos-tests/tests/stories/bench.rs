//! Each benchmark runs and fills its tables. With `--quick` it measures nothing.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::{Lab, run};

use crate::built;

const BENCH: &str = "muster-bench";

/// Runs a benchmark and returns its output. Each row must have a figure above 0: (title, start of the row, column).
fn fills(command: &mut Command, figures: &[(&str, &str, usize)]) -> Result<String> {
    let text = run(command.arg("--quick"))?;
    for (title, row, column) in figures {
        let (_, section) = text
            .split_once(&format!("### {title}"))
            .with_context(|| format!("no {title}: {text}"))?;
        let mut lines = section.lines().take_while(|line| !line.starts_with('#'));
        let line = lines.find(|line| line.starts_with(&format!("| {row}")));
        let figure = line.and_then(|line| line.split('|').nth(*column)?.trim().parse().ok());
        ensure!(figure > Some(0.0), "no figure for {row} in {title}: {text}");
    }
    Ok(text)
}

#[test]
#[ignore = "needs the lab"]
fn cluster() -> Result<()> {
    // On a loopback of its own, no other test can take its ports.
    let lab = Lab::new()?;
    let mut command = lab.on_switch(built(BENCH)?);
    let mut figures = vec![("First write after the leader's SIGKILL", "Muster, ", 3)];
    for title in [
        "Writes over the peers' gRPC",
        "Writes over REST",
        "Linearizable reads",
    ] {
        figures.extend([(title, "1 |", 2), (title, "8 |", 2)]);
    }
    let text = fills(command.args(["cluster", "--dir"]).arg(lab.dir()), &figures)?;
    ensure!(!text.contains("failed"), "{text}");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn images() -> Result<()> {
    let figures = [
        ("One machine writes", "Muster", 2),
        ("8 MiB for each machine", "Muster | 12", 3),
        ("Spread starts", "Muster", 2),
    ];
    fills(Command::new(built(BENCH)?).arg("images"), &figures).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn commands() -> Result<()> {
    let figures = [("Calls at a large site", "`apply -f changed.yaml`", 3)];
    fills(Command::new(built(BENCH)?).arg("commands"), &figures).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn dhcp() -> Result<()> {
    let figures = [
        ("New clients, DISCOVER to ACK", "8 |", 3),
        ("Renewals", "8 |", 3),
    ];
    let text = fills(Command::new(built(BENCH)?).arg("dhcp"), &figures)?;
    let rows = text.lines().filter(|line| line.contains("| **")).count();
    ensure!(rows == 6, "pools, leases, searches and consoles: {text}");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn dhcp_beside_the_binary_before_a_change() -> Result<()> {
    let mut command = Command::new(built(BENCH)?);
    command.args(["dhcp", "--short", "--before"]);
    let figures = [
        ("New clients, DISCOVER to ACK", "8 | Muster |", 3),
        ("New clients, DISCOVER to ACK", "8 | Muster before |", 3),
    ];
    fills(command.arg(built("muster")?), &figures).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn jobs() -> Result<()> {
    let figures = [
        ("DHCP beside agents", "150 |", 2),
        ("A workflow on all agents", "150 |", 3),
    ];
    fills(Command::new(built(BENCH)?).arg("jobs"), &figures).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn boot() -> Result<()> {
    let figures = [
        ("An artifact of 16 MiB by HTTP", "1 client | Muster |", 3),
        ("An artifact of 16 MiB by HTTP", "4 clients | Muster |", 3),
        (
            "An artifact of 1024 KiB",
            "1 client, window 1 | Muster |",
            3,
        ),
        (
            "An artifact of 1024 KiB",
            "4 clients, window 4 | Muster |",
            3,
        ),
        ("Scripts", "scripts of a Debian install | Muster |", 3),
        ("Scripts", "small scripts | Muster |", 3),
        ("Scripts", "small scripts | Muster before |", 3),
        ("Scripts", "rendered files | Muster |", 3),
        ("50 packages", "4 clients | Muster |", 3),
    ];
    let mut command = Command::new(built(BENCH)?);
    command.args(["boot", "--before"]).arg(built("muster")?);
    fills(&mut command, &figures).map(drop)
}
