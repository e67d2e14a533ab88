//! The variable `groups` of a script. It may describe thousands of machines, and is the same for many machines of a step.
//! So it is made once, and a worker gets it once.

use std::collections::VecDeque;
use std::sync::Arc;

use muster_storage::Revision;
use muster_storage::model::Selector;
use parking_lot::Mutex;

/// The name of the variable.
pub(super) const GROUPS: &str = "groups";

/// For how many steps, or racks of a step, the groups are kept.
const KEPT_MAX: usize = 8;
/// How many bytes the kept groups may have, unless the last ones alone have more.
const KEPT_BYTES_MAX: usize = 16 << 20;

/// The value of the variable, as JSON.
pub(super) type GroupsJson = Arc<str>;

/// What the groups of a script depend on, unless it reads the outputs of other machines. The end of a lease counts once the
/// leader has written it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct GroupsKey {
    pub site_changed: Option<Revision>,
    pub job: u64,
    /// The user of the job, whose permissions apply. Another user can take a job over.
    pub user: String,
    pub step: usize,
    pub selectors: Vec<Selector>,
}

/// The groups that scripts have had last. A dry run needs its own, because it has other permissions than a job.
#[derive(Debug, Default)]
pub struct GroupCache(Mutex<VecDeque<(GroupsKey, GroupsJson)>>);

impl GroupCache {
    pub(super) fn get(&self, key: &GroupsKey) -> Option<GroupsJson> {
        let kept = self.0.lock();
        let (_, groups) = kept.iter().find(|(known, _)| known == key)?;
        Some(Arc::clone(groups))
    }

    pub(super) fn keep(&self, key: GroupsKey, groups: &GroupsJson) {
        let mut kept = self.0.lock();
        kept.retain(|(known, _)| known.site_changed == key.site_changed);
        kept.truncate(KEPT_MAX - 1);
        let mut bytes = groups.len();
        kept.retain(|(_, older)| {
            bytes += older.len();
            bytes <= KEPT_BYTES_MAX
        });
        kept.push_front((key, Arc::clone(groups)));
    }
}
