//! `muster-bench`: measures Muster beside other servers. Prints the Markdown tables of `docs/performance.md`.

mod boot;
mod cluster;
mod dhcp;
mod jobs;
mod table;
mod tls;

use clap::Parser;

/// As in `muster`. The clients share the processors with the servers, so they must be cheap.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures Muster beside other servers
#[derive(Parser)]
#[command(name = "muster-bench")]
enum Benchmark {
    /// Writes, reads and failover, beside etcd
    Cluster(cluster::Flags),
    /// DHCP beside Kea, with many leases, and during searches
    Dhcp(dhcp::Flags),
    /// HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, and rendered files
    Boot(boot::Flags),
    /// Many agents that wait and work, and a job beside Ansible
    Jobs(jobs::Flags),
}

fn main() -> anyhow::Result<()> {
    match Benchmark::parse() {
        Benchmark::Cluster(flags) => cluster::run(flags),
        Benchmark::Dhcp(flags) => dhcp::run(flags),
        Benchmark::Boot(flags) => boot::run(flags),
        Benchmark::Jobs(flags) => jobs::run(flags),
    }
}
