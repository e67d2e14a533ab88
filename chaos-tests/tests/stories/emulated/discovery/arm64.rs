//! An arm64 machine comes to a site that has media only for x86_64. Once it has its own, it is discovered and runs a job.

mod long {
    use anyhow::{Context as _, Result, ensure};
    use muster_chaos::checks::proof::{self, Degree};
    use muster_chaos::lab::cluster::LabCluster;
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::{self, LabHost, content, machine_disk, payload, wait_until};
    use serde_json::Value;

    use crate::{BOOT, MAC, TIMEOUT, with_logs};

    const WORKFLOW: &str = "
kind: task
name: uname
script: uname -m >$MUSTER_STEP/message
---
kind: workflow
name: wipe
steps: [{boot: rescue}, {task: uname}, {task: erase}]
";

    struct Arm64DiscoverySite {
        cluster: LabCluster,
        operator: LabHost,
        /// The machine, for QEMU.
        arguments: Vec<String>,
    }

    impl Arm64DiscoverySite {
        fn muster(&self, line: &str) -> Result<()> {
            let words: Vec<_> = line.split(' ').collect();
            self.cluster.cli(&words)?.ok().map(drop)
        }

        fn shell(&self, script: &str) -> Result<String> {
            let mut shell = self.operator.command("sh");
            shell.current_dir(self.cluster.lab().dir());
            lab::run(shell.args(["-ec", script]))
        }

        fn start(&self) -> Result<Machine> {
            let arguments: Vec<_> = self.arguments.iter().map(String::as_str).collect();
            Machine::start(self.cluster.lab(), Firmware::Arm64, MAC, &arguments)
        }

        fn names_the_missing_medium(&self) -> Result<()> {
            self.shell("mkdir pc; cd pc; touch vmlinuz initrd.img muster-agent about.txt")?;
            let folder = self.cluster.lab().dir().join("pc");
            self.muster(&format!("media import {}", folder.display()))?;
            let machine = self.start()?;
            wait_until("the finding", BOOT, || {
                let findings = self.cluster.cli(&["doctor"])?.stdout;
                let names = |text| findings.contains(text);
                Ok((names(MAC) && names("media add discovery --arch arm64")).then_some(()))
            })
            .with_context(|| machine.tail())?;
            wait_until("the reason", TIMEOUT, || {
                let plan = self.cluster.cli(&["boot", "explain", MAC])?.stdout;
                Ok(plan
                    .contains("it is arm64, and there is no medium")
                    .then_some(()))
            })
        }

        fn discovers(&self) -> Result<Machine> {
            let agent = payload::arm64_agent()?.display().to_string();
            self.muster(&format!("media add discovery --arch arm64 --agent {agent}"))?;
            self.muster(&format!("media add rescue --arch arm64 --agent {agent}"))?;
            self.muster(&format!("agent upload {agent}"))?;
            // It is for the site's PCs, and must not silence this machine.
            self.muster("params set console ttyS0,115200n8")?;
            let mut machine = self.start()?;
            machine.wait_for("muster machines accept", 3 * BOOT)?;
            self.muster(&format!("machines accept {MAC} --name arm1"))?;
            machine.wait_for("it waits for an install", BOOT)?;
            let shown = self.cluster.cli(&["machines", "hardware", "arm1"])?;
            let hardware: Value = shown.json()?;
            println!("{hardware:#}");
            ensure!(
                hardware["arch"] == "arm64"
                    && hardware["processor"].is_string()
                    && hardware["cards"][0]["mac"] == MAC
                    && hardware["disks"][0]["serial"] == "S4EVNX0N",
                "{hardware:#}"
            );
            Ok(machine)
        }

        fn erases(&self, mut discovered: Machine) -> Result<()> {
            self.shell("ssh-keygen -q -t ed25519 -N '' -f key")?;
            let key = self.cluster.lab().dir().join("key.pub");
            self.muster(&format!(
                "params set ssh_authorized_keys -f {}",
                key.display()
            ))?;
            self.muster("params set console ttyAMA0 --machine arm1")?;
            self.muster("content install operations")?;
            self.muster("params set erase-method clear")?;
            self.cluster.apply(WORKFLOW)?;
            self.muster("run wipe arm1 --yes")?;
            discovered.wait_off(TIMEOUT)?;
            drop(discovered);

            let mut machine = self.start()?;
            machine.wait_for("MUSTER-REPORTED", 3 * BOOT)?;
            let job = wait_until("the end of the job", BOOT, || {
                let job: Value = self.cluster.cli(&["jobs", "get", "1"])?.json()?;
                Ok((job["phase"] != "running").then_some(job))
            })?;
            let log = self.cluster.cli(&["jobs", "logs", "1"])?.stdout;
            ensure!(
                job["phase"] == "done" && job["runs"][0]["results"][1]["message"] == "aarch64",
                "{job:#}\n{log}"
            );
            let up = machine.lines_with(&["MUSTER-RESCUE"]).concat();
            let mut words = up.split([' ', ',']);
            let root = words.find(|word| word.starts_with("root@"));
            let options = "-F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
            let said = self.shell(&format!(
                "timeout 200 ssh {options} {} 'apt-get check >/dev/null && lvs && hostname'",
                root.context("the rescue system has not said its address")?
            ))?;
            ensure!(said.trim() == "arm1-rescue", "{said}");
            machine.shut_down(BOOT)
        }
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_machine_is_discovered_and_erased() -> Result<()> {
        let cluster = LabCluster::found(3)?;
        let operator = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let mut arguments = machine_disk::empty(cluster.lab(), 64, "nvme,serial=S4EVNX0N")?;
        arguments.extend(["-m", "1024"].map(str::to_owned));
        cluster.apply(&format!("{}discovery: true\n", content::SUBNET))?;
        let site = Arm64DiscoverySite {
            cluster,
            operator,
            arguments,
        };
        let record = |os| proof::record(os, Firmware::Arm64, Degree::Started).map(drop);
        with_logs(&site.cluster, || {
            site.names_the_missing_medium()?;
            let machine = site.discovers()?;
            record("discovery")?;
            site.erases(machine)?;
            record("rescue")
        })
    }
}
