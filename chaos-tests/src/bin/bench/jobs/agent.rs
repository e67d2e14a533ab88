//! A simulated agent. Like the real one it makes a connection for each call. It runs no script, and reports its text as
//! the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_chaos::clients::tls::TlsTarget;
use rustls::client::Resumption;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// For how long a node holds a call, on average.
const HOLD: Duration = Duration::from_secs(45);

/// What all agents have done.
#[derive(Default)]
pub struct Counts {
    /// Agents whose first call was answered.
    pub arrived: AtomicUsize,
    pub scripts: AtomicUsize,
    /// Requests that had to be repeated.
    pub repeated: AtomicUsize,
}

#[derive(Clone)]
pub struct Agent {
    node: TlsTarget,
    machine: String,
}

impl Agent {
    /// Does what the command of `machines enroll` would do.
    pub async fn enroll(node: TlsTarget, command: &str) -> Result<Self> {
        let value = |name| {
            command
                .split(' ')
                .find_map(|it| it.strip_prefix(name))
                .context("an unknown command")
        };
        // Each agent resumes its own session.
        let mut tls = Arc::unwrap_or_clone(node.tls);
        tls.resumption = Resumption::in_memory_sessions(32);
        let agent = Self {
            node: TlsTarget {
                tls: Arc::new(tls),
                ..node
            },
            machine: value("MUSTER_MACHINE=")?.to_owned(),
        };
        agent
            .post("enroll", &json!({"token": value("MUSTER_TOKEN=")?}))
            .await?;
        Ok(agent)
    }

    /// Never ends.
    pub async fn serve(&self, counts: &Counts) {
        let (call, mut is_first) = (json!({"boot": self.machine, "process": self.machine}), true);
        loop {
            let (answer, mut socket) = self.insist("call", &call, counts).await;
            let script = &answer["script"];
            if let Some(text) = script["text"].as_str() {
                counts.scripts.fetch_add(1, Ordering::Relaxed);
                let ending = json!({"ticket": script["ticket"], "done": true, "log": BASE64_STANDARD.encode(text)});
                self.insist("ending", &ending, counts).await;
            } else if std::mem::take(&mut is_first) {
                counts.arrived.fetch_add(1, Ordering::Relaxed);
                // So the calls of all agents are spread as on a site that has run for long.
                let _ = timeout(HOLD.mul_f32(rand::random()), socket.read_u8()).await;
            } else {
                let _ = socket.read_u8().await;
            }
        }
    }

    async fn insist(&self, path: &str, body: &Value, counts: &Counts) -> (Value, TcpStream) {
        let mut pause = Duration::from_millis(500);
        loop {
            match timeout(Duration::from_secs(15), self.post(path, body)).await {
                Ok(Ok(answer)) => return answer,
                failure
                    if counts
                        .repeated
                        .fetch_add(1, Ordering::Relaxed)
                        .is_multiple_of(1000) =>
                {
                    eprintln!(
                        "an agent repeats its {path}: {:?}",
                        failure.map(|it| it.err().map(|it| it.to_string()))
                    );
                }
                _ => {}
            }
            sleep(pause.mul_f32(0.5 + rand::random::<f32>())).await;
            pause = (2 * pause).min(Duration::from_secs(20));
        }
    }

    /// The answer, and the connection on which it came.
    async fn post(&self, path: &str, body: &Value) -> Result<(Value, TcpStream)> {
        let (mut stream, body, mut answer) =
            (self.node.connect().await?, body.to_string(), String::new());
        let request = format!(
            "POST /agent/v1/{path} HTTP/1.0\r\nAuthorization: Bearer {0}:{0}\r\nContent-Length: {1}\r\n\r\n{body}",
            self.machine,
            body.len()
        );
        stream.write_all(request.as_bytes()).await?;
        stream.read_to_string(&mut answer).await?;
        let (head, body) = answer.split_once("\r\n\r\n").context("no HTTP answer")?;
        ensure!(head.split(' ').nth(1) == Some("200"), "{body}");
        Ok((serde_json::from_str(body)?, stream.into_inner().0))
    }
}
