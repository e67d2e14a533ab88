//! A steady stream of new clients during outages, and a report of which were affected.

use std::fmt::{self, Display};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;

use crate::clients::dhcp::load::{self, Arrivals, Binding, DhcpLoadOutcome, Task, Timeouts};
use crate::clients::dhcp::summary::{Duplicate, Latency, given_twice};
use crate::clients::dhcp::{LabDhcpClient, Port};
use crate::clients::ethernet::mac_text;

/// The clients.
#[derive(Clone, Debug)]
pub struct Stream {
    /// Clients a second.
    pub per_second: f64,
    /// When clients retransmit.
    pub timeouts: Timeouts,
    /// How long a client may take beyond its first time-out.
    pub bound: Duration,
}

/// A period with one state of the servers.
#[derive(Clone, Debug)]
pub struct Phase {
    /// The state of the servers.
    pub name: String,
    /// Since when; the next phase ends it.
    pub from: Instant,
}

/// Which clients were affected.
#[derive(Clone, Debug, Serialize)]
pub struct DhcpStreamReport {
    /// Clients that started.
    pub started: usize,
    /// Clients that got their ACK.
    pub served: usize,
    /// Retransmitted messages.
    pub repeats: usize,
    /// How often a client did not get its offer and restarted.
    pub refused: usize,
    /// MACs of those that gave up, and what they asked for last.
    pub gave_up: Vec<String>,
    /// Those that took longer than the bound plus their first time-out.
    pub late: Vec<Late>,
    /// Addresses that two clients were given.
    pub given_twice: Vec<Duplicate>,
    /// The longest time in which nobody got an ACK, in seconds.
    pub longest_silence: f64,
    /// By the phase in which clients started.
    pub phases: Vec<PhaseReport>,
}

/// A client that was served late.
#[derive(Clone, Debug, Serialize)]
pub struct Late {
    /// The client.
    pub mac: String,
    /// When it started, in seconds since the first did.
    pub set_out: f64,
    /// Seconds to its ACK.
    pub took: f64,
}

/// The clients that started in one phase.
#[derive(Clone, Debug, Serialize)]
pub struct PhaseReport {
    /// The state of the servers.
    pub name: String,
    /// Clients that were served.
    pub served: usize,
    /// Clients that retransmitted.
    pub repeated: usize,
    /// From a client's first message to its ACK.
    pub latency: Latency,
}

impl Stream {
    /// Starts clients until `until` is true, then waits for those in flight.
    pub fn run(
        &self,
        port: &Port,
        clients: impl Iterator<Item = LabDhcpClient>,
        mut until: impl FnMut(&DhcpLoadOutcome) -> bool,
    ) -> Result<DhcpLoadOutcome> {
        let over = std::cell::Cell::new(false);
        let tasks = clients.map(Task::acquire).take_while(|_| !over.get());
        load::run(
            port,
            tasks,
            Arrivals::PerSecond(self.per_second),
            &self.timeouts,
            |outcome| {
                over.set(over.get() || until(outcome));
                false
            },
        )
    }

    /// Makes the report. `phases` are in order, the first from the beginning.
    pub fn report(&self, outcome: &DhcpLoadOutcome, phases: &[Phase]) -> Result<DhcpStreamReport> {
        let begin = phases.first().map(|phase| phase.from);
        let since = |at: Instant| begin.map_or(Duration::ZERO, |begin| at.duration_since(begin));
        let first_wait = self.timeouts.waits.first().copied().unwrap_or_default();
        let late = outcome
            .given
            .iter()
            .filter(|given| given.took > self.bound + first_wait)
            .map(|given| Late {
                mac: mac_text(given.mac),
                set_out: since(given.set_out()).as_secs_f64(),
                took: given.took.as_secs_f64(),
            });
        let gave_up = outcome.gave_up.iter().map(|one| {
            let at = since(one.at).as_secs_f64();
            format!("{} ({:?}, after {at:.1} s)", mac_text(one.mac), one.asking)
        });
        let silences = outcome
            .given
            .windows(2)
            .map(|pair| pair[1].at.duration_since(pair[0].at));
        Ok(DhcpStreamReport {
            started: outcome.started,
            served: outcome.given.len(),
            repeats: outcome.repeats,
            refused: outcome.refused,
            gave_up: gave_up.collect(),
            late: late.collect(),
            given_twice: given_twice(&outcome.given),
            longest_silence: silences.max().unwrap_or_default().as_secs_f64(),
            phases: phase_reports(&outcome.given, phases)?,
        })
    }
}

fn phase_reports(given: &[Binding], phases: &[Phase]) -> Result<Vec<PhaseReport>> {
    let ends = phases.iter().skip(1).map(|phase| Some(phase.from));
    let ends = ends.chain([None]);
    let report = |(phase, end): (&Phase, Option<Instant>)| {
        let inside = given.iter().filter(|given| {
            let set_out = given.set_out();
            set_out >= phase.from && end.is_none_or(|end| set_out < end)
        });
        let inside: Vec<&Binding> = inside.collect();
        Ok(PhaseReport {
            name: phase.name.clone(),
            served: inside.len(),
            repeated: inside
                .iter()
                .filter(|given| !given.waited.is_zero())
                .count(),
            latency: Latency::of(inside.iter().map(|given| given.took))?,
        })
    };
    phases.iter().zip(ends).map(report).collect()
}

impl DhcpStreamReport {
    /// Whether all were served in time, each with its own address.
    pub fn good(&self) -> bool {
        self.gave_up.is_empty() && self.late.is_empty() && self.given_twice.is_empty()
    }
}

impl Display for DhcpStreamReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for phase in &self.phases {
            writeln!(
                f,
                "{:>28}: {:5} served, {:3} of them repeated; {}",
                phase.name, phase.served, phase.repeated, phase.latency
            )?;
        }
        writeln!(
            f,
            "{} set out, {} served; {} messages repeated, {} times refused; \
             the longest time without any ACK was {:.2} s",
            self.started, self.served, self.repeats, self.refused, self.longest_silence
        )?;
        for client in &self.gave_up {
            writeln!(f, "GAVE UP: {client}")?;
        }
        for late in &self.late {
            writeln!(
                f,
                "LATE: {} set out at {:.1} s and took {:.2} s",
                late.mac, late.set_out, late.took
            )?;
        }
        for twice in &self.given_twice {
            let [one, other] = &twice.macs;
            writeln!(f, "{} WAS GIVEN TO {one} AND TO {other}", twice.address)?;
        }
        write!(
            f,
            "{} gave up, {} were late, {} addresses were given twice",
            self.gave_up.len(),
            self.late.len(),
            self.given_twice.len()
        )
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use dhcproto::v4::MessageType;

    use super::*;
    use crate::clients::dhcp::load::GaveUp;

    #[test]
    fn late_clients_those_who_gave_up_and_silence_are_told() -> Result<()> {
        let begin = Instant::now();
        let at = |millis| begin + Duration::from_millis(millis);
        let given = |number: u32, at, took| Binding {
            mac: LabDhcpClient::numbered(0, number).mac,
            address: Ipv4Addr::from(number),
            server: None,
            took: Duration::from_millis(took),
            waited: Duration::ZERO,
            at,
        };
        let stream = Stream {
            per_second: 20.0,
            timeouts: Timeouts::rom(),
            bound: Duration::from_millis(1500),
        };
        let mut outcome = DhcpLoadOutcome {
            started: 3,
            given: vec![given(1, at(10), 10), given(2, at(5600), 5500)],
            ..DhcpLoadOutcome::default()
        };
        let phases = ["steady", "dead"].into_iter().zip([0, 50]);
        let phases: Vec<Phase> = phases
            .map(|(name, from)| Phase {
                name: name.to_owned(),
                from: at(from),
            })
            .collect();
        let report = stream.report(&outcome, &phases)?;
        assert!(report.good());
        let served: Vec<usize> = report.phases.iter().map(|phase| phase.served).collect();
        assert_eq!(served, [1, 1]);
        assert!((report.longest_silence - 5.59).abs() < 0.001);

        outcome.given.push(given(3, at(9000), 5501));
        assert_eq!(stream.report(&outcome, &phases)?.late.len(), 1);
        outcome.given.pop();
        outcome.gave_up.push(GaveUp {
            mac: LabDhcpClient::numbered(0, 4).mac,
            asking: MessageType::Discover,
            at: at(60_000),
        });
        assert!(!stream.report(&outcome, &phases)?.good());
        Ok(())
    }
}
