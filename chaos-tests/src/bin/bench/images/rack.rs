//! Many machines get one image from three servers. `tc` limits all links alike, so that they are the limit.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use clap::ValueEnum;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::download_rack::{DownloadRack, DownloadingMachine};
use muster_chaos::lab::wait_until;

use super::{ImageBenchFlags, ImageBenchPart, peers};
use crate::boot::noise;
use crate::table::{median, table};

/// The machines with a fault. The slow one has a quarter of the rate.
const SLOW: usize = 4;
const KILLED: usize = 5;
const DAMAGED: usize = 0;

/// Who brings the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Delivery {
    /// The agent, which shares it
    Muster,
    /// curl from nginx
    Nginx,
    /// BitTorrent
    Aria2,
    /// Multicast
    Udpcast,
}

struct RackBench<'a> {
    flags: &'a ImageBenchFlags,
    rack: DownloadRack,
    image: Vec<u8>,
    /// The folder that other servers serve.
    files: PathBuf,
}

/// One machine in a run.
#[derive(Default)]
struct Download {
    process: Option<Daemon>,
    /// Counted from the start of the run. Not a number for the machine that was killed.
    finished: Option<f64>,
}

/// The faults of a run that have not happened yet.
struct Faults {
    /// The time between the first start and the last.
    spread: Duration,
    /// The byte that is wrong in the file of the damaged machine.
    damaged_at: Option<u64>,
    is_node_killed: bool,
}

pub fn measure(flags: &ImageBenchFlags) -> Result<String> {
    let has = |part| flags.parts.contains(&part);
    let bench = RackBench::new(
        flags,
        if has(ImageBenchPart::Large) {
            flags.large
        } else {
            0
        },
    )?;
    let alone = last(&bench.run(Delivery::Muster, 1, None)?);
    let mut rows = vec![format!("Muster | 1 | {alone:.1} | {alone:.1} | 1.00")];
    let of_rack = flags
        .deliveries
        .iter()
        .filter(|_| has(ImageBenchPart::Rack));
    let large = has(ImageBenchPart::Large).then_some((Delivery::Muster, flags.large));
    for (delivery, count) in of_rack.map(|it| (*it, flags.machines)).chain(large) {
        let times = bench.run(delivery, count, None)?;
        let (last, median) = (last(&times), median(times));
        rows.push(format!(
            "{delivery:?} | {count} | {last:.1} | {median:.1} | {:.2}",
            last / alone
        ));
    }
    let title = format!(
        "{} MiB for each machine, on links of {} Mbit/s",
        flags.mebibytes, flags.megabits
    );
    let columns = "delivery | machines | last, seconds | median | last, in single downloads";
    let faults = has(ImageBenchPart::Faults)
        .then(|| bench.with_faults(alone))
        .transpose()?;
    Ok(format!(
        "{}\n{}",
        table(&title, columns, rows),
        faults.unwrap_or_default()
    ))
}

fn last(times: &[f64]) -> f64 {
    times.iter().copied().fold(0.0, f64::max)
}

impl<'a> RackBench<'a> {
    fn new(flags: &'a ImageBenchFlags, large: u8) -> Result<Self> {
        let rack = DownloadRack::new(3, flags.machines.max(large))?;
        let (image, files) = (
            noise(flags.mebibytes << 20),
            rack.cluster.lab().dir().join("files"),
        );
        fs::create_dir(&files)?;
        fs::write(files.join("image"), &image)?;
        rack.upload(&files.join("image"), "image")?;
        rack.limit_links(flags.megabits)?;
        Ok(Self {
            flags,
            rack,
            image,
            files,
        })
    }

    /// Muster comes last, because one of its nodes stays dead.
    fn with_faults(&self, alone: f64) -> Result<String> {
        self.rack.machines[SLOW]
            .host
            .limit_link(self.flags.megabits / 4)?;
        let (mut rows, mut by_nginx) = (Vec::new(), Vec::new());
        for delivery in [Delivery::Nginx, Delivery::Muster] {
            if !self.flags.deliveries.contains(&delivery) {
                continue;
            }
            let mut faults = Faults {
                spread: Duration::from_secs_f64(alone),
                damaged_at: None,
                is_node_killed: false,
            };
            let times = self.run(delivery, self.flags.machines, Some(&mut faults))?;
            let later = times
                .iter()
                .zip(&by_nginx)
                .filter(|(own, other)| own > other)
                .count();
            let median = median(times.iter().copied().filter(|it| !it.is_nan()));
            rows.push(format!(
                "{delivery:?} | {:.1} | {median:.1} | {later}",
                last(&times)
            ));
            by_nginx = times;
        }
        let title =
            "Spread starts, a slow machine, a damaged piece, a killed machine and a killed node";
        Ok(table(
            title,
            "delivery | last, seconds | median | machines that are later than by nginx",
            rows,
        ))
    }

    /// Returns when each machine had the image. All must have the right bytes.
    fn run(
        &self,
        delivery: Delivery,
        count: u8,
        mut faults: Option<&mut Faults>,
    ) -> Result<Vec<f64>> {
        let machines = &self.rack.machines[..count.into()];
        let mut servers = match delivery {
            Delivery::Muster => Vec::new(),
            Delivery::Nginx => peers::start_nginx(&self.rack, &self.files)?,
            Delivery::Aria2 => peers::start_aria2(&self.rack, machines, &self.files)?,
            Delivery::Udpcast => {
                peers::start_udpcast(&self.rack, machines.len(), self.flags.megabits, &self.files)?
            }
        };
        let gap = faults
            .as_ref()
            .map(|it| it.spread / u32::from(count))
            .unwrap_or_default();
        let (mut downloads, began) = (
            Vec::from_iter(machines.iter().map(|_| Download::default())),
            Instant::now(),
        );
        wait_until("all machines", Duration::from_secs(1800), || {
            for (number, (machine, download)) in (0_u32..).zip(machines.iter().zip(&mut downloads))
            {
                if download.finished.is_none() && began.elapsed() >= gap * number {
                    download.advance(machine, || self.client(delivery, machine), began)?;
                }
            }
            if let Some(faults) = &mut faults {
                self.cause(
                    faults,
                    delivery,
                    began.elapsed(),
                    &mut downloads,
                    &mut servers,
                )?;
            }
            Ok(downloads
                .iter()
                .all(|it| it.finished.is_some())
                .then_some(()))
        })?;
        let times = Vec::from_iter(downloads.drain(..).filter_map(|it| it.finished));
        eprintln!("{delivery:?}, {count} machines: {times:.1?}");
        self.check(machines, &times, faults.and_then(|it| it.damaged_at))?;
        Ok(times)
    }

    fn client(&self, delivery: Delivery, machine: &DownloadingMachine) -> Result<Command> {
        Ok(match delivery {
            Delivery::Muster => {
                let mut command = machine.download("image")?;
                command.arg("--file").arg(machine.file("image"));
                command
            }
            Delivery::Nginx => peers::curl(machine),
            Delivery::Aria2 => peers::aria2(machine, &self.files)?,
            Delivery::Udpcast => peers::udpcast(machine),
        })
    }

    fn cause(
        &self,
        faults: &mut Faults,
        delivery: Delivery,
        elapsed: Duration,
        downloads: &mut [Download],
        servers: &mut Vec<Daemon>,
    ) -> Result<()> {
        let part = elapsed.div_duration_f64(faults.spread);
        // Only Muster's machines pass anything on. The follower has not asked for the newest byte yet.
        if part >= 0.4 && delivery == Delivery::Muster && faults.damaged_at.is_none() {
            let path = self.rack.machines[DAMAGED].file("image");
            let at = fs::metadata(&path)?
                .len()
                .checked_sub(1)
                .context("nothing has arrived")?;
            File::options()
                .write(true)
                .open(path)?
                .write_all_at(&[!self.image[at as usize]], at)?;
            faults.damaged_at = Some(at);
        }
        if part >= 0.6 && downloads[KILLED].finished.is_none() {
            downloads[KILLED] = Download {
                process: None,
                finished: Some(f64::NAN),
            };
            // The child of a killed shell would go on.
            self.rack
                .cluster
                .lab()
                .plug(self.rack.machines[KILLED].host.name(), false)?;
        }
        if part >= 0.8 && !std::mem::replace(&mut faults.is_node_killed, true) {
            match servers.pop() {
                Some(nginx) => drop(nginx),
                None => drop(self.rack.cluster.node(2).kill()?),
            }
        }
        Ok(())
    }

    fn check(
        &self,
        machines: &[DownloadingMachine],
        times: &[f64],
        damaged_at: Option<u64>,
    ) -> Result<()> {
        for (number, (machine, time)) in machines.iter().zip(times).enumerate() {
            let (name, mut image) = (machine.host.name(), fs::read(machine.file("image"))?);
            if let Some(at) = damaged_at.filter(|_| number == DAMAGED) {
                image[at as usize] ^= 0xff;
            }
            ensure!(
                time.is_nan() || image == self.image,
                "{name} has wrong bytes"
            );
            fs::remove_file(machine.file("image"))?;
            self.rack.cluster.lab().plug(name, true)?;
            let _ = fs::remove_file(machine.file("image.done"));
        }
        if damaged_at.is_some() {
            let logs = machines
                .iter()
                .filter_map(|it| fs::read_to_string(it.file("log")).ok());
            eprintln!(
                "wrong pieces that were noticed: {}",
                logs.filter(|it| it.contains("wrong piece")).count()
            );
        }
        Ok(())
    }
}

impl Download {
    /// Starts it, or sees whether it has finished. [`RackBench::check`] finds one that has failed.
    fn advance(
        &mut self,
        machine: &DownloadingMachine,
        client: impl Fn() -> Result<Command>,
        began: Instant,
    ) -> Result<()> {
        let process = match &mut self.process {
            Some(process) => process,
            none => none.insert(Daemon::start(&mut client()?)?),
        };
        if process.has_ended() || machine.file("image.done").exists() {
            self.finished = Some(began.elapsed().as_secs_f64());
        }
        Ok(())
    }
}
