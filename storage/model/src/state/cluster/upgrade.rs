//! The schema of the cluster, and when it can switch to a newer one.
//!
//! Every member reports which schemas its version supports. The cluster switches to a newer schema by a log entry, and
//! only if all members support it. It can never go back.

use crate::command::{Command, Effect, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::schema::{self, Corrupt};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, Meta, State};
use crate::{Member, Timestamp};

impl State {
    /// The present schema of the cluster.
    pub fn schema(&self) -> u16 {
        self.meta.schema.max(1)
    }

    /// The newest schema that all members support, learners included.
    pub fn common_schema(&self) -> u16 {
        let supported = self.members().map(|member| member.max_schema);
        supported.min().unwrap_or(self.schema())
    }

    /// Since when all members have supported a newer schema than the present one.
    pub fn raisable_since(&self) -> Option<Timestamp> {
        self.meta.raisable_since
    }

    /// When the cluster will switch to a newer schema by itself. This is some time after all members support it, as the
    /// settings say. None if a member does not support it, or if the settings leave the decision to people.
    pub fn raise_due(&self) -> Option<Timestamp> {
        let after = u64::from(self.settings().finalize_after_secs);
        let since = self.meta.raisable_since.filter(|_| after != 0)?;
        Some(Timestamp(
            since.0.saturating_add(after.saturating_mul(1000)),
        ))
    }

    /// Checks that the present schema has this command and all fields in it.
    pub fn check_needs(&self, command: &Command) -> Result<(), Rejection> {
        let schema = self.schema();
        // A command that this version can read never needs a newer schema than this version knows.
        if schema >= schema::CURRENT {
            return Ok(());
        }
        let needed = schema::needs(command);
        if needed <= schema {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "this needs schema {needed}, but the cluster has schema {schema}; upgrade all nodes, \
             then run `muster cluster finalize`"
        )))
    }

    pub(in crate::state) fn raise_schema(
        &mut self,
        context: Context<'_>,
        to: u16,
    ) -> Result<Effect, Rejection> {
        if to <= self.schema() {
            return Ok(Effect::Done);
        }
        let without: Vec<&str> = self
            .members()
            .filter(|member| member.max_schema < to)
            .map(|member| member.name.as_str())
            .collect();
        if !without.is_empty() {
            return Err(Rejection::Conflict(format!(
                "these nodes do not support schema {to} yet: {}; upgrade them first",
                without.join(", ")
            )));
        }
        if to > schema::CURRENT {
            // This node reported that it supports the schema, but an older version was installed on it since then.
            self.stop(Corrupt::Newer {
                what: "state",
                found: to,
            });
        }
        self.migrate_to_10(context)?;
        let meta = Meta {
            schema: to,
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.complete_schema_10(context);
        self.note_raisable(context.at);
        self.changed(context, ChangeAction::Updated, Subject::Schema(to));
        Ok(Effect::Done)
    }

    /// Checks that a node supports the present schema, so that it can be a member.
    pub(in crate::state) fn check_member_schema(&self, member: &Member) -> Result<(), Rejection> {
        let schema = self.schema();
        if member.max_schema < schema {
            return Err(Rejection::Conflict(format!(
                "muster {} on node `{}` supports schemas only up to {}, but this cluster has schema \
                 {schema}; install a newer version on that node",
                member.version, member.name, member.max_schema
            )));
        }
        if member.min_schema > schema {
            return Err(Rejection::Conflict(format!(
                "muster {} on node `{}` supports only schema {} and newer, but this cluster has schema \
                 {schema}; install a version in between on that node, then run `muster cluster finalize`",
                member.version, member.name, member.min_schema
            )));
        }
        Ok(())
    }

    /// Notes whether the cluster can switch to a newer schema. This is called when a member has changed.
    pub(in crate::state) fn note_raisable(&mut self, at: Timestamp) {
        let raisable = self.common_schema() > self.schema();
        let since = self.meta.raisable_since;
        let now = raisable.then(|| since.unwrap_or(at));
        if now != since {
            let meta = Meta {
                raisable_since: now,
                ..self.meta.clone()
            };
            self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        }
    }
}
