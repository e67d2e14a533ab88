//! What the agent does with scripts, and with itself.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::container::Container;
use muster_chaos::lab::{payload, wait_until};
use serde_json::Value;

use super::{JobSite, has, wait_for_line};
use crate::TIMEOUT;

const TASKS: &str = r#"
kind: param
name: password
secure: true
---
kind: task
name: leak
script: |
  secret={{ params.password | shell }}
  printf %s "${secret%herons}"; sleep 0.3; echo herons
  echo "$secret" >/root/secret
---
kind: task
name: braces
script: |
  #!/bin/bash
  a=(x y); echo ${#a[@]}
  echo {% raw %}'{{.Names}}' ${#a}{% endraw %} ${#}
---
kind: task
name: daemon
script: (while echo alive; do sleep 0.1; echo . >>/root/daemon; done) &
---
kind: task
name: slow
timeout_secs: 1
script: sleep 600
---
kind: task
name: family
script: |
  setsid -f sh -c 'trap "sleep 2; echo tidy >/root/family; exit" TERM; echo {{ job.id }} >>/root/runs; sleep 601 & wait'
  setsid -f sh -c 'trap "" TERM; echo {{ job.id }} >>/root/ends; sleep 601'
  sleep 601
---
kind: task
name: proxied
script: echo "$https_proxy $no_proxy"
---
kind: task
name: clean
script: echo cleaning; rm /var/lib/muster-agent/filler
---
kind: task
name: fill
script: cat /dev/zero >/tmp/filler
---
kind: workflow
name: restart
steps: [{reboot: true}]
---
kind: task
name: loud
script: echo first; yes | head -c {{ params.bytes }}; echo last
---
kind: task
name: twice
reboots: true
keeps: [rounds]
script: |
  echo {{ job.repeats }} >"$MUSTER_STEP/outputs/rounds"
  [ {{ job.repeats }} = 1 ] || touch "$MUSTER_STEP/reboot" "$MUSTER_STEP/again"
"#;

#[test]
#[ignore = "needs the lab"]
fn scripts_run_as_they_are_documented() -> Result<()> {
    JobSite::run(1, 1, |site, machines| {
        site.cluster.apply(TASKS)?;
        let parts = [
            secrets_stay_out_of_sight,
            mistakes_are_named,
            ends_are_certain,
            logs_are_live,
            the_proxy_is_not_for_nodes,
            tokens_work_once,
            the_agent_replaces_itself,
        ];
        parts
            .into_iter()
            .try_for_each(|part| part(site, &machines[0]))?;
        logs_are_bounded(site, 20_000_000)?;
        site.muster("run twice m1 --wait")?.ok()?;
        let machine: Value = site.muster("machines get m1")?.json()?;
        ensure!(machine["params"]["rounds"] == "1", "{machine:#}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_cancel_reaches_all_descendants_and_leaves_them_time() -> Result<()> {
    JobSite::run(1, 1, |site, machines| {
        site.cluster.apply(TASKS)?;
        let machine = &machines[0];
        let job = site.order("family m1")?;
        wait_for_line(machine, "/root/runs", job)?;
        wait_for_line(machine, "/root/ends", job)?;
        site.muster(&format!("jobs cancel {job}"))?.ok()?;
        // The next script begins only when that one was stopped.
        ran(site, "hello m1")?;
        ensure!(
            machine.file("/root/family") == "tidy\n",
            "a child had no time"
        );
        let left = machine.shell("grep -l -a -x '60[1]' -z /proc/[0-9]*/cmdline || true")?;
        ensure!(left.trim().is_empty(), "{left}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_job_names_a_full_disk_and_a_refused_reboot() -> Result<()> {
    JobSite::run(1, 1, |site, machines| {
        site.cluster.apply(TASKS)?;
        let machine = &machines[0];
        machine.shell(
            "cd /var/lib; cp -a muster-agent /root; mount -t tmpfs -o size=64k tmpfs muster-agent
             cp /root/muster-agent/settings.json muster-agent; cat /dev/zero >muster-agent/filler || true
             mount -t tmpfs -o size=64k tmpfs /tmp
             printf '#!/bin/sh\\necho an inhibitor blocks it >&2; exit 1\\n' >/usr/local/sbin/reboot
             chmod +x /usr/local/sbin/reboot",
        )?;
        let job = ran(site, "fill m1 --tolerate 1")?;
        has(&job.to_string(), "the disk of /tmp is full")?;
        let job = ran(site, "clean m1")?;
        has(&site.text(&format!("jobs logs {}", job["id"]))?, "cleaning")?;
        let job = ran(site, "restart m1 --tolerate 1")?;
        has(
            &job.to_string(),
            "`reboot` has failed: an inhibitor blocks it",
        )
    })
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn a_gigabyte_of_output_is_cut() -> Result<()> {
        JobSite::run(1, 1, |site, _| {
            site.cluster
                .apply(TASKS)
                .and_then(|()| logs_are_bounded(site, 1_000_000_000))
        })
    }
}

/// Runs a job to its end or its pause, and returns it.
fn ran(site: &JobSite, line: &str) -> Result<Value> {
    let answer = site.muster(&format!("run {line} --wait"))?;
    serde_json::from_str(&answer.stdout).with_context(|| format!("{answer:?}"))
}

/// Users of other tools have found tokens and keys in their logs.
fn secrets_stay_out_of_sight(site: &JobSite, machine: &Container) -> Result<()> {
    has(
        &site.muster("run leak m1")?.stderr,
        "give the job the param password=VALUE",
    )?;
    let order = "leak m1 --param password=seven-green-herons";
    has(
        &site.text(&format!("run {order} --dry-run"))?,
        "secret='<secure>'",
    )?;
    let job = ran(site, order)?;
    ensure!(
        machine.file("/root/secret") == "seven-green-herons\n",
        "{job:#}"
    );
    let log = site.text(&format!("jobs logs {}", job["id"]))?;
    ensure!(log == "<secure>\n", "{log}");
    for text in [
        job.to_string(),
        site.text("audit list")?,
        site.text("events list")?,
        site.cluster.logs(),
    ] {
        ensure!(!text.contains("herons"), "{text}");
    }
    Ok(())
}

fn mistakes_are_named(site: &JobSite, _: &Container) -> Result<()> {
    let job = ran(site, "braces m1")?;
    has(
        &site.text(&format!("jobs logs {}", job["id"]))?,
        "2\n{{.Names}} 1 0\n",
    )?;
    let refused = site
        .cluster
        .apply("kind: task\nname: t\nscript: echo '{{.Names}}'\n")
        .err();
    has(
        &format!("{:#}", refused.context("the task was taken")?),
        "{% raw %}",
    )?;
    site.cluster.apply(
        "kind: workflow\nname: w\nsteps: [{approve: Sure, on: {rack: r2}}, {task: hello}]\n",
    )?;
    site.cluster.apply("kind: bootenv\nname: live\nkernel: gone\n---\nkind: workflow\nname: live\nsteps: [{boot: live}]\n")?;
    let refusal = site.muster("run live m1")?.stderr;
    ensure!(
        refusal.contains("m1: bootenv `live`: ") && refusal.contains("gone"),
        "{refusal}"
    );
    let warnings = site.muster("run w m1 --dry-run")?.ok()?.stderr;
    has(&warnings, "no machine has the labels for step 1")?;
    let refusal = site.muster("run w m1 --param colour=red")?.stderr;
    has(&refusal, "no step reads param `colour`")
}

/// A daemon that keeps the output of its script open must not hold up the step.
fn ends_are_certain(site: &JobSite, machine: &Container) -> Result<()> {
    ensure!(
        ran(site, "daemon m1")?["phase"] == "done",
        "a daemon holds up its step"
    );
    machine.shell("systemctl restart muster-agent")?;
    let before = machine.file("/root/daemon").len();
    wait_until("the daemon to go on", TIMEOUT, || {
        Ok((machine.file("/root/daemon").len() > before + 10).then_some(()))
    })?;

    let job = ran(site, "slow m1 --tolerate 1")?;
    ensure!(job["phase"] == "failed", "{job:#}");
    has(&job.to_string(), "timed out after 1 s")
}

fn logs_are_live(site: &JobSite, machine: &Container) -> Result<()> {
    let job = site.order("gated m1")?;
    wait_for_line(machine, "/root/runs", job)?;
    let log = || site.text(&format!("jobs logs {job} m1"));
    wait_until("the log", TIMEOUT, || {
        Ok((log()? == "waiting\n").then_some(()))
    })?;
    site.muster(&format!("jobs cancel {job}"))?.ok()?;
    // The next script begins only when that one was stopped.
    let next = ran(site, "hello m1")?;
    ensure!(
        site.text(&format!("jobs logs {} -f", next["id"]))? == "m1\n",
        "{next:#}"
    );
    has(&site.text(&format!("jobs get {job}"))?, "it was stopped")
}

fn the_proxy_is_not_for_nodes(site: &JobSite, _: &Container) -> Result<()> {
    let job = ran(
        site,
        "proxied m1 --param http-proxy=http://proxy.example.org:3128",
    )?;
    let node = site.cluster.node(0).address();
    has(
        &site.text(&format!("jobs logs {}", job["id"]))?,
        &format!("http://proxy.example.org:3128 localhost,127.0.0.1,::1,{node}\n"),
    )
}

fn logs_are_bounded(site: &JobSite, bytes: u64) -> Result<()> {
    let job = ran(site, &format!("loud m1 --param bytes={bytes}"))?;
    let log = site
        .muster(&format!("jobs logs {} -o table", job["id"]))?
        .ok()?;
    ensure!(
        log.stdout.len() == 4 << 20
            && log.stdout.starts_with("first\n")
            && log.stdout.ends_with("last\n"),
        "{job:#}"
    );
    has(
        &log.stderr,
        &format!("{} bytes are not kept", bytes + 11 - (4 << 20)),
    )
}

fn tokens_work_once(site: &JobSite, machine: &Container) -> Result<()> {
    site.muster("agent dismiss m1")?.ok()?;
    has(
        &site.muster("run hello m1")?.stderr,
        "muster machines enroll m1",
    )?;
    let command = site.cluster.enrollment("m1")?;
    machine.shell(&command)?;
    has(
        &format!(
            "{:#}",
            machine
                .shell(&command)
                .err()
                .context("the token has worked twice")?
        ),
        "was used already",
    )?;
    ensure!(
        ran(site, "hello m1")?["phase"] == "done",
        "the refused token has broken the agent"
    );
    Ok(())
}

fn the_agent_replaces_itself(site: &JobSite, machine: &Container) -> Result<()> {
    let (other, old) = (
        site.cluster.lab().dir().join("agent"),
        std::fs::read(payload::agent()?)?,
    );
    site.muster("agent upload /bin/true")?.ok()?;
    let said = || machine.shell("journalctl -u muster-agent");
    wait_until("a broken build to be refused", TIMEOUT, || {
        Ok(said()?
            .contains("does not work on this machine")
            .then_some(()))
    })?;
    std::fs::write(&other, [&old[..], b"another build"].concat())?;
    site.muster(&format!("agent upload {}", other.display()))?
        .ok()?;
    let is_new = "tail -c 13 /proc/$(systemctl show --property MainPID --value muster-agent)/exe";
    wait_until("the new agent", TIMEOUT, || {
        Ok((machine.shell(is_new)? == "another build").then_some(()))
    })?;
    ensure!(
        machine
            .shell("stat -c %s /usr/local/sbin/muster-agent.old")?
            .trim()
            == old.len().to_string(),
        "the old file is gone"
    );
    Ok(())
}
