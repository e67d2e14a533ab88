//! The digests of the pieces of an image, by which a machine checks what other machines send. A node computes them when
//! they are first asked for, and keeps them in memory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use muster_agent_protocol::download::piece_bytes;
use muster_storage::model::Sha256;
use parking_lot::Mutex;
use ring::digest::{Context, SHA256};
use tokio::sync::Semaphore;

use super::tree::{Content, Problem, ResponseSource};

/// How long a request waits for a list. The machine then asks the next node, and this one goes on computing.
const WAIT: Duration = Duration::from_secs(15);

/// The most lists that are kept. That of a file of 64 GiB has 2 MiB.
const LISTS_MAX: usize = 64;

/// Each list takes two cores, and anybody on the boot network can ask for one.
static COMPUTING: Semaphore = Semaphore::const_new(1);

/// None if the file is damaged.
type FutureList = Shared<BoxFuture<'static, Result<Option<Bytes>, Arc<io::Error>>>>;

/// The lists, by the digests of their files and the times of these, which a repair changes. Clones share them.
#[derive(Clone, Default)]
pub(super) struct PieceLists(Arc<Mutex<BTreeMap<(Sha256, SystemTime), FutureList>>>);

impl PieceLists {
    /// The list for a file that the client may read.
    pub async fn of(&self, file: Content) -> Result<Content, Problem> {
        let Ok(sha256) = file.etag.parse() else {
            return Err(Problem::NotFound(
                "only whole artifacts have pieces".to_owned(),
            ));
        };
        let ResponseSource::File(path) = file.source else {
            return Err(Problem::PiecesPending);
        };
        let modified = path
            .metadata()
            .and_then(|it| it.modified())
            .map_err(Problem::Disk)?;
        let list =
            tokio::time::timeout(WAIT, self.begin((sha256, modified), path, file.length)).await;
        let list = list.map_err(|_| Problem::PiecesPending)?;
        let list = list.map_err(|error| Problem::Disk(io::Error::other(error)))?;
        let list = list.ok_or(Problem::Damaged)?;
        Ok(Content {
            length: list.len() as u64,
            etag: format!("{sha256}-pieces"),
            media: "application/octet-stream",
            source: ResponseSource::Text(list),
            fact: None,
            provenance: None,
        })
    }

    fn begin(&self, key: (Sha256, SystemTime), path: PathBuf, size: u64) -> FutureList {
        let mut lists = self.0.lock();
        lists.retain(|_, list| list.peek().is_none_or(Result::is_ok));
        if lists.len() >= LISTS_MAX && !lists.contains_key(&key) {
            lists.retain(|_, list| list.peek().is_none());
        }
        let list = lists.entry(key).or_insert_with(|| {
            let computed = async move {
                let _turn = COMPUTING.acquire().await;
                tokio::task::spawn_blocking(move || compute(&path, key.0, size)).await?
            };
            let list = computed.map(|list| list.map_err(Arc::new)).boxed().shared();
            tokio::spawn(list.clone());
            list
        });
        list.clone()
    }
}

/// The list of a damaged file would make machines accept the damage, so the same bytes must have the file's digest.
fn compute(path: &Path, sha256: Sha256, size: u64) -> io::Result<Option<Bytes>> {
    let (file, mut list) = (File::open(path)?, Vec::new());
    let (sender, pieces) = std::sync::mpsc::sync_channel::<Bytes>(4);
    let whole = std::thread::spawn(move || {
        let mut whole = Context::new(&SHA256);
        pieces.into_iter().for_each(|piece| whole.update(&piece));
        Sha256::from(whole.finish())
    });
    let length = piece_bytes(size);
    for _ in 0..size.div_ceil(length) {
        let mut piece = Vec::with_capacity(length as usize);
        (&file).take(length).read_to_end(&mut piece)?;
        let piece = Bytes::from(piece);
        sender.send(piece.clone()).map_err(io::Error::other)?;
        list.extend(Sha256::of(&piece).0);
    }
    drop(sender);
    let is_whole = whole.join().is_ok_and(|found| found == sha256);
    if !is_whole {
        tracing::error!(%sha256, "machines cannot load an image, because this node's copy is damaged");
    }
    Ok(is_whole.then(|| list.into()))
}
