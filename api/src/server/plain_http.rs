//! Answers a client that speaks plain HTTP to the HTTPS port, as a browser does when somebody types no scheme.

use std::io;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// The most bytes that are read of such a request.
const REQUEST_MAX: u64 = 64 << 10;

/// Whether the client has begun an HTTP request. A TLS handshake begins with a control character.
pub async fn is_spoken(stream: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    Ok(first.iter().all(u8::is_ascii_uppercase))
}

/// Names the right URL. A redirect would let a program go on sending its token in clear text.
pub async fn refuse(mut stream: TcpStream) -> io::Result<()> {
    let mut own = stream.local_addr()?;
    own.set_ip(own.ip().to_canonical());
    let text = format!(
        "This port speaks only HTTPS. Write https:// in place of http://, as in https://{own}/\n"
    );
    let answer = format!(
        "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{text}",
        text.len()
    );
    stream.write_all(answer.as_bytes()).await?;
    stream.shutdown().await?;
    // Closing with unread bytes would reset the connection, and the client could lose the answer.
    tokio::io::copy(&mut stream.take(REQUEST_MAX), &mut tokio::io::sink()).await?;
    Ok(())
}
