//! Claims machines. The state chooses them, so claims that come at the same time neither collide nor try again.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::State;
use muster_input::params::ssh_keys;
use muster_input::{missing_secret, no_value};
use muster_raft::Purpose;
use muster_site::cluster_error::OrProblem as _;
use muster_site::param_schemas::Declared;
use muster_site::prepare::{Digests, misspelt_params};
use muster_site::query::{Condition, Item, Order, Scan};
use muster_site::user_data::UserData;
use muster_site::{dhcp_notes, visible};
use muster_storage::access::{Rights, Scope};
use muster_storage::command::{ClaimCommand, ClaimOrder};
use muster_storage::model::{ClaimCreation, HIDDEN, MachineClaim, Object, ObjectKind};
use muster_storage::{Command, Feature};
use muster_types::claims::{self as api, Claim, ClaimsQuery, NewClaim};
use muster_types::fields::HARDWARE;
use muster_types::query::Force;
use muster_types::resource::Resource;
use muster_types::values::json_len;
use muster_types::{Code, Problem};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::write::{AuthenticatedCaller, Caller, permit, rejected, trial, write};
use crate::{App, Shared};

/// The most bytes in the params of a claim, with its keys and its user data. Clouds allow 16 to 256 KiB of user data.
const PARAMS_MAX: usize = 256 << 10;

/// For how many machines the install is tried first. Each trial renders all files of the bootenv.
const TRIED_MAX: usize = 20;

/// The fields by which everybody may choose, though they may not read free machines.
const OPEN_FIELDS: [&str; 5] = ["name", "uuid", "macs", "labels", HARDWARE];

type Values = BTreeMap<String, Value>;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::CLAIM_MACHINES, claim);
}

async fn claim(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    body: Document<NewClaim>,
) -> Result<Json<Claim>, Problem> {
    let new: NewClaim = body.read()?;
    let mut order = ClaimOrder {
        pool: new.pool.clone(),
        holder: new.holder.clone(),
        count: new.count.unwrap_or(1),
        spread: new.spread.clone(),
        limit: caller.rights().claim_limit(&new.pool),
        bootenv: new.bootenv.clone(),
        power: new.power,
        ttl_secs: new.ttl_secs,
        ..ClaimOrder::default()
    };
    permit::command(&app, caller.rights(), &command(&order))?;
    let mut values = given_values(&new)?;
    let mut warnings = unpack_user_data(&mut values)?;
    let values = typed_values(&app, values)?;
    add_values(&app, &mut order, &values)?;
    if let Some(condition) = &new.r#where {
        order.among = Some(matching(&app, caller.rights(), &new.pool, condition).await?);
    }
    order.creation = new.creation.map(|id| creation(&app, id, &new, &values));
    let misspelt = app
        .cluster
        .read(|state| misspelt_params(caller.rights(), state, values.keys()));
    warnings.extend(misspelt);
    if !caller.repeats(&app) {
        warnings.extend(try_out(&app, &caller, &order, &values, force).await?);
    }
    let order = app.cluster.read(|state| storable(state, order));
    let written = write(&app, caller.clone(), None, command(&order)).await;
    written.map_err(|problem| explained(&order, problem))?;
    let shown = held(&app, &caller, &order)?;
    warnings.extend(ignored_secrets(&app, &order, &values));
    warnings.extend(super::changes::expiry_warning(&new, &shown));
    Ok(Json(Claim { warnings, ..shown }))
}

/// Warns if a repeated claim brings other secrets. The state cannot compare them, because they are encrypted.
fn ignored_secrets(app: &App, order: &ClaimOrder, values: &Values) -> Option<String> {
    let holder = &order.holder;
    let stored = app.cluster.read(|state| {
        let claim = state.claim(holder, &order.pool);
        claim.map(|claim| claim.sealed.clone())
    })?;
    let keyring = app.cluster.keyring().ok()?;
    let names = Vec::from_iter(stored.iter().filter_map(|(name, sealed)| {
        let place = MachineClaim::place(holder, name);
        let json = keyring.open_sealed(Purpose::Params, sealed, &place).ok()?;
        let known: Value = serde_json::from_slice(&json).ok()?;
        (*values.get(name)? != known).then_some(name.as_str())
    }));
    (!names.is_empty()).then(|| {
        format!(
            "the claim exists already, and keeps its first `{}`; choose another holder, or run `muster machines release --holder {holder}` first",
            names.join("`, `")
        )
    })
}

fn command(order: &ClaimOrder) -> Command {
    ClaimCommand::Claim(order.clone()).into()
}

/// The digest is keyed, because the values may be secrets.
fn creation(app: &App, id: Uuid, new: &NewClaim, values: &Values) -> ClaimCreation {
    let digests = Digests::new(&app.cluster);
    let asked = json!([
        new.count.unwrap_or(1),
        new.r#where,
        new.spread,
        new.bootenv,
        values
    ]);
    let digest = digests.of(ObjectKind::MachinePool, &new.pool, digests.newest());
    ClaimCreation {
        id,
        inputs: digest.map_or(0, |digest| digest(&new.holder, &asked)),
    }
}

/// Older schemas have no room for a creation. It is checked before the write, and its claim counts as finished.
fn storable(state: &muster_storage::State, order: ClaimOrder) -> ClaimOrder {
    ClaimOrder {
        creation: order
            .creation
            .filter(|_| state.supports(Feature::MachineUses)),
        ..order
    }
}

/// The usual advice for something that exists is about objects.
fn explained(order: &ClaimOrder, mut problem: Problem) -> Problem {
    if problem.code == Code::Exists {
        problem.detail = format!(
            "holder `{}` already has a claim on pool `{}`, which another program or person may use; choose another holder",
            order.holder, order.pool
        );
    }
    problem
}

/// The params, the keys and the user data as params.
fn given_values(new: &NewClaim) -> Result<Values, Problem> {
    let mut values = new.params.clone();
    let keys = (!new.ssh_keys.is_empty()).then(|| Value::from(new.ssh_keys.clone()));
    let user_data = new.user_data.clone().map(Value::from);
    for (field, name, value) in [
        ("ssh_keys", MachineClaim::SSH_KEYS, keys),
        ("user_data", MachineClaim::USER_DATA, user_data),
    ] {
        if let Some(value) = value
            && values.insert(name.to_owned(), value).is_some()
        {
            return Err(Problem::invalid(
                field,
                format!("is also given as the param `{name}`; give it only once"),
            ));
        }
    }
    check_size(&values)?;
    if let Some(keys) = values.get_mut(MachineClaim::SSH_KEYS) {
        let cleaned = ssh_keys::of_value(keys)
            .map_err(|wrong| Problem::invalid("ssh_keys", wrong.to_string()))?;
        match keys {
            Value::String(text) => *text = cleaned.join("\n"),
            Value::Array(_) => *keys = cleaned.into(),
            _ => {}
        }
    }
    Ok(values)
}

fn check_size(values: &Values) -> Result<(), Problem> {
    if json_len(values) > PARAMS_MAX {
        let why = format!(
            "can have at most {PARAMS_MAX} bytes with the keys and the user data; upload large files as artifacts"
        );
        return Err(Problem::invalid("params", why));
    }
    Ok(())
}

/// Replaces the user data with what the machine will get, and returns the warnings about it.
fn unpack_user_data(values: &mut Values) -> Result<Vec<String>, Problem> {
    let text = match values.get_mut(MachineClaim::USER_DATA) {
        Some(Value::String(text)) => text,
        Some(_) => return Err(Problem::invalid("user_data", "must be a text")),
        None => return Ok(Vec::new()),
    };
    let data = UserData::read(text, PARAMS_MAX)
        .map_err(|error| Problem::invalid("user_data", error.to_string()))?;
    *text = data.text;
    check_size(values)?;
    let warnings = data.warnings.iter();
    Ok(warnings
        .map(|warning| format!("user data: {warning}"))
        .collect())
}

/// The params, with values that fit their schemas.
fn typed_values(app: &App, values: Values) -> Result<Values, Problem> {
    let schemas = app.cluster.read(Declared::of).schemas();
    let typed = values.into_iter().map(|(name, value)| {
        if value == HIDDEN {
            return Err(missing_secret(&format!("params.{name}"), no_value()));
        }
        match schemas.typed(&name, value) {
            Ok(value) => Ok((name, value)),
            Err((field, why)) => Err(Problem::invalid(&field, why)),
        }
    });
    typed.collect()
}

/// Gives the order its params. The secure ones and the user data are encrypted.
fn add_values(app: &App, order: &mut ClaimOrder, values: &Values) -> Result<(), Problem> {
    let secrets: BTreeSet<&String> = app.cluster.read(|state| {
        let is_secret = |name: &&String| *name == MachineClaim::USER_DATA || state.is_secure(name);
        values.keys().filter(is_secret).collect()
    });
    for (name, value) in values {
        if secrets.contains(&name) {
            let keyring = app.cluster.keyring().or_problem()?;
            let place = MachineClaim::place(&order.holder, name);
            let sealed = keyring.seal(Purpose::Params, value.to_string().as_bytes(), &place);
            order.sealed.insert(name.clone(), sealed.or_problem()?);
        } else {
            order.params.insert(name.clone(), value.clone());
        }
    }
    Ok(())
}

/// The machines of a pool that meet a condition, whether they are free or not.
async fn matching(
    app: &App,
    rights: &Rights,
    pool: &str,
    text: &str,
) -> Result<Vec<Uuid>, Problem> {
    let condition = Condition::selector(Resource::MACHINES, Some(text), None)?;
    let closed = condition
        .fields()
        .into_iter()
        .find(|it| !OPEN_FIELDS.contains(&it.split().0));
    if let Some(field) = closed.filter(|_| !visible::all(rights, Scope::MACHINES)) {
        let why = format!(
            "you may not choose by `{}`; use {}",
            field.path,
            OPEN_FIELDS.join(", ")
        );
        return Err(Problem::invalid("where", why));
    }
    let reader = match closed {
        Some(_) => rights.clone(),
        None => Rights::of_root(),
    };
    let mut scan = Scan::new(
        &reader,
        &app.cluster,
        Resource::MACHINES,
        condition,
        Order::default(),
        None,
    );
    let mut found = Vec::new();
    while let Some(matches) = scan.next().await? {
        for (_, item) in matches {
            if let Item::Object(record) = item
                && let Object::Machine(machine) = &record.object
            {
                found.push(machine.uuid);
            }
        }
    }
    app.cluster
        .read(|state| found.retain(|uuid| state.pooled(*uuid).is_some_and(|it| it.pool == pool)));
    Ok(found)
}

/// Refuses what the state would refuse, so that a client that waits writes nothing. Then tries the install of the
/// machines that would be chosen now, and returns its warnings.
async fn try_out(
    app: &App,
    caller: &Caller,
    order: &ClaimOrder,
    values: &Values,
    force: Force,
) -> Result<Vec<String>, Problem> {
    let rights = caller.rights();
    let chosen = app.cluster.read(|state| {
        let needs = state.check_needs(&command(&storable(state, order.clone())));
        needs.map_err(|it| Problem::new(Code::Conflict, it.to_string()))?;
        let chosen = state.choose(order, &caller.access.actor);
        chosen.map_err(
            |rejection| match rejected::problem(rights, state, rejection) {
                problem if problem.code == Code::NoMachines => {
                    problem.with("matching", count_matching(state, order))
                }
                problem => explained(order, problem),
            },
        )
    })?;
    let mut warnings = Vec::new();
    let Some(bootenv) = &order.bootenv else {
        return Ok(warnings);
    };
    for machine in chosen.into_iter().take(TRIED_MAX) {
        let report =
            trial::before_install_with(app, rights, machine, bootenv, values, force).await?;
        warnings.extend(report.iter().flat_map(trial::Report::warnings));
        let of_dhcp = dhcp_notes::before_install(&app.cluster, rights, machine, bootenv);
        warnings.extend(of_dhcp.iter().map(ToString::to_string));
    }
    Ok(warnings)
}

/// How many machines of the pool meet the conditions of an order, whether they are free or not.
fn count_matching(state: &muster_storage::State, order: &ClaimOrder) -> usize {
    match &order.among {
        Some(among) => among
            .iter()
            .filter(|uuid| state.is_offered_in(&order.pool, **uuid))
            .count(),
        None => state.pooled_in(&order.pool).count(),
    }
}

/// The claim as it is after the write, which has given the caller rights on its machines.
fn held(app: &App, caller: &Caller, order: &ClaimOrder) -> Result<Claim, Problem> {
    let query = ClaimsQuery {
        holder: Some(order.holder.clone()),
        pool: Some(order.pool.clone()),
    };
    let now = app.cluster.now();
    caller.read_written(app, |state| {
        let rights = caller.access.rights_now(state, now)?;
        let claim = super::claims(&rights, state, &query).pop();
        claim.ok_or_else(|| {
            Problem::new(
                Code::Conflict,
                "the machines were claimed, and have been released since",
            )
        })
    })
}
