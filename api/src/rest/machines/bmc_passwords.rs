//! Changes and shows the passwords of BMCs. Each read is in the audit log before it is answered.

use axum::extract::State;
use muster_site::prepare::open_secret;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PowerCommand;
use muster_storage::model::{BmcChange, KeptPassword, Machine};
use muster_types::cluster::Nothing;
use muster_types::power::{self as api, BmcPassword, BmcPasswords, PasswordState, Power};
use muster_types::{Code, Problem};

use super::power::{machine, place};
use super::secrets::{NO_STORE, reading};
use crate::access::Access;
use crate::rest::handlers::{Encoded, Handlers};
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::AuthenticatedCaller;
use crate::rest::write::conditions::Conditions;
use crate::{SharedApp, audit, auth};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::ROTATE_BMC_PASSWORD, rotate);
    handlers.on(&api::GET_BMC_PASSWORD, show);
}

async fn rotate(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<Nothing>,
) -> Result<Encoded<Power>, Problem> {
    body.read()?;
    let machine = machine(&app, caller.permissions(), &key)?;
    let command = PowerCommand::Change {
        machine: machine.uuid,
        change: BmcChange::NewPassword,
        batch: None,
    };
    place(&app, caller, conditions, machine, command).await
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Encoded<BmcPasswords>, Problem> {
    auth::informed_for(&app, &access).await?;
    let (machine, kept) = app
        .cluster
        .read(|state| find(&access.permissions, state, &key))?;
    let mut passwords = Vec::new();
    for (kept, state) in kept {
        passwords.push(BmcPassword {
            password: open_secret(&app.cluster, &kept.owner())?,
            generated_at: kept.is_generated.then(|| kept.since.into()),
            address: kept.bmc.address,
            user: kept.bmc.user,
            state,
        });
    }
    if let Some(act) = reading(&access, &machine, "field", &["bmc.password".to_owned()]) {
        audit::record(&app, act).await?;
    }
    let machine = machine.name;
    Ok(Encoded::with(NO_STORE, BmcPasswords { machine, passwords }))
}

type FoundPasswords = (Machine, Vec<(KeptPassword, PasswordState)>);

/// The passwords of a machine, and those from before its deletions.
fn find(
    permissions: &Permissions,
    state: &muster_storage::State,
    key: &str,
) -> Result<FoundPasswords, Problem> {
    let may_read =
        |machine: &Machine| permissions.may(Verb::ReadPassword, &AccessTarget::machine(machine));
    let present = lookup::machine(permissions, state, key);
    let mut deletions = Vec::from_iter(state.deleted_machines().filter(|deleted| match &present {
        Ok(machine) => deleted.name == machine.name || deleted.is_hardware_of(machine),
        Err(_) => deleted.name == key,
    }));
    deletions.retain(|deleted| may_read(&deleted.machine()));
    deletions.sort_by_key(|deleted| std::cmp::Reverse(deleted.revision));
    let (machine, mut found) = match (present, deletions.first()) {
        (Ok(machine), _) => {
            permissions.require(Verb::ReadPassword, &AccessTarget::machine(machine))?;
            (machine.clone(), of_present(state, machine))
        }
        (Err(_), Some(deleted)) => (deleted.machine(), Vec::new()),
        (Err(missing), None) => return Err(missing),
    };
    let earlier = deletions.iter().flat_map(|deleted| &deleted.bmc_passwords);
    found.extend(earlier.map(|kept| (kept.clone(), PasswordState::Earlier)));
    if found.is_empty() {
        let detail = format!(
            "Muster keeps no BMC password for machine `{}`",
            machine.name
        );
        return Err(Problem::new(Code::NotFound, detail));
    }
    Ok((machine, found))
}

fn of_present(
    state: &muster_storage::State,
    machine: &Machine,
) -> Vec<(KeptPassword, PasswordState)> {
    let current = state.bmc_passwords(machine);
    let mut earlier = state.power_or_blank(machine.uuid).passwords;
    earlier.retain(|kept| !current.contains(kept));
    let current = current
        .into_iter()
        .enumerate()
        .map(|(place, kept)| match place {
            0 if kept.has_worked => (kept, PasswordState::InUse),
            0 => (kept, PasswordState::Untried),
            _ => (kept, PasswordState::Fallback),
        });
    current
        .chain(
            earlier
                .into_iter()
                .map(|kept| (kept, PasswordState::Earlier)),
        )
        .collect()
}
