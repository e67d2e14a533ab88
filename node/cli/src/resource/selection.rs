//! How every command is told its objects: by one or several keys, by `-l`, or by `--where`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use clap::Args;
use clap::builder::Resettable::Reset;
use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::ApiCall;
use muster_model::NameOrder;
use muster_types::lifecycle::LIST_SKIPPED_MACHINES;
use muster_types::objects::GET_OBJECT;
use muster_types::resource::Resource;

use super::{Selector, search};
use crate::output::plain;
use crate::requests::{pages, singular};
use crate::{CliError, Context};

/// How many requests about single objects a command makes at a time.
pub const REQUESTS_AT_ONCE: usize = 32;

const MACHINES_HELP: &str =
    "Names, UUIDs, MACs or IP addresses of the machines. Or choose them with -l or --where";

/// The machines that a selector skips, each with the reason.
pub type SkippedMachines = BTreeMap<String, String>;

/// The objects of a command.
#[derive(Clone, Debug, Default, Args)]
pub struct Selection {
    /// Keys, as in the first column of `list`. Or choose the objects with -l or --where.
    #[arg(
        id = "key",
        value_name = "KEY",
        required_unless_present = "selector",
        conflicts_with = "selector"
    )]
    pub keys: Vec<String>,
    #[command(flatten)]
    pub selector: Selector,
}

impl Selection {
    /// The key, if exactly one was given. The command then prints an object for programs, and otherwise a list.
    pub fn only(&self) -> Option<&str> {
        match self.keys.as_slice() {
            [key] => Some(key),
            _ => None,
        }
    }

    /// Whether neither keys nor a selector were given.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.selector.is_empty()
    }

    /// Adds a condition to the selector. Objects that were named stay.
    pub fn narrow(&mut self, condition: &str) {
        if self.keys.is_empty() {
            self.selector.conditions.push(condition.to_owned());
        }
    }

    /// The keys as they were typed, or those of the objects that match now.
    pub async fn find(&self, context: &Context, resource: &str) -> Result<Vec<String>, CliError> {
        match self.selector.condition()? {
            Some(condition) => matching(context, resource, &condition).await,
            None => Ok(self.keys.clone()),
        }
    }

    /// As [`Selection::find`], but it is an error if the selector matches nothing.
    pub async fn find_some(
        &self,
        context: &Context,
        resource: &str,
    ) -> Result<Vec<String>, CliError> {
        let keys = self.find(context, resource).await?;
        if keys.is_empty() && !self.is_empty() {
            return Err(CliError::NotFound(format!(
                "no {} matches; nothing was done",
                singular(resource)
            )));
        }
        Ok(keys)
    }

    /// As [`Selection::find`], with each object once, under its own key. So a typo stops a command before it writes.
    pub async fn resolve(
        &self,
        context: &Context,
        resource: &str,
    ) -> Result<Vec<String>, CliError> {
        if self.keys.is_empty() {
            return self.find(context, resource).await;
        }
        let objects = futures::stream::iter(&self.keys).map(|key| {
            context
                .client
                .json(ApiCall::to(&GET_OBJECT, &[resource, key]))
        });
        let keys = objects
            .buffered(REQUESTS_AT_ONCE)
            .map_ok(|object| plain(&object[key_field(resource)]));
        let mut keys = Vec::from_iter(keys.try_collect::<BTreeSet<String>>().await?);
        keys.sort_by(|one, other| NameOrder::Numbers.compare(one, other));
        Ok(keys)
    }
}

/// The field that has the key of an object.
pub fn key_field(resource: &str) -> &'static str {
    Resource::all()
        .find(|known| known.plural() == resource)
        .map_or("name", Resource::key_field)
}

async fn matching(
    context: &Context,
    resource: &str,
    condition: &str,
) -> Result<Vec<String>, CliError> {
    let field = key_field(resource);
    let found = pages(
        context,
        search(resource, Some(condition)).query("fields", field),
        None,
    )
    .await?;
    Ok(found.iter().map(|object| plain(&object[field])).collect())
}

/// The machines of a command.
#[derive(Clone, Debug, Default, Args)]
#[command(mut_arg("key", |keys| keys.value_name("MACHINE").help(MACHINES_HELP)))]
pub struct Machines {
    #[command(flatten)]
    pub selection: Selection,
}

impl Deref for Machines {
    type Target = Selection;

    fn deref(&self) -> &Selection {
        &self.selection
    }
}

impl Machines {
    /// With a further condition for the selector.
    pub fn narrowed(mut self, condition: &str) -> Self {
        self.selection.narrow(condition);
        self
    }

    /// The machines of a job, and then those of them that it skips.
    pub async fn for_job(&self, context: &Context) -> Result<(Vec<String>, Vec<String>), CliError> {
        let found = self.find_some(context, "machines").await?;
        let spared = self.skipped(context).await?;
        let skipped = found
            .iter()
            .filter(|name| spared.contains_key(*name))
            .cloned()
            .collect();
        Ok((found, skipped))
    }

    /// The machines that a write skips if the selector matches them. The node decides that.
    pub async fn skipped(&self, context: &Context) -> Result<SkippedMachines, CliError> {
        let Some(condition) = self.selector.condition()? else {
            return Ok(SkippedMachines::new());
        };
        let call = ApiCall::to(&LIST_SKIPPED_MACHINES, &[]).query("where", &condition);
        let skipped = context.client.ask(call).await?.items;
        Ok(skipped
            .into_iter()
            .map(|planned| (planned.machine, planned.detail))
            .collect())
    }

    /// Takes the skipped machines out of the matches, and lists them on standard error.
    pub async fn drop_skipped(
        &self,
        context: &Context,
        names: &mut Vec<String>,
    ) -> Result<(), CliError> {
        let skipped = self.skipped(context).await?;
        for name in names.iter() {
            if let Some(why) = skipped.get(name) {
                eprintln!("muster: skipping {name}: {why}");
            }
        }
        names.retain(|name| !skipped.contains_key(name));
        Ok(())
    }
}

/// The machines of a command that means all of its machines if none are given.
#[derive(Debug, Args)]
#[command(mut_arg("key", |keys| keys.required_unless_present(Reset).help(format!("{MACHINES_HELP} [default: all]"))))]
pub struct MachinesOrAll {
    #[command(flatten)]
    pub machines: Machines,
}
