//! Tells a node each second how far the download has come, and follows its advice on the source.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use muster_agent_protocol::download::{
    DownloadAdvice, DownloadProgress, PROGRESS_INTERVAL, PROGRESS_PATH,
};

use super::http::HttpConnection;
use super::image::Image;
use super::sources::Sources;
use super::store::PieceStore;

/// How long a node may take to answer a report.
const ANSWER_PATIENCE: Duration = Duration::from_secs(3);

/// How long a machine in the same subnet may take to accept a connection. A lost SYN is repeated after one second.
const PEER_CONNECT: Duration = Duration::from_millis(1500);

pub struct Reporter {
    sources: Arc<Sources>,
    authorization: String,
    progress: DownloadProgress,
    connection: Option<(SocketAddr, HttpConnection)>,
    may_share: bool,
    /// What the reader of the store had taken at the last report.
    consumed: u64,
}

/// A reporter that runs.
pub struct Reporting {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl Reporter {
    /// Sends the first report, before any byte is fetched: a rack that starts at once would crowd the nodes. None if no
    /// node takes it.
    pub fn begin(
        image: &Image,
        sources: &Arc<Sources>,
        token: &str,
        listener: Option<&TcpListener>,
    ) -> Option<Self> {
        let mut reporter = Self {
            sources: Arc::clone(sources),
            authorization: format!("Authorization: Bearer {token}\r\n"),
            progress: DownloadProgress {
                path: image.path.clone(),
                sha256: image.sha256,
                size: image.size,
                port: listener.and_then(|it| Some(it.local_addr().ok()?.port())),
                ..DownloadProgress::default()
            },
            connection: None,
            may_share: false,
            consumed: 0,
        };
        let advice = reporter.tell_any_node()?;
        reporter.may_share = advice.shares;
        reporter.progress.port.take_if(|_| !advice.shares);
        reporter.follow(advice);
        Some(reporter)
    }

    pub fn may_share(&self) -> bool {
        self.may_share
    }

    pub fn go_on(mut self, store: &Arc<PieceStore>) -> Reporting {
        let (store, (stop, stopped)) = (Arc::clone(store), mpsc::channel());
        let thread = std::thread::spawn(move || {
            let began = Instant::now();
            let mut measured = began;
            while !self.progress.is_last {
                self.progress.is_last =
                    stopped.recv_timeout(PROGRESS_INTERVAL) != Err(RecvTimeoutError::Timeout);
                self.measure(
                    &store,
                    began,
                    std::mem::replace(&mut measured, Instant::now()),
                );
                let advice = self.tell_any_node().unwrap_or_default();
                if self.progress.received < self.progress.size && !self.progress.is_last {
                    self.follow(advice);
                }
            }
        });
        Reporting { stop, thread }
    }

    fn measure(&mut self, store: &PieceStore, began: Instant, measured: Instant) {
        let per_second =
            |bytes: u64, time: Duration| (bytes as f64 / time.as_secs_f64().max(0.001)) as u64;
        let (progress, (received, received_at)) = (&mut self.progress, store.progress());
        progress.average_rate = per_second(received, received_at.duration_since(began));
        let consumed_before = std::mem::replace(&mut self.consumed, store.consumed());
        let bytes = match received == progress.size {
            true => self.consumed - consumed_before,
            false => received - progress.received,
        };
        progress.rate = Some(per_second(bytes, measured.elapsed()));
        progress.received = received;
        let source = self.sources.current();
        progress.peer = source.is_peer.then_some(source.address);
        progress.main_peer = self.sources.main_peer();
    }

    fn follow(&self, advice: DownloadAdvice) {
        self.sources.follow(advice.peer, |peer| {
            let connected = TcpStream::connect_timeout(&peer, PEER_CONNECT);
            connected
                .inspect_err(|error| eprintln!("MUSTER-RETRY cannot reach {peer}: {error}"))
                .is_ok()
        });
    }

    /// A node that does not answer sends no image either, so this replaces it long before the transfer would time out.
    fn tell_any_node(&mut self) -> Option<DownloadAdvice> {
        for _ in 0..self.sources.nodes.len() {
            let address = self.sources.node().address;
            match self.tell() {
                Ok(advice) => return advice,
                Err(error) => {
                    eprintln!(
                        "MUSTER-RETRY {address} failed at {}: {error}",
                        self.progress.received
                    );
                    self.sources.node_has_failed(address);
                }
            }
        }
        None
    }

    /// None if the node refuses the report.
    fn tell(&mut self) -> io::Result<Option<DownloadAdvice>> {
        let node = self.sources.node();
        let mut connection = match self.connection.take() {
            Some((address, connection)) if address == node.address => connection,
            _ => HttpConnection::open(node.address, ANSWER_PATIENCE)?,
        };
        let line = format!("POST /{}/{PROGRESS_PATH}", node.path);
        let head = connection.ask(
            &line,
            &self.authorization,
            &serde_json::to_vec(&self.progress)?,
        )?;
        if head.status != 200 {
            return Ok(None);
        }
        let advice = serde_json::from_slice(&connection.body(&head)?).ok();
        self.connection = Some((node.address, connection));
        Ok(advice)
    }
}

impl Reporting {
    /// Sends the last report.
    pub fn end(self) {
        drop(self.stop);
        // The image is there, whatever became of the report.
        let _ = self.thread.join();
    }
}
