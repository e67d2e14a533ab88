//! The limits for the sizes of artifacts.

use crate::Artifact;
use crate::command::Rejection;
use crate::rules::check_name;
use crate::state::table::State;

impl State {
    /// Checks whether an artifact of this size can be stored at this path.
    pub fn check_artifact(&self, path: &str, size: u64) -> Result<(), Rejection> {
        check_name("path", path)?;
        let limits = &self.settings().artifacts;
        if size > limits.max_bytes {
            return Err(Rejection::TooLarge {
                limit: limits.max_bytes,
            });
        }
        let (own, others) = self.artifact_bytes(path);
        match limits.quota_bytes {
            // An artifact can always be replaced by one that is not larger, even if the quota is used up.
            Some(quota) if size > own && size > quota.saturating_sub(others) => {
                Err(Rejection::Quota {
                    quota,
                    left: quota.saturating_sub(others.saturating_add(own)),
                })
            }
            _ => Ok(()),
        }
    }

    /// The largest size that an artifact at this path can have now.
    pub fn artifact_room(&self, path: &str) -> u64 {
        let limits = &self.settings().artifacts;
        let (own, others) = self.artifact_bytes(path);
        let left = limits
            .quota_bytes
            .map_or(u64::MAX, |quota| quota.saturating_sub(others));
        left.max(own).min(limits.max_bytes)
    }

    /// The size of the artifact at this path, and of all others together.
    fn artifact_bytes(&self, path: &str) -> (u64, u64) {
        let artifacts = self.all::<Artifact>();
        artifacts.fold((0, 0), |(own, others), artifact| {
            match artifact.path == path {
                true => (artifact.size, others),
                false => (own, u64::saturating_add(others, artifact.size)),
            }
        })
    }
}
