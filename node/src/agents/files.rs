//! Takes the files that a script sends back. An ending names them, and is committed only when a quorum has them all.
//!
//! A node asks for each file even if it has such a blob. Otherwise an agent that knows a digest could get the file of
//! another machine into its own result.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, Request, State as Shared};
use futures::StreamExt as _;
use muster_raft::{Cluster, Kept};
use muster_storage::State;
use muster_storage::model::ReturnedFile;
use muster_types::agent::{AgentAnswer, LeftFile, ScriptEnding};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use uuid::Uuid;

use super::{AgentRefusal, Agents, Claim, PATIENCE};

/// The most files that a node takes at once (invariant 12).
const UPLOADS_MAX: usize = 16;

/// How long a request waits for its turn, or for other nodes to say that they still have its files. An agent waits longer.
const WAIT: Duration = Duration::from_secs(5);

/// How many bytes are written at a time.
const PIECE: usize = 1 << 20;

/// How long a node waits for an agent that may have gone to another node.
const KEPT: Duration = Duration::from_secs(6 * 3600);

static UPLOADS: Semaphore = Semaphore::const_new(UPLOADS_MAX);

/// How far the files of an ending have come.
pub(super) enum FilesVerdict {
    /// The agent must send the one with this name.
    Wanted(String),
    /// A quorum has them.
    Safe(Vec<ReturnedFile>),
    /// They cannot be stored, for this reason.
    Lost(String),
}

/// The files that this node has been told of, by the start of their script.
#[derive(Clone, Default)]
pub(super) struct Announced(Arc<Mutex<HashMap<u64, Batch>>>);

/// The files of one ending.
struct Batch {
    worker: Uuid,
    files: Vec<LeftFile>,
    /// Those that a quorum has, by name.
    arrived: BTreeMap<String, Kept>,
    failure: Option<String>,
    asked_at: Instant,
}

impl Announced {
    /// The first list of an attempt counts, so that its limits bound what an agent can put on the disks.
    fn ask(&self, worker: Uuid, ending: &ScriptEnding) -> FilesVerdict {
        let mut all = self.0.lock();
        let batch = all.entry(ending.ticket.start).or_insert_with(|| Batch {
            worker,
            files: ending.files.clone(),
            arrived: BTreeMap::new(),
            failure: None,
            asked_at: Instant::now(),
        });
        batch.asked_at = Instant::now();
        if let Some(why) = &batch.failure {
            return FilesVerdict::Lost(why.clone());
        }
        let is_wanted = |it: &&LeftFile| it.size > 0 && !batch.arrived.contains_key(&it.name);
        match batch.files.iter().find(is_wanted) {
            Some(file) => FilesVerdict::Wanted(file.name.clone()),
            None => FilesVerdict::Safe(batch.files.iter().map(returned).collect()),
        }
    }

    fn file(&self, worker: Uuid, start: u64, name: &str) -> Option<LeftFile> {
        let all = self.0.lock();
        let batch = all.get(&start).filter(|it| it.worker == worker)?;
        batch.files.iter().find(|it| it.name == name).cloned()
    }

    fn note(&self, start: u64, name: String, stored: Result<Kept, String>) {
        let mut all = self.0.lock();
        let Some(batch) = all.get_mut(&start) else {
            return;
        };
        match stored {
            Ok(kept) => drop(batch.arrived.insert(name, kept)),
            Err(why) => batch.failure = Some(why),
        }
    }

    pub fn remove(&self, start: u64) {
        self.0.lock().remove(&start);
    }

    pub fn expire(&self) {
        self.0.lock().retain(|_, it| it.asked_at.elapsed() < KEPT);
    }
}

fn returned(file: &LeftFile) -> ReturnedFile {
    ReturnedFile {
        name: file.name.clone(),
        sha256: file.sha256,
        size: file.size,
    }
}

/// Decides about the files of an ending that the state awaits from the agent of `worker`.
pub(super) async fn judge(
    agents: &Agents,
    worker: Uuid,
    ending: &ScriptEnding,
) -> Result<FilesVerdict, AgentRefusal> {
    if !ending.done || ending.files.is_empty() {
        return Ok(FilesVerdict::Safe(Vec::new()));
    }
    let cluster = &agents.cluster;
    if let Err(why) = cluster.read(|state| check(state, &ending.files)) {
        return Ok(FilesVerdict::Lost(why));
    }
    let verdict = agents.files.ask(worker, ending);
    if let FilesVerdict::Safe(files) = &verdict {
        let confirmed = timeout(WAIT, confirm(cluster, files)).await;
        if let Err(error) = confirmed.map_err(AgentRefusal::unavailable)? {
            agents.files.remove(ending.ticket.start);
            return Err(AgentRefusal::unavailable(error));
        }
    }
    Ok(verdict)
}

fn check(state: &State, files: &[LeftFile]) -> Result<(), String> {
    if !state.has_room_for_logs() {
        return Err("jobs have too many logs and files; end and delete some jobs".to_owned());
    }
    LeftFile::check(files)
}

/// Other nodes remove a blob that the state does not name for long.
async fn confirm(
    cluster: &Cluster,
    files: &[ReturnedFile],
) -> Result<(), muster_raft::ClusterError> {
    for file in files {
        if file.size > 0 {
            cluster.spread(file.sha256, file.size).await?;
        }
    }
    Ok(())
}

/// Takes the bytes of one file. If they cannot be stored, the next ending fails.
pub(super) async fn answer(
    Shared(agents): Shared<Agents>,
    Path((start, name)): Path<(u64, String)>,
    request: Request,
) -> Result<Json<AgentAnswer>, AgentRefusal> {
    let cluster = &agents.cluster;
    let claim = Claim::of(request.headers())?;
    cluster.read(|state| claim.check(state))?;
    agents.check_quorum()?;
    let file = agents.files.file(claim.machine, start, &name);
    let file =
        file.ok_or_else(|| AgentRefusal::forbidden("this node has not asked for this file"))?;
    let Ok(Ok(_turn)) = timeout(WAIT, UPLOADS.acquire()).await else {
        return Err(AgentRefusal::busy());
    };
    let kept = cluster.keep_blob(file.sha256);
    let stored = store(cluster, &file, request.into_body()).await?;
    agents.files.note(start, name, stored.map(|()| kept));
    Ok(Json(AgentAnswer::default()))
}

/// Puts a file on a quorum. After a refusal the agent tries again. The inner error is for good.
async fn store(
    cluster: &Cluster,
    file: &LeftFile,
    body: Body,
) -> Result<Result<(), String>, AgentRefusal> {
    let name = &file.name;
    if let Err(error) = receive(cluster, file, body).await {
        let why = match error.kind() {
            ErrorKind::ConnectionAborted => return Err(AgentRefusal::unavailable(error)),
            ErrorKind::InvalidData => {
                format!("`returns/{name}` has changed meanwhile; send a copy")
            }
            _ => format!(
                "node {} cannot write `{name}`: {error}",
                cluster.node_name()
            ),
        };
        return Ok(Err(why));
    }
    match cluster.spread(file.sha256, file.size).await {
        Ok(_) => Ok(Ok(())),
        Err(muster_raft::ClusterError::NoRoom) => Ok(Err(format!(
            "fewer than a quorum of nodes have room for `{name}`; make room on their disks"
        ))),
        Err(error) => Err(AgentRefusal::unavailable(error)),
    }
}

/// Writes a file to the disk while it arrives.
async fn receive(cluster: &Cluster, file: &LeftFile, body: Body) -> io::Result<()> {
    let mut writer = cluster.artifact_writer(file.size)?;
    let mut pieces = body.into_data_stream();
    let mut left = file.size;
    let mut buffer = Vec::new();
    while left > 0 {
        let Ok(Some(Ok(piece))) = timeout(PATIENCE.1, pieces.next()).await else {
            return Err(ErrorKind::ConnectionAborted.into());
        };
        let rest = left.checked_sub(piece.len() as u64);
        left = rest.ok_or(ErrorKind::InvalidData)?;
        buffer.extend_from_slice(&piece);
        if buffer.len() >= PIECE || left == 0 {
            let bytes = std::mem::take(&mut buffer);
            writer = spawn_blocking(move || writer.write(&bytes).map(|()| writer)).await??;
        }
    }
    let sha256 = file.sha256;
    spawn_blocking(move || writer.finish(Some(sha256))).await??;
    Ok(())
}
