//! `muster-chaos`: tools that load and break a site, to run against a staging network.

mod boot;
mod chaos;
mod clients;
mod failover;
mod load;
mod try_os;

use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand, ValueEnum};

/// As in `muster`. Clients may share a machine with the servers, so they must be cheap.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Loads and breaks a staging network. Never point it at machines in service: it takes addresses.
#[derive(Parser)]
#[command(name = "muster-chaos", version)]
struct StagingFlags {
    #[command(subcommand)]
    tool: Tool,
}

#[derive(Subcommand)]
enum Tool {
    /// DHCP clients by the thousand
    #[command(subcommand)]
    Dhcp(Dhcp),
    /// Machines that boot
    #[command(subcommand)]
    Boot(boot::Tool),
    /// Real nodes in a lab on this machine, under mixed load and random faults; then what clients saw is checked
    Chaos(chaos::ChaosFlags),
    /// Installs an OS on a virtual machine in a lab on this host, logs in by SSH, and checks the result
    TryOs(try_os::TryOsFlags),
}

#[derive(Subcommand)]
enum Dhcp {
    /// How many clients a second get an address, how long each takes, and whether any two get the same
    Load(load::LoadFlags),
    /// Clients with the time-outs of PXE ROMs start while servers are killed: which of them notice
    Failover(failover::FailoverFlags),
}

/// How results are written.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Output {
    Text,
    Json,
}

fn main() -> Result<ExitCode> {
    let good = match StagingFlags::parse().tool {
        Tool::Dhcp(Dhcp::Load(flags)) => load::run(&flags)?,
        Tool::Dhcp(Dhcp::Failover(flags)) => failover::run(&flags)?,
        Tool::Boot(tool) => boot::run(&tool)?,
        Tool::Chaos(flags) => chaos::run(&flags)?,
        Tool::TryOs(flags) => try_os::run(flags),
    };
    Ok(match good {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}
