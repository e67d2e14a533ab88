//! The rows of the journal: how entries are added to its tail, sealed into files, and deleted with them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::journal::{Act, Body, Delivery, JournalEntry, JournalFile, Receiver, Stream, TailEntry};
use crate::state::row::{Digest, RowKey, StateRow};
use crate::state::table::{Context, Meta, State};
use crate::{Effect, Feature, Octets, Rejection, Revision, Sha256, Timestamp};

/// The most bytes in the tail of a stream. It grows so large only if no files can be written for a long time. Then users
/// can write nothing more into the audit record, and the other streams lose their oldest entries.
pub const TAIL_OCTETS_MAX: usize = 128 << 20;

/// The bytes of sealed alerts that are kept. Only webhooks read them.
const ALERT_OCTETS: u64 = 16 << 20;

/// If more time than this passes between two log entries, the clocks may be wrong, or an old backup was restored.
const JUMP_SECS: u64 = 30 * 86_400;

/// Without [`Feature::AgeSinceJump`], for so long after such a jump no file is deleted for its age, so that people can raise the limits. It is shorter than
/// a jump, or an idle cluster would wait for ever.
const RESPITE_SECS: u64 = 7 * 86_400;

/// The tables of the journal.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct Journal {
    /// Each entry with the digest of its row.
    tail: BTreeMap<(Stream, u64), (Arc<TailEntry>, Digest)>,
    tail_octets: BTreeMap<Stream, usize>,
    files: BTreeMap<(Stream, u64), JournalFile>,
    deliveries: BTreeMap<Receiver, Delivery>,
    pub former_secrets: BTreeMap<String, Revision>,
}

impl Journal {
    pub fn rows(&self) -> impl Iterator<Item = StateRow> + '_ {
        let entries = self.tail.values().map(|(entry, _)| entry);
        let tail = entries.cloned().map(StateRow::Tail);
        let former = self.former_secrets.iter();
        tail.chain(self.files.values().cloned().map(StateRow::JournalFile))
            .chain(self.deliveries.values().cloned().map(StateRow::Delivery))
            .chain(former.map(|(name, end)| StateRow::FormerSecret(name.clone(), *end)))
    }

    /// The digest of the row of an entry in the tail.
    pub fn row_digest(&self, stream: Stream, number: u64) -> Option<Digest> {
        let (_, of_row) = self.tail.get(&(stream, number))?;
        Some(*of_row)
    }

    /// Writes or deletes one of its rows. `of_row` is the digest of the new row. Returns the old row.
    pub fn index(
        &mut self,
        key: &RowKey,
        row: Option<StateRow>,
        of_row: Digest,
    ) -> Option<StateRow> {
        match (key, row) {
            (RowKey::Tail(stream, number), row) => {
                let octets = self.tail_octets.entry(*stream).or_default();
                let (old, _) = match row {
                    Some(StateRow::Tail(entry)) => {
                        *octets = octets.saturating_add(entry.stored.0.len());
                        self.tail.insert((*stream, *number), (entry, of_row))
                    }
                    _ => self.tail.remove(&(*stream, *number)),
                }?;
                *octets = octets.saturating_sub(old.stored.0.len());
                Some(StateRow::Tail(old))
            }
            (RowKey::JournalFile(stream, first), Some(StateRow::JournalFile(file))) => self
                .files
                .insert((*stream, *first), file)
                .map(StateRow::JournalFile),
            (RowKey::JournalFile(stream, first), _) => self
                .files
                .remove(&(*stream, *first))
                .map(StateRow::JournalFile),
            (RowKey::Delivery(receiver), Some(StateRow::Delivery(it))) => self
                .deliveries
                .insert(receiver.clone(), it)
                .map(StateRow::Delivery),
            (RowKey::Delivery(receiver), _) => {
                self.deliveries.remove(receiver).map(StateRow::Delivery)
            }
            (RowKey::FormerSecret(name), row) => {
                let old = match row {
                    Some(StateRow::FormerSecret(name, end)) => {
                        self.former_secrets.insert(name, end)
                    }
                    _ => self.former_secrets.remove(name),
                }?;
                Some(StateRow::FormerSecret(name.clone(), old))
            }
            _ => None,
        }
    }
}

impl State {
    /// The entries in the tail of a stream, from the number `from` on.
    pub fn tail(
        &self,
        stream: Stream,
        from: u64,
    ) -> impl DoubleEndedIterator<Item = &Arc<TailEntry>> {
        self.journal
            .tail
            .range((stream, from)..=(stream, u64::MAX))
            .map(|(_, (entry, _))| entry)
    }

    /// The bytes in the tail of a stream.
    pub fn tail_octets(&self, stream: Stream) -> usize {
        self.journal
            .tail_octets
            .get(&stream)
            .copied()
            .unwrap_or_default()
    }

    /// The sealed files of a stream, oldest first.
    pub fn journal_files(&self, stream: Stream) -> impl DoubleEndedIterator<Item = &JournalFile> {
        self.journal
            .files
            .range((stream, 0)..=(stream, u64::MAX))
            .map(|(_, file)| file)
    }

    /// The sealed files of all streams.
    pub fn all_journal_files(&self) -> impl Iterator<Item = &JournalFile> {
        self.journal.files.values()
    }

    /// The number and the digest of the newest entry of a stream. Zeros if it has none.
    pub fn journal_head(&self, stream: Stream) -> (u64, Sha256) {
        let in_tail = self
            .tail(stream, 0)
            .next_back()
            .map(|it| (it.number, Sha256::of(&it.stored.0)));
        let in_file = || {
            self.journal_files(stream)
                .next_back()
                .map(|it| (it.last, it.chain))
        };
        in_tail.or_else(in_file).unwrap_or_default()
    }

    /// How far a receiver has come.
    pub fn delivery(&self, receiver: &Receiver) -> Option<&Delivery> {
        self.journal.deliveries.get(receiver)
    }

    /// The receivers to which the journal is sent now. A paused cluster may be the test of a backup, so its entries wait.
    pub fn active_receivers(&self) -> Vec<Receiver> {
        match self.is_paused() {
            true => Vec::new(),
            false => self.journal.deliveries.keys().cloned().collect(),
        }
    }

    /// The meta row at a later time.
    pub(in crate::state) fn meta_at(&self, time: Timestamp) -> Meta {
        // Before the founding there is no time from which it could jump.
        let jumps = self.cluster.is_some() && time.secs_since(self.meta.time) > JUMP_SECS;
        Meta {
            time,
            jumped_at: jumps.then_some(time).or(self.meta.jumped_at),
            ..self.meta.clone()
        }
    }

    /// Until when no file is deleted for its age, if the time has jumped lately.
    pub fn journal_respite(&self, now: Timestamp) -> Option<Timestamp> {
        let end = self.meta.jumped_at?.plus_secs(RESPITE_SECS);
        (now < end && !self.supports(Feature::AgeSinceJump)).then_some(end)
    }

    /// The files that the settings no longer keep at this time. The file with the newest entry stays, because the next
    /// entry needs its digest.
    pub fn outdated_journal_files(&self, now: Timestamp) -> Vec<JournalFile> {
        let limits = &self.settings().journal;
        let counts_age = self.journal_respite(now).is_none();
        // Nobody knows how much time has really passed in a jump, so the files from before it begin to age anew.
        let jumped_at = self
            .meta
            .jumped_at
            .filter(|_| self.supports(Feature::AgeSinceJump));
        let age = |file: &JournalFile| {
            now.secs_since(jumped_at.map_or(file.last_at, |at| at.max(file.last_at)))
        };
        let mut outdated = Vec::new();
        for stream in Stream::ALL {
            let (days, entries, octets) = match stream {
                Stream::Audit | Stream::Refusals | Stream::Machines => {
                    (limits.audit_days, limits.audit_entries, limits.audit_bytes)
                }
                Stream::Alerts => (limits.audit_days, u64::MAX, ALERT_OCTETS),
                Stream::Leases => (limits.lease_days, u64::MAX, limits.lease_bytes),
            };
            let (newest, _) = self.journal_head(stream);
            let mut kept = self
                .journal_files(stream)
                .map(|it| it.size)
                .fold(0, u64::saturating_add);
            let old = self.journal_files(stream).take_while(|file| {
                let is_beyond = kept > octets
                    || newest.saturating_sub(file.last) >= entries
                    || counts_age && age(file) > u64::from(days) * 86_400;
                kept = kept.saturating_sub(file.size);
                is_beyond && file.last < newest
            });
            outdated.extend(old.cloned());
        }
        outdated
    }

    pub(in crate::state) fn append_entry(
        &mut self,
        context: Context<'_>,
        stream: Stream,
        body: Body,
    ) {
        let (before, previous) = self.journal_head(stream);
        let (number, at) = (before.saturating_add(1), self.time());
        let entry = JournalEntry {
            number,
            previous: Octets(previous.0.to_vec()),
            at,
            revision: context.revision,
            body,
        };
        let mut stored = match entry.encode() {
            Ok(stored) => stored,
            Err(problem) => return self.stop(problem),
        };
        stored.shrink_to_fit();
        let entry = TailEntry {
            stream,
            number,
            at,
            stored: Octets(stored),
        };
        self.put(
            RowKey::Tail(stream, number),
            Some(StateRow::Tail(Arc::new(entry))),
        );
        while stream != Stream::Audit && self.tail_octets(stream) > TAIL_OCTETS_MAX {
            let Some(oldest) = self.tail(stream, 0).next().map(|it| it.number) else {
                break;
            };
            self.put(RowKey::Tail(stream, oldest), None);
        }
    }

    pub(in crate::state) fn seal_journal(
        &mut self,
        file: &JournalFile,
    ) -> Result<Effect, Rejection> {
        let first = self
            .tail(file.stream, 0)
            .next()
            .map(|it| (it.number, it.at));
        let last = self
            .journal
            .tail
            .get(&(file.stream, file.last))
            .map(|(entry, _)| (Sha256::of(&entry.stored.0), entry.at));
        if first != Some((file.first, file.first_at)) || last != Some((file.chain, file.last_at)) {
            return Err(Rejection::Conflict(
                "the file does not have the oldest entries of the tail".into(),
            ));
        }
        for number in file.first..=file.last {
            self.put(RowKey::Tail(file.stream, number), None);
        }
        self.put(
            RowKey::JournalFile(file.stream, file.first),
            Some(StateRow::JournalFile(file.clone())),
        );
        Ok(Effect::Done)
    }

    pub(in crate::state) fn trim_journal(&mut self, context: Context<'_>) -> Effect {
        let mut trimmed = None;
        for file in self.outdated_journal_files(context.at) {
            self.put(RowKey::JournalFile(file.stream, file.first), None);
            trimmed = (file.stream == Stream::Audit)
                .then_some(file.last)
                .or(trimmed);
        }
        if let Some(last) = trimmed {
            let detail = format!("entries up to {last} are no longer kept");
            self.append_act(
                context,
                Act {
                    detail,
                    ..context.act("trimmed", "audit", "")
                },
            );
        }
        Effect::Done
    }

    /// A receiver never goes back, also if a former leader reports late.
    pub(in crate::state) fn delivered(&mut self, delivery: &Delivery) -> Effect {
        if let Some(mut known) = self.delivery(&delivery.receiver).cloned() {
            // A receiver from before schema 6 lacks a stream.
            for stream in Stream::ALL {
                let reported = delivery.through.get(&stream).copied().unwrap_or_default();
                let number = known.through.entry(stream).or_default();
                *number = reported.max(*number);
            }
            known.problem.clone_from(&delivery.problem);
            self.put(
                RowKey::Delivery(known.receiver.clone()),
                Some(StateRow::Delivery(known)),
            );
        }
        Effect::Done
    }

    /// Lets a new receiver begin with the next entry, and forgets one that no longer exists.
    pub(in crate::state) fn settle_receiver(&mut self, receiver: Receiver, exists: bool) {
        if exists != self.delivery(&receiver).is_some() {
            let through = Stream::ALL
                .into_iter()
                .map(|stream| (stream, self.journal_head(stream).0))
                .collect();
            let delivery = Delivery {
                receiver: receiver.clone(),
                through,
                problem: None,
            };
            self.put(
                RowKey::Delivery(receiver),
                exists.then_some(StateRow::Delivery(delivery)),
            );
        }
    }
}
