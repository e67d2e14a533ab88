//! Jobs on several machines: reboots, limits, failures, and a split of the cluster.

use anyhow::{Result, ensure};
use muster_chaos::faults::network;

use super::{JobSite, count, has, wait_for_line};
use crate::TIMEOUT;

const UPDATE: &str = r#"
kind: task
name: invite
script: |
  echo "token of {{ machine.name }}" >"$MUSTER_STEP/secrets/token"
  cat "$MUSTER_STEP/secrets/token"
---
kind: task
name: join
script: |
  echo {{ outputs.token | shell }} | tee /root/token
  touch /run/before-reboot
---
kind: task
name: check
script: test ! -e /run/before-reboot && test ! -e /root/broken
---
kind: workflow
name: update
steps: [{task: invite, one: true}, {task: join}, {reboot: true}, {task: check}]
"#;

#[test]
#[ignore = "needs the lab"]
fn machines_reboot_one_at_a_time_and_a_failure_holds_up_the_rest() -> Result<()> {
    JobSite::run(1, 2, |site, machines| {
        site.cluster.apply(UPDATE)?;
        machines[0].shell("touch /root/broken")?;
        let failed = site.muster("run update -l rack=r1 --wait")?;
        ensure!(failed.code == 1, "{failed:?}");
        has(&failed.stderr, "`check` failed on m1: exit code 1")?;
        site.wait_for(1, "failed queued")?;
        has(&site.muster("run hello m2")?.stderr, "it is in job 1")?;
        ensure!(machines[1].file("/root/token").is_empty(), "m2 has begun");
        machines[0].shell("rm /root/broken")?;
        site.muster("jobs retry 1")?.ok()?;
        site.muster("jobs wait 1")?.ok()?;
        ensure!(
            machines[1].file("/root/token") == "token of m1\n",
            "m2 lacks the secret output of m1"
        );
        let logs = site.text("jobs logs 1")?;
        ensure!(
            logs == "m1: <secure>\nm1: <secure>\nm2: <secure>\n",
            "{logs}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn during_a_split_no_more_machines_are_busy_than_the_limit() -> Result<()> {
    JobSite::run(3, 2, |site, machines| {
        let (cluster, job) = (&site.cluster, site.order("gated m1 m2 --at-once 1")?);
        wait_for_line(&machines[0], "/root/runs", job)?;
        // The leader is alone with m1, and the two others with m2.
        cluster.transfer(2)?;
        let [first, second, alone] = [0, 1, 2].map(|it| cluster.node(it).host());
        let pairs = [
            (alone, first),
            (alone, second),
            (alone, machines[1].host()),
            (first, machines[0].host()),
            (second, machines[0].host()),
        ];
        let split = pairs
            .into_iter()
            .map(|(a, b)| network::cut_between(a, b))
            .collect::<Result<Vec<_>>>()?;
        machines[0].shell("touch /root/go")?;
        wait_for_line(&machines[0], "/root/ends", job)?;
        let has_leader = || {
            Ok(cluster
                .node(0)
                .quick_status()?
                .leader_name()
                .filter(|it| *it != cluster.node(2).name())
                .map(drop))
        };
        muster_chaos::lab::wait_until("another leader", TIMEOUT, has_leader)?;
        site.wait_for(job, "running queued")?;
        ensure!(count(&machines[1], "/root/runs", job) == 0, "m2 has begun");
        drop(split);
        machines[1].shell("touch /root/go")?;
        site.wait_for(job, "done done")?;
        ensure!(
            machines.iter().all(|it| count(it, "/root/runs", job) == 1),
            "a script ran twice"
        );
        Ok(())
    })
}
