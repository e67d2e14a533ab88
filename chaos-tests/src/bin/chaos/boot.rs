//! `muster-chaos boot`.

use std::time::Duration;

use anyhow::Result;
use clap::{Args, Subcommand, ValueEnum};
use muster_chaos::clients::fleet::{self, FleetPlan};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::matrix::{self, MatrixCase, MatrixFailure, MatrixOutcome, Mode, Moment};

use crate::Output;

/// What to boot.
#[derive(Subcommand)]
pub enum Tool {
    /// Simulated machines by the hundred, from DISCOVER to callback, while the leader is killed, in a
    /// lab of three nodes on this machine
    Fleet(Fleet),
    /// Real firmware in QEMU, while its node fails at each moment of the boot, in a lab of three nodes on this machine
    Matrix(Matrix),
}

/// The flags.
#[derive(Args)]
pub struct Fleet {
    /// How many machines are switched on
    #[arg(long, value_name = "N", default_value_t = 200)]
    machines: u32,
    /// Seconds over which they start
    #[arg(long, value_name = "SECONDS", default_value_t = 0.0)]
    spread: f64,
    /// The share of machines that have their script when the leader is killed
    #[arg(long, value_name = "SHARE", default_value_t = 0.5)]
    kill_at: f64,
    /// Does not kill the leader
    #[arg(long, conflicts_with = "kill_at")]
    spare: bool,
    /// Seconds after which a machine counts as lost
    #[arg(long, value_name = "SECONDS", default_value_t = 300.0)]
    patience: f64,
    /// How to write the result
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// Which firmware, and when and how the node dies.
#[derive(Args)]
pub struct Matrix {
    /// Firmware. Default: all with a service address, otherwise all but pxelinux and the signed GRUB
    #[arg(long, value_delimiter = ',', value_enum)]
    modes: Vec<Mode>,
    /// Gives the site a service address, and the firmware no second try
    #[arg(id = "service_address", long = "service-address")]
    virtual_ip: bool,
    /// When the node dies
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Moment::value_variants().to_vec())]
    moments: Vec<Moment>,
    /// How it dies
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = [MatrixFailure::Kill, MatrixFailure::Cut])]
    blows: Vec<MatrixFailure>,
    /// How many machines boot at a time, each from a cluster of its own
    #[arg(long, value_name = "N", default_value_t = 1)]
    at_once: usize,
    /// Seconds after which a machine counts as lost
    #[arg(long, value_name = "SECONDS", default_value_t = 600.0)]
    patience: f64,
    /// How to write the result
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// Boots. Returns whether all came up.
pub fn run(tool: &Tool) -> Result<bool> {
    match tool {
        Tool::Fleet(flags) => fleet(flags),
        Tool::Matrix(flags) => matrix(flags),
    }
}

fn fleet(flags: &Fleet) -> Result<bool> {
    let plan = FleetPlan {
        machines: flags.machines,
        spread: Duration::from_secs_f64(flags.spread),
        kill_at: (!flags.spare).then_some(flags.kill_at),
        timeout: Duration::from_secs_f64(flags.patience),
    };
    let report = fleet::boot(&LabCluster::found(3)?, &plan)?;
    match flags.output {
        Output::Text => println!("{report}"),
        Output::Json => println!("{}", serde_json::to_string_pretty(&report)?),
    }
    Ok(report.good() && report.within_limits())
}

fn matrix(flags: &Matrix) -> Result<bool> {
    let mut cases = Vec::new();
    let modes = match (flags.modes.is_empty(), flags.virtual_ip) {
        (false, _) => &flags.modes[..],
        (true, true) => Mode::value_variants(),
        (true, false) => &Mode::QUICK,
    };
    for mode in modes {
        for moment in &flags.moments {
            cases.extend(flags.blows.iter().map(|blow| MatrixCase {
                mode: *mode,
                moment: *moment,
                blow: *blow,
                virtual_ip: flags.virtual_ip,
            }));
        }
    }
    cases.retain(|case| case.exists());
    let patience = Duration::from_secs_f64(flags.patience);
    let show = |ended: &MatrixOutcome| eprintln!("{ended}");
    let ended = matrix::run(&cases, flags.at_once, patience, &show)?;
    match flags.output {
        Output::Text => println!("{}", matrix::table(&ended)),
        Output::Json => println!("{}", serde_json::to_string_pretty(&ended)?),
    }
    Ok(ended.iter().all(|ended| ended.has_passed))
}
