//! When a follower is told that an entry is committed.
//!
//! openraft says so at once, in a message without entries, which the follower answers. That doubles
//! the messages of a lone write. Here such a message waits a moment, unless somebody waits for it at
//! the follower. If another one follows meanwhile, it says the same, and only that one is sent.

use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt};
use tokio::sync::Notify;

use crate::wire::proto::AppendRequest;
use crate::wire::proto::log_entry::Payload;

/// How long the news of a commit waits for the next entry. This is longer than a tick of openraft,
/// because a timer that ends before all others costs a system call.
const HOLD: Duration = Duration::from_millis(15);

/// The news of commits for one follower. Clones share it.
#[derive(Clone, Default)]
pub struct Commits {
    hurry: Arc<Notify>,
}

impl Commits {
    /// Sends the news that waits now, or else the next one, at once.
    pub fn hurry(&self) {
        self.hurry.notify_one();
    }

    /// The requests that are worth sending.
    pub fn thin_out<S>(self, requests: S) -> impl Stream<Item = AppendRequest> + Send + 'static
    where
        S: Stream<Item = AppendRequest> + Send + Unpin + 'static,
    {
        let start = (self, requests.fuse());
        futures::stream::unfold(start, |(commits, mut requests)| async move {
            let request = commits.next(&mut requests).await?;
            // Raft's own entries change who leads or votes.
            let mut payloads = request.entries.iter().map(|entry| &entry.payload);
            if payloads.any(|payload| !matches!(payload, Some(Payload::Entry(_)))) {
                commits.hurry();
            }
            Some((request, (commits, requests)))
        })
    }

    async fn next<S>(&self, requests: &mut S) -> Option<AppendRequest>
    where
        S: Stream<Item = AppendRequest> + Unpin,
    {
        let mut request = requests.next().await?;
        let mut held = std::pin::pin!(tokio::time::sleep(HOLD));
        while request.entries.is_empty() {
            tokio::select! {
                biased;
                later = requests.next() => match later {
                    Some(later) => request = later,
                    None => break,
                },
                () = self.hurry.notified() => break,
                () = &mut held => break,
            }
        }
        Some(request)
    }
}
