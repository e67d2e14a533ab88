//! The program that Muster runs on machines. In the discovery system it says what the machine is made of, and waits
//! until the machine is to boot something else. As a service it does the steps of jobs. In an initrd it downloads the image.

mod download;
mod hardware;
mod home;
mod host;
mod install;
mod lldp;
mod nodes;
mod script;
mod service;

use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use muster_agent_protocol::messages::{AgentReply, AgentReport, Authorities, REPORT_PATH};

use download::{Destination, DownloadError};
use install::When;
use nodes::Nodes;

const USAGE: &str = "usage: muster-agent hardware           prints what this machine is made of
       muster-agent discover NIC       reports it, and exits when the machine is to restart
       muster-agent install [--later]  enrolls, and makes the agent a service
       muster-agent start              enrolls and serves in the background, without systemd
       muster-agent serve              does the steps of jobs
       muster-agent check              prints its version, if a node accepts its login
       muster-agent fetch PATH         prints a file of this machine, which it gets by HTTPS
       muster-agent download IMAGE [--unpack | --file FILE | --disk DISK | --pin]
                                       gets an artifact or /media/NAME/FILE, checks it, and prints it
                                       --unpack and --disk unpack .gz and .zst; --pin prints only its path and digest

`discover`, `install`, `start` and `fetch` read MUSTER_NODES (URLs with commas between them), MUSTER_CA_SHA256 and
MUSTER_TOKEN; the last three also MUSTER_MACHINE. `muster machines enroll` prints a command that sets them.
`download` reads MUSTER_URLS. With MUSTER_TOKEN it shares the image with other machines.
Its status is 3 if the image is damaged, 4 if the disk is too small, and 2 after any other error.";

type AgentError = Box<dyn std::error::Error>;

/// The pause after no node has answered, and the longest that a node can ask for.
const PAUSE_SECS: (u64, u64) = (3, 600);

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let done: Result<(), AgentError> =
        match Vec::from_iter(arguments.iter().map(String::as_str)).as_slice() {
            ["hardware"] => serde_json::to_string_pretty(&hardware::read(Path::new("/")))
                .map_err(AgentError::from)
                .and_then(|json| Ok(writeln!(io::stdout(), "{json}")?)),
            ["discover", nic] => discover(nic),
            ["install"] => install::run(When::Now),
            ["install", "--later"] => install::run(When::Later),
            ["start"] => install::run(When::InBackground),
            // By this a script tells whether its agent can fetch.
            ["fetch", "--help"] => writeln!(io::stdout(), "{USAGE}").map_err(AgentError::from),
            ["fetch", path] => fetch(path),
            ["download", image, flags @ ..] if !image.starts_with('-') => download(image, flags),
            ["serve"] => service::run(),
            ["step"] => script::runner::run(),
            ["check"] => service::check().map(|()| version()),
            ["--version"] => {
                version();
                Ok(())
            }
            _ => Err(USAGE.into()),
        };
    done.map_or_else(
        |why| {
            eprintln!("{why}");
            ExitCode::from(why.downcast_ref().map_or(2, DownloadError::exit_status))
        },
        |()| ExitCode::SUCCESS,
    )
}

fn version() {
    // One text, because nodes search the program for it.
    println!(concat!("muster-agent ", env!("CARGO_PKG_VERSION")));
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_default()
}

/// Waits for about this long. The machines of a rack start together, and must not stay in step.
fn pause(about: Duration) {
    std::thread::sleep(roughly(about));
}

fn roughly(time: Duration) -> Duration {
    time.mul_f32(rand::random_range(0.75..1.25))
}

fn given_authority() -> Authorities {
    Authorities {
        ca_sha256: variable("MUSTER_CA_SHA256"),
        next_ca_sha256: None,
    }
}

/// For an installer that has no TLS of its own.
fn fetch(path: &str) -> Result<(), AgentError> {
    let nodes = Nodes::new(&variable("MUSTER_NODES"), given_authority())?;
    let path = format!("/machines/{}/{path}", variable("MUSTER_MACHINE"));
    let text = nodes.with_token(&variable("MUSTER_TOKEN")).get(&path)?;
    let mut output = io::stdout();
    output.write_all(&text)?;
    Ok(output.flush()?)
}

fn download(image: &str, flags: &[&str]) -> Result<(), AgentError> {
    let destination = match flags {
        [] => Destination::Output,
        ["--unpack"] => Destination::UnpackedOutput,
        ["--file", file] => Destination::File(Path::new(file)),
        ["--disk", disk] => Destination::Disk(Path::new(disk)),
        ["--pin"] => return Ok(writeln!(io::stdout(), "{}", download::pin(image)?)?),
        _ => return Err(USAGE.into()),
    };
    Ok(download::run(image, destination)?)
}

fn discover(nic: &str) -> Result<(), AgentError> {
    let mut nodes = Nodes::new(&variable("MUSTER_NODES"), given_authority())?;
    let (root, switches) = (Path::new("/"), lldp::Listener::start());
    let mut report = AgentReport {
        mac: hardware::text(root.join("sys/class/net").join(nic).join("address")),
        secret: hex::encode(rand::random::<[u8; 32]>()),
        token: variable("MUSTER_TOKEN"),
        hardware: hardware::read(root),
    };
    let mut said = String::new();
    loop {
        hardware::refresh(root, &mut report.hardware);
        switches.fill_in(root, &mut report.hardware);
        let reply = nodes.post::<AgentReply>(REPORT_PATH, &shortened(&report));
        if let Some(authorities) = reply
            .as_ref()
            .ok()
            .and_then(|reply| reply.authorities.clone())
        {
            nodes.trust(authorities);
        }
        let (line, secs) = match reply {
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
        pause(Duration::from_secs(secs));
    }
}

/// A report without what a node would cut off. With hundreds of SAN paths, all of it is more than a node reads.
fn shortened(report: &AgentReport) -> AgentReport {
    let mut report = report.clone();
    report.hardware = report.hardware.tidied();
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_of_a_machine_with_very_many_disks_fits_and_says_so() {
        let mut report = AgentReport::default();
        report.hardware.disks = vec![muster_agent_protocol::Disk::default(); 5000];
        let sent = shortened(&report);
        let size = serde_json::to_vec(&sent).map(|json| json.len());
        assert!(size.is_ok_and(|size| size <= muster_agent_protocol::messages::REPORT_MAX));
        assert_eq!(sent.hardware.tidied().driverless, ["too many disks"]);
    }

    /// Seen with other tools: agents retry all at once.
    #[test]
    fn the_machines_of_a_rack_do_not_pause_equally_long() {
        let pauses = (0..1000).map(|_| roughly(Duration::from_secs(4)).as_millis() / 500);
        let halves = std::collections::BTreeSet::from_iter(pauses.filter(|it| *it != 10));
        assert_eq!(Vec::from_iter(halves), [6, 7, 8, 9]);
    }
}
