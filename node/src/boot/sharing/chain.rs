//! The machines that download one image in one subnet. Each gets it from the one before it, and the first from the node.
//! A slow machine gets it from the node for a while, and the chain closes around it.

use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use muster_agent_protocol::download::{DownloadProgress, piece_bytes};

/// A machine that has not reported for this long is gone.
const SILENCE: Duration = Duration::from_millis(3500);

/// A machine is slow after so many reports in a row with less than half the rate of its source. After one, the source may
/// only not have reported yet that it has become slower itself.
const SLOW_REPORTS: u8 = 2;

/// How long a slow machine stays out, which doubles each time. Its rate from the node cannot tell when to take it back,
/// because TCP shares a full link unevenly.
const FIRST_ABSENCE: Duration = Duration::from_secs(4);

/// Those that have most come first.
#[derive(Default)]
pub struct Chain(Vec<Downloader>);

struct Downloader {
    address: IpAddr,
    progress: DownloadProgress,
    heard: Instant,
    slow_reports: u8,
    absent_until: Option<Instant>,
    next_absence: Duration,
    /// Its rate when it last kept up with another machine.
    proven_rate: Option<u64>,
}

impl Downloader {
    /// Where it passes pieces on, if it should. One that has all may leave at any time, and needs the node no more.
    fn offer(&self) -> Option<SocketAddr> {
        let is_fit = self.absent_until.is_none() && self.progress.received < self.progress.size;
        Some((self.address, self.progress.port.filter(|_| is_fit)?).into())
    }

    /// None without both rates. These count whole pieces, so one makes no difference.
    fn keeps_up_with(&self, rate: Option<u64>) -> Option<bool> {
        let own = self
            .progress
            .rate?
            .saturating_add(piece_bytes(self.progress.size));
        Some(own >= rate? / 2)
    }

    /// Compares it with a rate that it could have.
    fn judge(&mut self, rate: Option<u64>, now: Instant) {
        match self.keeps_up_with(rate) {
            Some(true) => (self.slow_reports, self.proven_rate) = (0, self.progress.rate),
            Some(false) => self.slow_reports += 1,
            None => {}
        }
        if self.slow_reports >= SLOW_REPORTS {
            (self.slow_reports, self.proven_rate) = (0, None);
            self.absent_until = now.checked_add(self.next_absence);
            self.next_absence = self.next_absence.saturating_mul(2);
        }
    }
}

impl Chain {
    pub fn is_abandoned(&self, now: Instant) -> bool {
        self.0.iter().all(|it| now - it.heard > SILENCE)
    }

    /// Takes the report of a machine, and returns its source. None means the node.
    pub fn advise(
        &mut self,
        address: IpAddr,
        progress: &DownloadProgress,
        now: Instant,
    ) -> Option<SocketAddr> {
        let is_new_download = progress.rate.is_none();
        let has_ended =
            |it: &Downloader| it.address == address && (is_new_download || progress.is_last);
        self.0
            .retain(|it| now - it.heard <= SILENCE && !has_ended(it));
        if progress.is_last {
            return None;
        }
        let place = self.enter(address, progress, now);
        let (earlier, [own, ..]) = self.0.split_at_mut_checked(place)? else {
            return None;
        };
        // Whoever passes nothing on would end the chain.
        own.offer()?;
        let mut senders = earlier.iter_mut().rev().filter(|it| it.offer().is_some());
        let source = senders.next()?;
        // Nothing shows that the first machine is slow, unless a second one gets more from the node. So that one tries:
        // at the start, and whenever the first has lost half of its rate.
        let is_first = senders.next().is_none();
        let is_in_doubt = |source: &Downloader| {
            is_first && source.keeps_up_with(source.proven_rate) != Some(true)
        };
        if own.progress.peer == source.offer() {
            own.judge(source.progress.rate, now);
        } else if own.progress.peer.is_none() && is_in_doubt(source) {
            source.judge(own.progress.rate, now);
        }
        own.offer()
            .and(source.offer())
            .filter(|_| !is_in_doubt(source))
    }

    /// Returns the place of a machine. One that comes from a failed node, or back from its absence, goes before those that
    /// have less than it has.
    fn enter(&mut self, address: IpAddr, progress: &DownloadProgress, now: Instant) -> usize {
        let (progress, mut next_absence) = (progress.clone(), FIRST_ABSENCE);
        if let Some((place, known)) = self
            .0
            .iter_mut()
            .enumerate()
            .find(|(_, it)| it.address == address)
        {
            if known.absent_until.is_none_or(|until| now < until) {
                (known.progress, known.heard) = (progress, now);
                return place;
            }
            next_absence = self.0.remove(place).next_absence;
        }
        let is_ahead = |it: &Downloader| {
            it.absent_until.is_none() && it.progress.received >= progress.received
        };
        let place = self.0.iter().rposition(is_ahead).map_or(0, |it| it + 1);
        let downloader = Downloader {
            address,
            progress,
            heard: now,
            slow_reports: 0,
            absent_until: None,
            next_absence,
            proven_rate: None,
        };
        self.0.insert(place, downloader);
        place
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAST: u64 = 100 << 20;

    /// A chain, and machines that do what it says. They are known by the last byte of their addresses.
    struct Rack {
        chain: Chain,
        now: Instant,
        machines: Vec<(u8, DownloadProgress)>,
    }

    impl Rack {
        fn of(count: u8) -> Self {
            let (chain, now, machines) = (Chain::default(), Instant::now(), Vec::new());
            let mut rack = Self {
                chain,
                now,
                machines,
            };
            (1..=count).for_each(|number| rack.start(number, 0));
            rack
        }

        fn start(&mut self, number: u8, received: u64) {
            let mut progress = DownloadProgress {
                size: FAST * 100,
                received,
                port: Some(1),
                ..DownloadProgress::default()
            };
            progress.peer = self
                .chain
                .advise([10, 0, 0, number].into(), &progress, self.now);
            self.machines.push((number, progress));
        }

        /// Lets some seconds pass. A machine gets no more than its link takes and its source has got. Returns the sources.
        fn run(&mut self, seconds: u8, link: impl Fn(u8) -> u64) -> Vec<u8> {
            let source = |progress: &DownloadProgress| match progress.peer?.ip() {
                IpAddr::V4(address) => Some(address.octets()[3]),
                IpAddr::V6(_) => None,
            };
            for _ in 0..seconds {
                self.now += Duration::from_secs(1);
                let mut rates = [FAST; 256];
                for (number, progress) in &mut self.machines {
                    let rate = link(*number).min(rates[usize::from(source(progress).unwrap_or(0))]);
                    rates[usize::from(*number)] = rate;
                    (progress.rate, progress.received) = (Some(rate), progress.received + rate);
                    progress.peer =
                        self.chain
                            .advise([10, 0, 0, *number].into(), progress, self.now);
                }
            }
            self.machines
                .iter()
                .map(|(_, it)| source(it).unwrap_or(0))
                .collect()
        }
    }

    #[test]
    fn only_the_first_machine_stays_with_the_node() {
        let mut rack = Rack::of(4);
        assert_eq!(rack.run(0, |_| FAST), [0, 0, 2, 3]);
        assert_eq!(rack.run(1, |_| FAST), [0, 1, 2, 3]);
        rack.start(5, 0);
        assert_eq!(rack.run(5, |_| FAST), [0, 1, 2, 3, 4]);
    }

    #[test]
    fn the_chain_closes_around_a_slow_machine_and_takes_it_back_at_its_end() {
        for (slow, around) in [
            (1, [0, 0, 2, 3]),
            (2, [0, 0, 1, 3]),
            (3, [0, 1, 0, 2]),
            (4, [0, 1, 2, 0]),
        ] {
            let mut rack = Rack::of(4);
            let link = |number| if number == slow { FAST / 10 } else { FAST };
            assert_eq!(rack.run(5, link), around, "{slow}");
            let mut sources = rack.run(6, |_| FAST);
            sources.sort_unstable();
            assert_eq!(sources, Vec::from_iter((0..=4).filter(|it| *it != slow)));
        }
    }

    #[test]
    fn a_first_machine_that_becomes_slow_later_is_found() {
        let mut rack = Rack::of(4);
        rack.run(3, |_| FAST);
        assert_eq!(
            rack.run(5, |number| if number == 1 { 0 } else { FAST }),
            [0, 0, 2, 3]
        );
    }

    #[test]
    fn a_busy_node_makes_no_machine_slow() {
        let mut rack = Rack::of(4);
        rack.run(3, |_| FAST);
        assert_eq!(rack.run(5, |_| FAST / 20), [0, 1, 2, 3]);
    }

    #[test]
    fn a_silent_machine_and_one_without_room_are_left_out() {
        let mut rack = Rack::of(5);
        rack.run(2, |_| FAST);
        rack.machines.remove(1);
        rack.machines[2].1.port = None;
        assert_eq!(rack.run(4, |_| FAST), [0, 1, 0, 3]);
    }

    #[test]
    fn a_machine_from_another_node_waits_for_nobody_who_has_less() {
        let mut rack = Rack::of(2);
        rack.run(10, |_| FAST);
        rack.start(3, 0);
        rack.start(4, FAST * 5);
        assert_eq!(rack.run(1, |_| FAST), [0, 1, 4, 2]);
    }
}
