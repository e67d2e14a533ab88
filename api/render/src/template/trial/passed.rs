//! Remembers the trials that have passed. A machine asks for its script again and again: from each loader of a chain,
//! after a failed download, and while it boots in a loop. Templates see no clock and no random numbers, so the same
//! input passes again.

use std::collections::HashSet;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::sync::Arc;

use parking_lot::Mutex;

use super::{TrialCase, TrialFailure, Tried, run_case};
use crate::template::context::Seen;
use crate::template::{Problem, RenderJob, run_all};

/// The most trials that are remembered. Then all are forgotten.
const REMEMBERED_MAX: usize = 32_768;

/// The trials of one cluster that have passed, by the hash of their input. Clones share them.
#[derive(Clone, Default)]
pub struct PassedTrials {
    keys: RandomState,
    hashes: Arc<Mutex<HashSet<u64>>>,
}

impl PassedTrials {
    /// Tries a case of the stored state, unless it has passed before, and renders some other texts with it. Returns
    /// those. Blocks, so do not call it from an async task.
    ///
    /// # Errors
    /// The first failure of the trial.
    pub fn run_with(
        &self,
        case: Option<TrialCase>,
        others: Vec<RenderJob>,
    ) -> Result<Vec<Result<String, Problem>>, Box<TrialFailure>> {
        let untried = case
            .map(|case| (self.hash_of(&case), case))
            .filter(|(hash, _)| !self.hashes.lock().contains(hash));
        let Some((hash, case)) = untried else {
            return Ok(run_all(others));
        };
        let mut tried = Tried::done();
        let texts = run_case(case, others, &mut tried);
        if let Some(failure) = tried.failures.into_iter().next() {
            return Err(Box::new(failure));
        }
        if tried.complete {
            let mut hashes = self.hashes.lock();
            if hashes.len() >= REMEMBERED_MAX {
                hashes.clear();
            }
            hashes.insert(hash);
        }
        Ok(texts)
    }

    fn hash_of(&self, case: &TrialCase) -> u64 {
        let mut hasher = self.keys.build_hasher();
        (case.inspects, case.needs_report).hash(&mut hasher);
        for text in &case.texts {
            let job = &text.job;
            (&text.place, &job.what, job.masks, job.keyring.is_some()).hash(&mut hasher);
        }
        // All texts of a case have the same templates, and see the same.
        if let Some(text) = case.texts.first() {
            Vec::from_iter(text.job.sources.revisions()).hash(&mut hasher);
            hash_seen(&text.job.seen, &mut hasher);
        }
        hasher.finish()
    }
}

fn hash_seen(seen: &Seen, hasher: &mut impl Hasher) {
    let Seen {
        variables,
        // Only scripts have them.
        groups: _,
        secrets,
        withheld,
        artifacts,
        set_params,
        installs,
    } = seen;
    (variables, withheld, set_params, installs).hash(hasher);
    Vec::from_iter(artifacts.revisions()).hash(hasher);
    for secret in secrets {
        (&secret.place, secret.sealed.key, &secret.sealed.octets).hash(hasher);
    }
}
