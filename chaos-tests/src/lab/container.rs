//! Machines that start in seconds: Debian with systemd in a container, on a host of the lab.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};

use crate::lab::cluster::LabCluster;
use crate::lab::{Lab, LabHost, payload, run, wait_until};

const START: Duration = Duration::from_secs(120);

/// A machine with a disk of its own. Dropping it pulls the plug.
#[derive(Debug)]
pub struct Container {
    host: LabHost,
    dir: PathBuf,
    /// The first process of its namespaces. All others end with it.
    running: Option<Child>,
}

impl Container {
    /// Plugs one in, and boots it.
    pub fn boot(lab: &Lab, name: &str, address: Ipv4Addr) -> Result<Self> {
        let mut container = Self {
            host: lab.host(name, Some(address))?,
            dir: lab.dir().join(name),
            running: None,
        };
        fs::create_dir_all(&container.dir)?;
        container.switch_on().map(|()| container)
    }

    /// Boots the machine `mNUMBER`, with the label `rack=r1`, and gives it the agent.
    pub fn enrolled(cluster: &LabCluster, number: u8) -> Result<Self> {
        let name = format!("m{number}");
        cluster.apply(&format!("kind: machine\nname: {name}\nmacs: ['52:54:00:00:01:{number:02x}']\nlabels: {{rack: r1}}\n"))?;
        let machine = Self::boot(cluster.lab(), &name, [10, 77, 0, 200 + number].into())?;
        machine.shell(&cluster.enrollment(&name)?)?;
        Ok(machine)
    }

    /// Its place in the network.
    pub fn host(&self) -> &LabHost {
        &self.host
    }

    /// Boots it from its disk.
    pub fn switch_on(&mut self) -> Result<()> {
        let lab = self
            .host
            .lab()
            .dir()
            .file_name()
            .context("the lab has no name")?;
        let name = format!(
            "{}-{}",
            String::from_utf8_lossy(lab.as_bytes()),
            self.host.name()
        );
        let console = File::create(self.dir.join("console"))?;
        // `ip netns exec` would hide the cgroups.
        let mut command = Command::new("nsenter");
        command.arg(format!("--net={}", self.host.network().display()));
        command.args([
            "unshare",
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
        ]);
        command
            .args(["sh", "-c", include_str!("container.sh"), &name])
            .arg(payload::clean_debian()?)
            .arg(&self.dir);
        command
            .stdin(Stdio::null())
            .stdout(console.try_clone()?)
            .stderr(console);
        self.running = Some(command.spawn().context("starting a container")?);
        let is_up = || {
            self.shell("test -S /run/systemd/private; systemctl is-system-running --wait || true")
                .map(Some)
        };
        wait_until("a container to boot", START, is_up)
            .map(drop)
            .with_context(|| fs::read_to_string(self.dir.join("console")).unwrap_or_default())
    }

    /// Ends all of its processes at once.
    pub fn pull_plug(&mut self) -> Result<()> {
        let init = self.init();
        if let Some(mut child) = self.running.take() {
            child.kill()?;
            child.wait()?;
        }
        // Its namespaces are gone when its first process is.
        let is_gone = |pid| fs::read_link(format!("/proc/{pid}/ns/mnt")).is_err();
        wait_until("a container to end", START, || {
            Ok(init.is_none_or(is_gone).then_some(()))
        })
    }

    /// Runs a script in it, as root.
    pub fn shell(&self, script: &str) -> Result<String> {
        let mut command = Command::new("nsenter");
        command.args([
            "--target",
            &self
                .init()
                .context("the container is not running")?
                .to_string(),
        ]);
        command.args([
            "--mount",
            "--uts",
            "--ipc",
            "--net",
            "--pid",
            "--",
            "env",
            "-i",
            "HOME=/root",
        ]);
        run(command.args([
            "PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin",
            "sh",
            "-ec",
            script,
        ]))
    }

    /// A file on its disk. Empty if it does not exist.
    pub fn file(&self, path: &str) -> String {
        fs::read_to_string(self.dir.join("upper").join(path.trim_start_matches('/')))
            .unwrap_or_default()
    }

    /// The process id of its systemd.
    fn init(&self) -> Option<u32> {
        let mut pid = self.running.as_ref()?.id();
        while fs::read_to_string(format!("/proc/{pid}/comm")).ok()? != "systemd\n" {
            let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).ok()?;
            pid = children.split_whitespace().next()?.parse().ok()?;
        }
        Some(pid)
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        let _ = self.pull_plug();
    }
}
