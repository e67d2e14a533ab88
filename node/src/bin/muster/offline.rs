//! `muster node`: reads the data directory of a stopped node, without changing it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufWriter, Write};
use std::path::{Path, PathBuf};

use muster_cli::host::NodeCommand;
use muster_cli::{CliError, Printer};
use muster_raft::Inspection;
use muster_site::view;
use muster_storage::event::{ChangeAction, Subject};
use muster_storage::model::{Object, Sha256};
use muster_storage::state::StateRow;
use muster_storage::{Revision, State, StateChange};
use muster_types::values::to_json;
use serde_json::{Map, Value, json};
use sha2::Digest as _;

use crate::{DataError, migrate, recover};

/// What stands for a secret.
const SEALED: &str = "<sealed>";

/// Checks a data directory, prints its data, recovers it or migrates it.
pub fn run(printer: Printer, dir: &Path, command: &NodeCommand) -> Result<(), DataError> {
    match command {
        NodeCommand::Check => check(dir),
        NodeCommand::Dump => {
            let inspection = Inspection::open(dir)?;
            let mut out = BufWriter::new(io::stdout().lock());
            dump(&inspection, &mut out)?;
            Ok(out.flush()?)
        }
        NodeCommand::Recover {
            i_know_writes_may_be_lost,
        } => recover::run(printer, dir, *i_know_writes_may_be_lost),
        &NodeCommand::Migrate { furthest, force } => migrate::run(printer, dir, furthest, force),
        NodeCommand::Reinstate => recover::reinstate(printer, dir),
    }
}

fn check(dir: &Path) -> Result<(), DataError> {
    let damages = muster_raft::damages(dir)?;
    let readable = !damages
        .iter()
        .any(|damage| matches!(damage.part, "log" | "state"));
    let mut report = match readable {
        true => summary(&Inspection::open(dir)?)?,
        false => json!({"applied": null, "log": null}),
    };
    let (artifacts, damaged) = check_artifacts(dir)?;
    report["artifacts"] = json!({"whole": artifacts, "damaged": damaged});
    report["damages"] = json!(damages);
    let mut out = io::stdout().lock();
    writeln!(out, "{report:#}")?;
    let mut problems: Vec<&str> = damages.iter().map(|damage| &*damage.problem).collect();
    if !damaged.is_empty() {
        problems.push(
            "some artifacts are damaged: delete these files, and the node fetches them again",
        );
    }
    match problems.as_slice() {
        [] => Ok(()),
        problems => Err(CliError::Failed(problems.join("\nmuster: ")).into()),
    }
}

/// The last positions of the log and the state.
fn summary(inspection: &Inspection) -> Result<Value, DataError> {
    let log = inspection.log()?;
    let mut entries = 0u64;
    inspection.each_entry(0, |_, _| {
        entries = entries.saturating_add(1);
        Ok::<_, DataError>(())
    })?;
    let end = inspection.replay(|_, _| Ok::<_, DataError>(()))?;
    Ok(json!({
        "applied": {
            "index": inspection.applied(),
            "revision": inspection.state().revision().0,
            "digest": inspection.state().digest().to_string(),
        },
        "log": {
            "first": log.as_ref().map(|log| *log.start()),
            "last": log.as_ref().map(|log| *log.end()),
            "last_term": inspection.last()?.0,
            "entries": entries,
            "revision_at_end": end.revision().0,
        },
    }))
}

/// The number of undamaged artifacts, and the damaged ones: their contents do not have the SHA-256
/// that is their name.
fn check_artifacts(dir: &Path) -> Result<(usize, Vec<String>), CliError> {
    let (mut whole, mut damaged) = (0usize, Vec::new());
    for fan in list(&dir.join("artifacts"))? {
        for path in list(&fan)? {
            let name = path.file_name().and_then(|name| name.to_str());
            // Files with other names are unfinished, or not written by Muster.
            let Some(Ok(sha256)) = name.map(str::parse::<Sha256>) else {
                continue;
            };
            match digest(&path) {
                Ok(found) if found == sha256 => whole = whole.saturating_add(1),
                Ok(_) | Err(_) => damaged.push(path.display().to_string()),
            }
        }
    }
    Ok((whole, damaged))
}

/// The entries of a directory; none if it does not exist.
fn list(dir: &Path) -> Result<Vec<PathBuf>, CliError> {
    let listed = || {
        let entries = match std::fs::read_dir(dir) {
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
                ) =>
            {
                return Ok(Vec::new());
            }
            entries => entries?,
        };
        entries.map(|entry| Ok(entry?.path())).collect()
    };
    listed().map_err(|error: io::Error| {
        CliError::Failed(format!("cannot read {}: {error}", dir.display()))
    })
}

fn digest(path: &Path) -> io::Result<Sha256> {
    let mut hasher = sha2::Sha256::new();
    let mut file = io::BufReader::with_capacity(1 << 16, File::open(path)?);
    loop {
        let bytes = match file.fill_buf() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            bytes => bytes?,
        };
        if bytes.is_empty() {
            return Ok(Sha256(hasher.finalize().into()));
        }
        hasher.update(bytes);
        let length = bytes.len();
        file.consume(length);
    }
}

fn dump(inspection: &Inspection, out: &mut impl Write) -> Result<(), DataError> {
    let state = inspection.state();
    let rows = state
        .rows()
        .map_err(|error| CliError::Failed(error.to_string()))?;
    for row in rows {
        let value = row.value.unwrap_or_default();
        let (_, row) = StateRow::decode(&row.key, &value)
            .map_err(|error| CliError::Failed(error.to_string()))?;
        if let Some((revision, kind, object)) = of_row(state, row) {
            line(out, "state", revision, &kind, "present", object)?;
        }
    }
    inspection.replay(|state, changes| {
        for change in changes {
            let (kind, object) = of_change(state, change);
            let action = match change.action {
                ChangeAction::Created => "created",
                ChangeAction::Updated => "updated",
                ChangeAction::Deleted => "deleted",
            };
            line(out, "log", change.revision, kind, action, object)?;
        }
        Ok::<_, DataError>(())
    })?;
    Ok(())
}

fn line(
    out: &mut impl Write,
    source: &str,
    revision: Revision,
    kind: &str,
    action: &str,
    object: Value,
) -> Result<(), DataError> {
    let members = BTreeMap::from([
        ("source", Value::from(source)),
        ("revision", revision.0.into()),
        ("kind", kind.into()),
        ("action", action.into()),
        ("object", object),
    ]);
    Ok(writeln!(out, "{}", json!(members))?)
}

/// Revision, kind and JSON form of a row; history is left out.
fn of_row(state: &State, row: StateRow) -> Option<(Revision, String, Value)> {
    let whole = state.revision();
    Some(match row {
        StateRow::Event(_) | StateRow::Tail(_) => return None,
        StateRow::Job(job) => (
            whole,
            "job".into(),
            to_json(&view::job(state, &job, state.job(job.id)?.1)),
        ),
        // The row of the job shows it.
        StateRow::JobStatus(_) => return None,
        StateRow::Run(run) => (whole, "run".into(), json!(run)),
        StateRow::Output(it) => (
            whole,
            "output".into(),
            json!({"job": it.job, "machine": it.machine, "name": it.name, "value": SEALED}),
        ),
        StateRow::Agents(it) => (
            whole,
            "agents".into(),
            json!({"machine": it.machine, "system": it.os.map(|_| SEALED), "memory": it.memory.map(|_| SEALED)}),
        ),
        StateRow::JournalFile(file) => (whole, "journal_file".into(), json!(file)),
        StateRow::Delivery(delivery) => (whole, "delivery".into(), json!(delivery)),
        StateRow::ProviderKeys(keys) => (whole, "provider_keys".into(), json!(keys)),
        StateRow::FormerSecret(name, end) => (
            whole,
            "former_secret".into(),
            json!({"name": name, "until_revision": end.0}),
        ),
        StateRow::Meta(meta) => {
            let object = json!({"schema": meta.schema, "time": view::time(meta.time)});
            (meta.revision, "meta".into(), object)
        }
        StateRow::Cluster(cluster) => {
            let object = json!({"id": cluster.id, "ca_pem": cluster.ca_pem, "ca_key_sealed": SEALED, "keyring": SEALED});
            (whole, "cluster".into(), object)
        }
        StateRow::Member(record) => (
            record.revision,
            "node".into(),
            to_json(&view::member(&record)),
        ),
        StateRow::Identifier(identifier) => (whole, "identifier".into(), json!(identifier)),
        StateRow::JoinToken(token) => {
            let object = json!({"expires_at": view::time(token.expires_at), "hash": SEALED});
            (whole, "join_token".into(), object)
        }
        StateRow::Token(token) => {
            let object = json!({"id": token.id(), "name": token.name, "user": token.user, "expires_at": view::time(token.expires_at), "hash": SEALED});
            (whole, "token".into(), object)
        }
        StateRow::Object(record) => {
            let kind = record.object.kind().singular().to_owned();
            (record.revision, kind, of_object(state, &record.object))
        }
        StateRow::Lease(record) => (
            record.revision,
            "lease".into(),
            to_json(&view::lease(state, &record)),
        ),
        StateRow::Remembered(remembered) => {
            let object = json!({"request": remembered.request, "effect": remembered.effect});
            (remembered.revision, "remembered".into(), object)
        }
        StateRow::Report(report) => {
            let object = json!({"machine": report.machine, "at": view::time(report.at), "body": report.body});
            (whole, "report".into(), object)
        }
        StateRow::Install(install) => (
            whole,
            "install".into(),
            to_json(&view::install(state, &install)),
        ),
        StateRow::Lock(lock) => (whole, "lock".into(), to_json(&view::lock(state, &lock))),
        StateRow::Pooled(it) => (whole, "pooled".into(), to_json(&view::pooled(state, &it))),
        StateRow::Unerased(unerased) => (whole, "unerased".into(), json!(unerased)),
        StateRow::Health(health) => (whole, "health".into(), json!(health)),
        StateRow::BlockedAddress(blocked) => (whole, "blocked_address".into(), json!(blocked)),
        StateRow::Lifecycle(lifecycle) => (
            whole,
            "lifecycle".into(),
            json!(lifecycle.without_passphrases()),
        ),
        StateRow::DeletedMachine(deleted) => (
            whole,
            "deleted_machine".into(),
            json!({"name": deleted.name, "at": deleted.at, "lifecycle": deleted.lifecycle.without_passphrases()}),
        ),
        StateRow::TenantNetwork(source) => (whole, "tenant_network".into(), json!(source)),
        StateRow::PoolExit(exit) => (whole, "pool_exit".into(), json!(exit)),
        StateRow::Claim(it) => {
            let sealed: Map<String, Value> = it
                .sealed
                .keys()
                .map(|name| (name.clone(), SEALED.into()))
                .collect();
            let object = json!({"holder": it.holder, "pool": it.pool, "user": it.user.0, "since": view::time(it.since), "bootenv": it.bootenv, "params": it.params, "sealed": sealed});
            (it.id, "claim".into(), object)
        }
        StateRow::Power(power) => (whole, "power".into(), to_json(&view::power(state, &power))),
        StateRow::Discovered(found) => (whole, "discovered".into(), json!(found)),
        StateRow::Inventory(inventory) => (whole, "hardware".into(), json!(inventory)),
        StateRow::FormerMark(former) => (whole, "former_mark".into(), json!(former)),
        StateRow::Tally(tally) => (whole, "tally".into(), json!(tally)),
        StateRow::Applied(applied) => (whole, "applied".into(), json!(applied)),
        StateRow::Timeline(timeline) => {
            let facts: Vec<_> = timeline
                .facts
                .iter()
                .map(|it| view::fact(state, it))
                .collect();
            let object = json!({"machine": timeline.machine, "facts": facts});
            (whole, "timeline".into(), object)
        }
    })
}

fn of_object(state: &State, object: &Object) -> Value {
    let mut fields: Map<String, Value> = view::public_fields(state, object);
    if matches!(object, Object::User(_)) {
        fields.insert("password_hash".into(), SEALED.into());
    }
    Value::Object(fields)
}

fn of_change<'a>(state: &State, change: &'a StateChange) -> (&'a str, Value) {
    let object = match &change.subject {
        Subject::Object(object) => of_object(state, object),
        subject => view::subject(state, subject, change.revision, change.at),
    };
    (change.subject.kind(), object)
}
