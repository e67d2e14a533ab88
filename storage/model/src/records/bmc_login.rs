//! The passwords that a BMC may have, and the logins that it has refused (ADR 52).

use serde::{Deserialize, Serialize};

use crate::{Bmc, Machine, Object, Sealed, Sha256, Timestamp};

/// A password that a BMC has or may have. It is kept apart from the machine, so that no write of the machine loses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeptPassword {
    /// The name of the machine for which it was encrypted.
    pub machine: String,
    /// The BMC that it is for, with the encrypted password. It is sent to no other.
    pub bmc: Bmc,
    /// Whether Muster has generated it.
    pub is_generated: bool,
    /// Whether a login with it has succeeded, or it was in use and none was refused.
    pub has_worked: bool,
    /// Since when it is kept.
    pub since: Timestamp,
    /// The number from which it was derived. 0 if it was given, or is a random one from before schema 10.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub number: u32,
}

pub(super) fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl KeptPassword {
    /// The password in the field `bmc` of a machine.
    pub fn given(machine: &Machine, has_worked: bool, since: Timestamp) -> Option<Self> {
        let bmc = machine.bmc.as_deref()?;
        bmc.password_sealed.as_ref()?;
        Some(Self {
            machine: machine.name.clone(),
            bmc: bmc.clone(),
            is_generated: false,
            has_worked,
            since,
            number: 0,
        })
    }

    /// The encrypted password.
    pub fn sealed(&self) -> Option<&Sealed> {
        self.bmc.password_sealed.as_ref()
    }

    /// Tells it from the other passwords of its BMC, and reveals nothing.
    pub fn id(&self) -> Sha256 {
        Sha256::of(self.sealed().map_or(&[], |sealed| &sealed.octets.0))
    }

    /// Whether it is for this address, user and certificate.
    pub fn is_for(&self, bmc: &Bmc) -> bool {
        (&self.bmc.user, self.bmc.certificate) == (&bmc.user, bmc.certificate)
            && self.bmc.key() == bmc.key()
    }

    /// Whether Muster may have sent it to the BMC, and has not seen it work.
    pub fn is_unconfirmed(&self) -> bool {
        self.is_generated && !self.has_worked
    }

    /// Whether somebody has given it, and it has not worked yet.
    pub fn is_untried(&self) -> bool {
        !self.is_generated && !self.has_worked
    }

    /// A machine that has only this password, to encrypt or decrypt it.
    pub fn owner(&self) -> Object {
        Object::Machine(Machine {
            name: self.machine.clone(),
            bmc: Some(Box::new(self.bmc.clone())),
            ..Machine::default()
        })
    }
}

/// What became of the logins of one reading or one power action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoginOutcome {
    /// When they ended.
    pub at: Timestamp,
    /// The id of the password with which the last one has succeeded.
    pub worked: Option<Sha256>,
    /// The ids of other passwords that were known to work before that.
    pub outdated: Vec<Sha256>,
    /// How many were refused since the last success.
    pub refused: u8,
    /// If the node has reserved these logins: how many recent refusals there were before.
    pub refused_before: Option<u8>,
    /// The password that has worked, if a restored cluster has derived it and does not keep it yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<KeptPassword>,
}

/// The logins that a BMC has refused since the last one that it accepted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RefusedLogins {
    /// How many count towards a lockout.
    pub recent: u8,
    /// When the last one was refused.
    pub at: Timestamp,
    /// How many readings and power actions were refused since somebody last gave a password.
    pub rounds: u32,
    /// Whether a node is trying. Until it reports, its logins count as refused.
    pub is_reserved: bool,
}

impl RefusedLogins {
    /// The most refusals before a pause. Dell and Supermicro lock at the third.
    pub const MAX: u8 = 2;

    /// The pause, in seconds. An iDRAC counts the refusals of a minute.
    pub const PAUSE_SECS: u64 = 65;

    /// After this many rounds, the pause is the long one.
    const QUICK_ROUNDS: u32 = 4;

    /// OpenBMC's PAM locks after ten refusals in this time.
    const LONG_PAUSE_SECS: u64 = 900;

    /// When the recent refusals no longer count.
    pub fn forgotten_at(&self) -> Timestamp {
        self.at.plus_secs(match self.rounds < Self::QUICK_ROUNDS {
            true => Self::PAUSE_SECS,
            false => Self::LONG_PAUSE_SECS,
        })
    }

    /// How many refusals count at this time.
    pub fn counted(&self, now: Timestamp) -> u8 {
        if now < self.forgotten_at() {
            self.recent
        } else {
            0
        }
    }

    /// Why no login may be tried now.
    pub fn obstacle(&self, now: Timestamp) -> Option<String> {
        let secs = self.forgotten_at().secs_since(now) + 1;
        (self.counted(now) >= Self::MAX).then(|| {
            format!("the BMC has refused logins, and more could lock its account, so Muster tries none for {secs} s")
        })
    }

    /// The record after some logins. None if no refusal counts any more.
    pub fn after(known: Option<Self>, outcome: &LoginOutcome) -> Option<Self> {
        if outcome.worked.is_some() {
            return None;
        }
        if outcome.refused == 0 && outcome.refused_before.is_none() {
            return known;
        }
        let known = known.unwrap_or_default();
        let before = outcome.refused_before.unwrap_or(known.counted(outcome.at));
        let recent = before.saturating_add(outcome.refused);
        (recent > 0).then_some(Self {
            recent,
            at: outcome.at.max(known.at),
            rounds: known.rounds.saturating_add((outcome.refused > 0).into()),
            is_reserved: false,
        })
    }
}
