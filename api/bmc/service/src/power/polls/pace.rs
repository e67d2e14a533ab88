//! Lets polls wait while the processors are busy, so that power actions, installs and jobs go first.
//!
//! Each poll is a TLS handshake. With P-384 as its key exchange, the polls of 10,000 BMCs take more than a third of a core.

use std::fs;
use std::path::Path;
use std::time::Duration;

use procfs::process::Process;
use procfs::{Current as _, ProcessCGroups, Uptime};
use tokio::time::Instant;

/// The most polls that begin in one tick.
const USUAL: usize = 200;

/// The same on a busy host, or at a CPU limit. That is enough to poll about 1,000 BMCs in time.
const WHEN_BUSY: usize = 10;

/// A host is busy if the idle time of all its cores together is less than this part of one core.
const IDLE_DIVISOR: u32 = 5;

/// Where cgroup v2 is mounted.
const CGROUP_ROOT: &str = "/sys/fs/cgroup";

/// Watches the idle time of the host, and the CPU limits on this process.
#[derive(Default)]
pub struct PollPace {
    last_idle: Option<(Instant, Duration)>,
    last_throttled: Option<u64>,
}

impl PollPace {
    /// How many polls may begin in this tick.
    pub fn allowance(&mut self) -> usize {
        let idle = Uptime::current().ok().and_then(idle_time);
        let cgroups = Process::myself().and_then(|process| process.cgroups());
        let throttled = cgroups.map_or(0, |cgroups| {
            throttled_periods(Path::new(CGROUP_ROOT), &cgroups)
        });
        self.allowance_after(Instant::now(), idle, throttled)
    }

    fn allowance_after(&mut self, now: Instant, idle: Option<Duration>, throttled: u64) -> usize {
        let before = std::mem::replace(&mut self.last_idle, idle.map(|idle| (now, idle)));
        let is_host_busy = before.zip(idle).is_some_and(|((then, idle_then), idle)| {
            idle.saturating_sub(idle_then) < now.duration_since(then) / IDLE_DIVISOR
        });
        let throttled_before = self.last_throttled.replace(throttled);
        let is_at_limit = throttled_before.is_some_and(|before| throttled > before);
        if is_host_busy || is_at_limit {
            WHEN_BUSY
        } else {
            USUAL
        }
    }
}

/// How often a CPU limit has stopped the cgroup of this process, or one above it such as a slice or a pod.
fn throttled_periods(root: &Path, cgroups: &ProcessCGroups) -> u64 {
    let of_version_2 = cgroups.0.iter().find(|cgroup| cgroup.hierarchy == 0);
    let Some(own) = of_version_2.and_then(|cgroup| cgroup.pathname.strip_prefix('/')) else {
        return 0;
    };
    let count_of = |cgroup: &Path| -> Option<u64> {
        let stat = fs::read_to_string(root.join(cgroup).join("cpu.stat")).ok()?;
        let mut lines = stat.lines();
        let count = lines.find_map(|line| line.strip_prefix("nr_throttled "))?;
        count.parse().ok()
    };
    let counts = Path::new(own).ancestors().filter_map(count_of);
    counts.fold(0, u64::saturating_add)
}

/// The idle time of all processors together. Some sandboxes always say 0.
fn idle_time(uptime: Uptime) -> Option<Duration> {
    Some(uptime.idle_duration()).filter(|idle| !idle.is_zero())
}

#[cfg(test)]
mod tests {
    use procfs::FromRead as _;

    use super::*;

    fn allowances(uptimes: &[&str]) -> Vec<usize> {
        let (mut pace, mut now) = (PollPace::default(), Instant::now());
        let tick = |uptime: &&str| {
            now += Duration::from_secs(1);
            let uptime = Uptime::from_read(uptime.as_bytes()).ok();
            pace.allowance_after(now, uptime.and_then(idle_time), 0)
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
    fn few_polls_begin_while_a_cpu_limit_stops_the_service() {
        let mut pace = PollPace::default();
        let tick = |throttled| pace.allowance_after(Instant::now(), None, throttled);
        assert_eq!([7, 7, 9, 9].map(tick), [USUAL, USUAL, WHEN_BUSY, USUAL]);
    }

    #[test]
    fn the_limits_of_the_own_cgroup_and_of_those_above_it_count() {
        let root = tempfile::tempdir().unwrap();
        for (cgroup, count) in [
            ("", 1),
            ("slice", 20),
            ("slice/muster", 300),
            ("other", 4000),
        ] {
            let dir = root.path().join(cgroup);
            fs::create_dir_all(&dir).unwrap();
            let stat = format!("nr_periods 9000\nnr_throttled {count}\nthrottled_usec 5\n");
            fs::write(dir.join("cpu.stat"), stat).unwrap();
        }
        for (cgroups, expected) in [
            ("0::/slice/muster\n", 321),
            ("1:cpu:/other\n0::/slice/no-cpu-controller\n", 21),
            // A container sees its own cgroup as the root.
            ("0::/\n", 1),
            ("", 0),
        ] {
            let parsed = ProcessCGroups::from_read(cgroups.as_bytes()).unwrap();
            let counted = throttled_periods(root.path(), &parsed);
            assert_eq!(counted, expected, "{cgroups}");
        }
    }

    #[test]
    fn a_host_that_does_not_tell_its_idle_time_is_not_busy() {
        assert_eq!(
            allowances(&["", "", "70.00 0.00\n", "71.00 0.00\n"]),
            [USUAL; 4]
        );
    }
}
