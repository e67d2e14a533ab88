//! Reads objects from YAML files of one or more documents, or from JSON. Errors name the file and
//! the line.

mod ambiguous_values;
mod local_checks;

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::Args;
use muster_client::Error as ClientError;
use muster_input::read::{self, Content, Field, Node};
use muster_input::{Empty, fit_object};
use muster_model::ObjectKind;
use muster_types::writes::{Listed, ObjectProblem, ProblemBody};
use serde_json::Value;

use super::Error;

/// Fields that may stand beside `items` in a page of a list, as this API and other programs write
/// it.
const OF_PAGES: [&str; 4] = ["next", "revision", "apiversion", "metadata"];

/// How many warnings about ambiguous values a command prints.
const WARNINGS_MAX: usize = 20;

/// `-f`.
#[derive(Clone, Debug, Args)]
pub struct FileArgument {
    /// Read this YAML or JSON file, all such files of this directory, or standard input (`-`).
    #[arg(short = 'f', long = "file", value_name = "FILE")]
    pub file: PathBuf,
    /// Write even if templates no longer render for some machines.
    #[arg(long)]
    pub force: bool,
}

/// The objects of some files, and where each one stands.
pub struct Written {
    /// The objects as they are sent.
    pub objects: Vec<Value>,
    places: Vec<Place>,
}

/// Where an object stands.
struct Place {
    file: String,
    kind: Option<ObjectKind>,
    node: Node,
}

/// Reads all objects of a file, of the files in a directory, or of standard input (`-`). The items
/// of a list are separate objects. An object without a `kind` of its own is of the given kind.
///
/// # Errors
/// If something cannot be read or is wrong. The error has everything that can be found in one pass.
pub fn objects(path: &Path, kind: Option<ObjectKind>) -> Result<Written, Error> {
    let written = objects_in(contents(path)?, kind)?;
    if written.objects.is_empty() {
        eprintln!("muster: {}: no objects found", path.display());
    }
    Ok(written)
}

/// Texts, each with the name that errors give to it.
pub type Contents = Vec<(String, Vec<u8>)>;

/// As [`objects`], for texts that are already read.
fn objects_in(contents: Contents, kind: Option<ObjectKind>) -> Result<Written, Error> {
    parse(contents, kind).inspect(Written::print_warnings)
}

/// As [`objects`], without the messages that quote values.
pub fn secrets(path: &Path) -> Result<Written, Error> {
    let contents = contents(path)?;
    let unread = contents
        .iter()
        .find_map(|(file, bytes)| Some((file, read::all(bytes).1.first()?.line)));
    if let Some((file, line)) = unread {
        return Err(Error::Usage(format!(
            "{file}:{line}: this is not valid YAML in UTF-8 or UTF-16; indent with spaces, and put secrets in quotes"
        )));
    }
    parse(contents, None)
}

fn parse(contents: Contents, kind: Option<ObjectKind>) -> Result<Written, Error> {
    let (mut places, mut faults, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for (file, bytes) in contents {
        let (documents, found) = read::all(&bytes);
        let found = found.into_iter();
        faults.extend(found.map(|it| format!("{file}:{}: {}", it.line, it.problem)));
        // There may be nothing between two `---`.
        let nodes = documents.into_iter().flat_map(items);
        for mut node in nodes.filter(|node| !node.is_nothing()) {
            if !matches!(node.content, Content::Map(_)) {
                others.push(no_object(&file, &node));
                continue;
            }
            places.push(Place {
                file: file.clone(),
                kind: fit_object(kind, &mut node, Empty::Kept),
                node,
            });
        }
    }
    let objects: Vec<Value> = places
        .iter()
        .map(|place| place.node.clone().into())
        .collect();
    let written = Written { objects, places };
    faults.extend(written.repeated());
    if !faults.is_empty() || !others.is_empty() {
        let unread = !faults.is_empty();
        faults.extend(others);
        faults.extend(written.wrong());
        let told = lines(&faults);
        // A document that can be read but is not an object has always given exit code 1, like an
        // invalid object.
        return Err(match unread {
            true => Error::Usage(told),
            false => Error::Failed(told),
        });
    }
    Ok(written)
}

/// The error for a document or item that is not an object.
fn no_object(file: &str, node: &Node) -> String {
    let line = node.line;
    let what = match &node.content {
        Content::List(_) => "this is a list inside a list; write an object here",
        _ => {
            "this is text; write an object here, with one field on each line and a space after the `:`, as \
             in `kind: machine`"
        }
    };
    format!("{file}:{line}: {what}")
}

/// The objects of a document: one, a list of them, or a page of a list as the API answers it.
fn items(document: Node) -> Vec<Node> {
    let Node { line, content } = document;
    match content {
        Content::List(items) => items,
        Content::Map(fields) if is_page(&fields) => {
            let items = fields
                .into_iter()
                .find_map(|field| match field.value.content {
                    Content::List(items) if field.name == "items" => Some(items),
                    _ => None,
                });
            items.unwrap_or_default()
        }
        content => vec![Node { line, content }],
    }
}

/// Whether a map is a page of a list: it has `items`, and no fields that would be lost if only the
/// items were taken.
fn is_page(fields: &[Field]) -> bool {
    let of_page = |field: &Field| match field.name.to_lowercase().as_str() {
        "items" => matches!(field.value.content, Content::List(_)),
        "kind" => match Value::from(field.value.clone()) {
            Value::String(kind) => kind.to_lowercase().ends_with("list"),
            _ => false,
        },
        name => OF_PAGES.contains(&name),
    };
    fields.iter().any(|field| field.name == "items") && fields.iter().all(of_page)
}

/// As [`objects`], for a file that must have exactly one object.
pub fn object(contents: Contents, kind: Option<ObjectKind>) -> Result<Written, Error> {
    let name = contents
        .first()
        .map_or("the directory", |(name, _)| name)
        .to_owned();
    let found = objects_in(contents, kind)?;
    match found.objects.len() {
        1 => Ok(found),
        count => Err(Error::Usage(format!(
            "{name}: this command takes exactly one object, but found {count}"
        ))),
    }
}

impl Written {
    /// Leaves out the objects that are not wanted.
    pub fn retain(&mut self, wanted: impl Fn(&Value) -> bool) {
        let both = self.objects.drain(..).zip(self.places.drain(..));
        (self.objects, self.places) = both.filter(|(object, _)| wanted(object)).unzip();
    }

    /// An error of the object at `index`, with its file and line.
    pub fn error_at(&self, index: usize, field: &str, problem: &str) -> String {
        let place = self.places.get(index);
        place.map_or_else(
            || problem.to_owned(),
            |place| place.tell(Some(field), problem),
        )
    }

    /// Errors for objects that are in the files twice, with different contents.
    fn repeated(&self) -> Vec<String> {
        let fields = self.objects.iter().zip(&self.places);
        let fields = fields.map(|(object, place)| Some((place.kind?, object.as_object()?, ())));
        let told = muster_input::repeated(fields)
            .differ
            .into_iter()
            .filter_map(|(first, second)| {
                let (first, second) = (self.places.get(first)?, self.places.get(second)?);
                let named = second.named();
                Some(format!(
                    "{}:{}: {named} is already in {}:{} with other contents; keep only one of them",
                    second.file, second.node.line, first.file, first.node.line
                ))
            });
        told.collect()
    }

    /// The errors of each object by itself.
    fn wrong(&self) -> Vec<String> {
        let wrong = self
            .places
            .iter()
            .zip(&self.objects)
            .flat_map(|(place, object)| {
                let kind = place.kind.into_iter();
                let problems = kind.flat_map(|kind| local_checks::problems(kind, object.clone()));
                problems.map(|problem| place.tell(problem.field(), &problem.detail))
            });
        wrong.collect()
    }

    /// Prints on standard error which values are ambiguous.
    fn print_warnings(&self) {
        let known = self.places.iter().filter(|place| place.kind.is_some());
        let told = known.flat_map(|place| {
            let warnings = ambiguous_values::warnings(&place.node).into_iter();
            warnings
                .map(|(field, warning)| place.tell(Some(&field), &format!("{field}: {warning}")))
        });
        let mut told: Vec<String> = told.collect();
        let more = told.len().saturating_sub(WARNINGS_MAX);
        told.truncate(WARNINGS_MAX);
        told.extend((more > 0).then(|| format!("{more} more values may be meant differently")));
        if !told.is_empty() {
            eprintln!("muster: {}", lines(&told));
        }
    }

    /// Adds files and lines to an error of the API. The error is about all objects, or about the
    /// one at `index`.
    pub fn explain(&self, index: Option<usize>, error: ClientError) -> Error {
        let ClientError::Problem {
            status,
            code,
            detail,
            body,
        } = error
        else {
            return error.into();
        };

        let mut told = Vec::new();
        let mut first_is_told = false;
        for problem in problems_in(&body) {
            first_is_told |= detail.ends_with(&problem.detail);
            told.push(match self.places.get(index.unwrap_or(problem.index)) {
                Some(place) => place.tell(problem.field.as_deref(), &problem.detail),
                None => problem.detail,
            });
        }
        if !first_is_told {
            let place = index.and_then(|index| self.places.get(index));
            let first = match place {
                Some(place) => place.tell(body["field"].as_str(), &detail),
                None => detail,
            };
            told.insert(0, first);
        }
        Error::Api(ClientError::Problem {
            status,
            code,
            detail: lines(&told),
            body,
        })
    }
}

impl Place {
    fn named(&self) -> String {
        let kind = self.kind.map_or("object", ObjectKind::singular);
        let key = self.kind.and_then(|kind| self.node.text(kind.key_field()));
        match key {
            Some(key) => format!("{kind} {key}"),
            None => kind.to_owned(),
        }
    }

    fn tell(&self, field: Option<&str>, problem: &str) -> String {
        let line = field.map_or(self.node.line, |field| self.node.line_of(field));
        format!("{}:{line}: {}: {problem}", self.file, self.named())
    }
}

/// What a refusal says about single objects.
pub fn problems_in(refusal: &Value) -> Vec<ObjectProblem> {
    let refusal: ProblemBody = crate::resource::read(refusal).unwrap_or_default();
    let of_object = |listed| match listed {
        Listed::Object(problem) => Some(problem),
        Listed::Text(_) => None,
    };
    refusal.problems.into_iter().filter_map(of_object).collect()
}

/// Joins errors to one text. Each is on its own line and begins with `muster: `. Control characters
/// in quoted text are escaped, so that they cannot break a line or change the terminal.
pub fn lines(told: &[String]) -> String {
    let shown = |told: &String| -> String {
        let shown = |c: char| match c.is_control() {
            true => c.escape_default().to_string(),
            false => c.to_string(),
        };
        told.chars().map(shown).collect()
    };
    told.iter()
        .map(shown)
        .collect::<Vec<_>>()
        .join("\nmuster: ")
}

/// The contents of all files to read, each with its name.
pub fn contents(path: &Path) -> Result<Contents, Error> {
    if path.as_os_str() == "-" {
        return Ok(vec![("standard input".to_owned(), bytes(path)?)]);
    }
    let files = files(path)?.into_iter();
    files
        .map(|file| Ok((file.display().to_string(), bytes(&file)?)))
        .collect()
}

fn files(path: &Path) -> Result<Vec<PathBuf>, Error> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let all = listed(path).map_err(|source| unreadable(path, source))?;
    for folder in skipped(&all) {
        let folder = folder.display();
        eprintln!(
            "muster: {folder}: files in subdirectories are not read; apply this directory separately"
        );
    }
    Ok(all.into_iter().filter(|file| is_ours(file)).collect())
}

/// Directories among these entries that have files of objects. They are not read.
fn skipped(entries: &[PathBuf]) -> impl Iterator<Item = &PathBuf> {
    entries
        .iter()
        .filter(|entry| listed(entry).is_ok_and(|inner| inner.iter().any(|file| is_ours(file))))
}

/// Refuses a directory from which objects may be missing by mistake, because pruning would delete them.
pub fn check_complete(path: &Path) -> Result<(), Error> {
    let all = listed(path).unwrap_or_default();
    let is_hidden = |entry: &Path| {
        entry
            .file_name()
            .is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
    };
    let folders = skipped(&all).filter(|folder| !is_hidden(folder));
    let folders = folders.map(|it| {
        (
            it,
            "files in subdirectories are not read; move them up, or out of this directory",
        )
    });
    let empty = all
        .iter()
        .filter(|file| is_ours(file) && file.metadata().is_ok_and(|it| it.len() == 0));
    match folders
        .chain(empty.map(|it| (it, "the file is empty; delete it if you mean that")))
        .next()
    {
        Some((entry, why)) => Err(Error::Usage(format!(
            "{}: {why}. Nothing was applied or pruned",
            entry.display()
        ))),
        None => Ok(()),
    }
}

/// What is in a directory, in order.
fn listed(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
    let mut entries = entries.collect::<std::io::Result<Vec<_>>>()?;
    entries.sort();
    Ok(entries)
}

/// Whether a file in a directory is read.
pub fn is_ours(file: &Path) -> bool {
    let text = |part: Option<&std::ffi::OsStr>| {
        let part = part.unwrap_or_default().to_string_lossy();
        part.to_lowercase()
    };
    let extension = text(file.extension());
    // macOS writes `._site.yaml` beside `site.yaml` on foreign file systems.
    matches!(extension.as_str(), "yaml" | "yml" | "json")
        && !text(file.file_name()).starts_with("._")
        && file.is_file()
}

/// All of a file, or of standard input.
fn bytes(path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    let read = if path.as_os_str() == "-" {
        std::io::stdin().read_to_end(&mut bytes)
    } else {
        std::fs::File::open(path).and_then(|mut file| file.read_to_end(&mut bytes))
    };
    read.map_err(|source| unreadable(path, source))?;
    Ok(bytes)
}

fn unreadable(path: &Path, source: std::io::Error) -> Error {
    Error::Api(ClientError::File {
        path: path.display().to_string(),
        source,
    })
}

/// A password from a file or standard input, without the line end.
pub fn secret(path: &Path) -> Result<String, Error> {
    Ok(text(path)?.trim_end_matches(['\r', '\n']).to_owned())
}

/// A text from a file or standard input.
pub fn text(path: &Path) -> Result<String, Error> {
    let bytes = bytes(path)?;
    let text = read::text(&bytes).map_err(|fault| {
        Error::Usage(format!(
            "{}:{}: {}",
            path.display(),
            fault.line,
            fault.problem
        ))
    })?;
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_what_was_typed_whatever_program_saved_it() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("password");
        let typed = "\u{feff}größer \r\n";
        let units = typed.encode_utf16();
        for bytes in [
            typed.as_bytes().to_vec(),
            units.flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
        ] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(secret(&path).unwrap(), "größer ");
        }
        std::fs::write(&path, b"gr\xf6\xdfer").unwrap();
        assert!(
            secret(&path)
                .unwrap_err()
                .to_string()
                .contains("password:1: this is not UTF-8")
        );
    }
}
