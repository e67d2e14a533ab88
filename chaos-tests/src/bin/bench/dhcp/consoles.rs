//! Whether DHCP notices open consoles. Each makes the requests of the page Site, at the socket of a node.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use muster_chaos::lab::socket::SocketCall;

use super::DhcpBenchFlags;
use super::scale::Setup;
use crate::table::{median, ratios, table};

const CONSOLES: u32 = 50;
const BEAT: Duration = Duration::from_secs(1);

const STREAMS: [&str; 2] = [
    "/api/v1/watch?kinds=machine,subnet,node,install,lock,report,alert,step",
    "/api/v1/watch?kinds=lease&where=name~*",
];
const EACH_BEAT: [&str; 2] = ["/healthz", "/api/v1/cluster"];

pub fn run(flags: &DhcpBenchFlags) -> Result<String> {
    let mut setup = Setup::new("")?;
    let sockets = Vec::from_iter(setup.cluster.nodes().iter().map(|it| it.socket()));
    let (mut with, mut without) = (Vec::new(), Vec::new());
    for _ in 0..flags.rounds {
        without.push(setup.p99_ms(flags.seconds)?);
        // The consoles open within the first beat.
        let open = 2 * BEAT + Duration::from_secs_f64(flags.seconds);
        with.push(std::thread::scope(|scope| {
            let mut threads = Vec::new();
            for (_, socket) in (0..CONSOLES).zip(sockets.iter().cycle()) {
                threads.extend(STREAMS.map(|path| scope.spawn(move || follow(socket, path, open))));
                threads.push(scope.spawn(move || beat(socket, open)));
                std::thread::sleep(BEAT / CONSOLES);
            }
            let p99 = setup.p99_ms(flags.seconds);
            for thread in threads {
                thread.join().map_err(|_| anyhow!("a console panicked"))??;
            }
            p99
        })?);
    }
    let ratios = ratios(with.clone(), without.clone());
    let row = format!(
        "{CONSOLES} | {:.1} | {:.1} | {ratios}",
        median(with),
        median(without)
    );
    let head = "consoles | DHCP p99 ms | without them | ratio | rounds";
    Ok(table("DHCP beside open consoles", head, vec![row]))
}

fn get(path: &str) -> SocketCall<'_> {
    SocketCall {
        method: "GET",
        path,
        ..SocketCall::default()
    }
}

/// A stream that works has no end, so its call runs out of time.
fn follow(socket: &Path, path: &str, open: Duration) -> Result<()> {
    match get(path).ask(socket, open) {
        Ok(answer) => Err(anyhow!("{path} has ended: {}", answer.body)),
        Err(failed) if failed.sent => Ok(()),
        Err(failed) => Err(failed.error),
    }
}

fn beat(socket: &Path, open: Duration) -> Result<()> {
    let begun = Instant::now();
    while begun.elapsed() < open {
        for path in EACH_BEAT {
            let answer = get(path).ask(socket, 30 * BEAT).map_err(|it| it.error)?;
            ensure!(answer.status == 200, "{path}: {}", answer.body);
        }
        std::thread::sleep(BEAT);
    }
    Ok(())
}
