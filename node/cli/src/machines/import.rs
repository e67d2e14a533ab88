//! `muster machines import`. The node reads the sheet, so that the console gets the same result.

use std::path::PathBuf;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muster_client::ApiCall;
use muster_types::discovery::{IMPORT_MACHINES, Import, Imported, ImportedRow, RowResult};
use muster_types::limits::SHEET_MAX;
use muster_types::values::OpenFields;

use crate::output::{plain, with_header};
use crate::requests::{forced, tell, tell_of_trial};
use crate::resource::Mode;
use crate::{CliError, Context, files};

/// How long a node may take. It may have to ask every BMC.
const IMPORT_WAIT: Duration = Duration::from_secs(30 * 60);

/// What `import` takes.
#[derive(Debug, Args)]
pub struct ImportOptions {
    /// A CSV or xlsx file with a header; `-` for standard input.
    file: PathBuf,
    /// Say what a column means, as in 'Mgmt IP=bmc.address', 'Zeile=labels.row' or 'IP=ignore'. Can be repeated.
    #[arg(long = "column", value_name = "HEADER=FIELD", value_parser = column)]
    columns: Vec<(String, String)>,
    /// Log in as this user to BMCs for which the spreadsheet has none.
    #[arg(long, value_name = "NAME")]
    bmc_user: Option<String>,
    /// Read the password of BMCs for which the spreadsheet has none from this file.
    #[arg(long, value_name = "FILE")]
    bmc_password_file: Option<PathBuf>,
    /// Accept the certificates of BMCs that have no accepted one.
    #[arg(long)]
    accept_certificate: bool,
    /// Even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    mode: Mode,
}

fn column(text: &str) -> Result<(String, String), &'static str> {
    let (header, field) = text
        .rsplit_once('=')
        .ok_or("write HEADER=FIELD, as in 'Mgmt IP=bmc.address'")?;
    Ok((header.to_owned(), field.to_owned()))
}

pub async fn run(context: &Context, options: ImportOptions) -> Result<(), CliError> {
    let bytes = files::bytes(&options.file, SHEET_MAX)?;
    let import = Import {
        file: STANDARD.encode(bytes),
        columns: options.columns.into_iter().collect(),
        bmc_user: options.bmc_user,
        bmc_password: options
            .bmc_password_file
            .as_deref()
            .map(files::secret)
            .transpose()?,
        accept_certificate: options.accept_certificate,
    };
    let call = ApiCall::to(&IMPORT_MACHINES, &[])
        .body(&import)
        .patience(IMPORT_WAIT);
    let (imported, json) = context
        .client
        .ask_with_json(options.mode.of(forced(call, options.force)))
        .await?;
    match context.printer.for_programs() {
        true => context.printer.object(&json)?,
        false => context.printer.text(&for_people(&imported))?,
    }
    tell_of_trial(&imported.told);
    tell(&imported.told);
    options.mode.remind();
    let skipped = imported
        .items
        .iter()
        .filter(|it| it.result == RowResult::Skipped)
        .count();
    let problem = format!(
        "{skipped} rows were skipped; import the spreadsheet again when their BMCs can be used"
    );
    match skipped {
        0 => Ok(()),
        all if all == imported.items.len() => Err(CliError::Failed(problem)),
        _ => Err(CliError::PartlyDone(problem)),
    }
}

fn for_people(imported: &Imported) -> String {
    let named = imported.columns.iter().filter(|it| !it.header.is_empty());
    let columns = named.map(|it| {
        vec![
            it.header.clone(),
            if it.meaning == "ignore" {
                "not read".to_owned()
            } else {
                it.meaning.clone()
            },
        ]
    });
    let rows = imported
        .items
        .iter()
        .filter(|it| it.result != RowResult::Unchanged)
        .map(|it| {
            let detail = if it.fields.is_empty() {
                it.detail.clone()
            } else {
                Vec::from_iter(it.fields.iter().map(|field| change(it, field))).join(", ")
            };
            vec![
                it.row.to_string(),
                it.kind.clone(),
                it.key.clone(),
                it.result.to_string(),
                detail,
            ]
        });
    let rows = match Vec::from_iter(rows) {
        rows if rows.is_empty() => String::new(),
        rows => with_header(&["ROW", "KIND", "KEY", "RESULT", "DETAIL"], rows) + "\n",
    };
    let counts = [RowResult::Created, RowResult::Changed, RowResult::Unchanged].map(|result| {
        format!(
            "{} {result}",
            imported
                .items
                .iter()
                .filter(|it| it.result == result)
                .count()
        )
    });
    let is_expected = |it: &ImportedRow| it.kind == "expected" && it.result != RowResult::Deleted;
    let hint = match imported.items.iter().any(is_expected) {
        true => {
            "A row without a MAC is an expected machine until it is discovered; see `muster expected list`.\n"
        }
        false => "",
    };
    format!(
        "{}\n{rows}{}\n{hint}",
        with_header(&["COLUMN", "READ AS"], columns),
        counts.join(", ")
    )
}

/// As in `labels.rack: r1 -> r2`. Only the name for a secret, which looks the same before and after.
fn change(row: &ImportedRow, field: &str) -> String {
    let value = |side: Option<&OpenFields>| {
        let Some(OpenFields(side)) = side else {
            return String::new();
        };
        plain(match field.split_once('.') {
            Some((outer, inner)) => &side[outer][inner],
            None => &side[field],
        })
    };
    match (value(row.before.as_ref()), value(row.after.as_ref())) {
        (before, after) if before == after => field.to_owned(),
        (before, after) => format!("{field}: {before} -> {after}"),
    }
}
