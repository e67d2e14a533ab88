//! `muster export`: all objects as files that `muster apply` takes, also on an empty cluster.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read as _};
use std::path::Path;

use muster_client::Error as ClientError;
pub use muster_input::yaml::document;
use muster_model::Command;
use muster_model::{LOCAL, ObjectKind, Role, User};
use muster_types::fields::{ADDED, BOOTENV_BY_JOB, CLAIM, INSTALL, LOCKED, OWNED_BY};
use serde_json::{Map, Value, json};

use super::search;
use crate::requests::{list_of, pages};
use crate::{Context, Error, older_nodes};

/// The first line of each file. Only files that begin with it are replaced or removed.
const MARK: &str = "# Written by `muster export`. The next export replaces this file.";

/// The most objects in a file, so that each file can be applied by itself.
const FILE_OBJECTS_MAX: usize = Command::MANY_MAX / 2;

pub async fn export(context: &Context, dir: Option<&Path>) -> Result<(), Error> {
    let (mut files, mut all, mut unread) = (Vec::new(), Vec::new(), Vec::new());
    for kind in ObjectKind::ALL {
        let blank = kind.blank().fields();
        let objects = match pages(context, list_of(kind), None).await {
            Err(Error::Api(error)) if older_nodes::lacks_kind(&error) => continue,
            Err(Error::Api(ClientError::Problem { status: 403, .. })) => {
                unread.push(kind.plural());
                continue;
            }
            objects => objects?,
        };
        let objects = match kind {
            ObjectKind::Machine => without_bootenvs_of_jobs(context, objects).await?,
            _ => objects,
        };
        let objects: Vec<_> = objects
            .into_iter()
            .filter(|object| is_written_by_people(kind, object))
            .map(|object| portable(kind, &blank, object))
            .collect();
        for (part, number) in objects.chunks(FILE_OBJECTS_MAX).zip(1..) {
            let suffix = if number > 1 {
                format!("-{number}")
            } else {
                String::new()
            };
            let text: String = part
                .iter()
                .map(|object| format!("---\n{}", document(kind, object)))
                .collect();
            files.push((format!("{}{suffix}.yaml", kind.plural()), text));
        }
        all.extend(objects);
    }
    if unread.len() == ObjectKind::ALL.len() {
        return Err(Error::Failed(
            "you may read no objects; `muster whoami` shows your permissions".to_owned(),
        ));
    }
    if !unread.is_empty() {
        eprintln!(
            "muster: the export lacks what you may not read: {}",
            unread.join(", ")
        );
    }
    let Some(dir) = dir.filter(|dir| dir.as_os_str() != "-") else {
        return match context.printer.is_json() {
            true => context.printer.object(&json!(all)),
            false => files
                .iter()
                .try_for_each(|(_, text)| context.printer.text(text)),
        };
    };
    write(dir, &files, &unread)
        .map_err(|error| Error::Failed(format!("cannot export to {}: {error}", dir.display())))?;
    if all.len() > Command::MANY_MAX {
        let names: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
        eprintln!(
            "muster: one apply takes {} objects at most, so apply the files one by one: {}",
            Command::MANY_MAX,
            names.join(" ")
        );
    }
    context.printer.done(&format!(
        "{} objects are exported to {}",
        all.len(),
        dir.display()
    ))
}

/// Sets the bootenv to `local` where a step of a job has set it, as for an install.
async fn without_bootenvs_of_jobs(
    context: &Context,
    mut machines: Vec<Value>,
) -> Result<Vec<Value>, Error> {
    let boots_other = |machine: &Value| {
        machine["bootenv"]
            .as_str()
            .is_some_and(|bootenv| bootenv != LOCAL)
    };
    if !machines.iter().any(boots_other) {
        return Ok(machines);
    }
    // Asked this way round, it is also right for a job that has ended since the list was read.
    let condition = format!("bootenv!={LOCAL} and not {BOOTENV_BY_JOB}");
    let call = search("machines", Some(&condition)).query("fields", "name");
    let configured = match pages(context, call, None).await {
        // Nodes up to 0.5.0 do not know the field.
        Err(Error::Api(
            ClientError::OlderNode(_)
            | ClientError::Problem {
                status: 400 | 403 | 422,
                ..
            },
        )) => {
            return Ok(machines);
        }
        found => found?,
    };
    let configured = BTreeSet::from_iter(
        configured
            .iter()
            .filter_map(|machine| machine["name"].as_str()),
    );
    for machine in machines.iter_mut().filter(|machine| boots_other(machine)) {
        if !machine["name"]
            .as_str()
            .is_some_and(|name| configured.contains(name))
        {
            machine["bootenv"] = LOCAL.into();
        }
    }
    Ok(machines)
}

/// Other objects come with content, with every cluster, or when a person signs on.
fn is_written_by_people(kind: ObjectKind, object: &Value) -> bool {
    let name = object["name"].as_str().unwrap_or_default();
    match kind {
        ObjectKind::Role => !Role::is_built_in(name),
        ObjectKind::User => !name.starts_with(User::PERSON),
        _ => object.get(OWNED_BY).is_none(),
    }
}

/// The kind of an object, and the fields that people write.
pub fn writable(object: Value) -> Map<String, Value> {
    let Value::Object(mut fields) = object else {
        return Map::new();
    };
    fields.retain(|name, _| {
        !ADDED.contains(&name.as_str()) && ![INSTALL, LOCKED, CLAIM].contains(&name.as_str())
    });
    fields
}

/// An object without empty fields, and without what holds only in this cluster or at this moment.
fn portable(kind: ObjectKind, blank: &Map<String, Value>, object: Value) -> Map<String, Value> {
    let is_being_installed = matches!(object[INSTALL]["phase"].as_str(), Some("armed" | "open"));
    // This makes another cluster ask for the password. Only clusters with roles have robots.
    let has_password = object["robot"] == false && object["roles"].is_array();
    let mut fields = writable(object);
    if has_password {
        fields.insert("robot".to_owned(), false.into());
    }
    if kind == ObjectKind::Machine {
        fields.remove("uuid");
    }
    if is_being_installed {
        fields.insert("bootenv".to_owned(), LOCAL.into());
    }
    let empty = [Value::Null, json!([]), json!({})];
    fields.retain(|name, value| !(empty.contains(value) && blank.get(name) == Some(value)));
    fields
}

/// Replaces the files of an earlier export. Those of `unread` kinds stay, or the next prune would delete their objects.
fn write(dir: &Path, files: &[(String, String)], unread: &[&str]) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let names: BTreeSet<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    let mut outdated = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        match (
            names.contains(name.as_str()),
            is_exported(&entry.path(), &name),
        ) {
            (true, false) => {
                return Err(io::Error::other(format!(
                    "{name} is not from an export; move it away, or choose another directory"
                )));
            }
            (false, true) if !name.split(['-', '.']).any(|part| unread.contains(&part)) => {
                outdated.push(entry.path())
            }
            _ => {}
        }
    }
    for (name, text) in files {
        // Half a file would make the next prune delete the other half.
        let part = dir.join(format!(".{name}.part"));
        fs::write(&part, format!("{MARK}\n{text}"))?;
        fs::rename(part, dir.join(name))?;
    }
    outdated.into_iter().try_for_each(fs::remove_file)
}

/// Whether a file has the name and the first line that an export gives it.
fn is_exported(path: &Path, name: &str) -> bool {
    let stem = name.strip_suffix(".yaml").unwrap_or_default();
    let (plural, number) = stem.split_once('-').unwrap_or((stem, "1"));
    let mut start = [0; MARK.len()];
    ObjectKind::ALL.iter().any(|kind| kind.plural() == plural)
        && number.parse::<u8>().is_ok()
        && fs::File::open(path)
            .and_then(|mut file| file.read_exact(&mut start))
            .is_ok()
        && start == MARK.as_bytes()
}
