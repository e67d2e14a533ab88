//! A node serves many concurrent downloads fairly, and also a client that comes late.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use muster_chaos::clients::http;
use muster_chaos::clients::tftp::{self, Settings};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};

use crate::{MAC, TIMEOUT, curl, with_logs};

/// The size of an initrd, fetched by HTTP.
const LARGE: usize = 4 << 20;
/// The size of a loader, fetched block by block. A lost block takes a second.
const SMALL: usize = 1 << 20;

const BY_HTTP: usize = 64;
/// A node runs at most 32 transfers for one address, and a transfer that the client has finished may still count.
const BY_TFTP: usize = 16;

/// Files that each client must fetch before the end.
const ENOUGH: usize = 10;
/// The largest ratio between the fastest and the slowest client.
const MAX_RATIO: usize = 8;

/// Long enough for a slow host.
const HTTP: http::Timeouts = http::Timeouts {
    connect: Duration::from_secs(30),
    silence: Duration::from_secs(30),
};

#[test]
#[ignore = "needs the lab"]
fn nobody_starves_while_many_fetch_at_once() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[("m1", MAC, "blue")])?;
        for (name, size) in [("large", LARGE), ("small", SMALL)] {
            let file = cluster.lab().dir().join(name);
            std::fs::write(&file, vec![0x5a; size])?;
            let (file, path) = (file.display().to_string(), format!("share/{name}"));
            let upload = ["artifacts", "upload", &file, "--path", &path];
            cluster.node(0).cli(&upload)?.ok()?;
        }
        cluster.wait_settled(TIMEOUT)?;
        let node = cluster.node(1);
        let (server, boot) = (node.address(), node.boot_url());
        let large = format!("{boot}/artifacts/share/large");
        let at: Ipv4Addr = [10, 77, 0, 20].into();
        let clients_host = cluster.lab().host("crowd", Some(at))?;
        let newcomer = cluster
            .lab()
            .host("newcomer", Some([10, 77, 0, 21].into()))?;

        let by_http = Downloads::new(BY_HTTP);
        let by_tftp = Downloads::new(BY_TFTP);
        let fetch_large = || Ok(http::get(at, &large, HTTP)?.len() == LARGE);
        let fetch_small = || {
            Ok(tftp::read(at, server, "artifacts/share/small", &Settings::PATIENT)?.len() == SMALL)
        };
        std::thread::scope(|scope| {
            let running = [
                scope.spawn(|| clients_host.inside(|| by_http.run(fetch_large))),
                scope.spawn(|| clients_host.inside(|| by_tftp.run(fetch_small))),
            ];
            let served = (|| {
                wait_until("all to be served", TIMEOUT, || {
                    Ok((by_http.least() > 0 && by_tftp.least() > 0).then_some(()))
                })?;
                let loader = format!("tftp://{server}/undionly.kpxe");
                curl(&newcomer, &["--output", "/dev/null", &loader]).context("the loader")?;
                let script = format!("{boot}/boot.ipxe?mac={MAC}");
                curl(&newcomer, &[&script]).context("the script")?;
                wait_until("all to have come to enough", TIMEOUT, || {
                    let least = by_http.least().min(by_tftp.least());
                    Ok((least >= ENOUGH).then_some(()))
                })
            })();
            by_http.stop();
            by_tftp.stop();
            for thread in running {
                thread.join().map_err(|_| anyhow!("a crowd panicked"))??;
            }
            served
        })?;
        by_http.is_shared_fairly("HTTP")?;
        by_tftp.is_shared_fairly("TFTP")
    })
}

/// Clients that fetch the same again and again.
struct Downloads {
    fetched: Vec<AtomicUsize>,
    is_over: AtomicBool,
}

impl Downloads {
    fn new(clients: usize) -> Self {
        Self {
            fetched: (0..clients).map(|_| AtomicUsize::new(0)).collect(),
            is_over: AtomicBool::new(false),
        }
    }

    /// Runs until it is stopped. `fetch` returns whether the file is whole.
    fn run(&self, fetch: impl Fn() -> Result<bool> + Sync) -> Result<()> {
        std::thread::scope(|scope| {
            let clients: Vec<_> = self
                .fetched
                .iter()
                .map(|fetched| {
                    scope.spawn(|| -> Result<()> {
                        while !self.is_over.load(Ordering::Relaxed) {
                            ensure!(fetch()?, "a file came in part");
                            fetched.fetch_add(1, Ordering::Relaxed);
                        }
                        Ok(())
                    })
                })
                .collect();
            clients
                .into_iter()
                .try_for_each(|client| client.join().map_err(|_| anyhow!("a client panicked"))?)
        })
    }

    fn stop(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    fn counts(&self) -> impl Iterator<Item = usize> {
        self.fetched
            .iter()
            .map(|fetched| fetched.load(Ordering::Relaxed))
    }

    fn least(&self) -> usize {
        self.counts().min().unwrap_or_default()
    }

    fn is_shared_fairly(&self, by: &str) -> Result<()> {
        let (least, most) = (self.least(), self.counts().max().unwrap_or_default());
        println!("by {by}: {least} to {most} files");
        ensure!(
            most <= MAX_RATIO * least,
            "by {by} one has {least} files, another {most}"
        );
        Ok(())
    }
}
