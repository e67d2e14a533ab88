//! A factory-new server with the simulated BMC of its vendor. It says to the nodes what the discovery system and the
//! installer of images say.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_bmc_simulated::Simulated;
use muster_bmc_simulated::https::SharedSimulation;
use muster_bmc_simulated::profiles::{Delivery, Profile};
use muster_bmc_simulated::server::Boot;
use muster_chaos::clients::dhcp::LabDhcpClient;
use muster_chaos::clients::ethernet::mac_text;
use muster_chaos::clients::fleet::progress::Os;
use muster_chaos::clients::tls::TlsTarget;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::machine_calls::{ANSWER, Caller, exchange, random_id, value};
use crate::routed_network::RoutedNetwork;

const POST: Duration = Duration::from_secs(3);

/// How often a server looks at its power, and the pause after an error.
const LOOK: Duration = Duration::from_millis(250);

pub struct FactoryNewServer {
    pub name: String,
    pub profile: Profile,
    pub delivery: Delivery,
    pub bmc: SharedSimulation,
}

impl FactoryNewServer {
    pub fn new(number: u8, profile: Profile) -> Self {
        let delivery = profile.delivery(number);
        let mut bmc = profile.factory_new(&delivery);
        bmc.server().quick = Some(POST);
        // Without a sign of its POST, a change of BIOS settings takes five minutes. The tests of vendors cover that.
        if bmc.server().progress.is_none() || profile == Profile::Supermicro {
            let states = ["MemoryInitializationStarted", "OSRunning"];
            bmc.server().progress =
                Some(states.map(|state| json!({"BootProgress": {"LastState": state}})));
        }
        Self {
            name: format!("r7-{number:02}"),
            profile,
            delivery,
            bmc: Arc::new(Mutex::new(bmc)),
        }
    }

    pub fn bmc(&self) -> MutexGuard<'_, Simulated> {
        let mut bmc = self.bmc.lock().unwrap_or_else(PoisonError::into_inner);
        bmc.pass_time();
        bmc
    }

    /// The BMC as a DHCP client. An iLO's identifier is its MAC and an instance number.
    pub fn bmc_client(&self) -> LabDhcpClient {
        let mac = self.delivery.bmc_mac;
        let mut client = match self.profile {
            Profile::Ilo5 | Profile::OldIlo5 | Profile::Ilo6 => {
                LabDhcpClient::new(mac).with_id(&[&[0], &mac[..], &[0, 0, 0]].concat())
            }
            Profile::OpenBmc | Profile::Gb200 => {
                LabDhcpClient::new(mac).with_id(&[&[1], &mac[..]].concat())
            }
            _ => LabDhcpClient::new(mac),
        };
        client.options.extend(
            self.delivery
                .bmc_name
                .clone()
                .map(dhcproto::v4::DhcpOption::Hostname),
        );
        client
    }

    pub fn count(&self, step: &str) -> usize {
        self.bmc().done.iter().filter(|done| *done == step).count()
    }

    pub async fn live(self: Arc<Self>, network: Arc<RoutedNetwork>) {
        let mut finished = None;
        loop {
            sleep(LOOK).await;
            let start = self.network_start();
            if start.is_none() || start == finished {
                continue;
            }
            let Ok(Some(os)) = network.boot(self.delivery.mac).await else {
                continue;
            };
            tokio::select! {
                biased;
                () = self.power_changes(start) => {}
                is_installed = self.run(&network, &os) => finished = start.filter(|_| is_installed),
            }
        }
    }

    /// The number of the present start, if its POST has ended with a boot from the network.
    fn network_start(&self) -> Option<usize> {
        let mut bmc = self.bmc();
        let start = bmc.with_server(|server, bmc| {
            let is_booting =
                server.has_finished_post(bmc) && server.boots.last() == Some(&Boot::Network);
            is_booting.then_some(server.boots.len())
        });
        start.flatten()
    }

    async fn power_changes(&self, start: Option<usize>) {
        while self.network_start() == start {
            sleep(LOOK).await;
        }
    }

    /// Runs an OS until it restarts the machine. Says whether it was an installer.
    async fn run(&self, network: &RoutedNetwork, os: &Os) -> bool {
        let (is_installer, secret) = (value(&os.args, "muster.nodes=").is_err(), random_id());
        for turn in 0.. {
            let ended = match is_installer {
                true => self.install(os, turn).await,
                false => {
                    self.report(&network.nodes[turn % network.nodes.len()], os, &secret)
                        .await
                }
            };
            if ended.is_ok() {
                break;
            }
            sleep(LOOK).await;
        }
        is_installer
    }

    /// Reports the hardware to one node, until that asks for a restart.
    async fn report(&self, node: &TlsTarget, os: &Os, secret: &str) -> Result<()> {
        let caller = Caller {
            address: os.address,
            bearer: None,
        };
        let node = TlsTarget {
            from: os.address,
            ..node.clone()
        };
        let token = value(&os.args, "muster.token=").unwrap_or_default();
        let report = json!({"mac": mac_text(self.delivery.mac), "secret": secret, "token": token, "hardware": self.hardware()});
        let request = caller.request("POST /agent/v1/report", &report.to_string());
        loop {
            let mut stream = timeout(ANSWER, node.connect()).await??;
            let (status, body) = exchange(&mut stream, &request).await?;
            ensure!(status == 200, "{status}: {body}");
            let reply: Value = serde_json::from_str(&body)?;
            if reply["restart"] == true {
                return Ok(());
            }
            sleep(Duration::from_secs(
                reply["again_secs"].as_u64().context("no pause")?,
            ))
            .await;
        }
    }

    /// The OS sees the volumes of RAID controllers, and not their drives.
    fn hardware(&self) -> Value {
        let mut bmc = self.bmc();
        let raid_controllers = &bmc.server().raid_controllers;
        let mut disks = Vec::from_iter(raid_controllers.is_empty().then(|| (480, String::new())));
        for raid_controller in raid_controllers {
            for volume in &raid_controller.volumes {
                let raw: u64 = volume
                    .drives
                    .iter()
                    .map(|drive| raid_controller.drives[*drive].0)
                    .sum();
                disks.push((raw / 2, volume.wwn.clone()));
            }
        }
        let (serial, mac) = (&self.delivery.serial, mac_text(self.delivery.mac));
        let disks = disks.iter().zip(["sda", "sdb"]).map(|((size_gb, wwn), name)| {
            json!({"name": name, "size_mb": size_gb * 1000, "serial": format!("{serial}-{name}"), "wwn": wwn, "blank": true})
        });
        json!({
            "vendor": "Contoso", "model": "R100", "serial": serial, "arch": "x86_64", "firmware": "bios",
            "memory_gb": 512, "disks": Vec::from_iter(disks), "cards": [{"name": "eth0", "mac": mac}],
        })
    }

    async fn install(&self, os: &Os, turn: usize) -> Result<()> {
        let urls = Vec::from_iter(value(&os.args, "muster.urls=")?.split(','));
        let caller = Caller {
            address: os.address,
            bearer: Some(value(&os.args, "muster.token=")?.to_owned()),
        };
        self.bmc().with_server(|server, _| {
            server.is_blank = false;
            let volumes = server
                .raid_controllers
                .iter_mut()
                .flat_map(|raid_controller| &mut raid_controller.volumes);
            volumes.for_each(|volume| volume.has_data = true);
        });
        caller
            .report(format!("{}/report?status=done", urls[turn % urls.len()]))
            .await
    }
}
