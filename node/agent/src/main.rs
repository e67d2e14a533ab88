//! The program that Muster runs on machines. In the discovery system it says what the machine is made of, and waits
//! until the machine is to boot something else. It writes to no disk.

mod hardware;
mod lldp;
mod nodes;

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use muster_types::agent::Report;

use nodes::Nodes;

const USAGE: &str = "usage: muster-agent hardware        prints what this machine is made of
       muster-agent discover CARD   reports it, and ends when the machine is to restart

`discover` reads MUSTER_NODES (URLs with commas between them), MUSTER_CA_SHA256 and MUSTER_TOKEN.";

/// The pause after no node has answered, and the longest that a node can ask for.
const PAUSE_SECS: (u64, u64) = (3, 600);

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let done = match Vec::from_iter(arguments.iter().map(String::as_str)).as_slice() {
        ["hardware"] => serde_json::to_string_pretty(&hardware::read(Path::new("/")))
            .map(|it| println!("{it}"))
            .map_err(|it| it.to_string()),
        ["discover", card] => discover(card),
        ["--version"] => {
            println!("muster-agent {}", env!("CARGO_PKG_VERSION"));
            Ok(())
        }
        _ => Err(USAGE.to_owned()),
    };
    done.map_or_else(
        |why| {
            eprintln!("{why}");
            ExitCode::from(2)
        },
        |()| ExitCode::SUCCESS,
    )
}

fn discover(card: &str) -> Result<(), String> {
    let variable = |name| std::env::var(name).unwrap_or_default();
    let mut nodes = Nodes::new(&variable("MUSTER_NODES"), &variable("MUSTER_CA_SHA256"))?;
    let (root, switches) = (Path::new("/"), lldp::Listener::start());
    let mut report = Report {
        mac: hardware::text(root.join("sys/class/net").join(card).join("address")),
        secret: hex::encode(rand::random::<[u8; 32]>()),
        token: variable("MUSTER_TOKEN"),
        hardware: hardware::read(root),
    };
    let mut said = String::new();
    loop {
        hardware::refresh(root, &mut report.hardware);
        switches.fill_in(root, &mut report.hardware);
        let (line, secs) = match nodes.report(&report) {
            Ok(reply) if reply.restart => {
                println!("MUSTER-RESTART {}", reply.say);
                return Ok(());
            }
            Ok(reply) => (
                format!("MUSTER-WAITING {}", reply.say),
                reply.again_secs.clamp(1, PAUSE_SECS.1),
            ),
            Err(why) => (format!("MUSTER-RETRY {why}"), PAUSE_SECS.0),
        };
        if line != said {
            println!("{line}");
            said = line;
        }
        // The machines of a rack start together, and must not stay in step.
        std::thread::sleep(Duration::from_millis(rand::random_range(
            secs * 750..=secs * 1250,
        )));
    }
}
