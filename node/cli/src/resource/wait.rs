//! `muster RESOURCE wait`: ends when a condition holds, through whichever node is alive.

use std::time::{Duration, Instant};

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::{Call, Error as ClientError};
use muster_types::objects::{WAIT, WaitQuery};
use serde_json::Value;

use super::Selection;
use super::selection::REQUESTS_AT_ONCE;
use crate::duration::Timeout;
use crate::output::plain;
use crate::requests::singular;
use crate::{Context, Error, overview, progress, terminal};

const TIMEOUT_DEFAULT: Duration = Duration::from_secs(30 * 60);

/// How long one request waits, and how much later its answer may come. After that the node counts as frozen.
const TURN: Duration = Duration::from_secs(20);
const GRACE: Duration = Duration::from_secs(7);

/// How long it waits for a machine, whose status is shown between two requests.
const MACHINE_TURN: Duration = Duration::from_secs(3);

/// The pause after no node has answered.
const PAUSE: Duration = Duration::from_millis(500);

/// What `wait` takes.
#[derive(Debug, Args)]
pub struct WaitOptions {
    #[command(flatten)]
    selection: Selection,
    /// The condition, as in `status=installed`. Anything that `list --where` takes, or `exists` or `deleted`.
    #[arg(long = "for", value_name = "FIELD=VALUE")]
    condition: String,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, resource: &str, options: WaitOptions) -> Result<(), Error> {
    let wait = Wait {
        context,
        resource,
        condition: &options.condition,
        begun: Instant::now(),
        timeout: options.timeout.0.unwrap_or(TIMEOUT_DEFAULT),
    };
    let keys = options.selection.find_some(context, resource).await?;
    let waits = futures::stream::iter(&keys)
        .map(|key| wait.until_met(key))
        .buffered(REQUESTS_AT_ONCE);
    let mut objects: Vec<Value> = progress::step("waiting", waits.try_collect()).await?;
    match options.selection.only() {
        _ if !context.printer.for_programs() => Ok(()),
        Some(_) => context.printer.object(&objects.pop().unwrap_or_default()),
        None => context.printer.object(&objects.into()),
    }
}

struct Wait<'a> {
    context: &'a Context,
    resource: &'a str,
    condition: &'a str,
    begun: Instant,
    timeout: Duration,
}

impl Wait<'_> {
    fn left(&self) -> Duration {
        self.timeout.saturating_sub(self.begun.elapsed())
    }

    fn is_for_machines(&self) -> bool {
        self.resource == "machines"
    }

    /// Returns the object when it meets the condition.
    async fn until_met(&self, key: &str) -> Result<Value, Error> {
        // The first request does not wait. It shows whether any node can do this at all.
        let (mut turn, mut has_warned, mut last_state) = (Duration::ZERO, false, None);
        loop {
            let query = WaitQuery {
                r#for: self.condition.to_owned(),
                timeout_secs: turn.as_millis().div_ceil(1000).try_into().ok(),
            };
            let call = Call::to(&WAIT, &[self.resource, key])
                .with(&query)
                .newer()
                .once();
            match self.context.client.ask(call.patience(turn + GRACE)).await {
                Ok(answer) => {
                    self.context.printer.done(&format!(
                        "{} {key}: {}",
                        singular(self.resource),
                        self.condition
                    ))?;
                    return Ok(answer.object);
                }
                Err(ClientError::Problem {
                    code, detail, body, ..
                }) if code == "not_met" => {
                    if self.left().is_zero() {
                        return Err(Error::TimedOut(detail));
                    }
                    self.tell_state(key, &body["values"], &mut last_state).await;
                    has_warned = false;
                }
                Err(error) if !self.left().is_zero() && may_pass(&error, last_state.is_some()) => {
                    if !std::mem::replace(&mut has_warned, true) {
                        eprintln!("muster: {error}; still waiting");
                    }
                    tokio::time::sleep(PAUSE).await;
                }
                Err(error) => return Err(error.into()),
            }
            turn = self.left().min(if self.is_for_machines() {
                MACHINE_TURN
            } else {
                TURN
            });
        }
    }

    /// Tells of a change or a failure, because it may never lead to the condition.
    async fn tell_state(&self, key: &str, values: &Value, last: &mut Option<String>) {
        let mut machine = None;
        if self.is_for_machines() {
            machine = overview::of_key(self.context, key).await.ok();
        }
        let state = match &machine {
            Some(machine) => machine.status_with_reason(),
            None => {
                let fields = values.as_object().into_iter().flatten();
                fields
                    .map(|(field, value)| format!("{field} is {}", plain(value)))
                    .collect::<Vec<_>>()
                    .join(", ")
            }
        };
        let has_failed = machine.is_some_and(|machine| machine.has_failed());
        if last
            .replace(state.clone())
            .map_or(has_failed, |last| last != state)
        {
            eprintln!(
                "muster: {key}: {}; still waiting",
                terminal::one_line(&state)
            );
        }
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
