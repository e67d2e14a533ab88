//! The body of a request. Its length is known beforehand, because BMCs refuse chunked requests.

use std::io::{self, Cursor};
use std::path::Path;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use serde_json::Value;
use tokio::fs::File;
use tokio::io::{AsyncRead, AsyncReadExt as _, ReadBuf};

/// How many bytes are read at a time. An image can have gigabytes.
const PIECE: u64 = 64 << 10;

pub struct Payload {
    reader: Box<dyn AsyncRead + Send + Sync + Unpin>,
    left: u64,
}

impl Payload {
    pub fn text(text: String) -> Self {
        Self {
            left: text.len() as u64,
            reader: Box::new(Cursor::new(text)),
        }
    }
}

/// A firmware image with its parameters (DSP0266, "Multipart HTTP push updates").
pub struct Upload {
    pub content_type: String,
    pub payload: Payload,
    pub image_bytes: u64,
}

impl Upload {
    pub async fn open(image: &Path, name: &str, parameters: &Value) -> io::Result<Self> {
        let file = File::open(image).await?;
        let image_bytes = file.metadata().await?.len();
        let boundary = format!("{:032x}", rand::random::<u128>());
        let name = name.replace(['"', '\\', '\r', '\n'], "_");
        let part = format!("--{boundary}\r\nContent-Disposition: form-data");
        let head = format!(
            "{part}; name=\"UpdateParameters\"\r\nContent-Type: application/json\r\n\r\n{parameters}\r\n\
             {part}; name=\"UpdateFile\"; filename=\"{name}\"\r\nContent-Type: application/octet-stream\r\n\r\n"
        );
        let tail = format!("\r\n--{boundary}--\r\n");
        let left = image_bytes + (head.len() + tail.len()) as u64;
        let reader = Box::new(
            Cursor::new(head)
                .chain(file.take(image_bytes))
                .chain(Cursor::new(tail)),
        );
        Ok(Self {
            content_type: format!("multipart/form-data; boundary={boundary}"),
            payload: Payload { reader, left },
            image_bytes,
        })
    }
}

impl Body for Payload {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.left == 0 {
            return Poll::Ready(None);
        }
        let mut piece = vec![0; self.left.min(PIECE) as usize];
        let mut buffer = ReadBuf::new(&mut piece);
        ready!(Pin::new(&mut self.reader).poll_read(context, &mut buffer))?;
        let length = buffer.filled().len();
        piece.truncate(length);
        self.left -= length as u64;
        Poll::Ready(Some(match length {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(Frame::data(piece.into())),
        }))
    }

    fn is_end_stream(&self) -> bool {
        self.left == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left)
    }
}
