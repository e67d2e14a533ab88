//! Writes request bodies to the disk while they arrive, up to a maximum length.

use std::io;

use axum::body::{Body, Bytes};
use futures::StreamExt as _;
use muster_types::{Code, Problem};
use tokio::sync::mpsc;

/// How many pieces of a body may wait for the disk.
const PIECES_MAX: usize = 8;

/// Takes bytes. Blocks while it writes them.
pub trait Sink: Send + 'static {
    /// Adds bytes.
    fn write(&mut self, bytes: &[u8]) -> io::Result<()>;
}

/// Writes a body of at most `most` bytes to the disk, on a separate thread. Returns the sink with everything that
/// arrived, even if the body broke off.
pub async fn pour<S: Sink>(
    body: Body,
    most: u64,
    mut sink: S,
) -> Result<(S, Result<(), Problem>), Problem> {
    let (pieces, mut arriving) = mpsc::channel::<Bytes>(PIECES_MAX);
    let disk_thread = tokio::task::spawn_blocking(move || {
        while let Some(piece) = arriving.blocking_recv() {
            if let Err(error) = sink.write(&piece) {
                return (sink, Err(disk(&error)));
            }
        }
        (sink, Ok(()))
    });
    let received = receive(body, most, pieces).await;
    let (sink, stored) = disk_thread.await.map_err(|_| thread_failed())?;
    Ok((sink, stored.and(received)))
}

async fn receive(body: Body, most: u64, pieces: mpsc::Sender<Bytes>) -> Result<(), Problem> {
    let mut stream = body.into_data_stream();
    let mut length = 0u64;
    while let Some(piece) = stream.next().await {
        let piece = piece.map_err(|error| {
            Problem::new(Code::Malformed, format!("the body ended early: {error}"))
        })?;
        length = length.saturating_add(piece.len() as u64);
        if length > most {
            let detail = format!("the body has more than {most} bytes");
            return Err(Problem::new(Code::TooLarge, detail));
        }
        if pieces.send(piece).await.is_err() {
            // The disk failed. Its thread returns the error.
            return Ok(());
        }
    }
    Ok(())
}

/// One of our threads panicked, or the process is ending.
pub fn thread_failed() -> Problem {
    Problem::new(Code::Internal, "a worker thread failed")
}

/// The problem for an error of the disk.
pub fn disk(error: &io::Error) -> Problem {
    match error.kind() {
        io::ErrorKind::InvalidData => Problem::invalid("sha256", error.to_string()),
        io::ErrorKind::InvalidInput => Problem::new(Code::TooLarge, error.to_string()),
        io::ErrorKind::ResourceBusy => Problem::new(Code::Unavailable, error.to_string()),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Problem::new(
            Code::NoSpace,
            format!("this node has no room for the file: {error}"),
        ),
        _ => {
            tracing::error!(%error, "an upload could not be written");
            Problem::new(
                Code::Internal,
                format!("the upload could not be written: {error}"),
            )
        }
    }
}
