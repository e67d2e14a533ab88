//! The sentences for the reasons that the state stores as types.

use muster_storage::event::Subject;
use muster_storage::journal::Act;
use muster_storage::model::stored_texts::IN_CLEANUP;
use muster_storage::model::{DiskGrant, GrantLapse, JobStatus, LapsedStep};

/// Why an install or an erase must not begin, and what to do about it.
pub fn lapse(lapse: &GrantLapse) -> String {
    let why: &str = match lapse {
        GrantLapse::OtherDisks => "its disks or their params have changed since the request",
        GrantLapse::UnknownDisks => {
            "its request is from before the upgrade was finalized, and it may now erase other disks, because its machine, \
             profiles, params or inventory have been written since"
        }
        GrantLapse::OtherMethod => "the method of the erase has changed since the request",
        GrantLapse::NewLoss => "it would erase data that the request has not accepted to lose",
        GrantLapse::NewPurpose(purpose) => {
            &format!("the machine is now {purpose}, which it was not at the request")
        }
        GrantLapse::NoPassphraseSinceTransfer => {
            "its claim has had no disk passphrase since its transfer"
        }
        GrantLapse::Unplanned => "the plan of the request did not have this step",
        GrantLapse::Expired => &format!(
            "the machine has not booted within {} days of the request",
            DiskGrant::REINSTALL_DAYS
        ),
        GrantLapse::LongPassphrase => {
            return "its passphrase is too long; set a shorter one, and request it again"
                .to_owned();
        }
        GrantLapse::TooManyPassphrases => {
            return "the machine has too many passphrases that may still open its disks; see `muster machines passphrases \
                    NAME`, and erase these disks, or delete the machine and add it again"
                .to_owned();
        }
    };
    format!("{why}; request it again")
}

/// The reason in a record that has either a text or a lapse.
pub(super) fn text_or_lapse(text: &str, stored: Option<&GrantLapse>) -> String {
    stored.map_or_else(|| text.to_owned(), lapse)
}

pub(super) fn lapsed_step(step: &LapsedStep) -> String {
    let start = if step.is_cleanup { IN_CLEANUP } else { "" };
    let why = lapse(&step.lapse);
    format!("{start}`{}` failed on {}: {why}", step.work, step.machine)
}

/// Why a job has its phase. Empty if there is nothing to say.
pub fn why_of_job(status: &JobStatus) -> String {
    let add = |why: String, step: &LapsedStep| match step.is_cleanup {
        true => format!("{why}; {}", lapsed_step(step)),
        false => format!("{}{why}", lapsed_step(step)),
    };
    status.lapsed.iter().fold(status.why.clone(), add)
}

/// The detail of an entry of the audit log.
pub fn detail_of_act(act: &Act) -> String {
    match act.subject.as_deref() {
        Some(Subject::Run(run)) => match run.lapse.as_deref() {
            Some(stored) => format!("{}: {}", act.detail, lapse(stored)),
            None => act.detail.clone(),
        },
        Some(Subject::Pooled(pooled)) if pooled.unerased.is_some() => {
            let why = super::release_failure("", pooled.unerased.as_deref());
            format!("{}: {why}", act.detail)
        }
        Some(Subject::Job(status)) if act.action == "paused" && !status.lapsed.is_empty() => {
            why_of_job(status)
        }
        _ => act.detail.clone(),
    }
}
