//! Simulated servers that nobody has to start by hand: each boots when its BMC switches it on.
//!
//! They boot the real content `image` and `rescue`, with made-up media. `server` follows the BMC of one of them,
//! and `oses` plays the installer and the agent.

mod oses;
mod server;

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, anyhow};
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;

use self::server::HallServer;
use super::machine::Content;
use super::segment::Segment;
use super::{fleet_host, pattern};
use crate::clients::dhcp::Port;
use crate::clients::ethernet::PacketSocket;
use crate::lab::bmcs::{LabBmcs, PASSWORD, USER};
use crate::lab::cluster::LabCluster;
use crate::lab::{self, LabHost, content};

/// How many racks the servers stand in.
const RACKS: usize = 5;

/// On a subnet with another DHCP server, a report needs no lease. So the servers need not boot to be discovered.
const DISCOVERING_SUBNET: &str =
    "kind: subnet\nname: lab\ncidr: 10.77.0.0/24\nmode: proxy\ndiscovery: true\n";

/// What has happened to one server.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// How often its disk was installed.
    pub installs: usize,
    /// How often its disk was erased by `purge`.
    pub purges: usize,
    /// The files for cloud-init on its disk, as one text. None while the disk is blank.
    pub seed: Option<String>,
    /// The last thing that went wrong, also if a further try has succeeded.
    pub setback: Option<String>,
}

/// The servers `p0`, `p1` …, each with one disk, the USB stick `STICK000`, `STICK001` … and a BMC. Their label `rack` is `r0` to `r4`.
#[derive(Debug)]
pub struct Hall {
    /// Their BMCs, with the same numbers.
    pub bmcs: LabBmcs,
    host: LabHost,
    content: Content,
    /// The certificate of the cluster's authority.
    authority: PathBuf,
    histories: Vec<Mutex<History>>,
    holds_installers: AtomicBool,
    is_closed: AtomicBool,
}

/// Ends the servers of a hall, also if a story panics.
struct Closing<'a>(&'a Hall);

impl Drop for Closing<'_> {
    fn drop(&mut self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
    }
}

impl Hall {
    /// Gives a cluster the subnet, the media and up to 100 machines. All are off, and discovery has found their disks blank.
    pub fn new(cluster: &LabCluster, count: usize) -> Result<Self> {
        let hall = Self {
            bmcs: LabBmcs::start(cluster.lab(), count)?,
            host: fleet_host(cluster.lab())?,
            content: Content {
                kernel: pattern(16 << 10, 1),
                initrd: pattern(16 << 10, 2),
            },
            authority: cluster.node(0).data_dir().join("ca.pem"),
            histories: Vec::from_iter((0..count).map(|_| Mutex::default())),
            holds_installers: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
        };
        hall.import_medium(cluster, "image", "disk.img.gz")?;
        hall.import_medium(cluster, "rescue", "root.squashfs")?;
        // The rescue system starts an agent only if the cluster has one.
        let program = cluster.lab().dir().join("made-up-agent");
        fs::write(&program, "made up")?;
        content::upload(cluster, &program, "muster/agent-x86_64")?;
        cluster.cli(&["content", "install", "pools"])?.ok()?;
        hall.discover(cluster)?;
        let mut documents = vec![content::subnet_without_advertisements()];
        documents.extend((0..count).map(|number| hall.document(number)));
        cluster.apply(&documents.join("---\n"))?;
        Ok(hall)
    }

    fn import_medium(&self, cluster: &LabCluster, os: &str, image: &str) -> Result<()> {
        let folder = cluster.lab().dir().join(format!("medium-{os}"));
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("vmlinuz"), &self.content.kernel)?;
        fs::write(folder.join("initrd.img"), &self.content.initrd)?;
        fs::write(folder.join("about.txt"), "version: lab\n")?;
        fs::write(folder.join(image), "made up")?;
        let folder = folder.display().to_string();
        let import = ["media", "import", &folder, "--as", os];
        cluster.cli(&import)?.ok().map(drop)
    }

    /// Reports the hardware of each server. The machine that gets its MAC has that as its inventory.
    fn discover(&self, cluster: &LabCluster) -> Result<()> {
        cluster.apply(DISCOVERING_SUBNET)?;
        let url = format!("https://{}:8092/agent/v1/report", cluster.node(0).address());
        for number in 0..self.histories.len() {
            let mut curl = self.curl();
            lab::run(curl.args(["--data-raw", &self.report(number), &url]))?;
        }
        let delete = ["subnets", "delete", "lab", "--yes"];
        cluster.cli(&delete)?.ok().map(drop)
    }

    fn report(&self, number: usize) -> String {
        let bmc = self.bmcs.get(number);
        let disk = json!({"name": "sda", "size_mb": 960_000, "serial": disk_serial(number), "blank": true});
        let stick = json!({"name": "sdb", "size_mb": 64_000, "serial": format!("STICK{number:03}"), "blank": true, "removable": true});
        let hardware = json!({
            "vendor": "Contoso", "model": "R100", "serial": bmc.serial, "arch": "x86_64", "firmware": "bios",
            "memory_gb": 512, "disks": [disk, stick], "cards": [{"name": "eth0", "mac": bmc.mac}],
        });
        json!({"mac": bmc.mac, "secret": format!("p{number}"), "hardware": hardware}).to_string()
    }

    /// `curl` on the host of the servers. It trusts the nodes.
    fn curl(&self) -> Command {
        let mut curl = self.host.command("curl");
        curl.args(["--silent", "--show-error", "--fail", "--max-time", "20"]);
        curl.args(["--noproxy", "*", "--http1.0", "--no-alpn"]);
        curl.arg("--cacert").arg(&self.authority);
        curl
    }

    fn document(&self, number: usize) -> String {
        let mac = self.bmcs.get(number).mac.clone();
        let url = self.bmcs.url(number);
        let certificate = &self.bmcs.certificate;
        let rack = number % RACKS;
        let disk = disk_serial(number);
        format!(
            "kind: machine\nname: p{number}\nmacs: ['{mac}']\nlabels: {{rack: r{rack}}}\n\
             params: {{erase-disks: [{disk}]}}\n\
             bmc: {{address: '{url}', user: {USER}, password: {PASSWORD}, certificate: '{certificate}'}}\n"
        )
    }

    /// Lets the servers follow their BMCs while a story runs. A hall does this once.
    pub fn play<T>(&self, story: impl FnOnce() -> Result<T>) -> Result<T> {
        let port = Port::Direct(PacketSocket::open(&self.host)?.only_datagrams()?);
        let segment = Segment::new(&port);
        std::thread::scope(|scope| {
            let servers = scope.spawn(|| self.host.inside(|| self.run_servers(&segment)));
            let closing = Closing(self);
            let result = story();
            drop(closing);
            servers.join().map_err(|_| anyhow!("the servers broke"))??;
            result
        })
    }

    fn run_servers(&self, segment: &Segment<'_>) -> Result<()> {
        std::thread::scope(|scope| {
            let listening = scope.spawn(|| segment.listen());
            let start = |number| scope.spawn(move || HallServer::follow(self, segment, number));
            let servers = Vec::from_iter((0..self.histories.len()).map(start));
            let ends = Vec::from_iter(servers.into_iter().map(|server| server.join()));
            segment.close();
            for end in ends {
                end.map_err(|_| anyhow!("a server broke"))?;
            }
            listening
                .join()
                .map_err(|_| anyhow!("the listener broke"))?
        })
    }

    /// While this is set, installers do not end.
    pub fn hold_installers(&self, holds: bool) {
        self.holds_installers.store(holds, Ordering::Relaxed);
    }

    /// What has happened to each server, by its number.
    pub fn histories(&self) -> Vec<History> {
        Vec::from_iter(self.histories.iter().map(|it| it.lock().clone()))
    }

    /// One line for each server, to explain a failure.
    pub fn summary(&self) -> String {
        let line = |(number, history): (usize, History)| {
            let done = self.bmcs.get(number).done.join(" ");
            let setback = history.setback.unwrap_or_default();
            format!(
                "p{number}: {} installs, {} purges; controller: {done}; {setback}",
                history.installs, history.purges
            )
        };
        Vec::from_iter(self.histories().into_iter().enumerate().map(line)).join("\n")
    }

    fn history(&self, number: usize) -> MutexGuard<'_, History> {
        self.histories[number].lock()
    }
}

fn disk_serial(number: usize) -> String {
    format!("DISK{number:03}")
}
