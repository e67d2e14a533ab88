//! The other ways to bring an image to a rack. Their servers run on the hosts of the nodes, and so have the same links.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::Result;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::download_rack::{DownloadRack, DownloadingMachine};
use muster_chaos::lab::{LabHost, run, wait_until};

use crate::boot::nginx;

const TORRENT_PORT: u16 = 6881;

/// Goes on at the same byte from the next server, in the order in which the machine would ask the nodes.
const CURL: &str = r#"for url in $(echo "$1" | tr , ' '); do
    curl -fs -C - -o "$2" "${url%:*}/image" && exit
done; exit 1"#;

/// Serves the folder `files` on the host of each node.
pub fn start_nginx(rack: &DownloadRack, files: &Path) -> Result<Vec<Daemon>> {
    let start = |host: &LabHost| {
        let dir = files.with_file_name(format!("nginx-{}", host.name()));
        fs::create_dir_all(&dir)?;
        // Its workers would outlive a killed master.
        Daemon::start(nginx(host, &dir, files)?.args(["-g", "master_process off;"]))
    };
    let daemons = rack
        .cluster
        .nodes()
        .iter()
        .map(|node| start(node.host()))
        .collect();
    wait_for_port(rack, 80)?;
    daemons
}

pub fn curl(machine: &DownloadingMachine) -> Command {
    let mut command = machine.host.command("sh");
    command
        .args(["-c", CURL, "-", &machine.urls])
        .arg(machine.file("image"));
    command
}

/// Three seeds. The tracker is a file on nginx with all hosts.
pub fn start_aria2(
    rack: &DownloadRack,
    machines: &[DownloadingMachine],
    files: &Path,
) -> Result<Vec<Daemon>> {
    let nodes = || rack.cluster.nodes().iter().map(|node| node.host());
    let addresses = nodes()
        .chain(machines.iter().map(|it| &it.host))
        .filter_map(LabHost::address);
    let peers = Vec::from_iter(
        addresses.flat_map(|it: Ipv4Addr| [&it.octets()[..], &TORRENT_PORT.to_be_bytes()].concat()),
    );
    let head = format!("d8:intervali5e5:peers{}:", peers.len());
    fs::write(
        files.join("announce"),
        [head.as_bytes(), &peers, b"e"].concat(),
    )?;
    let tracker = format!("http://{}/announce", rack.cluster.node(0).address());
    run(Command::new("mktorrent")
        .args(["-l", "18", "-a", &tracker, "image"])
        .current_dir(files))?;
    let mut daemons = start_nginx(rack, files)?;
    for host in nodes() {
        daemons.push(Daemon::start(
            torrent_client(host, files)
                .arg("--bt-seed-unverified")
                .arg("--dir")
                .arg(files),
        )?);
    }
    wait_for_port(rack, TORRENT_PORT)?;
    Ok(daemons)
}

/// It goes on seeding, and has finished when its file `image.done` is there.
pub fn aria2(machine: &DownloadingMachine, files: &Path) -> Result<Command> {
    let hook = files.join("done");
    if !hook.exists() {
        fs::write(&hook, "#!/bin/sh\ntouch \"$3.done\"\n")?;
        run(Command::new("chmod").arg("+x").arg(&hook))?;
    }
    let mut command = torrent_client(&machine.host, files);
    command
        .arg("--dir")
        .arg(machine.host.lab().dir())
        .arg("--on-bt-download-complete")
        .arg(hook);
    command.arg(format!("--index-out=1={}.image", machine.host.name()));
    Ok(command)
}

fn torrent_client(host: &LabHost, files: &Path) -> Command {
    let mut command = host.command("aria2c");
    command.args([
        "--quiet",
        "--no-conf",
        "--enable-dht=false",
        "--disable-ipv6",
        "--seed-ratio=0",
        "--disk-cache=0",
    ]);
    command
        .arg(format!("--listen-port={TORRENT_PORT}"))
        .arg(files.join("image.torrent"));
    command
}

/// One sender, a little below the rate of its link, at which it loses few packets.
pub fn start_udpcast(
    rack: &DownloadRack,
    receivers: usize,
    megabits: u32,
    files: &Path,
) -> Result<Vec<Daemon>> {
    let mut command = rack.cluster.node(0).host().command("udp-sender");
    command.args([
        "--nokbd",
        "--full-duplex",
        "--interface",
        "eth0",
        "--min-receivers",
        &receivers.to_string(),
    ]);
    command.args([
        "--rexmit-hello-interval",
        "100",
        "--max-bitrate",
        &format!("{}k", megabits * 930),
    ]);
    command
        .arg("--file")
        .arg(files.join("image"))
        .stderr(Stdio::null());
    Ok(vec![Daemon::start(&mut command)?])
}

pub fn udpcast(machine: &DownloadingMachine) -> Command {
    let mut command = machine.host.command("udp-receiver");
    command.args(["--nokbd", "--nosync", "--interface", "eth0", "--file"]);
    command.arg(machine.file("image")).stderr(Stdio::null());
    command
}

fn wait_for_port(rack: &DownloadRack, port: u16) -> Result<()> {
    rack.cluster.nodes().iter().try_for_each(|node| {
        wait_until(&format!("port {port}"), Duration::from_secs(30), || {
            Ok(node
                .host()
                .run("ss", &["-ltn"])?
                .contains(&format!(":{port} "))
                .then_some(()))
        })
    })
}
