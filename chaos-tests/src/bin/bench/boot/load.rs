//! Concurrent clients, each a thread on the clients' host. They count and discard data, so that only servers are
//! measured.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use muster_chaos::lab::LabHost;
use muster_chaos::lab::node::processor_time;

use super::servers::client_address;

/// Where clients are, and for how long they fetch.
pub struct Load<'a> {
    pub host: &'a LabHost,
    /// The warm-up.
    pub warm: Duration,
    /// The measurement.
    pub measured: Duration,
}

/// One client.
pub struct BootLoadClient<'a> {
    /// From 0.
    pub number: usize,
    /// Its address.
    pub address: Ipv4Addr,
    shared: &'a LoadCounters,
    answered: Vec<(Instant, Duration)>,
}

#[derive(Default)]
struct LoadCounters {
    octets: AtomicU64,
    repeats: AtomicU64,
    over: AtomicBool,
}

/// The results of the measurement.
pub struct BootLoadOutcome {
    pub octets: u64,
    /// How long each answer took.
    pub answered: Vec<Duration>,
    /// Messages that were sent again, in the whole time.
    pub repeats: u64,
    /// Processors that the clients used, in the whole time.
    pub busy: f64,
}

impl BootLoadClient<'_> {
    /// Whether it should stop.
    pub fn is_over(&self) -> bool {
        self.shared.over.load(Ordering::Relaxed)
    }

    /// Counts received octets.
    pub fn took(&self, octets: usize) {
        let octets = octets as u64;
        self.shared.octets.fetch_add(octets, Ordering::Relaxed);
    }

    /// Records that `count` packets had to be sent again.
    pub fn repeated(&self, count: u64) {
        self.shared.repeats.fetch_add(count, Ordering::Relaxed);
    }

    /// Records a latency from `since`.
    pub fn answered(&mut self, since: Instant) {
        let now = Instant::now();
        self.answered.push((now, now.duration_since(since)));
    }
}

impl Load<'_> {
    /// Runs the clients. Each calls `fetch`, which returns when the time is over.
    pub fn run(
        &self,
        clients: usize,
        fetch: impl Fn(&mut BootLoadClient) -> Result<()> + Sync,
    ) -> Result<BootLoadOutcome> {
        let shared = LoadCounters::default();
        let (began, busy) = (Instant::now(), own_time()?);
        let outcome = self
            .host
            .inside(|| self.together(clients, &shared, &fetch))?;
        let busy = (own_time()? - busy).as_secs_f64() / began.elapsed().as_secs_f64();
        Ok(BootLoadOutcome { busy, ..outcome })
    }

    /// On the clients' host, whose network the threads inherit.
    fn together(
        &self,
        clients: usize,
        shared: &LoadCounters,
        fetch: &(impl Fn(&mut BootLoadClient) -> Result<()> + Sync),
    ) -> Result<BootLoadOutcome> {
        let count = || shared.octets.load(Ordering::Relaxed);
        std::thread::scope(|scope| {
            let threads: Vec<_> = (0..clients)
                .map(|number| {
                    scope.spawn(move || {
                        let mut client = BootLoadClient {
                            number,
                            address: client_address(number),
                            shared,
                            answered: Vec::new(),
                        };
                        let done = fetch(&mut client);
                        done.map(|()| client.answered)
                    })
                })
                .collect();
            std::thread::sleep(self.warm);
            let (start, before) = (Instant::now(), count());
            std::thread::sleep(self.measured);
            let (end, after) = (Instant::now(), count());
            shared.over.store(true, Ordering::Relaxed);
            // Sleep is not exact, so this scales to the planned time.
            let share = self.measured.as_secs_f64() / end.duration_since(start).as_secs_f64();
            let octets = ((after - before) as f64 * share) as u64;
            let inside = |at: Instant| at >= start && at < start + self.measured;
            let mut answered = Vec::new();
            for thread in threads {
                let one = thread.join().map_err(|_| anyhow!("a client panicked"))??;
                let counted = one.into_iter().filter(|(at, _)| inside(*at));
                answered.extend(counted.map(|(_, took)| took));
            }
            Ok(BootLoadOutcome {
                octets,
                answered,
                repeats: shared.repeats.load(Ordering::Relaxed),
                busy: 0.0,
            })
        })
    }
}

fn own_time() -> Result<Duration> {
    processor_time(std::process::id()).context("asking for the clients' processor time")
}
