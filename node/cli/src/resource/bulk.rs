//! Changes all objects that a selector chooses: finds them, asks, and sends them in pieces.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use muster_client::Call;
use muster_types::bulk::{Bulk, BulkItem, BulkResult, Outcome};
use muster_types::lifecycle::PlannedEffect;
use muster_types::limits::PIECE_MAX;
use muster_types::resource::Resource;
use muster_types::values::to_json;
use muster_types::{Code, bulk};
use serde::Serialize;
use serde_json::json;

use super::list::search;
use super::select::Selector;
use super::write::Mode;
use super::{diff, impact, plan};
use crate::output::with_header;
use crate::requests::{Sent, items, pages, singular, tell, tell_of_trial};
use crate::{Context, Error, confirm};

/// How long a node may take for one piece: the time in which it plans writes, and the time for the last ones.
const PIECE_WAIT: Duration = Duration::from_secs(30);

/// How often in a row a piece is sent that makes no progress.
const ATTEMPTS: usize = 3;

/// The flags of commands that can change many objects.
#[derive(Debug, Args)]
pub struct Many {
    #[command(flatten)]
    selector: Selector,
    /// Do not ask first.
    #[arg(short, long)]
    pub yes: bool,
    #[command(flatten)]
    pub mode: Mode,
}

/// What became of the objects, and why the command stopped early, if it did.
pub struct Sending {
    pub outcomes: Vec<Sent<BulkItem>>,
    failure: Option<Error>,
}

impl Many {
    /// Whether a selector was given.
    pub fn selects(&self) -> bool {
        !self.selector.is_empty()
    }

    /// The keys of the selected objects.
    pub async fn keys(&self, context: &Context, resource: &str) -> Result<Vec<String>, Error> {
        let condition = self.selector.condition()?;
        let key = Resource::all()
            .find(|it| it.plural() == resource)
            .map_or("name", Resource::key_field);
        let found = pages(
            context,
            search(resource, condition.as_deref()).query("fields", key),
            None,
        )
        .await?;
        Ok(found
            .iter()
            .map(|item| item[key].as_str().unwrap_or_default().to_owned())
            .collect())
    }

    /// Does `verb` to each selected object. Objects that begin to match after the question are left alone.
    pub async fn run<T: Clone + Serialize>(
        &self,
        context: &Context,
        (resource, verb): (&str, &str),
        call: Call<BulkResult, Bulk<T>>,
        change: T,
        is_repeatable: bool,
    ) -> Result<(), Error> {
        let sent = self.send(context, (resource, verb), call, change).await?;
        self.report(context, sent, is_repeatable)
    }

    /// As [`Many::run`], without the report.
    pub async fn send<T: Clone + Serialize>(
        &self,
        context: &Context,
        (resource, verb): (&str, &str),
        call: Call<BulkResult, Bulk<T>>,
        change: T,
    ) -> Result<Sending, Error> {
        let condition = self.selector.condition()?;
        let (mut keys, mut spared) = (self.keys(context, resource).await?, Vec::new());
        let select = bulk::Selector {
            r#where: condition,
            ..Default::default()
        };
        let mut body = Bulk { select, change };
        let call = self.mode.of(call.newer().patience(PIECE_WAIT));
        if keys.is_empty() {
            eprintln!(
                "muster: no {} matches; nothing was done",
                singular(resource)
            );
        } else if !self.yes && !self.mode.dry_run {
            let foreseen = foresee(context, resource, &call, &mut body, &keys).await?;
            ask((resource, verb), &keys, &foreseen)?;
            // The person was told that these are skipped, so they stay out even if that changes meanwhile.
            spared = foreseen.into_iter().filter(is_skipped).collect();
        }
        let names = BTreeSet::from_iter(spared.iter().map(|item| &item.key));
        keys.retain(|key| !names.contains(key));
        let mut sent = send_pieces(context, &call, body, &keys).await?;
        if !spared.is_empty() {
            sent.outcomes
                .extend(Sent::all(spared.iter().map(to_json).collect())?);
            sent.outcomes
                .sort_by(|left, right| left.key.cmp(&right.key));
        }
        Ok(sent)
    }

    /// As [`Many::run`], or without a selector for the machines with these keys. Nobody is asked about those.
    pub async fn run_on_machines<T: Clone + Serialize>(
        &self,
        context: &Context,
        verb: &str,
        keys: &[String],
        call: Call<BulkResult, Bulk<T>>,
        change: T,
    ) -> Result<(), Error> {
        if self.selects() {
            return self
                .run(context, ("machines", verb), call, change, true)
                .await;
        }
        let body = Bulk {
            select: bulk::Selector::default(),
            change,
        };
        let call = self.mode.of(call.newer().patience(PIECE_WAIT));
        let sent = send_pieces(context, &call, body, keys).await?;
        let is_missing = |item: &Sent<BulkItem>| {
            item.code
                .as_ref()
                .is_some_and(|code| code.0 == Code::NotFound.word())
        };
        if sent.outcomes.iter().all(is_missing) {
            let reasons = Vec::from_iter(
                sent.outcomes
                    .iter()
                    .filter_map(|item| item.reason.as_deref()),
            );
            return Err(Error::NotFound(reasons.join("; ")));
        }
        self.report(context, sent, true)
    }

    /// Prints what became of each object. It is an error unless all are as they should be.
    pub fn report(
        &self,
        context: &Context,
        Sending { outcomes, failure }: Sending,
        is_repeatable: bool,
    ) -> Result<(), Error> {
        let counts = [
            Outcome::Done,
            Outcome::Unchanged,
            Outcome::Refused,
            Outcome::Left,
        ];
        let [done, unchanged, refused, left] =
            counts.map(|word| outcomes.iter().filter(|it| it.outcome == word).count());
        // Power orders also end as failed, unknown or cancelled.
        let failed = outcomes.len() - done - unchanged - refused - left;
        for outcome in &outcomes {
            tell_of_trial(&outcome.told);
            tell(&outcome.told);
        }
        if self.mode.dry_run {
            plan::tell(outcomes.iter().flat_map(|item| &item.plan));
        }
        if context.printer.for_programs() {
            context.printer.list(Sent::json_of(outcomes), &[])?;
        } else if !outcomes.is_empty() {
            let changes = outcomes
                .iter()
                .filter_map(|it| it.changes.as_ref())
                .flatten();
            context
                .printer
                .text(&changes.map(diff::lines).collect::<String>())?;
            let rows = outcomes.iter().map(|item| {
                let reason = item
                    .reason
                    .as_ref()
                    .map(|reason| format!(": {}", context.hints.with_flags(reason)));
                vec![
                    item.key.clone(),
                    item.outcome.to_string() + &reason.unwrap_or_default(),
                ]
            });
            context
                .printer
                .text(&with_header(&["KEY", "RESULT"], rows))?;
        }
        self.mode.remind();
        let mut summary =
            format!("{done} done, {unchanged} unchanged, {refused} refused, {left} left");
        if failed > 0 {
            summary += &format!(", {failed} not done");
        }
        if let Some(error) = failure {
            summary = format!("{error}\nmuster: {summary}");
        }
        if left > 0 {
            summary += match is_repeatable {
                true => "; run the command again to go on",
                false => {
                    "; select only those that are left, or it is done to the others a second time"
                }
            };
        }
        match (done + unchanged, refused + left + failed) {
            (_, 0) => Ok(()),
            (0, _) => Err(Error::Failed(summary)),
            _ => Err(Error::PartlyDone(summary)),
        }
    }
}

/// On a terminal: what a dry run says about each object.
async fn foresee<T: Clone + Serialize>(
    context: &Context,
    resource: &str,
    call: &Call<BulkResult, Bulk<T>>,
    body: &mut Bulk<T>,
    keys: &[String],
) -> Result<Vec<BulkItem>, Error> {
    let mut items = Vec::new();
    if !confirm::can_ask() || !impact::can_hurt(resource) {
        return Ok(items);
    }
    let mut rest = keys.to_vec();
    while !rest.is_empty() {
        body.select.keys = Some(rest.drain(..rest.len().min(PIECE_MAX)).collect());
        let answer = impact::preview(context, call.clone().body(body).dry_run()).await?;
        let (left, seen): (Vec<_>, Vec<_>) = answer
            .into_iter()
            .flat_map(|answer| answer.items)
            .partition(|item| item.outcome == Outcome::Left);
        if !seen.is_empty() {
            rest.extend(left.into_iter().map(|item| item.key));
        }
        items.extend(seen);
    }
    Ok(items)
}

fn is_skipped(item: &BulkItem) -> bool {
    item.plan
        .as_ref()
        .is_some_and(|plan| plan.effect == PlannedEffect::Skipped)
}

/// Says what will be done and whom it hurts, and asks.
fn ask(
    (resource, verb): (&str, &str),
    keys: &[String],
    foreseen: &[BulkItem],
) -> Result<(), Error> {
    let skipped = BTreeSet::from_iter(
        foreseen
            .iter()
            .filter(|item| is_skipped(item))
            .map(|item| &item.key),
    );
    let keys = Vec::from_iter(keys.iter().filter(|key| !skipped.contains(key)).cloned());
    let noun = match keys.len() {
        0 => return Ok(()),
        1 => singular(resource),
        _ => resource,
    };
    eprintln!(
        "muster: this will {verb} {} {noun}: {}",
        keys.len(),
        confirm::some_of(&keys)
    );
    plan::tell(foreseen.iter().flat_map(|item| &item.plan));
    foreseen.iter().for_each(|item| tell(&item.told));
    confirm::require("Continue?")
}

async fn send_pieces<T: Clone + Serialize>(
    context: &Context,
    call: &Call<BulkResult, Bulk<T>>,
    mut body: Bulk<T>,
    keys: &[String],
) -> Result<Sending, Error> {
    let (mut outcomes, mut failure) = (Vec::new(), None);
    for piece in keys.chunks(PIECE_MAX) {
        let left = piece
            .iter()
            .map(|key| json!({"key": key, "outcome": Outcome::Left}));
        let mut left = Sent::all(left.collect())?;
        if failure.is_none() {
            failure = send(context, call, &mut body, &mut left, &mut outcomes)
                .await
                .err();
        }
        outcomes.extend(left);
    }
    match failure {
        Some(error) if outcomes.iter().all(|it| it.outcome == Outcome::Left) => Err(error),
        failure => Ok(Sending { outcomes, failure }),
    }
}

/// Sends one piece until nothing of it is `left`, or it makes no progress.
async fn send<T: Clone + Serialize>(
    context: &Context,
    call: &Call<BulkResult, Bulk<T>>,
    body: &mut Bulk<T>,
    left: &mut Vec<Sent<BulkItem>>,
    outcomes: &mut Vec<Sent<BulkItem>>,
) -> Result<(), Error> {
    let mut in_vain = 0;
    while !left.is_empty() && in_vain < ATTEMPTS {
        body.select.keys = Some(left.iter().map(|item| item.key.clone()).collect());
        let answer = context.client.json(call.clone().body(body)).await?;
        let (still, ended): (Vec<_>, Vec<_>) = Sent::<BulkItem>::all(items(answer))?
            .into_iter()
            .partition(|it| it.outcome == Outcome::Left);
        in_vain = if ended.is_empty() { in_vain + 1 } else { 0 };
        *left = still;
        outcomes.extend(ended);
    }
    // Without a quorum the other pieces would only wait as long.
    let mut codes = left.iter().filter_map(|it| it.code.as_ref());
    match codes.any(|code| code.0 == "unavailable" || code.0 == "timeout") {
        true => Err(Error::NoQuorum),
        false => Ok(()),
    }
}
