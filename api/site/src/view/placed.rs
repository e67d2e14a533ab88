//! Which nodes have the bytes of artifacts and media.

use std::collections::BTreeSet;

use muster_raft::{Cluster, Placement};
use muster_storage::State;
use muster_storage::model::{Artifact, Medium, Object, ObjectKind};
use muster_types::objects::OfMedium;
use serde_json::Value;

use super::add;

/// Which nodes have which artifacts. Empty for kinds that have no bytes.
pub fn placement(cluster: &Cluster, kind: ObjectKind) -> Placement {
    match kind {
        ObjectKind::Artifact | ObjectKind::Medium => cluster.placement(),
        _ => Placement::default(),
    }
}

/// The view of an object, with the nodes that hold its bytes and those that are known to lack some.
pub fn placed(state: &State, mut view: Value, object: &Object, placement: &Placement) -> Value {
    let mut files = OfMedium::default();
    let artifacts = match object {
        Object::Artifact(artifact) => vec![artifact],
        Object::Medium(medium) => add_files(state, &mut files, medium),
        _ => return view,
    };
    let mut seen = BTreeSet::new();
    let missing = artifacts
        .iter()
        .flat_map(|it| placement.missing(&it.sha256));
    files.missing = Some(
        missing
            .filter(|node| seen.insert(*node))
            .map(str::to_owned)
            .collect(),
    );
    let holders = artifacts
        .iter()
        .flat_map(|it| placement.holders(&it.sha256));
    files.holders = Some(
        holders
            .filter(|node| seen.insert(*node))
            .map(str::to_owned)
            .collect(),
    );
    add(&mut view, &files);
    view
}

/// Adds the size and the age of a medium's artifacts, and returns them.
fn add_files<'a>(state: &'a State, files: &mut OfMedium, medium: &Medium) -> Vec<&'a Artifact> {
    let artifacts: Vec<&Artifact> = medium
        .artifacts()
        .filter_map(|path| state.get(path))
        .collect();
    let records = medium
        .artifacts()
        .filter_map(|path| state.object(ObjectKind::Artifact, path));
    files.total_bytes = artifacts
        .iter()
        .map(|it| it.size)
        .fold(0, u64::saturating_add)
        .into();
    files.uploaded_at = Some(records.map(|it| it.created_at).max().map(Into::into));
    artifacts
}
