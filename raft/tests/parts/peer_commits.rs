//! Tests of `peer/commits.rs`.

use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _, stream};
use muster_raft::test_support::internals::peer_commits::Commits;
use muster_raft::test_support::proto::log_entry::Payload;
use muster_raft::test_support::proto::{AppendRequest, LogEntry, LogId};

fn news(index: u64) -> AppendRequest {
    AppendRequest {
        commit: Some(LogId {
            index,
            ..LogId::default()
        }),
        ..AppendRequest::default()
    }
}

fn entry(payload: Option<Payload>) -> AppendRequest {
    AppendRequest {
        entries: vec![LogEntry { id: None, payload }],
        ..AppendRequest::default()
    }
}

/// What is sent of these requests, on a stream that stays open.
fn sent(commits: &Commits, requests: Vec<AppendRequest>) -> BoxStream<'static, AppendRequest> {
    let requests = stream::iter(requests).chain(stream::pending());
    commits.clone().thin_out(requests).boxed()
}

#[tokio::test(start_paused = true)]
async fn the_next_entry_carries_a_commit_and_the_last_commit_is_told_alone() {
    let write = entry(Some(Payload::Entry("lease".into())));
    let requests = vec![news(1), write.clone(), news(2), news(3)];
    let mut sent = sent(&Commits::default(), requests);
    assert_eq!(sent.next().now_or_never(), Some(Some(write)));
    assert_eq!(sent.next().now_or_never(), None);
    assert_eq!(sent.next().await, Some(news(3)));
}

#[tokio::test(start_paused = true)]
async fn a_commit_for_which_somebody_waits_is_told_at_once() {
    let commits = Commits::default();
    let mut held = sent(&commits, vec![news(1)]);
    assert_eq!(held.next().now_or_never(), None);
    commits.hurry();
    assert_eq!(held.next().now_or_never(), Some(Some(news(1))));

    commits.hurry();
    let mut later = sent(&commits, vec![news(2)]);
    assert_eq!(later.next().now_or_never(), Some(Some(news(2))));
}

#[tokio::test(start_paused = true)]
async fn the_commit_of_an_entry_of_raft_itself_is_told_at_once() {
    let mut sent = sent(&Commits::default(), vec![entry(None), news(1)]);
    assert_eq!(sent.next().now_or_never(), Some(Some(entry(None))));
    assert_eq!(sent.next().now_or_never(), Some(Some(news(1))));
}

#[tokio::test(start_paused = true)]
async fn the_end_of_the_stream_loses_no_commit() {
    let sent = Commits::default().thin_out(stream::iter([news(1)]));
    assert_eq!(sent.collect::<Vec<_>>().await, [news(1)]);
}
