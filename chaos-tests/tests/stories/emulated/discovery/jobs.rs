//! A rule starts a workflow on a machine that nobody knows. The tasks of `operations` use their real tools.

mod long {
    use std::time::Duration;

    use anyhow::{Context, Result, bail, ensure};
    use muster_chaos::lab::bmcs::emulators::Emulator;
    use muster_chaos::lab::server::LabServer;
    use serde_json::Value;

    use super::super::{DEBIAN, DiscoverySite, Image, NAME, SMALL};
    use crate::{BOOT, MAC};

    const DELIVER: &str = "
kind: task
name: boot-id
script: echo $(hostname) $(cat /proc/sys/kernel/random/boot_id) >$MUSTER_STEP/message
---
kind: workflow
name: deliver
steps:
  - {workflow: erase-disks}
  - {workflow: reinstall}
  - {task: wait-for-cloud-init}
  - {task: boot-id}
  - {reboot: true}
  - {task: boot-id}
";

    /// How long the machine runs between two looks at its job.
    const LOOK: Duration = Duration::from_secs(3);

    impl DiscoverySite {
        /// Returns the messages of the steps.
        fn does(&self, workflow: &str, inside: &[String]) -> Result<Vec<String>> {
            let rule = format!(
                "kind: rule\nname: web\nmachine_name: 'web-{{serial}}'\nworkflow: {workflow}\noverwrite: true\n"
            );
            self.cluster.apply(&rule)?;
            let mut server = LabServer::new(
                self.cluster.lab(),
                MAC,
                [&self.arguments, inside].concat(),
                || vec!["on"],
            );
            for look in 0..DEBIAN.patience.div_duration_f32(LOOK) as u32 {
                server.run_for(LOOK)?;
                let Ok(job) = self.cluster.cli(&["jobs", "get", "1"])?.json::<Value>() else {
                    ensure!(
                        LOOK * look < BOOT,
                        "no job: {}\n{}",
                        self.cluster.cli(&["machines", "discovered"])?.stdout,
                        server.tail()
                    );
                    continue;
                };
                if job["phase"] != "running" {
                    let log = self
                        .cluster
                        .cli(&["jobs", "logs", "1", "-o", "table"])?
                        .stdout;
                    println!("{job:#}\n{log}");
                    ensure!(job["phase"] == "done", "{}", server.tail());
                    let results = job["runs"][0]["results"].as_array().context("no results")?;
                    return Ok(results
                        .iter()
                        .filter_map(|it| Some(it["message"].as_str()?.to_owned()))
                        .collect());
                }
            }
            bail!("the job has not ended: {}", server.tail())
        }

        /// Adds the rescue system and the tasks, and fills the start of the disk with data and a partition table.
        fn add_operations(&self, erase_method: &str) -> Result<()> {
            self.muster(&["media", "add", "rescue"])?;
            self.cluster.upload_agent()?;
            self.muster(&[
                "params",
                "set",
                "ssh_authorized_keys",
                "-f",
                &self
                    .cluster
                    .lab()
                    .dir()
                    .join("key.pub")
                    .display()
                    .to_string(),
            ])?;
            self.muster(&["content", "install", "operations"])?;
            self.muster(&["params", "set", "erase-method", erase_method])?;
            self.shell("yes old data | head -c 32M | dd of=$(ls disk[0-9]*) conv=notrunc; printf 'label: gpt\\n,\\n' | sfdisk disk[0-9]*").map(drop)
        }
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_used_machine_is_erased_installed_and_rebooted() -> Result<()> {
        DiscoverySite::run(DEBIAN, |site| {
            site.add_operations("clear")?;
            site.muster(&["media", "add", "image"])?;
            site.muster(&["params", "set", "install-agent", "true"])?;
            site.muster(&["params", "set", "reinstall-bootenv", "image"])?;
            site.cluster.apply(DELIVER)?;
            let said = site.does("deliver", &[])?;
            let [_, erased, _, _, before, _, after] = &said[..] else {
                bail!("{said:?}")
            };
            ensure!(
                erased == "clear; S4EVNX0N: signatures removed, read back",
                "{said:?}"
            );
            ensure!(
                before.starts_with(NAME) && after.starts_with(NAME) && before != after,
                "{said:?}"
            );
            Ok(())
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_machine_is_commissioned_and_purged() -> Result<()> {
        DiscoverySite::run(
            Image {
                memory_mebibytes: 1024,
                ..SMALL
            },
            |site| {
                site.add_operations("purge")?;
                site.muster(&["params", "set", "burn-in-minutes", "1"])?;
                site.cluster.apply(
                    "kind: workflow\nname: all\nsteps: [{workflow: commission}, {task: erase}]\n",
                )?;
                let emulator = Emulator::ipmi_sim(site.cluster.lab())?;
                let said = site.does("all", &emulator.inside)?;
                // Only the password that the machine has made lets Muster in.
                site.muster(&["machines", "power", "on", NAME, "--yes"])?;
                ensure!(emulator.done() == ["on"], "{:?}", emulator.done());
                ensure!(
                    said.len() == 5 && said[2].starts_with("no fault in 1 min"),
                    "{said:?}"
                );
                let left = site.shell("cat disk[0-9]* | tr -d '\\0' | wc -c")?;
                ensure!(left.trim() == "0", "the disk still has {left} bytes");
                Ok(())
            },
        )
    }
}
