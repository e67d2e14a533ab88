//! What the switch to schema 10 changes, and how a cluster decides until then.

mod added_steps;
mod bootenvs;
mod common;
mod name_order;
mod passphrases;
mod selectors;

use muster_model::{Command, schema};

use super::{World, site_with_schema};
use crate::site::member;

const RAISE: Command = Command::RaiseSchema { to: 10 };

/// A site of schema 9 whose node is upgraded.
fn unfinalized(machines: u16) -> World {
    let mut world = site_with_schema(9, machines);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    world
}

impl World {
    #[track_caller]
    fn finalize(&mut self) {
        self.run(RAISE);
        self.reload();
        assert_eq!(self.state.schema(), 10);
    }
}
