//! `make bench-images`: how long machines wait for an image, beside other ways to bring it to them.

mod one_machine;
mod peers;
mod rack;

use clap::{Args, ValueEnum};

use rack::Delivery;

#[derive(Args)]
pub struct ImageBenchFlags {
    /// A run of seconds with Muster alone, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// Only these parts.
    #[arg(
        long,
        value_enum,
        value_delimiter = ',',
        default_value = "disk,rack,large,faults"
    )]
    parts: Vec<ImageBenchPart>,
    /// Only these ways to serve a rack.
    #[arg(
        long,
        value_enum,
        value_delimiter = ',',
        default_value = "muster,nginx,aria2,udpcast"
    )]
    deliveries: Vec<Delivery>,
    /// Mebibytes of the disk image, of which a quarter is data.
    #[arg(long, default_value_t = 8192)]
    disk_mebibytes: u64,
    /// Mebibytes of the image for a rack.
    #[arg(long, default_value_t = 16)]
    mebibytes: usize,
    /// The rate of each link, in each direction. It must be so low that the processors are not the limit.
    #[arg(long, default_value_t = 8)]
    megabits: u32,
    /// The machines of a rack.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u8).range(12..=150))]
    machines: u8,
    /// The machines of the part `large`.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u8).range(1..=150))]
    large: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ImageBenchPart {
    /// One machine writes a disk image
    Disk,
    /// The machines of a rack start at once
    Rack,
    /// More machines do
    Large,
    /// A rack with spread starts, a slow machine, a damaged piece, a killed machine and a killed node
    Faults,
}

pub fn run(mut flags: ImageBenchFlags) -> anyhow::Result<()> {
    if flags.quick {
        flags.deliveries = vec![Delivery::Muster];
        (
            flags.disk_mebibytes,
            flags.mebibytes,
            flags.machines,
            flags.large,
        ) = (64, 8, 12, 12);
        flags.megabits = 20;
    }
    if flags.parts.contains(&ImageBenchPart::Disk) {
        println!("{}", one_machine::measure(&flags)?);
    }
    if flags.parts.iter().any(|part| *part != ImageBenchPart::Disk) {
        println!("{}", rack::measure(&flags)?);
    }
    Ok(())
}
