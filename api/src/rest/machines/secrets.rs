//! Shows the secrets of a machine or of a profile. Each read is in the audit record before it is answered.

use axum::extract::State;
use axum::http::header;
use muster_raft::{Keyring, Purpose};
use muster_render::template::{may_open, readable_params};
use muster_site::cluster_error::OrProblem as _;
use muster_site::visible::OF_PROFILE;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::journal::Act;
use muster_storage::model::{HIDDEN, Machine, ObjectKind};
use muster_storage::state::{Kept, Owner, ParamValue};
use muster_types::machines::{self as api, Secret, SecretQuery};
use muster_types::values::Page;
use muster_types::{Code, Problem};
use serde_json::Value;

use crate::access::{Access, Sender};
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{SharedApp, audit, auth};

/// Keeps an answer with secrets out of caches.
pub const NO_STORE: [(header::HeaderName, &str); 1] = [(header::CACHE_CONTROL, "no-store")];

/// The items of an answer, and the act of reading them, if any has its value.
type Read = (Vec<Secret>, Option<Act>);

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_SECRETS, of_machine);
    handlers.on(&api::GET_PROFILE_SECRETS, of_profile);
}

async fn of_machine(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(SecretQuery { param }): Params<SecretQuery>,
) -> Result<Encoded<Page<Secret>>, Problem> {
    let permissions = &access.permissions;
    recorded(&app, &access, |state, keyring| {
        let machine = lookup::machine(permissions, state, &key)?;
        let wanted = wanted(permissions, state, machine, param.as_deref())?;
        let (items, names) = opened(keyring, &wanted, |from| {
            may_open(permissions, machine, from)
        })?;
        Ok((items, reading(&access, machine, "params", &names)))
    })
    .await
}

async fn of_profile(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(SecretQuery { param }): Params<SecretQuery>,
) -> Result<Encoded<Page<Secret>>, Problem> {
    recorded(&app, &access, |state, keyring| {
        let wanted = wanted_of_profile(&access.permissions, state, &key, param.as_deref())?;
        let (items, names) = opened(keyring, &wanted, |_| true)?;
        let act = act_of(&access, &format!("{OF_PROFILE}{key}"), "params", &names);
        Ok((items, act))
    })
    .await
}

/// Answers with what `read` finds, once its act is in the record.
async fn recorded(
    app: &SharedApp,
    access: &Access,
    read: impl FnOnce(&muster_storage::State, &Keyring) -> Result<Read, Problem>,
) -> Result<Encoded<Page<Secret>>, Problem> {
    auth::informed_for(app, access).await?;
    let keyring = app.cluster.keyring().or_problem()?;
    let (page, act) = app.cluster.read(|state| {
        let (items, act) = read(state, &keyring)?;
        Ok::<_, Problem>((Page::whole(items, state.revision()), act))
    })?;
    if let Some(act) = act {
        audit::record(app, act).await?;
    }
    Ok(Encoded::with(NO_STORE, page))
}

/// The secret params that were asked for.
fn wanted<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
    machine: &'a Machine,
    param: Option<&str>,
) -> Result<Vec<(&'a str, ParamValue<'a>)>, Problem> {
    permissions.require(Verb::Secrets, &AccessTarget::machine(machine))?;
    let mut all = readable_params(permissions, state, machine);
    all.retain(|name, found| found.value.plain().is_none() || state.is_secret(name));
    let Some(param) = param else {
        return Ok(all.into_iter().collect());
    };
    let Some((name, found)) = all.remove_entry(param) else {
        let machine = &machine.name;
        let detail = format!(
            "machine `{machine}` has no secret `{param}`; see `muster machines params {machine}`"
        );
        return Err(Problem::new(Code::NotFound, detail));
    };
    if !may_open(permissions, machine, found.from) {
        permissions.require(
            Verb::Secrets,
            &AccessTarget::named(found.from.kind, found.from.key),
        )?;
    }
    Ok(vec![(name, found)])
}

/// The same for a profile.
fn wanted_of_profile<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
    key: &'a str,
    param: Option<&str>,
) -> Result<Vec<(&'a str, ParamValue<'a>)>, Problem> {
    let kind = ObjectKind::Profile;
    lookup::there(permissions, state, kind, key)?;
    permissions.require(Verb::Secrets, &AccessTarget::named(kind, key))?;
    let from = Owner { kind, key };
    let mut wanted = Vec::new();
    if let Some(profile) = state.profile(key) {
        let sealed = profile.sealed.iter();
        let sealed = sealed.map(|(name, sealed)| (name, Kept::Sealed(sealed)));
        let plain = profile.params.iter();
        let plain = plain
            .filter(|(name, _)| state.is_secret(name))
            .map(|(name, value)| (name, Kept::Plain(value)));
        for (name, value) in sealed.chain(plain) {
            if param.is_none_or(|it| it == name.as_str()) {
                wanted.push((name.as_str(), ParamValue { value, from }));
            }
        }
    }
    match param {
        Some(param) if wanted.is_empty() => Err(Problem::new(
            Code::NotFound,
            format!("profile `{key}` has no secret `{param}`; see `muster profiles get {key}`"),
        )),
        _ => Ok(wanted),
    }
}

/// The items of the answer, and the names of those that have their value.
fn opened<'a>(
    keyring: &Keyring,
    wanted: &[(&str, ParamValue<'a>)],
    may_open: impl Fn(Owner<'a>) -> bool,
) -> Result<(Vec<Secret>, Vec<String>), Problem> {
    let (mut items, mut names) = (Vec::new(), Vec::new());
    for &(name, found) in wanted {
        let value = if may_open(found.from) {
            names.push(name.to_owned());
            let lost = || {
                Problem::new(
                    Code::Conflict,
                    format!("param `{name}` cannot be decrypted; write its value again"),
                )
            };
            value_of(keyring, name, found).ok_or_else(lost)?
        } else {
            HIDDEN.into()
        };
        items.push(Secret {
            name: name.to_owned(),
            value,
            from: source(found.from),
        });
    }
    Ok((items, names))
}

fn value_of(keyring: &Keyring, name: &str, found: ParamValue<'_>) -> Option<Value> {
    match found.value {
        Kept::Plain(value) => Some(value.clone()),
        Kept::Sealed(sealed) => {
            let text = keyring.open_sealed(Purpose::Params, sealed, &found.from.place(name));
            serde_json::from_slice(&text.ok()?).ok()
        }
    }
}

/// Where the value of a param is set, for people.
pub fn source(owner: Owner<'_>) -> String {
    match owner.kind {
        ObjectKind::Param => "default".to_owned(),
        _ => owner.to_string(),
    }
}

/// The act of reading these secrets of a machine. None if there are none.
pub fn reading(sender: &Sender, machine: &Machine, how: &str, names: &[String]) -> Option<Act> {
    Some(Act {
        labels: machine.labels.clone(),
        ..act_of(sender, &machine.name, how, names)?
    })
}

fn act_of(sender: &Sender, key: &str, how: &str, names: &[String]) -> Option<Act> {
    let detail = format!("{how} {}", audit::listed(names));
    (!names.is_empty()).then(|| Act {
        detail,
        ..sender.act("read", "secret", key)
    })
}
