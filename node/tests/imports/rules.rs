//! Imports a configuration, and asks Muster's rules about it. No node runs.

use std::fs;
use std::net::Ipv4Addr;

use muster_import::{Finding, ImportSource, MigrationOptions};
use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::ObjectKind;

use crate::clients::AskingClient;
use crate::offer::Offer;
use crate::world::{NODE, Read, World};

/// A cluster after the switch, and the report of its import.
pub struct SwitchedSite {
    world: World,
    pub findings: Vec<Finding>,
}

impl SwitchedSite {
    pub fn import(source: ImportSource, configuration: &str) -> Result<Self, String> {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("server.conf");
        fs::write(&path, configuration).unwrap();
        let mut options = MigrationOptions::new(source, vec![path]);
        options.root = Some(root.path().to_owned());
        options.server = vec![format!("{NODE}/24").parse().unwrap()];
        options.offline = true;
        let imported = muster_import::import(&options).map_err(|error| error.to_string())?;

        let mut world = empty_world();
        for object in imported.switched_on() {
            let mode = PutMode::Apply;
            if let Err(rejection) = world.apply(Command::Put { object, mode }).result {
                return Err(format!("the cluster refuses an object: {rejection:?}"));
            }
        }
        Ok(Self {
            world,
            findings: imported.findings,
        })
    }

    /// What a client is offered. Servers may choose freely among the pools of a client. So unless it gets its own wish,
    /// it asks for the address that the old server has chosen.
    pub fn offer(&mut self, client: &AskingClient, chosen: Option<Ipv4Addr>) -> Option<Offer> {
        if let Some(wish) = client.wish {
            let offer = self.ask(client, Some(wish));
            if offer.as_ref().is_some_and(|offer| offer.address == wish) {
                return offer;
            }
        }
        self.ask(client, chosen)
    }

    fn ask(&mut self, client: &AskingClient, wish: Option<Ipv4Addr>) -> Option<Offer> {
        let packet = client.discover(wish);
        let reply = self.world.answer(&packet).ok().flatten()?;
        Some(Offer::read(Read::of(&reply, &packet).bytes))
    }
}

fn empty_world() -> World {
    let mut world = World::of("[]");
    let outcome = world.apply(Command::Delete {
        kind: ObjectKind::Subnet,
        key: "lab".to_owned(),
    });
    assert!(outcome.result.is_ok(), "{outcome:?}");
    world
}
