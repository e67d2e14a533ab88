//! Takes a data directory whose schema is older than the rules of this version to [`schema::OLDEST`] (ADR 54).
//!
//! Members stop at different entries, so each would get another state if it migrated alone. Only one node of a cluster
//! migrates, and the others join it again. Until all is decided, the stores are only read.

mod refusal;

use std::fs::File;
use std::path::{Path, PathBuf};

use muster_storage::blobs::Blobs;
use muster_storage::engine::{RocksRows, load_state};
use muster_storage::model::{Artifact, InstallPhase, Machine, Member};
use muster_storage::{NodeId, State, schema};
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use uuid::Uuid;

use crate::identity::{BEFORE_MIGRATION, Files, Identity};
use crate::recover::{OwnerKeeper, prepare_new_cluster};
use crate::refound::{Occasion, write_rows, write_stores};
use crate::store::{Inspection, RulesChange, Unapplied, damages};
use crate::{ClusterError, swap};

/// What a person has decided. A node that starts has neither.
#[derive(Clone, Copy, Debug, Default)]
pub struct MigrationConsent {
    /// All nodes are stopped, and none has a later entry than this one.
    pub is_furthest: bool,
    /// Go on without the writes that the present rules refuse, the files that this node lacks, and the running installs.
    pub force: bool,
}

/// What a migration has done.
#[derive(Clone, Debug)]
pub struct Migrated {
    /// The id of the cluster. It is a new one if there were other members.
    pub cluster_id: Uuid,
    /// The directory with the old stores.
    pub old_data: PathBuf,
    /// The names of the other members, which must join again.
    pub former_members: Vec<String>,
    /// What `force` has left out.
    pub left_out: Vec<String>,
}

/// Migrates the directory of a stopped node. Returns None if it needs no migration.
///
/// # Errors
/// [`ClusterError::NeedsDecision`] with the commands to run, if a person has to decide. Nothing is changed then.
pub fn migrate(dir: &Path, consent: MigrationConsent) -> Result<Option<Migrated>, ClusterError> {
    let files = Files::at(dir);
    let interrupted = Files::interrupted_recovery(dir)?;
    if let Some(aside) = interrupted.filter(|aside| aside.starts_with(BEFORE_MIGRATION)) {
        let _owner = OwnerKeeper::new(dir);
        swap::finish(dir, &aside)?;
    }
    let identity = files.identity()?.filter(|identity| identity.complete);
    let identity = identity.ok_or_else(|| ClusterError::NoCluster(dir.to_owned()))?;
    if has_present_rules(dir) || !dir.join("log/CURRENT").exists() {
        return Ok(None);
    }
    let _owner = OwnerKeeper::new(dir);
    let _lock = lock_log(dir)?;
    let Some(old) = OldData::read(files, identity)? else {
        return Ok(None);
    };
    let left_out = old.check(consent)?;
    old.write(left_out).map(Some)
}

/// The quick answer for nearly every start. False also if the rows cannot be read.
fn has_present_rules(dir: &Path) -> bool {
    let rows = RocksRows::open_for_reading(&dir.join("state"));
    match RulesChange::noted_in(&rows) {
        Ok(Some(change)) if change.schema >= schema::OLDEST => true,
        _ => load_state(&rows).is_ok_and(|state| state.schema() >= schema::OLDEST),
    }
}

/// Takes the lock that RocksDB takes, without opening the store. This kind of lock outlasts a copy of its file.
fn lock_log(dir: &Path) -> Result<File, ClusterError> {
    let doing = || {
        ClusterError::io(format!(
            "cannot lock {} (is muster still running on it?)",
            dir.display()
        ))
    };
    let mut options = File::options();
    let file = options
        .write(true)
        .create(true)
        .truncate(false)
        .open(dir.join("log/LOCK"));
    let file = file.map_err(doing())?;
    let whole = libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&file, FcntlArg::F_OFD_SETLK(&whole)).map_err(|error| doing()(error.into()))?;
    Ok(file)
}

/// A directory that needs a migration, and what would become of it.
struct OldData {
    files: Files,
    identity: Identity,
    schema: u16,
    /// Term and index of the last entry.
    last: (u64, u64),
    /// The migrated state with all entries of the log.
    unapplied: Unapplied,
    member: Member,
    former_members: Vec<String>,
}

impl OldData {
    /// None if the present rules can go on from the rows or the snapshot, or if the start has to report damage.
    fn read(files: Files, identity: Identity) -> Result<Option<Self>, ClusterError> {
        let dir = files.dir();
        let Ok(inspection) = Inspection::open_newest(dir) else {
            return Ok(None);
        };
        let stored = inspection.state();
        if !stored.needs_migration() {
            return match inspection.older_founding() {
                Ok(Some(schema)) => Err(refusal::only_in_the_log(dir, schema)),
                Ok(None) | Err(_) => Ok(None),
            };
        }
        let is_lasting = |part| matches!(part, "identity" | "log");
        if let Some(damage) = damages(dir)?.into_iter().find(|it| is_lasting(it.part)) {
            return Err(ClusterError::Corrupt(damage.problem));
        }
        inspection.check_reach(dir)?;
        let unapplied = inspection.apply_unapplied()?;
        let own = NodeId(identity.node_id);
        let member = unapplied.state.member(own).cloned();
        let member = member.ok_or_else(|| refusal::no_member(dir, stored.schema()))?;
        let others = stored.members().filter(|other| other.id != own);
        let mut former_members = Vec::from_iter(others.map(|other| other.name.clone()));
        former_members.extend(unapplied.joined.iter().cloned());
        former_members.sort();
        former_members.dedup();
        let (term, index) = inspection.last()?;
        Ok(Some(Self {
            schema: stored.schema(),
            last: (term, index.max(inspection.applied())),
            files,
            identity,
            unapplied,
            member,
            former_members,
        }))
    }

    /// Refuses what needs a decision. Returns what the migration leaves out.
    fn check(&self, consent: MigrationConsent) -> Result<Vec<String>, ClusterError> {
        let dir = self.files.dir();
        let mut left_out = self.unapplied.refused.clone();
        let is_alone = self.former_members.is_empty();
        if !is_alone {
            if self.unapplied.is_finalized && !(consent.is_furthest && consent.force) {
                return Err(refusal::behind_the_others(dir, self.schema));
            }
            if !consent.is_furthest {
                return Err(refusal::several_members(
                    dir,
                    self.schema,
                    self.last,
                    &self.former_members,
                ));
            }
            left_out.extend(lacking_files(dir, &self.unapplied.state));
            left_out.extend(running_installs(&self.unapplied.state));
        }
        match left_out.is_empty() || consent.force {
            true => Ok(left_out),
            false => Err(refusal::losses(dir, self.schema, &left_out, is_alone)),
        }
    }

    fn write(self, left_out: Vec<String>) -> Result<Migrated, ClusterError> {
        let (dir, mut state) = (self.files.dir(), self.unapplied.state);
        let (term, index) = self.last;
        let cluster_id = if self.former_members.is_empty() {
            swap::prepare(dir, |prepared| {
                write_rows(prepared, &state)?;
                let position = (term.saturating_add(1), index);
                write_stores(prepared, &mut state, position, &self.identity, &self.member)
            })?;
            self.identity.cluster_id
        } else {
            let (files, identity, member) = (&self.files, &self.identity, &self.member);
            prepare_new_cluster(files, identity, member, state, index, Occasion::Migration)?
                .cluster_id
        };
        let mut aside = format!("{BEFORE_MIGRATION}{}", self.schema);
        // Somebody has gone back to the old stores before.
        while dir.join(&aside).exists() {
            aside.push_str("-again");
        }
        let old_data = swap::commit(dir, &aside)?;
        tracing::info!(
            dir = %old_data.display(),
            "migrated the stored data from schema {} to {}, and kept the old stores",
            self.schema,
            schema::OLDEST
        );
        Ok(Migrated {
            cluster_id,
            old_data,
            former_members: self.former_members,
            left_out,
        })
    }
}

/// The files that only other members have. The new cluster cannot fetch them.
fn lacking_files(dir: &Path, state: &State) -> Vec<String> {
    let artifacts = state
        .all::<Artifact>()
        .map(|it| (it.sha256, format!("the artifact `{}`", it.path)));
    let others = state
        .all_journal_files()
        .map(|it| it.sha256)
        .chain(state.logs());
    let others = others.map(|it| (it, format!("the file {it} of the journal or of a job")));
    let lacking = artifacts
        .chain(others)
        .filter(|(sha256, _)| !Blobs::exists_in(dir, sha256));
    lacking
        .map(|(_, file)| format!("{file}, which this node lacks"))
        .collect()
}

/// The installers that could not report to a new cluster, because their tokens end with the old one.
fn running_installs(state: &State) -> impl Iterator<Item = String> {
    let is_running = |machine: &&Machine| {
        state
            .install(machine.uuid)
            .is_some_and(|it| it.phase == InstallPhase::Open)
    };
    let machines = state.all::<Machine>().filter(is_running);
    machines.map(|it| {
        format!(
            "the report of the running install of `{}`, which then waits for a person",
            it.name
        )
    })
}
