//! What the commands for resources share: pages, warnings and columns.

use futures::future::OptionFuture;
use muster_client::{ApiCall, ClientError};
use muster_model::ObjectKind;
use muster_types::fields::DERIVED;
use muster_types::objects::{GET_OBJECT, Item, LIST_OBJECTS, ListQuery};
use muster_types::values::Page;
use muster_types::writes::Told;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::task::spawn_blocking;

use crate::{CliError, Context};

/// A part of an answer as its type.
pub fn read<T: DeserializeOwned>(json: &Value) -> Result<T, CliError> {
    Ok(T::deserialize(json).map_err(ClientError::Unreadable)?)
}

/// An item as its type, and as it was sent. Programs get the JSON, which also has what only newer nodes know.
pub struct Sent<T> {
    typed: T,
    pub json: Value,
}

impl<T: DeserializeOwned> Sent<T> {
    pub fn all(items: Vec<Value>) -> Result<Vec<Self>, CliError> {
        let both = |json| {
            Ok(Self {
                typed: read(&json)?,
                json,
            })
        };
        items.into_iter().map(both).collect()
    }

    /// The same item with other values in some fields.
    pub fn with(&self, fields: Value) -> Result<Self, CliError> {
        let mut json = self.json.clone();
        json_patch::merge(&mut json, &fields);
        Ok(Self {
            typed: read(&json)?,
            json,
        })
    }

    pub fn json_of(items: Vec<Self>) -> Vec<Value> {
        items.into_iter().map(|it| it.json).collect()
    }
}

impl<T> std::ops::Deref for Sent<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.typed
    }
}

/// The warnings of any answer to a write, which may be empty.
pub fn told_in(answer: &Value) -> Result<Told, CliError> {
    Ok(read::<Option<Told>>(answer)?.unwrap_or_default())
}

/// Prints the warnings of an answer on standard error.
pub fn tell(told: &Told) {
    warn(told.warnings.as_deref().unwrap_or_default());
}

/// Prints warnings on standard error.
pub fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("muster: warning: {warning}");
    }
}

/// Says on standard error for which machines templates no longer render after the write, and
/// whether only some of the affected machines were checked.
pub fn tell_of_trial(told: &Told) {
    let Some(trial) = &told.trial else {
        return;
    };
    warn(&trial.warnings);
    for it in &trial.failures {
        eprintln!(
            "muster: machine `{}`, {}: {}",
            it.machine, it.place, it.message
        );
    }
    if !trial.complete {
        let (tried, concerned) = (trial.machines, trial.of);
        eprintln!(
            "muster: templates were checked for {tried} of the {concerned} machines that this \
             change affects"
        );
    }
}

/// With `force`, the write is made even if templates no longer render for some machines.
pub fn forced<A, B, Q>(call: ApiCall<A, B, Q>, force: bool) -> ApiCall<A, B, Q> {
    match force {
        true => call.query("force", "true"),
        false => call,
    }
}

/// All pages of a list.
pub async fn pages<A, B, Q>(
    context: &Context,
    call: ApiCall<A, B, Q>,
    after: Option<String>,
) -> Result<Vec<Value>, CliError> {
    pages_up_to(context, call, after, usize::MAX).await
}

/// The request that lists all objects of a kind.
pub fn list_of(kind: ObjectKind) -> ApiCall<Page<Item>, (), ListQuery> {
    ApiCall::to(&LIST_OBJECTS, &[kind.plural()])
}

/// Pages of a list, until there are `enough` items or no more pages.
pub async fn pages_up_to<A, B, Q>(
    context: &Context,
    call: ApiCall<A, B, Q>,
    after: Option<String>,
    enough: usize,
) -> Result<Vec<Value>, CliError> {
    let mut all = Vec::new();
    let take = |items| {
        all.extend(items);
        Ok(())
    };
    each_page(context, call, (after, enough), Ok::<Value, _>, take).await?;
    Ok(all)
}

/// Gives `take` what `convert` makes of the items of each page, from a cursor on and until there are enough. The node makes the
/// next page meanwhile.
pub async fn each_page<A, B, Q, Item: DeserializeOwned, Converted: Send + 'static>(
    context: &Context,
    call: ApiCall<A, B, Q>,
    (after, enough): (Option<String>, usize),
    convert: impl Fn(Item) -> Result<Converted, CliError> + Copy + Send + 'static,
    mut take: impl FnMut(Vec<Converted>) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let call: ApiCall<Page<Box<RawValue>>> = call.cast();
    let ask = |after: Option<String>| {
        let call = after
            .iter()
            .fold(call.clone(), |call, after| call.query("after", after));
        context.client.ask(call)
    };
    let (mut page, mut count) = (Some(ask(after).await?), 0);
    while let Some(Page { items, next, .. }) = page {
        count += items.len();
        let converted = spawn_blocking(move || {
            let read =
                |item: &RawValue| serde_json::from_str(item.get()).map_err(ClientError::Unreadable);
            items
                .iter()
                .map(|item| convert(read(item)?))
                .collect::<Result<Vec<_>, CliError>>()
        });
        let next = OptionFuture::from(next.filter(|_| count < enough).map(|next| ask(Some(next))));
        let (next, converted) = tokio::join!(next, converted);
        // No request is open while this waits for a pager.
        take(converted.map_err(|error| CliError::Failed(error.to_string()))??)?;
        page = next.transpose()?;
    }
    Ok(())
}

pub fn items(mut page: Value) -> Vec<Value> {
    match page.get_mut("items").map(Value::take) {
        Some(Value::Array(items)) => items,
        _ => Vec::new(),
    }
}

pub async fn get(context: &Context, resource: &str, key: &str) -> Result<(), CliError> {
    let call = ApiCall::to(&GET_OBJECT, &[resource, key]);
    context.printer.object(&context.client.json(call).await?)
}

/// One object as one object, several as a list.
pub fn show(context: &Context, resource: &str, mut objects: Vec<Value>) -> Result<(), CliError> {
    match (objects.pop(), objects.is_empty()) {
        (Some(object), true) => context.printer.object(&object),
        (last, _) => {
            objects.extend(last);
            context.printer.list(objects, &stored_columns(resource))
        }
    }
}

pub fn matching<A, B, Q>(call: ApiCall<A, B, Q>, revision: Option<u64>) -> ApiCall<A, B, Q> {
    match revision {
        Some(revision) => call.header("if-match", format!("\"{revision}\"")),
        None => call,
    }
}

pub fn singular(resource: &str) -> &str {
    match resource.parse::<ObjectKind>() {
        Ok(kind) => kind.singular(),
        Err(_) => resource.strip_suffix('s').unwrap_or(resource),
    }
}

/// The columns for whole objects, which lack the fields that only a search derives.
pub fn stored_columns(resource: &str) -> Vec<&'static str> {
    let is_derived =
        |column: &str| resource == "machines" && DERIVED.iter().any(|(name, _)| *name == column);
    columns(resource)
        .iter()
        .copied()
        .filter(|column| !is_derived(column))
        .collect()
}

/// The columns of a table of this resource.
pub fn columns(resource: &str) -> &'static [&'static str] {
    if let Ok(kind) = resource.parse::<ObjectKind>() {
        return kind.columns();
    }
    match resource {
        "leases" => &[
            "address",
            "subnet",
            "mac",
            "hostname",
            "machine",
            "state",
            "promised_until",
            "node",
        ],
        "nodes" => &[
            "id",
            "name",
            "address",
            "role",
            "live",
            "applied_revision",
            "lag",
            "version",
        ],
        "events" => &["at", "revision", "actor", "action", "kind", "key"],
        _ => &["name", "created_at", "updated_at"],
    }
}

/// None if the user lacks the permission.
pub fn if_allowed<T>(answer: Result<T, CliError>) -> Result<Option<T>, CliError> {
    match answer {
        Err(CliError::Api(ClientError::Problem { status: 403, .. })) => Ok(None),
        answer => answer.map(Some),
    }
}
