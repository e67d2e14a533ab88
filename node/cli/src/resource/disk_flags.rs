//! What a write may erase. Only its flags or a yes on a terminal accept a loss; `--yes` and `--force` never do.

use std::collections::BTreeSet;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_model::state::DiskPlan;
use muster_types::Code;
use muster_types::lifecycle::PlannedMachine;
use serde::de::DeserializeOwned;

use super::consent::{Consent, Review};
use crate::{CliError, Context};

/// The flags of a command that erases disks.
#[derive(Clone, Debug, Default, Args)]
pub struct DiskFlags {
    /// Erase machines that have an OS or other known data. Without this, they are refused unless you agree on a terminal.
    #[arg(long)]
    pub reinstall: bool,
    /// Erase these disks although they are kept or have another owner: their serials, separated by commas. If Muster
    /// knows no serial, give the name of the machine.
    #[arg(long, value_name = "SERIALS", value_delimiter = ',')]
    give_up: Vec<String>,
    /// The digests of the plans that were shown.
    #[arg(skip)]
    reviewed: BTreeSet<String>,
}

impl DiskFlags {
    pub fn with_reinstall(&self, reinstall: bool) -> Self {
        Self {
            reinstall,
            ..self.clone()
        }
    }

    /// The same for a write that must have this plan, or do nothing.
    pub fn held_to<'a>(self, plan: impl IntoIterator<Item = &'a PlannedMachine>) -> Self {
        let digests = plan.into_iter().filter_map(|line| line.digest.clone());
        Self {
            reviewed: digests.collect(),
            ..self
        }
    }

    /// After a plan without a digest: the same for a write that must erase nothing. Without any, it may have any plan.
    pub fn or_to_empty_plan(mut self) -> Self {
        if self.reviewed.is_empty() {
            self.reviewed.insert(DiskPlan::EMPTY_DIGEST.to_owned());
        }
        self
    }

    /// Adds only the parameters that are set, because a node refuses those that it does not know.
    pub fn add_to<A, B, Q>(&self, mut call: ApiCall<A, B, Q>) -> ApiCall<A, B, Q> {
        if self.reinstall {
            call = call.query("reinstall", "true");
        }
        if !self.give_up.is_empty() {
            call = call.query("give_up", self.give_up.join(","));
        }
        if !self.reviewed.is_empty() {
            let digests = Vec::from_iter(self.reviewed.iter().map(String::as_str));
            call = call.query("reviewed", digests.join(","));
        }
        call
    }

    /// Makes a dry run. If a person can be asked, it does not fail for lack of `--reinstall`, so [`Self::ask`] must follow.
    pub async fn foresee<A: DeserializeOwned, B, Q>(
        &mut self,
        context: &Context,
        consent: Consent,
        dry_run: ApiCall<A, B, Q>,
    ) -> Result<A, ClientError> {
        let dry_run: ApiCall = dry_run.cast();
        let call = |disks: &Self| disks.add_to(dry_run.clone()).cast::<A, B, Q>();
        match context.client.ask(call(self)).await {
            Err(ClientError::Problem { code, .. })
                if is_data_loss(&code) && !self.reinstall && consent.asks() =>
            {
                self.reinstall = true;
                context.client.ask(call(self)).await
            }
            answer => answer,
        }
    }

    /// Asks about a review. If a person is there, the write is held to its plan.
    pub fn ask(&mut self, consent: Consent, review: &Review) -> Result<(), CliError> {
        consent.ask(review)?;
        if !consent.asks() {
            return Ok(());
        }
        *self = self.clone().held_to(&review.plan);
        // Without these flags, a node refuses to erase known data anyway.
        if self.reinstall || !self.give_up.is_empty() {
            *self = self.clone().or_to_empty_plan();
        }
        Ok(())
    }

    /// As [`Consent::review`]. Afterwards this has what the person has agreed to.
    pub async fn review<A: DeserializeOwned, B, Q>(
        &mut self,
        context: &Context,
        consent: Consent,
        dry_run: ApiCall<A, B, Q>,
        describe: impl FnOnce(&A) -> Review,
    ) -> Result<Option<A>, CliError> {
        if !consent.asks() {
            return Ok(None);
        }
        let answer = self.foresee(context, consent, dry_run).await?;
        self.ask(consent, &describe(&answer))?;
        Ok(Some(answer))
    }
}

/// Whether this is the code of a write that would erase more than it has accepted.
pub fn is_data_loss(code: &str) -> bool {
    code == Code::DataLoss.word()
}
