//! Tests of `rest/files/incoming.rs`.

use std::io;

use axum::body::Body;
use futures::stream;
use muster_api::test_support::files_incoming::{Sink, pour};
use muster_types::Code;

struct Kept(Vec<u8>);

impl Sink for Kept {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

fn body(pieces: Vec<io::Result<&'static [u8]>>) -> Body {
    Body::from_stream(stream::iter(pieces))
}

#[tokio::test]
async fn what_came_is_kept_however_the_body_ended() {
    let (kept, ended) = pour(body(vec![Ok(b"ab"), Ok(b"cd")]), 4, Kept(vec![]))
        .await
        .unwrap();
    assert!(kept.0 == b"abcd" && ended.is_ok());
    let broken = vec![Ok(&b"ab"[..]), Err(io::Error::other("cut"))];
    let (kept, ended) = pour(body(broken), 4, Kept(vec![])).await.unwrap();
    assert_eq!(kept.0, b"ab");
    assert_eq!(ended.unwrap_err().code, Code::Malformed);
    let endless = Body::from_stream(stream::repeat_with(|| Ok::<_, io::Error>("abc")));
    let (kept, ended) = pour(endless, 10, Kept(vec![])).await.unwrap();
    assert_eq!(kept.0, b"abcabcabc");
    assert_eq!(ended.unwrap_err().code, Code::TooLarge);
}
