//! Machines that can run Kubernetes: containers of `scripts/kubernetes-machine.sh`.
//!
//! Unlike a [`Container`](crate::lab::container::Container), such a machine has all cgroups that a kubelet needs, and a
//! power cut also takes its addresses and packet filters. It does not boot again by itself after `reboot`.

use std::fs::File;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::lab::cluster::LabCluster;
use crate::lab::{Lab, ROUTER, payload, run};
use crate::project;

/// Machines have the addresses from 10.77.0.201 on. Those above are free for shared addresses.
const MAX_MACHINES: u8 = 40;

/// Adds 10.78.0.0/24 to the switch, for the second NIC of each machine. Muster is not in this network.
pub fn add_second_network(lab: &Lab) -> Result<()> {
    for line in [
        "link add br1 address 56:54:00:00:00:01 up type bridge mcast_snooping 0",
        "address add 10.78.0.1/24 dev br1",
    ] {
        run(lab.on_switch("ip").args(line.split(' ')))?;
    }
    Ok(())
}

/// A machine with a disk of its own. Dropping it pulls the plug.
#[derive(Debug)]
pub struct KubernetesMachine {
    name: String,
    address: Ipv4Addr,
    mac: String,
    /// The lab must last as long as the machine, whose files are in its folder.
    lab: Lab,
    /// The folder of `container-lab.sh`, if it boots that in place of the OS for Kubernetes.
    container_lab: Option<PathBuf>,
}

impl KubernetesMachine {
    /// Plugs in the machine `mNUMBER`, and boots it. Call [`add_second_network`] first.
    pub fn boot(lab: &Lab, number: u8) -> Result<Self> {
        ensure!(
            (1..=MAX_MACHINES).contains(&number),
            "machines have the numbers 1 to {MAX_MACHINES}"
        );
        payload::kubernetes_root()?;
        payload::kubernetes()?;
        let machine = Self::plug_in(lab, number, None)?;
        let second = format!("10.78.0.{}/24", 200 + number);
        run(machine.script("add-nic").args(["br1", &second]))?;
        machine.switch_on()?;
        Ok(machine)
    }

    /// Plugs in the machine `m1` with one NIC, and boots it with Docker in place of Kubernetes.
    pub fn with_docker(lab: &Lab) -> Result<Self> {
        let machine = Self::plug_in(lab, 1, Some(payload::container_lab()?))?;
        machine.switch_on()?;
        Ok(machine)
    }

    fn plug_in(lab: &Lab, number: u8, container_lab: Option<PathBuf>) -> Result<Self> {
        let machine = Self {
            container_lab,
            name: format!("m{number}"),
            address: Ipv4Addr::new(10, 77, 0, 200 + number),
            mac: format!("52:54:00:00:01:{number:02x}"),
            lab: lab.clone(),
        };
        let mut make = machine.script("make");
        make.arg(lab.switch())
            .arg("br0")
            .arg(format!("{}/24", machine.address))
            .arg(ROUTER.to_string())
            .arg(&machine.mac);
        run(&mut make)?;
        Ok(machine)
    }

    /// Boots the machine `mNUMBER`, makes it known to the cluster with a reservation and the label `rack=r1`, and
    /// gives it the agent.
    pub fn enrolled(cluster: &LabCluster, number: u8) -> Result<Self> {
        let machine = Self::boot(cluster.lab(), number)?;
        cluster.apply(&format!(
            "kind: machine\nname: {}\nmacs: ['{}']\nlabels: {{rack: r1}}\n",
            machine.name, machine.mac
        ))?;
        cluster.apply(&format!(
            "kind: reservation\naddress: {}\nmachine: {}\n",
            machine.address, machine.name
        ))?;
        machine.enroll(cluster)?;
        Ok(machine)
    }

    /// Installs the agent. The cluster must know the machine, and have the program of the agent.
    pub fn enroll(&self, cluster: &LabCluster) -> Result<()> {
        self.shell(&cluster.enrollment(&self.name)?).map(drop)
    }

    /// Its host name, also that of its port on the switch.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its own address, on `eth0`.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// Whether it runs, and has this address now.
    pub fn has_address(&self, address: Ipv4Addr) -> bool {
        self.shell(&format!("ip -oneline address show to {address}"))
            .is_ok_and(|found| !found.is_empty())
    }

    /// Whether it runs. It does not after a `reboot`.
    pub fn is_on(&self) -> bool {
        run(&mut self.script("is-on")).is_ok()
    }

    /// Boots it from its disk, and waits until systemd has started all units.
    pub fn switch_on(&self) -> Result<()> {
        run(&mut self.script("boot")).map(drop).with_context(|| {
            let console = std::fs::read_to_string(self.dir().join("console")).unwrap_or_default();
            format!("booting {}: {console}", self.name)
        })
    }

    /// Ends all of its processes at once, and takes it off the network.
    pub fn pull_plug(&self) -> Result<()> {
        run(&mut self.script("kill")).map(drop)
    }

    /// Pulls the plug, and leaves its disk as after a new install, without the agent. It keeps its addresses.
    pub fn wipe(&self) -> Result<()> {
        run(&mut self.script("wipe")).map(drop)
    }

    /// Runs a script in it, as root.
    pub fn shell(&self, script: &str) -> Result<String> {
        run(self.script("run").args(["sh", "-ec", script]))
    }

    /// Imports an archive of container images, because the lab has no registry to pull from.
    pub fn import_images(&self, archive: &Path) -> Result<()> {
        let import = ["ctr", "--namespace", "k8s.io", "images", "import", "-"];
        self.feed(&import, archive)
    }

    /// Runs a command in it, with a file of this host as its input.
    pub fn feed(&self, command: &[&str], file: &Path) -> Result<()> {
        run(self.script("run").args(command).stdin(File::open(file)?)).map(drop)
    }

    /// Runs `kubectl` on a control plane, as the administrator. A shell splits the arguments.
    pub fn kubectl(&self, arguments: &str) -> Result<String> {
        self.shell(&format!(
            "kubectl --kubeconfig /etc/kubernetes/admin.conf {arguments}"
        ))
    }

    /// The last lines that the agent and the parts of Kubernetes have logged, to explain a failure.
    pub fn logs(&self) -> String {
        let script = "for unit in muster-agent containerd kubelet keepalived haproxy; do \
            journalctl --no-pager --quiet --lines 15 --unit $unit; done";
        self.shell(script)
            .unwrap_or_else(|error| format!("{}: {error}\n", self.name))
    }

    fn dir(&self) -> PathBuf {
        self.lab.dir().join(&self.name)
    }

    fn script(&self, verb: &str) -> Command {
        let mut command = Command::new(project::file("chaos-tests/scripts/kubernetes-machine.sh"));
        command.arg(verb).arg(self.dir()).stdin(Stdio::null());
        if let Some(dir) = &self.container_lab {
            command.env("MACHINE_SYSTEM", dir.join("root"));
            command.env("MACHINE_PROGRAMS", dir.join("programs"));
        }
        command
    }
}

impl Drop for KubernetesMachine {
    fn drop(&mut self) {
        let _ = self.pull_plug();
    }
}
