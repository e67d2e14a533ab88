//! Receives queries at one address, by UDP and TCP, and sends the responses.

use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::Either;
use hickory_proto::op::{Message, ResponseCode};
use socket2::{Domain, Socket, Type};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::coop::consume_budget;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::answer::{DnsDecision, Forward};
use super::datagrams::{Datagrams, QUERY_MAX, buffers};
use super::pending::{QueryAdmission, Question};
use super::{DnsService, Standing, count, forward};

/// The most connections at one address. A new one ends the oldest.
const CONNECTIONS_MAX: usize = 256;

/// The most queries of one connection that are under way. Further ones wait in its socket.
const PIPELINED_MAX: usize = 64;

/// How long a connection may take for a query or a response (RFC 7766 §6.2.3).
const IDLE: Duration = Duration::from_secs(10);

/// The pause after an error of a socket, such as too many open files.
const PAUSE: Duration = Duration::from_millis(50);

/// Serves until it is dropped.
pub struct Listener {
    _tasks: [AbortOnDropHandle<()>; 2],
}

impl Listener {
    pub fn open(address: SocketAddr, server: &DnsService) -> io::Result<Self> {
        let bound = |kind| -> io::Result<Socket> {
            let socket = Socket::new(Domain::for_address(address), kind, None)?;
            socket.set_nonblocking(true)?;
            socket.set_freebind_v4(true)?;
            socket.set_reuse_address(kind == Type::STREAM)?;
            socket.bind(&address.into())?;
            Ok(socket)
        };
        let (udp, tcp) = (bound(Type::DGRAM)?, bound(Type::STREAM)?);
        tcp.listen(128)?;
        let (udp, tcp) = (Datagrams::new(udp)?, TcpListener::from_std(tcp.into())?);
        let tasks = [
            tokio::spawn(datagrams(udp, server.clone())),
            tokio::spawn(connections(tcp, server.clone())),
        ];
        Ok(Self {
            _tasks: tasks.map(AbortOnDropHandle::new),
        })
    }
}

async fn datagrams(socket: Datagrams, server: DnsService) {
    let socket = Arc::new(socket);
    let mut buffers = buffers();
    let mut responses = Vec::new();
    loop {
        let Ok(batch) = socket.receive(&mut buffers).await else {
            tokio::time::sleep(PAUSE).await;
            continue;
        };
        let standing = server.standing();
        for (query, client) in batch {
            match respond(&server, standing, &query, client.ip(), false) {
                Some(Either::Left(response)) => responses.push((response, client)),
                Some(Either::Right(forwarded)) => {
                    let socket = Arc::clone(&socket);
                    tokio::spawn(async move { socket.send(&[(forwarded.await, client)]) });
                }
                None => {}
            }
            // A flood of queries must not keep other tasks from running.
            consume_budget().await;
        }
        // Together, so that a client with many queries wakes less often.
        socket.send(&responses);
        responses.clear();
    }
}

async fn connections(listener: TcpListener, server: DnsService) {
    let mut open = VecDeque::<AbortOnDropHandle<_>>::new();
    loop {
        let Ok((stream, client)) = listener.accept().await else {
            tokio::time::sleep(PAUSE).await;
            continue;
        };
        open.retain(|it| !it.is_finished());
        if open.len() == CONNECTIONS_MAX {
            open.pop_front();
        }
        open.push_back(AbortOnDropHandle::new(tokio::spawn(connection(
            stream,
            client.ip(),
            server.clone(),
        ))));
    }
}

async fn connection(stream: TcpStream, client: IpAddr, server: DnsService) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.into_split();
    let response = move |query: Vec<u8>| respond_by_tcp(server.clone(), query, client);
    converse(reader, writer, response).await
}

async fn respond_by_tcp(server: DnsService, query: Vec<u8>, client: IpAddr) -> Option<Vec<u8>> {
    match respond(&server, server.standing(), &query, client, true)? {
        Either::Left(response) => Some(response),
        Either::Right(forwarded) => Some(forwarded.await),
    }
}

/// Sends each response as soon as it is there, so that a slow query holds up no other (RFC 7766 §6.2.1.1).
async fn converse<F: Future<Output = Option<Vec<u8>>>>(
    reader: impl AsyncRead + Unpin,
    mut writer: impl AsyncWrite + Unpin,
    respond: impl FnMut(Vec<u8>) -> F,
) -> io::Result<()> {
    let queries = futures::stream::unfold(reader, |mut reader| async move {
        let query = timeout(IDLE, forward::receive(&mut reader))
            .await
            .ok()?
            .ok()?;
        (query.len() <= QUERY_MAX).then_some((query, reader))
    });
    let mut responses = pin!(queries.map(respond).buffer_unordered(PIPELINED_MAX));
    while let Some(response) = responses.next().await {
        if let Some(response) = response {
            timeout(IDLE, forward::send(&mut writer, &response)).await??;
        }
    }
    Ok(())
}

/// The response to a packet: at once, or when a forwarder has answered.
fn respond(
    server: &DnsService,
    standing: Standing,
    packet: &[u8],
    client: IpAddr,
    by_tcp: bool,
) -> Option<Either<Vec<u8>, impl Future<Output = Vec<u8>> + use<>>> {
    let encode = move |response: &Message, limit: u16| {
        let whole = response
            .to_vec()
            .ok()
            .filter(|it| by_tcp || it.len() <= limit.into());
        whole
            .or_else(|| response.truncate().to_vec().ok())
            .unwrap_or_default()
    };
    match server.answer(standing, packet, client) {
        DnsDecision::Drop => {
            count("malformed");
            None
        }
        DnsDecision::Send(response, limit) => {
            count(match response.metadata.response_code {
                ResponseCode::NoError => "answered",
                ResponseCode::NXDomain => "no_such_name",
                ResponseCode::FormErr => "malformed",
                ResponseCode::ServFail => "failed",
                _ => "refused",
            });
            Some(Either::Left(encode(&response, limit)))
        }
        DnsDecision::Forward(job) => {
            let limit = job.limit;
            let (entry, response) = join_or_ask(server, &job, client);
            match entry {
                QueryAdmission::Overload => {
                    count("overload");
                    None
                }
                QueryAdmission::SentBack => {
                    count("sent_back");
                    Some(Either::Left(encode(&job.conclude(None), limit)))
                }
                QueryAdmission::First | QueryAdmission::Joined => Some(Either::Right(async move {
                    let found = response.await.ok().flatten();
                    count(match found {
                        Some(_) => "forwarded",
                        None => "forward_failed",
                    });
                    encode(&job.conclude(found), limit)
                })),
            }
        }
    }
}

/// Lets a query wait for the forwarders, and asks them unless that is under way.
fn join_or_ask(
    server: &DnsService,
    job: &Forward,
    client: IpAddr,
) -> (QueryAdmission, oneshot::Receiver<Option<Message>>) {
    let question = Question::new(&job.servers, &job.query);
    let (waiter, response) = oneshot::channel();
    let entry = server.pending.lock().enter(&question, client, waiter);
    if entry == QueryAdmission::First {
        let pending = Arc::clone(&server.pending);
        let query = question.query();
        // A task of its own, because the first client may leave before the others.
        tokio::spawn(async move {
            let found = forward::ask(&question.servers, &query).await;
            let waiters = pending.lock().finish(&question);
            for waiter in waiters {
                // Its connection may have ended.
                let _ = waiter.send(found.clone());
            }
        });
    }
    (entry, response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_query_holds_up_no_other_on_its_connection() {
        let (mut client, server) = tokio::io::duplex(1024);
        let (reader, writer) = tokio::io::split(server);
        let echo = |query: Vec<u8>| async move {
            if query == b"slow" {
                tokio::time::sleep(Duration::from_secs(3)).await;
            }
            Some(query)
        };
        tokio::spawn(converse(reader, writer, echo));
        for query in [b"slow", b"fast"] {
            forward::send(&mut client, query).await.unwrap();
        }
        for expected in [b"fast", b"slow"] {
            assert_eq!(forward::receive(&mut client).await.unwrap(), expected);
        }
    }

    #[tokio::test]
    async fn a_query_that_is_too_long_ends_its_connection() {
        let (mut sent, mut received) = (Vec::new(), Vec::new());
        for length in [QUERY_MAX, QUERY_MAX + 1, 1] {
            forward::send(&mut sent, &vec![0; length]).await.unwrap();
        }
        let respond = |_: Vec<u8>| async { Some(vec![7_u8]) };
        converse(&sent[..], &mut received, respond).await.unwrap();
        assert_eq!(received, [0, 1, 7]);
    }
}
