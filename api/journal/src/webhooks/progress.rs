//! How far a receiver has come: what was sent to it, and what of that has surely arrived.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use muster_storage::journal::Stream;
use tokio::time::Instant;

/// For each stream, the number of the last entry that is done.
pub type Position = BTreeMap<Stream, u64>;

/// What is sent within this time is confirmed together. So there are only a few marks.
const MARK_SPAN: Duration = Duration::from_secs(1);

pub struct DeliveryProgress {
    arrived: Position,
    /// Later positions, each with the time from which it counts as arrived if nothing fails until then.
    marks: VecDeque<(Instant, Position)>,
}

impl DeliveryProgress {
    pub fn at(arrived: Position) -> Self {
        Self {
            arrived,
            marks: VecDeque::new(),
        }
    }

    pub fn arrived(&self) -> &Position {
        &self.arrived
    }

    /// The number of the last entry that was sent or passed over.
    pub fn sent(&self, stream: Stream) -> u64 {
        self.newest().get(&stream).copied().unwrap_or_default()
    }

    /// Whether something was sent that may still get lost.
    pub fn is_in_doubt(&self) -> bool {
        !self.marks.is_empty()
    }

    /// Notes that the entries up to `number` need no sending.
    pub fn pass(&mut self, stream: Stream, number: u64) {
        let newest = self
            .marks
            .back_mut()
            .map_or(&mut self.arrived, |(_, position)| position);
        let known = newest.entry(stream).or_default();
        *known = number.max(*known);
    }

    /// Notes that something was just sent, and counts as arrived from `sure_at` on. Call [`Self::pass`] next.
    pub fn doubt_until(&mut self, sure_at: Instant) {
        if self.marks.back().is_none_or(|(at, _)| *at < sure_at) {
            self.marks
                .push_back((sure_at + MARK_SPAN, self.newest().clone()));
        }
    }

    /// Notes that nothing has failed until now. Returns whether more has arrived.
    pub fn confirm(&mut self, now: Instant) -> bool {
        let due = self.marks.partition_point(|(at, _)| *at <= now);
        if let Some((_, position)) = self.marks.drain(..due).next_back() {
            self.arrived = position;
        }
        due > 0
    }

    /// Goes back to what has surely arrived.
    pub fn rewind(&mut self) {
        self.marks.clear();
    }

    fn newest(&self) -> &Position {
        self.marks
            .back()
            .map_or(&self.arrived, |(_, position)| position)
    }
}
