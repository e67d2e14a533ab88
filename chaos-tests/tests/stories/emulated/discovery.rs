//! A machine that nobody knows is switched on. It says what it is, and one rule makes it a running server.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::{self, Arch, Degree};
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::controllers::Controllers;
use muster_chaos::lab::controllers::emulators::Emulator;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{self, Host, Lab, content, machine_disk, payload, wait_until};
use serde_json::Value;

use crate::power::{bmc_set, machines};
use crate::{BOOT, MAC, TIMEOUT, with_logs};

const NAME: &str = "web-7xk2q53";
const SMBIOS: &str = "type=1,manufacturer=Contoso,product=R100,serial=7XK2Q53";
const RULE: &str = "kind: rule\nname: web\nmatch: {vendor: 'contoso', model: 'R1*'}\nmachine_name: 'web-{serial}'\nbootenv: install\n";

/// Three nodes with the discovery system and an image, an operator, and the empty disk of a machine.
struct Site {
    cluster: Cluster,
    operator: Host,
    disk: Vec<String>,
}

impl Site {
    fn run(story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        let cluster = Cluster::found(3)?;
        let operator = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let disk = machine_disk::empty(cluster.lab(), 64, "nvme,serial=S4EVNX0N")?;
        let site = Self {
            cluster,
            operator,
            disk,
        };
        site.shell("ssh-keygen -q -t ed25519 -N '' -f key")?;
        let key = fs::read_to_string(site.cluster.lab().dir().join("key.pub"))?;
        let files = [
            ("etc/hostname", "{{ machine.name }}\n"),
            ("etc/authorized_keys", &key),
        ];
        content::installer(&site.cluster, &payload::small_image()?, &files)?;
        site.cluster
            .apply(&format!("{}discovery: true\n", content::SUBNET))?;
        let agent = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../target/bin/muster-agent");
        ensure!(
            fs::metadata(&agent).context("run `make agent`")?.len() <= 5_000_000,
            "the agent is too large"
        );
        site.cluster
            .cli(&[
                "media",
                "add",
                "discovery",
                "--agent",
                &agent.display().to_string(),
            ])?
            .ok()?;
        site.cluster
            .cli(&["params", "set", "console", "ttyS0,115200n8"])?
            .ok()?;
        with_logs(&site.cluster, || story(&site))
    }

    fn shell(&self, script: &str) -> Result<String> {
        lab::run(
            self.operator
                .command("sh")
                .current_dir(self.cluster.lab().dir())
                .args(["-ec", script]),
        )
    }

    /// Switches the machine on. When it restarts by itself, QEMU ends, and the story starts it again.
    fn start(&self, firmware: Firmware) -> Result<Machine> {
        let arguments = Vec::from_iter(
            self.disk
                .iter()
                .map(String::as_str)
                .chain(["-smbios", SMBIOS]),
        );
        Machine::start(self.cluster.lab(), firmware, MAC, &arguments)
    }

    /// Lets the machine run until it has said this, and has restarted.
    fn runs_until(&self, words: &str) -> Result<()> {
        let mut machine = self.start(Firmware::Bios)?;
        println!("{words} after {:?}", machine.wait_for(words, BOOT)?);
        machine.wait_off(BOOT).map(drop)
    }

    fn is_installed_and_reached(&self) -> Result<()> {
        self.runs_until("MUSTER-REPORTED")?;
        let mut machine = self.start(Firmware::Bios)?;
        machine.wait_for("MUSTER-SSH", BOOT)?;
        let leases: Vec<Value> = self.cluster.cli(&["leases", "list"])?.json()?;
        let lease = leases
            .iter()
            .find(|it| it["mac"] == MAC)
            .context("no lease")?;
        let options = "-F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
        let name = self.shell(&format!(
            "timeout 200 ssh {options} root@{} /bin/hostname",
            lease["address"]
        ));
        ensure!(
            name.with_context(|| machine.tail())?.trim() == NAME,
            "it has another name"
        );
        Ok(())
    }

    /// The controller is named, and the machine is installed again with no hand on it.
    fn is_installed_through(
        &self,
        address: &str,
        done: impl Fn() -> Vec<&'static str>,
    ) -> Result<()> {
        machines(
            &self.cluster,
            &format!("{} --accept-certificate", bmc_set(NAME, address)),
        )?
        .ok()?;
        machines(
            &self.cluster,
            &format!("install {NAME} --bootenv install --power"),
        )?
        .ok()?;
        ensure!(done() == ["pxe", "on"], "{:?}", done());
        self.is_installed_and_reached()?;
        let power: Value = machines(&self.cluster, &format!("power status {NAME}"))?.json()?;
        ensure!(power["order"]["booted"] == true, "{power}");
        Ok(())
    }

    fn is_provisioned_by_one_rule(&self) -> Result<()> {
        self.cluster.apply(RULE)?;
        self.runs_until("MUSTER-RESTART")?;
        self.is_installed_and_reached()
    }
}

#[test]
fn one_rule_installs_an_unknown_machine() -> Result<()> {
    Site::run(|site| {
        site.is_provisioned_by_one_rule()?;
        let hardware: Value = machines(&site.cluster, &format!("hardware {NAME}"))?.json()?;
        ensure!(
            hardware["model"] == "R100"
                && hardware["firmware"] == "bios"
                && hardware["cards"][0]["mac"] == MAC,
            "{hardware:#}"
        );
        let found: Vec<Value> =
            machines(&site.cluster, "list --where hardware.disks.serial=S4EVNX0N")?.json()?;
        ensure!(found.len() == 1, "{hardware:#}");
        proof::record(
            "discovery",
            Arch::X86_64,
            proof::Firmware::Bios,
            Degree::Started,
        )
    })
}

mod long {
    use super::*;

    cases! {
        ipmi_sim_installs_it_again: again_through(Emulator::ipmi_sim);
        sushy_installs_it_again: again_through(Emulator::sushy);
        it_waits_under_uefi_while_a_node_dies: waits(Firmware::Uefi, proof::Firmware::Uefi);
        it_waits_under_secure_boot_while_a_node_dies: waits(Firmware::SecureBoot, proof::Firmware::SecureBoot);
    }

    fn again_through(start: fn(&Lab) -> Result<Emulator>) -> Result<()> {
        Site::run(|site| {
            let emulator = start(site.cluster.lab())?;
            site.is_provisioned_by_one_rule()?;
            site.is_installed_through(&emulator.address, || emulator.done())
        })
    }

    #[test]
    fn redfish_installs_it_again_and_no_rule_does() -> Result<()> {
        Site::run(|site| {
            let controllers = Controllers::start(site.cluster.lab(), 1)?;
            site.is_provisioned_by_one_rule()?;
            site.is_installed_through(&controllers.url(0), || controllers.get(0).done.clone())?;
            site.cluster.apply(&format!("{RULE}overwrite: true\n"))?;
            machines(&site.cluster, &format!("delete {NAME} --yes"))?.ok()?;
            site.start(Firmware::Bios)?
                .wait_for("muster machines accept", BOOT)?;
            let found: Vec<Value> = machines(&site.cluster, "discovered")?.json()?;
            let why = found.first().and_then(|it| it["why"].as_str());
            ensure!(
                why.is_some_and(|it| it.contains("this site has known it")),
                "{found:#?}"
            );
            Ok(())
        })
    }

    /// Without a rule it waits for a person, and needs no controller to begin its install.
    fn waits(firmware: Firmware, proved: proof::Firmware) -> Result<()> {
        Site::run(|site| {
            let cluster = &site.cluster;
            if firmware == Firmware::SecureBoot {
                cluster
                    .cli(&["params", "set", "secure-boot", "true"])?
                    .ok()?;
            }
            let mut machine = site.start(firmware)?;
            machine.wait_for("muster machines accept", 2 * BOOT)?;
            cluster.node(0).kill()?;
            cluster.wait_leader(TIMEOUT)?;
            machines(cluster, &format!("accept 7XK2Q53 --name {NAME}"))?.ok()?;
            machine.wait_for("it waits for an install", BOOT)?;
            let hardware = wait_until("its hardware", TIMEOUT, || {
                machines(cluster, &format!("hardware {NAME}"))?
                    .json::<Value>()
                    .map(Some)
            })?;
            ensure!(
                hardware["firmware"] == "uefi"
                    && hardware["secure_boot"] == (firmware == Firmware::SecureBoot),
                "{hardware:#}"
            );
            machines(cluster, &format!("install {NAME} --bootenv install"))?.ok()?;
            machine.wait_for("it boots install", BOOT)?;
            machine.wait_off(BOOT)?;
            proof::record("discovery", Arch::X86_64, proved, Degree::Started)
        })
    }
}
