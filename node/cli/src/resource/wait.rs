//! `muster RESOURCE wait`: ends when a condition holds, through whichever node is alive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use clap::Args;
use futures::StreamExt as _;
use muster_client::{ApiCall, ClientError};
use muster_types::objects::{WAIT, WaitQuery};
use serde_json::Value;

use super::Selection;
use crate::duration::Timeout;
use crate::output::plain;
use crate::overview::Overview;
use crate::requests::singular;
use crate::{CliError, Context, overview, progress, terminal};

const TIMEOUT_DEFAULT: Duration = Duration::from_secs(30 * 60);

/// How long one request waits, and how much later its answer may come. After that the node counts as frozen.
const TURN: Duration = Duration::from_secs(20);
const GRACE: Duration = Duration::from_secs(7);

/// How long it waits for a machine, whose status is shown between two requests.
const MACHINE_TURN: Duration = Duration::from_secs(3);

/// For how many objects the command waits at a time. The others follow when these have met the condition.
const WAITS_AT_ONCE: usize = 100;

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

pub async fn run(context: &Context, resource: &str, options: WaitOptions) -> Result<(), CliError> {
    let wait = Wait {
        context,
        resource,
        condition: &options.condition,
        begun: Instant::now(),
        timeout: options.timeout.0.unwrap_or(TIMEOUT_DEFAULT),
    };
    let keys = match options.condition.trim() {
        "deleted" => options.selection.find(context, resource).await?,
        _ => options.selection.find_some(context, resource).await?,
    };
    let mut objects = progress::step("waiting", wait.until_all_met(&keys)).await?;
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

    /// Returns the objects in the order of their keys. A time-out names all that are late; any other error ends the wait.
    async fn until_all_met(&self, keys: &[String]) -> Result<Vec<Value>, CliError> {
        let waits = futures::stream::iter(keys.iter().enumerate())
            .map(|(index, key)| async move { (index, self.until_met(key).await) });
        let mut waits = waits.buffer_unordered(WAITS_AT_ONCE);
        let (mut objects, mut late) = (BTreeMap::new(), BTreeSet::new());
        while let Some((index, result)) = waits.next().await {
            match result {
                Err(CliError::TimedOut(why)) => late.extend([why]),
                result => objects.extend([(index, result?)]),
            }
        }
        if late.is_empty() {
            return Ok(objects.into_values().collect());
        }
        Err(CliError::TimedOut(
            late.into_iter().collect::<Vec<_>>().join("\nmuster: "),
        ))
    }

    /// Returns the object when it meets the condition.
    async fn until_met(&self, key: &str) -> Result<Value, CliError> {
        // The first request does not wait. It shows whether any node can do this at all.
        let (mut turn, mut has_warned, mut last_state) = (Duration::ZERO, false, None);
        loop {
            let query = WaitQuery {
                r#for: self.condition.to_owned(),
                timeout_secs: turn.as_millis().div_ceil(1000).try_into().ok(),
            };
            let call = ApiCall::to(&WAIT, &[self.resource, key])
                .with(&query)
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
                Err(ClientError::Problem { code, body, .. }) if code == "not_met" => {
                    let (state, has_failed) = self.state(key, &body["values"]).await;
                    if self.left().is_zero() {
                        return Err(CliError::TimedOut(format!(
                            "{} `{key}` did not meet `{}` in time: {state}",
                            singular(self.resource),
                            self.condition
                        )));
                    }
                    // A change or a failure may never lead to the condition.
                    if last_state
                        .replace(state.clone())
                        .map_or(has_failed, |last| last != state)
                    {
                        eprintln!("muster: {key}: {state}; still waiting");
                    }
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

    /// Where an object stands, and whether it is a machine that has failed. `values` has the fields of the condition.
    async fn state(&self, key: &str, values: &Value) -> (String, bool) {
        let mut machine = None;
        if self.is_for_machines() {
            machine = overview::of_key(self.context, key).await.ok();
        }
        let mut parts: Vec<String> = machine.iter().map(Overview::status_with_reason).collect();
        for (field, value) in values.as_object().into_iter().flatten() {
            if machine.is_none() || !matches!(field.as_str(), "status" | "phase") {
                parts.push(format!("{field} is {}", plain(value)));
            }
        }
        (
            terminal::one_line(&parts.join(", ")),
            machine.is_some_and(|machine| machine.has_failed()),
        )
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
