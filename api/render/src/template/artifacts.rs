//! The function `artifact`. Few templates call it, and a site may have many artifacts. So a rendering gets their list
//! only after it has failed for the lack of it, and is then done again.

use std::sync::Arc;

use muster_storage::model::{Artifact, Listed as _, Object, ObjectKind, StoredRecord};
use muster_storage::{Revision, State};
use serde_json::{Value, json};

use super::Problem;

/// The variable in which the list gets to the engine. Templates do not see it.
pub(super) const VARIABLE: &str = "__artifacts";

/// What the function says while it has no list.
pub(super) const WANTED: &str = "the list of artifacts is needed";

/// The artifacts of a state at one moment. Cheap to take.
#[derive(Clone, Debug)]
pub(super) struct Artifacts(Arc<Vec<Arc<StoredRecord<Object>>>>);

impl Artifacts {
    pub fn of(state: &State) -> Self {
        let all = state.objects_after(ObjectKind::Artifact, None);
        Self(Arc::new(all.cloned().collect()))
    }

    pub fn retain(&mut self, keeps: impl Fn(&Object) -> bool) {
        Arc::make_mut(&mut self.0).retain(|record| keeps(&record.object));
    }

    /// The revision of each artifact.
    pub fn revisions(&self) -> impl Iterator<Item = Revision> {
        self.0.iter().map(|record| record.revision)
    }

    /// Adds the list to the variables of a rendering.
    pub fn add_to(&self, variables: &mut Value) {
        let files = self.0.iter().filter_map(|it| Artifact::of(&it.object));
        let files = files.map(|it| (&it.path, json!({"sha256": it.sha256, "size": it.size})));
        let files = Value::from_iter(files);
        let list = json!({"files": files, "node": variables["node"], "nodes": variables["nodes"]});
        variables[VARIABLE] = list;
    }
}

/// Whether a rendering has failed because it had no list.
pub(super) fn is_wanted_by(rendered: &Result<String, Problem>) -> bool {
    rendered
        .as_ref()
        .is_err_and(|it| it.message.contains(WANTED))
}

/// One artifact of the list, as a template sees it. Its URLs give these bytes and no others.
pub(super) fn find(list: &Value, path: &str) -> Option<Value> {
    let file = list["files"].get(path)?;
    let sha256 = file["sha256"].as_str()?;
    let url = |node: &Value| {
        let base = node["url"].as_str()?;
        Some(format!("{base}/artifacts/{path}?sha256={sha256}"))
    };
    let nodes = list["nodes"].as_array().into_iter().flatten();
    Some(json!({
        "path": path,
        "sha256": sha256,
        "size": file["size"],
        "url": url(&list["node"]),
        "urls": Vec::from_iter(nodes.filter_map(url)),
    }))
}
