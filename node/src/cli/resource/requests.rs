//! What the commands for resources share: pages, warnings and columns.

use muster_client::Call;
use muster_storage::model::ObjectKind;
use muster_types::fields::{DERIVED, TRIAL, WARNINGS};
use reqwest::Method;
use serde_json::Value;

use super::super::output::plain;
use super::super::{Context, Error};

/// Prints the warnings of an answer on standard error.
pub fn tell(answer: &Value) {
    let warnings = answer.get(WARNINGS).and_then(Value::as_array);
    for warning in warnings.into_iter().flatten() {
        eprintln!("muster: {}", plain(warning));
    }
}

/// Says on standard error for which machines templates no longer render after the write, and
/// whether only some of the affected machines were checked.
pub fn tell_of_trial(answer: &Value) {
    let Some(trial) = answer.get(TRIAL) else {
        return;
    };
    tell(trial);
    let failures = trial.get("failures").and_then(Value::as_array);
    for failure in failures.into_iter().flatten() {
        let of = |name| failure.get(name).map(plain).unwrap_or_default();
        let (machine, place) = (of("machine"), of("place"));
        eprintln!("muster: machine `{machine}`, {place}: {}", of("message"));
    }
    if trial.get("complete") == Some(&Value::Bool(false)) {
        let of = |name| trial.get(name).map(plain).unwrap_or_default();
        let (tried, concerned) = (of("machines"), of("of"));
        eprintln!(
            "muster: templates were checked for {tried} of the {concerned} machines that this \
             change affects"
        );
    }
}

/// With `force`, the write is made even if templates no longer render for some machines.
pub fn forced(call: Call, force: bool) -> Call {
    match force {
        true => call.query("force", "true"),
        false => call,
    }
}

/// All pages of a list.
pub async fn pages(
    context: &Context,
    call: &Call,
    after: Option<String>,
) -> Result<Vec<Value>, Error> {
    pages_up_to(context, call, after, usize::MAX).await
}

/// The request that lists all objects of a kind. Nodes of 0.2.0 lack some kinds.
pub fn list_of(kind: ObjectKind) -> Call {
    let call = Call::new(Method::GET, &[kind.plural()]);
    match muster_storage::model::schema::needs(&kind) {
        ..=2 => call,
        _ => call.newer(),
    }
}

/// Pages of a list, until there are `enough` items or no more pages.
pub async fn pages_up_to(
    context: &Context,
    call: &Call,
    after: Option<String>,
    enough: usize,
) -> Result<Vec<Value>, Error> {
    let mut all = Vec::new();
    let mut next = after;
    loop {
        let page = match &next {
            Some(after) => call.clone().query("after", after),
            None => call.clone(),
        };
        let page = context.client.json(page).await?;
        next = page.get("next").and_then(Value::as_str).map(str::to_owned);
        all.extend(items(page));
        if next.is_none() || all.len() >= enough {
            return Ok(all);
        }
    }
}

pub fn items(mut page: Value) -> Vec<Value> {
    match page.get_mut("items").map(Value::take) {
        Some(Value::Array(items)) => items,
        _ => Vec::new(),
    }
}

pub async fn get(context: &Context, resource: &str, key: &str) -> Result<(), Error> {
    let call = Call::new(Method::GET, &[resource, key]);
    context.printer.object(&context.client.json(call).await?)
}

/// One object as one object, several as a list.
pub fn show(context: &Context, resource: &str, mut objects: Vec<Value>) -> Result<(), Error> {
    match (objects.pop(), objects.is_empty()) {
        (Some(object), true) => context.printer.object(&object),
        (last, _) => {
            objects.extend(last);
            context.printer.list(objects, &stored_columns(resource))
        }
    }
}

pub fn matching(call: Call, revision: Option<u64>) -> Call {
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
