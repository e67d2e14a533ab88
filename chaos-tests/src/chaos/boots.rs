//! Simulated machines that boot in a loop.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};

use super::history::{Boot, History, HistoryRecord};
use crate::clients::dhcp::{LabDhcpClient, Port};
use crate::clients::ethernet::{PacketSocket, mac_text};
use crate::clients::fleet::machine::{Content, Machine, Model};
use crate::clients::fleet::progress::{FleetProgress, Journal};
use crate::clients::fleet::segment::Segment;
use crate::clients::fleet::{fleet_host, install};
use crate::lab::LabHost;
use crate::lab::cluster::LabCluster;

/// The number of machines, split evenly by firmware.
const MACHINES: u8 = 8;
/// When a machine counts as lost: longer than all its time-outs in a row.
const TIMEOUT: Duration = Duration::from_secs(300);
/// The pause between two boots of a machine.
const PAUSE: Duration = Duration::from_secs(2);

/// The machines.
pub struct Boots<'a> {
    history: &'a History,
    fleet_host: LabHost,
    clients: Vec<LabDhcpClient>,
    content: Content,
}

impl<'a> Boots<'a> {
    /// Creates the machines, their boot files, and further objects.
    pub fn install(cluster: &LabCluster, history: &'a History, objects: &str) -> Result<Self> {
        let clients: Vec<LabDhcpClient> = (0..MACHINES)
            .map(|number| LabDhcpClient::numbered(7, number.into()))
            .collect();
        let mut objects = vec![objects.to_owned()];
        // Their addresses outlive their leases: they do not renew, and the host keeps them.
        for (number, client) in (0..MACHINES).zip(&clients) {
            let address = Ipv4Addr::new(10, 77, 4, number);
            let mac = mac_text(client.mac);
            objects.push(format!(
                "kind: reservation\naddress: {address}\nmac: \"{mac}\"\n"
            ));
        }
        Ok(Self {
            history,
            content: install(cluster, &clients, &objects.join("---\n"))?,
            fleet_host: fleet_host(cluster.lab())?,
            clients,
        })
    }

    /// Runs until `over`, then lets running boots finish.
    pub fn run(&self, over: &AtomicBool) -> Result<()> {
        let port = Port::Direct(PacketSocket::open(&self.fleet_host)?.only_datagrams()?);
        let segment = Segment::new(&port);
        let progress = Arc::<FleetProgress>::default();
        // Threads that are started in the host's network namespace inherit it.
        self.fleet_host.inside(|| {
            thread::scope(|scope| {
                let listening = scope.spawn(|| segment.listen());
                let machines: Vec<_> = self
                    .clients
                    .iter()
                    .zip(Model::ALL.into_iter().cycle())
                    .map(|(client, model)| {
                        let (segment, progress) = (&segment, &progress);
                        scope.spawn(move || {
                            while !over.load(Ordering::Relaxed) {
                                self.boot(client, model, segment, progress);
                                thread::sleep(PAUSE);
                            }
                        })
                    })
                    .collect();
                let mut broken = false;
                for machine in machines {
                    broken |= machine.join().is_err();
                }
                segment.close();
                let listened = listening.join();
                listened.map_err(|_| anyhow!("the listener broke"))??;
                match broken {
                    true => Err(anyhow!("a machine broke")),
                    false => Ok(()),
                }
            })
        })
    }

    fn boot(
        &self,
        client: &LabDhcpClient,
        model: Model,
        segment: &Segment<'_>,
        progress: &Arc<FleetProgress>,
    ) {
        let machine = Machine {
            model,
            client: client.clone(),
            host: &self.fleet_host,
            segment,
            content: &self.content,
            end: Instant::now() + TIMEOUT,
        };
        let mut journal = Journal::new(progress);
        let start = self.history.now();
        let ended = machine.run(&mut journal);
        let mut setbacks = journal.setbacks;
        let up = ended.is_ok();
        setbacks.extend(ended.err().map(|error| format!("{error:#}")));
        self.history.add(HistoryRecord::Boot(Boot {
            start,
            end: self.history.now(),
            mac: mac_text(client.mac),
            model: model.name().to_owned(),
            up,
            fall_backs: journal.fall_backs,
            next_entries: journal.next_entries,
            setbacks,
        }));
    }
}
