//! Takes from a queue as many proposals as fit into one message or log entry.

use std::collections::VecDeque;

use muster_storage::{Command, Proposal};
use tokio::sync::mpsc;

use super::ticket::Ticket;

/// Octets of proposals in one message or log entry. Only a single proposal may be larger.
pub const BATCH_BYTES: usize = 4 << 20;

/// What one batch may hold.
#[derive(Clone, Copy)]
pub struct Limits {
    /// The most proposals.
    pub proposals: usize,
    /// The most commands, counting each one of a `Command::Many`.
    pub commands: usize,
    /// The most bytes. A single proposal may be larger.
    pub bytes: usize,
}

/// Takes from a queue what fits into one batch.
pub struct Batches {
    queue: mpsc::Receiver<Ticket>,
    limits: Limits,
    /// Tickets that were taken from the queue already.
    held: VecDeque<Ticket>,
}

impl Batches {
    /// Takes batches from this queue.
    pub fn new(queue: mpsc::Receiver<Ticket>, limits: Limits) -> Self {
        Self {
            queue,
            limits,
            held: VecDeque::new(),
        }
    }

    /// Waits until so many proposals wait, or the queue has ended.
    pub async fn gather(&mut self, enough: usize) {
        while self.queue.len().saturating_add(self.held.len()) < enough {
            let Some(ticket) = self.queue.recv().await else {
                return;
            };
            self.held.push_back(ticket);
        }
    }

    /// The next batch, never empty; nothing when the queue has ended.
    pub async fn next(&mut self) -> Option<Vec<Ticket>> {
        let first = match self.held.pop_front() {
            Some(ticket) => ticket,
            None => self.queue.recv().await?,
        };
        let mut commands = weight(&first.proposal);
        let mut bytes = first.bytes;
        let mut tickets = vec![first];
        while tickets.len() < self.limits.proposals {
            let next = self.held.pop_front();
            let Some(ticket) = next.or_else(|| self.queue.try_recv().ok()) else {
                break;
            };
            commands = commands.saturating_add(weight(&ticket.proposal));
            bytes = bytes.saturating_add(ticket.bytes);
            if commands > self.limits.commands || bytes > self.limits.bytes {
                self.held.push_front(ticket);
                break;
            }
            tickets.push(ticket);
        }
        Some(tickets)
    }
}

fn weight(proposal: &Proposal) -> usize {
    match &proposal.command {
        Command::Many(commands) => commands.len().max(1),
        _ => 1,
    }
}
