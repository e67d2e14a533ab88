//! Serial consoles. The leader connects to the BMCs; the other nodes relay requests to it, and copy its recordings
//! (ADR 36).

mod connection;
mod keyboard;
mod recordings;
mod ssh;
mod terminal;
mod upkeep;
mod vendors;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_site::node::Question;
use muster_storage::model::NodeId;
use muster_storage::state::PAUSED;
use muster_types::consoles::{ConsoleInput, ConsoleQuery, SerialConsole};
use muster_types::values::to_json;
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use connection::ConsoleConnection;
pub use connection::describe_metrics;
pub use recordings::ConsoleId;
use recordings::Recordings;
pub use ssh::host_keys;
pub use vendors::Vendor;

/// The most consoles that are open at once.
const CONNECTIONS_MAX: usize = 256;

/// How long a reader waits for a change, and the least time between two of its screens.
const CHANGE_WAIT: Duration = Duration::from_secs(1);
const FRAME: Duration = Duration::from_millis(40);

/// How long the leader may take. Clients try the next node after three seconds.
const LEADER_WAIT: Duration = Duration::from_millis(2500);

/// The consoles, as one node knows them.
pub struct Consoles {
    cluster: Cluster,
    recordings: Arc<Mutex<Recordings>>,
    /// Each with the time at which it was last needed.
    connections: Mutex<HashMap<ConsoleId, (Arc<ConsoleConnection>, Instant)>>,
    /// When this node last put a user's action on a console into the audit log.
    pub audited: Mutex<HashMap<(ConsoleId, String, &'static str), Instant>>,
}

/// What a node asks of the leader. It has checked the permission.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "`Consoles::answer` names the method for each")]
pub enum ConsoleRequest {
    Read {
        id: ConsoleId,
        query: ConsoleQuery,
    },
    Write {
        id: ConsoleId,
        user: String,
        input: ConsoleInput,
    },
    Copies {
        after: u64,
    },
    /// Any node answers this.
    Missing {
        known: HashSet<ConsoleId>,
    },
    Problems,
}

impl Consoles {
    /// No console is open yet.
    pub fn new(cluster: Cluster) -> Arc<Self> {
        Arc::new(Self {
            cluster,
            recordings: Arc::default(),
            connections: Mutex::default(),
            audited: Mutex::default(),
        })
    }

    /// Answers a [`Question::Console`].
    pub async fn answer(&self, request: Value) -> Result<Value, String> {
        let request: ConsoleRequest =
            serde_json::from_value(request).map_err(|error| error.to_string())?;
        if !self.is_in_charge() && !matches!(request, ConsoleRequest::Missing { .. }) {
            return Err("it is not the leader".to_owned());
        }
        Ok(match request {
            ConsoleRequest::Read { id, query } => to_json(&self.read(id, query).await),
            ConsoleRequest::Write { id, user, input } => to_json(&self.write(id, user, input)),
            ConsoleRequest::Copies { after } => {
                let copies = self.recordings.lock().copies(after);
                to_json(&copies)
            }
            ConsoleRequest::Missing { known } => {
                let copies = self.recordings.lock().missing(&known);
                to_json(&copies)
            }
            ConsoleRequest::Problems => to_json(&self.problems()),
        })
    }

    /// Has the leader read or write.
    pub async fn ask<T: DeserializeOwned>(&self, request: ConsoleRequest) -> Result<T, Problem> {
        let answer: Option<Result<T, String>> = if self.cluster.is_leader() {
            let answer = self.answer(to_json(&request)).await.ok();
            answer.and_then(|answer| serde_json::from_value(answer).ok())
        } else {
            ask_leader(&self.cluster, request).await
        };
        let silent =
            "the leader, which holds the consoles, does not answer or needs an upgrade; try again";
        answer
            .ok_or_else(|| Problem::new(Code::Unavailable, silent))?
            .map_err(|why| Problem::new(Code::Conflict, why))
    }

    fn is_in_charge(&self) -> bool {
        self.cluster.acts_for_site()
    }

    async fn read(&self, id: ConsoleId, query: ConsoleQuery) -> Result<SerialConsole, String> {
        if query.connect {
            self.connect(id)?;
        }
        if let Some(known) = query.known_version {
            let changed = async {
                sleep(FRAME).await;
                while self.version(id) == known {
                    sleep(FRAME).await;
                }
            };
            let _ = timeout(CHANGE_WAIT, changed).await;
        }
        Ok(self.view(id, query.log))
    }

    fn version(&self, id: ConsoleId) -> u64 {
        let recordings = self.recordings.lock();
        recordings
            .all
            .get(&id)
            .map_or(0, |recording| recording.version)
    }

    fn view(&self, id: ConsoleId, with_log: bool) -> SerialConsole {
        let mut view = SerialConsole::default();
        if let Some(recording) = self.recordings.lock().all.get(&id) {
            view.version = recording.version;
            view.screen = recording.terminal.screen();
            if with_log {
                view.log.push_str(recording.terminal.log());
            }
        }
        if let Some((connection, _)) = self.connections.lock().get(&id) {
            let status = connection.status.lock();
            view.connected = status.keyboard.queue.is_some();
            view.writer = status.keyboard.writer();
            view.problem = status.problem.as_ref().map(ToString::to_string);
        }
        view
    }

    fn write(&self, id: ConsoleId, user: String, input: ConsoleInput) -> Result<(), String> {
        let connection = self.connect(id)?;
        let mut status = connection.status.lock();
        if input.take_over && status.keyboard.queue.is_none() {
            connection.take_over.notify_one();
        }
        status.keyboard.press(user, input)
    }

    /// Starts a connection, or notes that it is still needed.
    fn connect(&self, id: ConsoleId) -> Result<Arc<ConsoleConnection>, String> {
        let bmc = self.cluster.read(|state| {
            if state.is_paused() {
                return Err(PAUSED.to_owned());
            }
            let machine = state
                .machine_with_uuid(id.machine)
                .filter(|_| !id.is_past(state));
            let machine = machine.ok_or("the machine was just claimed, released or deleted")?;
            machine
                .bmc
                .as_deref()
                .cloned()
                .ok_or_else(|| machine.lacks_bmc())
        })?;
        let mut connections = self.connections.lock();
        if let Some((connection, needed_at)) = connections.get_mut(&id) {
            *needed_at = Instant::now();
            return Ok(Arc::clone(connection));
        }
        if connections.len() >= CONNECTIONS_MAX {
            return Err(format!(
                "{CONNECTIONS_MAX} consoles are open already; close one"
            ));
        }
        let connection = Arc::new(ConsoleConnection {
            cluster: self.cluster.clone(),
            recordings: Arc::clone(&self.recordings),
            id,
            bmc,
            status: Mutex::default(),
            take_over: tokio::sync::Notify::new(),
            stop: tokio_util::sync::CancellationToken::new(),
        });
        connections.insert(id, (Arc::clone(&connection), Instant::now()));
        tokio::spawn(Arc::clone(&connection).run());
        Ok(connection)
    }

    /// A copy of the list, so that its lock is not held while the state is read.
    fn all_connections(&self) -> Vec<(Arc<ConsoleConnection>, Instant)> {
        self.connections.lock().values().cloned().collect()
    }

    fn problems(&self) -> Vec<(String, String)> {
        let problems = self
            .all_connections()
            .into_iter()
            .filter_map(|(connection, _)| {
                let problem = connection.status.lock().problem.clone()?;
                self.cluster.read(|state| {
                    let machine = state.machine_with_uuid(connection.id.machine)?;
                    Some((machine.name.clone(), problem.detail))
                })
            });
        problems.collect()
    }
}

/// The machines whose consoles are needed and cannot be opened, each with the reason.
pub async fn problems(cluster: &Cluster) -> Vec<(String, String)> {
    ask_leader(cluster, ConsoleRequest::Problems)
        .await
        .unwrap_or_default()
}

async fn ask_leader<T: DeserializeOwned>(cluster: &Cluster, request: ConsoleRequest) -> Option<T> {
    ask_node(cluster, cluster.leader()?, request).await
}

async fn ask_node<T: DeserializeOwned>(
    cluster: &Cluster,
    node: NodeId,
    request: ConsoleRequest,
) -> Option<T> {
    let request = to_json(&request);
    let question = serde_json::to_vec(&Question::Console { request }).ok()?;
    let answer = timeout(LEADER_WAIT, cluster.ask(node, question.into())).await;
    serde_json::from_slice(&answer.ok()?.ok()?).ok()
}
