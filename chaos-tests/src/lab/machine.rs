//! Machines that boot from the lab's network: real firmware in QEMU, without hardware acceleration.

use std::fmt::{self, Display};
use std::fs;
use std::io::{Read, Write as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use parking_lot::{Mutex, MutexGuard};

use crate::clients::ethernet::PacketSocket;
use crate::lab::ipv6::Families;
use crate::lab::{Lab, wait_until};

/// The firmware of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firmware {
    /// SeaBIOS and the network card's iPXE ROM.
    Bios,
    /// OVMF with its own PXE client.
    Uefi,
    /// OVMF with its own HTTP Boot client, which asks as HTTPClient; PXE is switched off in it.
    UefiHttp,
    /// OVMF that tries HTTP Boot first, then PXE.
    UefiHttpThenPxe,
    /// OVMF with its own PXE client. It enforces Secure Boot, with the keys that servers are sold with.
    SecureBoot,
    /// The UEFI firmware of an arm64 machine, with its own PXE client. Linux calls its serial port `ttyAMA0`.
    Arm64,
}

impl Firmware {
    /// The emulator, and the board that it emulates.
    fn board(self) -> (&'static str, &'static [&'static str]) {
        const PC: &str = "qemu-system-x86_64";
        /// Only the firmware may write its variables, and so its keys.
        const LOCKED: &str = "driver=cfi.pflash01,property=secure,value=on";
        match self {
            // graphics=off makes SeaBIOS, and so the ROM's iPXE, write to the serial port.
            Self::Bios => (PC, &["-machine", "pc,graphics=off"]),
            Self::Uefi | Self::UefiHttp | Self::UefiHttpThenPxe => (PC, &["-machine", "q35"]),
            Self::SecureBoot => (PC, &["-machine", "q35,smm=on", "-global", LOCKED]),
            // Later processors sign pointers, which is slow to emulate.
            Self::Arm64 => (
                "qemu-system-aarch64",
                &["-machine", "virt", "-cpu", "cortex-a57"],
            ),
        }
    }

    /// The files with the code of a UEFI firmware and with the variables that it starts with.
    fn flash(self) -> Option<[PathBuf; 2]> {
        let files = match self {
            Self::Bios => return None,
            Self::Uefi | Self::UefiHttp | Self::UefiHttpThenPxe => {
                ["OVMF/OVMF_CODE_4M.fd", "OVMF/OVMF_VARS_4M.fd"]
            }
            Self::SecureBoot => ["OVMF/OVMF_CODE_4M.ms.fd", "OVMF/OVMF_VARS_4M.ms.fd"],
            Self::Arm64 => ["AAVMF/AAVMF_CODE.fd", "AAVMF/AAVMF_VARS.fd"],
        };
        Some(files.map(|file| Path::new("/usr/share").join(file)))
    }
}

impl Display for Firmware {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Bios => "BIOS PXE",
            Self::Uefi => "UEFI PXE",
            Self::UefiHttp => "UEFI HTTP",
            Self::UefiHttpThenPxe => "UEFI HTTP, then PXE",
            Self::SecureBoot => "UEFI PXE with Secure Boot",
            Self::Arm64 => "arm64 UEFI PXE",
        })
    }
}

/// Arguments that switch OVMF's IPv6 off, as on networks without it: it would wait a minute for it.
const NO_IPV6: [&str; 4] = [
    "-fw_cfg",
    "name=opt/org.tianocore/IPv6PXESupport,string=n",
    "-fw_cfg",
    "name=opt/org.tianocore/IPv6HTTPSupport,string=n",
];

/// The network card that hypervisors offer, which OVMF drives by itself.
pub const VIRTIO: &str = "virtio-net-pci";

/// How long firmware may take to come to its boot order, emulated on a busy host.
const FIRMWARE: Duration = Duration::from_secs(180);

/// A machine that is switched on; dropping it pulls the plug.
#[derive(Debug)]
pub struct Machine {
    lab: Lab,
    tap: String,
    child: Child,
    powered_on: Instant,
    console: Arc<Mutex<Console>>,
}

/// What a machine wrote to its serial port, without terminal control, and when.
#[derive(Debug, Default)]
struct Console {
    text: String,
    /// (length of `text` after a read, time since power-on), ascending.
    marks: Vec<(usize, Duration)>,
    escape: Escape,
}

/// Where in a terminal control sequence the serial port is.
#[derive(Debug, Default, PartialEq, Eq)]
enum Escape {
    #[default]
    None,
    Started,
    Parameters(String),
}

impl Machine {
    /// Switches a machine on; its only boot device is a network card with this MAC.
    pub fn boot(lab: &Lab, firmware: Firmware, mac: &str) -> Result<Self> {
        Self::start(lab, firmware, mac, &[])
    }

    /// As [`Machine::boot`], with further arguments to QEMU, such as a disk.
    pub fn start(lab: &Lab, firmware: Firmware, mac: &str, arguments: &[&str]) -> Result<Self> {
        Self::with_card(lab, firmware, mac, VIRTIO, arguments)
    }

    /// As [`Machine::start`], with another network card than that of virtual machines.
    pub fn with_card(
        lab: &Lab,
        firmware: Firmware,
        mac: &str,
        card: &str,
        arguments: &[&str],
    ) -> Result<Self> {
        let tap = lab.tap()?;
        let mut device = format!("{card},netdev=net,mac={mac},bootindex=1");
        let (emulator, board) = firmware.board();
        let mut qemu = lab.on_switch(emulator);
        qemu.args(board);
        qemu.args([
            "-accel", "tcg", "-m", "512", "-display", "none", "-serial", "stdio",
        ])
        .arg("-monitor")
        .arg(format!(
            "unix:{},server=on,wait=off",
            monitor(lab, &tap).display()
        ))
        .args(["-no-reboot", "-nodefaults"])
        .args([
            "-netdev",
            &format!("tap,id=net,ifname={tap},script=no,downscript=no"),
        ]);
        if let Some([code, fresh]) = firmware.flash() {
            let variables = lab.dir().join(format!("{tap}-vars.fd"));
            let from = match firmware {
                Firmware::UefiHttpThenPxe => http_first(lab, mac)?,
                _ => fresh,
            };
            fs::copy(&from, &variables).with_context(|| format!("copying {}", from.display()))?;
            // Without a ROM on the card it is OVMF's own driver that boots.
            if card == VIRTIO {
                device.push_str(",romfile=");
            }
            for (file, readonly) in [(code, "on"), (variables, "off")] {
                let file = file.display();
                qemu.args([
                    "-drive",
                    &format!("if=pflash,format=raw,readonly={readonly},file={file}"),
                ]);
            }
        }
        qemu.args(["-device", &device]);
        let lacks_ipv4 = lab.families() == Families::Ipv6;
        if firmware == Firmware::UefiHttp || lacks_ipv4 {
            qemu.args(["-fw_cfg", "name=opt/org.tianocore/IPv4PXESupport,string=n"]);
        }
        if firmware == Firmware::UefiHttp || (firmware != Firmware::Bios && !lacks_ipv4) {
            qemu.args(NO_IPV6);
        }
        let mut child = qemu
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::from(fs::File::create(
                lab.dir().join(format!("{tap}-qemu.log")),
            )?))
            .spawn()
            .context("starting QEMU")?;
        let powered_on = Instant::now();
        let console = Arc::new(Mutex::new(Console::default()));
        let serial = child.stdout.take().context("QEMU has no serial port")?;
        let log = fs::File::create(lab.dir().join(format!("{tap}-serial.log")))?;
        std::thread::spawn({
            let console = Arc::clone(&console);
            move || record(serial, log, &console, powered_on)
        });
        Ok(Self {
            lab: lab.clone(),
            tap,
            child,
            powered_on,
            console,
        })
    }

    /// Its port on the switch.
    pub fn port(&self) -> &str {
        &self.tap
    }

    /// Opens its port, to capture its traffic.
    pub fn listen(&self) -> Result<PacketSocket> {
        self.lab.inside(|| PacketSocket::on(&self.tap))
    }

    /// Limits its download rate, so that a transfer can be interrupted.
    pub fn slow_link(&self, megabits: u32) -> Result<()> {
        self.lab.slow(&self.tap, megabits)
    }

    /// Its process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Time since power-on.
    pub fn age(&self) -> Duration {
        self.powered_on.elapsed()
    }

    /// When it was switched on.
    pub fn powered_on(&self) -> Instant {
        self.powered_on
    }

    /// All that it wrote to its serial port so far, without terminal control.
    pub fn serial(&self) -> String {
        self.console().text.clone()
    }

    /// The lines written so far that contain any of `needles`.
    pub fn lines_with(&self, needles: &[&str]) -> Vec<String> {
        let console = self.console();
        let chosen = |line: &&str| needles.iter().any(|needle| line.contains(needle));
        console
            .text
            .lines()
            .filter(chosen)
            .map(|line| line.trim_end().to_owned())
            .collect()
    }

    /// When, since power-on, `text` had been written; None if it has not.
    pub fn seen(&self, text: &str) -> Option<Duration> {
        let console = self.console();
        let end = console.text.find(text)? + text.len();
        console
            .marks
            .iter()
            .find(|(length, _)| *length >= end)
            .map(|(_, at)| *at)
    }

    /// Waits for `text` on the serial port and returns when it came, since power-on.
    pub fn wait_for(&mut self, text: &str, timeout: Duration) -> Result<Duration> {
        let waited = wait_until(&format!("{text:?} on the serial port"), timeout, || {
            let over = self.child.try_wait().context("asking after QEMU")?;
            match (self.seen(text), over) {
                (Some(at), _) => Ok(Some(Ok(at))),
                (None, Some(status)) => Ok(Some(Err(status))),
                (None, None) => Ok(None),
            }
        });
        match waited {
            Ok(Ok(at)) => Ok(at),
            // What it wrote last may still be on its way through the pipe.
            Ok(Err(status)) => wait_until(
                "the last of the serial port",
                Duration::from_millis(500),
                || Ok(self.seen(text)),
            )
            .with_context(|| {
                format!(
                    "the machine ended ({status}) without {text:?}; its serial port:\n{}",
                    self.tail()
                )
            }),
            Err(error) => Err(error.context(format!("serial port:\n{}", self.tail()))),
        }
    }

    /// Types a line on its serial port.
    pub fn type_line(&mut self, line: &str) -> Result<()> {
        let keyboard = self
            .child
            .stdin
            .as_mut()
            .context("QEMU has no serial port")?;
        Ok(write!(keyboard, "{line}\r")?)
    }

    /// Waits until the machine has switched itself off.
    pub fn wait_off(&mut self, timeout: Duration) -> Result<ExitStatus> {
        wait_until("the machine to switch off", timeout, || {
            self.child.try_wait().context("asking after QEMU")
        })
        .with_context(|| format!("serial port:\n{}", self.tail()))
    }

    /// Presses its power button once, and waits until Linux has powered it off.
    pub fn shut_down(&mut self, timeout: Duration) -> Result<()> {
        let mut socket = UnixStream::connect(monitor(&self.lab, &self.tap))
            .context("connecting to QEMU's monitor")?;
        socket.write_all(b"system_powerdown\n")?;
        // QEMU would also end after a reboot.
        self.wait_for("reboot: Power down", timeout)?;
        self.wait_off(timeout).map(drop)
    }

    /// Whether it has not switched itself off.
    pub fn is_on(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// The last lines that it wrote to its serial port.
    pub fn tail(&self) -> String {
        let console = self.console();
        let lines: Vec<&str> = console
            .text
            .lines()
            .filter(|line| !line.trim().is_empty())
            .collect();
        lines[lines.len().saturating_sub(40)..].join("\n")
    }

    fn console(&self) -> MutexGuard<'_, Console> {
        self.console.lock()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = self.lab.remove_tap(&self.tap);
    }
}

impl Console {
    fn take(&mut self, bytes: &[u8], at: Duration) {
        for byte in bytes {
            match (&mut self.escape, byte) {
                (Escape::None, 0x1b) => self.escape = Escape::Started,
                (Escape::None, b'\n' | b'\t' | b' '..=b'~') => self.text.push(char::from(*byte)),
                (Escape::None, _) => {}
                (Escape::Started, b'[') => self.escape = Escape::Parameters(String::new()),
                (Escape::Started, _) => self.escape = Escape::None,
                (Escape::Parameters(place), b'H') => {
                    let column = place.split_once(';').and_then(|(_, it)| it.parse().ok());
                    self.escape = Escape::None;
                    self.move_cursor(column.unwrap_or(1));
                }
                (Escape::Parameters(_), b'@'..=b'~') => self.escape = Escape::None,
                (Escape::Parameters(so_far), _) => so_far.push(char::from(*byte)),
            }
        }
        self.marks.push((self.text.len(), at));
    }

    /// A move counts as a new line, unless the line goes on there. SeaBIOS may place the cursor inside a word.
    fn move_cursor(&mut self, column: usize) {
        let line = self.text.rsplit('\n').next().unwrap_or_default();
        let goes_on = !line.is_empty() && column == line.len() + 1;
        if !goes_on && !self.text.ends_with('\n') {
            self.text.push('\n');
        }
    }
}

/// The socket at which the QEMU of a machine takes commands.
fn monitor(lab: &Lab, tap: &str) -> PathBuf {
    lab.dir().join(format!("{tap}-monitor"))
}

/// Variables of an OVMF with HTTP Boot before PXE. OVMF orders entries as it finds them, so an unplugged machine makes
/// them, once for each MAC.
fn http_first(lab: &Lab, mac: &str) -> Result<PathBuf> {
    let path = lab
        .dir()
        .join(format!("http-first-{}.fd", mac.replace(':', "")));
    if !path.exists() {
        let mut machine = Machine::boot(lab, Firmware::UefiHttp, mac)?;
        lab.plug(&machine.tap, false)?;
        machine.wait_for("UEFI HTTPv4", FIRMWARE)?;
        let variables = lab.dir().join(format!("{}-vars.fd", machine.tap));
        drop(machine);
        let octets = fs::read(variables).context("reading OVMF's variables")?;
        fs::write(&path, without_ipv6(octets)?).context("keeping OVMF's variables")?;
    }
    Ok(path)
}

/// Switches off the entry of HTTP Boot over IPv6, which [`NO_IPV6`] leaves there: its attributes (UEFI
/// 2.10 §3.1.3) stand 6 octets before its name, and the lowest bit says that it is active.
fn without_ipv6(mut variables: Vec<u8>) -> Result<Vec<u8>> {
    let name: Vec<u8> = "UEFI HTTPv6"
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let place = variables
        .windows(name.len())
        .position(|part| part == name)
        .context("OVMF knows no HTTPv6")?;
    let attributes = variables
        .get_mut(place - 6)
        .context("a name without attributes")?;
    *attributes &= !1;
    Ok(variables)
}

fn record(mut serial: impl Read, mut log: fs::File, console: &Mutex<Console>, powered_on: Instant) {
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = serial.read(&mut buffer) {
        let _ = log.write_all(&buffer[..length]);
        let mut console = console.lock();
        console.take(&buffer[..length], powered_on.elapsed());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn console_keeps_the_text_and_drops_terminal_control() {
        let mut console = Console::default();
        console.take(b"\x1b[2J\x1b[01;01HBdsDxe: \x1b[0", Duration::from_secs(1));
        console.take(b";37mloading\r\n", Duration::from_secs(2));
        assert_eq!(console.text, "\nBdsDxe: loading\n");
        assert_eq!(
            console.marks.last(),
            Some(&(console.text.len(), Duration::from_secs(2)))
        );
    }

    #[test]
    fn a_cursor_move_to_the_end_of_a_line_does_not_break_it() {
        let mut console = Console::default();
        console.take(b"m\x1b[25;02Huster\x1b[25;01Hnext", Duration::ZERO);
        assert_eq!(console.text, "muster\nnext");
    }
}
