//! A network of its own: one switch, hosts plugged into it by veth pairs, machines by taps.
//!
//! The namespaces of a lab have names that start with `muster-PID-N-`, so labs run side by side and never touch the
//! host's network. A separate process removes each lab when it is dropped or its test is killed.

pub mod bmcs;
pub mod cluster;
pub mod collector;
pub mod container;
pub mod content;
pub mod daemon;
pub mod dns_server;
pub mod download_rack;
pub mod install_site;
pub mod ipv6;
pub mod kubernetes_machine;
pub mod machine;
pub mod machine_disk;
pub mod mirror;
pub mod node;
pub mod payload;
pub mod prometheus;
pub mod server;
pub mod socket;
pub mod uplink;
pub mod virtual_ip;

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use nix::sched::{CloneFlags, setns};
use nix::unistd::geteuid;

use ipv6::Families;

/// The lab's network; hosts have /24 addresses in it, and the switch is its router.
pub const NETWORK: &str = "10.77.0.0/24";
/// The switch's own address.
pub const ROUTER: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);

const NAMESPACES: &str = "/run/netns";

/// A handle on one lab; the last one dropped takes the lab down.
#[derive(Clone, Debug)]
pub struct Lab(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    /// What every namespace of this lab starts with.
    prefix: String,
    dir: PathBuf,
    families: Families,
    serial: AtomicU32,
    cleaner: Child,
}

/// One plugged-in host: a namespace with `lo` and `eth0`.
#[derive(Clone, Debug)]
pub struct LabHost {
    lab: Lab,
    name: String,
    namespace: String,
    address: Option<Ipv4Addr>,
}

impl Lab {
    /// Makes a switch with nothing plugged in. Needs root.
    pub fn new() -> Result<Self> {
        Self::with(Families::Ipv4)
    }

    /// As [`Lab::new`], for hosts with addresses of these families.
    pub fn with(families: Families) -> Result<Self> {
        static LABS: AtomicU32 = AtomicU32::new(0);
        ensure!(
            geteuid().is_root(),
            "a lab is made of network namespaces: run this as root"
        );
        sweep(|pid| !Path::new("/proc").join(pid.to_string()).exists());

        let name = format!(
            "muster-{}-{}",
            std::process::id(),
            LABS.fetch_add(1, Ordering::Relaxed)
        );
        let dir = std::env::temp_dir().join(&name);
        let cleaner = start_cleaner(&name, std::env::var_os("MUSTER_KEEP").is_some())?;
        fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;
        let lab = Self(Arc::new(Inner {
            prefix: format!("{name}-"),
            dir,
            families,
            serial: AtomicU32::new(0),
            cleaner,
        }));

        let switch = lab.switch();
        run(Command::new("ip").args(["netns", "add", &switch]))?;
        lab.ip(&switch, "link set lo up")?;
        lab.ip(
            &switch,
            "link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0",
        )?;
        if families != Families::Ipv6 {
            lab.ip(&switch, &format!("address add {ROUTER}/24 dev br0"))?;
        }
        lab.give_address6(&switch, "br0", ROUTER)?;
        lab.ip(&switch, "link set br0 up")?;
        lab.disable_bridge_netfilter();
        Ok(lab)
    }

    /// Keeps bridged frames out of netfilter. Without `br_netfilter` there is nothing to do.
    fn disable_bridge_netfilter(&self) {
        for what in ["iptables", "ip6tables", "arptables"] {
            let name = format!("net.bridge.bridge-nf-call-{what}=0");
            let _ = self
                .on_switch("sysctl")
                .args(["-q", "-e", "-w", &name])
                .stderr(Stdio::null())
                .status();
        }
    }

    /// Scratch directory; it goes when the lab goes, unless `MUSTER_KEEP` is set.
    pub fn dir(&self) -> &Path {
        &self.0.dir
    }

    /// Plugs in a host, with an address or (a DHCP client) without one.
    pub fn host(&self, name: &str, address: Option<Ipv4Addr>) -> Result<LabHost> {
        let namespace = format!("{}{name}", self.0.prefix);
        let switch = self.switch();
        run(Command::new("ip").args(["netns", "add", &namespace]))?;
        self.ip(
            &switch,
            &format!("link add name {name} type veth peer name eth0 netns {namespace}"),
        )?;
        self.ip(&switch, &format!("link set dev {name} master br0 up"))?;
        self.ip(&namespace, "link set lo up")?;
        self.ip(&namespace, "link set eth0 up")?;
        if let Some(address) = address {
            self.give_address(&namespace, address)?;
        }
        Ok(LabHost {
            lab: self.clone(),
            name: name.to_owned(),
            namespace,
            address,
        })
    }

    fn give_address(&self, namespace: &str, address: Ipv4Addr) -> Result<()> {
        self.give_address6(namespace, "eth0", address)?;
        if self.0.families == Families::Ipv6 {
            return Ok(());
        }
        let add = format!("address add {address}/24 broadcast + dev eth0");
        self.ip(namespace, &add)?;
        self.ip(namespace, &format!("route add default via {ROUTER}"))
    }

    /// Adds the IPv6 twin of an address, if the lab has IPv6.
    fn give_address6(&self, namespace: &str, interface: &str, address: Ipv4Addr) -> Result<()> {
        if self.0.families == Families::Ipv4 {
            return Ok(());
        }
        let twin = ipv6::twin_of(address);
        self.ip(
            namespace,
            &format!("address add {twin}/64 dev {interface} nodad"),
        )
    }

    /// The protocols that its hosts have addresses of.
    pub fn families(&self) -> Families {
        self.0.families
    }

    /// The address at which others reach a host that was plugged in with this one. Without IPv4 it is its twin.
    pub fn main_address(&self, address: Ipv4Addr) -> IpAddr {
        match self.0.families {
            Families::Ipv4 | Families::Both => address.into(),
            Families::Ipv6 => ipv6::twin_of(address).into(),
        }
    }

    /// Removes a host. The caller closes its sockets.
    pub fn remove_host(&self, host: LabHost) -> Result<()> {
        self.ip(&self.switch(), &format!("link delete dev {}", host.name))?;
        run(Command::new("ip").args(["netns", "delete", &host.namespace])).map(drop)
    }

    /// A host without an address, for a DHCP client with this MAC.
    pub fn client(&self, mac: &str) -> Result<LabHost> {
        let host = self.host(&self.unique("c"), None)?;
        self.ip(&host.namespace, &format!("link set eth0 address {mac}"))?;
        Ok(host)
    }

    /// Plugs in a tap and returns its name; QEMU opens it from within [`Lab::on_switch`].
    pub fn tap(&self) -> Result<String> {
        let name = self.unique("t");
        let switch = self.switch();
        self.ip(&switch, &format!("tuntap add dev {name} mode tap"))?;
        self.ip(&switch, &format!("link set dev {name} master br0 up"))?;
        Ok(name)
    }

    /// Unplugs a host or tap, or plugs it in again.
    pub fn plug(&self, name: &str, plugged: bool) -> Result<()> {
        self.ip(
            &self.switch(),
            &format!(
                "link set dev {name} {}",
                if plugged { "up" } else { "down" }
            ),
        )
    }

    /// Limits the rate towards a port, so that a transfer takes longer.
    pub fn slow(&self, name: &str, megabits: u32) -> Result<()> {
        limit_rate(self.on_switch("tc"), name, megabits)
    }

    pub(crate) fn remove_tap(&self, name: &str) -> Result<()> {
        self.ip(&self.switch(), &format!("link delete dev {name}"))
    }

    /// A command in the switch's namespace.
    pub fn on_switch(&self, program: impl AsRef<OsStr>) -> Command {
        enter(&self.switch(), program)
    }

    /// Calls `f` on a thread in the switch's namespace, as [`LabHost::inside`] does on a host.
    pub fn inside<T: Send>(&self, f: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        inside(&self.switch(), f)
    }

    /// The network of the switch, as a file that other programs can enter.
    pub fn switch_network(&self) -> PathBuf {
        Path::new(NAMESPACES).join(self.switch())
    }

    /// Feeds rules to nft on the switch.
    pub(crate) fn nft(&self, rules: &str) -> Result<()> {
        let mut child = self
            .on_switch("nft")
            .args(["-f", "-"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .context("starting nft")?;
        if let Some(mut stdin) = child.stdin.take() {
            stdin
                .write_all(rules.as_bytes())
                .context("writing to nft")?;
        }
        let output = child.wait_with_output().context("waiting for nft")?;
        ensure!(
            output.status.success(),
            "nft: {}\n{rules}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(())
    }

    /// A short name that nothing else in this lab has.
    pub(crate) fn unique(&self, prefix: &str) -> String {
        format!("{prefix}{}", self.0.serial.fetch_add(1, Ordering::Relaxed))
    }

    fn switch(&self) -> String {
        format!("{}switch", self.0.prefix)
    }

    fn ip(&self, namespace: &str, arguments: &str) -> Result<()> {
        run(Command::new("ip")
            .args(["-netns", namespace])
            .args(arguments.split(' ')))
        .map(drop)
    }
}

impl LabHost {
    /// The name it was plugged in by, also that of its port on the switch.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its fixed address; None for a DHCP client.
    pub fn address(&self) -> Option<Ipv4Addr> {
        self.address
    }

    /// Replaces its address by another of the lab's network.
    pub fn renumber(&mut self, address: Ipv4Addr) -> Result<()> {
        self.lab.ip(&self.namespace, "-4 address flush dev eth0")?;
        self.address = Some(address);
        self.lab.give_address(&self.namespace, address)
    }

    /// Its network, as a file that other programs can enter.
    pub fn network(&self) -> PathBuf {
        Path::new("/run/netns").join(&self.namespace)
    }

    /// The lab that it is part of.
    pub fn lab(&self) -> &Lab {
        &self.lab
    }

    /// Connects this host to another by a cable of their own, whose ends have these names.
    pub fn cable(&self, name: &str, other: &Self, far: &str) -> Result<()> {
        let namespace = &other.namespace;
        let cable = format!("link add name {name} type veth peer name {far} netns {namespace}");
        self.lab.ip(&self.namespace, &cable)?;
        self.lab
            .ip(&self.namespace, &format!("link set {name} up"))?;
        self.lab.ip(namespace, &format!("link set {far} up"))
    }

    /// Makes this host a router, and all hosts of a network behind it. `clients` get a route there. However large the
    /// network is, it takes one entry of their neighbour tables.
    pub fn play_network(&self, network: &str, clients: &[&Self]) -> Result<()> {
        let router = self.address.context("a router has an address")?;
        self.lab.ip(
            &self.namespace,
            &format!("route add local {network} dev lo"),
        )?;
        for client in clients {
            self.lab.ip(
                &client.namespace,
                &format!("route add {network} via {router}"),
            )?;
        }
        Ok(())
    }

    /// Limits the rate of its link in both directions.
    pub fn limit_link(&self, megabits: u32) -> Result<()> {
        self.lab.slow(&self.name, megabits)?;
        limit_rate(self.command("tc"), "eth0", megabits)
    }

    /// A command that runs on this host; its process id is that of the program itself.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        enter(&self.namespace, program)
    }

    /// Runs a program on this host to its end and returns its output.
    pub fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        run(self.command(program).args(arguments))
    }

    /// Calls `f` on a thread that is on this host's network: sockets opened there belong to it.
    pub fn inside<T: Send>(&self, f: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        inside(&self.namespace, f)
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        // This closes its input first.
        let _ = self.cleaner.wait();
    }
}

/// Starts the process that removes a lab when its input is closed, as the end of this process also does. It has a
/// process group of its own, so the signal that ends a test does not reach it.
fn start_cleaner(name: &str, keep_files: bool) -> Result<Child> {
    Command::new("sh")
        .args(["-c", include_str!("remove.sh"), name])
        .arg(std::env::temp_dir().join(name))
        .args(keep_files.then_some("keep"))
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .context("starting the cleaner of a lab")
}

/// Removes the labs of the chosen processes, with all that still runs in them.
pub fn sweep(is_chosen: impl Fn(u32) -> bool) {
    let entries = fs::read_dir(std::env::temp_dir()).into_iter().flatten();
    for name in entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()) {
        if owner(&name).is_some_and(&is_chosen)
            && let Ok(mut cleaner) = start_cleaner(&name, false)
        {
            let _ = cleaner.wait();
        }
    }
}

/// The process id in the name of a lab, `muster-PID-N`.
fn owner(name: &str) -> Option<u32> {
    let (pid, number) = name.strip_prefix("muster-")?.split_once('-')?;
    number.parse::<u32>().ok().and(pid.parse().ok())
}

fn inside<T: Send>(namespace: &str, f: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let path = Path::new(NAMESPACES).join(namespace);
    let file = File::open(&path).with_context(|| format!("opening {}", path.display()))?;
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            setns(&file, CloneFlags::CLONE_NEWNET).context("entering the namespace")?;
            f()
        });
        thread
            .join()
            .map_err(|_| anyhow!("the thread in {namespace} panicked"))?
    })
}

fn limit_rate(mut tc: Command, device: &str, megabits: u32) -> Result<()> {
    let shape =
        format!("qdisc replace dev {device} root tbf rate {megabits}mbit burst 64kb latency 100ms");
    run(tc.args(shape.split(' '))).map(drop)
}

fn enter(namespace: &str, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("ip");
    command
        .args(["netns", "exec", namespace])
        .arg(program)
        .stdin(Stdio::null());
    command
}

/// Runs a command to its end; an error says what it wrote to stderr.
pub fn run(command: &mut Command) -> Result<String> {
    let output = command
        .output()
        .with_context(|| format!("starting {command:?}"))?;
    if !output.status.success() {
        bail!(
            "{command:?}: {}: {}",
            output.status,
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Polls `probe` until it yields something. The error names what was waited for, and the last error.
pub fn wait_until<T>(
    what: &str,
    timeout: Duration,
    probe: impl FnMut() -> Result<Option<T>>,
) -> Result<T> {
    poll_every(Duration::from_millis(20), what, timeout, probe)
}

/// As [`wait_until`], with this pause between two probes.
pub fn poll_every<T>(
    pause: Duration,
    what: &str,
    timeout: Duration,
    mut probe: impl FnMut() -> Result<Option<T>>,
) -> Result<T> {
    let start = Instant::now();
    loop {
        let last = match probe() {
            Ok(Some(found)) => return Ok(found),
            Ok(None) => None,
            Err(error) => Some(error),
        };
        if start.elapsed() >= timeout {
            let waited = format!("waited {:.1} s for {what}", timeout.as_secs_f64());
            return Err(match last {
                Some(error) => error.context(waited),
                None => anyhow!(waited),
            });
        }
        std::thread::sleep(pause);
    }
}
