//! Tests of `proposals/batch.rs`.

use muster_raft::test_support::internals::proposals_batch::{Batches, Limits};
use muster_raft::test_support::internals::proposals_ticket::Ticket;
use muster_storage::{Actor, Command, Proposal, RequestId};
use tokio::sync::mpsc;
use uuid::Uuid;

fn ticket(bytes: usize, command: Command) -> Ticket {
    let proposal = Proposal::new(RequestId(Uuid::nil()), Actor("test".into()), command);
    Ticket::new(proposal, bytes).0
}

fn small(bytes: usize) -> Ticket {
    ticket(bytes, Command::RevokeJoinTokens)
}

async fn batches(limits: Limits, tickets: Vec<Ticket>) -> Vec<Vec<usize>> {
    let (sender, queue) = mpsc::channel(64);
    for ticket in tickets {
        sender.try_send(ticket).ok().unwrap();
    }
    drop(sender);
    let mut batches = Batches::new(queue, limits);
    let mut all = Vec::new();
    while let Some(batch) = batches.next().await {
        all.push(batch.iter().map(|ticket| ticket.bytes).collect());
    }
    all
}

#[tokio::test]
async fn a_batch_is_bounded_in_proposals_commands_and_octets() {
    let limits = Limits {
        proposals: 3,
        commands: 4,
        bytes: 100,
    };
    let tickets = [50, 50, 1, 300, 99, 2, 1, 1, 1].map(small).into();
    assert_eq!(
        batches(limits, tickets).await,
        [
            vec![50, 50],
            vec![1],
            vec![300],
            vec![99],
            vec![2, 1, 1],
            vec![1]
        ]
    );
    let many = |count| Command::Many(vec![Command::RevokeJoinTokens; count]);
    let tickets = vec![ticket(1, many(3)), ticket(2, many(2)), small(3), small(4)];
    assert_eq!(batches(limits, tickets).await, [vec![1], vec![2, 3, 4]]);
}

#[tokio::test]
async fn what_was_gathered_comes_first_and_in_order() {
    let limits = Limits {
        proposals: 8,
        commands: 8,
        bytes: 10,
    };
    let (sender, queue) = mpsc::channel(64);
    let mut batches = Batches::new(queue, limits);
    let send = |bytes| sender.try_send(small(bytes)).ok().unwrap();
    for bytes in [4, 5, 6] {
        send(bytes);
    }
    batches.gather(2).await;
    assert_eq!(sender.capacity(), 64 - 3, "enough wait in the queue");
    tokio::select! {
        biased;
        () = batches.gather(5) => unreachable!("there are three"),
        () = std::future::ready(()) => {}
    }
    assert_eq!(sender.capacity(), 64, "all were taken from the queue");
    send(7);
    for expected in [vec![4, 5], vec![6], vec![7]] {
        let batch = batches.next().await.unwrap();
        let sizes: Vec<usize> = batch.iter().map(|ticket| ticket.bytes).collect();
        assert_eq!(sizes, expected);
    }
    drop(sender);
    batches.gather(1).await;
    assert!(batches.next().await.is_none());
}
