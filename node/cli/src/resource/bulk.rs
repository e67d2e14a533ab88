//! Changes several objects: finds them, asks, and sends them in pieces.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use muster_client::ApiCall;
use muster_model::NameOrder;
use muster_types::bulk;
use muster_types::bulk::{Bulk, BulkItem, BulkResult, Outcome};
use muster_types::lifecycle::{PlannedEffect, PlannedMachine};
use muster_types::limits::PIECE_MAX;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::json;

use super::disk_flags::{DiskFlags, is_data_loss};
use super::outcomes::Outcomes;
use super::{Selection, impact};
use crate::requests::{Sent, items, singular};
use crate::resource::consent::{Consent, Review};
use crate::{CliError, Context, confirm};

/// How long a node may take for one piece: the time in which it plans writes, and the time for the last ones.
const PIECE_WAIT: Duration = Duration::from_secs(30);

/// How often in a row a piece is sent that makes no progress.
const ATTEMPTS: usize = 3;

/// A change of several objects.
pub struct Many<'a> {
    pub resource: &'a str,
    pub selection: &'a Selection,
    /// Completes the sentence "this will … 3 machines".
    pub verb: &'a str,
    pub consent: Consent,
    /// Whether a person is asked even about objects that they have named, and that nobody uses.
    pub is_disruptive: bool,
    /// What the change may erase.
    pub disks: DiskFlags,
}

/// The objects of one request, and what it may erase.
struct BulkPiece {
    keys: Vec<String>,
    disks: DiskFlags,
}

/// What a person is shown of the disks of many machines.
#[derive(Default)]
struct ShownDisks {
    plans: BTreeMap<String, PlannedMachine>,
    /// The machines for which a yes takes the place of `--reinstall`.
    with_data: BTreeSet<String>,
}

impl ShownDisks {
    /// Machines with data get requests of their own, so that the others do not get `reinstall`.
    fn pieces(&self, keys: Vec<String>, disks: &DiskFlags) -> Vec<BulkPiece> {
        let (with_data, others): (Vec<_>, Vec<_>) = keys
            .into_iter()
            .partition(|key| self.with_data.contains(key));
        let mut pieces = Vec::new();
        for (keys, reinstall) in [(others, disks.reinstall), (with_data, true)] {
            for keys in keys.chunks(PIECE_MAX) {
                let plan = keys.iter().filter_map(|key| self.plans.get(key));
                pieces.push(BulkPiece {
                    keys: keys.to_vec(),
                    disks: disks.with_reinstall(reinstall).held_to(plan),
                });
            }
        }
        pieces
    }
}

impl<'a> Many<'a> {
    pub fn machines(selection: &'a Selection, verb: &'a str, consent: Consent) -> Self {
        Self {
            resource: "machines",
            selection,
            verb,
            consent,
            is_disruptive: false,
            disks: DiskFlags::default(),
        }
    }

    /// Changes each object, and reports. Objects that begin to match after the question are left alone.
    pub async fn run<T: Clone + Serialize>(
        &self,
        context: &Context,
        call: ApiCall<BulkResult, Bulk<T>>,
        change: T,
    ) -> Result<(), CliError> {
        self.send(context, call, change)
            .await?
            .report(context, self.consent.mode)
    }

    /// As [`Many::run`], without the report.
    pub async fn send<T: Clone + Serialize>(
        &self,
        context: &Context,
        call: ApiCall<BulkResult, Bulk<T>>,
        change: T,
    ) -> Result<Outcomes, CliError> {
        let mut keys = self.keys(context).await?;
        let select = bulk::Selector {
            r#where: self.selection.selector.condition()?,
            ..Default::default()
        };
        let mut body = Bulk { select, change };
        let call = self.consent.mode.of(call.patience(PIECE_WAIT));
        let (mut foreseen, mut shown) = (Vec::new(), ShownDisks::default());
        if self.consent.asks() && impact::can_hurt(self.resource) {
            (foreseen, shown) = self.rehearse(context, &call, &mut body, &keys).await?;
        }
        let left_out = self.ask(&mut keys, foreseen)?;
        let pieces = shown.pieces(keys, &self.disks);
        let mut outcomes = send_pieces(context, &call, body, pieces).await?;
        if !left_out.is_empty() || !shown.with_data.is_empty() {
            outcomes.items.extend(left_out);
            outcomes
                .items
                .sort_by(|left, right| NameOrder::Numbers.compare(&left.key, &right.key));
        }
        Ok(outcomes)
    }

    /// The dry run before a question. Machines that are refused for their data are tried again with `reinstall`.
    async fn rehearse<T: Clone + Serialize>(
        &self,
        context: &Context,
        call: &ApiCall<BulkResult, Bulk<T>>,
        body: &mut Bulk<T>,
        keys: &[String],
    ) -> Result<(Vec<BulkItem>, ShownDisks), CliError> {
        let mut items = foresee(context, &self.disks.add_to(call.clone()), body, keys).await?;
        let refused = items
            .iter()
            .filter(|item| item.code.as_ref().is_some_and(|code| is_data_loss(&code.0)));
        let refused = Vec::from_iter(refused.map(|item| item.key.clone()));
        let reinstalling = self.disks.with_reinstall(true).add_to(call.clone());
        let again = foresee(context, &reinstalling, body, &refused).await?;
        let with_data = BTreeSet::from_iter(again.iter().map(|item| item.key.clone()));
        items.retain(|item| !with_data.contains(&item.key));
        items.extend(again);
        let mut plans = BTreeMap::new();
        for item in &mut items {
            item.reason = item.reason.take().map(|why| context.hints.with_flags(&why));
            plans.extend(item.plan.clone().map(|plan| (item.key.clone(), plan)));
        }
        Ok((items, ShownDisks { plans, with_data }))
    }

    /// The keys of the objects. Says so if there are none.
    pub async fn keys(&self, context: &Context) -> Result<Vec<String>, CliError> {
        let keys = self.selection.resolve(context, self.resource).await?;
        if keys.is_empty() {
            eprintln!(
                "muster: no {} matches; nothing was done",
                singular(self.resource)
            );
        }
        Ok(keys)
    }

    /// Asks about what a dry run has shown. Takes the objects that it has skipped or refused out of `keys`, and returns
    /// them. The person has not agreed to a change of these, so they stay out even if the reason goes away meanwhile.
    pub fn ask(
        &self,
        keys: &mut Vec<String>,
        foreseen: Vec<BulkItem>,
    ) -> Result<Vec<Sent<BulkItem>>, CliError> {
        let mut review = Review {
            effects: Vec::new(),
            plan: foreseen.iter().filter_map(planned).collect(),
            warnings: foreseen
                .iter()
                .filter_map(|item| item.told.warnings.clone())
                .flatten()
                .collect(),
            needs_yes: self.selection.keys.is_empty(),
        };
        let is_left_out = |item: &BulkItem| {
            planned(item).is_some_and(|plan| plan.effect == PlannedEffect::Skipped)
        };
        let left_out: Vec<BulkItem> = foreseen.into_iter().filter(is_left_out).collect();
        let names: BTreeSet<&String> = left_out.iter().map(|item| &item.key).collect();
        keys.retain(|key| !names.contains(key));
        if review.needs_yes || self.is_disruptive {
            let noun = if keys.len() == 1 {
                singular(self.resource)
            } else {
                self.resource
            };
            review.effects.push(format!(
                "this will {} {} {noun}: {}",
                self.verb,
                keys.len(),
                confirm::some_of(keys)
            ));
        }
        if !keys.is_empty() {
            self.consent.ask(&review)?;
        }
        Sent::all(left_out.iter().map(to_json).collect())
    }
}

/// The line of an object in the plan. One that would be refused is skipped.
fn planned(item: &BulkItem) -> Option<PlannedMachine> {
    if item.outcome != Outcome::Refused {
        return item.plan.clone();
    }
    Some(PlannedMachine {
        machine: item.key.clone(),
        effect: PlannedEffect::Skipped,
        detail: item.reason.clone().unwrap_or_default(),
        erases: None,
        digest: None,
    })
}

/// What a dry run says about each object.
async fn foresee<T: Clone + Serialize>(
    context: &Context,
    call: &ApiCall<BulkResult, Bulk<T>>,
    body: &mut Bulk<T>,
    keys: &[String],
) -> Result<Vec<BulkItem>, CliError> {
    let mut items = Vec::new();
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

async fn send_pieces<T: Clone + Serialize>(
    context: &Context,
    call: &ApiCall<BulkResult, Bulk<T>>,
    mut body: Bulk<T>,
    pieces: Vec<BulkPiece>,
) -> Result<Outcomes, CliError> {
    let (mut outcomes, mut failure) = (Vec::new(), None);
    for BulkPiece { keys, disks } in pieces {
        let call = disks.add_to(call.clone());
        let left = keys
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
    Outcomes::new(outcomes, failure)
}

/// Sends one piece until nothing of it is `left`, or it makes no progress.
async fn send<T: Clone + Serialize>(
    context: &Context,
    call: &ApiCall<BulkResult, Bulk<T>>,
    body: &mut Bulk<T>,
    left: &mut Vec<Sent<BulkItem>>,
    outcomes: &mut Vec<Sent<BulkItem>>,
) -> Result<(), CliError> {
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
        true => Err(CliError::NoQuorum),
        false => Ok(()),
    }
}
