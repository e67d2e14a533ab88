//! The web console in a real Chromium, against three nodes. The steps are in `api/console/browser`.

use anyhow::Result;
use muster_chaos::clients::browser;
use muster_chaos::lab::cluster::LabCluster;

use crate::with_logs;

cases! {
    an_administrator_installs_a_machine_while_nodes_fail: story("story");
    people_do_the_work_of_a_day: story("day");
}

mod long {
    use super::*;

    cases! {
        every_page_is_accessible_in_every_size_and_theme: story("pictures");
    }
}

fn story(script: &str) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || browser::run(&cluster, script))
}
