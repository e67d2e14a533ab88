//! Boots from virtual media. What counts is the ISO that the machine has booted.

use muster_bmc::ImageSource;
use muster_model::{Cleanup, PowerAction, PowerOrder, PowerStep};
use serde_json::{Value, json};

use super::{has_failed, is_done, on_each};
use crate::simulated::profiles::Profile::{self, Dgx, Ilo6, OpenBmc};
use crate::simulated::server::Boot;
use crate::{Bench, order, source};

pub const ISO: &str = "http://192.0.2.1:8091/iso/m1.iso";
const AT_NEW_LEADER: &str = "http://192.0.2.2:8091/iso/m1.iso";

pub fn boot_iso() -> PowerOrder {
    order("netboot", json!("virtual_media"))
}

fn able() -> Vec<Profile> {
    Profile::all_but(&[Dgx, Ilo6, OpenBmc])
}

fn isos(bench: &Bench) -> Vec<String> {
    bench
        .bmc()
        .with_server(|server, bmc| server.media.isos(bmc))
        .unwrap()
}

/// The leader loses its office when the ISO is in, and the machine is off.
async fn stop_half_way(bench: &Bench, source: &ImageSource) -> PowerOrder {
    let mut turns = bench.turns(boot_iso());
    turns.lost_at = Some(PowerStep::On);
    assert_eq!(bench.work(&mut turns, source).await, None);
    assert!(!bench.is_on());
    turns.order
}

async fn clean_up(bench: &Bench) {
    let cleanup = Cleanup {
        media: true,
        power_on: true,
        ..Cleanup::default()
    };
    is_done(&bench.clean_up(&cleanup, &source(ISO)).await);
    assert!(bench.is_on());
}

#[tokio::test(start_paused = true)]
async fn every_machine_boots_its_iso_once_and_ejects_it() {
    on_each(&able(), async |bench, _| {
        is_done(&bench.run(&boot_iso(), &source(ISO)).await);
        is_done(&bench.order(PowerAction::Reset).await);
        assert_eq!(bench.boots(), [Boot::Iso(ISO.to_owned()), Boot::Disk]);
        is_done(&bench.run(&order("eject", Value::Null), &source(ISO)).await);
        assert!(isos(&bench).is_empty());
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn another_iso_survives_a_clean_up_and_is_replaced_for_a_boot() {
    on_each(&able(), async |bench, _| {
        let other = "http://192.0.2.9/other.iso";
        is_done(&bench.run(&boot_iso(), &source(other)).await);
        clean_up(&bench).await;
        assert_eq!(isos(&bench), [other]);
        is_done(&bench.run(&boot_iso(), &source(ISO)).await);
        assert_eq!(bench.boots()[1], Boot::Iso(ISO.to_owned()));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_cannot_boot_an_iso_says_why_and_the_machine_runs_on() {
    on_each(&[Dgx, Ilo6, OpenBmc], async |bench, profile| {
        let words = match profile {
            Dgx => "RMedia",
            Ilo6 => "PropertyNotWritable",
            _ => "no virtual CD",
        };
        has_failed(&bench.run(&boot_iso(), &source(ISO)).await, words);
        clean_up(&bench).await;
        assert_eq!(bench.boots(), []);
        assert!(isos(&bench).is_empty());
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_clean_up_ejects_the_iso_and_starts_the_machine_from_its_disk() {
    on_each(&able(), async |bench, _| {
        stop_half_way(&bench, &source(ISO)).await;
        clean_up(&bench).await;
        assert!(isos(&bench).is_empty());
        assert_eq!(bench.boots(), [Boot::Disk]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_replaces_the_iso_at_the_address_of_the_dead_one() {
    for step in [PowerStep::Off, PowerStep::On] {
        on_each(&able(), async move |bench, _| {
            let stored = PowerOrder {
                step: Some(step),
                ..stop_half_way(&bench, &source(ISO)).await
            };
            is_done(&bench.run(&stored, &source(AT_NEW_LEADER)).await);
            assert_eq!(
                bench.boots(),
                [Boot::Iso(AT_NEW_LEADER.to_owned())],
                "{step:?}"
            );
        })
        .await;
    }
}
