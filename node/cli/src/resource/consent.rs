//! Dry run, show the plan, ask: what a command does before a write that can do harm.

use clap::Args;
use muster_client::ApiCall;
use muster_types::lifecycle::PlannedMachine;
use muster_types::writes::DryRun;
use serde::de::DeserializeOwned;

use crate::requests::warn;
use crate::resource::{Mode, plan};
use crate::{CliError, Context, confirm};

/// The flags of a command that asks before it writes.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct Consent {
    /// Do not ask first.
    #[arg(short, long)]
    pub yes: bool,
    #[command(flatten)]
    pub mode: Mode,
}

/// What a person should know before a write.
#[derive(Default)]
pub struct Review {
    /// What the write will do, if that alone is a reason to ask.
    pub effects: Vec<String>,
    pub plan: Vec<PlannedMachine>,
    pub warnings: Vec<String>,
    /// Whether the command needs `--yes` without a terminal. Otherwise it goes on, as scripts expect.
    pub needs_yes: bool,
}

impl Review {
    pub fn of(effect: String) -> Self {
        Self {
            effects: vec![effect],
            ..Self::default()
        }
    }

    /// For a write to one machine: whose use it harms, and what it erases.
    pub fn of_write(effects: Vec<String>, foreseen: &DryRun) -> Self {
        Self {
            effects,
            plan: foreseen.plan.clone(),
            warnings: foreseen.hurts.clone(),
            needs_yes: false,
        }
    }

    fn is_harmless(&self) -> bool {
        self.effects.is_empty() && self.warnings.is_empty() && !plan::loses_data(&self.plan)
    }
}

impl Consent {
    /// Whether a person is asked before a write that can do harm.
    pub fn asks(self) -> bool {
        !self.is_given() && confirm::can_ask()
    }

    fn is_given(self) -> bool {
        self.yes || self.mode.dry_run
    }

    /// Shows the review and asks, unless the write is harmless.
    pub fn ask(self, review: &Review) -> Result<(), CliError> {
        if self.is_given() || review.is_harmless() || !(review.needs_yes || confirm::can_ask()) {
            return Ok(());
        }
        for effect in &review.effects {
            eprintln!("muster: {effect}");
        }
        plan::tell(&review.plan);
        warn(&review.warnings);
        confirm::require("Continue?")
    }

    /// Asks about an effect. Without a terminal, it needs `--yes`.
    pub fn require(self, effect: String) -> Result<(), CliError> {
        self.ask(&Review {
            needs_yes: true,
            ..Review::of(effect)
        })
    }

    /// On a terminal: makes the dry run, and asks about what it shows. Returns the answer that the person has seen.
    pub async fn review<A: DeserializeOwned, B, Q>(
        self,
        context: &Context,
        dry_run: ApiCall<A, B, Q>,
        describe: impl FnOnce(&A) -> Review,
    ) -> Result<Option<A>, CliError> {
        if !self.asks() {
            return Ok(None);
        }
        let answer = context.client.ask(dry_run).await?;
        self.ask(&describe(&answer))?;
        Ok(Some(answer))
    }

    /// As [`Consent::review`], with [`Review::of_write`].
    pub async fn review_write<A, B, Q>(
        self,
        context: &Context,
        write: ApiCall<A, B, Q>,
        effects: Vec<String>,
    ) -> Result<(), CliError> {
        let reviewed = self.review(context, write.rehearsed(), |foreseen| {
            Review::of_write(effects, foreseen)
        });
        reviewed.await.map(drop)
    }
}
