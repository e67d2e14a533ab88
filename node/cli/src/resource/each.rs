//! Commands that make one request for each of their machines.

use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::{ApiCall, ClientError};
use muster_model::NameOrder;
use muster_types::bulk::{BulkItem, Outcome};
use muster_types::lifecycle::PlannedEffect;
use muster_types::values::to_json;
use serde_json::{Value, json};

use crate::requests::{Sent, read, told_in};
use crate::resource::bulk::Many;
use crate::resource::outcomes::Outcomes;
use crate::resource::selection::{REQUESTS_AT_ONCE, SkippedMachines};
use crate::resource::{Machines, Mode};
use crate::{CliError, Context};

/// Asks, writes, and reports as a bulk request does.
pub async fn write(
    context: &Context,
    many: &Many<'_>,
    spared: &SkippedMachines,
    call: impl AsyncFn(&str) -> Result<ApiCall, CliError>,
) -> Result<(), CliError> {
    let outcomes = ask_and_send(context, many, spared, call).await?;
    outcomes.report(context, many.consent.mode)
}

/// As [`write`], without the report.
pub async fn ask_and_send(
    context: &Context,
    many: &Many<'_>,
    spared: &SkippedMachines,
    call: impl AsyncFn(&str) -> Result<ApiCall, CliError>,
) -> Result<Outcomes, CliError> {
    let mut names = many.keys(context).await?;
    let mut foreseen: Vec<Value> = names
        .iter()
        .filter_map(|name| Some(skipped_item(name, spared.get(name)?)))
        .collect();
    names.retain(|name| !spared.contains_key(name));
    if many.consent.asks() {
        foreseen.extend(Sent::json_of(
            send(context, &names, Mode { dry_run: true }, &call)
                .await?
                .items,
        ));
    }
    let left_out = many.ask(&mut names, read(&foreseen.into())?)?;
    let mut outcomes = send(context, &names, many.consent.mode, &call).await?;
    outcomes.items.extend(left_out);
    outcomes
        .items
        .sort_by(|left, right| NameOrder::Numbers.compare(&left.key, &right.key));
    Ok(outcomes)
}

fn skipped_item(name: &str, why: &str) -> Value {
    let plan = json!({"machine": name, "effect": PlannedEffect::Skipped, "detail": why});
    json!({"key": name, "outcome": Outcome::Unchanged, "reason": why, "plan": plan})
}

/// Makes a write for each machine. Once the cluster does not answer, the rest are left.
pub async fn send(
    context: &Context,
    names: &[String],
    mode: Mode,
    call: &impl AsyncFn(&str) -> Result<ApiCall, CliError>,
) -> Result<Outcomes, CliError> {
    let (mut items, mut failure) = (Vec::new(), None);
    for some in names.chunks(REQUESTS_AT_ONCE) {
        if failure.is_some() {
            items.extend(
                some.iter()
                    .map(|name| json!({"key": name, "outcome": Outcome::Left})),
            );
            continue;
        }
        let writes = some.iter().map(async |name| {
            Ok::<_, CliError>(context.client.json(mode.of(call(name).await?)).await?)
        });
        for (name, answer) in some.iter().zip(futures::future::join_all(writes).await) {
            items.push(item(name, &answer));
            failure = failure.or(answer.err().filter(CliError::is_outage));
        }
    }
    Outcomes::new(Sent::all(items)?, failure)
}

/// The answer to one write, as the item of a bulk request.
fn item(name: &str, answer: &Result<Value, CliError>) -> Value {
    let mut item = BulkItem {
        key: name.to_owned(),
        outcome: Outcome::Done,
        ..BulkItem::default()
    };
    match answer {
        Ok(answer) => item.told = told_in(answer).unwrap_or_default(),
        Err(error) if error.is_outage() => item.outcome = Outcome::Left,
        Err(error) => (item.outcome, item.reason) = (Outcome::Refused, Some(error.to_string())),
    }
    if let Err(CliError::Api(ClientError::Problem { code, .. })) = answer {
        item.code = read(&code.as_str().into()).ok();
    }
    to_json(&item)
}

/// The answer for each machine that gives one. With several machines, a refusal is printed, and hides no other answer.
pub async fn read_all<'a, T>(
    names: &'a [String],
    ask: impl AsyncFn(&str) -> Result<T, CliError>,
) -> Result<Vec<(&'a str, T)>, CliError> {
    let answers = futures::stream::iter(names).map(async |name| match ask(name).await {
        Ok(answer) => Ok(Some((name.as_str(), answer))),
        Err(error @ CliError::Api(ClientError::OlderNode(_))) => Err(error),
        Err(error) if names.len() == 1 => Err(error),
        Err(error) => {
            eprintln!("muster: {name}: {error}");
            Ok(None)
        }
    });
    let answers: Vec<_> = answers.buffered(REQUESTS_AT_ONCE).try_collect().await?;
    Ok(answers.into_iter().flatten().collect())
}

/// It is an error if [`read_all`] has left out a machine.
pub fn check_all_read(names: &[String], answered: usize) -> Result<(), CliError> {
    match names.len() - answered {
        0 => Ok(()),
        unread => Err(CliError::PartlyDone(format!(
            "{unread} of {} machines cannot be read",
            names.len()
        ))),
    }
}

/// Prints the rows of all machines as one list. Unless one machine was named, each row begins with its machine.
pub async fn list(
    context: &Context,
    machines: &Machines,
    columns: &[&str],
    rows: impl AsyncFn(&str) -> Result<Vec<Value>, CliError>,
) -> Result<(), CliError> {
    if let Some(machine) = machines.only() {
        return context.printer.list(rows(machine).await?, columns);
    }
    let names = machines.find_some(context, "machines").await?;
    let answers = read_all(&names, rows).await?;
    let all = answers
        .iter()
        .flat_map(|(name, rows)| rows.iter().map(|row| with_machine(name, row)));
    context
        .printer
        .list(all.collect(), &[&["machine"], columns].concat())?;
    check_all_read(&names, answers.len())
}

/// Prints one answer for each machine. People get it from `show`, below the name of its machine if there can be several.
pub async fn show(
    context: &Context,
    machines: &Machines,
    ask: impl AsyncFn(&str) -> Result<Value, CliError>,
    show: impl Fn(&Value) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let printer = context.printer;
    if let Some(machine) = machines.only() {
        let answer = ask(machine).await?;
        return if printer.for_programs() {
            printer.object(&answer)
        } else {
            show(&answer)
        };
    }
    let names = machines.find_some(context, "machines").await?;
    let answers = read_all(&names, ask).await?;
    if printer.for_programs() {
        printer.object(
            &answers
                .iter()
                .map(|(name, answer)| with_machine(name, answer))
                .collect(),
        )?;
    } else {
        for (name, answer) in &answers {
            printer.text(&format!("--- {name}\n"))?;
            show(answer)?;
        }
    }
    check_all_read(&names, answers.len())
}

/// An answer with the name of its machine.
pub fn with_machine(name: &str, answer: &Value) -> Value {
    let mut fields = answer.as_object().cloned().unwrap_or_default();
    fields.entry("machine").or_insert_with(|| name.into());
    fields.into()
}
