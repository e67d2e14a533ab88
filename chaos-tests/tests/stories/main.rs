//! Stories: what must hold when things break. Each has nodes of its own, and retries only what a real client would.
//!
//! The path of a story says how to run it: `emulated::` needs QEMU, `alone::` needs an idle host, and `long::` takes
//! long. `.config/nextest.toml` says which stories are in the gate, and which in a suite.

/// Declares one test for each case, so that each can be chosen by its name.
macro_rules! cases {
    ($($name:ident: $story:expr;)*) => {$(
        #[test]
        #[ignore = "needs the lab"]
        fn $name() -> anyhow::Result<()> {
            $story
        }
    )*};
}

mod alone;
mod api;
mod bench;
mod boot;
mod cluster;
mod console;
mod container;
mod demo;
mod dhcp;
mod emulated;
mod guide;
mod ipv6;
mod jobs;
mod kubernetes;
mod lab;
mod machine_calls;
mod media;
mod monitoring;
mod package;
mod power;
mod reporting_installer;
mod routed_network;
mod rpm;
mod site;
mod terraform;
mod upgrade;
mod virtual_ip;

use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::install_site::MAC;
use muster_chaos::lab::{LabHost, wait_until};
use muster_chaos::project;

/// Long enough for a busy host; never a limit that a story proves.
const TIMEOUT: Duration = Duration::from_secs(60);
/// An emulated machine beside three nodes on two cores takes half a minute; UEFI, minutes.
const BOOT: Duration = Duration::from_secs(300);

/// Runs a story, and adds the nodes' logs to its error.
fn with_logs<T>(cluster: &LabCluster, story: impl FnOnce() -> Result<T>) -> Result<T> {
    story().with_context(|| cluster.logs())
}

/// A program of the workspace, as it was built with the stories.
fn built(name: &str) -> Result<PathBuf> {
    project::built(name).with_context(|| format!("{name} is not built; run `make test`"))
}

/// Runs a story that is a script in `chaos-tests/scripts`. What it prints is the output of the test.
fn run_script(name: &str, arguments: &[PathBuf]) -> Result<()> {
    let scripts = project::file("chaos-tests/scripts");
    let status = Command::new(scripts.join(name)).args(arguments).status()?;
    ensure!(status.success(), "{name}: {status}");
    Ok(())
}

/// Has curl on a host fetch a URL, as text; an error says what the server said.
fn curl(host: &LabHost, arguments: &[&str]) -> Result<String> {
    let quiet = ["--silent", "--show-error", "--fail", "--max-time", "30"];
    host.run("curl", &[&quiet[..], arguments].concat())
}

/// Sends releases until they have taken effect. A release gets no answer. A busy node drops it, or binds the address
/// again for an earlier request.
fn release_until(
    what: &str,
    release: impl Fn() -> Result<()>,
    is_done: impl Fn() -> Result<bool>,
) -> Result<()> {
    const AGAIN: Duration = Duration::from_secs(3);
    let mut due = Instant::now();
    wait_until(what, TIMEOUT, || {
        if is_done()? {
            return Ok(Some(()));
        }
        if Instant::now() >= due {
            due = Instant::now() + AGAIN;
            release()?;
        }
        Ok(None)
    })
}

/// Waits until a node knows that it has no quorum.
fn wait_alone(cluster: &LabCluster, node: usize) -> Result<()> {
    wait_until("a node to know that it is alone", TIMEOUT, || {
        let call = ["--timeout", "1s", "cluster", "status"];
        Ok((cluster.node(node).cli(&call)?.code == 5).then_some(()))
    })
}

/// Waits until the doctor has a finding with this text.
fn wait_finding(cluster: &LabCluster, text: &str) -> Result<()> {
    wait_until(text, TIMEOUT, || {
        let findings = cluster.cli(&["doctor"])?.stdout;
        ensure!(findings.contains(text), "{findings}");
        Ok(Some(()))
    })
}
