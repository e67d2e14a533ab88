//! `make bench-boot`: what machines fetch when they boot, from one of three Muster nodes and, in turns,
//! from nginx by HTTP and from tftpd-hpa and dnsmasq by TFTP, by the same clients.

mod http;
mod installs;
mod load;
mod media;
mod report;
mod servers;

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use clap::builder::RangedU64ValueParser;
use clap::{Args, ValueEnum};
use muster_chaos::clients::dhcp::summary::Latency;
use muster_chaos::clients::tftp::{Settings, Transfer};

use self::load::{BootLoadClient, Load};
use self::servers::{BootServerKind, Servers};
pub use self::servers::{nginx, noise};
use crate::table::progress;

#[derive(Args, Clone)]
pub struct BootBenchFlags {
    /// A run of seconds with Muster alone, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// Also measure the scripts and rendered files of three nodes of this binary, for example the last release.
    #[arg(long, value_name = "BINARY", value_parser = crate::flags::existing_binary)]
    before: Option<PathBuf>,
    /// Only these parts.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = BootBenchPart::ALL)]
    parts: Vec<BootBenchPart>,
    /// Only these servers.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = BootServerKind::ALL)]
    servers: Vec<BootServerKind>,
    /// How often everything is measured.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// Clients of HTTP artifacts and of TFTP, at a time.
    #[arg(long, value_delimiter = ',', default_value = "1,32")]
    clients: Vec<usize>,
    /// TFTP window sizes, in blocks.
    #[arg(long, value_delimiter = ',', default_value = "1,4,16,64")]
    windows: Vec<u16>,
    /// Octets of a TFTP block.
    #[arg(long, default_value_t = 1468)]
    block: u16,
    /// Mebibytes of the file that is fetched by HTTP; TFTP clients fetch one of a sixteenth.
    #[arg(long, default_value_t = 64)]
    mebibytes: usize,
    /// Small packages in the ISO.
    #[arg(long, default_value_t = 10_000)]
    packages: usize,
    /// Number of machines.
    #[arg(long, default_value_t = 1000)]
    machines: usize,
    /// Machines that fetch scripts and rendered files at a time.
    #[arg(long, default_value_t = 64, value_parser = RangedU64ValueParser::<usize>::from(1..=100))]
    booting: usize,
}

/// A part of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum BootBenchPart {
    /// A large artifact by HTTP
    Http,
    /// A small artifact by TFTP
    Tftp,
    /// Boot scripts and rendered files by HTTP
    Rendered,
    /// A large file and small packages out of an ISO by HTTP
    Media,
}

impl BootBenchPart {
    const ALL: [Self; 4] = [Self::Http, Self::Tftp, Self::Rendered, Self::Media];
}

impl BootBenchFlags {
    fn shortened(mut self) -> Self {
        if self.quick {
            self.servers = vec![BootServerKind::Muster];
            self.rounds = 1;
            self.seconds = 0.2;
            self.clients = vec![1, 4];
            self.windows = vec![1, 4];
            self.mebibytes = 16;
            self.packages = 50;
            self.machines = 8;
            self.booting = 8;
        }
        self
    }

    /// What the nodes of `--before` have to serve.
    fn of_before(&self) -> Self {
        Self {
            parts: vec![BootBenchPart::Rendered],
            servers: vec![BootServerKind::Muster],
            ..self.clone()
        }
    }

    /// All that are measured.
    fn contenders(&self) -> Vec<BootServerKind> {
        let before = self.before.as_ref().map(|_| BootServerKind::Before);
        self.servers.iter().copied().chain(before).collect()
    }

    fn tftp(&self, window: u16) -> Settings {
        const WAITS: [Duration; 9] = [Duration::from_secs(1); 9];
        Settings {
            block: self.block,
            window,
            waits: &WAITS,
            ..Settings::PATIENT
        }
    }

    /// What is measured in a round, in order.
    fn works(&self) -> Vec<BootWorkload> {
        let mut works = Vec::new();
        for part in &self.parts {
            match part {
                BootBenchPart::Http => works.extend(
                    self.clients
                        .iter()
                        .map(|&clients| BootWorkload::Http { clients }),
                ),
                BootBenchPart::Tftp => {
                    for &window in &self.windows {
                        let clients = self.clients.iter();
                        works
                            .extend(clients.map(|&clients| BootWorkload::Tftp { clients, window }));
                    }
                }
                BootBenchPart::Media => {
                    for &clients in &self.clients {
                        works.extend([
                            BootWorkload::Image { clients },
                            BootWorkload::Packages { clients },
                        ]);
                    }
                }
                BootBenchPart::Rendered => {
                    let clients = self.booting;
                    works.extend([
                        BootWorkload::Installs { clients },
                        BootWorkload::Scripts { clients },
                        BootWorkload::Files { clients },
                    ]);
                }
            }
        }
        works
    }
}

/// What clients do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BootWorkload {
    /// Each fetches the large file again and again, on one connection.
    Http { clients: usize },
    /// The same with the large file of the medium.
    Image { clients: usize },
    /// Each fetches one package of the medium after the other, on one connection.
    Packages { clients: usize },
    /// Each fetches the small file again and again, each time from a port of its own.
    Tftp { clients: usize, window: u16 },
    /// Each fetches the script of one machine after the other, each on a connection of its own.
    Scripts { clients: usize },
    /// The same with a rendered file.
    Files { clients: usize },
    /// Each fetches the script that starts the install of Debian on its own machine.
    Installs { clients: usize },
}

impl BootWorkload {
    /// Whether this server can do it.
    fn suits(self, kind: BootServerKind) -> bool {
        match self {
            Self::Http { .. } | Self::Image { .. } | Self::Packages { .. } => {
                matches!(kind, BootServerKind::Muster | BootServerKind::Nginx)
            }
            Self::Tftp { window: 1, .. } => {
                !matches!(kind, BootServerKind::Nginx | BootServerKind::Before)
            }
            // Neither tftpd-hpa 5.2 nor dnsmasq knows RFC 7440.
            Self::Tftp { .. } => kind == BootServerKind::Muster,
            Self::Scripts { .. } | Self::Files { .. } | Self::Installs { .. } => {
                matches!(kind, BootServerKind::Muster | BootServerKind::Before)
            }
        }
    }
}

/// One measurement.
struct Cell {
    kind: BootServerKind,
    work: BootWorkload,
    /// Octets a second, or answers a second.
    rate: f64,
    latency: Latency,
    /// Packets or requests that had to be sent again.
    repeats: u64,
    /// Processors that the clients used.
    clients_busy: f64,
}

pub fn run(flags: BootBenchFlags) -> Result<()> {
    let flags = flags.shortened();
    let servers = Servers::start(&flags, None)?;
    let start_before = |binary| Servers::start(&flags.of_before(), Some(binary));
    let before = flags.before.as_deref().map(start_before).transpose()?;
    let works = flags.works();
    let mut cells = Vec::new();
    for round in 0..flags.rounds {
        for &work in &works {
            for kind in turn(&flags.contenders(), round) {
                if !work.suits(kind) {
                    continue;
                }
                let own = before.as_ref().filter(|_| kind == BootServerKind::Before);
                let cell = measure(&flags, own.unwrap_or(&servers), kind, work)
                    .with_context(|| format!("{}, {work:?}", kind.name()))?;
                progress(round, flags.rounds, &report::line(&cell));
                cells.push(cell);
            }
        }
    }
    println!("{}", report::all(&flags, &cells)?);
    Ok(())
}

/// Rotates the order of servers in each round.
fn turn(kinds: &[BootServerKind], round: usize) -> impl Iterator<Item = BootServerKind> {
    let count = kinds.len();
    let from = if count == 0 { 0 } else { round % count };
    kinds.iter().copied().cycle().skip(from).take(count)
}

fn measure(
    flags: &BootBenchFlags,
    servers: &Servers,
    kind: BootServerKind,
    work: BootWorkload,
) -> Result<Cell> {
    let load = Load {
        host: &servers.clients,
        warm: Duration::from_secs_f64(flags.seconds / 4.0),
        measured: Duration::from_secs_f64(flags.seconds),
    };
    let server = servers.address(kind);
    let (port, artifact) = servers.artifact_url(kind);
    let large = |path: &str| vec![(path.to_owned(), flags.mebibytes << 20)];
    let fetch = |clients: usize, files: Vec<(String, usize)>| {
        load.run(clients, |client| {
            let first = client.number * files.len() / clients;
            http::fetch_repeatedly(client, (server, port), files.iter().cycle().skip(first))
        })
    };
    let outcome = match work {
        BootWorkload::Http { clients } => fetch(clients, large(artifact)),
        BootWorkload::Image { clients } => fetch(clients, large(media::LARGE)),
        BootWorkload::Packages { clients } => fetch(clients, media::packages(flags.packages)),
        BootWorkload::Tftp { clients, window } => {
            let (path, settings) = (servers.tftp_path(kind), flags.tftp(window));
            load.run(clients, |client| {
                while !client.is_over() {
                    read_by_tftp(client, server, path, &settings, servers.small.len())?;
                }
                Ok(())
            })
        }
        BootWorkload::Scripts { clients } => load.run(clients, |client| {
            http::get_repeatedly(client, server, &servers.scripts)
        }),
        BootWorkload::Files { clients } => load.run(clients, |client| {
            http::get_repeatedly(client, server, &servers.files)
        }),
        BootWorkload::Installs { clients } => load.run(clients, |client| {
            installs::get_script_repeatedly(client, server)
        }),
    }?;
    let counted = match work {
        BootWorkload::Http { .. }
        | BootWorkload::Image { .. }
        | BootWorkload::Packages { .. }
        | BootWorkload::Tftp { .. } => outcome.octets as f64,
        BootWorkload::Scripts { .. }
        | BootWorkload::Files { .. }
        | BootWorkload::Installs { .. } => outcome.answered.len() as f64,
    };
    ensure!(counted > 0.0, "nothing came");
    Ok(Cell {
        kind,
        work,
        rate: counted / load.measured.as_secs_f64(),
        latency: Latency::of(outcome.answered.into_iter())?,
        repeats: outcome.repeats,
        clients_busy: outcome.busy,
    })
}

fn read_by_tftp(
    client: &BootLoadClient,
    server: Ipv4Addr,
    path: &str,
    settings: &Settings,
    size: usize,
) -> Result<()> {
    let transfer = Transfer::begin(client.address, server, path, settings)?;
    let granted = (transfer.block, transfer.window);
    ensure!(
        granted == (settings.block, settings.window),
        "the server grants block and window {granted:?}"
    );
    let mut octets = 0;
    client.repeated(transfer.receive(|block| {
        octets += block.len();
        client.took(block.len());
    })?);
    ensure!(octets == size, "{octets} octets of {size} came");
    Ok(())
}
