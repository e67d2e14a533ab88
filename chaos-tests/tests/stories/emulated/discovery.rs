//! A machine that nobody knows is switched on. It says what it is, and one rule makes it a running server.

mod arm64;
mod grants;
mod jobs;

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::{self, Degree};
use muster_chaos::lab::bmcs::emulators::{self, Emulator};
use muster_chaos::lab::bmcs::{LabBmcs, Make, PASSWORD, USER};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::server::{self, LabServer};
use muster_chaos::lab::{self, LabHost, content, machine_disk, payload, wait_until};
use serde_json::Value;

use crate::power::{bmc_set, machines};
use crate::{BOOT, MAC, TIMEOUT, with_logs};

const NAME: &str = "web-7xk2q53";
const SERIAL: &str = "7XK2Q53";

/// What a machine is installed with.
#[derive(Clone, Copy)]
struct Image {
    bootenv: &'static str,
    disk_mebibytes: u64,
    memory_mebibytes: u64,
    /// What it writes to the serial port when it takes logins.
    ready: &'static str,
    /// How long it may take from the power until then.
    patience: Duration,
}

const SMALL: Image = Image {
    bootenv: "install",
    disk_mebibytes: 64,
    memory_mebibytes: 512,
    ready: "MUSTER-SSH",
    patience: BOOT.saturating_mul(3),
};

const DEBIAN: Image = Image {
    bootenv: "image",
    disk_mebibytes: 4096,
    memory_mebibytes: 1024,
    ready: "Datasource DataSourceNoCloud",
    patience: BOOT.saturating_mul(12),
};

/// Three nodes with the discovery system and a small image, an operator, and the empty disk of a machine.
struct DiscoverySite {
    cluster: LabCluster,
    operator: LabHost,
    image: Image,
    /// The machine, for QEMU.
    arguments: Vec<String>,
}

impl DiscoverySite {
    fn run(image: Image, story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        let cluster = LabCluster::found(3)?;
        let operator = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let mut arguments =
            machine_disk::empty(cluster.lab(), image.disk_mebibytes, "nvme,serial=S4EVNX0N")?;
        arguments.extend([
            "-m".to_owned(),
            image.memory_mebibytes.to_string(),
            "-smbios".to_owned(),
            format!("type=1,manufacturer=Contoso,product=R100,serial={SERIAL}"),
        ]);
        let site = Self {
            cluster,
            operator,
            image,
            arguments,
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
        let agent = payload::agent()?;
        ensure!(
            fs::metadata(&agent)?.len() <= 5_000_000,
            "the agent is too large"
        );
        site.muster(&[
            "media",
            "add",
            "discovery",
            "--agent",
            &agent.display().to_string(),
        ])?;
        site.muster(&["params", "set", "kernel-args", "no_timer_check"])?;
        site.muster(&["params", "set", "console", "ttyS0,115200n8"])?;
        with_logs(&site.cluster, || story(&site))
    }

    fn muster(&self, words: &[&str]) -> Result<()> {
        self.cluster.cli(words)?.ok().map(drop)
    }

    fn shell(&self, script: &str) -> Result<String> {
        let mut shell = self.operator.command("sh");
        lab::run(
            shell
                .current_dir(self.cluster.lab().dir())
                .args(["-ec", script]),
        )
    }

    fn rule(&self) -> String {
        format!(
            "kind: rule\nname: web\nmatch: {{vendor: contoso, model: 'R1*', switch: {}, port: {}}}\n\
             machine_name: 'web-{{serial}}'\nbootenv: {}\n",
            server::SWITCH,
            server::PORT,
            self.image.bootenv
        )
    }

    fn hardware(&self) -> Result<Value> {
        machines(&self.cluster, &format!("hardware {NAME}"))?.json()
    }

    /// Switches the machine on without Muster, which knows neither it nor its BMC.
    fn switch_on(&self, address: &str) -> Result<()> {
        if !address.starts_with("https://") {
            let login = format!("-I lanplus -C 3 -H {address} -U {USER} -P {PASSWORD}");
            return self
                .shell(&format!("ipmitool {login} chassis power on"))
                .map(drop);
        }
        let curl = format!("curl --noproxy '*' -fsSk -u {USER}:{PASSWORD}");
        let follow = |path: &str, link: &str| -> Result<String> {
            let found: Value =
                serde_json::from_str(&self.shell(&format!("{curl} {address}{path}"))?)?;
            Ok(found
                .pointer(link)
                .and_then(Value::as_str)
                .with_context(|| found.to_string())?
                .to_owned())
        };
        let system = follow("/redfish/v1/Systems", "/Members/0/@odata.id")?;
        let reset = follow(&system, "/Actions/#ComputerSystem.Reset/target")?;
        self.shell(&format!(
            r#"{curl} --json '{{"ResetType": "On"}}' {address}{reset}"#
        ))
        .map(drop)
    }

    fn is_reached(&self, server: &mut LabServer<'_>) -> Result<()> {
        server.wait_for(self.image.ready, self.image.patience)?;
        let machine: Value = machines(&self.cluster, &format!("get {NAME}"))?.json()?;
        ensure!(machine["install"]["phase"] == "installed", "{machine:#}");
        let leases: Vec<Value> = self.cluster.cli(&["leases", "list"])?.json()?;
        let own = leases.iter().filter(|it| it["mac"] == MAC);
        let lease = own
            .max_by_key(|it| it["expires_at"].as_str())
            .context("no lease")?;
        let options = "-F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
        let name = self.shell(&format!(
            "timeout 200 ssh {options} root@{} /bin/hostname",
            lease["address"]
        ))?;
        ensure!(name.trim() == NAME, "its name is {name}");
        Ok(())
    }

    /// The BMC at this address switches the unknown machine on. Muster gets one rule, and no other command.
    fn provisions<'a>(
        &'a self,
        address: &str,
        inside: &[String],
        done: impl Fn() -> Vec<&'static str> + 'a,
    ) -> Result<LabServer<'a>> {
        let mut server = LabServer::new(
            self.cluster.lab(),
            MAC,
            [&self.arguments, inside].concat(),
            done,
        );
        self.cluster.apply(&self.rule())?;
        self.switch_on(address)?;
        self.is_reached(&mut server)?;
        Ok(server)
    }

    fn provisions_by_redfish<'a>(&'a self, bmcs: &'a LabBmcs) -> Result<LabServer<'a>> {
        bmcs.get(0).serial = SERIAL.to_owned();
        self.provisions(&bmcs.url(0), &[], || bmcs.get(0).done.clone())
    }
}

#[test]
#[ignore = "needs the lab"]
fn one_rule_installs_an_unknown_machine() -> Result<()> {
    DiscoverySite::run(SMALL, |site| {
        let bmcs = LabBmcs::start(site.cluster.lab(), 1)?;
        site.provisions_by_redfish(&bmcs)?;
        let hardware = site.hardware()?;
        ensure!(
            hardware["model"] == "R100"
                && hardware["firmware"] == "bios"
                && hardware["cards"][0]["mac"] == MAC
                && hardware["cards"][0]["port"] == server::PORT,
            "{hardware:#}"
        );
        let found: Vec<Value> =
            machines(&site.cluster, "list --where hardware.disks.serial=S4EVNX0N")?.json()?;
        ensure!(found.len() == 1, "{hardware:#}");
        proof::record("discovery", Firmware::Bios, Degree::Started).map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_waiting_machine_shuts_down_by_the_button() -> Result<()> {
    DiscoverySite::run(SMALL, |site| {
        let mut machine = Machine::boot(site.cluster.lab(), Firmware::Bios, MAC)?;
        machine.wait_for("muster machines accept", 2 * BOOT)?;
        machine.shut_down(BOOT)
    })
}

mod long {
    use super::*;

    cases! {
        it_waits_under_uefi_while_a_node_dies: waits(Firmware::Uefi);
        it_waits_under_secure_boot_while_a_node_dies: waits(Firmware::SecureBoot);
    }

    /// Muster is told the BMC of the running machine, cycles it, and installs it again.
    fn installs_again(
        site: &DiscoverySite,
        server: &mut LabServer<'_>,
        address: &str,
    ) -> Result<()> {
        let cluster = &site.cluster;
        machines(
            cluster,
            &format!("{} --accept-certificate", bmc_set(NAME, address)),
        )?
        .ok()?;
        machines(
            cluster,
            &format!("install {NAME} --bootenv install --reinstall --power --yes"),
        )?
        .ok()?;
        server.wait_for_bmc(&["on", "off", "pxe", "on"], BOOT)?;
        site.is_reached(server)?;
        let power: Value = machines(cluster, &format!("power status {NAME}"))?.json()?;
        ensure!(power["order"]["booted"] == true, "{power}");
        Ok(())
    }

    #[test]
    #[ignore = "needs the lab"]
    fn through_ipmi_sim_whose_address_the_agent_finds() -> Result<()> {
        DiscoverySite::run(SMALL, |site| {
            let emulator = Emulator::ipmi_sim(site.cluster.lab())?;
            let mut server =
                site.provisions(&emulator.address, &emulator.inside, || emulator.done())?;
            let hardware = site.hardware()?;
            ensure!(
                hardware["bmc_address"] == emulator.address
                    && hardware["bmc_mac"] == emulators::MAC,
                "{hardware:#}"
            );
            installs_again(site, &mut server, &emulator.address)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn through_sushy() -> Result<()> {
        DiscoverySite::run(SMALL, |site| {
            let emulator = Emulator::sushy(site.cluster.lab())?;
            let mut server = site.provisions(&emulator.address, &[], || emulator.done())?;
            installs_again(site, &mut server, &emulator.address)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn through_redfish_with_quirks_and_never_again_by_a_rule() -> Result<()> {
        DiscoverySite::run(SMALL, |site| {
            let bmcs = LabBmcs::start(site.cluster.lab(), 1)?;
            let mut server = site.provisions_by_redfish(&bmcs)?;
            bmcs.get(0).make = Make::Dell;
            installs_again(site, &mut server, &bmcs.url(0))?;
            site.cluster
                .apply(&format!("{}overwrite: true\n", site.rule()))?;
            machines(&site.cluster, &format!("delete {NAME} --yes"))?.ok()?;
            bmcs.get(0).done.push("reset");
            server.wait_for("muster machines accept", BOOT)?;
            let found: Vec<Value> = machines(&site.cluster, "discovered")?.json()?;
            let why = found.first().and_then(|it| it["why"].as_str());
            ensure!(
                why.is_some_and(|it| it.contains("this site has known it")),
                "{found:#?}"
            );
            Ok(())
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn one_rule_installs_the_debian_image() -> Result<()> {
        DiscoverySite::run(DEBIAN, |site| {
            let key = site.cluster.lab().dir().join("key.pub");
            site.muster(&["media", "add", "image"])?;
            site.muster(&[
                "params",
                "set",
                "ssh_authorized_keys",
                "-f",
                &key.display().to_string(),
            ])?;
            site.provisions_by_redfish(&LabBmcs::start(site.cluster.lab(), 1)?)
                .map(drop)
        })
    }

    /// Without a rule it waits for a person, and needs no BMC to begin its install.
    fn waits(firmware: Firmware) -> Result<()> {
        DiscoverySite::run(SMALL, |site| {
            let cluster = &site.cluster;
            if firmware == Firmware::SecureBoot {
                site.muster(&["params", "set", "secure-boot", "true"])?;
            }
            let arguments = Vec::from_iter(site.arguments.iter().map(String::as_str));
            let mut machine = Machine::start(cluster.lab(), firmware, MAC, &arguments)?;
            machine.wait_for("muster machines accept", 2 * BOOT)?;
            cluster.node(0).kill()?;
            cluster.wait_leader(TIMEOUT)?;
            machines(cluster, &format!("accept {SERIAL} --name {NAME}"))?.ok()?;
            machine.wait_for("it waits for an install", BOOT)?;
            let hardware = wait_until("its hardware", TIMEOUT, || site.hardware().map(Some))?;
            ensure!(
                hardware["firmware"] == "uefi"
                    && hardware["secure_boot"] == (firmware == Firmware::SecureBoot),
                "{hardware:#}"
            );
            machines(cluster, &format!("install {NAME} --bootenv install"))?.ok()?;
            machine.wait_for("it boots install", BOOT)?;
            machine.wait_off(BOOT)?;
            proof::record("discovery", firmware, Degree::Started).map(drop)
        })
    }
}
