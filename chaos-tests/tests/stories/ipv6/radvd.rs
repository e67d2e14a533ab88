//! Nodes beside a real radvd: they leave the link to it, and no client loses its default route.

use std::fs;
use std::process::Stdio;

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::ipv6::{self, Families};
use muster_chaos::lab::{Lab, LabHost, content, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use super::ip;
use crate::{TIMEOUT, with_logs};

/// The source of the nodes' advertisements.
const NODES: &str = "fe80::6d75:7374:6572";

const STARTED: &str = "answering router solicitations";
const STOPPED: &str = "an IPv6 router advertises here";

const MANAGED: &str = "AdvManagedFlag on; prefix 2001:db8:77::/64 { AdvAutonomous off; };";

struct Radvd {
    pid: Pid,
    _process: Daemon,
}

impl Radvd {
    /// Makes a host a router with these further settings.
    fn start(host: &LabHost, settings: &str) -> Result<Self> {
        host.run("sysctl", &["-w", "net.ipv6.conf.all.forwarding=1"])?;
        ipv6::wait_link_local(host, "eth0")?;
        let folder = tempfile::tempdir_in(host.lab().dir())?.keep();
        let (config, pid_file) = (folder.join("radvd.conf"), folder.join("radvd.pid"));
        fs::write(
            &config,
            format!("interface eth0 {{ AdvSendAdvert on; {settings} }};\n"),
        )?;
        let mut command = host.command("radvd");
        command
            .args(["--nodaemon", "--logmethod", "stderr"])
            .stderr(Stdio::null());
        let process = Daemon::start(
            command
                .arg("--config")
                .arg(config)
                .arg("--pidfile")
                .arg(&pid_file),
        )?;
        let pid = wait_until("radvd to start", TIMEOUT, || {
            Ok(Some(fs::read_to_string(&pid_file)?.trim().parse()?))
        })?;
        Ok(Self {
            pid: Pid::from_raw(pid),
            _process: process,
        })
    }

    /// Lets it withdraw itself as a router, and end.
    fn stop(&self) -> Result<()> {
        Ok(kill(self.pid, Signal::SIGTERM)?)
    }
}

/// Runs a story on two nodes with addresses of both families.
fn on_dual_stack(story: impl FnOnce(&LabCluster) -> Result<()>) -> Result<()> {
    let cluster = LabCluster::found_in(Lab::with(Families::Both)?, 2)?;
    with_logs(&cluster, || story(&cluster))
}

fn advertise(cluster: &LabCluster) -> Result<()> {
    cluster.apply(&format!("{}---\n{}", content::SUBNET, ipv6::SUBNET))
}

/// Waits until each node has logged a line so many times.
fn wait_logged(cluster: &LabCluster, line: &str, times: usize) -> Result<()> {
    wait_until(line, TIMEOUT, || {
        let mut nodes = cluster.running();
        Ok(nodes
            .all(|node| node.log().matches(line).count() >= times)
            .then_some(()))
    })
}

/// The findings about routers, as soon as there is one with each of these texts and no other.
fn wait_findings(cluster: &LabCluster, expected: &[&str]) -> Result<()> {
    wait_until("the findings about routers", TIMEOUT, || {
        let mut findings: Vec<Value> =
            serde_json::from_str(&cluster.cli(&["doctor", "--probe"])?.stdout)?;
        findings.retain(|finding| finding["check"] == "routers");
        let is_found = |text: &&str| {
            findings
                .iter()
                .any(|finding| finding.to_string().contains(text))
        };
        ensure!(
            findings.len() == expected.len() && expected.iter().all(is_found),
            "{findings:#?}"
        );
        Ok(Some(()))
    })
}

/// Plugs in a client, whose kernel solicits routers, and waits until it has this route.
fn client_with_route(cluster: &LabCluster, name: &str, route: &str) -> Result<LabHost> {
    let client = cluster.lab().host(name, None)?;
    wait_until(route, TIMEOUT, || {
        Ok(has_route(&client, route)?.then_some(()))
    })?;
    Ok(client)
}

fn has_route(host: &LabHost, route: &str) -> Result<bool> {
    Ok(!ip(host, &format!("-6 route show {route}"))?.is_empty())
}

/// Linux makes a neighbour of each sender of an advertisement.
fn has_heard_nodes(host: &LabHost) -> Result<bool> {
    Ok(ip(host, "-6 neighbour show nud all")?.contains(NODES))
}

#[test]
#[ignore = "needs the lab"]
fn nodes_stay_silent_when_radvd_was_first_on_the_host_of_one() -> Result<()> {
    on_dual_stack(|cluster| {
        // It sends nothing unasked, so the nodes must solicit it.
        let _radvd = Radvd::start(
            cluster.node(0).host(),
            &format!("UnicastOnly on; {MANAGED}"),
        )?;
        let early = client_with_route(cluster, "early", "default")?;
        advertise(cluster)?;
        let silenced = [
            "subnet `lab` has `router_advertisement`",
            "subnet6 `lab` has `router_advertisement`",
        ];
        wait_findings(cluster, &silenced)?;

        // Each of these takes a second or more, so together they outlast the time for which nodes listen.
        let mut clients = vec![early];
        for number in 0..6 {
            clients.push(client_with_route(
                cluster,
                &format!("late{number}"),
                "default",
            )?);
        }
        for client in &clients {
            ensure!(
                has_route(client, "default")? && !has_heard_nodes(client)?,
                "{}",
                client.name()
            );
        }
        ensure!(cluster.running().all(|node| !node.log().contains(STARTED)));
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn nodes_give_way_to_radvd_and_take_over_when_it_stops() -> Result<()> {
    on_dual_stack(|cluster| {
        advertise(cluster)?;
        wait_logged(cluster, STARTED, 1)?;
        let early = client_with_route(cluster, "early", ipv6::NETWORK)?;
        ensure!(has_heard_nodes(&early)? && !has_route(&early, "default")?);

        let radvd = Radvd::start(cluster.node(0).host(), MANAGED)?;
        wait_logged(cluster, STOPPED, 1)?;
        let late = client_with_route(cluster, "late", "default")?;
        ensure!(has_route(&early, "default")? && !has_heard_nodes(&late)?);

        radvd.stop()?;
        wait_logged(cluster, STARTED, 2)?;
        client_with_route(cluster, "last", ipv6::NETWORK).map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn nodes_advertise_beside_a_sender_that_is_no_router() -> Result<()> {
    on_dual_stack(|cluster| {
        let sender = cluster.lab().host("thread", Some([10, 77, 0, 2].into()))?;
        let _radvd = Radvd::start(&sender, "AdvDefaultLifetime 0; route fd11::/64 {};")?;
        advertise(cluster)?;
        wait_logged(cluster, STARTED, 1)?;
        client_with_route(cluster, "m1", ipv6::NETWORK)?;
        wait_findings(cluster, &[])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_node_does_not_cancel_a_router_on_its_host_that_it_has_not_heard() -> Result<()> {
    on_dual_stack(|cluster| {
        let client = cluster.lab().host("m1", None)?;
        ipv6::wait_link_local(&client, "eth0")?;
        // With this list, radvd answers nobody else, and sends to no group.
        let address = ip(&client, "-brief -6 address show dev eth0 scope link")?;
        let address = address
            .split([' ', '/'])
            .find(|word| word.starts_with("fe80"))
            .unwrap_or_default();
        let _radvd = Radvd::start(
            cluster.node(0).host(),
            &format!("{MANAGED} clients {{ {address}; }};"),
        )?;
        wait_until("a default route", TIMEOUT, || {
            Ok(has_route(&client, "default")?.then_some(()))
        })?;

        advertise(cluster)?;
        wait_logged(cluster, STARTED, 1)?;
        wait_until("an advertisement of the nodes", TIMEOUT, || {
            Ok(has_heard_nodes(&client)?.then_some(()))
        })?;
        ensure!(has_route(&client, "default")?);
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_doctor_judges_the_flags_and_an_ipv4_subnet_advertises_no_prefix() -> Result<()> {
    on_dual_stack(|cluster| {
        let subnet6 = ipv6::SUBNET.replace("true", "false");
        cluster.apply(&format!("{}---\n{subnet6}", content::SUBNET))?;
        wait_findings(
            cluster,
            &["no router advertises on the link of subnet6 `lab`"],
        )?;
        let client = cluster.lab().host("m1", None)?;
        wait_until("an answer", TIMEOUT, || {
            Ok(has_heard_nodes(&client)?.then_some(()))
        })?;
        ensure!(!has_route(&client, ipv6::NETWORK)?);

        cluster.apply(&content::SUBNET.replace("true", "false"))?;
        let router = cluster.lab().host("router", Some([10, 77, 0, 2].into()))?;
        for (settings, expected) in [
            (
                "prefix 2001:db8:77::/64 {};",
                &["without the flag M", "with the flag A"][..],
            ),
            (
                "AdvManagedFlag on;",
                &["does not advertise 2001:db8:77::/64 as on-link"],
            ),
            (MANAGED, &[]),
        ] {
            let _radvd = Radvd::start(&router, settings)?;
            wait_findings(cluster, expected)?;
        }
        Ok(())
    })
}
