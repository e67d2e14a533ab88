//! Kubernetes clusters with real kubeadm. A cluster takes minutes to make, so the chapters of a story share one.

mod backup;
mod changes;
mod charts;
mod create;
mod failures;
mod first_try;
mod keystone;
mod long;
mod patch;
mod proxy;
mod secrets;
mod site;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, ensure};
use muster_chaos::lab::wait_until;

use self::site::KubernetesSite;

/// How long a failed chapter leaves its cluster standing, if `MUSTER_HOLD` asks for that.
const HOLD: Duration = Duration::from_secs(3600);

type Chapter = fn(&KubernetesSite) -> Result<()>;

macro_rules! chapters {
    ($($chapter:path,)*) => { &[$((stringify!($chapter), $chapter),)*] };
}

/// `m1` is the control plane, and `m2` is a worker.
const FIRST_TRY: &[(&str, Chapter)] = chapters![
    first_try::one_job_is_retried_after_each_mistake,
    first_try::each_kind_of_traffic_takes_its_own_way,
    first_try::a_second_run_applies_settings_or_names_the_difference,
    first_try::status_fails_before_certificates_expire,
    first_try::an_unsafe_upgrade_of_etcd_is_refused,
    first_try::a_dead_worker_leaves_for_good,
];

/// `m1` to `m3` are control planes, and `m4` is a worker.
const LIFE: &[(&str, Chapter)] = chapters![
    create::a_cluster_is_created_while_the_leader_is_killed,
    secrets::the_kubeconfig_opens_the_cluster_and_is_recorded,
    create::a_pod_reaches_a_service_by_name,
    create::systemd_networkd_leaves_the_routes_to_pods,
    create::creating_it_again_changes_nothing,
    charts::charts_get_facts_and_keep_their_passwords,
    charts::lost_passwords_are_not_made_again,
    keystone::keystone_issues_tokens_before_and_after_a_drain,
    changes::a_worker_leaves_and_joins,
    patch::machines_are_patched_one_at_a_time,
    backup::status_and_backup_work_with_a_broken_control_plane,
    backup::the_cluster_is_restored_after_all_control_planes_were_lost,
    failures::a_control_plane_returns_from_its_disk,
    failures::the_machine_with_the_shared_address_is_replaced,
    changes::certificates_are_renewed,
    changes::no_minor_version_is_skipped,
    changes::an_upgrade_takes_a_snapshot_and_reaches_all_machines,
    secrets::no_log_has_a_key_or_a_token,
];

#[test]
#[ignore = "needs the lab"]
fn a_first_cluster_is_created_in_spite_of_mistakes() -> Result<()> {
    tell(&KubernetesSite::prepare(1, 2, 1)?, FIRST_TRY)
}

fn tell(site: &KubernetesSite, chapters: &[(&str, Chapter)]) -> Result<()> {
    let mut failed = Vec::new();
    for (name, chapter) in chapters {
        let start = Instant::now();
        if let Err(error) = chapter(site).with_context(|| format!("{}\n{name}", site.logs())) {
            let Some(file) = std::env::var_os("MUSTER_HOLD") else {
                return Err(error);
            };
            hold(Path::new(&file), &error)?;
            failed.push(name);
        }
        println!("{name}: {} s", start.elapsed().as_secs());
    }
    ensure!(failed.is_empty(), "these chapters have failed: {failed:?}");
    Ok(())
}

/// Writes the error into the file, and waits until somebody has inspected the cluster and deleted the file.
fn hold(file: &Path, error: &Error) -> Result<()> {
    println!("{error:?}");
    std::fs::write(file, format!("{error:?}\n"))?;
    wait_until(&format!("{} to be deleted", file.display()), HOLD, || {
        Ok((!file.exists()).then_some(()))
    })
}
