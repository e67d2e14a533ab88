//! `muster cluster rotate-ca`.

use std::time::{Duration, Instant};

use clap::Args;
use muster_client::Call;
use muster_types::cluster::{
    BEGIN_CA_ROTATION, CANCEL_CA_ROTATION, CaRotation, CaRotationEnd, FINISH_CA_ROTATION,
    GET_CA_ROTATION, Nothing,
};

use super::duration::duration;
use super::trust::Authority;
use super::{Context, Error, confirm, requests};

/// Between two looks at who has the new CA.
const LOOK: Duration = Duration::from_secs(1);

const QUESTION: &str =
    "Drop the old CA? Everybody must log in again, and programs need the new ca.pem.";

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
    /// Only show whether a rotation is under way, and who lacks the new CA.
    #[arg(long, group = "step")]
    status: bool,
    /// Give up a rotation that is under way, and keep the old CA.
    #[arg(long, group = "step")]
    cancel: bool,
    /// Do not ask before the old CA is dropped.
    #[arg(short, long)]
    yes: bool,
}

pub async fn run(context: &Context, flags: RotateCa) -> Result<(), Error> {
    let Context {
        client, printer, ..
    } = context;
    if flags.status {
        let call = Call::to(&GET_CA_ROTATION, &[]).newer();
        let (status, json) = client.ask_with_json(call).await?;
        return match printer.for_programs() {
            true => printer.object(&json),
            false => printer.text(&for_people(&status)),
        };
    }
    if flags.cancel {
        client
            .send(Call::to(&CANCEL_CA_ROTATION, &[]).newer())
            .await?;
        return printer.done("the cluster keeps its CA, and trusts no other one");
    }
    let begin = Call::to(&BEGIN_CA_ROTATION, &[]).body(&Nothing {}).newer();
    let begun = client.ask(begin).await?;
    let next = begun.next_ca_pem.as_deref().and_then(Authority::parse);
    let ca_sha256 = begun
        .next_ca_sha256
        .as_deref()
        .and_then(|digest| digest.parse().ok());
    let Some((next, ca_sha256)) = next.zip(ca_sha256) else {
        return Err(Error::Usage(
            "somebody else has just ended the rotation; see `muster cluster rotate-ca --status`"
                .to_owned(),
        ));
    };
    let fingerprint = next.fingerprint;
    if flags.prepare {
        return printer.done(&format!(
            "both CAs are trusted, and ca.pem on the nodes has both; the new one has the fingerprint {fingerprint}"
        ));
    }
    eprintln!("muster: both CAs are trusted; the new one has the fingerprint {fingerprint}");
    let obstacles = wait_for_all(context, begun, flags.wait).await?;
    if flags.force {
        requests::warn(&obstacles);
    }
    // Otherwise the node refuses, and names the obstacles.
    let goes_on = flags.force || obstacles.is_empty();
    if goes_on && !flags.yes && confirm::can_ask() && !confirm::ask(QUESTION)? {
        return Err(Error::Failed(
            "both CAs stay trusted; run the command again to finish, or with --cancel".to_owned(),
        ));
    }
    let end = CaRotationEnd {
        ca_sha256,
        force: flags.force,
    };
    client
        .send(Call::to(&FINISH_CA_ROTATION, &[]).body(&end))
        .await?;
    printer
        .done("the cluster has a new CA; hand out the new ca.pem and make a backup; people run `muster context remove` and log in again")
}

fn for_people(status: &CaRotation) -> String {
    let Some(next) = status.next_ca_pem.as_deref().and_then(Authority::parse) else {
        return "No rotation of the CA is under way.\n".to_owned();
    };
    let verdict = match status.obstacles.is_empty() {
        true => {
            "All nodes and agents have it; run `muster cluster rotate-ca` to finish.".to_owned()
        }
        false => format!(
            "The old CA is still needed:\n- {}",
            status.obstacles.join("\n- ")
        ),
    };
    format!(
        "Both CAs are trusted. The new one has the fingerprint {}.\n{verdict}\n",
        next.fingerprint
    )
}

/// Returns what is still in the way when the time is up.
async fn wait_for_all(
    context: &Context,
    mut status: CaRotation,
    wait: Duration,
) -> Result<Vec<String>, Error> {
    let began = Instant::now();
    if !status.obstacles.is_empty() && !wait.is_zero() {
        eprintln!("muster: waiting, because {}", status.obstacles.join("; "));
    }
    while !status.obstacles.is_empty() && began.elapsed() < wait {
        tokio::time::sleep(LOOK).await;
        status = context.client.ask(Call::to(&GET_CA_ROTATION, &[])).await?;
    }
    Ok(status.obstacles)
}
