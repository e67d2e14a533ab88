//! What the servers of a hall boot: the installer of images, and the rescue system with its agent. They say to the
//! nodes what the real ones say, and run no script.

use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use uuid::Uuid;

use super::disk_serial;
use super::server::{AGAIN, HallServer};
use crate::clients::fleet::progress::Os;
use crate::lab;

/// The longest pause of an agent without work. Each of its calls costs a process.
const IDLE_MAX: Duration = Duration::from_secs(4);

/// An OS that is running on a server.
struct RunningOs<'a> {
    server: &'a HallServer<'a>,
    os: &'a Os,
}

/// The agent of a rescue system.
struct Agent<'a> {
    running: &'a RunningOs<'a>,
    /// The URLs of the nodes, with commas between them.
    nodes: &'a str,
    login: String,
}

/// Plays an OS until it restarts its server.
pub fn run(server: &HallServer<'_>, os: &Os) -> Result<()> {
    let running = RunningOs { server, os };
    match running.argument("muster.script=")? {
        "machine.sh" => running.rescue(),
        _ => running.install(),
    }
}

impl RunningOs<'_> {
    fn install(&self) -> Result<()> {
        let hall = self.server.hall;
        let mut seed = String::new();
        for file in self.argument("muster.seed=")?.split(',') {
            seed += &self.seed_file(file)?;
        }
        while hall.holds_installers.load(Ordering::Relaxed) {
            self.server.pause(AGAIN)?;
        }
        let mut history = hall.history(self.server.number);
        history.installs += 1;
        history.seed = Some(seed);
        drop(history);
        self.ask("report?status=done", Some("the image is written"))
            .map(drop)
    }

    /// A file for cloud-init. One with secrets comes by HTTPS, from the nodes that the installer's script names.
    fn seed_file(&self, path: &str) -> Result<String> {
        let text = self.ask(path, None)?;
        if text != "https_only" {
            return Ok(text);
        }
        let script = self.ask("choose-disk.sh", None)?;
        let value = |name: &str| {
            let found = script
                .split([' ', '('])
                .find_map(|word| word.strip_prefix(name));
            found.context("the installer starts no agent")
        };
        let name = path.trim_start_matches("seed/");
        let path = format!("machines/{}/{name}", value("MUSTER_MACHINE=")?);
        let nodes = value("MUSTER_NODES=")?.trim_matches('\'');
        self.insist(nodes, &path, self.argument("muster.token=")?, None)
    }

    fn rescue(&self) -> Result<()> {
        let script = self.ask("machine.sh", None)?;
        self.ask("report?status=done", Some("the rescue system is up"))?;
        let value = |name: &str| {
            let found = script.split(' ').find_map(|word| word.strip_prefix(name));
            found.context("the rescue system starts no agent")
        };
        let agent = Agent {
            running: self,
            nodes: value("MUSTER_NODES=")?,
            login: format!("{}:{}", value("MUSTER_MACHINE=")?, random_id()),
        };
        let token = value("MUSTER_TOKEN=")?.trim_matches('"');
        agent.post("enroll", &json!({"token": token}))?;
        agent.serve()
    }

    /// The value of an argument of the kernel.
    fn argument(&self, name: &str) -> Result<&str> {
        let mut words = self.os.args.iter();
        let found = words.find_map(|word| word.strip_prefix(name));
        found.with_context(|| format!("the kernel has no {name}"))
    }

    /// Reads a file of this machine, or posts to it.
    fn ask(&self, path: &str, body: Option<&str>) -> Result<String> {
        let urls = self.argument("muster.urls=")?;
        self.insist(urls, path, self.argument("muster.token=")?, body)
    }

    /// Asks one node after the other, until one agrees or the server is switched.
    fn insist(&self, urls: &str, path: &str, bearer: &str, body: Option<&str>) -> Result<String> {
        let mut pause = Duration::ZERO;
        loop {
            self.server.pause(pause)?;
            for url in urls.split(',') {
                match self.curl(&format!("{url}/{path}"), bearer, body) {
                    Ok(answer) => return Ok(answer),
                    Err(error) => self.server.note(&error),
                }
            }
            pause = longer(pause);
        }
    }

    fn curl(&self, url: &str, bearer: &str, body: Option<&str>) -> Result<String> {
        let mut curl = self.server.hall.curl();
        curl.arg("--interface").arg(self.os.address.to_string());
        curl.args(["--oauth2-bearer", bearer, url]);
        if let Some(body) = body {
            curl.args(["--data-raw", body]);
        }
        lab::run(&mut curl)
    }
}

impl Agent<'_> {
    /// Does what the nodes say, until that is a reboot.
    fn serve(&self) -> Result<()> {
        let call = json!({"boot": random_id(), "process": random_id()});
        let mut pause = Duration::ZERO;
        loop {
            self.running.server.pause(pause)?;
            let answer = self.post("call", &call)?;
            if answer["reboot"] == true {
                return Ok(());
            }
            pause = longer(pause);
            if let Some(text) = answer["script"]["text"].as_str() {
                let ticket = &answer["script"]["ticket"];
                let ending = json!({"ticket": ticket, "done": self.purge(text)});
                self.post("ending", &ending)?;
                pause = IDLE_MAX;
            }
        }
    }

    /// Erases the disk, if a script would do that by `purge`. Any other script fails.
    fn purge(&self, script: &str) -> bool {
        let server = self.running.server;
        let disks = format!("\nset -- '{}'\n", disk_serial(server.number));
        if !script.contains("\nmethod='purge'\n") || !script.contains(&disks) {
            return false;
        }
        let mut history = server.hall.history(server.number);
        history.purges += 1;
        history.seed = None;
        true
    }

    fn post(&self, path: &str, body: &Value) -> Result<Value> {
        let path = format!("agent/v1/{path}");
        let body = body.to_string();
        let answer = self
            .running
            .insist(self.nodes, &path, &self.login, Some(&body))?;
        serde_json::from_str(&answer).context("reading the answer to an agent")
    }
}

fn longer(pause: Duration) -> Duration {
    (pause * 2).clamp(AGAIN, IDLE_MAX)
}

fn random_id() -> String {
    Uuid::from_u128(rand::random()).simple().to_string()
}
