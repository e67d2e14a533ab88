//! `muster export`: all objects as files that `muster apply` takes, also on an empty cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read as _};
use std::path::Path;

use muster_client::{ApiCall, ClientError};
pub use muster_input::yaml::document;
use muster_input::{PASSWORD_HASH, secrets};
use muster_model::{Command, DISKLESS_HOST_KEY, HIDDEN, LOCAL, ObjectKind, Role, User};
use muster_types::access::WHOAMI;
use muster_types::fields::{
    ADDED, CLAIM, CONFIGURED_BOOTENV, INSTALL, LOCKED, MAINTENANCE, OWNED_BY, PARTIAL, RETIRED,
};
use serde_json::{Map, Value, json};

use super::omissions::Omissions;
use super::search;
use crate::files::EXPORT_COMMENT;
use crate::requests::{if_allowed, list_of, pages};
use crate::{CliError, Context};

/// The first line of each file. Only files that begin with it are replaced or removed.
const MARK: &str = "# Written by `muster export`. The next export replaces this file.";

/// The most objects in a file, so that each file can be applied by itself.
const FILE_OBJECTS_MAX: usize = Command::MANY_MAX / 2;

/// Begins the file of pools, for those who find it in a repository.
const POOLS_NOTE: &str =
    "# The members of pools are not exported. `muster machines offer` adds them.\n";

/// What is exported.
#[derive(Default)]
struct Export {
    /// The name and the text of each file.
    files: Vec<(String, String)>,
    objects: Vec<Map<String, Value>>,
    omissions: Omissions,
}

impl Export {
    /// Reads all that the user may read.
    async fn read(context: &Context) -> Result<Self, CliError> {
        let mut export = Self::default();
        let account = context.client.ask(ApiCall::to(&WHOAMI, &[])).await?;
        export.omissions.is_limited = !account.administrator;
        for kind in ObjectKind::ALL {
            match pages(context, list_of(kind), None).await {
                Err(CliError::Api(ClientError::Problem { status: 403, .. })) => {
                    export.omissions.unread.push(kind.plural());
                }
                machines if kind == ObjectKind::Machine => {
                    let machines = with_configured_bootenvs(context, machines?).await?;
                    export.add(kind, without_host_keys(context, machines).await?);
                    export.omissions.count_marks(&out_of_service(context).await);
                }
                objects => export.add(kind, objects?),
            }
        }
        if export.omissions.unread.len() == ObjectKind::ALL.len() {
            return Err(CliError::Failed(
                "you may read no objects; `muster whoami` shows your permissions".to_owned(),
            ));
        }
        Ok(export)
    }

    /// Adds all objects of a kind, as the cluster shows them.
    fn add(&mut self, kind: ObjectKind, shown: Vec<Value>) {
        let blank = kind.blank().fields();
        let mut objects = Vec::new();
        for object in shown {
            self.omissions.count_shown(kind, &object);
            if !is_written_by_people(kind, &object) {
                continue;
            }
            let is_partial = self.omissions.is_limited && lacks_fields(&blank, &object);
            let mut fields = portable(kind, &blank, object);
            if is_partial {
                mark_partial(kind, &mut fields);
            }
            self.omissions.count_exported(&fields);
            objects.push(fields);
        }
        for (part, number) in objects.chunks(FILE_OBJECTS_MAX).zip(1..) {
            self.files.push(file(kind, number, part));
        }
        self.objects.extend(objects);
    }
}

/// Nodes make the host keys of diskless machines, and delete them. A file with a placeholder would then be refused.
async fn without_host_keys(
    context: &Context,
    mut machines: Vec<Value>,
) -> Result<Vec<Value>, CliError> {
    let declared = search("params", None).query("fields", format!("name,{OWNED_BY}"));
    let declared = if_allowed(pages(context, declared, None).await)?.unwrap_or_default();
    // The param of the pack has a prefix if the site has one with its name.
    let of_packs = declared.iter().filter(|param| param[OWNED_BY].is_string());
    let names = of_packs.filter_map(|param| param["name"].as_str());
    let names = Vec::from_iter(names.filter(|name| name.ends_with(DISKLESS_HOST_KEY)));
    for machine in &mut machines {
        if let Some(params) = machine.get_mut("params").and_then(Value::as_object_mut) {
            params.retain(|name, value| !names.contains(&name.as_str()) || *value != HIDDEN);
        }
    }
    Ok(machines)
}

/// The name and the text of a file.
fn file(kind: ObjectKind, number: usize, objects: &[Map<String, Value>]) -> (String, String) {
    let name = match number {
        1 => format!("{}.yaml", kind.plural()),
        _ => format!("{}-{number}.yaml", kind.plural()),
    };
    let note = (kind == ObjectKind::MachinePool).then(|| POOLS_NOTE.to_owned());
    let documents = objects
        .iter()
        .map(|object| format!("---\n{}", document(kind, object)));
    (name, note.into_iter().chain(documents).collect())
}

/// Whether the user may read only some fields of an object. Then some are missing that every whole object has.
fn lacks_fields(blank: &Map<String, Value>, object: &Value) -> bool {
    let own = blank.keys().map(String::as_str);
    let mut always = own.chain(["available", "problems"]);
    always.any(|name| name != PASSWORD_HASH && object.get(name).is_none())
}

/// Keeps an apply from removing the fields that could not be read.
fn mark_partial(kind: ObjectKind, fields: &mut Map<String, Value>) {
    fields.insert(PARTIAL.to_owned(), true.into());
    // Its `format` may be among them, so it may be the URL of a chat.
    if kind == ObjectKind::Webhook && fields.contains_key("url") {
        fields.insert("url".to_owned(), HIDDEN.into());
    }
}

pub async fn export(context: &Context, dir: Option<&Path>) -> Result<(), CliError> {
    let Export {
        files,
        objects: all,
        omissions,
    } = Export::read(context).await?;
    omissions.tell();
    let Some(dir) = dir.filter(|dir| dir.as_os_str() != "-") else {
        if context.printer.is_json() {
            return context.printer.object(&json!(all));
        }
        context.printer.text(&format!("{EXPORT_COMMENT}\n"))?;
        let mut texts = files.iter().map(|(_, text)| text);
        return texts.try_for_each(|text| context.printer.text(text));
    };
    write(dir, &files, &omissions.unread).map_err(|error| {
        CliError::Failed(format!("cannot export to {}: {error}", dir.display()))
    })?;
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

/// The machines that are in maintenance or retired. They are only counted, so the export goes on if the user may not
/// read these fields.
async fn out_of_service(context: &Context) -> Vec<Value> {
    let call = search("machines", Some(&format!("{MAINTENANCE} or {RETIRED}")));
    let call = call.query("fields", format!("name,{MAINTENANCE},{RETIRED}"));
    pages(context, call, None).await.unwrap_or_default()
}

/// Takes back what installs, jobs and claims have done to the bootenvs.
async fn with_configured_bootenvs(
    context: &Context,
    mut machines: Vec<Value>,
) -> Result<Vec<Value>, CliError> {
    let Some(configured) = configured_bootenvs(context).await? else {
        return Ok(machines);
    };
    for machine in &mut machines {
        let own = machine["name"]
            .as_str()
            .and_then(|name| configured.get(name));
        if let Some(bootenv) = machine.get_mut("bootenv") {
            *bootenv = own.cloned().unwrap_or(LOCAL.into());
        }
    }
    Ok(machines)
}

/// The bootenvs other than `local`, by the name of the machine. Asked this way round, it is also right for a job that has
/// ended since the machines were read. None if the user may not search by bootenv.
async fn configured_bootenvs(
    context: &Context,
) -> Result<Option<BTreeMap<String, Value>>, CliError> {
    let call = search("machines", Some(&format!("{CONFIGURED_BOOTENV}!={LOCAL}")))
        .query("fields", format!("name,{CONFIGURED_BOOTENV}"));
    let entry = |machine: &Value| {
        let name = machine["name"].as_str()?.to_owned();
        Some((name, machine.get(CONFIGURED_BOOTENV)?.clone()))
    };
    let found = if_allowed(pages(context, call, None).await)?;
    Ok(found.map(|machines| machines.iter().filter_map(entry).collect()))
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

/// An object without credentials and empty fields, and without what holds only in this cluster or at this moment.
fn portable(kind: ObjectKind, blank: &Map<String, Value>, object: Value) -> Map<String, Value> {
    // This makes another cluster ask for the password.
    let has_password = object["robot"] == false && object["roles"].is_array();
    let mut fields = writable(object);
    if has_password {
        fields.insert("robot".to_owned(), false.into());
    }
    if kind == ObjectKind::Machine {
        fields.remove("uuid");
    }
    let empty = [Value::Null, json!([]), json!({})];
    fields.retain(|name, value| !(empty.contains(value) && blank.get(name) == Some(value)));
    secrets::hide(kind, &mut fields);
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
    let size: usize = files.iter().map(|(_, text)| text.len()).sum();
    crate::reserve::guard(dir).check(size as u64)?;
    for (name, text) in files {
        // Half a file would make the next prune delete the other half.
        muster_common::file::replace(&dir.join(name), format!("{MARK}\n{text}").as_bytes(), 0o666)?;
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
        && has_mark(&start)
}

/// Whether the contents of a file begin as those of an export do.
pub fn has_mark(contents: &[u8]) -> bool {
    contents.starts_with(MARK.as_bytes())
}
