//! The life of a Kubernetes cluster with real kubeadm: `m1` to `m3` are control planes, and `m4` is a worker.
//!
//! A cluster takes minutes to make, so all chapters share one. Each leaves it whole.

mod changes;
mod charts;
mod create;
mod failures;
mod secrets;
mod site;

use std::time::Instant;

use anyhow::{Context, Result};

use self::site::Site;

type Chapter = fn(&Site) -> Result<()>;

macro_rules! chapters {
    ($($chapter:path,)*) => { &[$((stringify!($chapter), $chapter),)*] };
}

const CHAPTERS: &[(&str, Chapter)] = chapters![
    create::a_cluster_is_created_while_the_leader_is_killed,
    secrets::the_kubeconfig_opens_the_cluster_and_is_recorded,
    create::a_pod_reaches_a_service_by_name,
    create::creating_it_again_changes_nothing,
    charts::charts_get_facts_and_keep_their_passwords,
    changes::a_worker_leaves_and_joins,
    failures::a_control_plane_returns_from_its_disk,
    failures::the_machine_with_the_shared_address_is_replaced,
    changes::certificates_are_renewed,
    changes::no_minor_version_is_skipped,
    changes::an_upgrade_takes_a_snapshot_and_reaches_all_machines,
    secrets::no_log_has_a_key_or_a_token,
];

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_created_changed_repaired_and_upgraded() -> Result<()> {
    let site = Site::prepare()?;
    for (name, chapter) in CHAPTERS {
        let start = Instant::now();
        chapter(&site).with_context(|| format!("{}\n{name}", site.logs()))?;
        println!("{name}: {} s", start.elapsed().as_secs());
    }
    Ok(())
}
