//! Finds the versions of one object in the audit record, newest first.

use std::collections::VecDeque;

use muster_journal::{IndexTerm, JournalReader};
use muster_raft::Cluster;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::event::Subject;
use muster_storage::journal::{Act, Body, JournalEntry, Stream};
use muster_storage::model::{Object, ObjectKind};
use muster_storage::{Mac, Revision, Timestamp};
use muster_types::Problem;
use uuid::Uuid;

use crate::App;
use crate::rest::lookup;

pub const DELETED: &str = "deleted";

/// An object as one write left it, or as it was when that write deleted it.
#[derive(Clone)]
pub struct Version {
    pub revision: Revision,
    pub at: Option<Timestamp>,
    pub object: Object,
    /// The write. None if the record does not go back to it.
    pub act: Option<Act>,
    /// The number of the entry from which this version is known.
    entry: u64,
}

impl Version {
    fn of(entry: JournalEntry) -> Option<Self> {
        let Body::Act(mut act) = entry.body else {
            return None;
        };
        let Subject::Object(object) = *act.subject.take()? else {
            return None;
        };
        Some(Self {
            revision: entry.revision,
            at: Some(entry.at),
            object,
            act: Some(*act),
            entry: entry.number,
        })
    }

    /// The version that this one replaced.
    fn earlier(&self) -> Option<Self> {
        let act = self.act.as_ref()?;
        let revision = act.before_revision?;
        let object = act.before.as_deref().unwrap_or(&self.object).clone();
        Some(Self {
            revision,
            at: None,
            object,
            act: None,
            entry: self.entry,
        })
    }

    /// The params that this version has changed, if the script of a job has written it. Secrets are not compared.
    pub fn params_stored_by_job(&self) -> Vec<String> {
        let by_script = self
            .act
            .as_ref()
            .filter(|act| act.actor.0.starts_with("machine:"));
        let Some((act, params)) = by_script.zip(self.object.params()) else {
            return Vec::new();
        };
        let before = act.before.as_deref().and_then(Object::params);
        let is_changed = |name: &&String| {
            before.as_ref().and_then(|old| old.plain.get(*name)) != params.plain.get(*name)
        };
        params.plain.keys().filter(is_changed).cloned().collect()
    }

    pub fn action(&self) -> &str {
        self.act.as_ref().map_or("existed", |it| &it.action)
    }

    /// For [`Versions::continue_after`].
    pub fn cursor(&self) -> String {
        format!("{}-{}", self.revision, self.entry)
    }

    pub fn is_visible(&self, cluster: &Cluster, permissions: &Permissions) -> bool {
        cluster.read(|state| permissions.sees(&AccessTarget::object(state, &self.object)))
    }
}

/// The versions that are left to read.
pub struct Versions<'a> {
    app: &'a App,
    kind: ObjectKind,
    /// The key of the next version. It changes where a machine was renamed.
    key: String,
    reader: JournalReader,
    /// The next version, as far as it is known without its own entry.
    implied: Option<Version>,
    ready: VecDeque<Version>,
    below: Revision,
    /// What earlier readers had to skip.
    lost: Vec<String>,
}

impl<'a> Versions<'a> {
    /// The newest version of an object that exists or was deleted, and all of its versions. If the newest one may not
    /// be read, the object never existed.
    pub async fn of(
        app: &'a App,
        permissions: &Permissions,
        kind: ObjectKind,
        asked: &str,
    ) -> Result<(Version, Self), Problem> {
        let cluster = &app.cluster;
        let key = key_of(app, permissions, kind, asked).await?;
        let (stored, (entry, _)) = cluster.read(|state| {
            (
                state.object(kind, &key).cloned(),
                state.journal_head(Stream::Audit),
            )
        });
        let present = stored.map(|it| Version {
            revision: it.revision,
            at: Some(it.updated_at),
            object: it.object.clone(),
            act: None,
            entry,
        });
        let mut versions = Self {
            app,
            kind,
            reader: reader(app, entry, kind, &key),
            key,
            implied: present.clone(),
            ready: VecDeque::new(),
            below: Revision(u64::MAX),
            lost: Vec::new(),
        };
        let newest = match present {
            Some(present) => Some(present),
            None => versions.peek().await?.cloned(),
        };
        // The history of a renamed machine is under its new name. Under the old one it ends without a deletion.
        let is_renamed = |version: &Version| {
            kind == ObjectKind::Machine
                && version.act.is_some()
                && version.action() != DELETED
                && versions.lost().is_empty()
        };
        let newest = newest.filter(|version| !is_renamed(version));
        match newest.filter(|it| it.is_visible(cluster, permissions)) {
            Some(newest) => Ok((newest, versions)),
            None => {
                let missing =
                    cluster.read(|state| lookup::not_found(permissions, state, kind, asked));
                Err(missing.inside("no history was found"))
            }
        }
    }

    /// Skips the version with this cursor, and all newer ones.
    pub fn continue_after(&mut self, cursor: &str) -> Result<(), Problem> {
        let parts = cursor.split_once('-');
        let parts =
            parts.and_then(|(revision, entry)| revision.parse().ok().zip(entry.parse().ok()));
        let (revision, entry) = parts.ok_or_else(|| {
            Problem::of_parameter("after", "must be the `next` of the page before")
        })?;
        // A machine may have had another name at that entry, which only its newer versions can tell.
        if self.kind != ObjectKind::Machine {
            self.reader = reader(self.app, entry, self.kind, &self.key);
            self.implied = None;
        }
        self.below = Revision(revision);
        self.ready
            .retain(|version| self.kind == ObjectKind::Machine && version.revision < self.below);
        Ok(())
    }

    pub async fn next(&mut self) -> Result<Option<Version>, Problem> {
        self.peek().await?;
        Ok(self.ready.pop_front())
    }

    /// A sentence for each file of the record that had to be skipped so far.
    pub fn lost(&self) -> Vec<String> {
        [&self.lost, self.reader.lost()].concat()
    }

    async fn peek(&mut self) -> Result<Option<&Version>, Problem> {
        while self.ready.is_empty() {
            let is_own =
                |it: &Version| it.object.kind() == self.kind && it.object.key() == self.key;
            let recorded = find(&mut self.reader, is_own).await?;
            let revision = recorded.as_ref().map(|it| it.revision);
            let unrecorded = self
                .implied
                .take()
                .filter(|it| Some(it.revision) != revision);
            self.implied = recorded.as_ref().and_then(Version::earlier);
            if let Some(earlier) = &self.implied
                && earlier.object.key() != self.key
            {
                self.key = earlier.object.key();
                self.lost.extend_from_slice(self.reader.lost());
                self.reader = reader(self.app, earlier.entry, self.kind, &self.key);
            }
            let found = unrecorded.into_iter().chain(recorded);
            self.ready
                .extend(found.filter(|it| it.revision < self.below));
            if revision.is_none() {
                break;
            }
        }
        Ok(self.ready.front())
    }
}

/// The key that a request means. A MAC or UUID that no machine has means the machine that was last deleted with it.
async fn key_of(
    app: &App,
    permissions: &Permissions,
    kind: ObjectKind,
    asked: &str,
) -> Result<String, Problem> {
    let present = app
        .cluster
        .read(|state| Some(lookup::find(permissions, state, kind, asked)?.object.key()));
    let (mac, uuid) = (asked.parse::<Mac>().ok(), asked.parse::<Uuid>().ok());
    if present.is_some() || kind != ObjectKind::Machine || (mac, uuid) == (None, None) {
        return Ok(present.unwrap_or_else(|| asked.to_owned()));
    }
    let is_meant = |version: &Version| match &version.object {
        Object::Machine(it)
            if version.action() == DELETED && permissions.sees(&AccessTarget::machine(it)) =>
        {
            it.name == asked
                || uuid == Some(it.uuid)
                || mac.is_some_and(|mac| it.macs.contains(&mac))
        }
        _ => false,
    };
    let mut deletions =
        reader(app, u64::MAX, kind, DELETED).about(&app.audit_index, IndexTerm::Deletion(kind));
    let deleted = find(&mut deletions, is_meant).await?;
    Ok(deleted.map_or_else(|| asked.to_owned(), |it| it.object.key()))
}

fn reader(app: &App, from: u64, kind: ObjectKind, text: &str) -> JournalReader {
    let reader = JournalReader::backward(&app.cluster, Stream::Audit, from);
    reader
        .about(&app.audit_index, IndexTerm::Version(kind, text))
        .mentioning(text.as_bytes())
        .mentioning(kind.singular().as_bytes())
}

async fn find(
    reader: &mut JournalReader,
    is_meant: impl Fn(&Version) -> bool,
) -> Result<Option<Version>, Problem> {
    while let Some(found) = reader.next().await? {
        if let Some(version) = Version::of(found.entry).filter(&is_meant) {
            return Ok(Some(version));
        }
    }
    Ok(None)
}
