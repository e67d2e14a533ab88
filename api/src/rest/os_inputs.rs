//! The keys, the user data and the params of a claim: their checks, their encryption, and the trial of their install.

use std::collections::BTreeMap;

use muster_input::check_new_secret;
use muster_input::params::ssh_keys;
use muster_input::user_data::SIZE_MAX as PARAMS_MAX;
use muster_raft::Purpose;
use muster_render::param_schemas::Declared;
use muster_site::cluster_error::OrProblem as _;
use muster_site::dhcp_notes;
use muster_site::prepare::{check_bios_passwords, misspelt_params, read_user_data, seal_secret};
use muster_storage::access::Permissions;
use muster_storage::model::{HIDDEN, MachineClaim, Sealed};
use muster_storage::state::INSTALL_MEDIUM;
use muster_types::query::Force;
use muster_types::values::json_len;
use muster_types::{Code, Problem};
use serde_json::Value;
use uuid::Uuid;

use crate::App;
use crate::rest::write::trial::{self, ClaimParams};

/// For how many machines the install is tried first. Each trial renders all files of the bootenv.
const TRIED_MAX: usize = 20;

pub type Values = BTreeMap<String, Value>;

/// The inputs of a request as params that fit their schemas, and the warnings about them. `stored` has the secrets
/// of the claim that the request repeats or rebuilds.
pub fn read(
    app: &App,
    permissions: &Permissions,
    params: &Values,
    ssh_keys: &[String],
    user_data: Option<&str>,
    stored: &Values,
) -> Result<(Values, Vec<String>), Problem> {
    let mut values = given_values(params, ssh_keys, user_data)?;
    let mut warnings = unpack_user_data(&mut values, stored)?;
    let values = typed_values(app, values)?;
    warnings.extend(
        app.cluster
            .read(|state| misspelt_params(permissions, state, values.keys())),
    );
    Ok((values, warnings))
}

/// The params, the keys and the user data as params.
fn given_values(
    params: &Values,
    keys: &[String],
    user_data: Option<&str>,
) -> Result<Values, Problem> {
    let mut values = params.clone();
    let keys = (!keys.is_empty()).then(|| Value::from(keys));
    let user_data = user_data.map(Value::from);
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

pub fn check_size(values: &Values) -> Result<(), Problem> {
    // A text counts as it was written, without the escapes of JSON.
    let size = |value: &Value| value.as_str().map_or_else(|| json_len(value), str::len);
    let names = values
        .keys()
        .filter(|name| *name != MachineClaim::USER_DATA);
    if values
        .values()
        .map(size)
        .chain(names.map(String::len))
        .sum::<usize>()
        > PARAMS_MAX
    {
        let why = format!(
            "can have at most {PARAMS_MAX} bytes with the keys and the user data; upload large files as artifacts"
        );
        return Err(Problem::invalid("params", why));
    }
    Ok(())
}

/// Replaces the user data with what the machine will get, and returns the warnings about it.
fn unpack_user_data(values: &mut Values, stored: &Values) -> Result<Vec<String>, Problem> {
    let Some(value) = values.get_mut(MachineClaim::USER_DATA) else {
        return Ok(Vec::new());
    };
    let is_stored = |text: &Value| stored.get(MachineClaim::USER_DATA) == Some(text);
    let data = read_user_data("user_data", value, is_stored)?;
    *value = data.text.into();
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
        if value == HIDDEN || app.cluster.read(|state| state.is_secret(&name)) {
            check_new_secret(&format!("params.{name}"), &value)?;
        }
        app.cluster
            .read(|state| muster_site::prepare::check_param_name(state, &name))?;
        let value = schemas
            .typed(&name, value)
            .map_err(|(field, why)| Problem::invalid(&field, why))?;
        app.cluster
            .read(|state| check_bios_passwords(state, &name, &value))?;
        Ok::<_, Problem>((name, value))
    });
    typed.collect()
}

/// The plain params and the encrypted ones. These are the secure ones, the user data, and those in `also`.
pub fn sealed(
    app: &App,
    holder: &str,
    values: &Values,
    also: &[&String],
) -> Result<(Values, BTreeMap<String, Sealed>), Problem> {
    let (secrets, plain): (Values, Values) = app.cluster.read(|state| {
        values
            .clone()
            .into_iter()
            .partition(|(name, _)| state.is_secret(name) || also.contains(&name))
    });
    let mut sealed = BTreeMap::new();
    for (name, value) in secrets {
        let keyring = app.cluster.keyring().or_problem()?;
        let secret = seal_secret(&keyring, &MachineClaim::place(holder, &name), &value)?;
        sealed.insert(name, secret);
    }
    Ok((plain, sealed))
}

/// The secrets of a claim, decrypted.
pub fn opened(app: &App, claim: &MachineClaim) -> Result<Values, Problem> {
    let keyring = app.cluster.keyring().or_problem()?;
    let mut values = Values::new();
    for (name, sealed) in &claim.sealed {
        let json = keyring
            .open_sealed(
                Purpose::Params,
                sealed,
                &MachineClaim::place(&claim.holder, name),
            )
            .or_problem()?;
        let unreadable = |_| {
            Problem::new(
                Code::Conflict,
                format!("the claim's `{name}` cannot be read; give it again"),
            )
        };
        values.insert(
            name.clone(),
            serde_json::from_slice(&json).map_err(unreadable)?,
        );
    }
    Ok(values)
}

/// Tries the install of the first machines with these values, instead of those of their claims. Returns its warnings.
pub async fn try_install(
    app: &App,
    permissions: &Permissions,
    machines: &[Uuid],
    bootenv: &str,
    values: &Values,
    force: Force,
) -> Result<Vec<String>, Problem> {
    // The trial takes the medium that the present claim names.
    let named = values
        .get(INSTALL_MEDIUM)
        .and_then(Value::as_str)
        .filter(|_| !force.force);
    if let Some(problem) =
        named.and_then(|name| app.cluster.read(|state| state.unknown_medium(name)))
    {
        return Err(Problem::new(Code::Unrenderable, problem));
    }
    let mut warnings = Vec::new();
    for &machine in machines.iter().take(TRIED_MAX) {
        let report = trial::before_install_with(
            app,
            permissions,
            trial::TriedMachine::Stored(machine),
            bootenv,
            values,
            ClaimParams::Ignored,
            force,
        )
        .await?;
        warnings.extend(report.iter().flat_map(trial::WriteTrialReport::warnings));
        let of_dhcp = dhcp_notes::before_install(&app.cluster, permissions, machine, bootenv);
        warnings.extend(of_dhcp.iter().map(ToString::to_string));
    }
    Ok(warnings)
}
