//! Reads one stream in either direction, from its tail and its files. A reader holds one file at a time, and finds its
//! place by number, so sealing and trimming can go on meanwhile.

use std::collections::VecDeque;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use muster_raft::Cluster;
use muster_storage::journal::{Act, Body, JournalEntry, JournalFile, Stream, TailEntry};
use muster_storage::model::Sha256;
use muster_storage::{State, Timestamp, journal_file};
use muster_types::{Code, Problem};
use regex::bytes::Regex;

use super::files::{self, in_turn};
use super::index::{IndexTerm, KeyIndex};

/// How many entries are taken from the tail, or decoded, at a time.
const STEP: usize = 256;

/// How many indexed files are unpacked side by side.
const FILES_AT_ONCE: usize = 16;

/// Only so many bytes of a text are searched for. They leave few entries, and keep the search small.
const MENTION_MAX: usize = 64;

/// An entry that was read.
#[derive(Clone, Debug)]
pub struct FoundEntry {
    /// Its stream.
    pub stream: Stream,
    /// The entry.
    pub entry: JournalEntry,
    /// The digest of its stored form.
    pub digest: Sha256,
}

impl FoundEntry {
    /// Its name, as in `audit-17`.
    pub fn id(&self) -> String {
        format!("{}-{}", self.stream.word(), self.entry.number)
    }

    /// Its act. None in the stream of leases.
    pub fn act(&self) -> Option<&Act> {
        match &self.entry.body {
            Body::Act(act) => Some(act),
            Body::LeasePeriod(_) => None,
        }
    }
}

/// A place in a stream. Entries that were trimmed or are lost are skipped, so numbers can jump.
pub struct JournalReader {
    cluster: Cluster,
    stream: Stream,
    is_forward: bool,
    /// The numbers that were not loaded yet.
    numbers: RangeInclusive<u64>,
    times: RangeInclusive<Timestamp>,
    mentions: Arc<Vec<Regex>>,
    /// With the hash of the term that the wanted entries have.
    index: Option<(KeyIndex, u32)>,
    loaded: VecDeque<Bytes>,
    decoded: VecDeque<FoundEntry>,
    lost: Vec<String>,
}

/// Where the next entries are.
enum EntrySource {
    /// In the tail. They are in the order of reading.
    Tail(Vec<Arc<TailEntry>>),
    Files(Vec<JournalFile>),
}

impl JournalReader {
    /// Reads the entry with this number and all newer ones. At the end it can be asked again later.
    pub fn forward(cluster: &Cluster, stream: Stream, from: u64) -> Self {
        Self {
            cluster: cluster.clone(),
            stream,
            is_forward: true,
            numbers: from..=u64::MAX,
            times: Timestamp(0)..=Timestamp(u64::MAX),
            mentions: Arc::default(),
            index: None,
            loaded: VecDeque::new(),
            decoded: VecDeque::new(),
            lost: Vec::new(),
        }
    }

    /// Reads the entry with this number and all older ones.
    pub fn backward(cluster: &Cluster, stream: Stream, from: u64) -> Self {
        Self {
            is_forward: false,
            numbers: 0..=from,
            ..Self::forward(cluster, stream, 0)
        }
    }

    /// Only entries that were written in this time, both ends included. Other files are not opened.
    #[must_use]
    pub fn between(self, since: Timestamp, until: Timestamp) -> Self {
        Self {
            times: since..=until,
            ..self
        }
    }

    /// Saves the decoding of entries whose stored form lacks these bytes. The caller still has to check the others.
    #[must_use]
    pub fn mentioning(mut self, bytes: &[u8]) -> Self {
        let escaped: Vec<String> = bytes
            .iter()
            .take(MENTION_MAX)
            .map(|it| format!("\\x{it:02x}"))
            .collect();
        Arc::make_mut(&mut self.mentions)
            .extend(Regex::new(&format!("(?-u:{})", escaped.concat())));
        self
    }

    /// Skips the entries that are known to lack this term. The caller still has to check the others.
    #[must_use]
    pub fn about(self, index: &KeyIndex, term: IndexTerm<'_>) -> Self {
        Self {
            index: Some((index.clone(), term.hashed())),
            ..self
        }
    }

    /// Which entries of a file may be wanted. None if any may be.
    fn positions(&self, file: &JournalFile) -> Option<Vec<usize>> {
        let (index, term) = self.index.as_ref()?;
        index.positions(file, *term)
    }

    /// A sentence for each file that was skipped because no member has it.
    pub fn lost(&self) -> &[String] {
        &self.lost
    }

    /// The next entry. Nothing is skipped if the call is cancelled or fails.
    pub async fn next(&mut self) -> Result<Option<FoundEntry>, Problem> {
        while self.decoded.is_empty() {
            if self.loaded.is_empty() {
                match self.cluster.read(|state| self.source(state)) {
                    Some(EntrySource::Tail(entries)) => self.load_tail(&entries),
                    Some(EntrySource::Files(files)) => self.load_files(&files).await?,
                    None => return Ok(None),
                }
            }
            self.decode().await?;
        }
        Ok(self.decoded.pop_front())
    }

    fn source(&self, state: &State) -> Option<EntrySource> {
        let (from, to) = (*self.numbers.start(), *self.numbers.end());
        // A file may have entries from before and after the time was set back.
        let slack = state.time_set_back();
        let since = Timestamp(self.times.start().0.saturating_sub(slack));
        let until = Timestamp(self.times.end().0.saturating_add(slack));
        let files = state.journal_files(self.stream);
        let files = files.filter(|it| {
            it.last >= from
                && it.first <= to
                && it.last_at >= since
                && it.first_at <= until
                && self
                    .positions(it)
                    .is_none_or(|positions| !positions.is_empty())
        });
        let tail = |start: u64| -> Vec<Arc<TailEntry>> {
            let entries = state.tail(self.stream, start).take(STEP);
            entries.take_while(|it| it.number <= to).cloned().collect()
        };
        let unless_empty =
            |entries: Vec<_>| (!entries.is_empty()).then_some(EntrySource::Tail(entries));
        if self.is_forward {
            return self.next_files(files).or_else(|| unless_empty(tail(from)));
        }
        let newest = state
            .tail(self.stream, 0)
            .next_back()
            .map_or(0, |it| it.number);
        let mut entries = tail(newest.min(to).saturating_sub(STEP as u64 - 1));
        entries.reverse();
        unless_empty(entries).or_else(|| self.next_files(files.rev()))
    }

    /// The first file, and those after it of which only a few entries are wanted.
    fn next_files<'a>(
        &self,
        mut files: impl Iterator<Item = &'a JournalFile>,
    ) -> Option<EntrySource> {
        let first = files.next()?;
        let has_few = |file: &&JournalFile| {
            self.positions(file)
                .is_some_and(|positions| positions.len() <= STEP / FILES_AT_ONCE)
        };
        let all = [first].into_iter().chain(files.take_while(has_few));
        Some(EntrySource::Files(
            all.take(FILES_AT_ONCE).cloned().collect(),
        ))
    }

    fn load_tail(&mut self, entries: &[Arc<TailEntry>]) {
        for entry in entries {
            if self.times.contains(&entry.at) {
                self.loaded
                    .push_back(Bytes::copy_from_slice(&entry.stored.0));
            }
            self.pass(entry.number, entry.number);
        }
    }

    async fn load_files(&mut self, files: &[JournalFile]) -> Result<(), Problem> {
        let read = join_all(files.iter().map(|file| self.wanted_entries(file))).await;
        for (file, entries) in files.iter().zip(read) {
            // The caller may stop before it needs a file that is missing.
            if !self.loaded.is_empty() && !matches!(entries, Ok(Some(_))) {
                break;
            }
            match entries? {
                Some(entries) if self.is_forward => self.loaded.extend(entries),
                Some(entries) => self.loaded.extend(entries.into_iter().rev()),
                None if files::is_kept(&self.cluster, file) => {
                    self.lost.push(format!(
                        "no node has the file with {}",
                        journal_file::describe(file)
                    ));
                }
                None => {}
            }
            self.pass(file.first, file.last);
        }
        Ok(())
    }

    /// None if no member has the file.
    async fn wanted_entries(&self, file: &JournalFile) -> Result<Option<Vec<Bytes>>, Problem> {
        let Some(packed) = files::anywhere(&self.cluster, file).await? else {
            return Ok(None);
        };
        let positions = self.positions(file);
        let count = positions
            .as_ref()
            .and_then(|all| all.last())
            .map_or(usize::MAX, |last| last + 1);
        let entries = in_turn(move || journal_file::unpack_first(&packed, count))
            .await?
            .map_err(damaged)?;
        let positions = positions.unwrap_or_else(|| (0..entries.len()).collect());
        let wanted = positions
            .into_iter()
            .filter(|position| self.numbers.contains(&(file.first + *position as u64)));
        Ok(Some(
            wanted
                .filter_map(|position| entries.get(position).cloned())
                .collect(),
        ))
    }

    /// Moves beyond these numbers.
    fn pass(&mut self, first: u64, last: u64) {
        self.numbers = match self.is_forward {
            true => last.saturating_add(1)..=u64::MAX,
            false => 0..=first.saturating_sub(1),
        };
    }

    async fn decode(&mut self) -> Result<(), Problem> {
        let loaded: Vec<Bytes> = self.loaded.iter().cloned().collect();
        let (stream, mentions) = (self.stream, Arc::clone(&self.mentions));
        let decode = move || {
            let mut rest = loaded.into_iter();
            let wanted = rest
                .by_ref()
                .filter(|stored| mentions.iter().all(|it| it.is_match(stored)));
            let decoded: Result<VecDeque<FoundEntry>, _> = wanted
                .take(STEP)
                .map(|stored| {
                    JournalEntry::decode(&stored).map(|entry| FoundEntry {
                        stream,
                        entry,
                        digest: Sha256::of(&stored),
                    })
                })
                .collect();
            decoded.map(|decoded| (decoded, rest.collect::<VecDeque<Bytes>>()))
        };
        (self.decoded, self.loaded) = in_turn(decode).await?.map_err(damaged)?;
        self.decoded
            .retain(|found| self.times.contains(&found.entry.at));
        Ok(())
    }
}

fn damaged(error: impl Display) -> Problem {
    Problem::new(
        Code::Internal,
        format!("the journal cannot be read: {error}; run `muster audit verify`"),
    )
}
