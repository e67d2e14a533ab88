//! `muster machines cancel`, `lock`, `unlock` and `label`.

use std::collections::BTreeMap;

use clap::Args;
use muster_client::ApiCall;
use muster_types::bulk::{BULK_LABEL_MACHINES, LabelAll};
use muster_types::machines::{
    CANCEL_INSTALL, LABEL_MACHINE, LOCK_MACHINE, LabelChanges, NewLock, UNLOCK_MACHINE,
};

use crate::resource::bulk::Many;
use crate::resource::consent::Consent;
use crate::resource::selection::SkippedMachines;
use crate::resource::{Machines, Selection, Selector, each};
use crate::{CliError, Context};

/// The machines of a write, and whether it asks.
#[derive(Debug, Args)]
pub struct Targets {
    #[command(flatten)]
    pub machines: Machines,
    #[command(flatten)]
    pub consent: Consent,
}

impl Targets {
    /// `verb` completes the sentence "this will … 3 machines".
    pub fn many<'a>(&'a self, verb: &'a str) -> Many<'a> {
        Many::machines(&self.machines, verb, self.consent)
    }

    /// Makes a write for each machine that is not in `skipped`. A selector chooses only those that meet `condition`.
    /// `done` makes the answer for one machine.
    async fn write(
        mut self,
        context: &Context,
        (verb, condition): (&str, &str),
        skipped: &SkippedMachines,
        call: impl Fn(&str) -> ApiCall,
        done: impl Fn(&str) -> String,
    ) -> Result<(), CliError> {
        if let Some(machine) = self.machines.only() {
            return self
                .consent
                .mode
                .write(context, call(machine), &done(machine))
                .await;
        }
        self.machines = self.machines.narrowed(condition);
        each::write(context, &self.many(verb), skipped, async |machine| {
            Ok(call(machine))
        })
        .await
    }
}

/// Skips no machine, because its install would go on and erase it.
pub async fn cancel(context: &Context, targets: Targets) -> Result<(), CliError> {
    let call = |machine: &str| ApiCall::to(&CANCEL_INSTALL, &[machine]).cast();
    let done = |machine: &str| format!("the install of {machine} is cancelled");
    targets
        .write(
            context,
            ("cancel the install of", "phase in (armed, open)"),
            &SkippedMachines::new(),
            call,
            done,
        )
        .await
}

/// Skips no machine, because it would stay unprotected.
pub async fn lock(context: &Context, targets: Targets, reason: String) -> Result<(), CliError> {
    let lock = NewLock { reason };
    let call = |machine: &str| ApiCall::to(&LOCK_MACHINE, &[machine]).body(&lock).cast();
    let done = |machine: &str| {
        format!("{machine} is locked; `muster machines unlock {machine}` allows changes again")
    };
    targets
        .write(
            context,
            ("lock", "not locked"),
            &SkippedMachines::new(),
            call,
            done,
        )
        .await
}

pub async fn unlock(context: &Context, targets: Targets) -> Result<(), CliError> {
    let call = |machine: &str| ApiCall::to(&UNLOCK_MACHINE, &[machine]).cast();
    let skipped = targets.machines.skipped(context).await?;
    targets
        .write(context, ("unlock", "locked"), &skipped, call, |machine| {
            format!("{machine} is unlocked")
        })
        .await
}

/// What `label` takes.
#[derive(Debug, Args)]
pub struct LabelOptions {
    /// Name, UUID, MAC or IP address of a machine; more can follow. Leave them out with -l or --where.
    machine: String,
    /// NAME=VALUE to set, NAME- to remove.
    #[arg(required_unless_present = "selector", value_name = "LABEL")]
    labels: Vec<String>,
    #[command(flatten)]
    selector: Selector,
    #[command(flatten)]
    consent: Consent,
}

pub async fn set_labels(context: &Context, options: LabelOptions) -> Result<(), CliError> {
    let LabelOptions {
        machine,
        labels: mut words,
        selector,
        consent,
    } = options;
    let mut keys = Vec::new();
    if selector.is_empty() {
        let first_label = words.iter().position(|word| label(word).is_ok());
        keys.push(machine);
        keys.extend(words.drain(..first_label.unwrap_or_default()));
    } else {
        // There is no machine, so the first word is a label too.
        words.push(machine);
    }
    let (selection, labels) = (Selection { keys, selector }, label_changes(&words)?);
    if let Some(machine) = selection.only() {
        let call = ApiCall::to(&LABEL_MACHINE, &[machine]).body(&labels);
        let done = format!("the labels of {machine} are changed");
        return consent.mode.write(context, call, &done).await;
    }
    Many::machines(&selection, "label", consent)
        .run(
            context,
            ApiCall::to(&BULK_LABEL_MACHINES, &[]),
            LabelAll { labels },
        )
        .await
}

fn label_changes(words: &[String]) -> Result<LabelChanges, CliError> {
    let mut changes = BTreeMap::new();
    for word in words {
        let (name, value) = label(word)?;
        if changes.insert(name.clone(), value).is_some() {
            return Err(CliError::Usage(format!(
                "label `{name}` is given twice; give it only once"
            )));
        }
    }
    Ok(LabelChanges(changes))
}

/// Reads `NAME=VALUE`, or `NAME-` for a label to remove.
fn label(text: &str) -> Result<(String, Option<String>), CliError> {
    match (text.split_once('='), text.strip_suffix('-')) {
        (Some((name, value)), _) => Ok((name.to_owned(), Some(value.to_owned()))),
        (None, Some(name)) => Ok((name.to_owned(), None)),
        (None, None) => Err(CliError::Usage(format!(
            "`{text}`: write NAME=VALUE to set a label, or NAME- to remove it"
        ))),
    }
}
