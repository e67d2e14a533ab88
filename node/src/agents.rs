//! Serves the agents that do the steps of jobs, on the TLS port. Any node serves any agent, and keeps nothing that a job
//! depends on. What they may do is decided by the state (invariant 17).

mod call;
mod concurrency_limit;
mod ending;
mod enroll;
mod files;
mod hosts;
mod live_logs;
mod liveness;
mod outputs;
mod script;
mod secrets;

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{ConnectInfo, Request};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use muster_raft::Cluster;
use muster_site::ca_rotation;
use muster_storage::command::JobCommand;
use muster_storage::event::Subject;
use muster_storage::model::{self, Environment, Object, RunPhase, Sha256};
use muster_storage::{Rejection, State};
use muster_types::agent::{CALL_PATH, ENDING_PATH, ENROLL_PATH, FILE_PATH};
use nix::sys::resource::{Resource, getrlimit};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use concurrency_limit::ConcurrencyLimit;
pub use live_logs::LiveLogs;
pub use liveness::Calls;

/// How long a write may take, and how long a body may take to arrive.
const PATIENCE: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(60));

/// The most calls that a node holds, if it can open twice as many files.
const HELD_MAX: usize = 32_768;

/// The agents that call this node.
#[derive(Clone)]
pub struct Agents {
    cluster: Cluster,
    stopping: CancellationToken,
    /// Wakes the calls that this node holds, by machine.
    held: Arc<Mutex<HashMap<Uuid, Arc<Notify>>>>,
    /// Room for held calls. The stores and other connections need open files too.
    room: Arc<Semaphore>,
    turns: Arc<ConcurrencyLimit>,
    wrong_hosts: hosts::Alerted,
    files: files::Announced,
    group_cache: Arc<muster_render::template::GroupCache>,
    /// The logs of the scripts that they are running.
    pub logs: LiveLogs,
    /// When they last called.
    pub calls: Calls,
}

/// Why an agent gets no answer. The agent shows the text, and asks again.
struct AgentRefusal(StatusCode, String);

impl AgentRefusal {
    fn unavailable(why: impl ToString) -> Self {
        Self(StatusCode::SERVICE_UNAVAILABLE, why.to_string())
    }

    fn busy() -> Self {
        Self::unavailable("this node is busy with other agents")
    }

    fn forbidden(why: impl ToString) -> Self {
        Self(StatusCode::FORBIDDEN, why.to_string())
    }

    fn malformed() -> Self {
        Self(
            StatusCode::BAD_REQUEST,
            format!(
                "this node has version {}, and cannot read the request; if the agent is too old or too new for it, run `muster machines enroll` again",
                env!("CARGO_PKG_VERSION")
            ),
        )
    }
}

impl IntoResponse for AgentRefusal {
    fn into_response(self) -> Response {
        (self.0, self.1).into_response()
    }
}

/// Who an agent says that it is.
#[derive(Clone, Copy)]
struct Claim {
    machine: Uuid,
    secret: Sha256,
}

impl Claim {
    fn of(headers: &HeaderMap) -> Result<Self, AgentRefusal> {
        let read = || {
            let (machine, secret) = headers
                .get(header::AUTHORIZATION)?
                .to_str()
                .ok()?
                .strip_prefix("Bearer ")?
                .split_once(':')?;
            Some(Self {
                machine: machine.parse().ok()?,
                secret: Sha256::of(secret.as_bytes()),
            })
        };
        read().ok_or_else(AgentRefusal::malformed)
    }

    /// Where the agent runs, if it is one.
    fn check(&self, state: &State) -> Result<Environment, AgentRefusal> {
        let known = state
            .agents_of(self.machine)
            .and_then(|it| it.environment_of(&self.secret));
        known.ok_or_else(|| {
            AgentRefusal::forbidden(
                "the credential of this agent has expired or was revoked; run `muster machines enroll` again",
            )
        })
    }
}

impl Agents {
    /// Calls are held until `stopping` is cancelled.
    pub fn new(cluster: Cluster, stopping: CancellationToken) -> Self {
        let files = getrlimit(Resource::RLIMIT_NOFILE).map_or(0, |(soft, _)| soft);
        Self {
            cluster,
            stopping,
            held: Arc::default(),
            room: Arc::new(Semaphore::new(
                usize::try_from(files / 2).map_or(HELD_MAX, |it| it.min(HELD_MAX)),
            )),
            turns: Arc::default(),
            wrong_hosts: hosts::Alerted::default(),
            files: files::Announced::default(),
            group_cache: Arc::default(),
            logs: LiveLogs::default(),
            calls: Calls::default(),
        }
    }

    /// The routes for agents.
    pub fn router(&self) -> Router {
        Router::new()
            .route(ENROLL_PATH, post(enroll::answer))
            .route(CALL_PATH, post(call::answer))
            .route(ENDING_PATH, post(ending::answer))
            .route(
                &format!("{FILE_PATH}/{{start}}/{{name}}"),
                post(files::answer),
            )
            .with_state(self.clone())
    }

    /// Wakes the calls of machines that may have something to do. Ends when the node stops.
    pub async fn run(self) {
        let from_now = || {
            let now = self.cluster.read(State::revision);
            self.cluster.follow(now).gathering_leases()
        };
        let mut follow = from_now();
        let mut authorities = self.cluster.read(ca_rotation::authorities);
        let mut looks = tokio::time::interval(Duration::from_secs(2));
        loop {
            let changes = tokio::select! {
                () = self.stopping.cancelled() => return,
                changes = follow.next() => changes.ok(),
                _ = looks.tick() => {
                    self.held.lock().retain(|_, it| Arc::strong_count(it) > 1);
                    self.logs.expire();
                    self.files.expire();
                    let present = self.cluster.read(ca_rotation::authorities);
                    if std::mem::replace(&mut authorities, present) != authorities {
                        self.wake_all();
                    }
                    // Without a quorum this node would not hear of new steps, so its agents must go elsewhere.
                    self.cluster.has_quorum().then(Vec::new)
                }
            };
            let Some(changes) = changes else {
                follow = from_now();
                self.wake_all();
                continue;
            };
            for change in changes {
                match &change.subject {
                    Subject::Run(it) => {
                        self.wake(it.machine);
                        if let Some(delegate) = it.delegate {
                            self.wake(delegate);
                        }
                    }
                    Subject::Power(it) => self.wake(it.machine),
                    Subject::Job(it) => self.cluster.read(|state| {
                        state
                            .runs_in(it.job, RunPhase::Ready)
                            .for_each(|run| self.wake(run.worker()))
                    }),
                    Subject::Object(Object::Artifact(it))
                        if model::Agents::is_program(&it.path) =>
                    {
                        self.wake_all()
                    }
                    _ => {}
                }
            }
        }
    }

    fn wake(&self, machine: Uuid) {
        self.held
            .lock()
            .get(&machine)
            .inspect(|it| it.notify_waiters());
    }

    fn wake_all(&self) {
        self.held.lock().values().for_each(|it| it.notify_waiters());
    }

    async fn write(
        &self,
        machine: Uuid,
        command: JobCommand,
    ) -> Result<Result<(), Rejection>, AgentRefusal> {
        in_time(self.cluster.write_for(machine, command)).await
    }

    fn check_quorum(&self) -> Result<(), AgentRefusal> {
        match self.cluster.has_quorum() && !self.stopping.is_cancelled() {
            true => Ok(()),
            false => Err(AgentRefusal::unavailable(
                "this node has no quorum, or is stopping",
            )),
        }
    }
}

async fn in_time<T>(
    work: impl Future<Output = Result<T, muster_raft::ClusterError>>,
) -> Result<T, AgentRefusal> {
    timeout(PATIENCE.0, work)
        .await
        .map_err(AgentRefusal::unavailable)?
        .map_err(AgentRefusal::unavailable)
}

/// From where an agent calls.
fn peer_of(request: &Request) -> Option<IpAddr> {
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
    peer.map(|it| it.ip())
}

async fn read<T: DeserializeOwned>(request: Request, most: usize) -> Result<T, AgentRefusal> {
    let body = timeout(
        PATIENCE.1,
        muster_api::server::read_limited(request.into_body(), most),
    )
    .await;
    body.ok()
        .and_then(|it| serde_json::from_slice(&it.ok()?).ok())
        .ok_or_else(AgentRefusal::malformed)
}
