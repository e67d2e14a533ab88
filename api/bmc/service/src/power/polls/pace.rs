//! Lets polls wait while the processors are busy, so that power actions, installs and jobs go first.
//!
//! Each poll is a TLS handshake. With P-384 as its key exchange, the polls of 10,000 BMCs take more than a third of a core.

use std::fs;
use std::time::Duration;

use tokio::time::Instant;

/// The most polls that begin in one tick.
const USUAL: usize = 200;

/// The same on a busy host. That is enough to poll about 1,000 BMCs in time.
const WHEN_BUSY: usize = 10;

/// A host is busy if the idle time of all its cores together is less than this part of one core.
const IDLE_DIVISOR: u32 = 5;

/// Watches the idle time of the host.
#[derive(Default)]
pub struct PollPace {
    last: Option<(Instant, Duration)>,
}

impl PollPace {
    /// How many polls may begin in this tick.
    pub fn allowance(&mut self) -> usize {
        let uptime = fs::read_to_string("/proc/uptime").unwrap_or_default();
        self.allowance_after(Instant::now(), idle_time(&uptime))
    }

    fn allowance_after(&mut self, now: Instant, idle: Option<Duration>) -> usize {
        let before = std::mem::replace(&mut self.last, idle.map(|idle| (now, idle)));
        let is_busy = before.zip(idle).is_some_and(|((then, idle_then), idle)| {
            idle.saturating_sub(idle_then) < now.duration_since(then) / IDLE_DIVISOR
        });
        if is_busy { WHEN_BUSY } else { USUAL }
    }
}

/// The second number of `/proc/uptime` is the idle time of all processors together. Some sandboxes always say 0.
fn idle_time(uptime: &str) -> Option<Duration> {
    let secs = uptime.split_whitespace().nth(1)?.parse().ok()?;
    let idle = Duration::try_from_secs_f64(secs).ok()?;
    (!idle.is_zero()).then_some(idle)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowances(uptimes: &[&str]) -> Vec<usize> {
        let (mut pace, mut now) = (PollPace::default(), Instant::now());
        let tick = |uptime: &&str| {
            now += Duration::from_secs(1);
            pace.allowance_after(now, idle_time(uptime))
        };
        uptimes.iter().map(tick).collect()
    }

    #[test]
    fn few_polls_begin_while_the_processors_are_busy() {
        assert_eq!(
            allowances(&["70.00 50.00\n", "71.00 50.10\n", "72.00 50.40\n"]),
            [USUAL, WHEN_BUSY, USUAL]
        );
    }

    #[test]
    fn a_host_that_does_not_tell_its_idle_time_is_not_busy() {
        assert_eq!(
            allowances(&["", "", "70.00 0.00\n", "71.00 0.00\n"]),
            [USUAL; 4]
        );
    }
}
