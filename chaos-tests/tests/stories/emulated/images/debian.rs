//! The Debian image is installed, boots, is set up as the common params say, and is reached by SSH.

use anyhow::{Result, ensure};
use muster_chaos::checks::proof::{self, Degree};
use muster_chaos::lab::machine::Firmware;
use muster_chaos::lab::mirror::Mirror;

use super::{ImageSite, SET_UP, STEP, has_all};
use crate::MAC;

pub(super) const HASH: &str = "$5$example$rootrootrootrootrootrootrootrootrootrootroo";
const LATE: &str =
    "kind: template\nname: late\ncontents: hello -g 'late on {{ machine.name }}' >/etc/late\n";

/// The address is outside the pool: only the param can have told the machine.
const NETWORK: &str = "
ethernets: {lan: {match: {macaddress: 'MAC'}}}
bonds:
  bond0:
    interfaces: [lan]
    parameters: {mode: active-backup, mii-monitor-interval: 100}
    addresses: [10.77.0.60/24]
    routes: [{to: default, via: 10.77.0.1}]
vlans: {storage: {id: 20, link: bond0, addresses: [198.51.100.10/24]}}";

/// Commands, and what each must print.
const FINDINGS: [(&str, &str); 12] = [
    (
        "systemctl is-system-running --wait || systemctl --failed",
        "running\n",
    ),
    ("hostname -f", "web1.lab.example.org"),
    ("head -n 1 /etc/os-release", "Debian GNU/Linux 12"),
    ("cat /etc/late", "late on web1"),
    ("sudo grep root: /etc/shadow", HASH),
    ("ip route show default", "via 10.77.0.1 dev bond0"),
    ("ip -brief address show storage", "198.51.100.10/24"),
    ("readlink /etc/localtime", "Europe/Oslo"),
    ("grep LAYOUT /etc/default/keyboard", "XKBLAYOUT=de"),
    ("grep -r ^NTP /etc/systemd", "NTP=10.77.0.1"),
    ("cat /proc/cmdline", "iommu=pt console=ttyS0,115200n8"),
    ("df -BG --output=size /", " 4G"),
];

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn the_common_params_set_up_the_image() -> Result<()> {
        ImageSite::run(|site| {
            let archive = Mirror::serve(site.cluster.lab())?;
            site.add("image")?;
            site.cluster.upload_agent()?;
            site.cluster.apply(LATE)?;
            site.muster(&format!("media mirror image {}", archive.url()))?;
            for (param, value) in [
                ("install-disk", "{serial: system}"),
                ("admin-user", "ops"),
                ("root-password-hash", HASH),
                ("network", &NETWORK.replace("MAC", MAC)),
                ("domain", "lab.example.org"),
                ("packages", "[hello]"),
                ("timezone", "Europe/Oslo"),
                ("keyboard", "de"),
                ("ntp-servers", "[10.77.0.1]"),
                ("kernel-args", "no_timer_check iommu=pt"),
                ("install-late", "late"),
            ] {
                site.set(param, value)?;
            }
            site.disk("data", 16)?;
            site.disk("system", 4096)?;
            site.install(Firmware::Uefi, &["data", "system"], "installed")?;

            let mut machine = site.start(Firmware::Uefi, &["system", "data"])?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let commands = FINDINGS.map(|(command, _)| command).join("\n");
            has_all(
                &site.ssh("ops@10.77.0.60", &commands)?,
                &FINDINGS.map(|(_, found)| found),
            )?;
            ensure!(
                site.ssh("root@10.77.0.60", "").is_err(),
                "root has the key too"
            );
            site.shell("cmp -n 16M data /dev/zero")?;
            proof::record("image", Firmware::Uefi, Degree::Installed).map(drop)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn with_only_a_key_root_is_reached_at_the_leased_address() -> Result<()> {
        ImageSite::run(|site| {
            site.add("image")?;
            site.disk("system", 4096)?;
            site.install(Firmware::Bios, &["system"], "installed")?;
            let root = site.root()?;
            let mut machine = site.start(Firmware::Bios, &["system"])?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let answer = site.ssh(&root, "hostname; passwd --status; cloud-init status --wait")?;
            has_all(&answer, &["web1\n", "root L", "status: done"])?;
            proof::record("image", Firmware::Bios, Degree::Installed).map(drop)
        })
    }
}
