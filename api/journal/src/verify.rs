//! Checks the journal as this node has it: every file against its row, and every entry against the one before.

use std::sync::Arc;

use muster_raft::Cluster;
use muster_site::commit;
use muster_storage::Command;
use muster_storage::journal::{Body, JournalEntry, JournalFile, Stream, TailEntry};
use muster_storage::journal_file::{self, OnDisk, describe};
use muster_storage::model::{Alert, AlertKind, Sha256};
use muster_types::Problem;
use muster_types::audit::{Head, JournalStream, Verification};

use super::files::{self, in_turn};

/// How many problems of one stream are reported. More would tell nothing new.
const PROBLEMS_MAX: usize = 100;

/// Verifies these streams, and returns the report.
pub async fn verify(
    cluster: &Cluster,
    streams: &[Stream],
    noted: Option<Head>,
) -> Result<Verification, Problem> {
    let (mut reports, mut problems) = (Vec::new(), Vec::new());
    for &stream in streams {
        let (sealed, tail): (Vec<JournalFile>, Vec<Arc<TailEntry>>) = cluster.read(|state| {
            (
                state.journal_files(stream).cloned().collect(),
                state.tail(stream, 0).cloned().collect(),
            )
        });
        let first = sealed
            .first()
            .map(|it| it.first)
            .or(tail.first().map(|it| it.number));
        let mut chain = Chain::new(stream, first.unwrap_or(1), noted);
        let count = sealed.len();
        for file in sealed {
            let packed = checked(cluster, &file, &mut chain).await?;
            chain = in_turn(move || chain.through_file(&file, packed.as_deref())).await?;
        }
        let chain = in_turn(move || chain.through_tail(&tail)).await?;
        let head = first.map(|_| chain.last);
        reports.push(JournalStream {
            stream: stream.into(),
            first,
            last: head.map(|it| it.number),
            entries: chain.entries,
            files: count,
            head: head.map(|it| it.to_string()),
        });
        problems.extend(chain.problems);
    }
    Ok(Verification {
        whole: problems.is_empty(),
        node: cluster.node_name().to_owned(),
        head: reports.first().and_then(|it| it.head.clone()),
        streams: reports,
        problems,
    })
}

/// The bytes of a file. A bad copy on this node is reported, and replaced if a peer has a good one.
async fn checked(
    cluster: &Cluster,
    file: &JournalFile,
    chain: &mut Chain,
) -> Result<Option<Vec<u8>>, Problem> {
    let was_held = cluster.blobs().held().contains(&file.sha256);
    let (fault, is_expected) = match files::on_disk(cluster, file).await? {
        OnDisk::Whole(packed) => return Ok(Some(packed)),
        _ if !files::is_kept(cluster, file) => return Ok(None),
        OnDisk::Changed => ("was changed", false),
        // A node that has just joined or come back has not fetched everything yet.
        OnDisk::Missing => ("is missing", !was_held),
    };
    let (node, path) = (cluster.node_name(), cluster.blobs().path(&file.sha256));
    let problem = format!("the file with {} {fault} on node {node}", describe(file));
    let (packed, remedy) = match cluster.fetch_journal_file(file).await {
        Ok(Some(packed)) if is_expected => return Ok(Some(packed)),
        Ok(Some(packed)) => (
            Some(packed.clone()),
            replace(cluster, file.sha256, packed, problem.clone()).await?,
        ),
        Ok(None) => (
            None,
            format!(
                "no other node has it; restore a backup into a spare directory, and copy it from there to {}",
                path.display()
            ),
        ),
        Err(error) => (None, error.to_string()),
    };
    chain.report(format!("{problem}: {remedy}"));
    Ok(packed)
}

/// Stores a good copy, and says how that went. An alert remains, because the next check will find nothing.
async fn replace(
    cluster: &Cluster,
    sha256: Sha256,
    packed: Vec<u8>,
    problem: String,
) -> Result<String, Problem> {
    tracing::error!(%sha256, error = problem, "replacing a file of the journal with the copy of another node");
    let alert = Alert {
        node: cluster.node_id(),
        trouble: AlertKind::ArtifactDamaged { sha256, problem },
    };
    if let Err(problem) = commit::propose(cluster, Command::Alert(Box::new(alert))).await {
        tracing::warn!(error = problem.detail, "cannot raise an alert");
    }
    let cluster = cluster.clone();
    let store = move || {
        cluster
            .blobs()
            .set_aside(&sha256)
            .and_then(|_| files::store(&cluster, &packed))
    };
    Ok(match in_turn(store).await? {
        Ok(_) => "it is now replaced with the good copy of another node".to_owned(),
        Err(error) => {
            format!("another node has a good copy, but it cannot be stored here: {error}")
        }
    })
}

/// A walk through one stream.
struct Chain {
    /// The number of the oldest entry that is kept.
    first: u64,
    /// The entry that was seen last.
    last: Head,
    /// Set until the walk has come to this entry.
    noted: Option<Head>,
    /// Whether it is known why the stream begins where it does. Only the audit record notes its trimming.
    is_start_explained: bool,
    entries: u64,
    problems: Vec<String>,
}

impl Chain {
    fn new(stream: Stream, first: u64, noted: Option<Head>) -> Self {
        Self {
            first,
            last: Head {
                stream,
                number: first.saturating_sub(1),
                digest: Sha256::default(),
            },
            noted: noted.filter(|it| it.stream == stream),
            is_start_explained: first == 1 || stream != Stream::Audit,
            entries: 0,
            problems: Vec::new(),
        }
    }

    fn id(&self, number: u64) -> String {
        format!("{}-{number}", self.last.stream.word())
    }

    fn report(&mut self, problem: String) {
        if self.problems.len() < PROBLEMS_MAX {
            self.problems.push(problem);
        }
    }

    /// Without the bytes of a file, the walk goes on with what its row says.
    fn through_file(mut self, file: &JournalFile, packed: Option<&[u8]>) -> Self {
        match packed.map(journal_file::unpack) {
            Some(Ok(entries)) => {
                entries.iter().for_each(|stored| self.step(stored));
                if (self.last.number, self.last.digest) != (file.last, file.chain) {
                    self.report(format!("{} was changed or removed", self.id(file.last)));
                }
            }
            Some(Err(error)) => self.report(format!(
                "the file with {} cannot be read: {error}",
                describe(file)
            )),
            None => {}
        }
        self.reach(file.last, file.chain);
        self
    }

    fn through_tail(mut self, tail: &[Arc<TailEntry>]) -> Self {
        tail.iter().for_each(|entry| self.step(&entry.stored.0));
        if !self.is_start_explained {
            self.report(format!(
                "the entries before {} are gone, and no entry says that they were trimmed",
                self.id(self.first)
            ));
        }
        if let Some(Head { number, .. }) = self.noted {
            let why = match number {
                _ if number < self.first => "is no longer kept; give a newer head",
                _ if number > self.last.number => {
                    "does not exist: the audit log was cut off, or restored from an older backup"
                }
                _ => "cannot be compared, because it is missing",
            };
            self.report(format!("{} {why}", self.id(number)));
        }
        self
    }

    fn step(&mut self, stored: &[u8]) {
        self.entries += 1;
        let expected = self.last.number.saturating_add(1);
        let entry = match JournalEntry::decode(stored) {
            Ok(entry) => entry,
            Err(error) => {
                self.report(format!("{} is damaged: {error}", self.id(expected)));
                return self.reach(expected, Sha256::of(stored));
            }
        };
        let follows_trimmed = expected == self.first && self.first > 1;
        if entry.number != expected {
            self.report(format!(
                "{} is missing: {} stands in its place",
                self.id(expected),
                self.id(entry.number)
            ));
        } else if !follows_trimmed && entry.previous.0 != self.last.digest.0 {
            self.report(format!(
                "{} was changed: the next entry names another digest",
                self.id(self.last.number)
            ));
        }
        if let Body::Act(act) = &entry.body
            && (act.action.as_str(), act.kind.as_str()) == ("trimmed", "audit")
        {
            let trimmed = self.first.saturating_sub(1).to_string();
            self.is_start_explained |= act.detail.split(' ').any(|word| word == trimmed);
        }
        self.reach(entry.number, Sha256::of(stored));
    }

    fn reach(&mut self, number: u64, digest: Sha256) {
        self.last = Head {
            number,
            digest,
            ..self.last
        };
        if self
            .noted
            .take_if(|it| it.number == number)
            .is_some_and(|it| it.digest != digest)
        {
            self.report(format!("{} has another digest than the head that you gave: it or an earlier entry was changed", self.id(number)));
        }
    }
}
