//! What of an object is secret, and what stands in its place where people read it.

use std::collections::BTreeMap;

pub use muster_agent_protocol::mask::HIDDEN;
use serde_json::Value;

use super::{Object, Param, Workflow};
use crate::MachineClaim;
use crate::records::Sealed;
use crate::values::Bmc;

/// The params that an object sets.
#[derive(Clone, Copy, Debug)]
pub struct Params<'a> {
    /// Values in plain text.
    pub plain: &'a BTreeMap<String, Value>,
    /// Encrypted values.
    pub sealed: &'a BTreeMap<String, Sealed>,
}

/// As [`Params`], to change them.
#[derive(Debug)]
pub struct ParamsMut<'a> {
    /// Values in plain text.
    pub plain: &'a mut BTreeMap<String, Value>,
    /// Encrypted values.
    pub sealed: &'a mut BTreeMap<String, Sealed>,
}

/// A field that is a secret. People write it in plain text, and the node encrypts it before it proposes the object.
#[derive(Debug)]
pub struct SecretField<'a> {
    /// Its name, as in `secret` or `bmc.password`. The encrypted value is stored in `NAME_sealed`.
    pub name: &'static str,
    /// The fields that say for whom the secret is. If one of them changes, the secret must be written again.
    pub belongs_to: &'static [&'static str],
    /// The value in plain text.
    pub plain: &'a mut Option<String>,
    /// The encrypted value.
    pub sealed: &'a mut Option<Sealed>,
}

impl<'a> SecretField<'a> {
    /// The name of its encrypted value in [`Object::sealed`]. No param has a space in its name, so the password of a
    /// BMC can never be decrypted as one.
    pub fn sealed_name(&self) -> String {
        self.name.replace('.', " ")
    }

    /// A machine with a driver has no password. One that is sent all the same stays hidden until it is refused.
    pub(super) fn of_bmc(bmc: &'a mut Bmc) -> Option<Self> {
        (bmc.driver.is_none() || bmc.password.is_some()).then_some(Self {
            name: "bmc.password",
            belongs_to: &["bmc.address", "bmc.certificate", "bmc.ssh"],
            plain: &mut bmc.password,
            sealed: &mut bmc.password_sealed,
        })
    }

    pub(super) fn sealed_in_bmc(bmc: Option<&Bmc>) -> Option<(&str, &Sealed)> {
        Some((Bmc::SEALED_NAME, bmc?.password_sealed.as_ref()?))
    }
}

impl Bmc {
    /// The name of its encrypted password in [`Object::sealed`].
    pub const SEALED_NAME: &str = "bmc password";
}

impl Object {
    /// The BMC of a machine, or of an expected one.
    pub fn bmc(&self) -> Option<&Bmc> {
        match self {
            Self::Machine(it) => it.bmc.as_deref(),
            Self::Expected(it) => it.bmc.as_deref(),
            _ => None,
        }
    }

    /// The params that it declares: itself, or those of content.
    pub fn declared_params_mut(&mut self) -> &mut [Param] {
        match self {
            Self::Param(param) => std::slice::from_mut(param),
            Self::Content(content) => &mut content.declares,
            _ => &mut [],
        }
    }

    /// Whether `other` is the same object, with some secrets encrypted by newer keys.
    pub fn is_but_resealed(&self, other: &Self) -> bool {
        let mut resealed = self.clone();
        let known = resealed.sealed_mut();
        let new: Vec<_> = other.sealed().collect();
        let may_have = other.params().is_some() || !new.is_empty();
        if !may_have || known.len() != new.len() {
            return false;
        }
        for ((name, old), (new_name, new)) in known.into_iter().zip(new) {
            if name != new_name || *old != *new && old.key >= new.key {
                return false;
            }
            old.clone_from(new);
        }
        resealed == *other
    }

    /// Whether it has no secret and needs none, although its kind can have one: a driver without a login, or a zone
    /// without `update_servers`.
    pub fn goes_without_secret(&self) -> bool {
        match self {
            Self::PowerDriver(driver) => {
                driver.user.is_none() && driver.secret.is_none() && driver.secret_sealed.is_none()
            }
            // `against` refuses a secret that such a zone has all the same.
            Self::Zone(zone) => zone.update_servers.is_empty(),
            _ => false,
        }
    }

    /// The plain user data in the default of a param and in the steps of a workflow, also inside content.
    pub fn user_data_outside_params(&mut self) -> Vec<&mut Value> {
        let (params, workflows): (&mut [Param], &mut [Workflow]) = match self {
            Self::Param(param) => (std::slice::from_mut(param), Default::default()),
            Self::Workflow(workflow) => (Default::default(), std::slice::from_mut(workflow)),
            Self::Content(content) => (
                content.declares.as_mut_slice(),
                content.workflows.as_mut_slice(),
            ),
            _ => return Vec::new(),
        };
        let declared = params
            .iter_mut()
            .filter(|param| param.name == MachineClaim::USER_DATA);
        let steps = workflows
            .iter_mut()
            .flat_map(|workflow| workflow.steps.iter_mut().chain(&mut workflow.always));
        declared
            .filter_map(|param| param.default.as_mut())
            .chain(steps.filter_map(|step| step.params.get_mut(MachineClaim::USER_DATA)))
            .collect()
    }

    /// The object as answers show it: without its secrets, and without user data that was stored in plain text.
    pub fn into_public(mut self, secure: impl Fn(&str) -> bool) -> Self {
        for value in self.user_data_outside_params() {
            *value = HIDDEN.into();
        }
        self.without_secrets(|name| name == MachineClaim::USER_DATA || secure(name))
    }

    /// The object as events and the journal keep it. [`HIDDEN`] stands for passwords, for what is encrypted, and for the
    /// values of params that are `secure`.
    pub fn without_secrets(mut self, secure: impl Fn(&str) -> bool) -> Self {
        // Asking to change the params would copy them.
        let has_secrets = self.params().is_some_and(|params| {
            !params.sealed.is_empty() || params.plain.keys().any(|name| secure(name))
        });
        if has_secrets && let Some(ParamsMut { plain, sealed }) = self.params_mut() {
            for (_, value) in plain.iter_mut().filter(|(name, _)| secure(name)) {
                *value = HIDDEN.into();
            }
            let sealed = std::mem::take(sealed)
                .into_keys()
                .filter(|name| super::bios_passwords::setting_of(name).is_none());
            plain.extend(sealed.map(|name| (name, HIDDEN.into())));
        }
        if let Some(SecretField { plain, sealed, .. }) = self.secret()
            && (sealed.take().is_some() || plain.is_some())
        {
            *plain = Some(HIDDEN.to_owned());
        }
        self.hide();
        self
    }
}
