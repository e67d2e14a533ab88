//! The requests that confirm or cancel work from before a restore.
//!
//! A decision is the usual request for the kind of its entry, so it has the same permissions, checks and audit entries.

use muster_client::ApiCall;
use muster_model::command::Steering;
use muster_types::access::CONFIRM_PASSWORD;
use muster_types::claims::{
    ClaimTransfer, OFFER_MACHINES, Offer, RELEASE_MACHINES, Release, TRANSFER_CLAIMS,
    WITHDRAW_MACHINES, Withdrawal,
};
use muster_types::jobs::{JobDecision, STEER_JOB};
use muster_types::machines::{CANCEL_INSTALL, INSTALL_MACHINE, InstallOrder};
use muster_types::objects::{PATCH_OBJECT, PatchBody};
use muster_types::pending::{PendingKind, PendingWork};
use serde_json::json;

use crate::CliError;
use crate::resource::disk_flags::DiskFlags;

/// A decision about one entry.
pub struct PendingDecision<'a> {
    pub work: &'a PendingWork,
    pub effect: &'a str,
    pub erases: bool,
    pub requests: Vec<ApiCall>,
}

pub fn confirmation<'a>(
    work: &'a PendingWork,
    disks: &DiskFlags,
) -> Result<PendingDecision<'a>, CliError> {
    let requests = match (&work.kind, work.job) {
        (PendingKind::Install, _) => vec![disks.add_to(install(work))],
        (PendingKind::Release | PendingKind::Job, Some(job)) => {
            let retry = (!work.interrupted.is_empty())
                .then(|| steer(job, Steering::Retry, &work.interrupted));
            retry
                .into_iter()
                .chain([steer(job, Steering::Resume, &[])])
                .collect()
        }
        (PendingKind::Release, None) => vec![release(work)],
        (PendingKind::Claim, _) => {
            let transfer = ClaimTransfer {
                holder: work.key.clone(),
                user: work.user.clone().unwrap_or_default(),
                ssh_keys: Vec::new(),
            };
            vec![ApiCall::to(&TRANSFER_CLAIMS, &[]).body(&transfer).cast()]
        }
        (PendingKind::Offer, _) => {
            let offer = Offer {
                pool: work.key.clone(),
                machines: work.machines.clone(),
            };
            vec![disks.add_to(ApiCall::to(&OFFER_MACHINES, &[]).body(&offer).cast())]
        }
        (PendingKind::User, _) => vec![ApiCall::to(&CONFIRM_PASSWORD, &[work.key.as_str()]).cast()],
        (PendingKind::Rule, _) => {
            return Err(CliError::Usage(format!(
                "`{}` needs no confirmation; add the machines that came after the backup, then run `muster cluster resume`",
                work.id
            )));
        }
        (PendingKind::Job | PendingKind::Other(_), _) => return Err(unknown(work)),
    };
    Ok(PendingDecision {
        work,
        effect: &work.confirm,
        erases: work.confirm_erases,
        requests,
    })
}

pub fn cancellation(work: &PendingWork) -> Result<PendingDecision<'_>, CliError> {
    let request = match (&work.kind, work.job) {
        (PendingKind::Install, _) => ApiCall::to(&CANCEL_INSTALL, &[work.key.as_str()]).cast(),
        (PendingKind::Release | PendingKind::Offer, _) => {
            let machines = work.machines.clone();
            ApiCall::to(&WITHDRAW_MACHINES, &[])
                .body(&Withdrawal { machines })
                .cast()
        }
        (PendingKind::Claim, _) => release(work),
        (PendingKind::Job, Some(job)) => steer(job, Steering::Cancel, &[]),
        (PendingKind::Rule, _) => ApiCall::to(&PATCH_OBJECT, &["rules", work.key.as_str()])
            .body(&PatchBody(json!({"overwrite": false})))
            .cast(),
        (PendingKind::User, _) => ApiCall::to(&PATCH_OBJECT, &["users", work.key.as_str()])
            .body(&PatchBody(json!({"disabled": true})))
            .cast(),
        (PendingKind::Job | PendingKind::Other(_), _) => return Err(unknown(work)),
    };
    // Otherwise the machine would stay in the paused job.
    let release_job = work.job.filter(|_| work.kind == PendingKind::Release);
    let stop = release_job.map(|job| steer(job, Steering::Cancel, &[]));
    Ok(PendingDecision {
        work,
        effect: &work.cancel,
        erases: work.cancel_erases,
        requests: stop.into_iter().chain([request]).collect(),
    })
}

/// A new request takes the place of the suspended one.
fn install(work: &PendingWork) -> ApiCall {
    let order = InstallOrder {
        bootenv: work.bootenv.clone().unwrap_or_default(),
        attempts: None,
        power: false,
        virtual_media: false,
        macs: Vec::new(),
        ssh_keys: Vec::new(),
        user_data: None,
    };
    ApiCall::to(&INSTALL_MACHINE, &[work.key.as_str()])
        .body(&order)
        .cast()
}

/// By name, because a release by holder leaves out machines from before a restore.
fn release(work: &PendingWork) -> ApiCall {
    let release = Release {
        machines: work.machines.clone(),
        holder: None,
        claim: None,
    };
    ApiCall::to(&RELEASE_MACHINES, &[]).body(&release).cast()
}

fn steer(job: u64, action: Steering, machines: &[String]) -> ApiCall {
    let decision = JobDecision {
        action,
        machines: machines.to_vec(),
    };
    ApiCall::to(&STEER_JOB, &[job.to_string().as_str()])
        .body(&decision)
        .cast()
}

fn unknown(work: &PendingWork) -> CliError {
    CliError::Failed(format!(
        "this version cannot decide `{}`; use the `muster` of the nodes' version",
        work.id
    ))
}
