//! Writes the site files, the report and the secrets. It replaces only files that it has written and nobody has changed.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use muster_model::ObjectKind;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::ImportOptions;
use super::report::{Part, Report};
use super::site::Site;
use crate::output::yaml;
use crate::resource::document;
use crate::{Error, Printer};

const REPORT: &str = "REPORT.md";

const NO_FILE: &str = "bootfile-name: \"\"";

/// How many errors the command itself shows.
const SHOWN_MAX: usize = 10;

pub fn write(
    printer: Printer,
    options: &ImportOptions,
    mut site: Site,
    report: &Report,
    read: &[Rc<str>],
) -> Result<(), Error> {
    let (dir, source, modes) = (
        &options.out,
        options.source.name(),
        std::mem::take(&mut site.modes),
    );
    let (objects, secrets) = site.finish();
    if objects.is_empty() {
        let notes = report
            .notes()
            .filter(|it| it.0 != Part::NoEffect)
            .take(SHOWN_MAX);
        let notes = String::from_iter(
            notes.map(|(_, text, place, subject)| format!("\n  {place}: `{subject}`: {text}")),
        );
        return Err(Error::Usage(format!(
            "there is nothing to import; check that these are the files of {source}, and all of them{notes}"
        )));
    }
    let mut kinds = BTreeMap::<ObjectKind, (usize, String)>::new();
    for (kind, mut fields) in objects {
        let mode = fields
            .get("name")
            .and_then(|it| modes.get(it.as_str()?))
            .filter(|_| kind == ObjectKind::Subnet);
        let mode = mode
            .map(|mode| format!("mode: \"off\" # {mode}\n"))
            .inspect(|_| drop(fields.remove("mode")));
        let (count, text) = kinds.entry(kind).or_default();
        *count += 1;
        let _ = write!(
            text,
            "---\n{}{}",
            match kind {
                ObjectKind::Subnet => document(kind, &fields).replace(
                    NO_FILE,
                    &format!("{NO_FILE} # firmware gets no loader of Muster")
                ),
                _ => document(kind, &fields),
            },
            mode.unwrap_or_default()
        );
    }
    let counts = BTreeMap::from_iter(
        kinds
            .iter()
            .map(|(kind, (count, _))| (kind.plural(), *count)),
    );
    let summary = Vec::from_iter(
        counts
            .iter()
            .map(|(kind, count)| format!("{kind}: {count}")),
    )
    .join(", ");
    let mut files = Vec::from_iter(
        kinds
            .into_iter()
            .map(|(kind, (_, text))| (dir.join(format!("{}.yaml", kind.plural())), text)),
    );

    let secrets_file = secrets_file(options)?;
    let mut apply = format!("muster apply -f {}", for_shell(dir));
    if !secrets.is_empty() {
        let _ = write!(apply, " --secrets {}", for_shell(&secrets_file));
        files.push((secrets_file.clone(), yaml(&Value::Array(secrets.clone()))));
    }
    let mut steps = format!("Apply the files. They switch no subnet on:\n\n    {apply}\n");
    if counts.contains_key(ObjectKind::Settings.plural()) {
        steps.push_str(
            "\nsettings.yaml counts for the whole cluster. If that has subnets already, import with --per-subnet. If it has a \
             file with settings, merge the two.\n",
        );
    }
    if !modes.is_empty() {
        let _ = write!(
            steps,
            "\nCheck them with `muster dhcp compare`, stop the old server, and run `muster leases import`. Then switch the subnets on:\n\n    \
             sed -i 's/\"off\" # //' {0}/subnets.yaml && muster apply -f {0}\n",
            for_shell(dir)
        );
    }
    let read = match read.len() {
        ..=20 => read.join(", "),
        count => format!("{count} files"),
    };
    let head = format!(
        "# Import from {source}\n\nRead: {read}.\n\nWritten: {summary}.\n\n{steps}\nAll that is not named below is carried over.\n"
    );
    files.push((dir.join(REPORT), head + &report.text()));
    replace(dir, &source, &files, &secrets_file)
        .map_err(|error| Error::Failed(format!("cannot write to {}: {error}", dir.display())))?;

    if printer.for_programs() {
        let notes = report.notes().map(|(part, text, place, subject)| {
            json!({"part": part, "file": place.file, "line": place.line, "subject": subject, "text": text})
        });
        let secrets = (!secrets.is_empty()).then_some(secrets_file);
        return printer.object(&json!({"objects": counts, "report": dir.join(REPORT), "secrets": secrets, "notes": Vec::from_iter(notes)}));
    }
    let mut parts = BTreeMap::<Part, usize>::new();
    report
        .notes()
        .for_each(|it| *parts.entry(it.0).or_default() += 1);
    let mut text = format!(
        "Wrote {} ({summary}). Read {}:\n",
        dir.display(),
        dir.join(REPORT).display()
    );
    for (part, count) in parts {
        let _ = writeln!(text, "  {}: {count}", part.title());
    }
    for (_, problem, place, subject) in report
        .notes()
        .filter(|it| it.0 == Part::Errors)
        .take(SHOWN_MAX)
    {
        eprintln!("muster: warning: {place}: `{subject}`: {problem}");
    }
    printer.text(&format!("{text}\n{steps}"))
}

fn for_shell(path: &Path) -> String {
    let text = path.display().to_string();
    match text
        .chars()
        .all(|c| c.is_alphanumeric() || "/._-".contains(c))
    {
        true => text,
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// It is outside the directory, because that goes into git.
fn secrets_file(options: &ImportOptions) -> Result<PathBuf, Error> {
    let whole = |path: &Path| {
        path.canonicalize()
            .or_else(|_| std::path::absolute(path))
            .map(|it| PathBuf::from_iter(it.components()))
    };
    let dir = whole(&options.out)?;
    let shown = if options.out.file_name().is_some() {
        PathBuf::from_iter(options.out.components())
    } else {
        dir.clone()
    };
    let file = options
        .secrets
        .clone()
        .unwrap_or_else(|| format!("{}.secrets.yaml", shown.display()).into());
    match whole(&file)?.starts_with(&dir) {
        true => Err(Error::Usage(
            "--secrets: choose a file outside the directory of --out".to_owned(),
        )),
        false => Ok(file),
    }
}

/// The first line of a file, by which a later import sees that nobody has changed it.
fn mark(path: &Path, source: &str, text: &str) -> String {
    let mark = format!(
        "Written by `muster import {source}`, {:.12}",
        hex::encode(Sha256::digest(text))
    );
    if path.ends_with(REPORT) {
        format!("<!-- {mark} -->")
    } else {
        format!("# {mark}")
    }
}

fn replace(
    dir: &Path,
    source: &str,
    files: &[(PathBuf, String)],
    secrets: &Path,
) -> io::Result<()> {
    let is_own = |path: &Path| {
        let text = fs::read_to_string(path).unwrap_or_default();
        text.split_once('\n')
            .is_some_and(|(first, rest)| first == mark(path, source, rest))
    };
    if let Some((path, _)) = files
        .iter()
        .find(|(path, _)| path.exists() && !is_own(path))
    {
        let problem = "was changed, or is not from this kind of import; move it away, or choose another directory";
        return Err(io::Error::other(format!("{} {problem}", path.display())));
    }
    fs::create_dir_all(dir)?;
    for (path, text) in files {
        // Half a file would make the next prune delete the other half.
        let folder = path
            .parent()
            .filter(|it| !it.as_os_str().is_empty())
            .unwrap_or(Path::new("."));
        let mode = fs::Permissions::from_mode(if path == secrets { 0o600 } else { 0o666 });
        let mut part = tempfile::Builder::new()
            .permissions(mode)
            .tempfile_in(folder)?;
        writeln!(part, "{}", mark(path, source, text))
            .and_then(|()| part.write_all(text.as_bytes()))?;
        part.persist(path)?;
    }
    let earlier = ObjectKind::ALL
        .iter()
        .map(|it| dir.join(format!("{}.yaml", it.plural())))
        .chain([secrets.to_owned()]);
    earlier
        .filter(|path| files.iter().all(|it| it.0 != *path) && is_own(path))
        .try_for_each(fs::remove_file)
}
