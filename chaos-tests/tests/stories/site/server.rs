//! The life of one simulated server. It boots over the network, and says to the nodes what the discovery system, the
//! installer of images and the agent say. It runs no script.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_chaos::clients::dhcp::Client;
use muster_chaos::clients::ethernet;
use muster_chaos::clients::fleet::machine::{Machine, Model};
use muster_chaos::clients::fleet::progress::{Journal, System};
use muster_chaos::clients::http::Url;
use muster_chaos::clients::tls::Target;
use rustls::ClientConfig;
use rustls::client::Resumption;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::floor::{Floor, Stage};

/// How often a server that waits looks whether it may go on.
const LOOK: Duration = Duration::from_secs(1);

/// After this time a boot that has not reached a system begins again.
const BOOT: Duration = Duration::from_secs(60);

/// How long a node may take for an answer.
const ANSWER: Duration = Duration::from_secs(20);

/// Longer than a node holds a call.
const HOLD: Duration = Duration::from_secs(60);

/// The pause between two calls. It matters only if a node does not hold them.
const BETWEEN_CALLS: Duration = Duration::from_millis(100);

/// The first and the longest pause after an error.
const AFTER_ERROR: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(20));

pub struct Server {
    floor: Arc<Floor>,
    number: usize,
    mac: String,
    serial: String,
    /// Each server resumes its own sessions.
    tls: Arc<ClientConfig>,
}

/// What a node knows a request by.
struct Caller {
    address: Ipv4Addr,
    bearer: Option<String>,
}

impl Server {
    pub fn new(floor: &Arc<Floor>, number: usize) -> Self {
        let mut tls = ClientConfig::clone(&floor.nodes[0].tls);
        tls.resumption = Resumption::in_memory_sessions(32);
        let controller = floor.controllers.get(number);
        Self {
            floor: Arc::clone(floor),
            number,
            mac: controller.mac.clone(),
            serial: controller.serial.clone(),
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
        let installer = self.boot_system().await;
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
        let system = self.boot_system().await;
        value(&system.args, "muster.nodes=")?;
        self.enter(Stage::ReportsHardware);
        let caller = Caller {
            address: system.address,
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
    async fn install(&self, system: &System) -> Result<String> {
        let urls = Vec::from_iter(value(&system.args, "muster.urls=")?.split(','));
        let files = Vec::from_iter(value(&system.args, "muster.seed=")?.split(','));
        let caller = Caller {
            address: system.address,
            bearer: Some(value(&system.args, "muster.token=")?.to_owned()),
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

    /// Boots until it gets a system from the network.
    async fn boot_system(&self) -> System {
        let attempt = |_| async move { self.boot().await?.context("it is told to boot its disk") };
        let system = self.insist(attempt).await;
        self.floor.record(self.number).address = Some(system.address);
        system
    }

    /// Boots once. None if it boots its disk.
    async fn boot(&self) -> Result<Option<System>> {
        let floor = Arc::clone(&self.floor);
        let client = Client::new(ethernet::mac(&self.mac)?);
        let boot = move || {
            let machine = Machine {
                model: Model::BiosIpxe,
                client,
                host: &floor.host,
                segment: &floor.segment,
                content: &floor.content,
                end: Instant::now() + BOOT,
            };
            machine.start(&mut Journal::new(&Arc::default()))
        };
        spawn_blocking(boot).await?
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
        let index = (self.number + turn) % self.floor.nodes.len();
        let node = Target {
            from,
            tls: Arc::clone(&self.tls),
            ..self.floor.nodes[index].clone()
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
        self.floor.controllers.get(self.number).is_on
    }

    fn press_button(&self, is_on: bool) {
        self.floor.controllers.get(self.number).is_on = is_on;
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

impl Caller {
    /// `line` has the method and the path.
    fn request(&self, line: &str, body: &str) -> String {
        let mut head = format!("{line} HTTP/1.0\r\nContent-Length: {}\r\n", body.len());
        if let Some(bearer) = &self.bearer {
            head += &format!("Authorization: Bearer {bearer}\r\n");
        }
        format!("{head}\r\n{body}")
    }

    async fn fetch(&self, url: String) -> Result<String> {
        let (status, body) = self.ask("GET", &url, "").await?;
        ensure!(status == 200, "{url} answers {status}: {body}");
        Ok(body)
    }

    /// If the answer to a report was lost, the next one finds that the install has ended. That is a conflict.
    async fn report(&self, url: String) -> Result<()> {
        let (status, body) = self.ask("POST", &url, "the image is written").await?;
        ensure!(
            matches!(status, 200 | 409),
            "{url} answers {status}: {body}"
        );
        Ok(())
    }

    /// Asks by plain HTTP.
    async fn ask(&self, method: &str, url: &str, body: &str) -> Result<(u16, String)> {
        let url = Url::parse(url)?;
        let request = self.request(&format!("{method} {}", url.path), body);
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.address, 0).into())?;
        let mut stream = timeout(ANSWER, socket.connect(url.server)).await??;
        exchange(&mut stream, &request).await
    }
}

/// Returns the status and the body of the answer.
async fn exchange(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    request: &str,
) -> Result<(u16, String)> {
    let mut answer = String::new();
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;
    timeout(ANSWER, stream.read_to_string(&mut answer)).await??;
    let (head, body) = answer.split_once("\r\n\r\n").context("no HTTP answer")?;
    let status = head.split(' ').nth(1).context("no status")?;
    Ok((status.parse()?, body.to_owned()))
}

/// The rest of the first word that begins with a name.
fn value<'a>(words: &'a [String], name: &str) -> Result<&'a str> {
    let found = words.iter().find_map(|word| word.strip_prefix(name));
    found.with_context(|| format!("its system is given no {name}"))
}

/// Servers that start together must not stay in step.
fn roughly(time: Duration) -> Duration {
    time.mul_f32(0.75 + rand::random::<f32>() / 2.0)
}

fn random_id() -> String {
    Uuid::from_u128(rand::random()).simple().to_string()
}
