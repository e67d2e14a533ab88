//! Batches the notices for the peers: one message every few milliseconds, however many clients there are.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::DhcpService;
use crate::dhcp::offers::Notice;

/// Time between two messages. It is short compared with the delay of one rank.
const INTERVAL: Duration = Duration::from_millis(20);

/// Most notices in one message, whose size is limited. The rest go into the next one.
const NOTICES_MAX: usize = 1024;

/// Most notices that may wait. More are dropped, so a client may get two answers.
const WAITING_MAX: usize = 65_536;

/// The notices that wait to be sent.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    notices: Mutex<Vec<Notice>>,
    filled: Notify,
}

impl Outbox {
    fn push(&self, notices: &[Notice]) {
        let mut waiting = self.notices.lock();
        let room = WAITING_MAX.saturating_sub(waiting.len());
        waiting.extend(notices.iter().take(room));
        drop(waiting);
        self.filled.notify_one();
    }

    async fn take(&self) -> Vec<Notice> {
        loop {
            self.filled.notified().await;
            let mut waiting = self.notices.lock();
            if !waiting.is_empty() {
                return std::mem::take(&mut *waiting);
            }
        }
    }
}

impl DhcpService {
    /// Records notices, and queues them for the peers.
    pub(super) fn announce(&self, notices: &[Notice]) {
        if notices.is_empty() {
            return;
        }
        let now = Instant::now();
        let mut recent = self.recent();
        for notice in notices {
            // Offers are noted when they are made.
            if !matches!(notice, Notice::Offered(..)) {
                recent.note(*notice, now);
            }
        }
        drop(recent);
        self.outbox.push(notices);
    }

    /// Sends the queued notices to the peers. Never ends.
    pub async fn send_notices(self: Arc<Self>) {
        loop {
            for notices in self.outbox.take().await.chunks(NOTICES_MAX) {
                self.cluster.gossip(Notice::encode(notices));
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }
}
