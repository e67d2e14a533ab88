//! Bearer tokens: their form, whom they let in, and when they were last used.

use std::collections::BTreeMap;
use std::time::Duration;

use muster_site::commit;
use muster_storage::access::Permissions;
use muster_storage::journal::{Origin, Proof};
use muster_storage::model::{Sha256, Token};
use muster_storage::{Actor, Command, State, Timestamp};
use muster_types::{Code, Problem};
use parking_lot::Mutex;

use crate::App;
use crate::access::{Credential, Sender};

/// How old the stored last use of a token may be. So reading causes next to no writes.
const STORED_AGE_SECS: u64 = 3600;

/// Between two looks for uses to store.
const ROUND: Duration = Duration::from_secs(2);

/// The most uses in one write.
const BATCH_MAX: usize = 1000;

/// The sender of a request with this token, while the token is valid.
pub fn by_token(app: &App, hash: Sha256, origin: &Origin) -> Option<Sender> {
    let now = app.cluster.now();
    app.cluster.read(|state| {
        let token = state.token(&hash, now)?;
        app.auth.uses.note(token, now);
        Some(Sender {
            actor: Actor(token.user.clone()),
            origin: Origin {
                proof: Proof::Token,
                token: Some(token.id()),
                token_name: token.name.clone(),
                ..origin.clone()
            },
            credential: Credential::Token(hash),
            permissions: Permissions::of_token(state, token)?,
        })
    })
}

pub fn unknown_token() -> Problem {
    Problem::new(
        Code::Unauthorized,
        "the token is unknown, expired or revoked",
    )
}

/// The last uses of valid tokens on this node, as far as they are not stored.
#[derive(Default)]
pub struct Uses(Mutex<BTreeMap<Sha256, Timestamp>>);

impl Uses {
    fn note(&self, token: &Token, now: Timestamp) {
        if token.parent.is_none() {
            self.0.lock().insert(token.hash, now);
        }
    }

    /// The last use that this node knows of.
    pub fn last(&self, token: &Token) -> Option<Timestamp> {
        token
            .last_used_at
            .max(self.0.lock().get(&token.hash).copied())
    }

    /// The uses to store now. Forgets those that are stored, and those of tokens that have ended.
    fn due(&self, state: &State, now: Timestamp) -> Vec<(Sha256, Timestamp)> {
        let mut due = Vec::new();
        self.0.lock().retain(|hash, used| {
            let Some(token) = state
                .token(hash, now)
                .filter(|it| it.last_used_at < Some(*used))
            else {
                return false;
            };
            let is_old = token
                .last_used_at
                .is_none_or(|stored| now.secs_since(stored) >= STORED_AGE_SECS);
            if is_old && due.len() < BATCH_MAX {
                due.push((*hash, *used));
            }
            true
        });
        due
    }
}

/// Stores when tokens were used: the first use, and then one an hour.
pub async fn run(app: &App) {
    loop {
        tokio::time::sleep(ROUND).await;
        let now = app.cluster.now();
        let due = app.cluster.read(|state| app.auth.uses.due(state, now));
        if !due.is_empty()
            && app.cluster.has_quorum()
            && let Err(problem) = commit::propose(&app.cluster, Command::TokensUsed(due)).await
        {
            tracing::debug!(error = %problem, "the last uses of tokens are not stored yet");
        }
    }
}
