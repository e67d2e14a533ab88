//! Which nodes have the bytes of artifacts and media.

use std::collections::BTreeSet;

use muster_raft::{Cluster, Placement};
use muster_storage::State;
use muster_storage::model::{Artifact, Medium, Object, ObjectKind};
use serde_json::Value;

use super::time;

/// Which nodes have which artifacts. Empty for kinds that have no bytes.
pub fn placement(cluster: &Cluster, kind: ObjectKind) -> Placement {
    match kind {
        ObjectKind::Artifact | ObjectKind::Medium => cluster.placement(),
        _ => Placement::default(),
    }
}

/// The view of an object, with the nodes that hold its bytes and those that are known to lack some.
pub fn placed(state: &State, mut view: Value, object: &Object, placement: &Placement) -> Value {
    let artifacts = match object {
        Object::Artifact(artifact) => vec![artifact],
        Object::Medium(medium) => add_files(state, &mut view, medium),
        _ => return view,
    };
    let mut seen = BTreeSet::new();
    let missing = artifacts
        .iter()
        .flat_map(|it| placement.missing(&it.sha256));
    view["missing"] = missing.filter(|node| seen.insert(*node)).collect();
    let holders = artifacts
        .iter()
        .flat_map(|it| placement.holders(&it.sha256));
    view["holders"] = holders.filter(|node| seen.insert(*node)).collect();
    view
}

/// Adds the size and the age of a medium's artifacts, and returns them.
fn add_files<'a>(state: &'a State, view: &mut Value, medium: &Medium) -> Vec<&'a Artifact> {
    let artifacts: Vec<&Artifact> = medium
        .artifacts()
        .filter_map(|path| state.get(path))
        .collect();
    let records = medium
        .artifacts()
        .filter_map(|path| state.object(ObjectKind::Artifact, path));
    view["total_bytes"] = artifacts
        .iter()
        .map(|it| it.size)
        .fold(0, u64::saturating_add)
        .into();
    view["uploaded_at"] = records.map(|it| it.created_at).max().map(time).into();
    artifacts
}
