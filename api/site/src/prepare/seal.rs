//! Encrypts ("seals") secrets before they are proposed. So the log, the rows, the history and backups never
//! contain them in plain text.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muster_input::secrets::names::is_password_setting;
use muster_input::{RestoredSecrets, check_new_secret};
use muster_raft::{Cluster, Keyring, Purpose};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{
    BIOS_PARAM, Bmc, HIDDEN, KeptPassword, MachineClaim, Object, ObjectKind, ParamsMut, Sealed,
    StoredRecord, Webhook, bios_passwords, is_bios_password,
};
use muster_storage::state::{Kept, Owner, value_in};
use muster_storage::{Command, State, command::PutMode};
use muster_types::{Code, Problem};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::user_data::{self, read_user_data};
use crate::cluster_error::OrProblem as _;

/// How many objects are encrypted when a param becomes secure. They are written together with it.
const HOLDERS_MAX: usize = 2000;

/// What to encrypt when some objects are written together.
pub struct Sealing {
    /// Params that are secrets.
    secure: BTreeSet<String>,
    /// The objects that have passwords in `bios-settings` to encrypt.
    with_bios_passwords: BTreeSet<(ObjectKind, String)>,
    /// The objects that have user data to encrypt.
    with_user_data: BTreeSet<(ObjectKind, String)>,
    /// Whether an object has a secret outside of params.
    has_secret_field: bool,
    /// The stored objects with whose secrets the new ones are compared. For the others every secret that is sent counts as a
    /// change, or the answer would tell whether a guess is right.
    known: BTreeMap<(ObjectKind, String), Arc<StoredRecord<Object>>>,
    /// Objects that have values of params that become secure.
    holders: Vec<Arc<StoredRecord<Object>>>,
    restored: RestoredSecrets,
}

/// Takes from the state what is needed to encrypt `objects`. Secrets are compared with the stored ones if the writer may
/// read these, or their object is in `compared`.
pub fn sealing(
    state: &State,
    objects: &[Object],
    permissions: &Permissions,
    restored: RestoredSecrets,
    compared: &BTreeSet<(ObjectKind, String)>,
) -> Result<Sealing, Problem> {
    let mut secure = BTreeSet::new();
    let mut holders: BTreeMap<(ObjectKind, String), Arc<StoredRecord<Object>>> = BTreeMap::new();
    for object in objects {
        let params = object.params().into_iter();
        let names = params.flat_map(|params| params.plain.keys());
        let known = names.filter(|name| state.is_secure(name));
        secure.extend(known.cloned());
    }
    for object in objects {
        let Object::Param(param) = object else {
            continue;
        };
        if !param.secure {
            // If it has encrypted values, the state refuses this when it applies the write.
            secure.remove(&param.name);
            continue;
        }
        secure.insert(param.name.clone());
        if state.is_secure(&param.name) {
            continue;
        }
        let plain = state
            .holders(&param.name)
            .filter(|record| matches!(value_in(&record.object, &param.name), Some(Kept::Plain(_))));
        for record in plain.take(HOLDERS_MAX + 1) {
            let key = (record.object.kind(), record.object.key());
            holders.insert(key, Arc::clone(record));
        }
        if holders.len() > HOLDERS_MAX {
            return Err(Problem::invalid(
                "secure",
                format!(
                    "param `{}` has more than {HOLDERS_MAX} values, too many to encrypt in one write; create \
                     a new secure param, and set its values in profiles",
                    param.name
                ),
            ));
        }
    }
    let known = objects.iter().filter_map(|object| {
        let key = (object.kind(), object.key());
        let record = state.object(key.0, &key.1)?;
        let may_compare =
            compared.contains(&key) || reads_secrets(permissions, state, &record.object);
        may_compare.then(|| (key, Arc::clone(record)))
    });
    Ok(Sealing {
        known: known.collect(),
        with_bios_passwords: objects
            .iter()
            .filter(|object| gets_bios_passwords(state, object))
            .map(|object| (object.kind(), object.key()))
            .collect(),
        with_user_data: objects
            .iter()
            .filter(|object| user_data::is_given(state, object))
            .map(|object| (object.kind(), object.key()))
            .collect(),
        has_secret_field: objects
            .iter()
            .any(|it| it.bmc().is_some() || muster_input::secret_field(it.kind()).is_some()),
        secure,
        holders: holders.into_values().collect(),
        restored,
    })
}

fn reads_secrets(permissions: &Permissions, state: &State, stored: &Object) -> bool {
    permissions.may(Verb::Secrets, &AccessTarget::object(state, stored))
}

/// Those of these encrypted objects that replace a secret, perhaps with the same value, which the writer may not read.
pub fn with_uncompared_secrets(
    permissions: &Permissions,
    state: &State,
    objects: &[Object],
) -> BTreeSet<(ObjectKind, String)> {
    let uncompared = objects.iter().filter_map(|object| {
        let key = (object.kind(), object.key());
        let stored = &state.object(key.0, &key.1)?.object;
        let mut secrets = object.sealed();
        let replaces =
            secrets.any(|(name, new)| sealed_in(stored, name).is_some_and(|old| old != new));
        (replaces && !reads_secrets(permissions, state, stored)).then_some(key)
    });
    uncompared.collect()
}

impl Sealing {
    /// Whether the keyring is needed.
    pub fn is_needed(&self) -> bool {
        self.has_secret_field
            || !self.with_bios_passwords.is_empty()
            || !self.with_user_data.is_empty()
            || !self.secure.is_empty()
    }

    /// Encrypts the secrets of `objects`, and returns what must be written before them.
    pub fn seal(self, keyring: &Keyring, objects: &mut [Object]) -> Result<Vec<Command>, Problem> {
        for object in objects {
            let key = (object.kind(), object.key());
            let known = self.known.get(&key);
            let known = known.map(|record| &record.object);
            seal_object(&self.secure, keyring, object, known, self.restored)?;
            if self.with_bios_passwords.contains(&key) {
                seal_bios_passwords(keyring, object, known, self.restored)?;
            }
            if self.with_user_data.contains(&key) {
                seal_object(&only_user_data(), keyring, object, known, self.restored)?;
            }
        }
        let mut before = Vec::with_capacity(2 * self.holders.len());
        for record in self.holders {
            let mut object = record.object.clone();
            let known = Some(&record.object);
            seal_object(
                &self.secure,
                keyring,
                &mut object,
                known,
                RestoredSecrets::Nothing,
            )?;
            before.push(Command::Expect {
                kind: object.kind(),
                key: object.key(),
                revision: record.revision,
            });
            let mode = PutMode::Replace;
            before.push(Command::Put { object, mode });
        }
        // All conditions come first, so that none fails because of our own writes.
        before.sort_by_key(|command| !matches!(command, Command::Expect { .. }));
        Ok(before)
    }
}

/// Encrypts the param `user-data` of an object, although no declaration makes it secure. `known` is the stored object.
pub fn seal_user_data(
    keyring: &Keyring,
    object: &mut Object,
    known: Option<&Object>,
) -> Result<(), Problem> {
    seal_object(
        &only_user_data(),
        keyring,
        object,
        known,
        RestoredSecrets::Nothing,
    )
}

fn only_user_data() -> BTreeSet<String> {
    BTreeSet::from([MachineClaim::USER_DATA.to_owned()])
}

fn seal_object(
    secure: &BTreeSet<String>,
    keyring: &Keyring,
    object: &mut Object,
    known: Option<&Object>,
    restored: RestoredSecrets,
) -> Result<(), Problem> {
    if secure.contains(BIOS_PARAM) {
        open_bios_passwords(keyring, object)?;
    }
    let (kind, key) = (object.kind(), object.key());
    let owner = Owner { kind, key: &key };
    let seal = |name: &str, field: &str, value: &Value| {
        seal_field(keyring, owner, (name, field), value, known, restored)
    };
    // The rules see only the encrypted password.
    if let Some(wrong) = object
        .bmc()
        .filter(|it| it.password.is_some())
        .and_then(|it| it.against().into_iter().next())
    {
        return Err(wrong.into());
    }
    if let Some(secret) = object.secret()
        && let Some(value) = secret.plain.take()
    {
        *secret.sealed = Some(seal(&secret.sealed_name(), secret.name, &value.into())?);
    }
    if let Object::Webhook(webhook) = object {
        for (header, value) in std::mem::take(&mut webhook.headers) {
            let name = Webhook::sealed_name(&header);
            let sealed = seal(&name, &format!("headers.{header}"), &value.into())?;
            webhook.headers_sealed.insert(name, sealed);
        }
    }
    if let Object::Param(param) = object {
        if param.secure
            && let Some(value) = param.default.take()
        {
            param.default_sealed = Some(seal(&param.name, "default", &value)?);
        }
        return Ok(());
    }
    // Asking to change the params would copy them.
    let has_secure = object
        .params()
        .is_some_and(|params| secure.iter().any(|name| params.plain.contains_key(name)));
    let Some(ParamsMut { plain, sealed }) = has_secure.then(|| object.params_mut()).flatten()
    else {
        return Ok(());
    };
    for name in secure {
        if let Some(value) = plain.remove(name) {
            let field = format!("params.{name}");
            sealed.insert(name.clone(), seal(name, &field, &value)?);
        }
    }
    Ok(())
}

/// Encrypts one secret of an object. It is stored under `name`, and people write it in `field`.
fn seal_field(
    keyring: &Keyring,
    owner: Owner<'_>,
    (name, field): (&str, &str),
    value: &Value,
    known: Option<&Object>,
    restored: RestoredSecrets,
) -> Result<Sealed, Problem> {
    let place = owner.place(name);
    let sealed = known.and_then(|known| sealed_in(known, name));
    if let Some(same) = unchanged(keyring, &place, value, sealed) {
        return Ok(same);
    }
    // A stored value must not be lost, or stay in plain text, because of what it contains.
    let is_stored = known.and_then(|known| value_in(known, name)) == Some(Kept::Plain(value));
    if is_stored || restored.has(field) {
        return seal_secret(keyring, &place, value);
    }
    let sealed = match name {
        MachineClaim::USER_DATA => {
            let is_same = |text: &Value| unchanged(keyring, &place, text, sealed).is_some();
            read_user_data(field, value, is_same)
                .and_then(|data| seal_value(keyring, &place, field, &data.text.into(), sealed))
        }
        _ => seal_value(keyring, &place, field, value, sealed),
    };
    sealed.map_err(|problem| problem.inside(&owner.to_string()))
}

/// Settings that are stored in plain text stay as they are until they change. Otherwise a write of another field
/// would need the permission for them, and an unchanged file would not apply to a locked machine.
fn gets_bios_passwords(state: &State, object: &Object) -> bool {
    let stored = || {
        value_in(
            &state.object(object.kind(), &object.key())?.object,
            BIOS_PARAM,
        )
    };
    object
        .params()
        .is_some_and(|params| !plain_bios_passwords(params.plain).is_empty())
        && value_in(object, BIOS_PARAM) != stored()
}

/// The settings of `bios-settings` that have a password in plain text.
fn plain_bios_passwords(params: &BTreeMap<String, Value>) -> Vec<(String, Value)> {
    let settings = params
        .get(BIOS_PARAM)
        .and_then(Value::as_object)
        .into_iter()
        .flatten();
    settings
        // `bios apply` refuses these names. It must never send the placeholder for another one.
        .filter(|(setting, value)| {
            is_bios_password(setting) && *value != HIDDEN && is_password_setting(setting, value)
        })
        .map(|(setting, value)| (setting.clone(), value.clone()))
        .collect()
}

fn seal_bios_passwords(
    keyring: &Keyring,
    object: &mut Object,
    known: Option<&Object>,
    restored: RestoredSecrets,
) -> Result<(), Problem> {
    let (kind, key) = (object.kind(), object.key());
    let (owner, field) = (Owner { kind, key: &key }, format!("params.{BIOS_PARAM}"));
    let Some(ParamsMut { plain, sealed }) = object.params_mut() else {
        return Ok(());
    };
    for (setting, password) in plain_bios_passwords(plain) {
        let name = bios_passwords::sealed_name(&setting);
        let secret = seal_field(keyring, owner, (&name, &field), &password, known, restored)?;
        sealed.insert(name, secret);
        bios_passwords::insert(plain.get_mut(BIOS_PARAM), &setting, HIDDEN.into());
    }
    Ok(())
}

/// Puts the passwords back into `bios-settings`, before the param is encrypted as a whole.
fn open_bios_passwords(keyring: &Keyring, object: &mut Object) -> Result<(), Problem> {
    let stored = object.clone();
    let Some(ParamsMut { plain, sealed }) = object.params_mut() else {
        return Ok(());
    };
    for (name, _) in stored.sealed() {
        if let Some(setting) = bios_passwords::setting_of(name) {
            bios_passwords::insert(
                plain.get_mut(BIOS_PARAM),
                setting,
                open_with(keyring, &stored, name)?,
            );
            sealed.remove(name);
        }
    }
    Ok(())
}

/// Encrypts a password that Muster has generated for the BMC of a machine.
pub fn seal_bmc_password(
    cluster: &Cluster,
    machine: &str,
    bmc: Bmc,
    password: &str,
) -> Result<KeptPassword, Problem> {
    let owner = Owner {
        kind: ObjectKind::Machine,
        key: machine,
    };
    let (keyring, place) = (
        cluster.keyring().or_problem()?,
        owner.place(Bmc::SEALED_NAME),
    );
    let sealed = seal_value(&keyring, &place, "bmc.password", &password.into(), None)?;
    Ok(KeptPassword {
        machine: machine.to_owned(),
        bmc: Bmc {
            password_sealed: Some(sealed),
            ..bmc
        },
        is_generated: true,
        has_worked: false,
        since: cluster.now(),
        number: 0,
    })
}

/// Encrypts a kept BMC password again, with the newest key.
pub fn reseal_bmc_password(keyring: &Keyring, kept: &mut KeptPassword) -> Result<(), Problem> {
    let mut owner = kept.owner();
    reseal(keyring, &mut owner)?;
    kept.bmc.password_sealed = owner.bmc().and_then(|bmc| bmc.password_sealed.clone());
    Ok(())
}

/// Encrypts the secrets of an object again, with the newest key.
pub fn reseal(keyring: &Keyring, object: &mut Object) -> Result<(), Problem> {
    let (kind, key) = (object.kind(), object.key());
    let owner = Owner { kind, key: &key };
    for (name, sealed) in object.sealed_mut() {
        *sealed = resealed(keyring, sealed, &owner.place(&name))?;
    }
    Ok(())
}

/// The secrets of an object, encrypted for another key of it. A secret opens only at the place that it was sealed for.
pub fn sealed_for_key(
    keyring: &Keyring,
    object: &Object,
    key: &str,
) -> Result<BTreeMap<String, Sealed>, Problem> {
    let kind = object.kind();
    let old = Owner {
        kind,
        key: &object.key(),
    };
    let new = Owner { kind, key };
    let mut moved = BTreeMap::new();
    for (name, sealed) in object.sealed() {
        let secret = keyring
            .open_sealed(Purpose::Params, sealed, &old.place(name))
            .or_problem()?;
        let sealed = keyring
            .seal(Purpose::Params, &secret, &new.place(name))
            .or_problem()?;
        moved.insert(name.to_owned(), sealed);
    }
    Ok(moved)
}

/// One secret, encrypted again with the newest key.
pub fn resealed(keyring: &Keyring, sealed: &Sealed, place: &str) -> Result<Sealed, Problem> {
    let secret = keyring
        .open_sealed(Purpose::Params, sealed, place)
        .or_problem()?;
    keyring.seal(Purpose::Params, &secret, place).or_problem()
}

/// Decrypts the secret of a webhook, the private key of a certificate, or the password of a BMC.
pub fn open_secret(cluster: &Cluster, object: &Object) -> Result<String, Problem> {
    let name = muster_input::secret_field(object.kind()).unwrap_or(Bmc::SEALED_NAME);
    open_value(cluster, object, name)
}

/// Decrypts the headers of a webhook, and returns their names and values.
pub fn open_headers(
    cluster: &Cluster,
    webhook: &Webhook,
) -> Result<Vec<(String, String)>, Problem> {
    let object = Object::Webhook(webhook.clone());
    let mut headers = Vec::new();
    for (name, _) in webhook.sealed_headers() {
        let value = open_value(cluster, &object, &Webhook::sealed_name(name))?;
        headers.push((name.to_owned(), value));
    }
    Ok(headers)
}

/// Decrypts the secret with this name.
pub fn open_value<T: DeserializeOwned>(
    cluster: &Cluster,
    object: &Object,
    name: &str,
) -> Result<T, Problem> {
    open_with(&cluster.keyring().or_problem()?, object, name)
}

fn open_with<T: DeserializeOwned>(
    keyring: &Keyring,
    object: &Object,
    name: &str,
) -> Result<T, Problem> {
    let (kind, key) = (object.kind(), object.key());
    let unreadable = || {
        Problem::new(
            Code::Conflict,
            format!("{kind} `{key}` has no secret that can be read; write it again"),
        )
    };
    let sealed = sealed_in(object, name).ok_or_else(unreadable)?;
    let place = Owner { kind, key: &key }.place(name);
    let text = keyring
        .open_sealed(Purpose::Params, sealed, &place)
        .or_problem()?;
    serde_json::from_slice(&text).map_err(|_| unreadable())
}

fn sealed_in<'a>(object: &'a Object, param: &str) -> Option<&'a Sealed> {
    let mut sealed = object.sealed();
    sealed.find_map(|(name, sealed)| (name == param).then_some(sealed))
}

fn seal_value(
    keyring: &Keyring,
    place: &str,
    field: &str,
    value: &Value,
    known: Option<&Sealed>,
) -> Result<Sealed, Problem> {
    if let Some(sealed) = unchanged(keyring, place, value, known) {
        return Ok(sealed);
    }
    check_new_secret(field, value)?;
    seal_secret(keyring, place, value)
}

/// The stored form of a value that is written again. With it, the write is not a change.
fn unchanged(
    keyring: &Keyring,
    place: &str,
    value: &Value,
    known: Option<&Sealed>,
) -> Option<Sealed> {
    let sealed = known?;
    let text = keyring.open_sealed(Purpose::Params, sealed, place).ok()?;
    let opened: Value = serde_json::from_slice(&text).ok()?;
    (opened == *value).then(|| sealed.clone())
}

/// Encrypts a secret, so that it opens only at `place`.
pub fn seal_secret(keyring: &Keyring, place: &str, value: &Value) -> Result<Sealed, Problem> {
    let text = value.to_string();
    keyring
        .seal(Purpose::Params, text.as_bytes(), place)
        .or_problem()
}
