use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject};
use crate::command::Rejection;
use crate::state::State;
use crate::values::Sha256;

/// An uploaded file, which all nodes store. They copy its bytes from each other, not through the Raft log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Artifact {
    /// Unique path. Machines load the file from `/artifacts/PATH`.
    #[schemars(extend("examples" = ["debian/vmlinuz"]))]
    pub path: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Kernel of Debian 12"]))]
    pub description: Option<String>,
    /// SHA-256 of the bytes.
    #[schemars(extend("examples" = ["6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c"]))]
    pub sha256: Sha256,
    /// Length in bytes.
    #[schemars(extend("examples" = [6]))]
    pub size: u64,
}

impl KindOfObject for Artifact {
    const ONE: &'static str = "artifact";
    const MANY: &'static str = "artifacts";
    const GROUP: HelpGroup = HelpGroup::Boot;
    const SUMMARY: &'static str = "files that all nodes store and serve";
    const KEY: &'static str = "path";
    const COLUMNS: &'static [&'static str] =
        &["path", "size", "sha256", "holders", "missing", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.path.clone()
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        // The limits are for new files. A stored file can get another description whatever the limits are now.
        let known = state.artifact(&self.path);
        if known.is_some_and(|known| known.sha256 == self.sha256 && known.size == self.size) {
            return Vec::new();
        }
        state
            .check_artifact(&self.path, self.size)
            .and_then(|()| known.map_or(Ok(()), |_| state.check_not_in_medium(self)))
            .err()
            .into_iter()
            .collect()
    }
}
