//! RAID volumes. None is made twice, and none with data goes without consent.

use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::order::OrderEnding;
use muster_model::{BmcChange, Cleanup, PowerOrder, RaidChange, RaidVolume};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{delivered, has_failed, is_done, on_each_delivered};
use crate::simulated::profiles::Profile::{
    self, Idrac9, Ilo5, Ilo6, OldIdrac9, OpenBmc, Supermicro,
};
use crate::simulated::server::raid::{RaidControllerKind, SimulatedRaid, Volume};
use crate::{Bench, order};

const WITH_SIX_DRIVES: [Profile; 5] = [Idrac9, OldIdrac9, Ilo5, Ilo6, Supermicro];

fn raid(volumes: &Value, may_erase: bool) -> PowerOrder {
    let change = RaidChange {
        volumes: RaidVolume::read_all(volumes).unwrap(),
        may_erase,
        ..RaidChange::default()
    };
    order("raid", json!(BmcChange::Raid(change)))
}

async fn apply(bench: &Bench, volumes: &Value, may_erase: bool) -> OrderEnding {
    bench
        .run(&raid(volumes, may_erase), &ImageSource::default())
        .await
}

fn os_and_data(profile: Profile) -> Value {
    let (os, data) = match profile {
        Idrac9 | OldIdrac9 => (Some("BOSS"), Some("perc")),
        _ => (None, None),
    };
    json!([
        {"name": "os", "level": 1, "drives": 2, "controller": os},
        {"name": "data", "level": "RAID10", "drives": 4, "media": "HDD", "controller": data},
    ])
}

/// Each volume as `NAME LEVEL DRIVES`, sorted.
fn volumes(bench: &Bench) -> Vec<String> {
    let mut bmc = bench.bmc();
    bmc.pass_time();
    let all = bmc
        .server()
        .raid_controllers
        .iter()
        .flat_map(|raid_controller| &raid_controller.volumes);
    let mut all = Vec::from_iter(all.map(|volume| {
        format!(
            "{} {} {}",
            volume.name,
            volume.level.as_str().unwrap_or("none"),
            volume.drives.len()
        )
    }));
    all.sort();
    all
}

fn add_volume(bench: &Bench, level: Value, drives: &[usize], has_data: bool) {
    bench.bmc().server().raid_controllers[0]
        .volumes
        .push(Volume {
            name: "old".to_owned(),
            level,
            drives: drives.to_vec(),
            wwn: format!("600062b2218e2380{:016}", drives[0]),
            has_data,
        });
}

fn count(bench: &Bench, step: &str) -> usize {
    bench.bmc().done.iter().filter(|done| *done == step).count()
}

#[tokio::test(start_paused = true)]
async fn volumes_are_made_once_and_then_stay() {
    on_each_delivered(&WITH_SIX_DRIVES, async |bench, profile| {
        is_done(&apply(&bench, &os_and_data(profile), false).await);
        assert_eq!(volumes(&bench), ["data RAID10 4", "os RAID1 2"]);
        let done = bench.bmc().done.clone();
        is_done(&apply(&bench, &os_and_data(profile), true).await);
        assert_eq!(bench.bmc().done, done);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_request_without_an_answer_is_not_repeated() {
    on_each_delivered(&WITH_SIX_DRIVES, async |bench, profile| {
        bench.bmc().hangs_at = Some("Volume");
        is_done(&apply(&bench, &os_and_data(profile), false).await);
        assert_eq!(count(&bench, "Volume"), 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn each_leader_goes_on_where_the_last_one_has_died() {
    on_each_delivered(&[Idrac9, Ilo5, Supermicro], async |bench, profile| {
        let (mut turns, source) = (
            bench.turns(raid(&os_and_data(profile), false)),
            ImageSource::default(),
        );
        let mut lifetimes = (1..30).map(|number| Duration::from_secs(7 * number));
        let ending = loop {
            let lifetime = lifetimes.next().expect("it never ends");
            if let Ok(ending) = timeout(lifetime, bench.work(&mut turns, &source)).await {
                break ending.unwrap();
            }
        };
        is_done(&ending);
        assert_eq!(volumes(&bench), ["data RAID10 4", "os RAID1 2"]);
        assert_eq!(count(&bench, "Volume"), 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn another_volume_or_a_passed_drive_goes_only_with_consent() {
    for (level, drives) in [(json!("RAID0"), &[0, 1][..]), (Value::Null, &[1])] {
        let bench = Bench::start(delivered(Supermicro)).await;
        add_volume(&bench, level, drives, true);
        has_failed(
            &apply(&bench, &os_and_data(Supermicro), false).await,
            "--erase",
        );
        bench.is_untouched();

        bench.bmc().server().raid_controllers[0].volumes[0].has_data = false;
        let mut turns = bench.turns(raid(&os_and_data(Supermicro), true));
        is_done(
            &bench
                .work(&mut turns, &ImageSource::default())
                .await
                .unwrap(),
        );
        assert_eq!(volumes(&bench), ["data RAID10 4", "os RAID1 2"]);
        assert!(
            turns.erased[0][0].starts_with("600062B2"),
            "{:?}",
            turns.erased
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_raid_controller_that_the_param_does_not_name_is_left_alone() {
    let bench = Bench::start(delivered(Idrac9)).await;
    add_volume(&bench, json!("RAID5"), &[0, 1, 2], true);
    let only_os = json!([{"name": "os", "level": 1, "drives": ["Disk.Bay.0", "AHCI.SL.6-1-1"], "controller": "boss"}]);
    is_done(&apply(&bench, &only_os, true).await);
    assert_eq!(volumes(&bench), ["old RAID5 3", "os RAID1 2"]);
}

#[tokio::test(start_paused = true)]
async fn nothing_is_deleted_for_volumes_that_cannot_be_made() {
    for (wanted, words) in [
        (
            json!([{"level": 6, "drives": 5, "controller": "perc"}]),
            "needs 5 equal drives",
        ),
        (
            json!([{"level": 50, "drives": 6, "controller": "perc"}]),
            "no RAID 50",
        ),
        (json!([{"level": 1, "drives": 2}]), "BOSS-S2"),
        (
            json!([{"level": 0, "drives": ["Disk.Bay.9"], "controller": "perc"}]),
            "Disk.Bay.3",
        ),
    ] {
        let bench = Bench::start(delivered(Idrac9)).await;
        add_volume(&bench, json!("RAID5"), &[0, 1, 2], true);
        has_failed(&apply(&bench, &wanted, true).await, words);
    }
    let bench = Bench::start(delivered(OpenBmc)).await;
    has_failed(
        &apply(&bench, &os_and_data(OpenBmc), true).await,
        "no RAID controller",
    );
}

#[tokio::test(start_paused = true)]
async fn a_cancel_leaves_no_job_for_the_next_restart() {
    let bench = Bench::start(delivered(Idrac9)).await;
    bench.bmc().server().ignores_button = true;
    let boss = raid(
        &json!([{"level": 1, "drives": 2, "controller": "BOSS"}]),
        false,
    );
    let stored = bench
        .interrupt(&boss, &ImageSource::default(), Duration::from_secs(200))
        .await;
    assert!(bench.bmc().server().raid_controllers[1].has_job());
    has_failed(
        &bench.run(&boss, &ImageSource::default()).await,
        "unfinished job",
    );

    let cleanup = Cleanup {
        raid: true,
        task: stored.task,
        ..Cleanup::default()
    };
    is_done(&bench.clean_up(&cleanup, &ImageSource::default()).await);
    assert!(!bench.bmc().server().raid_controllers[1].has_job());
}

#[tokio::test(start_paused = true)]
async fn any_drive_may_have_the_os_of_a_machine_without_an_inventory() {
    let bench = Bench::start(delivered(Supermicro)).await;
    let change = RaidChange {
        volumes: RaidVolume::read_all(&os_and_data(Supermicro)).unwrap(),
        has_unnamed_data: true,
        ..RaidChange::default()
    };
    let order = order("raid", json!(BmcChange::Raid(change)));
    has_failed(&bench.run(&order, &ImageSource::default()).await, "--erase");
    bench.is_untouched();
}

#[tokio::test(start_paused = true)]
async fn directly_attached_drives_are_no_second_raid_controller() {
    let mut dell = delivered(Idrac9);
    dell.server().raid_controllers[0] = SimulatedRaid::new(
        RaidControllerKind::Cpu,
        "CPU.1",
        "CPU.1",
        vec![(1920, "SSD"); 2],
    );
    let bench = Bench::start(dell).await;
    for drive in 0..2 {
        add_volume(&bench, Value::Null, &[drive], true);
    }
    is_done(
        &apply(
            &bench,
            &json!([{"name": "os", "level": 1, "drives": 2}]),
            false,
        )
        .await,
    );
    assert_eq!(volumes(&bench), ["old none 1", "old none 1", "os RAID1 2"]);
}

#[tokio::test(start_paused = true)]
async fn the_reason_for_a_refused_volume_is_told_whichever_form_the_bmc_takes() {
    for (place, name) in [(0, "PERC"), (1, "BOSS")] {
        let bench = Bench::start(delivered(Idrac9)).await;
        bench.bmc().server().raid_controllers[place].refusal = Some("A drive is foreign.");
        let wanted = json!([{"level": 1, "drives": 2, "controller": name}]);
        has_failed(&apply(&bench, &wanted, false).await, "A drive is foreign");
    }
}

#[tokio::test(start_paused = true)]
async fn the_disks_of_enhanced_hba_mode_are_not_deleted_as_volumes() {
    let bench = Bench::start(delivered(Idrac9)).await;
    bench.bmc().server().raid_controllers[0].mode = Some("EnhancedHBA");
    add_volume(&bench, json!("RAID0"), &[0], false);
    let data = json!([{"name": "data", "level": 1, "drives": 2, "controller": "PERC"}]);
    for wanted in [&data, &json!([])] {
        has_failed(&apply(&bench, wanted, true).await, "enhanced HBA mode");
    }
    let os = json!([{"name": "os", "level": 1, "drives": 2, "controller": "BOSS"}]);
    is_done(&apply(&bench, &os, true).await);
    assert_eq!(volumes(&bench), ["old RAID0 1", "os RAID1 2"]);

    bench.bmc().server().raid_controllers[0].mode = Some("RAID");
    is_done(&apply(&bench, &data, true).await);
    assert_eq!(volumes(&bench), ["data RAID1 2", "os RAID1 2"]);
}
