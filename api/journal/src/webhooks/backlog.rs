//! What a receiver has not been sent yet, from several streams in the order in which it happened.

use std::ops::RangeInclusive;

use muster_raft::Cluster;
use muster_storage::journal::Stream;
use muster_types::Problem;
use serde_json::{Value, json};

use crate::{FoundEntry, JournalReader};

/// The next thing to send.
pub enum Item {
    Entry(Box<FoundEntry>),
    Gap(Gap),
}

/// Entries that the journal no longer has.
pub struct Gap {
    stream: Stream,
    first: u64,
    last: u64,
}

impl Gap {
    /// What the receiver is told.
    pub fn shown(&self, detail: &str) -> Value {
        let (stream, first, last) = (self.stream.word(), self.first, self.last);
        json!({"id": format!("gap-{stream}-{first}-{last}"), "stream": stream, "first": first, "last": last, "detail": detail})
    }
}

impl Item {
    /// The gap that it would leave.
    pub fn as_gap(&self) -> Gap {
        let (stream, last) = self.end();
        let first = match self {
            Self::Entry(_) => last,
            Self::Gap(gap) => gap.first,
        };
        Gap {
            stream,
            first,
            last,
        }
    }

    /// Its stream, and the last number that it stands for.
    pub fn end(&self) -> (Stream, u64) {
        match self {
            Self::Entry(found) => (found.stream, found.entry.number),
            Self::Gap(gap) => (gap.stream, gap.last),
        }
    }
}

/// What is left of one stream.
struct StreamBacklog {
    stream: Stream,
    next: u64,
    last: u64,
    reader: JournalReader,
    ahead: Option<FoundEntry>,
}

/// Ranges of entries. They end at one revision, so that nothing older can turn up in one of them later.
#[derive(Default)]
pub struct Backlog(Vec<StreamBacklog>);

impl Backlog {
    pub fn add(&mut self, cluster: &Cluster, stream: Stream, numbers: RangeInclusive<u64>) {
        let (next, last) = numbers.into_inner();
        self.0.push(StreamBacklog {
            stream,
            next,
            last,
            reader: JournalReader::forward(cluster, stream, next),
            ahead: None,
        });
    }

    pub async fn next(&mut self) -> Result<Option<Item>, Problem> {
        self.0.retain(|part| part.next <= part.last);
        for part in self.0.iter_mut().filter(|part| part.ahead.is_none()) {
            part.ahead = part.reader.next().await?;
            let kept = part
                .ahead
                .as_ref()
                .map_or(part.last.saturating_add(1), |found| found.entry.number);
            if kept > part.next {
                let first = std::mem::replace(&mut part.next, kept);
                return Ok(Some(Item::Gap(Gap {
                    stream: part.stream,
                    first,
                    last: kept - 1,
                })));
            }
        }
        let oldest = self.0.iter_mut().min_by_key(|part| {
            let revision = part.ahead.as_ref().map(|found| found.entry.revision);
            (revision, part.stream)
        });
        Ok(oldest.and_then(|part| {
            part.next = part.next.saturating_add(1);
            Some(Item::Entry(Box::new(part.ahead.take()?)))
        }))
    }
}
