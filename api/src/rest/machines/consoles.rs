//! The serial consoles of machines. No request lasts long, and each checks the permission anew.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_bmc_service::consoles::{ConsoleId, ConsoleRequest, Vendor, host_keys};
use muster_bmc_service::login;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::journal::Act;
use muster_storage::model::{Bmc, Machine};
use muster_storage::state::PAUSED;
use muster_types::consoles::{
    self as api, BmcHostKey, ConsoleInput, ConsoleQuery, HostKeyQuery, KEYS_MAX, SerialConsole,
};
use muster_types::{Code, Problem};
use tokio::time::Instant;

use super::secrets::NO_STORE;
use crate::access::Access;
use crate::rest::handlers::{Encoded, Handlers};
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp, audit, auth};

/// One audit entry stands for the same action of a user during this time.
const AUDIT_EVERY: Duration = Duration::from_secs(600);

/// The most actions that a node remembers. Further ones are audited each time.
const AUDITED_MAX: usize = 10_000;

const SSH_PORT: u16 = 22;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_CONSOLE, read);
    handlers.on(&api::WRITE_CONSOLE, write);
    handlers.on(&api::GET_CONSOLE_HOST_KEY, host_key);
}

async fn read(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<ConsoleQuery>,
) -> Result<Encoded<SerialConsole>, Problem> {
    let (machine, id) = permitted(&app, &access, &key, Verb::Console).await?;
    if query.connect {
        audit_once(&app, &access, &machine, id, "opened").await?;
    }
    let is_audited = query.connect;
    let console: SerialConsole = app.consoles.ask(ConsoleRequest::Read { id, query }).await?;
    if !is_audited && !console.screen.is_empty() {
        audit_once(&app, &access, &machine, id, "read").await?;
    }
    // The claim or the permission may have ended during the wait.
    permitted(&app, &access, &machine.uuid.to_string(), Verb::Console).await?;
    Ok(Encoded::with(NO_STORE, console))
}

async fn write(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    body: Document<ConsoleInput>,
) -> Result<StatusCode, Problem> {
    let (machine, id) = permitted(&app, &access, &key, Verb::Console).await?;
    let input = body.read()?;
    if input.keys.len() > KEYS_MAX {
        return Err(Problem::invalid(
            "keys",
            format!("must have at most {KEYS_MAX} bytes"),
        ));
    }
    match input.take_over {
        true => audit::record(&app, act(&access, &machine, "took_over")).await?,
        false => audit_once(&app, &access, &machine, id, "typed").await?,
    }
    let user = access.actor.0.clone();
    app.consoles
        .ask::<()>(ConsoleRequest::Write { id, user, input })
        .await?;
    Ok(DONE)
}

async fn host_key(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<HostKeyQuery>,
) -> Result<Json<BmcHostKey>, Problem> {
    let (machine, _) = permitted(&app, &access, &key, Verb::Power).await?;
    // The holder of a claim has `power` too, and must not probe the ports of the BMC.
    access
        .permissions
        .require(Verb::Write, &AccessTarget::machine(&machine))?;
    let vendor = query.vendor.as_deref().map(Vendor::named).transpose();
    let vendor = vendor.map_err(|why| Problem::invalid("vendor", why))?;
    let port = match query.ssh_port {
        Some(port) => u16::try_from(port)
            .map_err(|_| Problem::invalid("ssh_port", "must be at most 65535"))?,
        None => vendor.map_or(SSH_PORT, |vendor| vendor.port),
    };
    if app.cluster.read(muster_storage::State::is_paused) {
        return Err(Problem::new(Code::Conflict, PAUSED));
    }
    let bmc = machine.bmc.as_deref().cloned().unwrap_or_default();
    let keys = async {
        host_keys(
            &login::target_with(&app.cluster, &bmc, String::new())?,
            port,
        )
        .await
    };
    let keys = keys
        .await
        .map_err(|problem| Problem::new(Code::Conflict, problem.detail))?;
    Ok(Json(BmcHostKey {
        host_key: keys.into_iter().next(),
    }))
}

/// The permission and the tenancy come from the same state.
async fn permitted(
    app: &App,
    access: &Access,
    key: &str,
    verb: Verb,
) -> Result<(Machine, ConsoleId), Problem> {
    auth::informed_for(app, access).await?;
    let now = app.cluster.now();
    app.cluster.read(|state| {
        let permissions = access.permissions_now(state, now)?;
        let machine = lookup::machine(&permissions, state, key)?;
        permissions.require(verb, &AccessTarget::machine(machine))?;
        if machine.driver().is_some() {
            return Err(Problem::new(Code::Conflict, Bmc::ONLY_POWER));
        }
        Ok((machine.clone(), ConsoleId::of(state, machine.uuid)))
    })
}

fn act(access: &Access, machine: &Machine, action: &str) -> Act {
    Act {
        labels: machine.labels.clone(),
        ..access.act(action, "console", &machine.name)
    }
}

async fn audit_once(
    app: &App,
    access: &Access,
    machine: &Machine,
    id: ConsoleId,
    action: &'static str,
) -> Result<(), Problem> {
    let key = (id, access.actor.0.clone(), action);
    let last = app.consoles.audited.lock().get(&key).copied();
    if last.is_some_and(|at| at.elapsed() < AUDIT_EVERY) {
        return Ok(());
    }
    audit::record(app, act(access, machine, action)).await?;
    let mut audited = app.consoles.audited.lock();
    audited.retain(|_, at| at.elapsed() < AUDIT_EVERY);
    if audited.len() < AUDITED_MAX {
        audited.insert(key, Instant::now());
    }
    Ok(())
}
