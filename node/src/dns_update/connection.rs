//! Signed requests to the site's DNS server, over TCP. Queries are signed too, because a key can select a view.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use hickory_proto::ProtoError;
use hickory_proto::op::{Header, Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::rdata::TSIG;
use hickory_proto::rr::{Name, RData, Record, RecordType};
use hickory_proto::serialize::binary::{BinDecodable as _, BinDecoder, DecodeError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::names::{self, DHCID};
use super::plan::DnsUpdatePlan;
use super::tsig::{DnsUpdateKey, KeyError, Verifier};

/// How long a server may take to accept a connection or to send one message. It syncs its disk for each update.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The longest update. hickory cuts a message off at 64 KiB, and would so drop a part of it.
const UPDATE_BYTES_MAX: usize = 48_000;

/// The most records of a transfer. A million leases have two million in one zone.
const TRANSFER_RECORDS_MAX: usize = 20_000_000;

/// The types that are decoded. A zone can have others that hickory refuses.
const READ_TYPES: [RecordType; 7] = [
    RecordType::A,
    RecordType::AAAA,
    DHCID,
    RecordType::PTR,
    RecordType::TXT,
    RecordType::SOA,
    RecordType::TSIG,
];

/// Why a server cannot be used at all.
#[derive(Debug, thiserror::Error)]
pub enum DnsConnectionError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("no reply within {TIMEOUT:?}")]
    Timeout,
    #[error("its reply cannot be read: {0}")]
    Malformed(#[from] DecodeError),
    #[error("its reply does not belong to the request")]
    Unrelated,
    #[error("the request cannot be written: {0}")]
    Encoding(#[from] ProtoError),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error("it has no zone for {}", names::text(.0))]
    NoZone(Box<Name>),
    #[error("it answers {}", names::mnemonic(*.0))]
    RefusesAll(DnsUpdateRefusal),
    #[error("it answers {}; its log says why", names::mnemonic(*.0))]
    Answers(DnsUpdateRefusal),
    #[error("the transfer of {} breaks off; look at its log, and at firewalls on the way", names::text(.0))]
    BrokenTransfer(Box<Name>),
}

/// The code with which a server has turned down one request.
pub type DnsUpdateRefusal = ResponseCode;

/// Whether a refusal says that the key may not do this. Other errors are faults of the server.
pub fn is_about_permission(refusal: DnsUpdateRefusal) -> bool {
    !matches!(
        refusal,
        ResponseCode::ServFail | ResponseCode::FormErr | ResponseCode::BADSIG
    )
}

/// Why a zone was not transferred, although the server answers other requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferFailure {
    /// The key may not transfer it.
    Refused,
    /// The server has failed, or the connection has ended early.
    Broken,
}

/// What has become of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DnsUpdateVerdict {
    Applied,
    /// A prerequisite does not hold.
    Outdated,
    Refused(DnsUpdateRefusal),
}

/// A zone of the server.
pub struct Soa {
    pub apex: Name,
    pub serial: u32,
}

/// One message of the server, with the records of its answer and authority sections.
struct DnsReply {
    header: Header,
    records: Vec<Record>,
}

/// A reply that the key has not signed. It says only that its request has failed.
///
/// BIND signs its refusals, but Knot and PowerDNS sign only some of theirs.
struct UnsignedReply {
    code: ResponseCode,
    why: KeyError,
}

impl UnsignedReply {
    /// Knot signs nothing about a zone that it lacks, or has not loaded.
    fn may_be_about_key(&self) -> bool {
        !matches!(self.code, ResponseCode::Refused | ResponseCode::ServFail)
    }

    /// A code that would be a result if it were signed must not look like one.
    fn refusal(&self) -> DnsUpdateRefusal {
        use ResponseCode::{BADSIG, NXDomain, NXRRSet, NoError, YXRRSet};
        match self.code {
            NoError | NXDomain | NXRRSet | YXRRSet => BADSIG,
            code => code,
        }
    }
}

/// The servers of a zone. It stays with one until that fails, or takes no updates.
pub struct ZoneConnection {
    /// The one in use is the first.
    servers: Vec<SocketAddr>,
    key: DnsUpdateKey,
    /// The name of Muster's zone.
    domain: Name,
    /// Whether the server in use is known to take updates there.
    is_vetted: bool,
    stream: Option<TcpStream>,
}

impl ZoneConnection {
    pub fn new(servers: Vec<SocketAddr>, key: DnsUpdateKey, domain: Name) -> Self {
        Self {
            servers,
            key,
            domain,
            is_vetted: false,
            stream: None,
        }
    }

    /// The server in use.
    pub fn server(&self) -> Option<SocketAddr> {
        self.servers.first().copied()
    }

    /// Servers close idle connections, so none is kept. The next request opens one.
    pub fn close(&mut self) {
        self.stream = None;
    }

    /// Turns to the next server, after an [`DnsConnectionError`].
    pub fn fail_over(&mut self) {
        self.close();
        let failed = self.servers.len().min(1);
        self.servers.rotate_left(failed);
        self.is_vetted = false;
    }

    /// Fails if the server in use takes no updates, and there is another one to turn to.
    ///
    /// A secondary answers all queries, so without this it would be kept for good after one outage of the primary.
    pub async fn vet(&mut self) -> Result<(), DnsConnectionError> {
        if self.is_vetted || self.servers.len() < 2 {
            return Ok(());
        }
        let domain = self.domain.clone();
        let Some(soa) = self.zone_of(&domain).await? else {
            return Err(DnsConnectionError::NoZone(Box::new(domain)));
        };
        if let DnsUpdateVerdict::Refused(refusal) = self.update(&soa.apex, &[]).await? {
            return Err(DnsConnectionError::RefusesAll(refusal));
        }
        self.is_vetted = true;
        Ok(())
    }

    /// The zone that has a name, if the server is authoritative for it.
    pub async fn zone_of(&mut self, name: &Name) -> Result<Option<Soa>, DnsConnectionError> {
        let mut name = name.clone();
        loop {
            let Ok(reply) = self.ask(query(&name, RecordType::SOA)).await? else {
                return Ok(None);
            };
            let mut soas = reply.records.iter().filter_map(soa_of);
            let zone = soas.find(|soa| soa.apex.zone_of(&name));
            let is_apex = zone.as_ref().is_some_and(|soa| soa.apex == name);
            let is_alias = reply.header.counts.answers > 0 && !is_apex;
            if !is_alias || name.is_root() {
                return Ok(zone.filter(|_| reply.header.metadata.authoritative));
            }
            // The reply is about the target of a CNAME, perhaps a wildcard. An alias is in the zone of its parent.
            name = name.base_name();
        }
    }

    /// The records of a name with one type.
    pub async fn lookup(
        &mut self,
        name: &Name,
        kind: RecordType,
    ) -> Result<Result<Vec<RData>, DnsUpdateRefusal>, DnsConnectionError> {
        let is_asked = |record: &Record| record.name == *name && record.record_type() == kind;
        let reply = self.ask(query(name, kind)).await?;
        Ok(
            reply.and_then(|reply| match reply.header.metadata.response_code {
                ResponseCode::NoError | ResponseCode::NXDomain => {
                    let records = reply.records.into_iter().filter(is_asked);
                    Ok(records.map(|record| record.data).collect())
                }
                code => Err(code),
            }),
        )
    }

    /// Sends plans as one update. The server applies all of them or none.
    pub async fn update(
        &mut self,
        apex: &Name,
        plans: &[DnsUpdatePlan],
    ) -> Result<DnsUpdateVerdict, DnsConnectionError> {
        let mut message = query(apex, RecordType::SOA);
        message.metadata.op_code = OpCode::Update;
        // RFC 2136 §2: these sections have the prerequisites and the updates.
        for plan in plans {
            message.answers.extend_from_slice(&plan.prerequisites);
            message.authorities.extend_from_slice(&plan.updates);
        }
        if message.to_vec()?.len() > UPDATE_BYTES_MAX {
            return Ok(DnsUpdateVerdict::Refused(ResponseCode::FormErr));
        }
        let reply = self.ask(message).await?;
        Ok(
            match reply.map(|reply| reply.header.metadata.response_code) {
                Ok(ResponseCode::NoError) => DnsUpdateVerdict::Applied,
                Ok(ResponseCode::YXRRSet | ResponseCode::NXRRSet) => DnsUpdateVerdict::Outdated,
                Ok(code) | Err(code) => {
                    // It may have become a secondary.
                    self.is_vetted = false;
                    DnsUpdateVerdict::Refused(code)
                }
            },
        )
    }

    /// Passes each record of a zone to `take` (RFC 5936). They count only if the result is `Ok(Ok(()))`.
    pub async fn transfer(
        &mut self,
        apex: &Name,
        take: impl FnMut(Record),
    ) -> Result<Result<(), TransferFailure>, DnsConnectionError> {
        let failure = match self.read_transfer(apex, take).await {
            Ok(Ok(())) => return Ok(Ok(())),
            Ok(Err(refusal)) if is_about_permission(refusal) => TransferFailure::Refused,
            // Updates may still work, for example behind a firewall that cuts transfers off.
            Ok(Err(_)) | Err(_) => TransferFailure::Broken,
        };
        self.close();
        self.check_key().await?;
        Ok(Err(failure))
    }

    async fn read_transfer(
        &self,
        apex: &Name,
        mut take: impl FnMut(Record),
    ) -> Result<Result<(), DnsUpdateRefusal>, DnsConnectionError> {
        // A server may close the connection after a transfer, so it has one of its own.
        let mut stream = connect(self.server()).await?;
        let mut request = query(apex, RecordType::AXFR);
        let mut verifier = send(&mut stream, &self.key, &mut request).await?;
        let (mut soas, mut count) = (0, 0);
        // The zone's SOA comes first and last.
        while soas < 2 {
            let reply = match receive(&mut stream, &request, &mut verifier).await? {
                Ok(reply) => reply,
                Err(unsigned) => return Ok(Err(unsigned.refusal())),
            };
            count += usize::from(reply.header.counts.answers.max(1));
            match reply.header.metadata.response_code {
                ResponseCode::NoError if count <= TRANSFER_RECORDS_MAX => {}
                ResponseCode::NoError => return Ok(Err(ResponseCode::FormErr)),
                code => return Ok(Err(code)),
            }
            for record in reply.records {
                soas += usize::from(soa_of(&record).is_some());
                take(record);
            }
        }
        Ok(match verifier.is_complete() {
            true => Ok(()),
            false => Err(ResponseCode::BADSIG),
        })
    }

    /// An unsigned reply is a refusal of this one request, unless the server no longer takes the key at all.
    async fn ask(
        &mut self,
        request: Message,
    ) -> Result<Result<DnsReply, DnsUpdateRefusal>, DnsConnectionError> {
        let reply = self.exchange(request).await?;
        if reply.as_ref().is_err_and(UnsignedReply::may_be_about_key) {
            self.check_key().await?;
        }
        Ok(reply.map_err(|unsigned| unsigned.refusal()))
    }

    /// Knot answers BADKEY to all that a key may not do. So only the query for the zone's own name shows a wrong key.
    async fn check_key(&mut self) -> Result<(), DnsConnectionError> {
        match self.exchange(query(&self.domain, RecordType::SOA)).await? {
            Err(unsigned) if unsigned.may_be_about_key() => Err(unsigned.why.into()),
            _ => Ok(()),
        }
    }

    async fn exchange(
        &mut self,
        mut request: Message,
    ) -> Result<Result<DnsReply, UnsignedReply>, DnsConnectionError> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => connect(self.server()).await?,
        };
        let mut verifier = send(&mut stream, &self.key, &mut request).await?;
        let reply = receive(&mut stream, &request, &mut verifier).await?;
        // A server may close the connection after a request that it has not accepted.
        self.stream = reply.is_ok().then_some(stream);
        Ok(reply)
    }
}

fn query(name: &Name, kind: RecordType) -> Message {
    let mut message = Message::new(rand::random(), MessageType::Query, OpCode::Query);
    message.queries.push(Query::query(name.clone(), kind));
    message
}

fn soa_of(record: &Record) -> Option<Soa> {
    let RData::SOA(soa) = &record.data else {
        return None;
    };
    Some(Soa {
        apex: record.name.clone(),
        serial: soa.serial,
    })
}

async fn in_time<T>(work: impl Future<Output = io::Result<T>>) -> Result<T, DnsConnectionError> {
    let result = tokio::time::timeout(TIMEOUT, work).await;
    Ok(result.map_err(|_| DnsConnectionError::Timeout)??)
}

async fn connect(server: Option<SocketAddr>) -> Result<TcpStream, DnsConnectionError> {
    let server = server.ok_or_else(|| io::Error::from(io::ErrorKind::AddrNotAvailable))?;
    let stream = in_time(TcpStream::connect(server)).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

async fn send<'a>(
    stream: &mut TcpStream,
    key: &'a DnsUpdateKey,
    request: &mut Message,
) -> Result<Verifier<'a>, DnsConnectionError> {
    let verifier = key.sign(request)?;
    let bytes = request.to_vec()?;
    let length = u16::try_from(bytes.len()).map_err(io::Error::other)?;
    in_time(stream.write_all(&[&length.to_be_bytes(), bytes.as_slice()].concat())).await?;
    Ok(verifier)
}

async fn receive(
    stream: &mut TcpStream,
    request: &Message,
    verifier: &mut Verifier<'_>,
) -> Result<Result<DnsReply, UnsignedReply>, DnsConnectionError> {
    let mut bytes = vec![0; usize::from(in_time(stream.read_u16()).await?)];
    in_time(stream.read_exact(&mut bytes)).await?;
    let (reply, signature) = read_reply(&bytes)?;
    if reply.header.metadata.id != request.metadata.id {
        return Err(DnsConnectionError::Unrelated);
    }
    if let Some((start, _)) = signature {
        // RFC 8945 §4.3.2: the MAC is that of the message without its TSIG record.
        bytes.truncate(start);
        let additionals = reply.header.counts.additionals.saturating_sub(1);
        if let Some(count) = bytes.get_mut(10..12) {
            count.copy_from_slice(&additionals.to_be_bytes());
        }
    }
    let code = reply.header.metadata.response_code;
    let signature = signature.as_ref().map(|(_, signature)| signature);
    Ok(match verifier.check(&bytes, signature) {
        Ok(()) => Ok(reply),
        Err(KeyError::NotSigned) if code == ResponseCode::NotAuth => {
            let why = KeyError::NotAuthorized;
            Err(UnsignedReply { code, why })
        }
        Err(why) => Err(UnsignedReply { code, why }),
    })
}

/// Also returns the signature, with the position of its record.
fn read_reply(bytes: &[u8]) -> Result<(DnsReply, Option<(usize, TSIG)>), DecodeError> {
    let mut decoder = BinDecoder::new(bytes);
    let header = Header::read(&mut decoder)?;
    for _ in 0..header.counts.queries {
        Query::read(&mut decoder)?;
    }
    let mut records = Vec::new();
    for _ in 0..u32::from(header.counts.answers) + u32::from(header.counts.authorities) {
        records.extend(read_record(&mut decoder)?);
    }
    let mut signature = None;
    for _ in 0..header.counts.additionals {
        let start = decoder.index();
        signature = match read_record(&mut decoder)?.map(|record| record.data) {
            Some(RData::TSIG(signature)) => Some((start, signature)),
            _ => None,
        };
    }
    Ok((DnsReply { header, records }, signature))
}

/// Skips a record that is not of the [`READ_TYPES`].
fn read_record(decoder: &mut BinDecoder<'_>) -> Result<Option<Record>, DecodeError> {
    /// The bytes of the class and the TTL.
    const SKIPPED: usize = 6;
    let mut at_start = decoder.clone(u16::try_from(decoder.index()).unwrap_or(u16::MAX));
    Name::read(decoder)?;
    let kind = RecordType::from(decoder.read_u16()?.unverified());
    decoder.read_slice(SKIPPED)?;
    let length = decoder.read_u16()?.unverified();
    decoder.read_slice(usize::from(length))?;
    let is_read = READ_TYPES.contains(&kind);
    is_read.then(|| Record::read(&mut at_start)).transpose()
}
