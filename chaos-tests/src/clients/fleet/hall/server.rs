//! One server of a hall, from the moment at which its BMC starts it until it is switched again.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::{Hall, oses};
use crate::clients::dhcp::LabDhcpClient;
use crate::clients::ethernet;
use crate::clients::fleet::machine::{Machine, Model};
use crate::clients::fleet::progress::Journal;
use crate::clients::fleet::segment::Segment;

/// How often a server looks at its BMC.
const LOOK: Duration = Duration::from_millis(50);

/// After this time a boot that has not reached an OS begins again.
const BOOT: Duration = Duration::from_secs(30);

/// The pause before a server tries something again.
pub const AGAIN: Duration = Duration::from_secs(1);

/// A server that is on.
pub struct HallServer<'a> {
    pub hall: &'a Hall,
    pub number: usize,
    /// How often its BMC had started it when this began.
    start: usize,
}

impl<'a> HallServer<'a> {
    /// Boots a server each time that it is switched on or reset, until the hall is closed.
    pub fn follow(hall: &'a Hall, segment: &Segment<'_>, number: usize) {
        let mut last = None;
        while !hall.is_closed.load(Ordering::Relaxed) {
            match present_start(hall, number) {
                Some(start) if last != Some(start) => {
                    last = Some(start);
                    let server = Self {
                        hall,
                        number,
                        start,
                    };
                    server.run(segment);
                }
                _ => std::thread::sleep(LOOK),
            }
        }
    }

    /// Boots one OS after the other, until it is the one on the disk.
    fn run(&self, segment: &Segment<'_>) {
        while self.is_on() {
            match self.boot(segment) {
                Ok(NextAction::Stay) => return,
                Ok(NextAction::Restart) => {}
                Err(error) => {
                    self.note(&error);
                    // If it was switched meanwhile, the loop ends.
                    self.pause(AGAIN).ok();
                }
            }
        }
    }

    fn boot(&self, segment: &Segment<'_>) -> Result<NextAction> {
        let mac = ethernet::mac(&self.hall.bmcs.get(self.number).mac)?;
        let machine = Machine {
            model: Model::BiosIpxe,
            client: LabDhcpClient::new(mac),
            host: &self.hall.host,
            segment,
            content: &self.hall.content,
            end: Instant::now() + BOOT,
        };
        let Some(os) = machine.start(&mut Journal::new(&Arc::default()))? else {
            return Ok(NextAction::Stay);
        };
        oses::run(self, &os)?;
        Ok(NextAction::Restart)
    }

    fn is_on(&self) -> bool {
        !self.hall.is_closed.load(Ordering::Relaxed)
            && present_start(self.hall, self.number) == Some(self.start)
    }

    /// Lets time pass. Fails as soon as the server is switched.
    pub fn pause(&self, time: Duration) -> Result<()> {
        let end = Instant::now() + time;
        loop {
            ensure!(self.is_on(), "it was switched");
            if Instant::now() >= end {
                return Ok(());
            }
            std::thread::sleep(LOOK);
        }
    }

    /// Keeps what has gone wrong. That a server was switched is no setback.
    pub fn note(&self, error: &anyhow::Error) {
        if self.is_on() {
            self.hall.history(self.number).setback = Some(format!("{error:#}"));
        }
    }
}

/// What a server does after a boot.
enum NextAction {
    Stay,
    Restart,
}

/// How often a BMC has started its machine. None while that is off.
fn present_start(hall: &Hall, number: usize) -> Option<usize> {
    let bmc = hall.bmcs.get(number);
    let done = bmc.done.iter();
    let starts = done.filter(|it| matches!(**it, "on" | "reset")).count();
    bmc.is_on.then_some(starts)
}
