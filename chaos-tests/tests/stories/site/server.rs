//! The life of one simulated server. It boots over the network, and says to the nodes what the discovery system, the
//! installer of images and the agent say. It runs no script.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_chaos::clients::ethernet;
use muster_chaos::clients::fleet::progress::Os;
use muster_chaos::clients::tls::TlsTarget;
use rustls::ClientConfig;
use rustls::client::Resumption;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::floor::{Floor, Stage};
use crate::machine_calls::{ANSWER, Caller, exchange, random_id, value};

/// How often a server that waits looks whether it may go on.
const LOOK: Duration = Duration::from_secs(1);

/// Longer than a node holds a call.
const HOLD: Duration = Duration::from_secs(60);

/// The pause between two calls. It matters only if a node does not hold them.
const BETWEEN_CALLS: Duration = Duration::from_millis(100);

/// The first and the longest pause after an error.
const AFTER_ERROR: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(20));

pub struct FloorServer {
    floor: Arc<Floor>,
    number: usize,
    mac: String,
    serial: String,
    /// Each server resumes its own sessions.
    tls: Arc<ClientConfig>,
}

impl FloorServer {
    pub fn new(floor: &Arc<Floor>, number: usize) -> Self {
        let mut tls = ClientConfig::clone(&floor.network.nodes[0].tls);
        tls.resumption = Resumption::in_memory_sessions(32);
        let bmc = floor.bmcs.get(number);
        Self {
            floor: Arc::clone(floor),
            number,
            mac: bmc.mac.clone(),
            serial: bmc.serial.clone(),
            tls: Arc::new(tls),
        }
    }

    /// Ends only with an error that no further try can mend.
    pub async fn live(self) {
        if let Err(error) = self.go_through_stages().await {
            self.note(&error);
        }
    }

    async fn go_through_stages(&self) -> Result<()> {
        self.be_discovered().await?;
        self.enter(Stage::WaitsForPower);
        while !self.is_on() {
            sleep(LOOK).await;
        }
        self.enter(Stage::BootsInstaller);
        let installer = self.boot_os().await;
        self.enter(Stage::Installs);
        let seed = self.install(&installer).await?;
        self.enter(Stage::BootsDisk);
        let next = self.insist(|_| self.boot()).await;
        ensure!(
            next.is_none(),
            "it is installed, and does not boot its disk"
        );
        self.enter(Stage::Enrolls);
        let agent = self.enroll(installer.address, &seed).await?;
        self.serve(&agent).await;
        Ok(())
    }

    /// Muster switches no unknown machine. So a person switches it on, and off again when it is accepted.
    async fn be_discovered(&self) -> Result<()> {
        self.wait_until_allowed(Stage::WaitsForPower).await;
        let _place = self.floor.unknown.acquire().await?;
        self.press_button(true);
        self.enter(Stage::BootsDiscovery);
        let os = self.boot_os().await;
        value(&os.args, "muster.nodes=")?;
        self.enter(Stage::ReportsHardware);
        let caller = Caller {
            address: os.address,
            bearer: None,
        };
        let report = json!({"mac": self.mac, "secret": random_id(), "hardware": self.hardware()});
        loop {
            let (reply, _) = self.post(&caller, "report", &report).await;
            ensure!(reply["restart"] != true, "it is restarted: {reply}");
            let said = reply["say"].as_str().unwrap_or_default();
            if said.starts_with(&format!("this is machine p{};", self.number)) {
                self.press_button(false);
                return Ok(());
            }
            self.floor.record(self.number).setback = Some(said.to_owned());
            let secs = reply["again_secs"].as_u64().context("no pause")?;
            sleep(roughly(Duration::from_secs(secs))).await;
        }
    }

    fn hardware(&self) -> Value {
        let serial = format!("DISK{:05}", self.number);
        let disk = json!({"name": "sda", "size_mb": 960_000, "serial": serial, "blank": true});
        json!({
            "vendor": "Contoso", "model": "R100", "serial": self.serial, "arch": "x86_64", "firmware": "bios",
            "memory_gb": 512, "disks": [disk], "cards": [{"name": "eth0", "mac": self.mac}],
        })
    }

    /// Returns the files for cloud-init, as one text.
    async fn install(&self, os: &Os) -> Result<String> {
        let urls = Vec::from_iter(value(&os.args, "muster.urls=")?.split(','));
        let files = Vec::from_iter(value(&os.args, "muster.seed=")?.split(','));
        let caller = Caller {
            address: os.address,
            bearer: Some(value(&os.args, "muster.token=")?.to_owned()),
        };
        let url = |turn: usize, path: &str| format!("{}/{path}", urls[turn % urls.len()]);
        let mut seed = String::new();
        for file in files {
            let text = self.insist(|turn| caller.fetch(url(turn, file))).await;
            seed.push_str(&text);
        }
        self.wait_until_allowed(Stage::WaitsForTask).await;
        self.floor.record(self.number).installs += 1;
        self.insist(|turn| caller.report(url(turn, "report?status=done")))
            .await;
        Ok(seed)
    }

    /// Does what the command in the user data would do.
    async fn enroll(&self, address: Ipv4Addr, seed: &str) -> Result<Caller> {
        let words = Vec::from_iter(seed.split(' ').map(str::to_owned));
        let machine = value(&words, "MUSTER_MACHINE=")?;
        let agent = Caller {
            address,
            bearer: Some(format!("{machine}:{}", random_id())),
        };
        let token = value(&words, "MUSTER_TOKEN=")?.trim_matches(['"', '\\']);
        let enrollment = json!({"token": token, "host": self.host()});
        self.post(&agent, "enroll", &enrollment).await;
        Ok(agent)
    }

    fn host(&self) -> Value {
        json!({"serial": self.serial, "macs": [self.mac]})
    }

    /// Never ends, so that a script which comes again is counted.
    async fn serve(&self, agent: &Caller) {
        let call = json!({"boot": random_id(), "process": random_id(), "host": self.host()});
        loop {
            let (answer, mut socket) = self.post(agent, "call", &call).await;
            self.enter(Stage::WaitsForTask);
            let script = &answer["script"];
            let Some(text) = script["text"].as_str() else {
                // The node closes the connection when the agent should call again.
                let _ = timeout(HOLD, socket.read_u8()).await;
                sleep(BETWEEN_CALLS).await;
                continue;
            };
            drop(socket);
            self.enter(Stage::RunsTask);
            self.floor.record(self.number).scripts.push(text.to_owned());
            self.wait_until_allowed(Stage::Done).await;
            let log = BASE64_STANDARD.encode(text);
            let ending = json!({"ticket": script["ticket"], "done": true, "log": log});
            self.post(agent, "ending", &ending).await;
            self.enter(Stage::Done);
        }
    }

    /// Boots until it gets an OS from the network.
    async fn boot_os(&self) -> Os {
        let attempt = |_| async move { self.boot().await?.context("it is told to boot its disk") };
        let os = self.insist(attempt).await;
        self.floor.record(self.number).address = Some(os.address);
        os
    }

    /// Boots once. None if it boots its disk.
    async fn boot(&self) -> Result<Option<Os>> {
        self.floor.network.boot(ethernet::mac(&self.mac)?).await
    }

    /// Posts as an agent until a node agrees. Returns the answer, and the connection on which it came.
    async fn post(&self, caller: &Caller, path: &str, body: &Value) -> (Value, TcpStream) {
        let request = caller.request(&format!("POST /agent/v1/{path}"), &body.to_string());
        self.insist(|turn| self.post_once(turn, caller.address, &request))
            .await
    }

    async fn post_once(
        &self,
        turn: usize,
        from: Ipv4Addr,
        request: &str,
    ) -> Result<(Value, TcpStream)> {
        let index = (self.number + turn) % self.floor.network.nodes.len();
        let node = TlsTarget {
            from,
            tls: Arc::clone(&self.tls),
            ..self.floor.network.nodes[index].clone()
        };
        let place = self.floor.handshakes[index].acquire().await?;
        let mut stream = timeout(ANSWER, node.connect()).await??;
        drop(place);
        let (status, body) = exchange(&mut stream, request).await?;
        ensure!(status == 200, "{} answers {status}: {body}", node.address);
        Ok((serde_json::from_str(&body)?, stream.into_inner().0))
    }

    /// Tries until it works. Each attempt is told how many have failed, so that it can ask the next node.
    async fn insist<T, F>(&self, attempt: impl Fn(usize) -> F) -> T
    where
        F: Future<Output = Result<T>>,
    {
        let mut pause = AFTER_ERROR.0;
        let mut turn = 0;
        loop {
            match attempt(turn).await {
                Ok(result) => return result,
                Err(error) => self.note(&error),
            }
            sleep(roughly(pause)).await;
            pause = (2 * pause).min(AFTER_ERROR.1);
            turn += 1;
        }
    }

    async fn wait_until_allowed(&self, stage: Stage) {
        while !self.floor.may_reach(self.number, stage) {
            sleep(LOOK).await;
        }
    }

    fn is_on(&self) -> bool {
        self.floor.bmcs.get(self.number).is_on
    }

    fn press_button(&self, is_on: bool) {
        self.floor.bmcs.get(self.number).is_on = is_on;
    }

    /// A server never goes back to an earlier stage.
    fn enter(&self, stage: Stage) {
        let mut record = self.floor.record(self.number);
        if stage > record.stage {
            record.stage = stage;
            record.setback = None;
        }
    }

    fn note(&self, error: &anyhow::Error) {
        self.floor.record(self.number).setback = Some(format!("{error:#}"));
    }
}

/// Servers that start together must not stay in step.
fn roughly(time: Duration) -> Duration {
    time.mul_f32(0.75 + rand::random::<f32>() / 2.0)
}
