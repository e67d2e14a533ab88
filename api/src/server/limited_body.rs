//! Reads the body of a request up to a limit, so that the refusal of a longer one reaches its sender.

use std::time::Duration;

use axum::body::{Body, Bytes};
use futures::StreamExt as _;

/// How much more of a body is read and dropped, and for how long. A connection that is closed with unread bytes is reset,
/// and the client then loses the answer.
const DROPPED_MAX: usize = 16 << 20;
const DROPPING_TIME: Duration = Duration::from_secs(2);

/// Why a body was not read.
#[derive(Debug)]
pub enum BodyError {
    /// It is longer than the limit.
    TooLong,
    /// The connection has failed.
    Broken(axum::Error),
}

/// The whole body, if it has at most `limit` bytes.
pub async fn read_limited(body: Body, limit: usize) -> Result<Bytes, BodyError> {
    let (mut pieces, mut bytes) = (body.into_data_stream(), Vec::new());
    while let Some(piece) = pieces.next().await {
        let piece = piece.map_err(BodyError::Broken)?;
        if piece.len() > limit - bytes.len() {
            drop(bytes);
            let drop_rest = async {
                let mut dropped = 0;
                while dropped < DROPPED_MAX
                    && let Some(Ok(piece)) = pieces.next().await
                {
                    dropped += piece.len();
                }
            };
            let _ = tokio::time::timeout(DROPPING_TIME, drop_rest).await;
            return Err(BodyError::TooLong);
        }
        bytes.extend_from_slice(&piece);
    }
    Ok(bytes.into())
}
