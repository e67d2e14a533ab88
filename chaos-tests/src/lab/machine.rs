//! Machines that boot from the lab's network: real firmware in QEMU.

use std::fmt::{self, Display};
use std::fs;
use std::io::{Read, Write as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use parking_lot::{Mutex, MutexGuard};

use crate::clients::ethernet::PacketSocket;
use crate::lab::ipv6::Families;
use crate::lab::{Lab, wait_until};

/// The firmware of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firmware {
    /// SeaBIOS and the NIC's iPXE ROM.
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
    /// `bios`, `uefi` or `secure-boot`, as the support matrix tells them apart.
    pub fn boot_method(self) -> &'static str {
        match self {
            Self::Bios => "bios",
            Self::Uefi | Self::UefiHttp | Self::UefiHttpThenPxe | Self::Arm64 => "uefi",
            Self::SecureBoot => "secure-boot",
        }
    }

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

/// How QEMU runs the code of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accelerator {
    /// It translates the code, which works on any host. The times in the stories are made for that.
    Emulation,
    /// The processor of the host runs the code.
    Kvm,
}

impl Accelerator {
    /// Its name in QEMU, and in the variable `MUSTER_ACCEL`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Emulation => "tcg",
            Self::Kvm => "kvm",
        }
    }

    /// The one that `MUSTER_ACCEL` names.
    fn chosen() -> Result<Option<Self>> {
        match std::env::var("MUSTER_ACCEL").unwrap_or_default().as_str() {
            "" => Ok(None),
            "tcg" => Ok(Some(Self::Emulation)),
            "kvm" => Ok(Some(Self::Kvm)),
            other => bail!("MUSTER_ACCEL is `kvm` or `tcg`, not `{other}`"),
        }
    }

    /// The one that `MUSTER_ACCEL` names, else KVM if it works. Some virtual hosts have a `/dev/kvm` under which
    /// firmware hangs, so a machine has to show that it comes as far as DHCP.
    pub fn fastest(lab: &Lab) -> Result<Self> {
        const PROBE_MAC: &str = "52:54:00:00:00:ff";
        if let Some(chosen) = Self::chosen()? {
            return Ok(chosen);
        }
        let mut probe = Machine::start(lab, Firmware::Bios, PROBE_MAC, &["-accel", "kvm"])?;
        Ok(
            match probe.wait_for("Configuring (net0", Duration::from_secs(15)) {
                Ok(_) => Self::Kvm,
                Err(_) => Self::Emulation,
            },
        )
    }
}

/// Arguments that switch OVMF's IPv6 off, as on networks without it: it would wait a minute for it.
const NO_IPV6: [&str; 4] = [
    "-fw_cfg",
    "name=opt/org.tianocore/IPv6PXESupport,string=n",
    "-fw_cfg",
    "name=opt/org.tianocore/IPv6HTTPSupport,string=n",
];

/// The NIC that hypervisors offer, which OVMF drives by itself.
pub const VIRTIO: &str = "virtio-net-pci";

/// How long firmware may take to come to its boot order, emulated on a busy host.
const FIRMWARE: Duration = Duration::from_secs(180);

/// A machine that is switched on; dropping it pulls the plug.
#[derive(Debug)]
pub struct Machine {
    lab: Lab,
    tap: String,
    qemu: Command,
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
    /// A file that gets the text too.
    copy: Option<fs::File>,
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
    /// Switches a machine on; its only boot device is a NIC with this MAC.
    pub fn boot(lab: &Lab, firmware: Firmware, mac: &str) -> Result<Self> {
        Self::start(lab, firmware, mac, &[])
    }

    /// As [`Machine::boot`], with further arguments to QEMU, such as a disk.
    pub fn start(lab: &Lab, firmware: Firmware, mac: &str, arguments: &[&str]) -> Result<Self> {
        Self::with_nic(lab, firmware, mac, VIRTIO, arguments)
    }

    /// As [`Machine::start`], with another NIC than that of virtual machines.
    pub fn with_nic(
        lab: &Lab,
        firmware: Firmware,
        mac: &str,
        nic: &str,
        arguments: &[&str],
    ) -> Result<Self> {
        let tap = lab.tap()?;
        let mut device = format!("{nic},netdev=net,mac={mac},bootindex=1");
        let (emulator, board) = firmware.board();
        let mut qemu = lab.on_switch(emulator);
        qemu.args(board);
        if firmware != Firmware::Arm64 {
            // With this instruction, QEMU 7.2 corrupts the flags of the CPU, and Linux 6.12 panics. A later `-cpu` wins.
            qemu.args(["-cpu", "qemu64,-cx16"]);
        }
        // QEMU would take the first of two accelerators. KVM runs only the architecture of the host.
        if !arguments.contains(&"-accel") {
            let chosen = Accelerator::chosen()?.filter(|_| firmware != Firmware::Arm64);
            qemu.args(["-accel", chosen.unwrap_or(Accelerator::Emulation).name()]);
        }
        qemu.args(["-m", "512", "-display", "none", "-serial", "stdio"])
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
            // Without a ROM on the NIC it is OVMF's own driver that boots.
            if nic == VIRTIO {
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
        let errors = fs::File::create(lab.dir().join(format!("{tap}-qemu.log")))?;
        qemu.args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(errors);
        let child = qemu.spawn().context("starting QEMU")?;
        let mut machine = Self {
            lab: lab.clone(),
            tap,
            qemu,
            child,
            powered_on: Instant::now(),
            console: Arc::default(),
        };
        machine.record_serial_port()?;
        Ok(machine)
    }

    /// Powers it on after it has restarted or powered off, either of which ends QEMU. It keeps its UEFI variables, and
    /// its age and its serial console go on.
    pub fn power_on_again(&mut self) -> Result<()> {
        ensure!(!self.is_on(), "the machine is on");
        self.child = self.qemu.spawn().context("starting QEMU")?;
        self.record_serial_port()
    }

    fn record_serial_port(&mut self) -> Result<()> {
        let serial = self
            .child
            .stdout
            .take()
            .context("QEMU has no serial port")?;
        let log = fs::File::options()
            .create(true)
            .append(true)
            .open(self.lab.dir().join(format!("{}-serial.log", self.tap)))?;
        let (console, powered_on) = (Arc::clone(&self.console), self.powered_on);
        std::thread::spawn(move || record(serial, log, &console, powered_on));
        Ok(())
    }

    /// Writes the text of its serial console to this file as it comes. Unlike the files of the lab, it outlives Ctrl-C.
    pub fn copy_serial_to(&self, path: &Path) -> Result<()> {
        let mut file =
            fs::File::create(path).with_context(|| format!("making {}", path.display()))?;
        let mut console = self.console();
        file.write_all(console.text.as_bytes())?;
        console.copy = Some(file);
        Ok(())
    }

    /// What QEMU itself has said, for example why it did not start.
    pub fn qemu_errors(&self) -> String {
        fs::read_to_string(self.lab.dir().join(format!("{}-qemu.log", self.tap)))
            .unwrap_or_default()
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
        let known = console.text.len();
        console.take(&buffer[..length], powered_on.elapsed());
        if let Some(mut copy) = console.copy.as_ref() {
            let _ = copy.write_all(&console.text.as_bytes()[known..]);
        }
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
