//! `muster node migrate`: takes data of an older schema to one that this version runs.

use std::path::Path;

use muster_cli::Printer;
use muster_raft::MigrationConsent;
use serde_json::json;

use crate::DataError;

/// Migrates the data directory, or says what has to be decided first.
pub fn run(printer: Printer, dir: &Path, is_furthest: bool, force: bool) -> Result<(), DataError> {
    super::keep_private();
    let Some(migrated) = muster_raft::migrate(dir, MigrationConsent { is_furthest, force })? else {
        return Ok(printer.done("this node needs no migration; start it with `muster serve`")?);
    };
    printer.object(&json!({
        "data_dir": dir,
        "cluster_id": migrated.cluster_id,
        "old_data": migrated.old_data,
        "former_members": migrated.former_members,
        "left_out": migrated.left_out,
    }))?;
    let next = match migrated.former_members.join(", ").as_str() {
        "" => "Start this node with `muster serve`.".to_owned(),
        others => format!(
            "Start this node with `muster serve`. Then move the data of {others} aside, and let them join with a token \
             from `muster cluster join-token`."
        ),
    };
    Ok(printer.done(&next)?)
}
