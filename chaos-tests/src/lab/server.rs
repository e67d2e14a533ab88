//! An emulated machine in a rack: its BMC switches it, it starts again after a reboot, and its switch speaks LLDP.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::lab::machine::{Firmware, Machine};
use crate::lab::{Lab, wait_until};

/// The name of its switch.
pub const SWITCH: &str = "tor-r12";
/// The port of this switch.
pub const PORT: &str = "Ethernet7";

/// Real switches take 30 s.
const LLDP_EVERY: Duration = Duration::from_secs(1);

/// A server with BIOS, which is off at first. It follows its BMC while somebody waits for it.
pub struct LabServer<'a> {
    lab: &'a Lab,
    mac: &'a str,
    arguments: Vec<String>,
    /// What its BMC has done so far, in order.
    done: Box<dyn Fn() -> Vec<&'static str> + 'a>,
    followed: usize,
    machine: Option<Machine>,
    announced: Instant,
}

impl<'a> LabServer<'a> {
    /// `arguments` are for QEMU. `done` says what the BMC has done so far: `on`, `off`, `reset` and `pxe`.
    pub fn new(
        lab: &'a Lab,
        mac: &'a str,
        arguments: Vec<String>,
        done: impl Fn() -> Vec<&'static str> + 'a,
    ) -> Self {
        Self {
            lab,
            mac,
            arguments,
            done: Box::new(done),
            followed: 0,
            machine: None,
            announced: Instant::now(),
        }
    }

    /// Runs until its BMC has done just this, since the beginning.
    pub fn wait_for_bmc(&mut self, done: &[&str], timeout: Duration) -> Result<()> {
        let waited = self.run_until(&format!("{done:?}"), timeout, |it| {
            it.followed == done.len() && (it.done)() == done
        });
        waited.with_context(|| format!("the controller has done {:?}", (self.done)()))
    }

    /// Runs until it has written this to its serial port, since it last started.
    pub fn wait_for(&mut self, text: &str, timeout: Duration) -> Result<()> {
        self.run_until(&format!("{text:?}"), timeout, |it| {
            it.machine
                .as_ref()
                .is_some_and(|it| it.seen(text).is_some())
        })
    }

    /// Runs for so long.
    pub fn run_for(&mut self, time: Duration) -> Result<()> {
        let began = Instant::now();
        self.run_until("the time to pass", 100 * time, |_| began.elapsed() >= time)
    }

    /// The last lines of its serial port.
    pub fn tail(&self) -> String {
        self.machine
            .as_ref()
            .map_or("the machine is off".to_owned(), Machine::tail)
    }

    fn run_until(
        &mut self,
        what: &str,
        timeout: Duration,
        is_there: impl Fn(&Self) -> bool,
    ) -> Result<()> {
        let waited = wait_until(what, timeout, || {
            self.follow().map(|()| is_there(self).then_some(()))
        });
        waited.with_context(|| self.tail())
    }

    fn follow(&mut self) -> Result<()> {
        for step in (self.done)().into_iter().skip(self.followed) {
            self.followed += 1;
            match step {
                "off" => self.machine = None,
                "on" | "reset" => self.start()?,
                _ => {}
            }
        }
        // QEMU ends when its machine reboots.
        if self.machine.as_mut().is_some_and(|it| !it.is_on()) {
            self.start()?;
        }
        if let Some(machine) = self
            .machine
            .as_ref()
            .filter(|_| self.announced.elapsed() >= LLDP_EVERY)
        {
            self.announced = Instant::now();
            // A bridge would drop the frame, so it is sent on the port itself.
            machine.listen()?.send_frame(&lldp())?;
        }
        Ok(())
    }

    fn start(&mut self) -> Result<()> {
        // The one before must let go of the disk first.
        self.machine = None;
        let arguments = Vec::from_iter(self.arguments.iter().map(String::as_str));
        self.machine = Some(Machine::start(
            self.lab,
            Firmware::Bios,
            self.mac,
            &arguments,
        )?);
        Ok(())
    }
}

/// A frame of IEEE 802.1AB: chassis, port, time to live, name, end.
fn lldp() -> Vec<u8> {
    const NEAREST_BRIDGE: [u8; 6] = [0x01, 0x80, 0xc2, 0, 0, 0x0e];
    const OWN: [u8; 6] = [0x52, 0x54, 0, 0, 0xff, 0x01];
    let field = |kind: u8, parts: &[&[u8]]| {
        let value = parts.concat();
        [vec![kind << 1, value.len() as u8], value].concat()
    };
    [
        [&NEAREST_BRIDGE[..], &OWN, &[0x88, 0xcc]].concat(),
        field(1, &[&[4], &OWN]),
        field(2, &[&[5], PORT.as_bytes()]),
        field(3, &[&[0, 120]]),
        field(5, &[SWITCH.as_bytes()]),
        field(0, &[]),
    ]
    .concat()
}
