//! Changes the password of the account with which Muster logs in (DSP0266, "Password change required handling").

use http::Method;
use muster_model::{BmcProblem, printable};
use serde_json::{Value, json};

use super::link::RedfishAnswer;
use super::messages::{has_id, messages_in};
use super::{ROOT, Redfish, linked, path_of, unsupported};
use crate::Password;
use crate::order::{Accounts, Fence, NotSet, Turns};

/// A resource that takes a new password.
pub struct PasswordPlace {
    path: String,
    /// The vendor's attribute for it. Without one, the resource is an account.
    attribute: Option<String>,
    /// The resource as it was read, for its ETag.
    read: Option<RedfishAnswer>,
}

/// The account that a demand for a new password names.
fn account_in(demand: &Value) -> Option<String> {
    let mut messages = messages_in(demand).iter().chain([demand]);
    let message = messages.find(|message| has_id(message, "PasswordChangeRequired"))?;
    path_of(message["MessageArgs"][0].as_str()?)
}

/// A BMC might cut a password that is too long, and then neither would work.
fn check_length(service: &Value) -> Result<(), BmcProblem> {
    let most = service["MaxPasswordLength"]
        .as_u64()
        .filter(|most| *most > 0);
    match most.filter(|most| *most < Password::LENGTH as u64) {
        Some(most) => Err(unsupported(format!(
            "the BMC takes passwords of at most {most} characters, and those of Muster have {}; raise its `MaxPasswordLength`",
            Password::LENGTH
        ))),
        None => Ok(()),
    }
}

/// A limit that the account service or its `Oem` part has set. Zero means none.
fn limit_in(service: &Value, names: &[&str]) -> Option<f64> {
    let of_vendors = service["Oem"]
        .as_object()
        .into_iter()
        .flat_map(|oem| oem.values());
    of_vendors
        .chain([service])
        .flat_map(|part| names.iter().filter_map(move |name| part[*name].as_f64()))
        .find(|limit| *limit > 0.0)
}

impl Redfish {
    /// When passwords expire and how often they may change, for people.
    pub(super) async fn password_policy(&mut self) -> Result<String, BmcProblem> {
        let root = self.root().await?;
        let service = self.client.content(linked(&root["AccountService"])).await?;
        if linked(&service["Accounts"]).is_none() {
            return Err(unsupported("the BMC lists no accounts"));
        }
        check_length(&service)?;
        let days = limit_in(
            &service,
            &["PasswordExpirationDays", "PasswordExpirationPeriodDays"],
        );
        let hours = limit_in(&service, &["MinimumPasswordChangeIntervalHours"]);
        let mut parts = vec!["by the account service".to_owned()];
        parts.extend(
            days.map(|days| format!("passwords expire after {days} days, so rotate them earlier")),
        );
        parts.extend(hours.map(|hours| format!("a second change within {hours} hours is refused")));
        Ok(parts.join("; "))
    }

    /// Nothing but the service root can be read before the change.
    async fn places_of_forced_change(
        &mut self,
        demand: &Value,
    ) -> Result<Vec<PasswordPlace>, BmcProblem> {
        if self.root.is_null() {
            let root = self.client.ask_anonymously(Method::GET, ROOT, None).await?;
            self.root = if root.status.is_success() {
                root.body
            } else {
                Value::Null
            };
        }
        let of_vendor = self.known_quirks().forced_password;
        let of_vendor = of_vendor.filter(|forced| forced.user == self.client.target.user);
        let of_vendor = of_vendor.map(|forced| (forced.path, Some(forced.attribute)));
        let named = account_in(demand).map(|path| (path, None));
        let places = Vec::from_iter(of_vendor.into_iter().chain(named).map(|(path, attribute)| {
            PasswordPlace {
                path,
                attribute,
                read: None,
            }
        }));
        match places.is_empty() {
            true => Err(unsupported(format!(
                "the BMC demands a new password, and does not say where; change it in the BMC, then run {}",
                crate::SET_COMMAND
            ))),
            false => Ok(places),
        }
    }

    async fn own_account(&mut self) -> Result<PasswordPlace, BmcProblem> {
        let root = self.root().await?;
        let service = self.client.content(linked(&root["AccountService"])).await?;
        check_length(&service)?;
        for path in self.client.members(linked(&service["Accounts"])).await? {
            let found = self.client.find(&path).await?;
            if let Some(found) =
                found.filter(|found| found.answer.body["UserName"] == self.client.target.user)
            {
                return Ok(PasswordPlace {
                    path: found.path,
                    attribute: None,
                    read: Some(found.answer),
                });
            }
        }
        Err(unsupported(format!(
            "the BMC lists no account `{}`; Muster changes only the passwords of local accounts",
            printable(&self.client.target.user)
        )))
    }
}

impl Accounts for Redfish {
    type Account = Vec<PasswordPlace>;

    fn demands_new_password(&self) -> bool {
        self.client.password_demand.is_some()
    }

    fn accepted_password(&self) -> Option<&Password> {
        self.client.target.logins.accepted()
    }

    fn has_found_other_password(&self) -> bool {
        self.client.target.logins.has_found_other()
    }

    async fn find_account(&mut self) -> Result<Self::Account, BmcProblem> {
        match self.client.password_demand.clone() {
            Some(demand) => self.places_of_forced_change(&demand).await,
            None => Ok(vec![self.own_account().await?]),
        }
    }

    async fn send_password(
        &mut self,
        account: &Self::Account,
        new: &Password,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let mut sent = Ok(());
        for PasswordPlace {
            path,
            attribute,
            read,
        } in account
        {
            let body = match attribute {
                Some(attribute) => json!({"Attributes": {attribute: new.text}}),
                None => json!({"Password": new.text}),
            };
            let answer = self.try_patch(path, read.as_ref(), &body, turns).await?;
            sent = self.judge(&answer);
            if !matches!(answer.status.as_u16(), 403..=405) {
                break;
            }
        }
        Ok(sent?)
    }

    async fn log_out(&mut self, tries_new_first: bool) {
        self.client.log_out().await;
        if tries_new_first {
            self.client.target.logins.swap();
        }
    }

    fn expect_password(&mut self, new: &Password) {
        self.client.target.logins.expect(new);
    }
}
