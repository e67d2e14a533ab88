//! A rack of several vendors, cabled and off, with its delivery note.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use muster_bmc_simulated::https;
use muster_bmc_simulated::profiles::Profile;
use muster_chaos::clients::ethernet::mac_text;
use muster_chaos::lab::cluster::LabCluster;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::GUIDE;
use super::server::FactoryNewServer;
use crate::routed_network::RoutedNetwork;
use crate::with_logs;

pub struct Rack<'a> {
    pub cluster: &'a LabCluster,
    pub servers: Vec<Arc<FactoryNewServer>>,
}

/// Runs a story with a server of each of these models. Their profiles are applied, and their BMCs have leases.
pub fn with_rack(
    nodes: u8,
    models: &[Profile],
    story: impl FnOnce(&Rack) -> Result<()>,
) -> Result<()> {
    let cluster = LabCluster::found(nodes)?;
    let servers = models
        .iter()
        .zip(1..)
        .map(|(model, number)| Arc::new(FactoryNewServer::new(number, *model)));
    let rack = Rack {
        cluster: &cluster,
        servers: servers.collect(),
    };
    let told = with_logs(&cluster, || {
        let network = RoutedNetwork::new(&cluster)?;
        cluster.apply(
            GUIDE
                .block("yaml\nkind: profile")?
                .trim_start_matches("yaml"),
        )?;
        let mut bmcs = BTreeMap::new();
        for server in &rack.servers {
            let address = network.relay.bind(&server.bmc_client())?.address();
            bmcs.insert(IpAddr::from(address), Arc::clone(&server.bmc));
            if let Some(profile) = own_profile(server) {
                cluster.apply(&profile.to_string())?;
            }
        }
        network.play(|runtime| {
            let listening = runtime.spawn(TcpListener::bind((Ipv4Addr::UNSPECIFIED, 443)));
            let at = move |address: SocketAddr| bmcs.get(&address.ip()).cloned();
            runtime.spawn(https::serve(
                runtime.block_on(listening)??,
                https::acceptor().0,
                at,
            ));
            for server in &rack.servers {
                runtime.spawn(Arc::clone(server).live(Arc::clone(&network)));
            }
            story(&rack)
        })
    });
    told.with_context(|| rack.steps())
}

fn is_dell(server: &FactoryNewServer) -> bool {
    matches!(
        server.profile,
        Profile::Idrac9 | Profile::OldIdrac9 | Profile::Idrac10
    )
}

fn profile_name(server: &FactoryNewServer) -> String {
    match is_dell(server) {
        true => "r650".to_owned(),
        false => format!("{:?}", server.profile).to_lowercase(),
    }
}

/// How many volumes the profile of a server has.
pub fn volume_count(server: &FactoryNewServer) -> usize {
    let mut bmc = server.bmc();
    let drives = bmc
        .server()
        .raid_controllers
        .iter()
        .map(|raid_controller| raid_controller.drives.len());
    drives.sum::<usize>().div_ceil(4)
}

/// None for a Dell, whose profile is in the guide.
fn own_profile(server: &FactoryNewServer) -> Option<Value> {
    let volumes = [
        json!({"name": "os", "level": 1, "drives": 2}),
        json!({"name": "data", "level": 10, "drives": 4}),
    ];
    let mut params = json!({"install-disk": {"size": "480GB"}});
    if let Some((name, enabled)) = server.delivery.pxe {
        params["bios-settings"] = json!({name: enabled});
        params["raid-volumes"] = json!(volumes[..volume_count(server)]);
    }
    (!is_dell(server))
        .then(|| json!({"kind": "profile", "name": profile_name(server), "params": params}))
}

impl Rack<'_> {
    /// Writes the sheet with the columns of the guide. A row has the MAC of its BMC only if its lease does not tell.
    pub fn write_sheet(&self) -> Result<String> {
        let mut lines = vec![GUIDE.line("Hostname,")?.to_owned()];
        for server in &self.servers {
            let delivery = &server.delivery;
            let is_named = delivery
                .bmc_name
                .as_ref()
                .is_some_and(|name| name.ends_with(&delivery.serial));
            let mac = if is_named {
                String::new()
            } else {
                mac_text(delivery.bmc_mac)
            };
            let profile = profile_name(server);
            lines.push(
                [
                    &server.name,
                    &delivery.serial,
                    &mac,
                    delivery.user,
                    &delivery.password,
                    "r7",
                    &profile,
                ]
                .join(","),
            );
        }
        let file = self.cluster.lab().dir().join("delivery.csv");
        std::fs::write(&file, lines.join("\n"))?;
        Ok(file.display().to_string())
    }

    /// Each BMC has a password of its own, Muster has that, and nothing was locked or lost.
    pub fn check_unharmed(&self) -> Result<()> {
        let mut passwords = BTreeSet::new();
        for server in &self.servers {
            let name = &server.name;
            let kept: Value = self
                .cluster
                .cli(&["machines", "bmc", "password", name])?
                .json()?;
            let mut bmc = server.bmc();
            let real = bmc.account.password.clone();
            ensure!(
                kept["passwords"][0]["password"] == real,
                "{name} has {real}, and not {kept}"
            );
            ensure!(
                real != server.delivery.password && passwords.insert(real),
                "{name} has no password of its own"
            );
            ensure!(
                bmc.server().harm.is_empty(),
                "{name}: {:?}",
                bmc.server().harm
            );
        }
        Ok(())
    }

    pub fn check_installed(&self) -> Result<()> {
        for server in &self.servers {
            let machine: Value = self
                .cluster
                .cli(&["machines", "get", &server.name])?
                .json()?;
            ensure!(machine["install"]["phase"] == "installed", "{machine:#}");
            ensure!(
                server.count("Volume") == volume_count(server),
                "the volumes of {}",
                server.name
            );
        }
        Ok(())
    }

    /// What each BMC has done.
    pub fn steps(&self) -> String {
        let lines = self.servers.iter().map(|server| {
            format!(
                "{} ({:?}): {}",
                server.name,
                server.profile,
                server.bmc().done.join(" ")
            )
        });
        Vec::from_iter(lines).join("\n")
    }
}
