//! `muster RESOURCE wait`: ends when a condition holds, through whichever node is alive.

use std::time::{Duration, Instant};

use clap::Args;
use muster_client::{Call, Error as ClientError};
use muster_types::objects::{WAIT, WaitQuery};

use crate::duration::Timeout;
use crate::requests::singular;
use crate::{Context, Error};

const TIMEOUT_DEFAULT: Duration = Duration::from_secs(30 * 60);

/// How long one request waits, and how much later its answer may come. After that the node counts as frozen.
const TURN: Duration = Duration::from_secs(20);
const GRACE: Duration = Duration::from_secs(7);

/// The pause after no node has answered.
const PAUSE: Duration = Duration::from_millis(500);

/// What `wait` takes.
#[derive(Debug, Args)]
pub struct WaitOptions {
    /// Key, as in the first column of `list`.
    key: String,
    /// The condition, as in `phase=installed`. Anything that `list --where` takes, or `exists` or `deleted`.
    #[arg(long = "for", value_name = "FIELD=VALUE")]
    condition: String,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, resource: &str, options: WaitOptions) -> Result<(), Error> {
    let WaitOptions {
        key,
        condition,
        timeout,
    } = options;
    let begun = Instant::now();
    let left = || {
        timeout
            .0
            .unwrap_or(TIMEOUT_DEFAULT)
            .saturating_sub(begun.elapsed())
    };
    // The first request does not wait. It shows whether any node can do this at all.
    let (mut turn, mut was_answered, mut has_warned) = (Duration::ZERO, false, false);
    let mut last = None;
    let answer = loop {
        let query = WaitQuery {
            r#for: condition.clone(),
            timeout_secs: turn.as_millis().div_ceil(1000).try_into().ok(),
        };
        let call = Call::to(&WAIT, &[resource, &key])
            .with(&query)
            .newer()
            .once();
        match context.client.ask(call.patience(turn + GRACE)).await {
            Ok(answer) => break answer,
            Err(ClientError::Problem {
                code, detail, body, ..
            }) if code == "not_met" => {
                if left().is_zero() {
                    return Err(Error::TimedOut(detail));
                }
                // What has changed may never lead to the condition, as when an install is cancelled.
                if last.replace(detail.clone()).is_some_and(|it| it != detail) {
                    let values = &body["values"];
                    eprintln!("muster: {key} has changed, and it has {values}; still waiting");
                }
                (was_answered, has_warned) = (true, false);
            }
            Err(error) if !left().is_zero() && may_pass(&error, was_answered) => {
                if !std::mem::replace(&mut has_warned, true) {
                    eprintln!("muster: {error}; still waiting");
                }
                tokio::time::sleep(PAUSE).await;
            }
            Err(error) => return Err(error.into()),
        }
        turn = left().min(TURN);
    };
    match context.printer.for_programs() {
        true => context.printer.object(&answer.object),
        false => context
            .printer
            .done(&format!("{} {key}: {condition}", singular(resource))),
    }
}

/// Whether a node may answer later.
fn may_pass(error: &ClientError, was_answered: bool) -> bool {
    match error {
        ClientError::Unreachable { advice, .. } => was_answered || !advice.lasting,
        ClientError::OlderNode(_) => was_answered,
        ClientError::Problem { status, .. } => matches!(status, 502..=504),
        ClientError::Unreadable(_) => false,
        ClientError::Unknown { .. } | ClientError::Setup(_) | ClientError::File { .. } => false,
    }
}
