//! Scheduled backups.
//!
//! Time is divided into periods, and each node that has a backup directory sees to it that this directory has a backup
//! from the present one. So nodes with directories of their own each make one, nodes that share a directory make one
//! together, and none depends on another.

mod command;
mod directory;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use metrics::{Unit, counter, describe_counter, describe_gauge, gauge};
use muster_api::{SharedApp, audit};
use muster_config::ServeOptions;
use muster_raft::{Backup, Cluster};
use muster_storage::Timestamp;
use muster_storage::journal::{Act, ActEnding};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use command::{BackupCommand, CommandError};
use directory::BackupDirectory;

const AGE: &str = "muster_backup_age_seconds";
const INTERVAL: &str = "muster_backup_interval_seconds";
const FAILURES: &str = "muster_backup_failures_total";
const COMMAND_FAILING: &str = "muster_backup_command_failing";

/// The shortest period. File names tell whole seconds.
const EVERY_MIN: Duration = Duration::from_secs(1);
/// Between two looks into the directory, at most.
const LOOK: Duration = Duration::from_secs(30);
/// Between two looks whether the keys have changed.
const KEY_LOOK: Duration = Duration::from_secs(1);
/// Between two attempts that write a file, at most.
const RETRY: Duration = Duration::from_secs(600);
/// Each node begins at most so much later than the one before it, which may write into the same directory.
const STAGGER: Duration = Duration::from_secs(300);

/// Describes the metrics.
pub fn describe() {
    describe_gauge!(
        AGE,
        Unit::Seconds,
        "Age of the newest scheduled backup in this node's backup directory; infinite if there is none"
    );
    describe_gauge!(
        INTERVAL,
        Unit::Seconds,
        "How often this node is to make a scheduled backup"
    );
    describe_counter!(
        FAILURES,
        "Attempts of this node to make a scheduled backup that failed"
    );
    describe_gauge!(
        COMMAND_FAILING,
        "1 if the last run of this node's backup command has failed, otherwise 0; absent without such a command"
    );
}

/// The flags `--backup-*`.
#[derive(Clone, Debug)]
pub struct Schedule {
    dir: PathBuf,
    data_dir: PathBuf,
    passphrase_file: PathBuf,
    every: Duration,
    keep: usize,
    artifacts: bool,
    command: Option<BackupCommand>,
}

impl Schedule {
    /// None if this node makes no scheduled backups.
    pub fn of(options: &ServeOptions, data_dir: &Path) -> Result<Option<Self>, String> {
        let line = options.backup_command.clone();
        let command = line
            .filter(|line| !line.trim().is_empty())
            .map(|line| BackupCommand {
                line,
                timeout: options.backup_command_timeout,
                output_file: data_dir.join(command::OUTPUT_FILE),
            });
        let Some(dir) = options.backup_dir.clone() else {
            return match command {
                Some(_) => {
                    Err("--backup-command needs --backup-dir DIR (MUSTER_BACKUP_DIR)".to_owned())
                }
                None => Ok(None),
            };
        };
        if options.witness && options.backup_artifacts {
            return Err("a witness stores no artifacts; leave out --backup-artifacts".to_owned());
        }
        let Some(passphrase_file) = options.backup_passphrase_file.clone() else {
            return Err(
                "--backup-dir needs --backup-passphrase-file FILE (MUSTER_BACKUP_PASSPHRASE_FILE)"
                    .to_owned(),
            );
        };
        if options.backup_every < EVERY_MIN {
            return Err(
                "--backup-every must be at least 1s; to make no backups, leave out --backup-dir"
                    .to_owned(),
            );
        }
        Ok(Some(Self {
            dir,
            data_dir: data_dir.to_owned(),
            passphrase_file,
            every: options.backup_every,
            keep: options.backup_keep.get(),
            artifacts: options.backup_artifacts,
            command,
        }))
    }

    fn directory(&self, cluster: &Cluster) -> BackupDirectory {
        BackupDirectory::new(&self.dir, cluster.cluster_id(), cluster.node_id())
    }

    /// Whether the node with this rank among so many members is to make a backup now. One from before the last
    /// change of the keys or of a BMC password does not count, and then no node waits for its turn.
    fn is_due(
        &self,
        newest: Option<Timestamp>,
        keys_changed: Option<Timestamp>,
        now: Timestamp,
        (rank, members): (u32, u32),
    ) -> bool {
        let has_old_keys = |changed| newest.is_some_and(|it| it < changed) && changed <= now;
        if keys_changed.is_some_and(has_old_keys) {
            return true;
        }
        let every = self.every.as_secs().max(1);
        let into_period = now.0 % every.saturating_mul(1000);
        let has_one = newest.is_some_and(|newest| newest.0 >= now.0 - into_period);
        let delay = STAGGER.min(self.every / members.saturating_add(1)) * rank;
        !has_one && Duration::from_millis(into_period) >= delay
    }
}

/// Why there is no new backup, or its command has not succeeded.
#[derive(Debug, thiserror::Error)]
enum BackupError {
    #[error("cannot use the passphrase: {0}")]
    Passphrase(String),
    #[error(transparent)]
    Directory(#[from] directory::DirectoryError),
    #[error(transparent)]
    Cluster(#[from] muster_raft::ClusterError),
    #[error(transparent)]
    Command(#[from] CommandError),
    #[error("the audit log cannot be written: {0}")]
    Audit(String),
    /// The cause came while the file was written or verified.
    #[error(transparent)]
    Write(Box<BackupError>),
    #[error("a worker thread failed")]
    Worker(#[from] tokio::task::JoinError),
}

/// How the scheduled backups of a node are doing, for `doctor`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupFacts {
    /// The backup directory.
    pub dir: PathBuf,
    /// How often a backup is to be made.
    pub every_secs: u64,
    /// The age of the newest backup in the directory.
    pub age_secs: Option<u64>,
    /// Why the last attempt failed.
    pub problem: Option<String>,
    /// The artifacts that the last backup had to leave out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// Why the last run of the backup command failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command_problem: Option<String>,
}

#[derive(Default)]
struct BackupStatus {
    newest: Option<Timestamp>,
    problem: Option<String>,
    /// The artifacts that the last backup had to leave out.
    missing: Vec<String>,
    command_problem: Option<String>,
}

/// The scheduled backups of this node. Clones share them.
#[derive(Clone)]
pub struct Backups {
    schedule: Option<Schedule>,
    status: Arc<Mutex<BackupStatus>>,
    /// Wakes the backup command.
    made: Arc<Notify>,
}

impl Backups {
    /// Nothing is known about the directory yet.
    pub fn new(schedule: Option<Schedule>) -> Self {
        Self {
            schedule,
            status: Arc::default(),
            made: Arc::default(),
        }
    }

    /// How they are doing. None if this node makes none.
    pub fn facts(&self, now: Timestamp) -> Option<BackupFacts> {
        let schedule = self.schedule.as_ref()?;
        let status = self.status.lock();
        Some(BackupFacts {
            dir: schedule.dir.clone(),
            every_secs: schedule.every.as_secs(),
            age_secs: status.newest.map(|newest| now.secs_since(newest)),
            problem: status.problem.clone(),
            missing: status.missing.clone(),
            command_problem: status.command_problem.clone(),
        })
    }

    /// Whether this node makes scheduled backups, and its last attempt has not failed.
    pub fn is_working(&self) -> bool {
        self.schedule.is_some() && self.status.lock().problem.is_none()
    }

    /// Updates the metrics. It is called for each scrape, so the age grows also while the directory hangs.
    pub fn measure(&self, now: Timestamp) {
        if let Some(facts) = self.facts(now) {
            gauge!(AGE).set(facts.age_secs.map_or(f64::INFINITY, |age| age as f64));
            gauge!(INTERVAL).set(facts.every_secs as f64);
        }
    }

    /// Makes backups for as long as the node runs.
    pub async fn run(self, app: SharedApp) {
        let Some(schedule) = &self.schedule else {
            return;
        };
        counter!(FAILURES).increment(0);
        // Until then, this node may not know the time.
        while !app.cluster.caught_up_once() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        tokio::join!(
            self.keep_backing_up(&app, schedule),
            self.keep_running_command(&app.cluster, schedule)
        );
    }

    /// Runs beside the backups, so that a command that hangs delays none of them.
    async fn keep_running_command(&self, cluster: &Cluster, schedule: &Schedule) {
        let Some(command) = &schedule.command else {
            return;
        };
        gauge!(COMMAND_FAILING).set(0);
        loop {
            let result =
                run_command_if_due(command, schedule.directory(cluster), cluster.now()).await;
            let problem = result.err().map(|error| error.to_string());
            gauge!(COMMAND_FAILING).set(u8::from(problem.is_some()));
            if let Some(error) = &problem {
                tracing::error!(error, "the backup command has failed; trying again");
            }
            let pause = if problem.is_some() { RETRY } else { LOOK };
            self.status.lock().command_problem = problem;
            let _ =
                tokio::time::timeout(pause.min(schedule.every / 10), self.made.notified()).await;
        }
    }

    async fn keep_backing_up(&self, app: &SharedApp, schedule: &Schedule) {
        let mut must_prune = false;
        loop {
            let keys_changed = last_key_change(&app.cluster);
            let result = self.back_up_if_due(app, schedule, &mut must_prune).await;
            // An attempt that has written much is not repeated at once.
            let has_written = matches!(result, Err(BackupError::Write(_)));
            let pause = if has_written { RETRY } else { LOOK };
            self.note(result);
            let next_change = key_change_after(&app.cluster, keys_changed);
            let _ = tokio::time::timeout(pause.min(schedule.every / 10), next_change).await;
        }
    }

    /// Counts a failure, and logs it unless it is the same as the last one.
    fn note(&self, result: Result<(), BackupError>) {
        let problem = result.err().map(|error| error.to_string());
        let mut status = self.status.lock();
        if let Some(error) = &problem {
            counter!(FAILURES).increment(1);
            if status.problem != problem {
                tracing::error!(error, "cannot make a scheduled backup; trying again");
            }
        }
        status.problem = problem;
    }

    /// `must_prune` is set while a new backup has verified, and the old ones are not deleted yet.
    async fn back_up_if_due(
        &self,
        app: &SharedApp,
        schedule: &Schedule,
        must_prune: &mut bool,
    ) -> Result<(), BackupError> {
        let cluster = &app.cluster;
        let directory = schedule.directory(cluster);
        let now = cluster.now();
        let listed = directory.clone();
        let newest = tokio::task::spawn_blocking(move || listed.newest(now)).await??;
        self.status.lock().newest = newest;
        // Read at each look, so that a broken file shows long before the next backup is due.
        let file = schedule.passphrase_file.clone();
        let passphrase = tokio::task::spawn_blocking(move || read_passphrase(&file)).await??;
        let secrets_changed =
            last_key_change(cluster).max(cluster.read(|state| state.last_generated_password()));
        if schedule.is_due(newest, secrets_changed, now, rank(cluster)) {
            let missing = back_up(app, schedule, directory.clone(), passphrase, now).await?;
            self.status.lock().missing = missing;
            self.status.lock().newest = Some(now);
            self.made.notify_one();
            *must_prune = true;
        }
        if *must_prune {
            let (keep, every) = (schedule.keep, schedule.every);
            // The backups from before an artifact was lost may have its last copy.
            let oldest = if self.status.lock().missing.is_empty() {
                0
            } else {
                keep
            };
            tokio::task::spawn_blocking(move || directory.prune(every, (keep, oldest), now))
                .await??;
            *must_prune = false;
        }
        Ok(())
    }
}

/// Runs the command for the newest backup, unless it has succeeded for that one.
async fn run_command_if_due(
    command: &BackupCommand,
    directory: BackupDirectory,
    now: Timestamp,
) -> Result<(), BackupError> {
    let listed = directory.clone();
    let Some(file) = tokio::task::spawn_blocking(move || listed.awaiting_command(now)).await??
    else {
        return Ok(());
    };
    command.run(&file).await?;
    tracing::info!(file = %file.display(), "the backup command has succeeded");
    Ok(tokio::task::spawn_blocking(move || directory.note_command_done(&file)).await??)
}

fn last_key_change(cluster: &Cluster) -> Option<Timestamp> {
    cluster.read(|state| Some(state.cluster()?.key_change?.at))
}

/// Returns when the keys have changed again, and then stayed as they are for a moment.
async fn key_change_after(cluster: &Cluster, known: Option<Timestamp>) {
    let mut seen = known;
    loop {
        tokio::time::sleep(KEY_LOOK).await;
        let before = std::mem::replace(&mut seen, last_key_change(cluster));
        if seen != known && seen == before {
            return;
        }
    }
}

/// The place of this node among the members, and their number.
fn rank(cluster: &Cluster) -> (u32, u32) {
    cluster.read(|state| {
        state.members().fold((0, 0), |(rank, members), member| {
            (rank + u32::from(member.id < cluster.node_id()), members + 1)
        })
    })
}

fn read_passphrase(file: &Path) -> Result<String, BackupError> {
    let passphrase = muster_cli::read_secret(file)
        .map_err(|error| BackupError::Passphrase(error.to_string()))?;
    muster_raft::check_passphrase(&passphrase)
        .map_err(|error| BackupError::Passphrase(format!("{}: {error}", file.display())))?;
    Ok(passphrase)
}

/// Makes one backup. What can be known to fail is checked before the audit log gets its entry. Returns the paths of
/// the artifacts that had to be left out.
async fn back_up(
    app: &SharedApp,
    schedule: &Schedule,
    directory: BackupDirectory,
    passphrase: String,
    now: Timestamp,
) -> Result<Vec<String>, BackupError> {
    let (target, data_dir) = (directory.clone(), schedule.data_dir.clone());
    let partial = tokio::task::spawn_blocking(move || target.create_partial(&data_dir)).await??;
    let cluster = app.cluster.clone();
    // A backup from a node that is behind could push a better one out.
    cluster.read_linear(|_| ()).await?;
    let act = Act {
        detail: format!("on schedule, in {}", schedule.dir.display()),
        ..Act::new(cluster.actor(), None, "created", "backup", "")
    };
    audit::record(app, act.clone())
        .await
        .map_err(|problem| BackupError::Audit(problem.detail))?;
    let artifacts = schedule.artifacts;
    let write = move || {
        cluster.backup(&passphrase, artifacts, partial.writer())?;
        partial.sync()?;
        let backup = Backup::check(partial.path(), Some(&passphrase))?;
        let file = directory.publish(partial, now)?;
        tracing::info!(file = %file.display(), "made a scheduled backup");
        let missing = backup.artifacts.iter().filter(|note| note.unavailable);
        let missing = missing.map(|note| note.path.clone()).collect();
        Ok::<_, BackupError>((backup.header.revision, missing))
    };
    let written = tokio::task::spawn_blocking(write).await?;
    if written.is_err() {
        audit::gather(
            app,
            Act {
                outcome: ActEnding::Failed,
                ..act
            },
        );
    }
    let (revision, missing) = written.map_err(|error| BackupError::Write(Box::new(error)))?;
    app.cluster.note_backup(revision).await;
    Ok(missing)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_take_turns_until_the_period_has_a_backup() {
        let schedule = Schedule {
            dir: PathBuf::new(),
            data_dir: PathBuf::new(),
            passphrase_file: PathBuf::new(),
            every: Duration::from_secs(86_400),
            keep: 7,
            artifacts: false,
            command: None,
        };
        let day = |day: u64, minute: u64| Timestamp((day * 1440 + minute) * 60_000);
        for (newest, now, rank, expected) in [
            (None, day(9, 700), 2, true),
            (Some(day(8, 1439)), day(9, 0), 0, true),
            (Some(day(8, 0)), day(9, 4), 1, false),
            (Some(day(8, 0)), day(9, 5), 1, true),
            (Some(day(9, 0)), day(9, 1439), 1, false),
        ] {
            assert_eq!(
                schedule.is_due(newest, None, now, (rank, 3)),
                expected,
                "{newest:?} {now} {rank}"
            );
        }
        let rotated = Some(day(9, 600));
        assert!(schedule.is_due(Some(day(9, 0)), rotated, day(9, 601), (2, 3)));
        assert!(!schedule.is_due(Some(day(9, 601)), rotated, day(9, 602), (0, 3)));
    }
}
