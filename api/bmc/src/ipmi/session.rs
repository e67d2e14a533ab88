//! A session of RMCP+. The password never leaves the node: both sides prove that they know it (§13.31).

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use muster_model::{BmcCause, BmcProblem};
use tokio::net::UdpSocket;
use tokio::time::timeout;

use super::packet::{self, Keys, RMCP, SERIAL, SUITES, Suite};
use crate::{BmcTarget, login_refused, problem};

/// The function and the number of a command.
pub type Command = (u8, u8);

const GET_AUTHENTICATION_CAPABILITIES: Command = (0x06, 0x38);
const SET_SESSION_PRIVILEGE: Command = (0x06, 0x3b);
const CLOSE_SESSION: Command = (0x06, 0x3c);

/// The types of the three requests of a login. That of each answer is one more.
const OPEN_SESSION: u8 = 0x10;
const RAKP_1: u8 = 0x12;
const RAKP_3: u8 = 0x14;

/// The privileges that are tried. An operator may switch a machine, but not set all options of its boot.
const PRIVILEGES: [u8; 2] = [4, 3];

/// A status of table 13-15.
const NO_MATCHING_SUITE: u8 = 0x11;

/// Says that the BMC is to find the user by name alone.
const BY_NAME: u8 = 0x10;

/// How long to wait for the answer to each copy of a request that may be repeated, and to one that may not.
const WAITS: &[u64] = &[1, 2, 3];
const WAIT_ONCE: &[u64] = &[10];

pub struct IpmiSession {
    /// What the BMC said in the login.
    pub guid: [u8; 16],
    wire: Wire,
    keys: Keys,
    /// The BMC's id of the session.
    id: [u8; 4],
    sequence: u32,
}

/// Why a login failed.
enum LoginRefusal {
    /// With a status of table 13-15.
    Status(u8),
    Other(BmcProblem),
}

impl From<BmcProblem> for LoginRefusal {
    fn from(problem: BmcProblem) -> Self {
        Self::Other(problem)
    }
}

impl IpmiSession {
    pub async fn open(target: &BmcTarget) -> Result<Self, BmcProblem> {
        if target.user.len() > 16 || target.credentials().1.len() > 20 {
            return Err(problem(
                BmcCause::Login,
                "IPMI takes at most 16 bytes as user and 20 as password; use Redfish",
            ));
        }
        let wire = Wire::to(target).await?;
        // Some BMCs take no login without this request of IPMI 1.5 before it.
        let hello = packet::request(GET_AUTHENTICATION_CAPABILITIES, 0, &[0x8e, 4]);
        wire.exchange(
            WAITS,
            || [&RMCP[..], &[0; 9], &[hello.len() as u8], &hello].concat(),
            |_| Some(()),
        )
        .await?;
        let mut last = login_refused(&target.user);
        for (suite, privilege) in PRIVILEGES
            .into_iter()
            .flat_map(|privilege| SUITES.map(|suite| (suite, privilege)))
        {
            last = match log_in(&wire, target, suite, privilege).await {
                Ok((guid, keys, id)) => {
                    let mut session = Self {
                        guid,
                        wire,
                        keys,
                        id,
                        sequence: 0,
                    };
                    session.ask(SET_SESSION_PRIVILEGE, &[privilege]).await?;
                    return Ok(session);
                }
                Err(LoginRefusal::Other(problem)) if problem.cause == BmcCause::Login => {
                    return Err(problem);
                }
                // Some BMCs do not answer a suite that they lack.
                Err(LoginRefusal::Other(problem)) => problem,
                Err(LoginRefusal::Status(0x0c | 0x0d | 0x0f)) => {
                    return Err(login_refused(&target.user));
                }
                Err(LoginRefusal::Status(0x01 | 0x0b)) => {
                    return Err(problem(
                        BmcCause::Answer,
                        "the BMC has no free IPMI session; try again",
                    ));
                }
                Err(LoginRefusal::Status(status)) => problem(
                    BmcCause::Login,
                    format!(
                        "the BMC refuses the IPMI login (status 0x{status:02x}); it must allow cipher suite 17 or 3, and the user must be an operator"
                    ),
                ),
            };
        }
        Err(last)
    }

    /// Sends a request that does no harm if it arrives twice. Returns the completion code and the data.
    pub async fn ask(
        &mut self,
        command: Command,
        data: &[u8],
    ) -> Result<(u8, Vec<u8>), BmcProblem> {
        self.exchange(WAITS, command, data).await
    }

    /// Sends a request once. Returns the completion code.
    pub async fn ask_once(&mut self, command: Command, data: &[u8]) -> Result<u8, BmcProblem> {
        Ok(self.exchange(WAIT_ONCE, command, data).await?.0)
    }

    /// Sends a payload of Serial over LAN. A failure is treated like a lost packet.
    pub async fn send_serial(&mut self, payload: &[u8]) {
        self.sequence = self.sequence.wrapping_add(1);
        let packet = self.keys.seal_as(SERIAL, self.id, self.sequence, payload);
        let _ = self.wire.socket.send(&packet).await;
    }

    /// Waits for a payload of Serial over LAN. Cancelling this loses nothing.
    pub async fn receive_serial(&self) -> std::io::Result<Vec<u8>> {
        let mut buffer = [0; 2048];
        loop {
            let length = self.wire.socket.recv(&mut buffer).await?;
            let packet = buffer.get(..length).unwrap_or_default();
            if let Some(payload) = self.keys.open_as(SERIAL, packet) {
                return Ok(payload);
            }
        }
    }

    pub async fn close(mut self) {
        // If this is lost, the session ends by itself within a minute.
        let _ = self.exchange(&[1], CLOSE_SESSION, &self.id.clone()).await;
    }

    async fn exchange(
        &mut self,
        waits: &[u64],
        command: Command,
        data: &[u8],
    ) -> Result<(u8, Vec<u8>), BmcProblem> {
        let Self {
            wire,
            keys,
            id,
            sequence,
            ..
        } = self;
        let number = (*sequence % 63) as u8 + 1;
        let message = packet::request(command, number, data);
        let next = || {
            *sequence = sequence.wrapping_add(1);
            keys.seal(*id, *sequence, &message)
        };
        wire.exchange(waits, next, |it| {
            packet::answer(&keys.open(it)?, command, number)
        })
        .await
    }
}

/// §13.18. The answer names the suite that counts. pyghmi answers each request with suite 3.
fn chosen_suite(opened: &[u8], asked: Suite) -> Option<Suite> {
    // After the id of the session, each algorithm has eight octets. The fifth has its number.
    let number = |place: usize| opened.get(8 + 8 * place).map(|it| it & 0x3f);
    let (Some(login), Some(integrity), Some(secrecy)) = (number(0), number(1), number(2)) else {
        return Some(asked);
    };
    SUITES
        .into_iter()
        .find(|it| it.algorithms == (login, integrity) && secrecy == 1)
}

/// §13.17 to §13.23. Returns the GUID, the keys and the id of the session.
async fn log_in(
    wire: &Wire,
    target: &BmcTarget,
    suite: Suite,
    privilege: u8,
) -> Result<([u8; 16], Keys, [u8; 4]), LoginRefusal> {
    let own_id = rand::random_range(1..=u32::MAX).to_le_bytes();
    let (password, own_random) = (
        target.credentials().1.as_bytes(),
        rand::random::<[u8; 16]>(),
    );
    let short = || {
        LoginRefusal::Other(problem(
            BmcCause::Answer,
            "the BMC's answer to the IPMI login is too short",
        ))
    };

    let algorithm = |kind, number| [kind, 0, 0, 8, number, 0, 0, 0];
    let (login, integrity) = suite.algorithms;
    let open = [
        &[0, privilege, 0, 0][..],
        &own_id,
        &algorithm(0, login),
        &algorithm(1, integrity),
        &algorithm(2, 1),
    ];
    let opened = wire.step(OPEN_SESSION, &open.concat(), own_id).await?;
    let id = *opened.first_chunk::<4>().ok_or_else(short)?;
    let suite = chosen_suite(&opened, suite).ok_or(LoginRefusal::Status(NO_MATCHING_SUITE))?;

    let user = [
        &[BY_NAME | privilege, target.user.len() as u8],
        target.user.as_bytes(),
    ]
    .concat();
    let ask = [
        &[0; 4][..],
        &id,
        &own_random,
        &[BY_NAME | privilege, 0, 0],
        &user[1..],
    ]
    .concat();
    let proof = wire.step(RAKP_1, &ask, own_id).await?;
    let (random, rest) = proof.split_first_chunk::<16>().ok_or_else(short)?;
    let (guid, proof) = rest.split_first_chunk::<16>().ok_or_else(short)?;
    if proof != suite.sign(password, &[&own_id, &id, &own_random, random, guid, &user]) {
        // This frees the session. The proof of this side is not sent, so a stranger learns nothing.
        let _ = wire
            .socket
            .send(&packet::plain(
                RAKP_3,
                &[&[0, 0x0f, 0, 0], &id[..]].concat(),
            ))
            .await;
        return Err(login_refused(&target.user).into());
    }

    let own_proof = suite.sign(password, &[random, &own_id, &user]);
    let check = wire
        .step(RAKP_3, &[&[0; 4][..], &id, &own_proof].concat(), own_id)
        .await?;
    let key = suite.sign(password, &[&own_random, random, &user]);
    match check.get(..suite.code_octets)
        == suite
            .sign(&key, &[&own_random, &id, guid])
            .get(..suite.code_octets)
    {
        true => Ok((*guid, Keys::new(suite, &key), id)),
        false => Err(problem(
            BmcCause::Login,
            "the BMC has an IPMI encryption key (Kg); set it to zeros, or use Redfish",
        )
        .into()),
    }
}

struct Wire {
    socket: UdpSocket,
    address: SocketAddr,
}

impl Wire {
    async fn to(target: &BmcTarget) -> Result<Self, BmcProblem> {
        let failed = |why: String| {
            problem(
                BmcCause::Unreachable,
                format!("the BMC at {} cannot be reached: {why}", target.host),
            )
        };
        let addresses = target.addresses(623).await?;
        let address = addresses
            .into_iter()
            .min_by_key(SocketAddr::is_ipv6)
            .ok_or_else(|| failed("it has no address".to_owned()))?;
        let own: SocketAddr = if address.is_ipv6() {
            (Ipv6Addr::UNSPECIFIED, 0).into()
        } else {
            (Ipv4Addr::UNSPECIFIED, 0).into()
        };
        let socket = UdpSocket::bind(own)
            .await
            .map_err(|it| failed(it.to_string()))?;
        socket
            .connect(address)
            .await
            .map_err(|it| failed(it.to_string()))?;
        Ok(Self { socket, address })
    }

    /// One request of the login. Returns its answer after the id of the session.
    async fn step(
        &self,
        kind: u8,
        payload: &[u8],
        own_id: [u8; 4],
    ) -> Result<Vec<u8>, LoginRefusal> {
        let read = |packet: &[u8]| match packet::payload(packet, kind + 1)? {
            [_, 0, _, _, rest @ ..] => Some(Ok(rest.strip_prefix(&own_id)?.to_vec())),
            [_, status, ..] => Some(Err(LoginRefusal::Status(*status))),
            _ => None,
        };
        self.exchange(WAITS, || packet::plain(kind, payload), read)
            .await?
    }

    /// Sends a packet for each of the waits, until one is answered.
    async fn exchange<T>(
        &self,
        waits: &[u64],
        mut next: impl FnMut() -> Vec<u8>,
        read: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<T, BmcProblem> {
        let mut buffer = [0; 1024];
        for secs in waits {
            let packet = next();
            let answer = async {
                self.socket.send(&packet).await.ok()?;
                loop {
                    let length = self.socket.recv(&mut buffer).await.ok()?;
                    if let Some(answer) = read(buffer.get(..length)?) {
                        return Some(answer);
                    }
                }
            };
            match timeout(Duration::from_secs(*secs), answer).await {
                Ok(Some(answer)) => return Ok(answer),
                Ok(None) => break,
                Err(_) => {}
            }
        }
        let why = format!(
            "the BMC at {} does not answer IPMI; check its address, and that IPMI over LAN is enabled",
            self.address
        );
        Err(problem(BmcCause::Unreachable, why))
    }
}
