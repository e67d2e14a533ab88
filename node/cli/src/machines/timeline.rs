//! `muster machines timeline` and `boots`: the steps of boots, in words.

use indicatif::DecimalBytes;
use muster_client::ApiCall;
use muster_types::machines::{Boot, BootStep, Download, Fact, GET_TIMELINE, LIST_BOOTS};
use muster_types::values::to_json;
use serde_json::{Value, json};

use crate::output::friendly;
use crate::requests::{items, pages, read};
use crate::resource::{Machines, each};
use crate::{CliError, Context};

/// The columns of [`row`].
pub const COLUMNS: &[&str] = &["at", "step", "detail", "node"];

const CSV_COLUMNS: &[&str] = &[
    "at",
    "node",
    "fact",
    "boots",
    "attempt",
    "address",
    "name",
    "path",
    "phase",
    "why",
    "times",
    "download.received",
    "download.size",
    "download.bytes_per_sec",
    "download.peer",
];

pub async fn print(context: &Context, machines: &Machines) -> Result<(), CliError> {
    if context.printer.is_table() {
        let rows =
            async |machine: &str| Ok(steps(context, machine).await?.iter().map(row).collect());
        return each::list(context, machines, COLUMNS, rows).await;
    }
    let rows = async |machine: &str| {
        Ok(items(
            context
                .client
                .json(ApiCall::to(&GET_TIMELINE, &[machine]))
                .await?,
        ))
    };
    each::list(context, machines, CSV_COLUMNS, rows).await
}

pub async fn print_boots(context: &Context) -> Result<(), CliError> {
    let mut boots = pages(context, ApiCall::to(&LIST_BOOTS, &[]), None).await?;
    let is_table = context.printer.is_table();
    for json in boots.iter_mut().filter(|_| !context.printer.for_programs()) {
        let mut boot: Boot = read(json)?;
        let last = boot.steps.pop().unwrap_or_default();
        *json = if is_table { row(&last) } else { to_json(&last) };
        json["machine"] = boot.machine.into();
    }
    context.printer.list(
        boots,
        &[
            ["machine"].as_slice(),
            if is_table { COLUMNS } else { CSV_COLUMNS },
        ]
        .concat(),
    )
}

/// The last steps of a machine, the oldest first.
pub async fn steps(context: &Context, machine: &str) -> Result<Vec<BootStep>, CliError> {
    Ok(context
        .client
        .ask(ApiCall::to(&GET_TIMELINE, &[machine]))
        .await?
        .items)
}

pub fn row(step: &BootStep) -> Value {
    let times = (step.times > 1).then(|| format!(" ({} times)", step.times));
    json!({"at": step.at, "step": title(step), "detail": detail(step) + &times.unwrap_or_default(), "node": step.node})
}

/// What has happened.
pub fn title(step: &BootStep) -> String {
    let is_proxy = step.proxy == Some(true);
    match &step.fact {
        Fact::Offered if is_proxy => "boot offered",
        Fact::Offered => "address offered",
        Fact::Bound => "address leased",
        Fact::Loader => "boot loader sent",
        Fact::Script => "boot script sent",
        Fact::Kernel => "kernel loaded",
        Fact::Initrd => "initrd loaded",
        Fact::File if step.download.is_some() => "image download",
        Fact::File => "file sent",
        Fact::Reported => "report received",
        Fact::Install => return friendly("phase", &step.phase),
        other => other.as_str(),
    }
    .to_owned()
}

/// With what it has happened, and why.
pub fn detail(step: &BootStep) -> String {
    let is_external = step.fact == Fact::Bound && step.proxy == Some(true);
    let parts = [
        &step.address,
        &step.address6,
        &step.name,
        &step.boots,
        &step.path,
    ];
    let mut parts: Vec<String> = parts.into_iter().flatten().cloned().collect();
    parts.extend(step.download.as_ref().map(download_detail));
    parts.extend(is_external.then(|| "from another DHCP server".to_owned()));
    parts.extend(step.attempt.map(|attempt| format!("attempt {attempt}")));
    parts.extend(Some(step.why.clone()).filter(|why| !why.is_empty()));
    parts.extend(
        (step.fact == Fact::Stalled)
            .then(|| "no further request has come; look at its console".to_owned()),
    );
    parts.join(", ")
}

fn download_detail(download: &Download) -> String {
    let [received, size, rate] =
        [download.received, download.size, download.bytes_per_sec].map(DecimalBytes);
    let part = (download.received < download.size).then(|| format!("{received} of "));
    let peer = download
        .peer
        .as_ref()
        .map(|peer| format!("the machine at {peer}"));
    let (part, source) = (
        part.unwrap_or_default(),
        peer.as_deref().unwrap_or("a node"),
    );
    format!("{part}{size} at {rate}/s from {source}")
}
