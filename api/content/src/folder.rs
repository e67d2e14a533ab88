//! Turns the files of one folder into content. `docs/reference/content-packs.md` describes them.

use muster_input::Draft;
use muster_input::read::{self, InputFault, InputNode};
use muster_model::{Content, Object, ObjectKind, Template};

use super::{ContentError, MANIFEST};

/// The content whose files begin with `prefix`.
pub fn read(prefix: &str, files: &[(&str, &[u8])]) -> Result<Content, ContentError> {
    let own = files
        .iter()
        .filter_map(|(path, bytes)| Some((path.strip_prefix(prefix)?, *bytes)));
    let mut own: Vec<_> = own.collect();
    own.sort_by_key(|(path, _)| *path != MANIFEST);
    let mut content = Content::default();
    for (path, bytes) in own {
        add(&mut content, path, bytes)
            .map_err(|problem| ContentError::new(format!("{prefix}{path}"), problem))?;
    }
    Ok(content)
}

fn add(content: &mut Content, path: &str, bytes: &[u8]) -> Result<(), String> {
    match path.split_once('/').unwrap_or(("", path)) {
        ("", MANIFEST) => *content = manifest(bytes)?,
        ("", "README.md") => content.readme = Some(text(bytes)?),
        ("", "media.yaml") => content.media = Some(only_document(bytes)?.into()),
        ("", "params.yaml") => add_objects(content, ObjectKind::Param, bytes)?,
        ("", "bootenvs.yaml") => add_objects(content, ObjectKind::Bootenv, bytes)?,
        ("", "tasks.yaml") => add_objects(content, ObjectKind::Task, bytes)?,
        ("", "workflows.yaml") => add_objects(content, ObjectKind::Workflow, bytes)?,
        ("", other) if other.ends_with(".yaml") || other.ends_with(".yml") => {
            return Err("a content pack has no such file; use params.yaml, bootenvs.yaml, tasks.yaml, workflows.yaml, media.yaml or templates/".to_owned());
        }
        ("templates", name) => content.templates.push(Template {
            name: format!("{}/{name}", content.name),
            description: None,
            contents: text(bytes)?,
        }),
        ("keys", name) => {
            content.keys.insert(name.to_owned(), text(bytes)?);
        }
        _ => {}
    }
    Ok(())
}

fn manifest(bytes: &[u8]) -> Result<Content, String> {
    match object(ObjectKind::Content, only_document(bytes)?)? {
        Object::Content(content) if semver::Version::parse(&content.version).is_ok() => {
            Ok(*content)
        }
        _ => Err("version: write three numbers, as in 1.0.0".to_owned()),
    }
}

fn add_objects(content: &mut Content, kind: ObjectKind, bytes: &[u8]) -> Result<(), String> {
    let items = documents(bytes)?
        .into_iter()
        .flat_map(|document| match document.content {
            read::Content::List(items) => items,
            _ => vec![document],
        });
    for item in items {
        match object(kind, item)? {
            Object::Param(param) => content.declares.push(param),
            Object::Bootenv(bootenv) => content.bootenvs.push(bootenv),
            Object::Task(task) => content.tasks.push(*task),
            Object::Workflow(workflow) => content.workflows.push(workflow),
            _ => {}
        }
    }
    Ok(())
}

fn object(kind: ObjectKind, node: InputNode) -> Result<Object, String> {
    let line = node.line;
    let object = Draft::new(Some(kind), node).and_then(Draft::parse);
    object.map_err(|problem| format!("the {kind} at line {line}: {}", problem.detail))
}

fn documents(bytes: &[u8]) -> Result<Vec<InputNode>, String> {
    let mut documents = read::documents(bytes)
        .map_err(|faults| Vec::from_iter(faults.into_iter().map(located)).join("; "))?;
    documents.retain(|document| !document.is_nothing());
    Ok(documents)
}

fn only_document(bytes: &[u8]) -> Result<InputNode, String> {
    let [only] =
        <[_; 1]>::try_from(documents(bytes)?).map_err(|_| "it must have exactly one document")?;
    Ok(only)
}

/// A text as Linux reads it, however an editor has saved it.
fn text(bytes: &[u8]) -> Result<String, String> {
    Ok(read::text(bytes).map_err(located)?.replace("\r\n", "\n"))
}

fn located(InputFault { line, problem, .. }: InputFault) -> String {
    format!("line {line}: {problem}")
}
