//! `muster-bench`: measures Muster beside other servers. Prints the Markdown tables of `docs/reference/performance.md`.

mod boot;
mod cluster;
mod commands;
mod dhcp;
mod dns;
mod flags;
mod images;
mod jobs;
mod table;

use clap::Parser;

/// As in `muster`. The clients share the processors with the servers, so they must be cheap.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The benchmarks of `headline`.
const HEADLINE: [&str; 3] = [
    "dhcp --parts sites --sites muster,slow-disks,kea-ha --counts",
    "cluster --only grpc,rest --clients 1",
    "dns",
];

/// Measures Muster beside other servers
#[derive(Parser)]
#[command(name = "muster-bench")]
enum Benchmark {
    /// Writes, reads and failover, beside etcd
    Cluster(cluster::ClusterBenchFlags),
    /// Each call that reads or changes many objects, at 1,000 and 10,000 machines
    Commands(commands::CommandBenchFlags),
    /// DHCP beside Kea, with many leases, and during searches
    Dhcp(dhcp::DhcpBenchFlags),
    /// DNS beside dnsmasq
    Dns(dns::DnsBenchFlags),
    /// HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, and rendered files
    Boot(boot::BootBenchFlags),
    /// One image for one machine and for a rack, beside bmaptool, nginx, aria2 and udpcast
    Images(images::ImageBenchFlags),
    /// Many agents that wait and work, and a job beside Ansible
    Jobs(jobs::JobBenchFlags),
    /// The main figures in one run: DHCP beside Kea's pair with its counts, one writer beside etcd, and DNS
    Headline {
        /// How often everything is measured.
        #[arg(long, default_value_t = 3)]
        rounds: usize,
        /// Seconds of each measurement.
        #[arg(long, default_value_t = 2.0)]
        seconds: f64,
    },
}

fn main() -> anyhow::Result<()> {
    run(Benchmark::parse())
}

fn run(benchmark: Benchmark) -> anyhow::Result<()> {
    match benchmark {
        Benchmark::Cluster(flags) => cluster::run(flags),
        Benchmark::Commands(flags) => commands::run(flags),
        Benchmark::Dhcp(flags) => dhcp::run(flags),
        Benchmark::Boot(flags) => boot::run(flags),
        Benchmark::Images(flags) => images::run(flags),
        Benchmark::Jobs(flags) => jobs::run(flags),
        Benchmark::Dns(flags) => dns::run(flags),
        Benchmark::Headline { rounds, seconds } => HEADLINE.iter().try_for_each(|part| {
            let line = format!("muster-bench {part} --rounds {rounds} --seconds {seconds}");
            run(Benchmark::try_parse_from(line.split(' '))?)
        }),
    }
}
