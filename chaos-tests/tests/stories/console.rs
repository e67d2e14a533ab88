//! The web console in a real Chromium, against real nodes. The steps are in `api/console/browser`.

use std::fs;

use anyhow::Result;
use muster_chaos::clients::browser;
use muster_chaos::faults::clock::WallClock;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{LabNode, binary};

use crate::upgrade::Binaries;
use crate::{TIMEOUT, with_logs};

cases! {
    an_administrator_installs_a_machine_while_nodes_fail: story(3, "story", &[]);
    an_administrator_upgrades_three_nodes: upgrade();
    a_site_of_one_node_is_told_of_its_outage: story(1, "one-node", &[]);
    a_second_user_changes_the_cluster_during_each_repair: repairs();
    people_do_the_work_of_a_day: rest_of_the_day();
}

/// Gives parts of `day/` a case of their own. All other parts run in `people_do_the_work_of_a_day`.
macro_rules! parts_of_the_day {
    ($($name:ident: $($part:literal),+;)*) => {
        cases! { $($name: story(3, "day", &[$($part),+]);)* }

        const NAMED_PARTS: &[&str] = &[$($($part,)+)*];
    };
}

parts_of_the_day! {
    people_lose_nodes_during_a_day: "site";
    people_look_through_a_site: "lists", "search", "why";
    two_objects_of_every_kind_are_edited: "kinds";
    a_second_user_changes_the_object_of_each_review: "reviews";
    each_user_is_offered_what_the_api_allows: "permissions", "roles";
}

mod long {
    use super::*;

    cases! {
        every_page_is_accessible_in_every_size_and_theme: story(3, "pictures", &[]);
    }
}

fn story(nodes: u8, script: &str, parts: &[&str]) -> Result<()> {
    let cluster = LabCluster::found(nodes)?;
    with_logs(&cluster, || browser::run(&cluster, script, parts))
}

/// The parts that `CONSOLE_CHAPTERS` names, or else those that have no case of their own.
fn rest_of_the_day() -> Result<()> {
    let chosen = std::env::var("CONSOLE_CHAPTERS").unwrap_or_default();
    let all = browser::day_parts()?;
    let rest = all.iter().map(String::as_str);
    let parts = match chosen.is_empty() {
        true => Vec::from_iter(rest.filter(|part| !NAMED_PARTS.contains(part))),
        false => Vec::from_iter(chosen.split(',')),
    };
    story(3, "day", &parts)
}

/// Three nodes after a restore, whose time is ahead of their clocks. A fourth is ready to join.
fn repairs() -> Result<()> {
    let mut cluster = LabCluster::found(1)?;
    let clock = WallClock::at(cluster.lab().dir().join("clock"))?;
    let (binary, environment) = (binary()?, clock.environment());
    cluster.node_mut(0).set_program(&binary, &environment);
    with_logs(&cluster, || restore(cluster.node(0)))?;
    for starts in [true, true, false] {
        let index = cluster.prepare_joiner()?;
        cluster.node_mut(index).set_program(&binary, &environment);
        if starts {
            cluster.node(index).start()?;
        }
    }
    cluster.wait_settled(TIMEOUT)?;
    clock.set(-30_000)?;
    with_logs(&cluster, || browser::run(&cluster, "repairs", &[]))
}

/// Starts the only node of a cluster again from a backup.
fn restore(node: &LabNode) -> Result<()> {
    let dir = node.host().lab().dir();
    let [backup, passphrase] =
        ["backup", "passphrase"].map(|name| dir.join(name).display().to_string());
    let with_backup = |command| node.cli(&[command, &backup, "--passphrase-file", &passphrase]);
    // Scripts read the password from this file, which no backup has.
    let password_file = node.data_dir().join("admin-password");
    let password = fs::read(&password_file)?;
    fs::write(&passphrase, "a long passphrase\n")?;
    with_backup("backup")?.ok()?;
    node.stop(TIMEOUT)?;
    fs::remove_dir_all(node.data_dir())?;
    with_backup("restore")?.ok()?;
    node.start()?;
    node.wait_serving(TIMEOUT)?;
    node.cli(&["cluster", "pending", "confirm", "user/admin"])?
        .ok()?;
    Ok(fs::write(password_file, password)?)
}

fn upgrade() -> Result<()> {
    let cluster = LabCluster::found_with(3, &Binaries::both()?.old)?;
    with_logs(&cluster, || browser::run(&cluster, "upgrade", &[]))
}
