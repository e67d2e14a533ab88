//! `muster machines bmc check`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use muster_client::ApiCall;
use muster_types::power::{BmcCheck, CHECK_BMC};
use serde_json::{Value, json};

use super::power::with_bmc;
use crate::resource::{Machines, each};
use crate::{CliError, Context};

/// Longer than a node waits for a BMC.
const CHECK_WAIT: Duration = Duration::from_secs(120);

#[derive(Debug, Args)]
pub struct CheckOptions {
    #[command(flatten)]
    machines: Machines,
    /// Write the answers of the BMCs to this file, without secrets, serials and addresses, for a bug report.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
}

pub async fn run(context: &Context, options: CheckOptions) -> Result<(), CliError> {
    let machines = with_bmc(context, options.machines).await?;
    let check = async |machine: &str| {
        Ok(context
            .client
            .ask(ApiCall::to(&CHECK_BMC, &[machine]).patience(CHECK_WAIT))
            .await?)
    };
    let checks: Vec<BmcCheck> = each::read_all(&machines, check)
        .await?
        .into_iter()
        .map(|(_, check)| check)
        .collect();
    context.printer.list(
        checks.iter().flat_map(rows).collect(),
        &["machine", "feature", "support", "detail"],
    )?;
    if let Some(path) = options.save.filter(|_| !checks.is_empty()) {
        save(&path, &checks)?;
    }
    each::check_all_read(&machines, checks.len())
}

fn rows(check: &BmcCheck) -> impl Iterator<Item = Value> {
    check.features.iter().map(|found| json!({"machine": check.machine, "feature": found.feature, "support": found.support, "detail": found.detail}))
}

/// The file has one recording, or a list of them for several machines.
fn save(path: &Path, checks: &[BmcCheck]) -> Result<(), CliError> {
    let saved = match checks {
        [one] => one.recording.clone(),
        several => several
            .iter()
            .map(|check| check.recording.clone())
            .collect(),
    };
    std::fs::write(path, format!("{saved:#}\n")).map_err(|error| {
        CliError::PartlyDone(format!("cannot write {}: {error}", path.display()))
    })?;
    eprintln!(
        "muster: saved {}; read it before you share it",
        path.display()
    );
    Ok(())
}
