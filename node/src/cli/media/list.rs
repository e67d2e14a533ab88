//! `muster media list`.

use std::time::Duration;

use indicatif::{HumanBytes, HumanDuration};
use jiff::Timestamp;
use muster_client::Call;
use reqwest::Method;
use serde_json::Value;

use crate::cli::output::plain;
use crate::cli::resource::{self, ListOptions, Look, pages};
use crate::cli::{Context, Error};

const COLUMNS: &[&str] = &[
    "name", "system", "arch", "version", "size", "age", "nodes", "state",
];

pub async fn run(context: &Context, options: ListOptions) -> Result<(), Error> {
    if options.count || !options.fields.is_empty() {
        return resource::look(context, "media", Look::List(options)).await;
    }
    let mut call = Call::new(Method::GET, &["search", "media"]).newer();
    for (name, value) in [
        ("where", options.selector.condition()),
        ("sort", options.sort),
    ] {
        if let Some(value) = value {
            call = call.query(name, value);
        }
    }
    let mut media = pages(context, &call, None).await?;
    if !context.printer.for_programs() {
        media
            .iter_mut()
            .filter(|it| it.is_object())
            .for_each(add_cells);
    }
    context.printer.list(media, COLUMNS)
}

fn add_cells(medium: &mut Value) {
    medium["size"] = medium["total_bytes"]
        .as_u64()
        .map(|it| HumanBytes(it).to_string())
        .into();
    medium["age"] = age(medium).into();
    medium["nodes"] = medium["holders"].take();
    medium["state"] = state(medium).into();
}

fn age(medium: &Value) -> Option<String> {
    let uploaded: Timestamp = medium["uploaded_at"].as_str()?.parse().ok()?;
    let age = Duration::try_from(Timestamp::now().duration_since(uploaded));
    Some(HumanDuration(age.unwrap_or_default()).to_string())
}

fn state(medium: &Value) -> String {
    if medium["outdated"].is_string() {
        "outdated".to_owned()
    } else if medium["available"] == false {
        "incomplete".to_owned()
    } else if medium["missing"].get(0).is_some() {
        format!("not yet on {}", plain(&medium["missing"]))
    } else {
        "ready".to_owned()
    }
}
