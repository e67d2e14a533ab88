//! A network of simulated servers behind one router, so the kernel's neighbour table sees one host.

use std::fs;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet::Mac;
use muster_chaos::clients::fleet::machine::{Content, Machine, Model};
use muster_chaos::clients::fleet::progress::{Journal, Os};
use muster_chaos::clients::fleet::segment::Segment;
use muster_chaos::clients::tls::{Credentials, TlsTarget};
use muster_chaos::lab::LabHost;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use tokio::runtime::{Builder, Runtime};
use tokio::task::spawn_blocking;

const NETWORK: &str = "10.80.0.0/16";
const RELAY: Ipv4Addr = Ipv4Addr::new(10, 80, 0, 1);

/// Its host answers a ping to any address of it. The servers do not renew their leases.
const SUBNET: &str = "\
kind: subnet
name: floor
cidr: 10.80.0.0/16
pools: [10.80.1.0-10.80.255.200]
routers: [10.80.0.1]
lease_secs: 86400
conflict_detection: 'off'
discovery: true
";

/// The installer refuses an OS to which nobody can log in.
const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPnUhf33KMxPkoWPKNpIU0Zp1deg/fHn9IEpRwxeBP4B site@example.org";

const AGENT_PORT: u16 = 8092;

/// How many servers boot at a time. Each needs a thread for it.
const BOOTS_MAX: usize = 32;

/// After this time a boot that has not reached an OS fails.
const BOOT: Duration = Duration::from_secs(60);

pub struct RoutedNetwork {
    pub host: LabHost,
    /// For leases before [`RoutedNetwork::play`].
    pub relay: &'static Port,
    /// Where agents reach the nodes.
    pub nodes: Vec<TlsTarget>,
    segment: Segment<'static>,
    content: Content,
}

impl RoutedNetwork {
    /// Also gives the cluster the subnet, and made-up media for `discovery` and `image`.
    pub fn new(cluster: &LabCluster) -> Result<Arc<Self>> {
        let hosts = Vec::from_iter(cluster.nodes().iter().map(LabNode::host));
        let addresses = Vec::from_iter(cluster.nodes().iter().map(LabNode::address));
        let host = cluster
            .lab()
            .host("floor", Some(Ipv4Addr::new(10, 77, 0, 5)))?;
        host.play_network(NETWORK, &hosts)?;
        let relay = host.inside(|| Port::relay_at(RELAY, &addresses, Vec::new()))?;
        // Tasks cannot borrow, so the port stays until the test ends.
        let relay: &Port = Box::leak(Box::new(relay));
        let authority = Credentials {
            ca: fs::read_to_string(cluster.node(0).data_dir().join("ca.pem"))?,
            own: None,
        };
        let target = |address: Ipv4Addr| {
            let name = address.to_string();
            TlsTarget::new((address, AGENT_PORT).into(), &name, &authority, b"http/1.1")
        };
        let network = Self {
            host,
            relay,
            nodes: addresses.into_iter().map(target).collect::<Result<_>>()?,
            segment: Segment::new(relay),
            content: Content {
                kernel: b"kernel".repeat(1000),
                initrd: b"initrd".repeat(1000),
            },
        };
        network.import_medium(cluster, "discovery", "muster-agent")?;
        network.import_medium(cluster, "image", "disk.img.gz")?;
        cluster
            .cli(&["params", "set", "ssh_authorized_keys", KEY])?
            .ok()?;
        cluster.apply(SUBNET)?;
        Ok(Arc::new(network))
    }

    fn import_medium(&self, cluster: &LabCluster, os: &str, file: &str) -> Result<()> {
        let folder = cluster.lab().dir().join(format!("medium-{os}"));
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("vmlinuz"), &self.content.kernel)?;
        fs::write(folder.join("initrd.img"), &self.content.initrd)?;
        fs::write(folder.join("about.txt"), "version: lab\n")?;
        fs::write(folder.join(file), "made up")?;
        let folder = folder.display().to_string();
        let import = ["media", "import", &folder, "--as", os];
        cluster.cli(&import)?.ok().map(drop)
    }

    /// Runs a story, which spawns the servers. A network does this once.
    pub fn play(self: &Arc<Self>, story: impl FnOnce(&Runtime) -> Result<()>) -> Result<()> {
        // The workers stay in the network in which they were started, and so do the threads that they start.
        let runtime = self.host.inside(|| {
            let mut builder = Builder::new_multi_thread();
            builder.max_blocking_threads(BOOTS_MAX).enable_all();
            Ok(builder.build()?)
        })?;
        let network = Arc::clone(self);
        let listening = std::thread::spawn(move || network.segment.listen());
        let result = story(&runtime);
        drop(runtime);
        self.segment.close();
        listening.join().map_err(|_| anyhow!("the relay broke"))??;
        result
    }

    /// Boots a server once. None if it boots its disk.
    pub async fn boot(self: &Arc<Self>, mac: Mac) -> Result<Option<Os>> {
        let network = Arc::clone(self);
        let boot = move || {
            let machine = Machine {
                model: Model::BiosIpxe,
                client: LabDhcpClient::new(mac),
                host: &network.host,
                segment: &network.segment,
                content: &network.content,
                end: Instant::now() + BOOT,
            };
            machine.start(&mut Journal::new(&Arc::default()))
        };
        spawn_blocking(boot).await?
    }
}
