//! `muster jobs files`.

use std::collections::BTreeSet;
use std::fs::DirBuilder;
use std::io::Write as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use muster_client::ApiCall;
use muster_types::agent::LeftFile;
use muster_types::jobs::{AttemptResult, GET_JOB_FILE, JobFile, JobFileQuery, JobMachine};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{get, machines, step_name};
use crate::backup::Partial;
use crate::{CliError, Context};

/// The most names in the line of `jobs get`.
const NAMED_MAX: usize = 5;

#[derive(Debug, Args)]
pub struct FileOptions {
    /// The number of the job.
    job: String,
    /// Only this machine [default: all].
    machine: Option<String>,
    /// Fetch them, each as DIR/MACHINE/NAME, which only you can read. Earlier files with the same name get `@ATTEMPT`.
    #[arg(long, value_name = "DIR")]
    to: Option<PathBuf>,
}

/// One file of a job.
struct FoundJobFile<'a> {
    machine: &'a str,
    result: &'a AttemptResult,
    file: &'a JobFile,
    /// Whether its machine has sent no later file with its name.
    is_latest: bool,
}

pub async fn run(context: &Context, options: FileOptions) -> Result<(), CliError> {
    let job = get(context, &options.job).await?;
    let filter = options.machine.as_deref().map(|it| ("machine", it));
    let all = machines(context, job.id, filter).await?;
    let files = Vec::from_iter(all.iter().flat_map(files_of));
    if files.is_empty() && options.to.is_some() {
        return Err(CliError::Failed(format!(
            "there is no file to fetch; see `muster jobs get {}`",
            job.id
        )));
    }
    let mut items = Vec::new();
    for found in &files {
        let mut item = json!({
            "machine": found.machine,
            "step": found.result.step,
            "attempt": found.result.attempt,
            "name": found.file.name,
            "size": found.file.size,
            "sha256": found.file.sha256,
        });
        if !context.printer.for_programs() {
            item["step"] = step_name(&job, found.result.step).into();
        }
        if let Some(dir) = &options.to {
            let path = found.place_in(dir)?;
            fetch(context, job.id, found, &path).await?;
            item["path"] = path.to_string_lossy().into();
        }
        items.push(item);
    }
    let mut columns = vec!["machine", "step", "name", "size"];
    if options.to.is_some() {
        columns.push("path");
    }
    context.printer.list(items, &columns)
}

/// The lines of `jobs get` that name the files. Empty if there are none.
pub fn summary(job: u64, all: &[JobMachine]) -> String {
    let files = all.iter().flat_map(files_of);
    let names = BTreeSet::from_iter(files.map(|it| it.file.name.as_str()));
    if names.is_empty() {
        return String::new();
    }
    let mut named = Vec::from_iter(names);
    if named.len() > NAMED_MAX {
        named.truncate(NAMED_MAX);
        named.push("and more");
    }
    format!(
        "\nFiles: {}; see `muster jobs files {job}`.\n",
        named.join(", ")
    )
}

/// The files of a machine, the newest result first.
fn files_of(machine: &JobMachine) -> Vec<FoundJobFile<'_>> {
    let mut names = BTreeSet::new();
    let mut files = Vec::new();
    for result in machine.results.iter().rev() {
        for file in &result.files {
            files.push(FoundJobFile {
                machine: &machine.machine,
                result,
                file,
                is_latest: names.insert(&file.name),
            });
        }
    }
    files
}

impl FoundJobFile<'_> {
    /// Where it goes, with its folder made. No name that a node says leads out of `dir`.
    fn place_in(&self, dir: &Path) -> Result<PathBuf, CliError> {
        let name = &self.file.name;
        let last_part = Path::new(self.machine).file_name();
        if last_part.is_none_or(|it| it != self.machine) || !LeftFile::is_name(name) {
            return Err(CliError::Failed(format!(
                "{name:?} of {:?} is no name for a file",
                self.machine
            )));
        }
        let folder = dir.join(self.machine);
        let made = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&folder);
        made.map_err(|error| {
            CliError::Failed(format!("cannot make {}: {error}", folder.display()))
        })?;
        Ok(match self.result.attempt.filter(|_| !self.is_latest) {
            Some(attempt) => folder.join(format!("{name}@{attempt}")),
            None => folder.join(name),
        })
    }
}

/// The file gets its name only when it is complete, checked and on the disk.
async fn fetch(
    context: &Context,
    job: u64,
    found: &FoundJobFile<'_>,
    path: &Path,
) -> Result<(), CliError> {
    let query = JobFileQuery {
        machine: found.machine.to_owned(),
        name: found.file.name.clone(),
        attempt: found.result.attempt,
    };
    let call = ApiCall::to(&GET_JOB_FILE, &[&job.to_string()])
        .with(&query)
        .streamed();
    let mut response = context.client.send(call).await?;
    let failed = |what: &str| {
        CliError::Failed(format!(
            "`{}` of {} {what}; try again, or use another node",
            found.file.name, found.machine
        ))
    };
    let partial = Partial::new(path)?;
    let mut file = partial.create()?;
    let mut digest = Sha256::new();
    while let Some(piece) = response
        .chunk()
        .await
        .map_err(|error| failed(&format!("has stopped early: {error}")))?
    {
        digest.update(&piece);
        file.write_all(&piece).map_err(partial.failed())?;
    }
    if found.file.sha256 != Some(hex::encode(digest.finalize())) {
        return Err(failed("has arrived with another digest"));
    }
    file.inner.sync_all().map_err(partial.failed())?;
    partial.keep(path)
}
