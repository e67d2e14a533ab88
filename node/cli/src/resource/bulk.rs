//! Changes all objects that a selector chooses: finds them, asks, and sends them in pieces.

use std::time::Duration;

use clap::Args;
use muster_client::Call;
use muster_types::bulk;
use muster_types::bulk::{Bulk, BulkItem, BulkResult, Outcome};
use muster_types::limits::PIECE_MAX;
use muster_types::resource::Resource;
use serde::Serialize;
use serde_json::json;

use super::list::search;
use super::select::Selector;
use super::write::Mode;
use super::{diff, impact};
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
        let keys = self.keys(context, resource).await?;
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
            let noun = if keys.len() == 1 {
                singular(resource)
            } else {
                resource
            };
            eprintln!(
                "muster: this will {verb} {} {noun}: {}",
                keys.len(),
                confirm::some_of(&keys)
            );
            if confirm::can_ask() && impact::can_hurt(resource) {
                tell_beforehand(context, &call, &mut body, &keys).await?;
            }
            confirm::require("Continue?")?;
        }
        let (mut outcomes, mut failure) = (Vec::new(), None);
        for piece in keys.chunks(PIECE_MAX) {
            let left = piece
                .iter()
                .map(|key| json!({"key": key, "outcome": Outcome::Left}));
            let mut left = Sent::all(left.collect())?;
            if failure.is_none() {
                failure = send(context, &call, &mut body, &mut left, &mut outcomes)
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

/// Prints the warnings of a dry run, which say whom the change hurts.
async fn tell_beforehand<T: Clone + Serialize>(
    context: &Context,
    call: &Call<BulkResult, Bulk<T>>,
    body: &mut Bulk<T>,
    keys: &[String],
) -> Result<(), Error> {
    for piece in keys.chunks(PIECE_MAX) {
        body.select.keys = Some(piece.iter().cloned().collect());
        let answer = impact::preview(context, call.clone().body(body).dry_run()).await?;
        for item in answer.iter().flat_map(|it| &it.items) {
            tell(&item.told);
        }
    }
    Ok(())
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
