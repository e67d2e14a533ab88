//! Supplies what an export leaves out: the values of secrets, and the bytes of artifacts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use muster_client::ClientError;
use muster_input::secret_field;
use muster_input::secrets::is_hidden;
use muster_model::{HIDDEN, ObjectKind, Sha256};
use muster_types::ProblemReason;
use serde_json::{Value, json};

use super::list::search;
use super::upload;
use super::write::Mode;
use crate::files::{self, ObjectsInFiles};
use crate::output::yaml;
use crate::requests::pages;
use crate::{CliError, Context};

/// The maps in which single values are supplied. Any other field is supplied as a whole.
const MAPS: [&str; 3] = ["params", "bmc", "headers"];

/// Local files, by the path of their artifact.
pub type Sources = BTreeMap<String, PathBuf>;

/// What is to say about artifacts that the cluster does not have.
#[derive(Default)]
pub struct Lacking {
    /// A line for each one that has no source.
    pub missing: Vec<String>,
    /// In a dry run: the result for each one that would be uploaded.
    pub uploads: Vec<Value>,
}

fn identity(object: &Value) -> Option<(ObjectKind, String)> {
    let kind: ObjectKind = object["kind"].as_str()?.parse().ok()?;
    Some((kind, object[kind.key_field()].as_str()?.to_owned()))
}

/// The values in an entry of the file of secrets, each with the JSON pointer of its map and its name.
fn supplied(kind: ObjectKind, entry: &Value) -> Vec<(String, &String, &Value)> {
    let mut values = Vec::new();
    for (name, value) in entry.as_object().into_iter().flatten() {
        if MAPS.contains(&name.as_str()) {
            let inner = value.as_object().into_iter().flatten();
            values.extend(inner.map(|(key, value)| (format!("/{name}"), key, value)));
        } else if name != "kind" && name != kind.key_field() {
            values.push((String::new(), name, value));
        }
    }
    values
}

/// Puts the secrets of a file where the objects have none. No message quotes the file, except for kinds and keys:
/// what looks like the name of a field may be the rest of a secret.
pub async fn fill_in(
    context: &Context,
    written: &mut ObjectsInFiles,
    path: &Path,
) -> Result<Sources, CliError> {
    let given = files::secrets(context, path).await?;
    let objects = written.objects.iter_mut();
    let mut objects: BTreeMap<_, _> = objects.filter_map(|it| Some((identity(it)?, it))).collect();
    let (mut sources, mut errors) = (Sources::new(), Vec::new());
    let unmarked = format!(
        "the applied files have no `{HIDDEN}` for a field of this entry; check its name, and put secrets in quotes"
    );
    for (index, secrets) in given.objects.iter().enumerate() {
        let at = |field: &str, problem: &str| given.error_at(index, field, problem);
        let Some((kind, key)) = identity(secrets) else {
            errors.push(at(
                "kind",
                "this entry needs a valid `kind`, and the `name` or `path` of its object",
            ));
            continue;
        };
        // One file may serve for several parts of a site.
        let Some(object) = objects.get_mut(&(kind, key.clone())) else {
            eprintln!(
                "muster: {}",
                at(
                    "kind",
                    "skipped, because the applied files do not have this object"
                )
            );
            continue;
        };
        for (parent, name, value) in supplied(kind, secrets) {
            let field = format!("{parent}/{name}");
            let is_absent = matches!(
                (kind, &*field),
                (ObjectKind::Artifact, "/file")
                    | (ObjectKind::User, "/password")
                    | (_, "/bmc/password")
            ) || parent.is_empty() && secret_field(kind) == Some(name.as_str());
            match (
                object
                    .pointer_mut(&parent)
                    .filter(|place| place.is_object())
                    .filter(|place| {
                        is_absent
                            || place
                                .as_object()
                                .is_some_and(|fields| is_hidden(fields, name))
                    }),
                value,
            ) {
                (None, _) => errors.push(at(&field, &unmarked)),
                (_, Value::Null) => eprintln!(
                    "muster: {}",
                    at(&field, &format!("`{name}` is empty, and is skipped"))
                ),
                (_, Value::String(file)) if kind == ObjectKind::Artifact => {
                    sources.insert(key.clone(), path.parent().unwrap_or(path).join(file));
                }
                (Some(place), value) => place[name] = value.clone(),
            }
        }
    }
    match errors.is_empty() {
        true => Ok(sources),
        false => Err(CliError::Usage(files::lines(&errors))),
    }
}

/// Uploads the artifacts that the cluster does not have, if they have a source. The others are taken out of
/// `written`. A path that has other bytes is left to the node, which refuses it: an apply replaces no file.
pub async fn supply_files(
    context: &Context,
    written: &mut ObjectsInFiles,
    sources: &Sources,
    mode: Mode,
) -> Result<Lacking, CliError> {
    let artifact = |object: &Value| match identity(object)? {
        (ObjectKind::Artifact, path) => {
            Some((path, object["sha256"].as_str()?.parse::<Sha256>().ok()?))
        }
        _ => None,
    };
    let mut lacking = Lacking::default();
    if !written
        .objects
        .iter()
        .any(|object| artifact(object).is_some())
    {
        return Ok(lacking);
    }
    let stored = pages(
        context,
        search("artifacts", None).query("fields", "path"),
        None,
    )
    .await?;
    let mut stored: BTreeSet<String> = stored
        .iter()
        .filter_map(|it| Some(it["path"].as_str()?.to_owned()))
        .collect();
    for (index, object) in written.objects.iter().enumerate() {
        let Some((path, sha256)) = artifact(object).filter(|(path, _)| !stored.contains(path))
        else {
            continue;
        };
        match sources.get(&path) {
            Some(file) if mode.dry_run => {
                upload::verify(file, &path, sha256)?;
                lacking
                    .uploads
                    .push(json!({"kind": "artifact", "key": path, "created": true,
                "result": "created", "fields": [], "before": null, "after": object}));
            }
            Some(file) => {
                upload::one(context, file, &path, sha256).await?;
                eprintln!("muster: artifact {path} is uploaded");
                stored.insert(path);
            }
            None => {
                let advice = format!(
                    "the file is missing; run `muster artifacts upload FILE --path {path}`, or name it with --secrets"
                );
                lacking
                    .missing
                    .push(written.error_at(index, "path", &advice));
            }
        }
    }
    written.retain(|object| artifact(object).is_none_or(|(path, _)| stored.contains(&path)));
    Ok(lacking)
}

/// Adds the missing files to a refusal. If secrets are missing, also adds a file for `--secrets` to fill in.
pub fn with_advice(mut error: CliError, missing: &[String]) -> CliError {
    let CliError::Api(ClientError::Problem { detail, body, .. }) = &mut error else {
        return error;
    };
    if !missing.is_empty() {
        *detail += &format!("\nmuster: {}", files::lines(missing));
    }
    let mut form: BTreeMap<(&str, &str), Value> = BTreeMap::new();
    let problems = files::problems_in(body);
    for problem in &problems {
        let [kind, key, field] = [&problem.kind, &problem.key, &problem.field]
            .map(|it| it.as_deref().unwrap_or_default());
        let reason = problem.reason.clone();
        let is_secret = field == "password"
            || field == "bmc.password"
            || kind.parse().ok().and_then(secret_field) == Some(field);
        if reason == Some(ProblemReason::MissingSecret)
            || is_secret && reason == Some(ProblemReason::MissingField)
        {
            let key_field = kind.parse().map_or("name", ObjectKind::key_field);
            let entry = form
                .entry((kind, key))
                .or_insert_with(|| json!({"kind": kind, key_field: key}));
            match field.split_once('.') {
                Some((outer, name)) if MAPS.contains(&outer) => entry[outer][name] = Value::Null,
                _ => entry[field] = Value::Null,
            }
        }
    }
    if !form.is_empty() {
        *detail += "\nmuster: to supply the secrets, fill in this file and add --secrets FILE:\n";
        *detail += yaml(&form.into_values().collect()).trim_end();
    }
    error
}
