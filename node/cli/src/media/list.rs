//! `muster media list`.

use std::time::Duration;

use indicatif::{HumanBytes, HumanDuration};
use jiff::Timestamp;
use muster_types::objects::Item;
use serde_json::Value;

use crate::output::cell;
use crate::requests::{pages, read};
use crate::resource::{ListOptions, Look, search};
use crate::{CliError, Context, resource};

const COLUMNS: &[&str] = &[
    "name", "system", "arch", "version", "size", "age", "nodes", "state",
];

pub async fn run(context: &Context, options: ListOptions) -> Result<(), CliError> {
    if options.count || !options.fields.is_empty() {
        return resource::look(context, "media", Look::List(options)).await;
    }
    let mut call = search("media", options.selector.condition()?.as_deref());
    if let Some(sort) = options.sort {
        call = call.query("sort", sort);
    }
    let mut media = pages(context, call, None).await?;
    if !context.printer.for_programs() {
        for row in media.iter_mut().filter(|it| it.is_object()) {
            let medium: Item = read(row)?;
            row["size"] = medium
                .files
                .total_bytes
                .map(|it| HumanBytes(it).to_string())
                .into();
            row["age"] = if context.printer.is_table() {
                cell(row, "uploaded_at").into()
            } else {
                age(&medium).into()
            };
            row["state"] = state(&medium).into();
            row["nodes"] = medium.files.holders.into();
        }
    }
    context.printer.list(media, COLUMNS)
}

fn age(medium: &Item) -> Option<String> {
    let uploaded: Timestamp = medium.files.uploaded_at.clone()??.0.parse().ok()?;
    let age = Duration::try_from(Timestamp::now().duration_since(uploaded));
    Some(HumanDuration(age.unwrap_or_default()).to_string())
}

fn state(medium: &Item) -> String {
    if medium.fields.get("outdated").is_some_and(Value::is_string) {
        "outdated".to_owned()
    } else if medium.usable.available == Some(false) {
        "incomplete".to_owned()
    } else if let Some(nodes @ [_, ..]) = medium.files.missing.as_deref() {
        format!("not yet on {}", nodes.join(","))
    } else {
        "ready".to_owned()
    }
}
