//! Agents and nodes that change under each other: restarts of all nodes, a copied disk, and other versions.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::container::Container;
use muster_chaos::lab::{virtual_ip, wait_until};
use serde_json::Value;

use super::{JobSite, count, has, wait_for_line};
use crate::{TIMEOUT, curl};

#[test]
#[ignore = "needs the lab"]
fn an_agent_finds_the_cluster_at_the_virtual_ip_when_the_nodes_have_moved() -> Result<()> {
    JobSite::run(1, 1, |site, machines| {
        let (cluster, machine) = (&site.cluster, &machines[0]);
        cluster.apply("kind: workflow\nname: short\nsteps: [{task: gated}]\n")?;
        virtual_ip::set(cluster)?;
        machine.shell("systemctl restart muster-agent")?;
        let knows_it = format!(
            "grep -F {}: /var/lib/muster-agent/settings.json",
            virtual_ip::ADDRESS
        );
        wait_until("the agent to know the virtual IP", TIMEOUT, || {
            machine.shell(&knows_it).map(Some)
        })?;

        let node = cluster.node(0);
        let gone = format!(
            "table ip moved {{ chain in {{ type filter hook input priority 0; ip daddr {} tcp dport 8092 reject with tcp reset; }}; }}",
            node.address()
        );
        node.host().run("nft", &[&gone])?;
        machine.shell("systemctl restart muster-agent")?;
        wait_for_line(machine, "/root/runs", site.order("short m1")?)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_job_goes_on_while_all_nodes_restart() -> Result<()> {
    JobSite::run(3, 1, |site, machines| {
        let (cluster, machine) = (&site.cluster, &machines[0]);
        cluster.apply("kind: workflow\nname: long\nsteps: [{task: gated}, {task: gated}, {task: gated}, {task: gated}]\n")?;
        let process = || machine.shell("systemctl show --property MainPID muster-agent");
        let (agent, job) = (process()?, site.order("long m1")?);
        let wait_for_lines = |file, lines| {
            wait_until(file, TIMEOUT, || {
                Ok((count(machine, file, job) == lines).then_some(()))
            })
        };
        wait_for_line(machine, "/root/runs", job)?;
        for node in cluster.nodes() {
            let log = || node.cli(&["jobs", "logs", &job.to_string(), "-o", "table"]);
            wait_until("each node to have the live log", TIMEOUT, || {
                Ok((log()?.stdout == "waiting\n").then_some(()))
            })?;
        }
        // One after the other, as in an upgrade.
        for (done, node) in (1..).zip(cluster.nodes()) {
            node.stop(TIMEOUT)?;
            machine.shell("touch /root/go")?;
            wait_for_lines("/root/runs", done + 1)?;
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
        }
        cluster
            .nodes()
            .iter()
            .try_for_each(|it| it.kill().map(drop))?;
        machine.shell("touch /root/go")?;
        wait_for_lines("/root/ends", 4)?;
        cluster.nodes().iter().try_for_each(|it| it.start())?;
        site.wait_for(job, "done")?;
        ensure!(
            count(machine, "/root/runs", job) == 4 && process()? == agent,
            "a script ran twice, or the agent has ended"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_copy_of_a_disk_is_refused_and_disturbs_no_script() -> Result<()> {
    JobSite::run(1, 2, |site, machines| {
        const SETTINGS: &str = "/var/lib/muster-agent/settings.json";
        let settings = machines[0].file(SETTINGS);
        let job = site.order("gated m1")?;
        wait_for_line(&machines[0], "/root/runs", job)?;
        machines[1].shell(&format!(
            "echo '{settings}' >{SETTINGS}; systemctl restart muster-agent"
        ))?;
        wait_until("the alert", TIMEOUT, || {
            Ok(site
                .text("events list")?
                .contains("wrong_host")
                .then_some(()))
        })?;
        site.wait_for(job, "running")?;
        machines[0].shell("touch /root/go")?;
        site.wait_for(job, "done")?;
        let runs = |it: &Container| count(it, "/root/runs", job);
        ensure!(
            machines.iter().map(runs).eq([1, 0]),
            "the copy has run the script"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_command_for_one_machine_does_not_work_on_another() -> Result<()> {
    JobSite::run(1, 2, |site, machines| {
        let command = site.cluster.enrollment("m1")?;
        let refusal = machines[1]
            .shell(&command)
            .err()
            .context("m2 has become m1")?;
        has(&format!("{refusal:#}"), "is machine `m2`, not `m1`")?;
        machines[0].shell(&command)?;
        site.wait_for(site.order("hello m1 m2")?, "done done")
            .map(drop)
    })
}

/// The messages must not change: nodes accept older agents, and
/// ignore what newer ones add.
#[test]
#[ignore = "needs the lab"]
fn a_node_serves_the_agents_of_other_versions() -> Result<()> {
    JobSite::run(1, 0, |site, _| {
        const ID: &str = "000102030405060708090a0b0c0d0e0f";
        site.cluster
            .apply("kind: machine\nname: m1\nmacs: ['52:54:00:00:01:01']\n")?;
        site.cluster
            .apply("kind: workflow\nname: asking\nsteps: [{approve: Sure}, {task: hello}]\n")?;
        let (node, command) = (site.cluster.node(0), site.cluster.enrollment("m1")?);
        let value = |name| {
            command
                .split(' ')
                .find_map(|it| it.strip_prefix(name))
                .unwrap_or_default()
        };
        let login = format!("Authorization: Bearer {}:{ID}", value("MUSTER_MACHINE="));
        for more in ["", r#", "added_later": [1]"#] {
            let post = |path: &str, fields: String| -> Result<Value> {
                let (url, body) = (
                    format!("https://{}:8092/agent/v1/{path}", node.address()),
                    format!("{{{fields}{more}}}"),
                );
                Ok(serde_json::from_str(&curl(
                    node.host(),
                    &[
                        "--noproxy",
                        "*",
                        "-k",
                        "-0",
                        "--no-alpn",
                        "-H",
                        &login,
                        "-d",
                        &body,
                        &url,
                    ],
                )?)?)
            };
            let call = |running: &str| {
                post(
                    "call",
                    format!(
                        r#""boot": "{ID}", "process": "{ID}", "arch": "x86_64", "builds": ["00"], "running": {running}"#
                    ),
                )
            };
            post(
                "enroll",
                format!(r#""token": "{}""#, value("MUSTER_TOKEN=")),
            )?;
            let idle = call("null")?;
            ensure!(
                idle["program"]["url"].is_string()
                    && idle["program"]["sha256"].is_string()
                    && idle["nodes"][0].is_string(),
                "{idle}"
            );
            let job = site.order("asking m1")?;
            ensure!(
                call("null")?["program"].is_null(),
                "it is to replace itself during a job"
            );
            site.muster(&format!("jobs approve {job}"))?.ok()?;
            let script = call("null")?["script"].take();
            ensure!(
                script["text"] == "#!/bin/sh\necho 'm1'\n" && script["timeout_secs"] == 3600,
                "{script}"
            );
            let ticket = format!(
                r#""ticket": {{"job": {job}, "start": {}}}"#,
                script["ticket"]["start"]
            );
            let running = call(&format!(r#"{{{ticket}, "offset": 0, "log": "bTEK"}}"#))?;
            ensure!(
                running["logged"] == 3 && running["stop"] == false,
                "{running}"
            );
            // All scripts of a site make 250 calls a second, and this is the only one.
            ensure!(running["pause_millis"] == 4, "{running}");
            let ending = r#""done": true, "reboot": false, "again": false, "message": "as before", "log": "bTEK", "left_out": 0, "outputs": {}, "secrets": {}"#;
            post("ending", format!("{ticket}, {ending}"))?;
            has(&site.wait_for(job, "done")?.to_string(), "as before")?;
            has(&site.text(&format!("jobs logs {job}"))?, "m1\n")?;
        }
        Ok(())
    })
}
