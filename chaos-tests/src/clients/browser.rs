//! Runs a script of `api/console/browser` with Chromium on a host of the lab, and does in the lab what it asks for.
//!
//! The script prints a wish as a line, such as `lab kill n1`, and waits for the line `done`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::Signal;

use crate::clients::dhcp::LabDhcpClient;
use crate::clients::fleet::racks::Racks;
use crate::faults::network::{self, NetworkFault};
use crate::lab::cluster::LabCluster;
use crate::lab::ipv6;
use crate::lab::node::{self, LabNode};

/// How long a cluster may take to recover.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the script of this name to its end. It gets the console of the first node.
///
/// `parts` are the files of `day/` that the script `day` runs, without their ending.
pub fn run(cluster: &LabCluster, script: &str, parts: &[&str]) -> Result<()> {
    let console = crate::project::file("api/console");
    let desk = cluster.lab().host("desk", Some([10, 77, 0, 3].into()))?;
    // Chromium ends its requests when the host gets an address.
    ipv6::wait_link_local(&desk, "eth0")?;
    let first = cluster.node(0);
    let mut child = desk
        .command("node")
        .arg(format!("browser/{script}.ts"))
        .current_dir(&console)
        .env("CONSOLE_URL", format!("https://{}:8092", first.address()))
        .env("CONSOLE_DATA_DIR", first.data_dir())
        .env("CONSOLE_CHAPTERS", parts.join(","))
        .env("NODE_EXTRA_CA_CERTS", first.data_dir().join("ca.pem"))
        .env("TMPDIR", cluster.lab().dir())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .context("starting the script; `make console` installs what it needs")?;
    let (mut answers, wishes) = child
        .stdin
        .take()
        .zip(child.stdout.take())
        .context("no pipes")?;
    let mut lab = Wishes {
        cluster,
        racks: None,
        cuts: Vec::new(),
    };
    let served = BufReader::new(wishes).lines().try_for_each(|line| {
        let line = line?;
        println!("{line}");
        if let Some(wish) = line.strip_prefix("lab ") {
            lab.grant(&Vec::from_iter(wish.split(' ')))?;
            writeln!(answers, "done")?;
        }
        anyhow::Ok(())
    });
    // The script closes its browser when its input ends.
    drop(answers);
    let status = child.wait()?;
    served?;
    ensure!(status.success(), "{script}: {status}");
    Ok(())
}

/// The names of all parts of the script `day`, in alphabetical order.
pub fn day_parts() -> Result<Vec<String>> {
    let folder = crate::project::file("api/console/browser/day");
    let mut parts = Vec::new();
    for file in std::fs::read_dir(folder).context("listing the parts of the day")? {
        let name = file?.file_name().to_string_lossy().into_owned();
        parts.extend(name.strip_suffix(".ts").map(str::to_owned));
    }
    parts.sort();
    Ok(parts)
}

struct Wishes<'a> {
    cluster: &'a LabCluster,
    racks: Option<Racks>,
    cuts: Vec<NetworkFault>,
}

impl Wishes<'_> {
    fn grant(&mut self, wish: &[&str]) -> Result<()> {
        let cluster = self.cluster;
        match *wish {
            ["installer"] => self.racks = Some(Racks::new(cluster)?),
            ["racks"] => self.racks()?.fill(cluster)?,
            ["go-on"] => self.racks()?.go_on()?,
            ["boot", number] => drop(
                self.racks()?
                    .boot(&[LabDhcpClient::numbered(8, number.parse()?)])?,
            ),
            ["install", number] => {
                let client = LabDhcpClient::numbered(8, number.parse()?);
                self.racks()?.install(client)?;
            }
            ["start", name] => self.node(name)?.start()?,
            ["kill", name] => drop(self.node(name)?.kill()?),
            ["stop", name] => {
                let status = self.node(name)?.stop(TIMEOUT)?;
                ensure!(status.success(), "{name} has ended with {status}");
            }
            // The node runs the present version from its next start on.
            ["upgrade", name] => self.node(name)?.set_binary(&node::binary()?),
            ["pause", name] => self.node(name)?.freeze()?,
            ["cut", name] => self.cuts.push(network::cut(self.node(name)?.host())?),
            ["heal"] => {
                self.cuts.clear();
                for node in cluster.nodes() {
                    match node.is_running() {
                        true => node.signal(Signal::SIGCONT)?,
                        false => node.start()?,
                    }
                }
                cluster.wait_settled(TIMEOUT)?;
            }
            _ => bail!("the lab does not know the wish {wish:?}"),
        }
        Ok(())
    }

    fn racks(&mut self) -> Result<&mut Racks> {
        self.racks
            .as_mut()
            .context("wish for the `installer` first")
    }

    fn node(&self, name: &str) -> Result<&LabNode> {
        let found = self.cluster.nodes().iter().find(|it| it.name() == name);
        found.with_context(|| format!("there is no node {name}"))
    }
}
