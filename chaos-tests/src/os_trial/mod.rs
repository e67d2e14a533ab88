//! `make try-os`: installs an OS on a virtual machine with the commands of a user, logs in, and checks the result.

mod disks;
mod evidence;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::{Value, json};

use crate::checks::proof::{self, Degree};
use crate::lab::install_site::{InstallSite, MAC, MACHINE, PACE};
use crate::lab::machine::{Accelerator, Firmware, Machine};
use crate::lab::mirror::Mirror;
use crate::lab::uplink::{self, Uplink};
use crate::lab::{NETWORK, ROUTER, poll_every, run};

use disks::TrialDisks;

/// Reserved for the machine, because some OSes keep the address that their installer had.
const ADDRESS: &str = "10.77.0.60";

/// Flatcar and Fedora CoreOS give the key to `core`, and the other OSes to root.
const USERS: [&str; 2] = ["root", "core"];
const WITHOUT_SSH: [&str; 1] = ["talos"];
/// Its `/usr` is read-only.
const WITHOUT_AGENT: [&str; 1] = ["flatcar"];

const PASSPHRASE: &str = "seven-green-herons";
/// How Debian's initramfs and systemd ask for it.
const PASSPHRASE_PROMPTS: [&str; 2] = ["Please unlock disk", "enter passphrase for disk"];

/// An OS may restart at its first boot, for example to apply kernel arguments.
const BOOTS_MAX: u32 = 4;

/// What to install, and on what.
#[derive(Clone, Debug)]
pub struct OsTrial {
    /// The name of the OS and of its bootenv.
    pub os: String,
    /// A file or folder for `muster media import`. Without it, `muster media add` fetches or builds the media.
    pub iso: Option<PathBuf>,
    /// Further flags for either command.
    pub media_flags: Vec<String>,
    /// The firmware of the machine.
    pub firmware: Firmware,
    /// A file with a value for the param `install-storage`.
    pub layout: Option<PathBuf>,
    /// A site file, which is applied after the params of the trial are set.
    pub site_file: Option<PathBuf>,
    /// The memory of the machine.
    pub memory_mib: u32,
    /// The folder in which the serial console and the logs are left.
    pub logs: PathBuf,
}

/// Where the installer gets its packages, for as long as this lives.
#[derive(Default)]
struct PackageSource {
    _mirror: Option<Mirror>,
    _uplink: Option<Uplink>,
}

impl OsTrial {
    /// Returns the line for `chaos-tests/proof.txt`. An error has the end of the serial console and the reports.
    pub fn run(&self) -> Result<String> {
        let os = self.os.as_str();
        ensure!(
            !WITHOUT_SSH.contains(&os),
            "`{os}` has no SSH server, so its install cannot be checked this way"
        );
        for file in [&self.iso, &self.layout, &self.site_file]
            .into_iter()
            .flatten()
        {
            ensure!(file.exists(), "there is no file {}", file.display());
        }
        evidence::clear(&self.logs)?;

        say("starting a node");
        let site = InstallSite::new(1)?;
        let disks = TrialDisks::create(&site, self.layout.as_deref())?;
        self.add_media(&site)?;
        let _packages = self.open_package_source(&site)?;
        self.set_params(&site, &disks)?;
        self.request_install(&site)?;

        let accelerator = Accelerator::fastest(site.cluster.lab())?;
        let mut machine = self.power_on(&site, &disks, accelerator)?;
        let checked = self.install_and_check(&site, &disks, &mut machine, accelerator);
        let evidence = evidence::save(&site, &machine, &self.logs)?;
        checked.map_err(|error| anyhow!("{evidence}\n\n{error:#}"))?;
        proof::record(os, self.firmware, Degree::Installed)
    }

    fn add_media(&self, site: &InstallSite) -> Result<()> {
        let mut command = match &self.iso {
            Some(iso) => vec!["media", "import", text_of(iso)?],
            None => vec!["media", "add", &self.os],
        };
        command.extend(self.media_flags.iter().map(String::as_str));
        // A disk image has its own partitions, so a layout needs Debian as a root archive.
        let is_built = self.os == "image" && self.iso.is_none();
        if is_built && self.layout.is_some() && !command.contains(&"--root") {
            command.push("--root");
        }
        say(&format!("muster {}", command.join(" ")));
        let added: Value = site.cluster.cli(&command)?.json()?;
        if let Some(os) = added["system"].as_str().filter(|_| self.iso.is_some()) {
            say(&format!("these are the install media of {os}"));
        }
        Ok(())
    }

    fn request_install(&self, site: &InstallSite) -> Result<()> {
        let request = ["machines", "install", MACHINE, "--bootenv", &self.os];
        let requested = site.cluster.cli(&request)?.ok().map_err(|refusal| {
            anyhow!(
                "{refusal:#}\nThe node of this trial is gone, so run no command on it. Change OS, ISO, FIRMWARE, \
                 LAYOUT or SITE, and try again"
            )
        })?;
        // These are the warnings of the request.
        eprint!("{}", requested.stderr);
        Ok(())
    }

    /// Debian gets its packages from the archive that this host's apt uses, so its machine needs no way out of the lab.
    /// The same holds for an image, which has its packages already.
    fn open_package_source(&self, site: &InstallSite) -> Result<PackageSource> {
        let lab = site.cluster.lab();
        let mut subnet = json!({
            "kind": "subnet",
            "name": "lab",
            "cidr": NETWORK,
            "pools": ["10.77.0.100-10.77.0.199"],
            "routers": [ROUTER],
            "router_advertisement": true,
        });
        let mut source = PackageSource::default();
        if self.os.starts_with("debian-") {
            let mirror = Mirror::serve(lab)?;
            // Only machines reach this mirror. As the mirror of the site, `machines install` would try to read it.
            let value = json!({&self.os: mirror.url()}).to_string();
            site.muster(&["params", "set", "mirror", &value, "--machine", MACHINE])?;
            source._mirror = Some(mirror);
        } else if self.os != "image" {
            source._uplink = Some(Uplink::open(lab)?);
            subnet["dns_servers"] = json!([uplink::NAME_SERVER]);
        }
        let reservation = json!({"kind": "reservation", "address": ADDRESS, "mac": MAC});
        site.cluster
            .apply(&format!("---\n{subnet}\n---\n{reservation}"))?;
        Ok(source)
    }

    fn set_params(&self, site: &InstallSite, disks: &TrialDisks) -> Result<()> {
        site.set(
            "ssh_authorized_keys",
            &json!([site.public_key()?]).to_string(),
        )?;
        site.set("console", "ttyS0,115200n8")?;
        // On a busy host the kernel would take its emulated timer for broken, and panic.
        site.set("kernel-args", "no_timer_check")?;
        let (param, value) = disks.param();
        site.set(param, &value.to_string())?;
        if disks.is_encrypted() {
            site.set("install-passphrase", PASSPHRASE)?;
        }
        if self.firmware == Firmware::SecureBoot {
            site.set("secure-boot", "true")?;
        }
        if self.has_agent() {
            site.cluster.upload_agent()?;
            site.set("install-agent", "true")?;
        }
        if let Some(file) = &self.site_file {
            // In the set of the machine and the subnet, the file would take away the fields that it does not repeat.
            site.muster(&["apply", "--set", "try-os", "-f", text_of(file)?])?;
        }
        Ok(())
    }

    fn has_agent(&self) -> bool {
        !WITHOUT_AGENT.contains(&self.os.as_str())
    }

    fn power_on(
        &self,
        site: &InstallSite,
        disks: &TrialDisks,
        accelerator: Accelerator,
    ) -> Result<Machine> {
        let memory = self.memory_mib.to_string();
        // RHEL 10 needs a processor of the level x86-64-v3. Page tables with five levels are slow to emulate.
        let mut arguments = vec![
            "-accel",
            accelerator.name(),
            "-cpu",
            "max,la57=off",
            "-m",
            &memory,
        ];
        if accelerator == Accelerator::Kvm {
            arguments.extend(["-smp", "2"]);
        }
        let disk_arguments = disks.qemu_arguments();
        arguments.extend(disk_arguments.iter().map(String::as_str));
        let machine = Machine::start(site.cluster.lab(), self.firmware, MAC, &arguments)?;
        let speed = match accelerator {
            Accelerator::Kvm => "with KVM",
            Accelerator::Emulation => "without KVM, which takes from ten minutes to hours",
        };
        say(&format!("installing by {}, {speed}", self.firmware));
        let serial_log = self.logs.join(evidence::SERIAL_LOG);
        machine.copy_serial_to(&serial_log)?;
        say(&format!("to watch: tail -f {}", serial_log.display()));
        Ok(machine)
    }

    fn install_and_check(
        &self,
        site: &InstallSite,
        disks: &TrialDisks,
        machine: &mut Machine,
        accelerator: Accelerator,
    ) -> Result<()> {
        let (install_minutes, boot_minutes) = match accelerator {
            Accelerator::Kvm => (60, 10),
            Accelerator::Emulation => (300, 30),
        };
        let boot_time = Duration::from_secs(boot_minutes * 60);
        site.wait_installed(machine, Duration::from_secs(install_minutes * 60))?;
        say(&format!(
            "installed after {} min; booting the disk",
            machine.age().as_secs() / 60
        ));
        boot_until_ssh_answers(site, machine, boot_time)?;

        let admin = admin_user(site)?;
        let users = Vec::from_iter(admin.as_deref().into_iter().chain(USERS));
        // Until its first boot has ended, the OS may change its name, its disks and its SSH server. A failed unit is no
        // concern of the trial.
        let await_boot =
            format!("timeout {boot_minutes}m systemctl is-system-running --wait || true");
        let target = site.log_in(&users, ADDRESS, &await_boot)?.target;
        say(&format!("ok: the key logs in as {target}"));
        let shell = |script: &str| run(site.ssh_command(&target).arg(script));

        check_host_name(&shell)?;
        say(&format!("ok: the host name is {MACHINE}"));
        check_firmware(self.firmware, &shell)?;
        disks.check(&shell)?;
        say("ok: the disks are laid out as planned, and the spare disk is untouched");
        if self.has_agent() {
            check_agent(site, boot_time)?;
            say("ok: the agent runs commands");
        }
        Ok(())
    }
}

/// Most OSes give the key only to this user, if a site file has named one.
fn admin_user(site: &InstallSite) -> Result<Option<String>> {
    let params: Vec<Value> = site.cluster.cli(&["machines", "params", MACHINE])?.json()?;
    let admin = params.iter().find(|param| param["name"] == "admin-user");
    Ok(admin.and_then(|param| Some(param["value"].as_str()?.to_owned())))
}

/// Powers the machine on whenever it has restarted, and types the passphrase whenever it is asked for.
fn boot_until_ssh_answers(
    site: &InstallSite,
    machine: &mut Machine,
    timeout: Duration,
) -> Result<()> {
    let mut boots = 0;
    let mut answered = machine.lines_with(&PASSPHRASE_PROMPTS).len();
    let answers = poll_every(PACE, "the installed OS to answer by SSH", timeout, || {
        if !machine.is_on() {
            boots += 1;
            if boots > BOOTS_MAX {
                return Ok(Some(false));
            }
            machine.power_on_again()?;
        }
        let asked = machine.lines_with(&PASSPHRASE_PROMPTS).len();
        if asked > answered {
            answered = asked;
            machine.type_line(PASSPHRASE)?;
        }
        Ok(site.has_ssh_server(ADDRESS).then_some(true))
    })?;
    ensure!(
        answers,
        "the installed OS has restarted {BOOTS_MAX} times, and never answered by SSH"
    );
    Ok(())
}

/// An OS without a name of its own takes the one that DHCP gives it, so the file counts too.
fn check_host_name(shell: &impl Fn(&str) -> Result<String>) -> Result<()> {
    for command in ["uname -n", "cat /etc/hostname"] {
        let name = shell(command)?;
        let name = name.trim();
        ensure!(
            name.split('.').next() == Some(MACHINE),
            "`{command}` gives the host name `{name}`, and not `{MACHINE}`"
        );
    }
    Ok(())
}

/// The line for the support matrix names a firmware, so the OS has to confirm it.
fn check_firmware(firmware: Firmware, shell: &impl Fn(&str) -> Result<String>) -> Result<()> {
    // The variable has four bytes of attributes, and then its value.
    let found = shell(
        "if [ ! -d /sys/firmware/efi ]; then echo bios
        elif od -An -j4 -tu1 /sys/firmware/efi/efivars/SecureBoot-* 2>/dev/null | grep -q 1; then echo secure-boot
        else echo uefi; fi",
    )?;
    let (found, wanted) = (found.trim(), firmware.boot_method());
    ensure!(
        found == wanted,
        "the OS has booted by {found}, and not by {wanted}"
    );
    Ok(())
}

fn check_agent(site: &InstallSite, timeout: Duration) -> Result<()> {
    // The command is refused until the agent has enrolled.
    poll_every(PACE, "the agent to run a command", timeout, || {
        let command = ["exec", MACHINE, "--wait-timeout", "5m", "--", "true"];
        site.cluster.cli(&command)?.json::<Value>().map(Some)
    })
    .map(drop)
}

fn text_of(path: &Path) -> Result<&str> {
    path.to_str()
        .with_context(|| format!("the path {} is not UTF-8; rename it", path.display()))
}

fn say(text: &str) {
    eprintln!("try-os: {text}");
}
