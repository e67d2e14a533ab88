//! Asks other DNS servers. Nothing is cached: they have caches of their own.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use futures::future::select_ok;
use hickory_proto::op::{Message, MessageType, ResponseCode};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

use super::PORT;

/// How long a server has before the next one is asked too.
const HEAD_START: Duration = Duration::from_millis(300);

/// How long all have together. Clients ask again after 5 s.
const PATIENCE: Duration = Duration::from_secs(4);

/// The first usable response of these servers.
pub async fn ask(servers: &[Ipv4Addr], query: &Message) -> Option<Message> {
    let tries = servers.iter().zip(0..).map(|(server, turn)| {
        Box::pin(async move {
            tokio::time::sleep(HEAD_START * turn).await;
            let response = ask_one(*server, query).await?;
            match response.metadata.response_code {
                ResponseCode::ServFail | ResponseCode::Refused => {
                    Err(io::Error::other("the server does not know"))
                }
                _ => Ok(response),
            }
        })
    });
    servers.first()?;
    Some(
        tokio::time::timeout(PATIENCE, select_ok(tries))
            .await
            .ok()?
            .ok()?
            .0,
    )
}

async fn ask_one(server: Ipv4Addr, query: &Message) -> io::Result<Message> {
    let bytes = query
        .to_vec()
        .map_err(|it| io::Error::other(it.to_string()))?;
    let read = |bytes: &[u8]| {
        Message::from_vec(bytes).ok().filter(|it| {
            it.metadata.id == query.metadata.id
                && it.metadata.message_type == MessageType::Response
                && it.queries == query.queries
        })
    };
    // A new port for each query makes it hard to forge a response (RFC 5452).
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?;
    socket.connect((server, PORT)).await?;
    socket.send(&bytes).await?;
    let mut buffer = vec![0; 4096];
    loop {
        let length = socket.recv(&mut buffer).await?;
        match read(buffer.get(..length).unwrap_or_default()) {
            Some(response) if response.metadata.truncation => break,
            Some(response) => return Ok(response),
            None => {}
        }
    }
    let mut stream = TcpStream::connect((server, PORT)).await?;
    send(&mut stream, &bytes).await?;
    read(&receive(&mut stream).await?)
        .ok_or_else(|| io::Error::other("the response is not for this query"))
}

/// Sends a message by TCP, after its length (RFC 1035 §4.2.2).
pub async fn send(stream: &mut TcpStream, message: &[u8]) -> io::Result<()> {
    let length = u16::try_from(message.len()).map_err(io::Error::other)?;
    stream
        .write_all(&[&length.to_be_bytes(), message].concat())
        .await
}

/// Reads what [`send`] has sent.
pub async fn receive(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut message = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut message).await?;
    Ok(message)
}
