//! The task that serves one receiver: it sends, waits after a failure, and stores how far it has come.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use muster_raft::Cluster;
use muster_site::commit;
use muster_storage::journal::{Delivery, Receiver, Stream};
use muster_storage::{Command, Revision};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::backlog::{Backlog, Item};
use super::progress::DeliveryProgress;
use super::target::{Event, ReceiverTarget};
use super::webhook::Undelivered;
use super::{syslog, webhook};

/// The wait after a failure doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(60);
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_max_delay(BACKOFF_MAX)
    .without_max_times();

/// The least time between two writes of the position. The next leader sends again what came after the last one.
const STORE_PAUSE: Duration = Duration::from_secs(3);

/// The same while entries are only passed over. Passing over them again costs little.
const QUIET_STORE_PAUSE: Duration = Duration::from_secs(60);

/// Between two looks at the clock and the connection while the state does not change.
const IDLE: Duration = Duration::from_secs(1);

/// How long a syslog server that was replaced or removed gets for its last entries.
const FAREWELL: Duration = Duration::from_secs(5);

const SENT: &str = "muster_delivery_sent_total";
const FAILURES: &str = "muster_delivery_failures_total";

/// Describes the metrics of sending.
pub fn describe_metrics() {
    metrics::describe_counter!(
        SENT,
        "Events sent to webhooks and to syslog, by sort of receiver"
    );
    metrics::describe_counter!(
        FAILURES,
        "Failed attempts to send to webhooks and to syslog, by sort of receiver"
    );
}

enum ReceiverLink {
    Webhook(Box<webhook::WebhookLink>),
    Syslog(Box<syslog::SyslogLink>),
}

struct DeliveryFailure {
    why: String,
    /// How many attempts in a row have failed for this cause.
    repeats: u32,
    /// The pauses after further failures.
    pauses: ExponentialBackoff,
    backoff: Duration,
    at: Instant,
}

struct DeliveryWorker {
    cluster: Cluster,
    receiver: Receiver,
    target: ReceiverTarget,
    progress: DeliveryProgress,
    link: Option<ReceiverLink>,
    /// Stays until something has arrived again.
    failure: Option<DeliveryFailure>,
    stored_at: Instant,
    /// Whether something has arrived since the position was stored.
    has_news: bool,
}

/// Serves a receiver until it is changed or deleted. After a change it must be started again.
pub async fn serve(cluster: Cluster, receiver: Receiver, changes: watch::Receiver<Revision>) {
    let stored = cluster
        .read(|state| ReceiverTarget::of(state, &receiver).zip(state.delivery(&receiver).cloned()));
    let Some((
        target,
        Delivery {
            through, problem, ..
        },
    )) = stored
    else {
        return;
    };
    let now = Instant::now();
    let failure = problem.map(|why| DeliveryFailure {
        why,
        repeats: 0,
        pauses: BACKOFF.build(),
        backoff: Duration::ZERO,
        at: now,
    });
    let courier = DeliveryWorker {
        cluster,
        receiver,
        target,
        progress: DeliveryProgress::at(through),
        link: None,
        failure,
        stored_at: now,
        has_news: false,
    };
    courier.run(changes).await;
}

impl DeliveryWorker {
    async fn run(mut self, mut changes: watch::Receiver<Revision>) {
        while self.is_current() {
            if self
                .failure
                .as_ref()
                .is_none_or(|it| it.at.elapsed() >= it.backoff)
                && let Err(why) = self.catch_up().await
            {
                self.fail(why);
            }
            self.store_when_due().await;
            if let Ok(Err(_)) = timeout(IDLE, changes.changed()).await {
                return;
            }
        }
        if self.receiver == Receiver::Syslog {
            // It may be away for good.
            let _ = timeout(FAREWELL, self.say_farewell()).await;
        }
        self.failure = None;
        self.store(Duration::ZERO).await;
    }

    fn is_current(&self) -> bool {
        self.cluster
            .read(|state| ReceiverTarget::of(state, &self.receiver))
            .as_ref()
            == Some(&self.target)
    }

    /// A syslog server also gets the entry that turns it off. So nobody ends the record there unseen.
    async fn say_farewell(&mut self) {
        let Ok(mut backlog) = self.backlog() else {
            return;
        };
        while matches!(self.step(&mut backlog).await, Ok(true)) {}
        if let Some(ReceiverLink::Syslog(link)) = &mut self.link {
            link.close().await;
        }
    }

    /// Sends what the journal has now.
    async fn catch_up(&mut self) -> Result<(), Undelivered> {
        let mut backlog = self.backlog()?;
        while self.is_current() && self.step(&mut backlog).await? {
            self.store_when_due().await;
            // Entries that are passed over wait for nothing.
            tokio::task::yield_now().await;
        }
        if !self.progress.is_in_doubt() {
            self.failure = None;
        }
        Ok(())
    }

    fn backlog(&mut self) -> Result<Backlog, String> {
        let (permissions, heads) = self.cluster.read(|state| {
            let heads = Stream::ALL.map(|it| (it, state.journal_head(it).0));
            (self.target.permissions(state), heads)
        });
        let (permissions, mut backlog) = (permissions?, Backlog::default());
        for (stream, head) in heads {
            let sent = self.progress.sent(stream);
            if !self.target.follows(&permissions, stream) {
                self.progress.pass(stream, head);
            } else if sent < head {
                backlog.add(&self.cluster, stream, sent + 1..=head);
            }
        }
        Ok(backlog)
    }

    /// Sends or passes over one item. Returns whether there was one.
    async fn step(&mut self, backlog: &mut Backlog) -> Result<bool, Undelivered> {
        self.watch_link()?;
        let item = backlog
            .next()
            .await
            .map_err(|it| format!("the journal cannot be read: {}", it.detail))?;
        let Some(item) = item else { return Ok(false) };
        let event = self.cluster.read(|state| {
            self.target
                .permissions(state)
                .map(|permissions| self.target.event(&permissions, state, &item))
        })?;
        if let Some(event) = event {
            self.send(&item, event).await?;
            metrics::counter!(SENT, "receiver" => self.sort()).increment(1);
        }
        let (stream, number) = item.end();
        self.progress.pass(stream, number);
        Ok(true)
    }

    async fn send(&mut self, item: &Item, event: Event) -> Result<(), Undelivered> {
        let mut link = match (self.link.take(), &self.target) {
            (Some(link), _) => link,
            (None, ReceiverTarget::Webhook(it, _)) => {
                ReceiverLink::Webhook(webhook::WebhookLink::open(&self.cluster, it).await?.into())
            }
            (None, ReceiverTarget::Syslog(it)) => {
                ReceiverLink::Syslog(syslog::SyslogLink::open(&self.cluster, it).await?.into())
            }
        };
        match &mut link {
            ReceiverLink::Webhook(link) => {
                self.post(link, item, &event).await?;
                self.note_arrival();
            }
            ReceiverLink::Syslog(link) => {
                link.send(&self.cluster, event).await?;
                self.progress.doubt_until(Instant::now() + syslog::DOUBT);
            }
        }
        self.link = Some(link);
        Ok(())
    }

    /// An event is passed over only if the receiver keeps refusing it, but takes the news of that.
    async fn post(
        &self,
        link: &webhook::WebhookLink,
        item: &Item,
        event: &Event,
    ) -> Result<(), Undelivered> {
        let Err(refusal) = link.send(&self.cluster, event).await else {
            return Ok(());
        };
        let before = self.failure.as_ref().filter(|it| it.why == refusal.why);
        let repeats = before.map_or(0, |it| it.repeats);
        let Some(suspicion) = refusal.suspicion.filter(|it| repeats >= it.shorten_after) else {
            return Err(refusal);
        };
        match link.send(&self.cluster, &event.shortened()).await {
            Err(again) if again.why == refusal.why && repeats >= suspicion.pass_after => {}
            sent => return sent,
        }
        let gap = Event::of_gap(
            &item.as_gap(),
            event.at,
            "the receiver has refused this entry",
        );
        link.send(&self.cluster, &gap).await?;
        // The receiver may have just come back.
        match link.send(&self.cluster, event).await {
            Err(again) if again.why == refusal.why => {
                tracing::warn!(receiver = ?self.receiver, entries = event.id, error = again.why, "an event is passed over, because its receiver takes others");
                Ok(())
            }
            sent => sent,
        }
    }

    /// Syslog has no answers. A message counts as arrived when the connection has outlived it for some time.
    fn watch_link(&mut self) -> Result<(), String> {
        let Some(ReceiverLink::Syslog(link)) = &mut self.link else {
            return Ok(());
        };
        match link.end() {
            Some(why) if self.progress.is_in_doubt() => return Err(why),
            Some(_) => self.link = None,
            None if self.progress.confirm(Instant::now()) => self.note_arrival(),
            None => {}
        }
        Ok(())
    }

    fn note_arrival(&mut self) {
        self.failure = None;
        self.has_news = true;
    }

    fn fail(&mut self, Undelivered { why, wait, .. }: Undelivered) {
        if self.failure.is_none() {
            tracing::warn!(receiver = ?self.receiver, error = why, "cannot send events; they are kept and sent later");
        }
        metrics::counter!(FAILURES, "receiver" => self.sort()).increment(1);
        self.link = None;
        self.progress.rewind();
        let last = self.failure.take();
        let same = last.as_ref().filter(|it| it.why == why);
        let repeats = same.map_or(0, |it| it.repeats).saturating_add(1);
        let mut pauses = last.map_or_else(|| BACKOFF.build(), |it| it.pauses);
        self.failure = Some(DeliveryFailure {
            why,
            repeats,
            backoff: pauses.next().unwrap_or(BACKOFF_MAX).max(wait),
            pauses,
            at: Instant::now(),
        });
    }

    /// The label of its metrics.
    fn sort(&self) -> &'static str {
        match self.receiver {
            Receiver::Syslog => "syslog",
            Receiver::Webhook(_) => "webhook",
        }
    }

    async fn store_when_due(&mut self) {
        if self.stored_at.elapsed() >= STORE_PAUSE {
            self.store(QUIET_STORE_PAUSE).await;
        }
    }

    /// Replicates the position and the problem if they have changed. Without news it waits for `quiet_pause`.
    async fn store(&mut self, quiet_pause: Duration) {
        let now = Delivery {
            receiver: self.receiver.clone(),
            through: self.progress.arrived().clone(),
            problem: self.failure.as_ref().map(|it| it.why.clone()),
        };
        let is_time = self.has_news || self.stored_at.elapsed() >= quiet_pause;
        let is_outdated = |stored: &Delivery| {
            let is_behind = now
                .through
                .iter()
                .any(|(stream, number)| stored.through.get(stream) < Some(number));
            stored.problem != now.problem || is_time && is_behind
        };
        if self
            .cluster
            .read(|state| state.delivery(&self.receiver).is_some_and(is_outdated))
        {
            // After a failure it is still outdated, and is tried again.
            self.has_news = commit::propose(&self.cluster, Command::Delivered(now))
                .await
                .is_err();
            self.stored_at = Instant::now();
        }
    }
}
