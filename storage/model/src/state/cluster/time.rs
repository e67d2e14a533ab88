//! Corrects the cluster's time. What was promised for a span of real time keeps the time that it has left (ADR 8).

use std::sync::Arc;

use crate::command::Effect;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, Meta, State};
use crate::{Lease, StoredRecord, Timestamp};

/// For so long after the time is set back, released addresses are not freed early. What members have said about them
/// may be in the old time.
const NO_RECLAIM_SECS: u64 = 60;

impl State {
    /// By how many milliseconds the time was set back in all. Nodes count on without that, and subtract it.
    pub fn time_set_back(&self) -> u64 {
        self.meta.set_back.unwrap_or_default()
    }

    /// Sets the time of the state forward. All leases, held addresses, claims, turns and steps end later by the same amount.
    pub(in crate::state) fn correct_time(&mut self, context: Context<'_>, to: Timestamp) -> Effect {
        let Some(by) = to.0.checked_sub(context.at.0).filter(|by| *by > 0) else {
            return Effect::Done;
        };
        let later = |at: &mut Timestamp| at.0 = at.0.saturating_add(by);
        let mut meta = self.meta_at(to);
        if meta.no_reclaim_until > context.at {
            later(&mut meta.no_reclaim_until);
        }
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.shift_expiries(later);
        let held = self.leases.values().filter(|record| !record.object.free);
        for record in held.cloned().collect::<Vec<_>>() {
            let mut record = Arc::unwrap_or_clone(record);
            ends(&mut record.object).into_iter().for_each(later);
            self.put_row(StateRow::Lease(Arc::new(record)));
        }
        for mut power in Vec::from_iter(self.powers().filter(|it| it.turn.is_some()).cloned()) {
            power.turn.iter_mut().for_each(|it| later(&mut it.at));
            self.put_row(StateRow::Power(Arc::new(power)));
        }
        let waiting = self
            .jobs
            .deadlines
            .iter()
            .filter_map(|(_, machine)| self.open_run(*machine));
        for mut run in Vec::from_iter(waiting.cloned()) {
            run.deadline.iter_mut().for_each(later);
            self.put_row(StateRow::Run(Arc::new(run)));
        }
        Effect::Done
    }

    /// Sets the time of the state back, and with it every time that a rule compares with the present. The journal, the
    /// events and the dates of objects stay as they were written.
    pub(in crate::state) fn set_time_back(
        &mut self,
        context: Context<'_>,
        to: Timestamp,
    ) -> Effect {
        let Some(by) = context.at.0.checked_sub(to.0).filter(|by| *by > 0) else {
            return Effect::Done;
        };
        let earlier = |at: &mut Timestamp| at.0 = at.0.saturating_sub(by);
        let mut meta = Meta {
            time: to,
            set_back: Some(self.time_set_back().saturating_add(by)),
            ..self.meta.clone()
        };
        let since = meta.raisable_since.iter_mut().chain(&mut meta.jumped_at);
        since.chain([&mut meta.no_reclaim_until]).for_each(earlier);
        meta.no_reclaim_until = meta.no_reclaim_until.max(to.plus_secs(NO_RECLAIM_SECS));
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.shift_expiries(earlier);
        let rows: Vec<StateRow> = (self.leases.values().cloned().map(StateRow::Lease))
            .chain(self.tokens.values().cloned().map(StateRow::Token))
            .chain(self.join_tokens.values().cloned().map(StateRow::JoinToken))
            .chain(self.identifiers.values().cloned().map(StateRow::Identifier))
            .chain(self.installs.values().cloned().map(StateRow::Install))
            .chain(self.timelines.values().cloned().map(StateRow::Timeline))
            .chain(
                self.provider_keys
                    .values()
                    .cloned()
                    .map(StateRow::ProviderKeys),
            )
            .chain(self.remembered.rows())
            .chain(self.power.rows.values().cloned().map(StateRow::Power))
            .chain(self.discovery.timed_rows())
            .chain(self.jobs.timed_rows())
            .collect();
        for mut row in rows {
            times(&mut row).into_iter().for_each(earlier);
            self.put_row(row);
        }
        Effect::Done
    }

    fn put_row(&mut self, row: StateRow) {
        self.put(row.key(0), Some(row));
    }
}

fn ends(lease: &mut Lease) -> [&mut Timestamp; 3] {
    [
        &mut lease.promised_until,
        &mut lease.expires_at,
        &mut lease.held_until,
    ]
}

fn times(row: &mut StateRow) -> Vec<&mut Timestamp> {
    match row {
        StateRow::Lease(record) => {
            let StoredRecord {
                created_at,
                updated_at,
                object,
                ..
            } = Arc::make_mut(record);
            let Lease {
                bound_at,
                promised_until,
                expires_at,
                held_until,
                named_at,
                came_back_at,
                ..
            } = object;
            let mut times = vec![
                created_at,
                updated_at,
                bound_at,
                promised_until,
                expires_at,
                held_until,
            ];
            times.extend(named_at.as_deref_mut());
            times.extend(came_back_at.as_deref_mut());
            times
        }
        StateRow::Token(token) => {
            let uses = token.created_at.iter_mut().chain(&mut token.last_used_at);
            uses.chain([&mut token.expires_at]).collect()
        }
        StateRow::JoinToken(token) => vec![&mut token.expires_at],
        StateRow::Identifier(identifier) => identifier.until.iter_mut().collect(),
        StateRow::Install(install) => {
            let install = Arc::make_mut(install);
            let served = install
                .served
                .iter_mut()
                .flat_map(|it| [&mut it.first_at, &mut it.at]);
            let ended = install.ended.iter_mut().map(|it| &mut it.at);
            served
                .chain(ended)
                .chain([&mut install.ordered_at])
                .collect()
        }
        StateRow::Timeline(timeline) => {
            let timeline = Arc::make_mut(timeline);
            let facts = timeline
                .facts
                .iter_mut()
                .flat_map(|it| it.until.iter_mut().chain([&mut it.at]));
            facts
                .chain(timeline.under_way.iter_mut().map(|it| &mut it.progress_at))
                .collect()
        }
        StateRow::Power(power) => {
            let power = Arc::make_mut(power);
            power
                .turn
                .iter_mut()
                .map(|it| &mut it.at)
                .chain(&mut power.seen_at)
                .collect()
        }
        StateRow::JobStatus(status) => vec![&mut status.since],
        StateRow::Run(run) => {
            let run = Arc::make_mut(run);
            run.deadline.iter_mut().chain([&mut run.since]).collect()
        }
        StateRow::Agents(agents) => {
            let agents = Arc::make_mut(agents);
            agents
                .invitation
                .iter_mut()
                .map(|(_, end)| end)
                .chain(&mut agents.booted_at)
                .collect()
        }
        StateRow::Discovered(found) => vec![&mut Arc::make_mut(found).seen_at],
        StateRow::Tally(tally) => tally.counts.iter_mut().map(|(at, _)| at).collect(),
        StateRow::ProviderKeys(keys) => vec![&mut keys.fetched_at],
        StateRow::Remembered(remembered) => vec![&mut remembered.at],
        _ => Vec::new(),
    }
}
