//! Clients that call again as soon as they are answered, and how long each answer took.

use std::future::Future;
use std::time::{Duration, Instant};

use anyhow::Result;

/// One client, whose calls are sequential.
pub trait Caller: Send + 'static {
    /// Calls once; an error is anything but a full success.
    fn call(&mut self) -> impl Future<Output = Result<()>> + Send;
}

/// The warm-up and the measurement.
#[derive(Clone, Copy)]
pub struct Window {
    /// The warm-up.
    pub warm: Duration,
    /// The measurement.
    pub measured: Duration,
}

/// The results.
pub struct Measured {
    /// Calls that succeeded, in the window.
    pub done: usize,
    /// Calls that did not.
    pub failed: usize,
    /// The first error.
    pub failure: Option<String>,
    /// The measured time.
    pub took: Duration,
    /// Microseconds of each success, sorted.
    latencies: Vec<u32>,
}

impl Measured {
    /// Successes a second.
    pub fn rate(&self) -> f64 {
        self.done as f64 / self.took.as_secs_f64()
    }

    /// Milliseconds within which `percent` of the successes were answered.
    pub fn percentile(&self, percent: usize) -> f64 {
        let place =
            (self.latencies.len() * percent / 100).min(self.latencies.len().saturating_sub(1));
        self.latencies
            .get(place)
            .map_or(f64::NAN, |micros| f64::from(*micros) / 1000.0)
    }
}

/// Lets all clients call at once.
pub async fn drive<C: Caller>(callers: Vec<C>, window: Window) -> Measured {
    let start = Instant::now() + window.warm;
    let end = start + window.measured;
    let tasks: Vec<_> = callers
        .into_iter()
        .map(|caller| tokio::spawn(client(caller, start, end)))
        .collect();
    let mut all = Measured {
        done: 0,
        failed: 0,
        failure: None,
        took: window.measured,
        latencies: Vec::new(),
    };
    let mut late = Vec::new();
    for task in tasks {
        match task.await {
            Ok(one) => {
                all.failed += one.failed;
                all.failure = all.failure.take().or(one.failure);
                all.latencies.extend(one.latencies);
                late.extend(one.late);
            }
            Err(error) => {
                all.failed += 1;
                all.failure = Some(error.to_string());
            }
        }
    }
    // If calls take longer than the window, it lasts until they have ended.
    if all.latencies.is_empty() {
        all.latencies = late;
        all.took = start.elapsed();
    }
    all.latencies.sort_unstable();
    all.done = all.latencies.len();
    all
}

#[derive(Default)]
struct One {
    failed: usize,
    failure: Option<String>,
    latencies: Vec<u32>,
    /// The latency of the last call, which ends after the window.
    late: Option<u32>,
}

async fn client(mut caller: impl Caller, start: Instant, end: Instant) -> One {
    let mut one = One::default();
    loop {
        let called = Instant::now();
        let result = caller.call().await;
        let now = Instant::now();
        let micros = u32::try_from(now.duration_since(called).as_micros()).unwrap_or(u32::MAX);
        match result {
            Ok(()) if now >= end => one.late = Some(micros),
            Ok(()) if now >= start => one.latencies.push(micros),
            Ok(()) => {}
            Err(error) => {
                one.failed += 1;
                one.failure.get_or_insert_with(|| format!("{error:#}"));
                // Backs off after an error.
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
        if now >= end {
            return one;
        }
    }
}
