//! BMCs that others have written: OpenIPMI's `ipmi_sim` and OpenStack's `sushy-emulator`. Each has one machine,
//! which is off at first.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, Result};

use super::{PASSWORD, USER};
use crate::lab::{Lab, LabHost, payload, run, wait_until};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 8);
/// Where `ipmi_sim` speaks with the inside of its machine.
const INSIDE_PORT: u16 = 9002;
const START: Duration = Duration::from_secs(120);

/// The MAC that `ipmi_sim` says it has.
pub const MAC: &str = "52:54:00:00:01:08";

/// The GUID that `ipmi_sim` reports.
pub const GUID: &str = "3f1c9a52b7d04e6a8c215d9e07a4b6f3";

/// The machine and the network settings of `ipmi_sim`, which calls it with `get NAME…` or `set NAME VALUE…`.
const CHASSIS: &str = r#"cd "$(dirname "$0")"
verb=$1
shift
while [ $# -gt 0 ]; do
    if [ "$verb" = get ]; then
        echo "$1:$(cat "$1")"
    else
        echo "$2" >"$1"
        echo "set $1 $2" >>log
        shift
    fi
    shift
done
"#;

/// A running emulator.
#[derive(Debug)]
pub struct Emulator {
    /// What `machines bmc set --address` takes.
    pub address: String,
    /// The arguments with which QEMU lets the machine ask it, if it can be asked from inside.
    pub inside: Vec<String>,
    /// Where it runs.
    pub host: LabHost,
    /// `ipmi_sim` connects to this when it starts, as the serial port of its machine.
    serial: Option<TcpListener>,
    /// Words in its log for `on`, `off`, `reset` and `pxe`.
    words: [&'static str; 4],
    dir: PathBuf,
    child: Child,
}

impl Emulator {
    /// A BMC that speaks IPMI, with cipher suite 3 only.
    pub fn ipmi_sim(lab: &Lab) -> Result<Self> {
        let (host, dir) = place(lab)?;
        let chassis = format!("\"/bin/sh {}/chassis\"", dir.display());
        let serial = host.inside(|| Ok(TcpListener::bind((ADDRESS, 0))?))?;
        serial.set_nonblocking(true)?;
        let serial_address = serial.local_addr()?;
        let lan = format!(
            "name \"m\"\nset_working_mc 0x20\nstartlan 1\naddr {ADDRESS} 623\npriv_limit admin\n\
             allowed_auths_admin md5\nguid {GUID}\nlan_config_program {chassis}\nendlan\n\
             sol \"tcp:{serial_address}\" 115200\n\
             chassis_control {chassis}\nserial 15 {ADDRESS} {INSIDE_PORT} codec VM\n\
             user 2 true \"{USER}\" \"{PASSWORD}\" admin 10 md5\n"
        );
        let board = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n";
        for (name, text) in [
            ("lan", &*lan),
            ("board", board),
            ("chassis", CHASSIS),
            ("power", "0"),
            ("boot", "default"),
            ("ip_addr", &ADDRESS.to_string()),
            ("mac_addr", MAC),
            // ipmitool stops at the first setting that is missing.
            ("ip_addr_src", "static"),
            ("subnet_mask", "255.255.255.0"),
            ("default_gw_ip_addr", "0.0.0.0"),
            ("backup_gw_ip_addr", "0.0.0.0"),
            ("default_gw_mac_addr", "00:00:00:00:00:00"),
            ("backup_gw_mac_addr", "00:00:00:00:00:00"),
        ] {
            fs::write(dir.join(name), text)?;
        }
        let mut command = host.command("ipmi_sim");
        command.args(["-n", "-c", "lan", "-f", "board", "-s", "state"]);
        let words = ["set power 1", "set power 0", "set reset", "set boot pxe"];
        let mut emulator = Self::start(&host, command, dir, ADDRESS.to_string(), words)?;
        let arguments = format!(
            "-chardev socket,id=bmc,host={ADDRESS},port={INSIDE_PORT},reconnect=1 \
             -device ipmi-bmc-extern,id=bmc,chardev=bmc -device isa-ipmi-kcs,bmc=bmc"
        );
        // The listener above has satisfied the wait in `start`.
        wait_until("ipmi_sim to listen", START, || {
            Ok((!host.run("ss", &["-Hlun"])?.is_empty()).then_some(()))
        })?;
        emulator.serial = Some(serial);
        emulator.inside = arguments.split(' ').map(str::to_owned).collect();
        Ok(emulator)
    }

    /// A BMC that speaks Redfish. It reaches a state up to 11 s after the order.
    pub fn sushy(lab: &Lab) -> Result<Self> {
        let (host, dir) = place(lab)?;
        let tools = payload::sushy()?;
        let hash = format!(
            "import bcrypt; print('{USER}:' + bcrypt.hashpw(b'{PASSWORD}', bcrypt.gensalt(4)).decode())"
        );
        fs::write(
            dir.join("users"),
            run(Command::new(tools.join("python")).args(["-c", &hash]))?,
        )?;
        let made = rcgen::generate_simple_self_signed(["controller".to_owned()])?;
        fs::write(dir.join("certificate"), made.cert.pem())?;
        fs::write(dir.join("key"), made.signing_key.serialize_pem())?;
        let settings = format!(
            "SUSHY_EMULATOR_AUTH_FILE = 'users'\nSUSHY_EMULATOR_STATE_DIR = 'state'\n\
             SUSHY_EMULATOR_SSL_CERT = 'certificate'\nSUSHY_EMULATOR_SSL_KEY = 'key'\n\
             SUSHY_EMULATOR_LISTEN_IP = '{ADDRESS}'\nSUSHY_EMULATOR_LISTEN_PORT = 443\n\
             import logging; logging.basicConfig(level='INFO')\n"
        );
        fs::write(dir.join("settings"), settings)?;
        let mut command = host.command(tools.join("sushy-emulator"));
        command
            .args(["--fake", "--config"])
            .arg(dir.join("settings"));
        let words = [
            "set to \"On\"",
            "set to \"ForceOff\"",
            "set to \"ForceRestart\"",
            "device to \"Pxe\"",
        ];
        Self::start(&host, command, dir, format!("https://{ADDRESS}"), words)
    }

    fn start(
        host: &LabHost,
        mut command: Command,
        dir: PathBuf,
        address: String,
        words: [&'static str; 4],
    ) -> Result<Self> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(dir.join("log"))?;
        let child = command
            .current_dir(&dir)
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn();
        let emulator = Self {
            address,
            inside: Vec::new(),
            host: host.clone(),
            serial: None,
            words,
            dir,
            child: child.context("starting an emulator")?,
        };
        let listens = || Ok((!host.run("ss", &["-Hltun"])?.is_empty()).then_some(()));
        wait_until("the emulator to listen", START, listens).with_context(|| emulator.log())?;
        Ok(emulator)
    }

    /// The machine's end of the serial port. It can be taken once.
    pub fn serial_port(&self) -> Result<TcpStream> {
        let listener = self.serial.as_ref().context("it has no serial port")?;
        wait_until("the serial port", START, || {
            Ok(listener.accept().ok().map(|(port, _)| port))
        })
    }

    /// What it has done, in order: `off`, `on`, `reset`, and `pxe` for the next boot.
    pub fn done(&self) -> Vec<&'static str> {
        let named = || self.words.into_iter().zip(["on", "off", "reset", "pxe"]);
        let log = self.log();
        log.lines()
            .filter_map(|line| Some(named().find(|(words, _)| line.contains(words))?.1))
            .collect()
    }

    /// All that it has written.
    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }
}

impl Drop for Emulator {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn place(lab: &Lab) -> Result<(LabHost, PathBuf)> {
    let dir = lab.dir().join("emulator");
    fs::create_dir_all(dir.join("state"))?;
    Ok((lab.host("emulator", Some(ADDRESS))?, dir))
}
