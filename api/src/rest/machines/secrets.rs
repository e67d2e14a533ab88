//! Shows the secrets of a machine. Each read is in the audit record before it is answered.

use axum::extract::State;
use axum::http::header;
use muster_raft::Keyring;
use muster_render::template::{self, may_open, readable_params};
use muster_storage::access::{Rights, Target, Verb};
use muster_storage::journal::Act;
use muster_storage::model::{HIDDEN, Machine, ObjectKind};
use muster_storage::state::{Owner, ParamValue};
use muster_types::Problem;
use muster_types::machines::{self as api, Secret, SecretQuery};
use muster_types::values::Page;

use crate::access::{Access, Sender};
use crate::cluster_error::OrProblem as _;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::{Key, Params};
use crate::{Shared, audit, auth};

/// Keeps an answer with secrets out of caches.
pub const NO_STORE: [(header::HeaderName, &str); 1] = [(header::CACHE_CONTROL, "no-store")];

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_SECRETS, secrets);
}

async fn secrets(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
    Params(SecretQuery { param }): Params<SecretQuery>,
) -> Result<Encoded<Page<Secret>>, Problem> {
    auth::informed_for(&app, &access).await?;
    let rights = &access.rights;
    let keyring = app.cluster.keyring().or_problem()?;
    let (page, act) = app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, &key)?;
        let wanted = wanted(rights, state, machine, param.as_deref())?;
        let (items, names) = opened(rights, state, machine, &keyring, &wanted)?;
        let page = Page::whole(items, state.revision());
        Ok::<_, Problem>((page, reading(&access, machine, "params", &names)))
    })?;
    if let Some(act) = act {
        audit::record(&app, act).await?;
    }
    Ok(Encoded::with(NO_STORE, page))
}

/// The secret params that were asked for.
fn wanted<'a>(
    rights: &Rights,
    state: &'a muster_storage::State,
    machine: &'a Machine,
    param: Option<&str>,
) -> Result<Vec<(&'a str, ParamValue<'a>)>, Problem> {
    rights.require(Verb::Secrets, &Target::machine(machine))?;
    let mut all = readable_params(rights, state, machine);
    all.retain(|_, found| found.value.plain().is_none());
    let Some(param) = param else {
        return Ok(all.into_iter().collect());
    };
    let Some((name, found)) = all.remove_entry(param) else {
        let machine = &machine.name;
        let detail = format!(
            "machine `{machine}` has no secret `{param}`; see `muster machines params {machine}`"
        );
        return Err(Problem::new("not_found", detail));
    };
    if !may_open(rights, machine, found.from) {
        rights.require(
            Verb::Secrets,
            &Target::named(found.from.kind, found.from.key),
        )?;
    }
    Ok(vec![(name, found)])
}

/// The items of the answer, and the names of those that have their value.
fn opened(
    rights: &Rights,
    state: &muster_storage::State,
    machine: &Machine,
    keyring: &Keyring,
    wanted: &[(&str, ParamValue<'_>)],
) -> Result<(Vec<Secret>, Vec<String>), Problem> {
    let mut values = template::params(state, machine, keyring);
    let (mut items, mut names) = (Vec::new(), Vec::new());
    for &(name, found) in wanted {
        let value = if may_open(rights, machine, found.from) {
            names.push(name.to_owned());
            let lost = || {
                Problem::new(
                    "conflict",
                    format!("param `{name}` cannot be decrypted; write its value again"),
                )
            };
            values.remove(name).ok_or_else(lost)?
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

/// Where the value of a param is set, for people.
pub fn source(owner: Owner<'_>) -> String {
    match owner.kind {
        ObjectKind::Param => "default".to_owned(),
        _ => owner.to_string(),
    }
}

/// The act of reading these secrets of a machine. None if there are none.
pub fn reading(sender: &Sender, machine: &Machine, how: &str, names: &[String]) -> Option<Act> {
    let detail = format!("{how} {}", audit::listed(names));
    (!names.is_empty()).then(|| Act {
        detail,
        labels: machine.labels.clone(),
        ..sender.act("read", "secret", &machine.name)
    })
}
