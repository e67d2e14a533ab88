//! Serial over LAN (SOL, §15 and §24): the serial port of a machine inside an IPMI session.

use std::time::Duration;

use muster_model::{BmcCause, BmcIdentity, BmcProblem, BmcProtocol};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, sleep_until};

use super::identity;
use super::session::{Command, IpmiSession};
use super::sol_stream::SolStream;
use crate::{BmcTarget, problem};

const ACTIVATE: Command = (0x06, 0x48);
const DEACTIVATE: Command = (0x06, 0x49);
const GET_ACTIVATION_STATUS: Command = (0x06, 0x4a);
const GET_INSTANCE_INFO: Command = (0x06, 0x4b);

/// The first instance of SOL, encrypted and authenticated.
const ACTIVATION: [u8; 6] = [1, 1, 0xc6, 0, 0, 0];
const DEACTIVATION: [u8; 6] = [1, 1, 0, 0, 0, 0];

/// Completion codes of the activation.
const IN_USE: u8 = 0x80;
const DISABLED: u8 = 0x81;
const LIMIT_REACHED: u8 = 0x82;

/// How often the activation is checked. This also keeps the session alive.
const CHECK: Duration = Duration::from_secs(15);

/// When keys are sent again that the BMC has not accepted.
const RESEND: Duration = Duration::from_millis(500);

/// An open serial console. End it with [`Sol::close`].
pub struct Sol {
    session: IpmiSession,
    /// What the BMC said about the activation when it was new. BMCs do not always tell a session that it has lost SOL.
    activation: Vec<u8>,
}

impl Sol {
    /// Logs in and activates SOL. With `evict`, a program that has the console loses it.
    ///
    /// `machine` is what the BMC has just reported at the target's address. `is_host_shared` says that the BMC of
    /// another machine has the same host.
    pub async fn open(
        mut target: BmcTarget,
        machine: &BmcIdentity,
        is_host_shared: bool,
        evict: bool,
    ) -> Result<Self, BmcProblem> {
        let proof = identity::required_proof(&target, machine, is_host_shared).await?;
        if BmcProtocol::in_use(target.protocol, target.certificate) == BmcProtocol::Redfish {
            // That is the port of Redfish.
            target.port = None;
        }
        let mut session = IpmiSession::open(&target).await.map_err(|failure| {
            let hint = "if IPMI is off, use `muster machines bmc ssh`";
            problem(failure.cause, format!("{failure}; {hint}"))
        })?;
        let activated = async {
            if let Some(proof) = &proof {
                identity::check(&mut session, proof).await?;
            }
            activate(&mut session, evict).await
        };
        match activated.await {
            Ok(activation) => Ok(Self {
                session,
                activation,
            }),
            Err(failure) => {
                session.close().await;
                Err(failure)
            }
        }
    }

    /// Passes on keys and output, until the connection fails or the keys end.
    pub async fn relay(
        &mut self,
        keys: &mut Receiver<Vec<u8>>,
        mut print: impl FnMut(&[u8]),
    ) -> Result<(), BmcProblem> {
        let mut stream = SolStream::default();
        let (mut check_at, mut resend_at) = (Instant::now() + CHECK, Instant::now());
        loop {
            tokio::select! {
                payload = self.session.receive_serial() => {
                    let payload = payload.map_err(|_| ended())?;
                    let received = stream.receive(&payload).ok_or_else(ended)?;
                    if let Some(acknowledgement) = received.acknowledgement {
                        print(received.output);
                        self.session.send_serial(&acknowledgement).await;
                    }
                    if received.has_accepted_keys {
                        resend_at = Instant::now();
                    }
                }
                typed = keys.recv(), if !stream.has_keys() => match typed {
                    Some(typed) => stream.queue(typed),
                    None => return Ok(()),
                },
                () = sleep_until(resend_at), if stream.has_keys() => {
                    let payload = stream.next_payload().ok_or_else(|| {
                        problem(BmcCause::Answer, "the BMC accepts no keys; is the machine on?")
                    })?;
                    self.session.send_serial(&payload).await;
                    resend_at = Instant::now() + RESEND;
                }
                // The BMC repeats output that arrives during the check.
                () = sleep_until(check_at) => {
                    if activation(&mut self.session).await? != self.activation {
                        return Err(ended());
                    }
                    check_at = Instant::now() + CHECK;
                }
            }
        }
    }

    /// Frees the console, unless another program has taken it, and logs out.
    pub async fn close(mut self) {
        if activation(&mut self.session).await.as_ref() == Ok(&self.activation) {
            let _ = self.session.ask(DEACTIVATE, &DEACTIVATION).await;
        }
        self.session.close().await;
    }
}

fn ended() -> BmcProblem {
    problem(BmcCause::Answer, "the BMC has ended the console")
}

/// The packet sizes and the port in the answer are ignored, because some BMCs get them wrong.
async fn activate(session: &mut IpmiSession, evict: bool) -> Result<Vec<u8>, BmcProblem> {
    let mut code = session.ask_once(ACTIVATE, &ACTIVATION).await?;
    if evict && matches!(code, IN_USE | LIMIT_REACHED) {
        session.ask(DEACTIVATE, &DEACTIVATION).await?;
        code = session.ask_once(ACTIVATE, &ACTIVATION).await?;
    }
    let why = match code {
        0 => return activation(session).await,
        IN_USE | LIMIT_REACHED => {
            "another program uses the console; close it, or take it over (`muster machines console --take-over`)".to_owned()
        }
        DISABLED => "Serial over LAN is disabled; enable it in the BMC for this user".to_owned(),
        code => format!("the BMC refuses Serial over LAN with the IPMI code 0x{code:02x}"),
    };
    Err(problem(BmcCause::Answer, why))
}

/// Whether SOL is active, and in which session, as far as the BMC tells.
async fn activation(session: &mut IpmiSession) -> Result<Vec<u8>, BmcProblem> {
    let (_, status) = session.ask(GET_ACTIVATION_STATUS, &[1]).await?;
    let (_, instance) = session.ask(GET_INSTANCE_INFO, &[1, 1]).await?;
    let session_id = instance.into_iter().take(4);
    Ok(status.into_iter().chain(session_id).collect())
}
