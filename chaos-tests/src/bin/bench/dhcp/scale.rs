//! Whether the size of the pool and the number of leases slow new clients down.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use dhcproto::v4::relay::RelayInfo;
use muster_chaos::clients::dhcp::load::{self, Arrivals, DhcpLoadOutcome, Task, Timeouts};
use muster_chaos::clients::dhcp::summary::Summary;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, LabHost};

use super::DROP_AFTER;
use super::site::{LEASE_SECS, RELAY};
use crate::table::{median, ratios, table};

/// Clients in flight while measuring, and while loading leases.
const IN_FLIGHT: usize = 64;
const LOADING: usize = 256;

/// Addresses of a small pool, and its clients. One pool is soon used up, so a figure covers several.
const SMALL: u32 = 1000;
const SMALL_CLIENTS: u32 = 500;

/// Links by a relay's selection (RFC 3527): the small pools', one after the other, and the large one's.
const SMALL_LINKS: u32 = u32::from_be_bytes([172, 16, 0, 0]);
const SMALL_SIZE: u32 = 1024;
const LARGE_LINK: Ipv4Addr = Ipv4Addr::new(10, 64, 0, 1);

/// What is to be measured.
pub struct ScalePlan {
    /// How often each figure is taken, in turns.
    pub rounds: u32,
    /// Small pools that a figure is of.
    pub pools: u32,
    /// Leases that are there already.
    pub leases: u32,
}

/// A cluster with a pool of two million addresses, whose clients are behind a relay.
pub struct Setup {
    pub cluster: LabCluster,
    relay: LabHost,
    /// The number of the next client that was never seen.
    next: u32,
}

impl Setup {
    pub fn new(more: &str) -> Result<Self> {
        let lab = Lab::new()?;
        let relay = lab.host("relay", Some(RELAY))?;
        let cluster = LabCluster::found_in(lab, 3)?;
        cluster.apply(&format!(
            "kind: subnet\nname: large\ncidr: 10.64.0.0/10\npools: [10.80.0.0-10.111.255.255]\n\
             lease_secs: {LEASE_SECS}\n{more}"
        ))?;
        Ok(Self {
            cluster,
            relay,
            next: 0,
        })
    }

    /// The p99 of new clients that keep coming for so many seconds.
    pub fn p99_ms(&mut self, seconds: f64) -> Result<f64> {
        const EACH_SECOND: f64 = 500.0;
        let begin = Instant::now();
        let (_, outcome) = self.serve(
            LARGE_LINK,
            (EACH_SECOND * seconds) as u32,
            Arrivals::PerSecond(EACH_SECOND),
        )?;
        Ok(Summary::of(&outcome, &(begin..Instant::now()))?
            .latency
            .p99_ms)
    }

    /// New clients on a link get an address. Returns the time taken.
    fn acquire(&mut self, link: Ipv4Addr, clients: u32, in_flight: usize) -> Result<Duration> {
        Ok(self.serve(link, clients, Arrivals::InFlight(in_flight))?.0)
    }

    /// As [`Setup::acquire`], with what each client got.
    pub fn serve(
        &mut self,
        link: Ipv4Addr,
        clients: u32,
        arrivals: Arrivals,
    ) -> Result<(Duration, DhcpLoadOutcome)> {
        let nodes = self.cluster.nodes().iter();
        let servers: Vec<Ipv4Addr> = nodes.map(|node| node.address()).collect();
        let selection = vec![RelayInfo::LinkSelection(link)];
        let port = Port::relay(&self.relay, &servers, selection)?;
        // Every client must be served, also on a busy host, where its offer may go to another meanwhile.
        let timeouts = Timeouts {
            waits: vec![DROP_AFTER; 60],
            restart_after: Some(4),
        };
        let numbers = self.next..self.next + clients;
        self.next = numbers.end;
        let tasks = numbers.map(|number| Task::acquire(LabDhcpClient::numbered(1, number)));
        let begin = Instant::now();
        let outcome = load::run(&port, tasks, arrivals, &timeouts, |_| false)?;
        let took = begin.elapsed();
        ensure!(
            outcome.given.len() == clients as usize,
            "{} of {clients} were served on {link}: {}",
            outcome.given.len(),
            self.cluster.logs()
        );
        load::one_owner(&outcome.given)?;
        Ok((took, outcome))
    }

    /// New clients a second on the large pool.
    fn rate(&mut self, clients: u32) -> Result<f64> {
        let took = self.acquire(LARGE_LINK, clients, IN_FLIGHT)?;
        Ok(f64::from(clients) / took.as_secs_f64())
    }
}

/// Measures, and returns the table.
pub fn run(plan: &ScalePlan) -> Result<String> {
    let row = |what: &str, beside: &str, (ours, theirs): (Vec<f64>, Vec<f64>)| {
        let ratios = ratios(ours.clone(), theirs.clone());
        format!(
            "{what} | {:.0} | {beside} | {:.0} | {ratios}",
            median(ours),
            median(theirs)
        )
    };
    let small = format!("{} pools of {SMALL} in turn", plan.pools);
    let full = format!("{} leases are there", plan.leases);
    let rows = [
        row("a pool of 2,097,152 addresses", &small, pools(plan)?),
        row(&full, "none is", leases(plan)?),
    ];
    let title = format!(
        "Large pools and many leases\n\nNew clients, {IN_FLIGHT} in flight, three nodes; {} rounds, in \
         turns; medians, ratios round by round.",
        plan.rounds
    );
    Ok(table(
        &title,
        " | ACKs/s | beside it | ACKs/s | ratio | rounds",
        rows,
    ))
}

/// Rates with a large pool, and with small ones.
fn pools(plan: &ScalePlan) -> Result<(Vec<f64>, Vec<f64>)> {
    let link = |number: u32| Ipv4Addr::from(SMALL_LINKS + number * SMALL_SIZE);
    let subnet = |number: u32| {
        let first = link(number);
        let pool = u32::from(first) + 1;
        format!(
            "---\nkind: subnet\nname: small{number}\ncidr: {first}/22\npools: [{}-{}]\n\
             lease_secs: {LEASE_SECS}\n",
            Ipv4Addr::from(pool),
            Ipv4Addr::from(pool + SMALL - 1)
        )
    };
    let count = plan.rounds * plan.pools;
    let mut setup = Setup::new(&(0..count).map(subnet).collect::<String>())?;
    // The first clients after the start find cold caches.
    setup.acquire(LARGE_LINK, SMALL_CLIENTS, IN_FLIGHT)?;
    let clients = f64::from(SMALL_CLIENTS * plan.pools);
    let (mut large, mut small) = (Vec::new(), Vec::new());
    for round in 0..plan.rounds {
        let (mut in_large, mut in_small) = (Duration::ZERO, Duration::ZERO);
        for number in round * plan.pools..(round + 1) * plan.pools {
            // Either comes first as often as the other.
            for is_large in [number % 2 == 0, number % 2 != 0] {
                match is_large {
                    true => in_large += setup.acquire(LARGE_LINK, SMALL_CLIENTS, IN_FLIGHT)?,
                    false => in_small += setup.acquire(link(number), SMALL_CLIENTS, IN_FLIGHT)?,
                }
            }
        }
        large.push(clients / in_large.as_secs_f64());
        small.push(clients / in_small.as_secs_f64());
        eprintln!("pools, round {} of {}", round + 1, plan.rounds);
    }
    Ok((large, small))
}

/// Rates of a cluster that has leases, and of one that has none.
fn leases(plan: &ScalePlan) -> Result<(Vec<f64>, Vec<f64>)> {
    let (mut full, mut empty) = (Setup::new("")?, Setup::new("")?);
    let took = full.acquire(LARGE_LINK, plan.leases, LOADING)?;
    eprintln!("{} leases loaded in {took:?}", plan.leases);
    let clients = SMALL_CLIENTS * plan.pools;
    empty.acquire(LARGE_LINK, SMALL_CLIENTS, IN_FLIGHT)?;
    let (mut of_full, mut of_empty) = (Vec::new(), Vec::new());
    for round in 0..plan.rounds {
        for is_full in [round % 2 == 0, round % 2 != 0] {
            match is_full {
                true => of_full.push(full.rate(clients)?),
                false => of_empty.push(empty.rate(clients)?),
            }
        }
        eprintln!("leases, round {} of {}", round + 1, plan.rounds);
    }
    Ok((of_full, of_empty))
}
