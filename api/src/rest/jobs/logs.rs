//! Reads the log of a script: from its blob when it has ended, and else from the node that its agent calls.

use axum::Json;
use axum::extract::State;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::TryStreamExt as _;
use muster_site::node::Question;
use muster_storage::Revision;
use muster_storage::model::ScriptLog;
use muster_types::agent::{PIECE_MAX, ScriptProgress};
use muster_types::escapes::EscapeAudience;
use muster_types::jobs::{self as api, JobLog, JobLogQuery};
use muster_types::{Code, Problem};
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};
use tokio::time::{Duration, timeout};

use super::{find, run_in};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{App, SharedApp};

/// How long another node may take to send a piece.
const PATIENCE: Duration = Duration::from_secs(3);

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_JOB_LOG, show);
}

/// Some bytes of a log, and how many the script had printed before them.
struct Piece {
    offset: u64,
    bytes: Vec<u8>,
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<JobLogQuery>,
) -> Result<Json<JobLog>, Problem> {
    let (start, is_running, log) = app.cluster.read(|state| {
        let (job, _) = find(&access.permissions, state, &key)?;
        let run = match (
            &query.machine,
            Vec::from_iter(state.runs(job.id).take(2)).as_slice(),
        ) {
            (Some(machine), _) => run_in(&access.permissions, state, job.id, machine)?,
            (None, [only]) => only,
            (None, _) => {
                return Err(Problem::new(
                    Code::Conflict,
                    format!("job {key} has several machines; name one"),
                ));
            }
        };
        let running = job.running_script(run);
        let mut ended = run.results.iter().rev().filter_map(|it| it.start);
        let start = match query.attempt.map(Revision) {
            Some(asked) => running.into_iter().chain(ended).find(|it| *it == asked),
            None => running.or_else(|| ended.next()),
        };
        let start = start.ok_or_else(|| {
            Problem::new(
                Code::NotFound,
                format!("machine `{}` has run no such script in job {key}", run.name),
            )
        })?;
        let result = run.results.iter().find(|it| it.start == Some(start));
        Ok((start, running == Some(start), result.and_then(|it| it.log)))
    })?;
    let offset = query.offset.unwrap_or(0);
    let (piece, is_whole) = match log {
        Some(log) => match stored(&app, log, offset).await {
            Some(piece) => {
                let is_whole = piece.offset.saturating_add(piece.bytes.len() as u64)
                    >= log.size.saturating_add(log.left_out);
                (piece, is_whole)
            }
            None => {
                return Ok(Json(JobLog {
                    next: offset,
                    ended: true,
                    missing: true,
                    ..JobLog::default()
                }));
            }
        },
        // Of a script that was interrupted, there is only what a node has still in memory.
        None => {
            let piece = live(&app, start, offset).await;
            let is_whole = !is_running && piece.bytes.is_empty();
            (piece, is_whole)
        }
    };
    let length = if is_whole {
        piece.bytes.len()
    } else {
        whole_part(&piece.bytes, is_running)
    };
    Ok(Json(JobLog {
        text: plain(piece.bytes.get(..length).unwrap_or_default()),
        left_out: piece.offset.saturating_sub(offset),
        next: piece.offset.saturating_add(length as u64),
        ended: is_whole,
        missing: false,
    }))
}

async fn stored(app: &App, log: ScriptLog, offset: u64) -> Option<Piece> {
    let (from, end, offset) = match offset {
        offset if offset < ScriptLog::HEAD => (
            offset,
            if log.left_out > 0 {
                ScriptLog::HEAD
            } else {
                log.size
            },
            offset,
        ),
        offset => {
            let offset = offset.max(ScriptLog::HEAD.saturating_add(log.left_out));
            (offset - log.left_out, log.size, offset)
        }
    };
    let range = from..end.min(from.saturating_add(PIECE_MAX));
    let mut bytes = Vec::new();
    if range.is_empty() {
        return Some(Piece { offset, bytes });
    }
    match tokio::fs::File::open(app.cluster.blobs().path(&log.sha256)).await {
        Ok(mut file) => {
            file.seek(std::io::SeekFrom::Start(from)).await.ok()?;
            file.take(range.end - from)
                .read_to_end(&mut bytes)
                .await
                .ok()?;
        }
        Err(_) => {
            let fetched = async {
                app.cluster
                    .fetch_blob(log.sha256, range)
                    .await
                    .ok()?
                    .try_collect::<Vec<_>>()
                    .await
                    .ok()
            };
            bytes = timeout(PATIENCE, fetched).await.ok()??.concat();
        }
    }
    (!bytes.is_empty()).then_some(Piece { offset, bytes })
}

/// An agent may have changed its node, so the piece that goes on best counts.
async fn live(app: &App, start: Revision, offset: u64) -> Piece {
    let nodes = app
        .cluster
        .peers()
        .into_iter()
        .filter(|it| it.live || it.own);
    let asked = nodes.map(async |node| {
        let answer = timeout(
            PATIENCE,
            app.node.ask(
                node.id,
                Question::StepLog {
                    start: start.0,
                    offset,
                },
            ),
        )
        .await;
        let ScriptProgress { offset, log, .. } = serde_json::from_value(answer.ok()?.ok()?).ok()?;
        Some(Piece {
            offset,
            bytes: BASE64_STANDARD
                .decode(log)
                .ok()
                .filter(|it| !it.is_empty())?,
        })
    });
    let pieces = futures::future::join_all(asked).await.into_iter().flatten();
    pieces
        .min_by_key(|it| (it.offset, std::cmp::Reverse(it.bytes.len())))
        .unwrap_or(Piece {
            offset,
            bytes: Vec::new(),
        })
}

/// How many bytes can be shown without cutting a character, a line end or an escape code in two.
pub fn whole_part(bytes: &[u8], can_wait: bool) -> usize {
    const CODE_MAX: usize = 16;
    let text = std::str::from_utf8(
        bytes
            .get(bytes.len().saturating_sub(1)..)
            .unwrap_or_default(),
    );
    let last = |is_it: fn(&u8) -> bool| {
        bytes
            .iter()
            .rposition(is_it)
            .filter(|at| bytes.len() - at <= CODE_MAX)
    };
    let open_code =
        last(|it| *it == 0x1b).filter(|at| !bytes.iter().skip(at + 2).any(u8::is_ascii_alphabetic));
    let open_end = match text {
        Ok("\r") => Some(bytes.len() - 1),
        Ok(_) => None,
        Err(_) => last(|it| *it >= 0xc0).filter(|at| {
            bytes
                .get(*at..)
                .is_some_and(|it| std::str::from_utf8(it).is_err())
        }),
    };
    open_code
        .or(open_end)
        .filter(|at| *at > 0 || can_wait)
        .unwrap_or(bytes.len())
}

/// A text that does nothing to a terminal.
pub fn plain(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes).replace("\r\n", "\n");
    String::from_utf8_lossy(&EscapeAudience::Log.text(text.as_bytes())).replace('\r', "\n")
}
