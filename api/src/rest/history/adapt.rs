//! Turns an earlier version of an object into what is written now. Secrets, installs, purposes and what jobs have
//! stored do not go back in time.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::{PASSWORD_HASH, keep_nothing};
use muster_storage::State;
use muster_storage::model::{
    BIOS_PARAM, Bmc, HIDDEN, LOCAL, Listed as _, Machine, Object, Param, Webhook, bios_passwords,
};
use muster_storage::state::take_over;
use muster_types::{Code, Problem};
use serde_json::{Value, json};

use super::versions::Version;

/// An object as a user would send it.
pub struct Adapted {
    pub document: Value,
    /// In what it differs from the earlier version.
    pub warnings: Vec<String>,
}

/// `secret` is the one that the request gave for a webhook or a certificate. `kept` has the secrets of a deleted
/// machine, and whether they replace those that it has now.
pub fn adapt(
    state: &State,
    earlier: &Version,
    present: Option<&Object>,
    stored_by_jobs: &BTreeSet<String>,
    secret: Option<&str>,
    kept: Option<(Machine, bool)>,
) -> Result<Adapted, Problem> {
    let mut object = state.version_without_secrets(earlier.object.clone(), earlier.revision);
    let present = present.map(|it| it.clone().without_secrets(|name| state.is_secret(name)));
    let present = present.as_ref();
    if let (Object::Machine(machine), Some((secrets, _))) = (&mut object, &kept) {
        // These are not gone, and are put in at the end.
        machine
            .params
            .retain(|name, _| !secrets.params.contains_key(name));
        machine.bmc.take_if(|_| secrets.bmc.is_some());
    }
    let lost = keep_bmc(&mut object, present);
    settle_secret(&mut object, present, secret)?;
    let mut warnings = keep_params(&mut object, present);
    warnings.extend(lost);
    if let Object::Webhook(webhook) = &mut object {
        warnings.extend(keep_headers(webhook, present.and_then(Webhook::of)));
    }
    if let (Object::Machine(machine), Some(Object::Machine(present))) = (&mut object, present) {
        warnings.extend(keep_name(machine, present));
        warnings.extend(state.keep_purposes(machine, present));
    }
    if let Some(present) = present {
        warnings.extend(keep_stored(&mut object, present, stored_by_jobs));
    }
    warnings.extend(adapt_kind(state, earlier, &mut object, present)?);
    if let (Object::Machine(machine), Some((secrets, replaces))) = (&mut object, kept) {
        warnings.extend(super::deleted_secrets::merge(machine, secrets, replaces));
    }
    let mut fields = object.fields();
    fields.remove(PASSWORD_HASH);
    if let Some(present) = present {
        keep_nothing(object.kind(), &present.fields(), &mut fields);
    }
    Ok(Adapted {
        document: fields.into(),
        warnings,
    })
}

/// What only one kind has. Returns a warning about it.
fn adapt_kind(
    state: &State,
    earlier: &Version,
    object: &mut Object,
    present: Option<&Object>,
) -> Result<Option<String>, Problem> {
    Ok(match object {
        Object::Machine(machine) => keep_boot(state, earlier, machine, present.and_then(Machine::of)),
        Object::Param(param) => keep_default(param, present.and_then(Param::of)),
        Object::Content(content) => {
            let declared = content.declares.iter_mut();
            declared.fold(None, |gone, it| keep_default(it, None).or(gone))
        }
        Object::User(user) if present.is_none() && user.identity.is_some() => {
            let why = format!(
                "user `{}` belongs to a provider, and comes back by logging in",
                user.name
            );
            return Err(Problem::new(Code::Conflict, why));
        }
        Object::User(user) if present.is_none() => Some(match user.has_password() {
            true => format!(
                "the password and the tokens are gone, and so are any webhooks of the user; run `muster users passwd {}`",
                user.name
            ),
            false => "the tokens are gone, and so are any webhooks of the user; run `muster tokens create`".to_owned(),
        }),
        _ => None,
    })
}

/// A rename has its own checks, so a revert does not undo it.
fn keep_name(machine: &mut Machine, present: &Machine) -> Option<String> {
    let name = &present.name;
    let earlier = std::mem::replace(&mut machine.name, name.clone());
    (earlier != *name).then(|| format!("the machine keeps its name; to undo its rename, run `muster machines rename {name} {earlier}`"))
}

/// A BMC cannot be without its password, so it stays as it is now. Returns a warning if it was another one.
fn keep_bmc(object: &mut Object, present: Option<&Object>) -> Option<String> {
    let now = present.and_then(Object::bmc).cloned().map(Box::new);
    let has_driver = |bmc: &Bmc| bmc.driver.is_some();
    if object.bmc().is_some_and(has_driver) && now.as_deref().is_none_or(has_driver) {
        return None;
    }
    let earlier = match object {
        Object::Machine(it) => std::mem::replace(&mut it.bmc, now.clone()),
        Object::Expected(it) => std::mem::replace(&mut it.bmc, now.clone()),
        _ => None,
    };
    let address = earlier.filter(|it| Some(it) != now.as_ref())?.address;
    Some(format!(
        "the BMC at {address} does not come back, because the history has no passwords; run `muster machines bmc set`"
    ))
}

/// A webhook or a certificate cannot be without its secret, and a stored one never goes to another URL.
fn settle_secret(
    object: &mut Object,
    present: Option<&Object>,
    given: Option<&str>,
) -> Result<(), Problem> {
    let kind = object.kind();
    if given.is_none() && object.goes_without_secret() {
        return Ok(());
    }
    let is_own = muster_input::secret_field(kind).is_some();
    let Some(secret) = object.secret().filter(|_| is_own) else {
        let unwanted = |_| {
            Err(Problem::invalid(
                "secret",
                "is only for objects that have a secret, such as webhooks; leave it out",
            ))
        };
        return given.map_or(Ok(()), unwanted);
    };
    *secret.plain = Some(given.unwrap_or(HIDDEN).to_owned());
    let (name, belongs_to) = (secret.name, secret.belongs_to);
    let changed = belongs_to.iter().copied().find(|field| {
        present.is_some_and(|present| present.fields().get(*field) != object.fields().get(*field))
    });
    let why = match (given, present, changed) {
        (None, None, _) => format!("the `{name}` of a deleted {kind} is not kept"),
        (None, Some(_), Some(field)) => {
            format!("the `{field}` would change, and the stored `{name}` is for the present one")
        }
        _ => return Ok(()),
    };
    Err(Problem::invalid("secret", why).advising("; give it again, for example with --secret-file"))
}

/// Keeps the present headers, unless the URL changes. Returns which are gone.
fn keep_headers(webhook: &mut Webhook, present: Option<&Webhook>) -> Vec<String> {
    let now = present.map(|present| present.headers.clone());
    let mut gone = std::mem::take(&mut webhook.headers);
    if present.is_some_and(|present| present.url == webhook.url) {
        webhook.headers = now.unwrap_or_default();
    } else {
        gone.extend(now.unwrap_or_default());
    }
    gone.retain(|name, _| !webhook.headers.contains_key(name));
    gone.keys()
        .map(|name| is_gone(&format!("headers.{name}")))
        .collect()
}

/// Keeps the present secure params, also those that the earlier version lacked. Returns which are gone.
fn keep_params(object: &mut Object, present: Option<&Object>) -> Vec<String> {
    let Some(params) = object.params_mut() else {
        return Vec::new();
    };
    let hidden = params.plain.iter().filter(|(_, value)| *value == HIDDEN);
    let mut gone = Vec::from_iter(hidden.map(|(name, _)| name.clone()));
    params.plain.retain(|_, value| *value != HIDDEN);
    for (name, value) in present
        .and_then(Object::params)
        .into_iter()
        .flat_map(|it| it.plain)
    {
        if value == HIDDEN || gone.binary_search(name).is_ok() {
            params.plain.insert(name.clone(), value.clone());
        }
    }
    gone.retain(|name| !params.plain.contains_key(name));
    gone.extend(keep_bios_passwords(params.plain, present));
    gone.iter()
        .map(|name| is_gone(&format!("params.{name}")))
        .collect()
}

/// The same for the passwords in `bios-settings`.
fn keep_bios_passwords(
    params: &mut BTreeMap<String, Value>,
    present: Option<&Object>,
) -> Vec<String> {
    let present = present.and_then(|present| present.params()?.plain.get(BIOS_PARAM));
    let is_gone = |setting: &&str| present.and_then(|settings| settings.get(setting)).is_none();
    let gone: Vec<String> = bios_passwords::hidden_in(params.get(BIOS_PARAM))
        .filter(is_gone)
        .map(str::to_owned)
        .collect();
    for setting in &gone {
        bios_passwords::remove(params.get_mut(BIOS_PARAM), setting);
    }
    for setting in bios_passwords::hidden_in(present) {
        let settings = params
            .entry(BIOS_PARAM.to_owned())
            .or_insert_with(|| json!({}));
        bios_passwords::insert(Some(settings), setting, HIDDEN.into());
    }
    gone.iter()
        .map(|setting| format!("{BIOS_PARAM}.{setting}"))
        .collect()
}

/// Keeps the present values of these params. They say what is true on machines, and may be their only copy.
fn keep_stored(object: &mut Object, present: &Object, names: &BTreeSet<String>) -> Option<String> {
    let (params, now) = object.params_mut().zip(present.params())?;
    let kept = Vec::from_iter(
        names
            .iter()
            .filter(|name| take_over(params.plain, now.plain, name))
            .cloned(),
    );
    (!kept.is_empty()).then(|| {
        format!(
            "these params stay as they are, because jobs have stored them since: {}; to change one, run `muster params set` or `unset`",
            kept.join(", ")
        )
    })
}

fn keep_default(param: &mut Param, present: Option<&Param>) -> Option<String> {
    let is_secret = |it: &Param| it.default.as_ref().is_some_and(|value| value == HIDDEN);
    if !is_secret(param) && !present.is_some_and(is_secret) {
        return None;
    }
    param.default = present.and_then(|it| it.default.clone());
    param.default.is_none().then(|| is_gone("default"))
}

fn is_gone(field: &str) -> String {
    format!("the secret `{field}` is gone, because the history has no secrets; set it again")
}

/// Only configuration goes back in time. The bootenv of an install or a job neither ends nor comes back.
fn keep_boot(
    state: &State,
    version: &Version,
    machine: &mut Machine,
    present: Option<&Machine>,
) -> Option<String> {
    // The earlier version may be of a deleted machine with the same name.
    machine.uuid = present.map_or(machine.uuid, |it| it.uuid);
    let bootenv = present.map_or(LOCAL, |it| state.bootenv_of(it));
    let why = if machine.bootenv == bootenv {
        return None;
    } else if present.is_some() && state.active_install(machine.uuid).is_some() {
        "the machine is being installed"
    } else if present.is_some_and(|present| state.has_bootenv_by_job(present)) {
        "a job has set it"
    } else if state
        .bootenv(&machine.bootenv)
        .is_some_and(|it| it.installs)
    {
        "only `muster machines install` starts an install"
    } else if version
        .act
        .as_ref()
        .is_some_and(|act| act.temporary_bootenv)
    {
        "only a job or a claim had set that one"
    } else {
        return None;
    };
    let earlier = std::mem::replace(&mut machine.bootenv, bootenv.to_owned());
    Some(format!(
        "the bootenv is `{bootenv}` and not `{earlier}`, because {why}"
    ))
}
