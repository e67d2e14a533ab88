//! `muster machines bmc check`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use futures::StreamExt as _;
use muster_client::Call;
use muster_types::power::{BmcCheck, CHECK_BMC};
use serde_json::{Value, json};

use super::power::{ASKED_AT_ONCE, NONE_SELECTED, selected, stored};
use crate::resource::select::Selector;
use crate::{Context, Error};

/// Longer than a node waits for a BMC.
const CHECK_WAIT: Duration = Duration::from_secs(120);

#[derive(Debug, Args)]
pub struct CheckOptions {
    /// Names, UUIDs, MACs or IP addresses of the machines.
    #[arg(
        value_name = "MACHINE",
        required_unless_present = "selector",
        conflicts_with = "selector"
    )]
    machines: Vec<String>,
    #[command(flatten)]
    selector: Selector,
    /// Write the answers of the BMCs to this file, without secrets, serials and addresses, for a bug report.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
}

pub async fn run(context: &Context, options: CheckOptions) -> Result<(), Error> {
    let mut machines = options.machines;
    if machines.is_empty() {
        let known = stored(context, &selected(&options.selector, "power")?).await?;
        machines.extend(known.into_iter().map(|power| power.machine));
    }
    if machines.is_empty() {
        return Err(Error::NotFound(NONE_SELECTED.to_owned()));
    }
    let checks = check_all(context, &machines).await?;
    context.printer.list_with_message(
        checks.iter().flat_map(rows).collect(),
        &["machine", "feature", "support", "detail"],
    )?;
    if let Some(path) = options.save.filter(|_| !checks.is_empty()) {
        save(&path, &checks)?;
    }
    match machines.len() - checks.len() {
        0 => Ok(()),
        unread => Err(Error::PartlyDone(format!(
            "{unread} of {} BMCs cannot be checked",
            machines.len()
        ))),
    }
}

async fn check_all(context: &Context, machines: &[String]) -> Result<Vec<BmcCheck>, Error> {
    let asked = futures::stream::iter(machines).map(|machine| async move {
        let call = Call::to(&CHECK_BMC, &[machine])
            .newer()
            .patience(CHECK_WAIT);
        (machine, context.client.ask(call).await)
    });
    let (mut answers, mut checks) = (asked.buffered(ASKED_AT_ONCE), Vec::new());
    while let Some((machine, answer)) = answers.next().await {
        match answer {
            Ok(check) => checks.push(check),
            Err(error) if machines.len() == 1 => return Err(error.into()),
            Err(error) => eprintln!("muster: {machine}: {error}"),
        }
    }
    Ok(checks)
}

fn rows(check: &BmcCheck) -> impl Iterator<Item = Value> {
    check.features.iter().map(|found| json!({"machine": check.machine, "feature": found.feature, "support": found.support, "detail": found.detail}))
}

/// The file has one recording, or a list of them for several machines.
fn save(path: &Path, checks: &[BmcCheck]) -> Result<(), Error> {
    let saved = match checks {
        [one] => one.recording.clone(),
        several => several
            .iter()
            .map(|check| check.recording.clone())
            .collect(),
    };
    std::fs::write(path, format!("{saved:#}\n"))
        .map_err(|error| Error::PartlyDone(format!("cannot write {}: {error}", path.display())))?;
    eprintln!(
        "muster: saved {}; read it before you share it",
        path.display()
    );
    Ok(())
}
