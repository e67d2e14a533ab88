//! `muster cluster rotate-ca`.

use std::time::{Duration, Instant};

use clap::Args;
use muster_client::ApiCall;
use muster_model::Sha256;
use muster_types::cluster::{
    BEGIN_CA_ROTATION, CANCEL_CA_ROTATION, CaRotation, CaRotationEnd, FINISH_CA_ROTATION,
    GET_CA_ROTATION, Nothing, RotationBackup,
};

use super::duration::duration;
use super::output::table;
use super::trust::Authority;
use super::{CliError, Context, confirm, requests};

/// Between two looks at who has the new CA.
const LOOK: Duration = Duration::from_secs(1);

/// How long a node may take to encrypt all secrets of a large site again.
pub const RESEALING: Duration = Duration::from_secs(300);

/// How long the command waits for the scheduled backup that follows a rotation.
const BACKUP_WAIT: Duration = Duration::from_secs(60);

const QUESTION: &str = "Drop the old keys and the old CA? Other people must log in again, and programs need the new ca.pem.";

/// The flags of `muster cluster rotate-ca`.
#[derive(Debug, Args)]
pub struct RotateCa {
    /// Wait at most this long until all nodes and agents have the new CA.
    #[arg(long, value_name = "TIME", default_value = "6m", value_parser = duration)]
    wait: Duration,
    /// Only add the new CA, so that you can hand it out. Run the command again to finish.
    #[arg(long, group = "step")]
    prepare: bool,
    /// After the wait, drop the old CA even if nodes or agents lack the new one. These agents must enroll again.
    #[arg(long, group = "step")]
    force: bool,
    /// Only show whether a rotation is under way, and all that it would lock out or wait for.
    #[arg(long, group = "step")]
    status: bool,
    /// Give up a rotation that is under way, and keep the old CA.
    #[arg(long, group = "step")]
    cancel: bool,
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
}

pub async fn run(context: &Context, flags: RotateCa) -> Result<(), CliError> {
    let Context {
        client, printer, ..
    } = context;
    if flags.cancel {
        client.send(ApiCall::to(&CANCEL_CA_ROTATION, &[])).await?;
        return printer.done("the cluster keeps its CA, and trusts no other one");
    }
    let call = ApiCall::to(&GET_CA_ROTATION, &[]);
    let (status, json) = client.ask_with_json(call).await?;
    if flags.status {
        return match printer.for_programs() {
            true => printer.object(&json),
            false => printer.text(&for_people(&status)),
        };
    }
    if status.next_ca_sha256.is_none() && !status.affected.is_empty() {
        eprint!("muster: {}", affected(&status));
        let question = "Begin anyway? Nobody is locked out before the last step.";
        flags.confirm(question, "nothing was changed")?;
    }
    let (begun, next, ca_sha256) = begin(context).await?;
    let fingerprint = next.fingerprint;
    if flags.prepare {
        return printer.done(&format!(
            "both CAs are trusted, and ca.pem on the nodes has both; the new one has the fingerprint {fingerprint}"
        ));
    }
    eprintln!("muster: both CAs are trusted; the new one has the fingerprint {fingerprint}");
    let obstacles = wait_for_all(context, begun, flags.wait).await?;
    finish(context, &flags, &obstacles, ca_sha256).await?;
    if let Some(ca) = &context.ca {
        ca.replace(&next.pem)?;
    }
    let next = next_step(wait_for_backup(context).await);
    printer.done(&format!(
        "the cluster has a new CA; {next}; hand out the new ca.pem; other people run `muster context remove` and log in again"
    ))
}

fn next_step(status: Option<CaRotation>) -> &'static str {
    let Some(status) = status else {
        return "run `muster doctor` to see whether it has a backup";
    };
    match (status.has_old_keys, status.backup) {
        (Some(true) | None, _) => {
            "the old keys for secrets are still there, so run `muster cluster rotate-keys`, and then make a backup"
        }
        (Some(false), Some(RotationBackup::Done)) => {
            "all keys are new, and a scheduled backup has them"
        }
        (Some(false), _) => {
            "all keys are new; make a backup now, because earlier ones have the old keys"
        }
    }
}

impl RotateCa {
    /// Asks on a terminal. `outcome` says what holds after a no.
    fn confirm(&self, question: &str, outcome: &str) -> Result<(), CliError> {
        match self.yes || !confirm::can_ask() || confirm::ask(question)? {
            true => Ok(()),
            false => Err(CliError::Failed(outcome.to_owned())),
        }
    }
}

/// Begins a rotation, or finds the one that is under way. Returns it with the new CA and its digest.
async fn begin(context: &Context) -> Result<(CaRotation, Authority, Sha256), CliError> {
    let call = ApiCall::to(&BEGIN_CA_ROTATION, &[]).body(&Nothing {});
    let begun = context.client.ask(call).await?;
    let next = begun.next_ca_pem.as_deref().and_then(Authority::parse);
    let digest = begun.next_ca_sha256.as_deref();
    let Some((next, digest)) = next.zip(digest.and_then(|digest| digest.parse().ok())) else {
        return Err(CliError::Usage(
            "somebody else has just ended the rotation; see `muster cluster rotate-ca --status`"
                .to_owned(),
        ));
    };
    // With both CAs, the context works whether or not the last step succeeds.
    if let Some(ca) = &context.ca {
        ca.add(&next)?;
    }
    Ok((begun, next, digest))
}

async fn finish(
    context: &Context,
    flags: &RotateCa,
    obstacles: &[String],
    ca_sha256: Sha256,
) -> Result<(), CliError> {
    let force = flags.force;
    if force {
        requests::warn(obstacles);
    }
    // Otherwise the node refuses, and names the obstacles.
    if force || obstacles.is_empty() {
        let outcome = "both CAs stay trusted; run the command again to finish, or with --cancel";
        flags.confirm(QUESTION, outcome)?;
    }
    let call = ApiCall::to(&FINISH_CA_ROTATION, &[]).body(&CaRotationEnd { ca_sha256, force });
    context.client.send(call.patience(RESEALING)).await?;
    Ok(())
}

/// Waits while a node is about to make a backup. A new connection may fail now, because this process has the old CA.
async fn wait_for_backup(context: &Context) -> Option<CaRotation> {
    let began = Instant::now();
    loop {
        let call = ApiCall::to(&GET_CA_ROTATION, &[]);
        let status = context.client.ask(call).await.ok()?;
        if status.backup != Some(RotationBackup::Scheduled) || began.elapsed() > BACKUP_WAIT {
            return Some(status);
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn affected(status: &CaRotation) -> String {
    let list = table(&status.affected, &["kind", "name", "reason"]);
    format!("A rotation waits for these, and with --force goes on without them:\n{list}")
}

fn for_people(status: &CaRotation) -> String {
    let next = status.next_ca_pem.as_deref().and_then(Authority::parse);
    let state = match &next {
        Some(next) => format!(
            "Both CAs are trusted. The new one has the fingerprint {}.",
            next.fingerprint
        ),
        None => "No rotation of the CA is under way.".to_owned(),
    };
    let rest = if !status.affected.is_empty() {
        affected(status)
    } else if next.is_some() {
        "All nodes and agents have it; run `muster cluster rotate-ca` to finish.\n".to_owned()
    } else {
        String::new()
    };
    format!("{state}\n{rest}")
}

/// Returns what is still in the way when the time is up.
async fn wait_for_all(
    context: &Context,
    mut status: CaRotation,
    wait: Duration,
) -> Result<Vec<String>, CliError> {
    let began = Instant::now();
    if !status.obstacles.is_empty() && !wait.is_zero() {
        eprintln!("muster: waiting: {}", status.obstacles.join(". "));
    }
    while !status.obstacles.is_empty() && began.elapsed() < wait {
        tokio::time::sleep(LOOK).await;
        status = context
            .client
            .ask(ApiCall::to(&GET_CA_ROTATION, &[]))
            .await?;
    }
    Ok(status.obstacles)
}
