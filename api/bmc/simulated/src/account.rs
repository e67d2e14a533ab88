//! The one account of a simulated BMC: its password, a forced change, and its lockout.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use crate::server::Harm;
use crate::{PASSWORD, ROOT, Simulated, SimulatedBmcCall, SimulatedBmcReply, USER, link};

pub const ACCOUNT_SERVICE: &str = "/redfish/v1/AccountService";
pub const ACCOUNT: &str = "/redfish/v1/AccountService/Accounts/2";

/// Dell's ChangeIdracUserPasswordREDFISH.py.
const DELL_ATTRIBUTES: &str =
    "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";

/// How a BMC demands a new password (DSP0266, "Password change required handling").
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForcedChange {
    /// Its message is inside `error`.
    AsError,
    /// It is not, as in bmcweb.
    AsMessage,
    /// Only the attributes of the manager take the password.
    ByDellAttributes,
}

pub struct Account {
    pub user: String,
    pub password: String,
    pub forced_change: Option<ForcedChange>,
    pub length: std::ops::RangeInclusive<usize>,
    /// So many refusals in this time lock it for as long.
    pub lockout: Option<(usize, Duration)>,
    /// For how long the old password stays after a change.
    pub change_takes: Duration,

    coming: Option<(Instant, String)>,
    refusals: Vec<Instant>,
    locked_until: Option<Instant>,
}

impl Default for Account {
    fn default() -> Self {
        Self {
            user: USER.to_owned(),
            password: PASSWORD.to_owned(),
            forced_change: None,
            length: 8..=20,
            lockout: None,
            change_takes: Duration::ZERO,
            coming: None,
            refusals: Vec::new(),
            locked_until: None,
        }
    }
}

impl Account {
    pub fn pass_time(&mut self) {
        if let Some((_, password)) = self.coming.take_if(|(at, _)| *at <= Instant::now()) {
            (self.password, self.forced_change) = (password, None);
        }
    }

    pub fn takes(&self, user: &str, password: &str) -> bool {
        (user, password) == (&self.user, &self.password)
            && self.locked_until.is_none_or(|end| end <= Instant::now())
    }

    /// The strictest rules of the vendors, which are Lenovo's: mixed classes, no character three times in a row, no reuse.
    fn allows(&self, password: &str) -> bool {
        let classes = [
            char::is_ascii_uppercase,
            char::is_ascii_lowercase,
            char::is_ascii_digit,
        ];
        self.length.contains(&password.len())
            && classes
                .iter()
                .all(|class| password.chars().any(|letter| class(&letter)))
            && !password
                .as_bytes()
                .windows(3)
                .any(|run| run[0] == run[1] && run[1] == run[2])
            && password != self.password
    }
}

impl Simulated {
    /// Lists the account behind an empty slot, as an iDRAC does.
    pub fn list_account(&mut self) {
        let service = self.add(
            ACCOUNT_SERVICE,
            json!({"Accounts": link("/redfish/v1/AccountService/Accounts")}),
        );
        self.add(ROOT, json!({"AccountService": service}));
        self.add_member(
            "/redfish/v1/AccountService/Accounts/1",
            json!({"UserName": ""}),
        );
        self.add_member(
            ACCOUNT,
            json!({"UserName": self.account.user, "Password": null}),
        );
    }

    /// A success clears the count.
    pub(crate) fn note_login(&mut self, is_accepted: bool) {
        let account = &mut self.account;
        if is_accepted {
            return account.refusals.clear();
        }
        self.refused_logins += 1;
        let Some((limit, time)) = account.lockout else {
            return;
        };
        account.refusals.retain(|at| at.elapsed() < time);
        account.refusals.push(Instant::now());
        if account.refusals.len() >= limit {
            account.locked_until = Some(Instant::now() + time);
            self.server().harm.push(Harm::AccountLocked);
        }
    }

    /// Answers a change of the password, and every request while that is demanded.
    pub(crate) fn answer_for_account(
        &mut self,
        call: &SimulatedBmcCall,
    ) -> Option<SimulatedBmcReply> {
        let forced = self.account.forced_change;
        let password = match (call.method, call.path, forced) {
            ("PATCH", DELL_ATTRIBUTES, Some(ForcedChange::ByDellAttributes)) => {
                &call.body["Attributes"]["Users.2.Password"]
            }
            ("PATCH", ACCOUNT, _) if forced != Some(ForcedChange::ByDellAttributes) => {
                &call.body["Password"]
            }
            _ => &Value::Null,
        };
        if let Some(password) = password.as_str() {
            return Some(self.set_password(password));
        }
        let message = json!({"@Message.ExtendedInfo": [{
            "MessageId": "Base.1.12.PasswordChangeRequired", "MessageArgs": [ACCOUNT],
            "Message": "The password provided for this account must be changed before access is granted.",
        }]});
        Some(match forced? {
            ForcedChange::AsMessage => SimulatedBmcReply::new(403, message),
            ForcedChange::AsError => SimulatedBmcReply::new(403, json!({"error": message})),
            // dell/iDRAC-Redfish-Scripting, issue 346, which does not give the status.
            ForcedChange::ByDellAttributes => SimulatedBmcReply::error(401, "IDRAC.2.9.SWC1908"),
        })
    }

    fn set_password(&mut self, password: &str) -> SimulatedBmcReply {
        if !self.account.allows(password) {
            let message = format!(
                "The value {password} for the property Password is of a different format than it can accept."
            );
            return SimulatedBmcReply::explained(
                400,
                "Base.1.12.PropertyValueFormatError",
                &message,
            );
        }
        self.account.coming = Some((
            Instant::now() + self.account.change_takes,
            password.to_owned(),
        ));
        self.account.pass_time();
        self.done.push("Password".to_owned());
        SimulatedBmcReply::empty()
    }
}
