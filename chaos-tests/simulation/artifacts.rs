//! Uploads, and the check that no acknowledged artifact is lost.

use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::{Artifact, Object};

use crate::world::{Life, World};

/// Only these artifacts have files. Those of other workloads are mere names.
const FOLDER: &str = "uploads/";

/// Uploads a file through some node, as the API does. It may fail.
pub async fn upload(world: &World) {
    let Some(Life { cluster, dead }) = world.any_life().filter(|life| !life.cluster.is_witness())
    else {
        return;
    };
    let path = format!("{FOLDER}{}", world.oracle.now().as_micros());
    // About four seconds on the slowest link of the site.
    let size = if world.site.is_mixed { 5_000 } else { 500_000 };
    let uploading = async {
        let mut writer = cluster.artifact_writer(0).ok()?;
        writer
            .write(path.repeat(size / path.len()).as_bytes())
            .ok()?;
        let (sha256, size) = writer.finish(None).ok()?;
        cluster.spread_artifact(sha256, size, false).await.ok()?;
        let artifact = Artifact {
            path,
            sha256,
            size,
            description: None,
        };
        let put = Command::Put {
            object: Object::Artifact(artifact),
            mode: PutMode::Apply,
        };
        cluster
            .propose(cluster.own_proposal(put))
            .await
            .ok()?
            .result
            .ok()
    };
    if dead
        .run_until_cancelled(uploading)
        .await
        .flatten()
        .is_some()
    {
        world.oracle.count("uploads", 1);
    }
}

/// Every committed upload must be on the disk of a server, and none on that of a witness.
pub fn check_none_is_lost(world: &World) {
    let committed: Vec<Artifact> = world
        .oracle
        .with_state(|state| state.all().cloned().collect());
    for artifact in committed {
        if world.has_file(&artifact.sha256, true) {
            world
                .oracle
                .violated(format!("a witness has the artifact {}", artifact.path));
        }
        if artifact.path.starts_with(FOLDER) && !world.has_file(&artifact.sha256, false) {
            world
                .oracle
                .violated(format!("no member has the artifact {}", artifact.path));
        }
    }
}
