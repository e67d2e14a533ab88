//! Takes stored rows to a newer schema. No rule outside this module knows how a cluster ran before [`schema::OLDEST`].
//!
//! Rows of the schemas before that are migrated by [`State::migrate`], outside the log. From there on, a cluster gets a
//! newer schema by a log entry.

mod added_steps;
mod bootenvs;
mod disks;
mod encryption;
mod grants;
mod pools;
mod roles;
mod selectors;

use std::sync::Arc;

use uuid::Uuid;

use super::row::{RowKey, StateRow};
use super::table::{Context, Meta, State};
use crate::command::{
    Actor, Command, CommandEntry, ProposalOutcome, Refounding, Rejection, RequestId,
};
use crate::event::{ChangeAction, StateChange, Subject};
use crate::journal::{Act, Origin};
use crate::records::InstallPhase;
use crate::schema::{self, Corrupt};
use crate::{DiskConsent, NodeId, Revision, Timestamp};

/// The author of the audit entries of a migration.
const ACTOR: &str = "node:migration";

/// The first schema whose events have a budget of memory.
const SCHEMA_OF_BUDGETS: u16 = 6;

type Migration = fn(&mut State, Context<'_>);

/// The steps to [`schema::OLDEST`] in their order, each with the first schema that does not need it. They must change the
/// rows as `finalize` of 0.8.0 does.
const MIGRATIONS: [(u16, Migration); 9] = [
    (9, State::store_built_in_roles),
    (4, State::introduce_roles),
    (7, State::mark_restored_pools),
    (8, |state, _| state.derive_disks()),
    (9, |state, _| state.name_disks()),
    (8, |state, _| state.derive_reuses()),
    (8, State::doubt_restored_claims),
    (9, State::note_migration),
    (6, State::hold_older_jobs),
];

impl State {
    /// Whether the cluster has a schema whose rules this version lacks, so that it cannot apply entries.
    pub fn needs_migration(&self) -> bool {
        self.cluster.is_some() && self.schema() < schema::OLDEST
    }

    /// Takes the rows to [`schema::OLDEST`], if they are older. The caller stores [`State::take_rows`].
    ///
    /// This is no log entry. It has the time and the revision of the last write, so that later entries keep theirs. That
    /// revision has its events already, so it adds none.
    pub fn migrate(&mut self) {
        if !self.needs_migration() {
            return;
        }
        let (from, actor) = (self.schema(), Actor(ACTOR.to_owned()));
        let context = Context {
            request: RequestId(Uuid::nil()),
            revision: self.meta.revision,
            at: self.meta.time,
            actor: &actor,
            origin: None,
            tenant_network: false,
            consent: DiskConsent::NONE,
        };
        self.write_migrated_meta(from);
        self.undo.clear();
        self.changes.clear();
        for (_, migration) in MIGRATIONS.iter().filter(|(since, _)| from < *since) {
            migration(self, context);
        }
        self.follow_permissions(context);
        self.follow_releases(context);
        self.audit(context, &Command::RaiseSchema { to: schema::OLDEST });
        self.undo.clear();
        self.changes.clear();
    }

    /// Makes a migrated state that of a new cluster with one member, which the others join again. They have stopped at other
    /// revisions, so their own migrations would give other rows.
    ///
    /// This is no log entry, and no restore: nothing has happened since these rows were written. So API tokens stay valid,
    /// and the cluster is not paused.
    pub fn refound_migrated(
        &mut self,
        revision: Revision,
        at: Timestamp,
        origin: Origin,
        refounding: Refounding,
    ) -> Result<NodeId, Rejection> {
        let identity = self.refounded_identity(&refounding)?;
        self.begin_entry(revision, at);
        let actor = Actor(ACTOR.to_owned());
        let context = Context {
            request: RequestId(Uuid::nil()),
            revision,
            at: self.meta.time,
            actor: &actor,
            origin: Some(&origin),
            tenant_network: false,
            consent: DiskConsent::NONE,
        };
        self.undo.clear();
        self.changes.clear();
        self.disband(context, identity.clone())?;
        // Nobody was expelled, so the next CA of a rotation is as safe as it was.
        self.put(RowKey::Cluster, Some(StateRow::Cluster(identity)));
        // The tokens of machines end with the old cluster. An installer that cannot report must not be started again.
        self.suspend_installs(|install| install.phase == InstallPhase::Open);
        let id = self.enter_member(context, &refounding.member);
        let act = Act {
            detail: format!(
                "go on from node `{}` after a migration",
                refounding.member.name
            ),
            ..context.act("ordered", "cluster", "")
        };
        self.append_act(context, act);
        // This command has no entry of its own, so only the members are recorded.
        self.audit(context, &Command::RaiseSchema { to: self.schema() });
        let changes = std::mem::take(&mut self.changes);
        self.record(&changes);
        self.undo.clear();
        Ok(id)
    }

    /// Switches the schema, and forgets what every entry forgets.
    fn write_migrated_meta(&mut self, from: u16) {
        let forgotten = match from < SCHEMA_OF_BUDGETS {
            true => self.trim_history_while(|_| false),
            false => self.trim_history(),
        };
        let retries_forgotten = self.forget(self.meta.time);
        let meta = Meta {
            schema: schema::OLDEST,
            raisable_since: None,
            forgotten: forgotten.unwrap_or(self.meta.forgotten),
            retries_forgotten: retries_forgotten.unwrap_or(self.meta.retries_forgotten),
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
    }

    /// The audit entry follows from this change.
    fn note_migration(&mut self, context: Context<'_>) {
        self.changed(
            context,
            ChangeAction::Updated,
            Subject::Schema(schema::OLDEST),
        );
    }

    /// Rewrites the rows that schema 10 reads differently. The cluster still has schema 9.
    pub(super) fn migrate_to_10(&mut self, context: Context<'_>) -> Result<(), Rejection> {
        self.rewrite_former_selectors()?;
        self.name_added_steps(context);
        Ok(())
    }

    /// Adds what only schema 10 can store. The cluster has just got that schema.
    pub(super) fn complete_schema_10(&mut self, context: Context<'_>) {
        // Asked before the machines are written.
        let unknown = self.machines_with_unknown_install_disks();
        // First, because the other steps ask what machines boot.
        self.move_temporary_bootenvs(context);
        self.keep_present_passphrases();
        self.note_present_unlocks();
        self.introduce_grants(context, &unknown);
    }

    /// The schema by whose rules an entry was decided, if this version lacks them.
    pub(super) fn outdated_schema(&self, entry: &CommandEntry) -> Option<u16> {
        if self.cluster.is_some() {
            return self.needs_migration().then(|| self.schema());
        }
        let founded = entry
            .proposals
            .iter()
            .find_map(|proposal| match &proposal.command {
                Command::Found(founding) => Some(founding.member.max_schema),
                _ => None,
            });
        founded.filter(|found| *found < schema::OLDEST)
    }

    /// Stops the node, because the present rules could give it another state than the nodes that have applied this entry.
    pub(super) fn refuse_outdated(
        &mut self,
        revision: Revision,
        entry: &CommandEntry,
        found: u16,
    ) -> Vec<(ProposalOutcome, Vec<Arc<StateChange>>)> {
        let problem = Corrupt::Older { found };
        let rejection = Rejection::Conflict(problem.to_string());
        self.stop(problem);
        let refuse = |position| {
            let outcome = ProposalOutcome {
                revision: Revision(revision.0.saturating_add(position)),
                result: Err(rejection.clone()),
            };
            (outcome, Vec::new())
        };
        (0..entry.proposals.len() as u64).map(refuse).collect()
    }
}
