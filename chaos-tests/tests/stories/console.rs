//! The web console in a real Chromium, against real nodes. The steps are in `api/console/browser`.

use anyhow::Result;
use muster_chaos::clients::browser;
use muster_chaos::lab::cluster::LabCluster;

use crate::upgrade::Binaries;
use crate::with_logs;

cases! {
    an_administrator_installs_a_machine_while_nodes_fail: story(3, "story", &[]);
    an_administrator_upgrades_three_nodes: upgrade();
    a_site_of_one_node_is_told_of_its_outage: story(1, "one-node", &[]);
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

fn upgrade() -> Result<()> {
    let cluster = LabCluster::found_with(3, &Binaries::both()?.old)?;
    with_logs(&cluster, || browser::run(&cluster, "upgrade", &[]))
}
