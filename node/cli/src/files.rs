//! Reads objects from YAML files of one or more documents, or from JSON. Errors name the file and
//! the line.

mod ambiguous_values;
mod declared;
mod listing;
mod local_checks;

use std::path::Path;

use clap::Args;
use muster_client::ClientError;
use muster_input::read::{self, Content, Field, InputNode};
use muster_input::{Empty, fit_object};
use muster_model::ObjectKind;
use muster_types::headers::FROM_EXPORT;
use muster_types::headers::Files;
use muster_types::writes::{Listed, ObjectProblem, ProblemBody};
use serde::Deserialize as _;
use serde_json::Value;

use super::{CliError, Context};
pub use crate::file_text::{bytes, name, secret, text};
pub use listing::{Contents, FileChoice};
pub use muster_input::file::lines;

/// Fields that may stand beside `items` in a page of a list, as this API and other programs write
/// it.
const OF_PAGES: [&str; 4] = ["next", "revision", "apiversion", "metadata"];

/// How many warnings about ambiguous values a command prints.
const WARNINGS_MAX: usize = 20;

/// `-f`.
#[derive(Clone, Debug, Args)]
pub struct FileArgument {
    #[command(flatten)]
    pub choice: FileChoice,
    /// Write even if templates no longer render for some machines.
    #[arg(long)]
    pub force: bool,
}

/// Begins a line in all YAML that `muster export` writes.
pub const EXPORT_COMMENT: &str = "# Written by `muster export`.";

/// The objects of some files, and where each one stands.
pub struct ObjectsInFiles {
    /// The objects as they are sent.
    pub objects: Vec<Value>,
    /// Whether `muster export` has written all their files.
    pub is_export: bool,
    places: Vec<ObjectPlace>,
}

/// Where an object stands.
struct ObjectPlace {
    file: String,
    is_exported: bool,
    kind: Option<ObjectKind>,
    node: InputNode,
}

/// Reads all objects of the chosen files. The items of a list are separate objects. An object without a `kind` of its
/// own is of the given kind.
///
/// # Errors
/// If something cannot be read or is wrong. The error has everything that can be found in one pass.
pub async fn objects(
    context: &Context,
    choice: &FileChoice,
    kind: Option<ObjectKind>,
) -> Result<ObjectsInFiles, CliError> {
    objects_of(context, choice, choice.list(kind)?.contents()?, kind).await
}

/// As [`objects`], for files that are already read.
pub async fn objects_of(
    context: &Context,
    choice: &FileChoice,
    contents: Contents,
    kind: Option<ObjectKind>,
) -> Result<ObjectsInFiles, CliError> {
    let written = objects_in(context, contents, kind).await?;
    if written.objects.is_empty() {
        eprintln!("muster: {}: no objects found", choice.names());
    }
    Ok(written)
}

/// The contents of a file, or of the files in a directory.
pub fn contents(path: &Path) -> Result<Contents, CliError> {
    FileChoice::of(path).list(None)?.contents()
}

async fn objects_in(
    context: &Context,
    contents: Contents,
    kind: Option<ObjectKind>,
) -> Result<ObjectsInFiles, CliError> {
    let mut written = parse(contents, kind)?;
    written.fit_params(context).await?;
    written.print_warnings();
    Ok(written)
}

/// As [`objects`], without the messages that quote values.
pub async fn secrets(context: &Context, path: &Path) -> Result<ObjectsInFiles, CliError> {
    let contents = contents(path)?;
    let unread = contents
        .iter()
        .find_map(|(file, bytes)| Some((file, read::all(bytes).1.first()?.line)));
    if let Some((file, line)) = unread {
        return Err(CliError::Usage(format!(
            "{file}:{line}: this is not valid YAML in UTF-8 or UTF-16; indent with spaces, and put secrets in quotes"
        )));
    }
    let mut written = parse(contents, None)?;
    written.fit_params(context).await?;
    Ok(written)
}

fn parse(contents: Contents, kind: Option<ObjectKind>) -> Result<ObjectsInFiles, CliError> {
    let (mut places, mut faults, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for (file, bytes) in contents {
        let is_exported = String::from_utf8_lossy(&bytes)
            .trim_start_matches('\u{feff}')
            .lines()
            .any(|line| line.starts_with(EXPORT_COMMENT));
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
            places.push(ObjectPlace {
                is_exported,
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
    let written = ObjectsInFiles {
        objects,
        is_export: false,
        places,
    };
    faults.extend(written.repeated());
    if !faults.is_empty() || !others.is_empty() {
        let unread = !faults.is_empty();
        faults.extend(others);
        faults.extend(written.wrong());
        let told = lines(&faults);
        // A document that can be read but is not an object has always given exit code 1, like an
        // invalid object.
        return Err(match unread {
            true => CliError::Usage(told),
            false => CliError::Failed(told),
        });
    }
    Ok(written)
}

/// The error for a document or item that is not an object.
fn no_object(file: &str, node: &InputNode) -> String {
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
fn items(document: InputNode) -> Vec<InputNode> {
    let InputNode { line, content } = document;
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
        content => vec![InputNode { line, content }],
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
pub async fn object(
    context: &Context,
    contents: Contents,
    kind: Option<ObjectKind>,
) -> Result<ObjectsInFiles, CliError> {
    let name = contents
        .first()
        .map_or("the directory", |(name, _)| name)
        .to_owned();
    let found = objects_in(context, contents, kind).await?;
    match found.objects.len() {
        1 => Ok(found),
        count => Err(CliError::Usage(format!(
            "{name}: this command takes exactly one object, but found {count}"
        ))),
    }
}

impl ObjectsInFiles {
    /// For each object, a word that says whether it comes from an export.
    pub fn origins(&self) -> Vec<&str> {
        let origin = |place: &ObjectPlace| {
            if place.is_exported {
                FROM_EXPORT
            } else {
                "other"
            }
        };
        self.places.iter().map(origin).collect()
    }

    /// Leaves out the objects that are not wanted.
    pub fn retain(&mut self, wanted: impl Fn(&Value) -> bool) {
        let both = self.objects.drain(..).zip(self.places.drain(..));
        (self.objects, self.places) = both.filter(|(object, _)| wanted(object)).unzip();
    }

    /// The name of the file of each object. It has no directory, so it is the same in every checkout.
    pub fn file_names(&self) -> Vec<&str> {
        let standard_input = name(Path::new("-"));
        let names = self.places.iter().map(|place| {
            let file = Path::new(&place.file).file_name();
            let file = file.and_then(std::ffi::OsStr::to_str);
            file.filter(|_| place.file != standard_input)
                .unwrap_or(Files::NAMELESS)
        });
        names.collect()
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
    pub fn explain(&self, index: Option<usize>, error: ClientError) -> CliError {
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
        CliError::Api(ClientError::Problem {
            status,
            code,
            detail: lines(&told),
            body,
        })
    }
}

impl ObjectPlace {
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
    let refusal: ProblemBody = ProblemBody::deserialize(refusal).unwrap_or_default();
    let of_object = |listed| match listed {
        Listed::Object(problem) => Some(problem),
        Listed::Text(_) => None,
    };
    refusal.problems.into_iter().filter_map(of_object).collect()
}
