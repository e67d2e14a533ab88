//! Whose token it was that no longer works. The state has forgotten it, but the audit record has not.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use muster_journal::JournalReader;
use muster_raft::Cluster;
use muster_storage::journal::Stream;
use muster_storage::model::{Sha256, Token};
use muster_types::Problem;
use tokio::sync::Mutex;

use crate::App;

/// How many tokens a node knows the user of: the newest in the record.
const KNOWN_MAX: usize = 50_000;

/// How long a refusal waits for the record. The next one goes on where this one has stopped.
const WAIT: Duration = Duration::from_secs(2);

/// How the details of entries about tokens begin. The id follows.
const DETAIL: &str = "token ";

/// The users of tokens by their ids. It is filled only when a token fails, and reads each entry once.
#[derive(Default)]
pub struct FormerTokens(Mutex<Index>);

#[derive(Default)]
struct Index {
    users: BTreeMap<String, String>,
    oldest_first: VecDeque<String>,
    /// The last entry that was read.
    through: u64,
}

impl Index {
    async fn catch_up(&mut self, cluster: &Cluster) -> Result<(), Problem> {
        let (head, _) = cluster.read(|state| state.journal_head(Stream::Audit));
        if self.through >= head {
            return Ok(());
        }
        let mut reader = JournalReader::forward(cluster, Stream::Audit, self.through + 1)
            .mentioning(DETAIL.as_bytes());
        while let Some(found) = reader.next().await? {
            self.through = found.entry.number;
            if let Some(act) = found.act().filter(|it| it.kind == "token")
                && let Some(id) = act
                    .detail
                    .strip_prefix(DETAIL)
                    .and_then(|it| it.split([' ', ',']).next())
            {
                self.add(id, &act.key);
            }
        }
        self.through = self.through.max(head);
        Ok(())
    }

    fn add(&mut self, id: &str, user: &str) {
        if self.users.insert(id.to_owned(), user.to_owned()).is_none() {
            self.oldest_first.push_back(id.to_owned());
        }
        if self.oldest_first.len() > KNOWN_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.users.remove(&oldest);
        }
    }
}

/// The id and the user of a token that this cluster has made. Anything else may be a password, and gets no id.
pub async fn former_token(app: &App, hash: Sha256) -> Option<(String, String)> {
    let id = Token {
        hash,
        ..Token::default()
    }
    .id();
    let stored = app
        .cluster
        .read(|state| Some(state.token_with_id(&id)?.user.clone()));
    let recorded = async {
        let mut index = app.auth.former_tokens.0.lock().await;
        if let Err(problem) = index.catch_up(&app.cluster).await {
            tracing::debug!(error = %problem, "cannot read the tokens in the audit log");
        }
        index.users.get(&id).cloned()
    };
    let user = match stored {
        Some(user) => user,
        None => tokio::time::timeout(WAIT, recorded).await.ok()??,
    };
    Some((id.clone(), user))
}
