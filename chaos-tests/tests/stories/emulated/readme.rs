//! The first install of the README. A bridge with a real dnsmasq plays the default network of libvirt.

use std::fs;
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::{Lab, LabHost, wait_until};

use super::pages::{check_output, on_terminal, serve, steps};
use crate::TIMEOUT;

const PAGE: &str = include_str!("../../../../README.md");

/// A host with a NIC, and with a bridge that has no port yet.
const NETWORK: &str = "
ip link add eno1 type bridge && ip address add 192.0.2.10/24 dev eno1 && ip link set eno1 up
ip link add virbr0 type bridge && ip address add 192.168.122.1/24 dev virbr0 && ip link set virbr0 up
ip link add gone type veth peer name other && ip link set gone master virbr0 && ip link delete gone";

/// As libvirt starts it, but with one address, so that the page can name it.
const DNSMASQ: &str = "--no-daemon --conf-file=/dev/null --leasefile-ro --no-resolv --strict-order --except-interface=lo --bind-dynamic \
    --interface=virbr0 --dhcp-range=192.168.122.2,192.168.122.254,255.255.255.0 --dhcp-no-override --dhcp-authoritative \
    --dhcp-host=52:54:00:00:00:51,192.168.122.51";

struct LibvirtHost {
    host: LabHost,
    _dnsmasq: Daemon,
    _node: Daemon,
}

impl LibvirtHost {
    /// Runs the first command of the page, which starts the node.
    fn start(lab: &Lab) -> Result<Self> {
        let host = lab.host("n1", None)?;
        host.run("sh", &["-ec", NETWORK])?;
        let dnsmasq = Daemon::start(
            host.command("dnsmasq")
                .args(DNSMASQ.split_whitespace())
                .stderr(Stdio::null()),
        )?;
        wait_until("dnsmasq to listen", TIMEOUT, || {
            Ok(host.run("ss", &["-uln"])?.contains(":67 ").then_some(()))
        })?;
        fs::create_dir(lab.dir().join(".ssh"))?;
        on_terminal(&host, "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519")?;
        let node = serve(
            &host,
            steps(PAGE).next().context("the page has no commands")?,
        )?;
        Ok(Self {
            host,
            _dnsmasq: dnsmasq,
            _node: node,
        })
    }

    fn errors_of_doctor(&self) -> Result<Vec<serde_json::Value>> {
        let findings: Vec<serde_json::Value> = serde_json::from_str(&on_terminal(
            &self.host,
            "muster doctor -o json 2>/dev/null | cat",
        )?)?;
        Ok(findings
            .into_iter()
            .filter(|finding| finding["severity"] == "error")
            .collect())
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_dnsmasq_on_the_same_host_is_found_and_is_an_error_only_beside_a_pool() -> Result<()> {
    let lab = Lab::new()?;
    let libvirt = LibvirtHost::start(&lab)?;
    let (init, expected) = steps(PAGE).nth(1).context("the page has one command")?;
    check_output(&on_terminal(&libvirt.host, init)?, expected)?;
    let errors = libvirt.errors_of_doctor()?;
    ensure!(errors.is_empty(), "{errors:?}");

    let pool = "mode: full, pools: [192.168.122.100-192.168.122.110]";
    let patch =
        |fields: &str| format!("muster subnets patch net-192-168-122-0 -p '{{{fields}}}' --yes");
    let refusal = on_terminal(&libvirt.host, &format!("! {}", patch(pool)))?;
    ensure!(
        refusal.contains("the DHCP server 192.168.122.1 already answers"),
        "{refusal}"
    );
    let on_purpose = format!("{pool}, foreign_servers: [192.168.122.1]");
    on_terminal(&libvirt.host, &patch(&on_purpose))?;
    on_terminal(&libvirt.host, &patch("foreign_servers: []"))?;
    // dnsmasq answers nobody while it pings an address for the last probe.
    let error = wait_until("the doctor to find dnsmasq", TIMEOUT, || {
        Ok(libvirt.errors_of_doctor()?.pop())
    })?;
    ensure!(
        error["finding"].to_string().contains("dnsmasq")
            && error["meaning"].to_string().contains("virbr0"),
        "{error}"
    );

    // A pool on another interface does not concern dnsmasq.
    on_terminal(
        &libvirt.host,
        "muster subnets delete net-192-168-122-0 --yes && muster init --interface eno1 --out other.yaml --yes",
    )?;
    check_output(&fs::read_to_string(lab.dir().join("other.yaml"))?, "pools")?;
    let errors = libvirt.errors_of_doctor()?;
    ensure!(errors.is_empty(), "{errors:?}");

    libvirt.host.run(
        "sh",
        &[
            "-ec",
            "ip address flush dev eno1 && ip address add 192.0.2.77/24 dev eno1",
        ],
    )?;
    let errors = libvirt.errors_of_doctor()?;
    ensure!(
        errors.iter().any(|error| error["finding"]
            .to_string()
            .contains("no longer has the node's address 192.0.2.10")),
        "{errors:?}"
    );
    Ok(())
}

mod long {
    use std::fs::File;
    use std::time::Duration;

    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::payload;

    use super::super::pages::{add_image, install};
    use super::*;

    const BOOT: Duration = Duration::from_secs(3000);

    /// `ssh` would read the files of the real user. It must know the host key.
    const SSH: &str =
        "ssh -F none -i ~/.ssh/id_ed25519 -o BatchMode=yes -o UserKnownHostsFile=.ssh/known_hosts";

    /// The page has none. No other story gives user data to a root archive.
    const USER_DATA: &str = "#cloud-config\nruncmd: [echo hello >/etc/motd]\n";

    #[test]
    #[ignore = "needs the lab"]
    fn an_empty_host_gets_a_machine_with_user_data() -> Result<()> {
        let lab = Lab::new()?;
        let libvirt = LibvirtHost::start(&lab)?;
        let (host, mut machine) = (&libvirt.host, None);
        for (command, expected) in steps(PAGE).skip(1) {
            let output = match command.split_once(' ') {
                Some(("ssh", rest)) => on_terminal(host, &format!("{SSH} {rest}"))?,
                // With the kernel for real machines, an emulated one needs more than half an hour for the install.
                _ if command == "muster media add image --root" => {
                    add_image(host, "--root", &payload::debian_root()?)?
                }
                _ if command.ends_with("--wait") => {
                    fs::write(lab.dir().join("web.yaml"), USER_DATA)?;
                    let command = format!("{command} --user-data-file web.yaml");
                    let (output, booted) = install(host, &command, || install_and_boot(host))?;
                    machine = Some(booted);
                    output
                }
                _ => on_terminal(host, command)?,
            };
            println!("$ {command}\n{output}");
            check_output(&output, expected)?;
            ensure!(
                !output.contains("warning:") && !output.contains("error"),
                "{output}"
            );
        }
        ensure!(machine.is_some(), "the page installs no machine");
        let motd = on_terminal(host, &format!("{SSH} root@192.168.122.51 cat /etc/motd"))?;
        check_output(&motd, "hello")
    }

    /// In place of `virt-install`. QEMU ends when the installer restarts it.
    fn install_and_boot(host: &LabHost) -> Result<Machine> {
        host.run("ip", &["link", "set", "eth0", "master", "virbr0"])?;
        let disk = host.lab().dir().join("vda");
        File::create(&disk)?.set_len(6 << 30)?;
        let drive = format!(
            "file={},format=raw,if=none,cache=unsafe,id=vda",
            disk.display()
        );
        let hardware = [
            "-m",
            "2048",
            "-drive",
            &drive,
            "-device",
            "virtio-blk-pci,drive=vda,bootindex=2",
        ];
        let start = || Machine::start(host.lab(), Firmware::Bios, "52:54:00:00:00:51", &hardware);
        start()?.wait_off(BOOT)?;
        let mut machine = start()?;
        machine.wait_for("Datasource DataSourceNoCloud", BOOT)?;
        wait_until("the host keys", TIMEOUT, || {
            Ok(on_terminal(host, "muster machines known-hosts web1").ok())
        })?;
        Ok(machine)
    }
}
