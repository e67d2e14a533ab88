//! One machine writes a disk image from one node, on a link without a limit. A file takes the place of the disk.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::Result;
use muster_chaos::lab::download_rack::DownloadRack;
use muster_chaos::lab::payload::Payload;
use muster_chaos::lab::run;
use muster_chaos::project;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;

use super::ImageBenchFlags;
use crate::table::table;

/// Each eighth of the image begins with files of this host, so that it compresses as an OS does.
const MAKE_IMAGE: &str = r#"truncate -s "$1"M disk.img
for _ in 1 2 3 4; do tar --create --directory /usr bin lib share; done 2>/dev/null | for part in 0 1 2 3 4 5 6 7; do
    dd of=disk.img bs=1M seek=$((part * $1 / 8)) count=$(($1 / 32)) iflag=fullblock conv=notrunc status=none
done
zstd --quiet -T0 disk.img"#;

pub fn measure(flags: &ImageBenchFlags) -> Result<String> {
    let rack = DownloadRack::new(1, 1)?;
    let (machine, dir) = (&rack.machines[0], rack.cluster.lab().dir());
    let shell = |script| {
        run(Command::new("sh")
            .args(["-ec", script, "-", &flags.disk_mebibytes.to_string()])
            .current_dir(dir))
    };
    shell(MAKE_IMAGE)?;
    rack.upload(&dir.join("disk.img.zst"), "disk.img.zst")?;
    let by_agent = |image| {
        let mut command = machine.download(image)?;
        command.args(["--disk", "disk"]);
        anyhow::Ok(command)
    };
    let mut writers = vec![("Muster, zstd", by_agent("disk.img.zst")?)];
    if !flags.quick {
        shell("pigz -1nk disk.img && bmaptool create -o disk.bmap disk.img")?;
        rack.upload(&dir.join("disk.img.gz"), "disk.img.gz")?;
        let url = rack.cluster.node(0).boot_url();
        let mut released = machine.host.command("sh");
        released
            .args(["-c", include_str!("released.sh"), "-"])
            .arg(project::file("."));
        released
            .arg(Payload::assemble()?.busybox())
            .args([&url, "disk.img.gz", "disk"]);
        let mut bmaptool = machine.host.command("bmaptool");
        bmaptool.args([
            "copy",
            "--bmap",
            "disk.bmap",
            &format!("{url}/artifacts/disk.img.gz"),
            "disk",
        ]);
        writers.extend([
            ("Muster, gzip", by_agent("disk.img.gz")?),
            ("Muster 0.8.0, gzip", released),
            ("bmaptool, gzip", bmaptool),
        ]);
    }
    let rows = writers.into_iter().map(|(name, command)| {
        let (seconds, processor) = write(command, dir, flags.disk_mebibytes << 20)?;
        eprintln!("{name}: {seconds:.1} s");
        Ok(format!("{name} | {seconds:.2} | {processor:.2}"))
    });
    let title = format!(
        "One machine writes a disk image of {} MiB",
        flags.disk_mebibytes
    );
    Ok(table(
        &title,
        "writer | seconds | processor seconds",
        rows.collect::<Result<Vec<_>>>()?,
    ))
}

/// Returns the seconds that have passed, and those that the writer has used.
fn write(mut command: Command, dir: &Path, size: u64) -> Result<(f64, f64)> {
    let used = || {
        let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
        anyhow::Ok((usage.user_time() + usage.system_time()).num_milliseconds() as f64 / 1000.0)
    };
    File::create(dir.join("disk"))?.set_len(size)?;
    nix::unistd::sync();
    let (began, used_before) = (Instant::now(), used()?);
    run(command.current_dir(dir))?;
    let taken = (began.elapsed().as_secs_f64(), used()? - used_before);
    run(Command::new("cmp")
        .args(["disk", "disk.img"])
        .current_dir(dir))?;
    fs::remove_file(dir.join("disk"))?;
    Ok(taken)
}
