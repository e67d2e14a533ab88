//! Firmware updates: each is sent once, and followed to its real end.

use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::order::OrderEnding;
use muster_model::{PowerOrder, PowerPhase};
use serde_json::json;
use tempfile::NamedTempFile;
use tokio::time::{Instant, sleep};

use super::{has_failed, is_done, on_each};
use crate::simulated::profiles::Profile::{self, *};
use crate::simulated::server::Boot;
use crate::simulated::server::flash::{FirmwarePartKind, Phase};
use crate::simulated::server::tasks::{BAD_IMAGE, JOB};
use crate::simulated::server::update_requests::{UPDATES, image};
use crate::{Bench, order};

/// These never show that their POST has ended, and stage nothing.
const WITHOUT_PROGRESS: [Profile; 5] = [Supermicro, Lenovo, Gigabyte, Dgx, DgxWithMedia];

/// By then an image is being written, unless it is staged.
const MID_FLASH: Duration = Duration::from_secs(90);

struct Update {
    order: PowerOrder,
    source: ImageSource,
    _file: NamedTempFile,
}

impl Update {
    fn new(kind: FirmwarePartKind, component: &str, version: &str) -> Self {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, image()).unwrap();
        Self {
            order: order(
                "firmware",
                json!({"firmware": {"artifact": "a", "component": component, "version": version}}),
            ),
            source: ImageSource {
                url: format!("http://192.0.2.1:8091/firmware/{}", kind.file_name()),
                file: Some(file.path().to_owned()),
            },
            _file: file,
        }
    }

    /// Of `bios` or `bmc`, with the version as the BMC will write it.
    fn of(bench: &Bench, kind: FirmwarePartKind) -> Self {
        let parts = bench.bmc().server().updates.parts.clone();
        let part = parts.iter().find(|part| part.kind == kind).unwrap();
        match part.shown {
            Some([_, new]) => Self::new(kind, &format!("{kind:?}").to_lowercase(), new),
            None => Self::new(kind, part.id, part.listed[1]),
        }
    }

    async fn run(&self, bench: &Bench) -> OrderEnding {
        bench.run(&self.order, &self.source).await
    }

    async fn succeeds(&self, bench: &Bench) {
        is_done(&self.run(bench).await);
        assert_eq!(phase(bench), Some(Phase::Active));
    }

    async fn lose_leader(&mut self, bench: &Bench) {
        self.order = bench.interrupt(&self.order, &self.source, MID_FLASH).await;
    }
}

fn phase(bench: &Bench) -> Option<Phase> {
    bench.bmc().server().updates.phase()
}

#[tokio::test(start_paused = true)]
async fn every_bmc_updates_itself_once_while_its_machine_runs() {
    on_each(&Profile::ALL, async |bench, profile| {
        let update = Update::of(&bench, FirmwarePartKind::Bmc);
        update.succeeds(&bench).await;
        let way = match profile {
            Supermicro | OpenBmc | Gb200 => "Upload",
            _ => "Fetch",
        };
        bench.has_done(&update.run(&bench).await, &[way]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_is_off_is_started_only_when_its_bios_image_is_ready() {
    on_each(&Profile::ALL, async |bench, _| {
        bench.switch_off();
        Update::of(&bench, FirmwarePartKind::Bios)
            .succeeds(&bench)
            .await;
        assert_eq!(bench.bmc().done[1..], ["On"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_running_machine_is_restarted_once_for_its_bios() {
    on_each(&Profile::all_but(&WITHOUT_PROGRESS), async |bench, _| {
        Update::of(&bench, FirmwarePartKind::Bios)
            .succeeds(&bench)
            .await;
        assert_eq!(bench.bmc().done[1..], ["GracefulShutdown", "On"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_running_machine_without_boot_progress_is_flashed_and_its_owner_restarts_it() {
    on_each(&[Lenovo, Supermicro], async |bench, _| {
        let update = Update::of(&bench, FirmwarePartKind::Bios);
        let restart_from_os = async {
            sleep(Duration::from_secs(20 * 60)).await;
            assert_eq!(phase(&bench), Some(Phase::Written));
            bench.bmc().server().post_ends_at = Some(Instant::now());
        };
        tokio::join!(update.succeeds(&bench), restart_from_os);
        assert_eq!(bench.bmc().done.len(), 1, "only the image is sent");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn with_the_quirk_a_running_machine_that_could_not_be_restarted_is_not_flashed() {
    on_each(&WITHOUT_PROGRESS, async |mut bench, profile| {
        if matches!(profile, Lenovo | Supermicro) {
            bench.site_quirks = vec![json!({"vendor": "", "bios_update_needs_power_off": true})];
        }
        has_failed(
            &Update::of(&bench, FirmwarePartKind::Bios).run(&bench).await,
            "shut",
        );
        bench.is_untouched();
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_cannot_fetch_gets_an_upload_or_is_refused() {
    on_each(&Profile::ALL, async |bench, profile| {
        bench.bmc().remove_property(UPDATES, "Actions");
        let ending = Update::of(&bench, FirmwarePartKind::Bmc).run(&bench).await;
        match profile {
            Ilo5 | OldIlo5 | Ilo6 | Gigabyte => has_failed(&ending, "SimpleUpdate"),
            _ => bench.has_done(&ending, &["Upload"]),
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_upload_whose_answer_is_lost_is_not_repeated() {
    let bench = Bench::start(OpenBmc.build()).await;
    bench.bmc().server().updates.loses_answer = true;
    Update::of(&bench, FirmwarePartKind::Bmc)
        .succeeds(&bench)
        .await;
}

#[tokio::test(start_paused = true)]
async fn an_upload_without_its_file_does_not_begin() {
    let bench = Bench::start(OpenBmc.build()).await;
    let mut update = Update::of(&bench, FirmwarePartKind::Bmc);
    for file in [
        update
            .source
            .file
            .take()
            .map(|path| path.with_extension("gone")),
        None,
    ] {
        update.source.file = file;
        has_failed(&update.run(&bench).await, "image");
        assert_eq!(bench.bmc().writes, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failure_is_found_with_its_reason_in_a_task_a_job_or_a_monitor() {
    on_each(&Profile::ALL, async |bench, profile| {
        bench.bmc().server().updates.fails = true;
        let reason = if profile == OldIlo5 {
            "Error"
        } else {
            BAD_IMAGE
        };
        has_failed(
            &Update::of(&bench, FirmwarePartKind::Bmc).run(&bench).await,
            reason,
        );
        assert_eq!(bench.boots(), []);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_running_machine_is_not_shut_down_while_a_job_flashes() {
    let bench = Bench::start(Lenovo.build()).await;
    bench.bmc().system()["BootProgress"] = json!({"LastState": "OSRunning"});
    Update::of(&bench, FirmwarePartKind::Bios)
        .succeeds(&bench)
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_nic_is_named_by_its_slot_and_gets_the_reset_that_its_task_asks_for() {
    on_each(&[Idrac9, OldIdrac9, Idrac10], async |bench, _| {
        Update::new(FirmwarePartKind::Nic, "NIC.Embedded.1-1-1", "22.31.6")
            .succeeds(&bench)
            .await;
        assert_eq!(bench.bmc().done, ["Fetch", "GracefulShutdown", "On"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_short_version_costs_neither_a_restart_nor_a_second_flash() {
    for (profile, component, version) in [
        (Ilo5, "bmc", "3.01"),
        (Ilo5, "iLO 5", "3.01"),
        (Lenovo, "bmc", "4.11"),
    ] {
        let bench = Bench::start(profile.build()).await;
        let update = Update::new(FirmwarePartKind::Bmc, component, version);
        for _ in 0..2 {
            bench.has_done(&update.run(&bench).await, &["Fetch"]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_version_that_nobody_foretold_ends_the_action_also_under_a_new_leader() {
    let bench = Bench::start(Ilo5.build()).await;
    let mut update = Update::new(FirmwarePartKind::Bmc, "iLO 5", "3.1");
    update.lose_leader(&bench).await;
    let ending = update.run(&bench).await;
    assert_ne!(ending.phase, PowerPhase::Unknown, "{ending:?}");
    assert!(ending.why.contains("3.01 Jan 23 2024"), "{ending:?}");
    assert_eq!(bench.boots(), []);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_follows_the_update_of_the_old_one() {
    on_each(&Profile::ALL, async |bench, profile| {
        bench.switch_off();
        let mut update = Update::of(&bench, FirmwarePartKind::Bios);
        update.lose_leader(&bench).await;
        assert_eq!(update.order.task.as_deref() == Some(JOB), profile == Lenovo);
        update.succeeds(&bench).await;
        assert_eq!(bench.boots(), [Boot::Disk]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_state_that_is_not_understood_counts_as_running() {
    for state in ["Verifying", "Suspended", "UserIntervention"] {
        on_each(&[Lenovo, Ilo5, OpenBmc], async move |bench, _| {
            bench.switch_off();
            bench.bmc().server().updates.running_state = Some(state);
            Update::of(&bench, FirmwarePartKind::Bios)
                .succeeds(&bench)
                .await;
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_the_bmc_gives_up_does_not_end_its_flash() {
    on_each(&[OpenBmc, Gb200, Supermicro], async |bench, _| {
        bench.bmc().server().updates.running_state = Some("Cancelled");
        let ending = Update::of(&bench, FirmwarePartKind::Bios).run(&bench).await;
        assert_ne!(ending.phase, PowerPhase::Failed, "{ending:?}");
        assert_ne!(phase(&bench), Some(Phase::Writing));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_image_that_openbmc_has_staged_gets_its_restart() {
    let bench = Bench::start(OpenBmc.build()).await;
    bench.bmc().server().updates.stages_bios = true;
    Update::of(&bench, FirmwarePartKind::Bios)
        .succeeds(&bench)
        .await;
    assert_eq!(bench.bmc().done, ["Upload", "GracefulShutdown", "On"]);
}

#[tokio::test(start_paused = true)]
async fn a_bios_with_an_odd_id_is_found_by_its_link_or_gets_no_image() {
    for is_linked in [true, false] {
        let bench = Bench::start(OpenBmc.build()).await;
        bench.bmc().with_server(|server, bmc| {
            let mut part = server.updates.parts.pop().unwrap();
            bmc.remove_member(&part.path(false));
            let bios = part.related.take().unwrap();
            part.id = "HostSPIFlash_4711";
            server.show_part(bmc, &part, false);
            if is_linked {
                bmc.add(
                    &bios,
                    json!({"Links": {"ActiveSoftwareImage": {"@odata.id": part.path(false)}}}),
                );
            }
            server.updates.parts.push(part);
        });
        let update = Update::of(&bench, FirmwarePartKind::Bios);
        if is_linked {
            update.succeeds(&bench).await;
        } else {
            has_failed(&update.run(&bench).await, "nothing was sent");
            bench.is_untouched();
        }
    }
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "PowerChangeDuringFlash")]
async fn the_simulated_machine_notices_a_power_cut_during_its_flash() {
    let bench = Bench::start(Lenovo.build()).await;
    Update::of(&bench, FirmwarePartKind::Bmc)
        .lose_leader(&bench)
        .await;
    bench.order(muster_model::PowerAction::Off).await;
}

#[tokio::test(start_paused = true)]
async fn an_error_while_reading_a_job_does_not_end_its_flash() {
    let bench = Bench::start(Lenovo.build()).await;
    bench.bmc().overloaded = Some(JOB);
    Update::of(&bench, FirmwarePartKind::Bmc)
        .succeeds(&bench)
        .await;
}
