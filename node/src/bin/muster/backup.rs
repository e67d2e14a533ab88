//! `muster restore`, and the check of a backup.

use std::path::Path;

use muster_cli::Printer;
use muster_cli::host::RestoreOptions;
use muster_raft::{Backup, ClusterError, Header};
use muster_storage::backup::BackupFileError;
use muster_storage::command::PutMode;
use muster_storage::journal::JournalFile;
use muster_storage::listing::shortened;
use muster_storage::model::{Object, ObjectKind, PublishMode, User, Webhook, Zone};
use muster_storage::state::PendingAction;
use muster_storage::{Command, State, Timestamp, journal_file};
use serde_json::{Value, json};

use crate::DataError;

/// The name of the restored node until it starts with its own name.
const NAME: &str = "restored";

const USERS_NAMED_MAX: usize = 20;

/// Prepares a data directory from a backup.
pub fn restore(printer: Printer, dir: &Path, options: &RestoreOptions) -> Result<(), DataError> {
    let passphrase = options.passphrase()?;
    super::keep_private();
    let (mut has_receivers, mut users) = (false, Vec::new());
    let restored = muster_raft::restore(&options.file, dir, &passphrase, NAME, |state| {
        users.extend(
            state
                .all::<User>()
                .filter(|it| !it.disabled)
                .map(|it| it.name.clone()),
        );
        let removals = removals_of_receivers(state);
        has_receivers = !removals.is_empty();
        match has_receivers && options.without_receivers {
            true => vec![Command::Many(removals)],
            false => Vec::new(),
        }
    })?;
    if has_receivers && !options.without_receivers {
        muster_cli::tell(
            format_args!(
                "muster: after `cluster resume`, this cluster sends to the webhooks, the syslog server and the DNS servers of the old one; for a test, restore with --without-receivers"
            ),
            "\n",
        );
    }
    tell_of_users(users, restored.header.at);
    tell_of_adoptions(&restored.refounded.ended_adoptions);
    let missing: Vec<&String> = restored.missing.iter().map(|note| &note.path).collect();
    printer.object(&json!({
        "data_dir": dir,
        "cluster_id": restored.refounded.cluster_id,
        "revision": restored.refounded.revision.0,
        "backup": {
            "cluster_id": restored.header.cluster_id,
            "revision": restored.header.revision.0,
            "at": restored.header.at.to_string(),
        },
        "artifacts_missing": missing,
        "pending": report_pending(&restored.refounded.pending),
        "journal_missing": report_missing(&restored.journal_missing),
    }))?;
    Ok(printer.done(
        "Make sure that no node of the old cluster runs. Then start this node with `muster serve` on \
         this directory, let the other nodes join with empty directories, and run `muster cluster resume`.",
    )?)
}

/// Warns of what waits for a person, and returns its texts.
pub fn report_pending(pending: &[PendingAction]) -> Vec<String> {
    if !pending.is_empty() {
        muster_cli::tell(
            format_args!(
                "muster: passwords, and what could erase machines, wait for you, and are listed under `pending`; once the node runs, `muster cluster pending list` on it shows how to confirm or cancel them"
            ),
            "\n",
        );
    }
    pending.iter().map(PendingAction::to_string).collect()
}

/// Says how to turn on again what the restore or the recovery has turned off.
pub fn tell_of_adoptions(zones: &[String]) {
    for zone in zones {
        muster_cli::tell(
            format_args!(
                "muster: zone `{zone}` no longer adopts names, because they may have been handed back since; if they were not, run `muster zones adopt {zone}` after `cluster resume`"
            ),
            "\n",
        );
    }
}

fn tell_of_users(users: Vec<String>, at: Timestamp) {
    let users = shortened(users, USERS_NAMED_MAX, "");
    muster_cli::tell(
        format_args!(
            "muster: users and their roles are back as they were at {at}, also those that were deleted or disabled since; \
         check `muster users list`. These users are enabled: {}",
            users.join(", ")
        ),
        "\n",
    );
}

fn removals_of_receivers(state: &State) -> Vec<Command> {
    let webhooks = state.all::<Webhook>().map(|it| Command::Delete {
        kind: ObjectKind::Webhook,
        key: it.name.clone(),
    });
    let mut settings = state.settings().clone();
    let syslog = settings.syslog.take().map(|_| Command::Put {
        object: Object::Settings(Box::new(settings)),
        mode: PutMode::Apply,
    });
    let publishing = state.all::<Zone>().filter(|zone| zone.publishes());
    let zones = publishing.map(|zone| Command::Put {
        object: Object::Zone(Zone {
            publish: Some(PublishMode::Paused),
            // Otherwise this write would undo the end of adoption, with which each restore begins.
            adopt_names: false,
            ..zone.clone()
        }),
        mode: PutMode::Apply,
    });
    webhooks.chain(syslog).chain(zones).collect()
}

/// Checks a backup, and describes it. Without the passphrase, an encrypted one shows only its checksums and its header.
pub fn check(file: &Path, passphrase: Option<&str>) -> Result<Value, DataError> {
    let backup = match Backup::check(file, passphrase) {
        Err(ClusterError::Backup(BackupFileError::Encrypted(header))) if passphrase.is_none() => {
            muster_cli::tell(
                format_args!(
                    "muster: the checksums are right; the backup is encrypted, so add --passphrase-file to check its contents too"
                ),
                "\n",
            );
            return Ok(describe(file, &header));
        }
        checked => checked?,
    };
    let included = backup.artifacts.iter().filter(|note| note.included);
    let mut described = describe(file, &backup.header);
    described["rows"] = json!(backup.rows);
    described["artifacts"] = json!({"named": backup.artifacts.len(), "included": included.count()});
    described["artifacts_missing"] = json!(report_unavailable(&backup.artifacts));
    described["journal_missing"] = json!(report_missing(&backup.journal_missing));
    Ok(described)
}

fn describe(file: &Path, header: &Header) -> Value {
    json!({
        "file": file,
        "cluster_id": header.cluster_id,
        "version": header.version,
        "revision": header.revision.0,
        "at": header.at.to_string(),
        "digest": header.digest.to_string(),
        "encrypted": header.is_encrypted(),
    })
}

/// Warns of the artifacts that had to be left out, and returns their paths.
fn report_unavailable(notes: &[muster_raft::ArtifactNote]) -> Vec<&str> {
    let unavailable = notes.iter().filter(|note| note.unavailable);
    let paths = Vec::from_iter(unavailable.map(|note| note.path.as_str()));
    for path in &paths {
        muster_cli::tell(
            format_args!(
                "muster: warning: the backup lacks the artifact `{path}`, which no live node had; keep older backups, which may have it"
            ),
            "\n",
        );
    }
    paths
}

/// Warns if files of the journal are missing, and returns which entries they had.
fn report_missing(files: &[JournalFile]) -> Vec<String> {
    if !files.is_empty() {
        muster_cli::tell(
            format_args!(
                "muster: the backup lacks a part of the journal that no live node had; keep older backups, which may have it"
            ),
            "\n",
        );
    }
    files.iter().map(journal_file::describe).collect()
}
