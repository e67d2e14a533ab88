//! A made-up DVD. Muster serves its files out of the ISO, nginx from the folder that the ISO was made of.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{run, wait_until};

use super::http;
use super::servers::{TIMEOUT, client_address};

/// The sizes that [`size`] gives, for the table.
pub const SIZES: &str = "2 to 256 KiB (median 23, mean 52)";

/// Where both servers have the large file.
pub const LARGE: &str = "/media/bench/images/install.img";

/// The size of a package. Each doubling from 2 to 256 KiB has the same share, and neighbours differ.
fn size(number: usize) -> usize {
    let place = (number * 617 % 1000) as f64 / 1000.0;
    (2048.0 * 128_f64.powf(place)) as usize
}

/// The paths and sizes of the packages.
pub fn packages(count: usize) -> Vec<(String, usize)> {
    let path = |(number, letter)| {
        format!("/media/bench/BaseOS/Packages/{letter}/{letter}-package-{number}-1.el9.x86_64.rpm")
    };
    (0..count)
        .zip(('a'..='z').cycle())
        .map(|it| (path(it), size(it.0)))
        .collect()
}

/// Writes the files below nginx's `root`, and waits until all nodes have their ISO.
pub fn provide(cluster: &LabCluster, root: &Path, count: usize, large: &[u8]) -> Result<()> {
    for (path, bytes) in files(count, large) {
        let file = root.join(path.trim_start_matches('/'));
        fs::create_dir_all(file.parent().unwrap_or(root))?;
        fs::write(file, bytes).with_context(|| format!("writing {path}"))?;
    }
    let iso = root.join("bench.iso").display().to_string();
    run(Command::new("xorriso")
        .args(["-as", "mkisofs", "-r", "-o", &iso])
        .arg(root.join("media/bench")))
    .context("xorriso (`deploy/build/setup.sh bench` installs it)")?;
    cluster
        .cli(&["artifacts", "upload", &iso, "--path", "bench/iso"])?
        .ok()?;
    fs::remove_file(iso)?;
    cluster.apply("kind: medium\nname: bench\niso: bench/iso\n")?;
    wait_until("all nodes to have the ISO", TIMEOUT * 4, || {
        let shown: serde_json::Value = cluster.cli(&["artifacts", "get", "bench/iso"])?.json()?;
        Ok(shown["holders"].get(2).map(drop))
    })
}

/// Checks every file of a server. After that, all are in the page cache.
pub fn verify((server, port): (Ipv4Addr, u16), count: usize, large: &[u8]) -> Result<()> {
    for (path, bytes) in files(count, large) {
        let got = http::get(client_address(99), server, port, &path)?;
        ensure!(got == bytes, "{server} gives other bytes for {path}");
    }
    Ok(())
}

/// All paths with their bytes. Packages are parts of the large file.
fn files(count: usize, large: &[u8]) -> impl Iterator<Item = (String, &[u8])> {
    let packages = packages(count).into_iter().enumerate();
    let packages =
        packages.map(move |(number, (path, size))| (path, &large[number % 65_536..][..size]));
    packages.chain([(LARGE.to_owned(), large)])
}
