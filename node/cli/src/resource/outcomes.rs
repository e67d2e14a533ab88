//! Reports what became of each object of a command, and chooses its exit code.

use muster_types::bulk::{BulkItem, Outcome};

use super::{Mode, diff, plan};
use crate::output::grouped;
use crate::requests::{Sent, tell, tell_of_trial, warn};
use crate::{CliError, Context};

/// What became of the objects.
pub struct Outcomes {
    pub items: Vec<Sent<BulkItem>>,
    /// Why the command stopped early.
    failure: Option<CliError>,
    /// Whether the cluster has only stored requests, and carries them out later.
    pub are_requests: bool,
    /// Whether the same command again would change the finished objects a second time.
    pub would_repeat: bool,
}

impl Outcomes {
    /// If a failure has left all objects as they were, it is the error of the command.
    pub fn new(items: Vec<Sent<BulkItem>>, failure: Option<CliError>) -> Result<Self, CliError> {
        match failure {
            Some(error) if items.iter().all(|item| item.outcome == Outcome::Left) => Err(error),
            failure => Ok(Self {
                items,
                failure,
                are_requests: false,
                would_repeat: false,
            }),
        }
    }

    /// The keys of the objects that have this outcome.
    pub fn keys_with(&self, outcome: &Outcome) -> Vec<String> {
        let items = self.items.iter().filter(|item| item.outcome == *outcome);
        items.map(|item| item.key.clone()).collect()
    }

    /// Prints them. It is an error unless all objects are as they should be.
    pub fn report(self, context: &Context, mode: Mode) -> Result<(), CliError> {
        self.tell(context);
        if context.printer.for_programs() {
            context.printer.list(
                self.items.iter().map(|item| item.json.clone()).collect(),
                &[],
            )?;
        } else if !self.items.is_empty() {
            self.print_table(context, mode)?;
        }
        if mode.dry_run {
            plan::tell(self.items.iter().flat_map(|item| &item.plan));
        }
        mode.remind();
        self.verdict(mode)
    }

    /// On a terminal, a warning that many objects have is printed once.
    fn tell(&self, context: &Context) {
        let mut warnings = Vec::new();
        for item in &self.items {
            let mut told = item.told.clone();
            if context.printer.is_brief() {
                let of_trial = told
                    .trial
                    .iter_mut()
                    .flat_map(|trial| std::mem::take(&mut trial.warnings));
                let own = of_trial.chain(told.warnings.take().into_iter().flatten());
                warnings.extend(own.map(|text| (item.key.clone(), text)));
            }
            tell_of_trial(&told);
            tell(&told);
        }
        warn(&grouped::sentences(warnings));
    }

    fn word_for_done(&self, mode: Mode) -> &'static str {
        match (mode.dry_run, self.are_requests) {
            (true, true) => "would be requested",
            (true, false) => "would be done",
            (false, true) => "requested",
            (false, false) => "done",
        }
    }

    fn print_table(&self, context: &Context, mode: Mode) -> Result<(), CliError> {
        let changes = self
            .items
            .iter()
            .filter_map(|item| item.changes.as_ref())
            .flatten();
        let has_plan = self
            .items
            .iter()
            .any(|item| item.outcome == Outcome::Done && item.plan.is_some());
        if plan::needs_diff(context, has_plan) {
            context
                .printer
                .text(&changes.map(diff::lines).collect::<String>())?;
        }
        let rows = self.items.iter().map(|item| {
            let word = if item.outcome == Outcome::Done {
                self.word_for_done(mode)
            } else {
                item.outcome.as_str()
            };
            let reason = item
                .reason
                .as_ref()
                .map(|reason| format!(": {}", context.hints.with_flags(reason)));
            (
                item.key.clone(),
                word.to_owned() + &reason.unwrap_or_default(),
            )
        });
        let rows = match context.printer.is_brief() {
            true if self.items.len() == 1 => {
                return context.printer.done(&grouped::lines(rows).concat());
            }
            true => grouped::rows(rows),
            false => rows.collect(),
        };
        let rows = rows.into_iter().map(|(keys, result)| vec![keys, result]);
        context.printer.table(["KEY", "RESULT"], rows)
    }

    pub fn verdict(self, mode: Mode) -> Result<(), CliError> {
        let count = |outcome| {
            self.items
                .iter()
                .filter(|item| item.outcome == outcome)
                .count()
        };
        let [done, unchanged, refused, left] = [
            Outcome::Done,
            Outcome::Unchanged,
            Outcome::Refused,
            Outcome::Left,
        ]
        .map(count);
        // Power actions also end as failed, unknown or cancelled.
        let failed = self.items.len() - done - unchanged - refused - left;
        let mut summary = format!(
            "{done} {}, {unchanged} unchanged, {refused} refused, {left} left",
            self.word_for_done(mode)
        );
        if failed > 0 {
            summary += &format!(", {failed} not done");
        }
        if let Some(error) = self.failure {
            summary = format!("{error}\nmuster: {summary}");
        }
        if left > 0 && self.would_repeat {
            summary +=
                "; select only those that are left, or it is done to the others a second time";
        } else if left > 0 {
            summary += "; run the command again to go on";
        }
        CliError::unless_all_done(done + unchanged, refused + left + failed, summary)
    }
}
