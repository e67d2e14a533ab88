//! The commands of IPMI 2.0 that switch a machine. Numbers of sections are those of its specification.

mod events;
mod hardware;
mod identity;
mod packet;
mod session;
pub mod sol;
mod sol_stream;
#[cfg(test)]
mod tests;

use std::time::Duration;

use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, HealthReport, PowerState, PowerStep, real_uuid,
};
use uuid::Uuid;

use crate::order::{BmcControl, BmcStatus, Fence, Firmware, NotSet, Permit, Unsent};
use crate::{BmcTarget, LOGIN_PAUSE, Login, problem, redfish};
use session::{Command, IpmiSession};

const GET_CHASSIS_STATUS: Command = (0x00, 0x01);
const CHASSIS_CONTROL: Command = (0x00, 0x02);
const SET_BOOT_OPTIONS: Command = (0x00, 0x08);

/// Completion codes (§5.2) that say to try again: node busy, initialising, and not in the present state.
const BUSY: [u8; 3] = [0xc0, 0xd2, 0xd5];
const NO_PRIVILEGE: u8 = 0xd4;

pub struct Ipmi {
    target: BmcTarget,
    session: Option<IpmiSession>,
    identity: BmcIdentity,
    /// Whether the last reading found it busy.
    is_busy: bool,
    /// What the last reading said of faults.
    pub health: Option<HealthReport>,
}

impl Ipmi {
    pub fn new(target: BmcTarget) -> Self {
        Self {
            target,
            session: None,
            identity: BmcIdentity::default(),
            is_busy: false,
            health: None,
        }
    }

    pub fn target(&self) -> &BmcTarget {
        &self.target
    }

    /// After a refusal it tries the next password, or else the same one again if that has worked before.
    async fn log_in(&mut self) -> Result<IpmiSession, BmcProblem> {
        let mut opened = IpmiSession::open(&self.target).await;
        while opened.as_ref().is_err_and(|it| it.cause == BmcCause::Login) {
            self.target.logins.note_refusal();
            if !self.target.may_log_in() {
                break;
            }
            if !self.target.logins.take_next() {
                if self.target.login != Login::Worked {
                    break;
                }
                tokio::time::sleep(LOGIN_PAUSE).await;
            }
            opened = IpmiSession::open(&self.target).await;
        }
        if opened.is_ok() {
            self.target.login = Login::Worked;
            self.target.logins.note_success();
        }
        // Then it has no free session.
        self.is_busy = opened
            .as_ref()
            .is_err_and(|it| it.cause == BmcCause::Answer);
        opened
    }

    /// Sends a request once, in the session in which the identity was read. Nothing tells a lost packet from a lost
    /// answer.
    async fn change(
        &mut self,
        command: Command,
        data: &[u8],
        permit: Permit,
    ) -> Result<(), Unsent> {
        let session = self.session.as_mut().filter(|_| permit.holds());
        let answer = session.ok_or(Unsent::Late)?.ask_once(command, data).await;
        match answer.map_err(|it| Unsent::Silent(it.detail))? {
            0 => Ok(()),
            NO_PRIVILEGE => Err(Unsent::Refused(problem(
                BmcCause::Login,
                "the user may not do this; make it an operator to control the machine's power, and an administrator to set its boot",
            ))),
            code if BUSY.contains(&code) => Err(Unsent::Busy(refused(code))),
            code => Err(Unsent::Error(refused(code))),
        }
    }

    async fn session(&mut self) -> Result<&mut IpmiSession, BmcProblem> {
        if let Some(session) = self.session.take() {
            return Ok(self.session.insert(session));
        }
        let mut session = match self.log_in().await {
            Err(problem)
                if problem.cause == BmcCause::Unreachable && self.target.protocol.is_none() =>
            {
                let offered = redfish::probe(&self.target)
                    .await
                    .map_err(|other| BmcProblem {
                        detail: format!("{problem}; by Redfish: {other}"),
                        ..problem
                    })?;
                return Err(redfish::unaccepted(
                    "does not answer IPMI, and has Redfish with a certificate that nobody has accepted",
                    offered,
                ));
            }
            opened => opened?,
        };
        let guid = identity::system_guid(&mut session).await?;
        self.identity.guid = real_uuid(&Uuid::from_bytes_le(guid).to_string());
        Ok(self.session.insert(session))
    }

    pub async fn close(&mut self) {
        if let Some(session) = self.session.take() {
            session.close().await;
        }
    }
}

fn refused(code: u8) -> String {
    format!("the BMC answered with the IPMI code 0x{code:02x}")
}

impl BmcControl for Ipmi {
    async fn status(&mut self) -> Result<BmcStatus, BmcProblem> {
        let answer = self.session().await?.ask(GET_CHASSIS_STATUS, &[]).await;
        self.is_busy = answer.as_ref().is_ok_and(|(code, _)| BUSY.contains(code));
        self.health = match &answer {
            Ok((0, status)) => hardware::health(status),
            _ => None,
        };
        // It may have forgotten the session.
        self.session.take_if(|_| answer.is_err());
        let state = match answer.map(|(code, data)| (code, data.first().map(|it| it & 1)))? {
            (0, Some(1)) => PowerState::On,
            (0, Some(_)) => PowerState::Off,
            (code, _) => return Err(problem(BmcCause::Answer, refused(code))),
        };
        Ok(BmcStatus {
            state,
            is_changing: false,
            identity: self.identity.clone(),
        })
    }

    fn busy_for(&self) -> Option<Duration> {
        self.is_busy.then_some(Duration::ZERO)
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        Ok(None)
    }

    /// The session in which the identity was read is the one that sends.
    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        Ok(())
    }

    /// §28.3.
    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let control = match step {
            PowerStep::Off => 0,
            PowerStep::On => 1,
            PowerStep::Reset => 3,
            PowerStep::Shutdown => 5,
            PowerStep::Configure | PowerStep::Flash => {
                return Err(Unsent::Refused(problem(
                    BmcCause::Answer,
                    "this needs Redfish",
                )));
            }
        };
        self.change(CHASSIS_CONTROL, &[control], permit).await
    }

    /// §28.12. Without the first request, the BMC forgets the second after 60 s. Some refuse the first.
    async fn boot_from_network(
        &mut self,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let permit = Permit::take(&mut *fence, PowerStep::On, identity).await?;
        let _ = self.change(SET_BOOT_OPTIONS, &[0x03, 0x08], permit).await;
        let once = if firmware == Firmware::Bios {
            0x80
        } else {
            0xa0
        };
        let flags = [0x05, once, 0x04, 0, 0, 0];
        let permit = Permit::take(&mut *fence, PowerStep::On, identity).await?;
        let set = self.change(SET_BOOT_OPTIONS, &flags, permit).await;
        set.map_err(NotSet::from)
    }
}
