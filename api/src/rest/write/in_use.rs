//! Tells the sender of a write which machines in use it harms, and passes on its `override_in_use`.
//!
//! Every write comes through here, so no handler can forget it. The state decides, in `State::risks`.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use muster_site::{view, visible};
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::command::{ClaimCommand, PowerCommand};
use muster_storage::model::{BmcChange, ISO_ARTIFACT, ObjectKind, PoolPhase, Pooled, PowerAction};
use muster_storage::state::Risk;
use muster_storage::{Command, State, listing};
use muster_types::{Code, Problem, fields};
use parking_lot::Mutex;
use serde_json::{Map, Value};
use uuid::Uuid;

use super::Caller;

/// How many machines an answer describes. People read them before they answer a question.
const TOLD_MAX: usize = 20;

/// Stands for all machines in `override_in_use`.
const ALL: &str = "*";

/// The warnings that the writes of one request have earned. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct UseWarnings(Arc<Mutex<Vec<String>>>);

impl UseWarnings {
    pub fn add(&self, texts: Vec<String>) {
        self.0.lock().extend(texts);
    }

    /// The first warnings, and how many more there are. Whoever takes them puts them into the answer.
    pub fn take(&self) -> Vec<String> {
        shortened(std::mem::take(&mut *self.0.lock()))
    }
}

/// The machines that a request names in `override_in_use`.
pub(super) struct OverriddenMachines<'a>(BTreeSet<&'a str>);

impl<'a> OverriddenMachines<'a> {
    pub(super) fn of(caller: &'a Caller) -> Self {
        let named = caller.override_in_use.as_deref().unwrap_or_default();
        Self(named.split(',').map(str::trim).collect())
    }

    pub(super) fn has(&self, name: &str, uuid: Uuid) -> bool {
        self.0.contains(ALL) || self.0.contains(name) || self.0.contains(uuid.to_string().as_str())
    }
}

/// What a command would do to machines in use.
#[derive(Default)]
pub struct Assessment {
    /// A text for each such machine.
    pub warnings: Vec<String>,
    /// The protected machines that the request names.
    pub overridden: Vec<Uuid>,
    /// The answer if it does not name them all.
    pub refusal: Option<Problem>,
}

impl Assessment {
    pub fn of(
        caller: &Caller,
        permissions: &Permissions,
        state: &State,
        command: &Command,
    ) -> Self {
        let mut risks = state.risks(command, &caller.access.actor);
        // An install with power includes a `netboot`, which needs no second warning.
        let warned = BTreeSet::from_iter(risks.iter().map(|risk| risk.machine));
        let cuts = power_cuts(caller, state, command).into_iter();
        risks.extend(cuts.filter(|cut| !warned.contains(&cut.machine)));
        let others = [orphaned_claims, releases_by_pxe, unerasable_offers]
            .map(|find| find(permissions, state, command))
            .concat();
        if risks.is_empty() {
            return Self {
                warnings: others,
                ..Self::default()
            };
        }
        let named = OverriddenMachines::of(caller);
        let is_named = |risk: &&Risk| named.has(&risk.name, risk.machine);
        let protected = Vec::from_iter(risks.iter().filter(|risk| risk.is_protected));
        let (overridden, refused): (Vec<&Risk>, Vec<&Risk>) =
            protected.iter().copied().partition(is_named);
        let describe = |risk: &Risk| describe(permissions, state, risk);
        Self {
            warnings: risks.iter().map(describe).chain(others).collect(),
            overridden: overridden.iter().map(|risk| risk.machine).collect(),
            refusal: (!refused.is_empty()).then(|| {
                let names = protected.iter().map(|risk| risk.name.as_str());
                refusal(refused.into_iter().map(describe).collect(), names.collect())
            }),
        }
    }
}

fn unerasable_offers(permissions: &Permissions, state: &State, command: &Command) -> Vec<String> {
    let Command::Claim(command) = command else {
        return Vec::new();
    };
    let ClaimCommand::Offer { pool, machines } = &**command else {
        return Vec::new();
    };
    let warning = |uuid: &Uuid| {
        let machine = state.machine_with_uuid(*uuid).filter(|machine| {
            visible::field(permissions, &AccessTarget::machine(machine), fields::DISKS)
        })?;
        let disks = state.unerased_by_release(state.get(pool)?, machine)?;
        let why = view::coming_release_failure(&disks);
        Some(format!("claims may be refused, because {why}"))
    };
    machines.iter().filter_map(warning).take(TOLD_MAX).collect()
}

/// The machines that a command releases, as far as the user may see them.
fn released_by<'a>(
    permissions: &Permissions,
    state: &'a State,
    command: &Command,
) -> Vec<&'a Pooled> {
    let Command::Claim(command) = command else {
        return Vec::new();
    };
    let ClaimCommand::Release {
        machines,
        holder,
        claim,
    } = &**command
    else {
        return Vec::new();
    };
    let mut meant = state.meant_by_release(machines, holder.as_deref(), *claim);
    meant.retain(|pooled| visible::pooled(permissions, state, pooled));
    meant
}

/// A machine that was installed from virtual media may have no network on which it could boot the rescue OS.
fn releases_by_pxe(permissions: &Permissions, state: &State, command: &Command) -> Vec<String> {
    let mut meant = released_by(permissions, state, command);
    meant.retain(|pooled| {
        matches!(pooled.phase, PoolPhase::Held | PoolPhase::Failed)
            && state
                .lifecycle(pooled.machine)
                .is_installed_by_virtual_media
            && !state.jobs_boot_by_virtual_media(pooled.machine)
    });
    let names = meant
        .iter()
        .filter_map(|pooled| Some(&state.machine_with_uuid(pooled.machine)?.name));
    let warning = |name| {
        format!(
            "machine `{name}` was installed from virtual media, but its release boots it by PXE; virtual media need a \
             finalized cluster, a Redfish BMC, the artifact `{ISO_ARTIFACT}`, and no Secure Boot"
        )
    };
    names.map(warning).collect()
}

/// `off`, `cycle`, `reset` and `netboot` get the warning of a shutdown. They are never refused, because scripts use them
/// for fencing.
fn power_cuts(caller: &Caller, state: &State, command: &Command) -> Vec<Risk> {
    if let Command::Many(parts) = command {
        return parts
            .iter()
            .flat_map(|part| power_cuts(caller, state, part))
            .collect();
    }
    let Command::Power(command) = command else {
        return Vec::new();
    };
    let (PowerCommand::Order {
        machine,
        action: PowerAction::Off | PowerAction::Cycle | PowerAction::Reset | PowerAction::Netboot,
        ..
    }
    | PowerCommand::Change {
        machine,
        change: BmcChange::VirtualMedia,
        ..
    }) = **command
    else {
        return Vec::new();
    };
    let shutdown = PowerCommand::Order {
        machine,
        action: PowerAction::Shutdown,
        batch: None,
    };
    let mut risks = state.risks(&shutdown.into(), &caller.access.actor);
    for risk in &mut risks {
        risk.is_protected = false;
    }
    risks
}

/// A warning for each claim of the users that a command deletes.
fn orphaned_claims(permissions: &Permissions, state: &State, command: &Command) -> Vec<String> {
    match command {
        Command::Many(parts) => parts
            .iter()
            .flat_map(|part| orphaned_claims(permissions, state, part))
            .collect(),
        Command::Delete {
            kind: ObjectKind::User,
            key,
        } => {
            let warnings = state.held_by_user(key).map(|pooled| match &pooled.holder {
                Some(holder) if visible::pooled(permissions, state, pooled) => format!(
                    "user `{key}` has the claim `{holder}` on pool `{}`, whose machines stay claimed; to erase and free them, run `muster machines release --holder {holder}`",
                    pooled.pool
                ),
                _ => format!("user `{key}` holds machines that you may not read; they stay claimed"),
            });
            Vec::from_iter(BTreeSet::from_iter(warnings))
        }
        _ => Vec::new(),
    }
}

fn describe(permissions: &Permissions, state: &State, risk: &Risk) -> String {
    let machine = state.machine_with_uuid(risk.machine);
    match machine.is_some_and(|machine| {
        visible::field(permissions, &AccessTarget::machine(machine), fields::IN_USE)
    }) {
        true => risk.to_string(),
        false => format!(
            "machine `{}` is in use; this request {}",
            risk.name,
            risk.harm.effect()
        ),
    }
}

/// The answer to a request that does not name all `protected` machines.
pub(super) fn refusal(reasons: Vec<String>, protected: BTreeSet<&str>) -> Problem {
    let names = Vec::from_iter(protected);
    let value = match names.len() > TOLD_MAX {
        true => "NAME,NAME,…".to_owned(),
        false => names.join(","),
    };
    let detail = format!(
        "{}. Machines in use are protected",
        shortened(reasons).join(". ")
    );
    let advice = format!("; to do it anyway, add `override_in_use={value}`");
    Problem::new(Code::Protected, detail)
        .advising(&advice)
        .with("machines", names)
}

fn shortened(texts: Vec<String>) -> Vec<String> {
    listing::shortened(texts, TOLD_MAX, " machines that are in use")
}

/// Adds the warnings that no handler has taken to `warnings` in the answer.
pub async fn tell(mut request: Request, next: Next) -> Response {
    if request.method().is_safe() {
        return next.run(request).await;
    }
    let warnings = UseWarnings::default();
    request.extensions_mut().insert(warnings.clone());
    let response = next.run(request).await;
    match response.status().is_success() {
        true => with_warnings(response, warnings.take()).await,
        false => response,
    }
}

/// Puts warnings before the others of an answer. An answer without a JSON object stays as it is.
pub async fn with_warnings(answer: Response, mut warnings: Vec<String>) -> Response {
    if warnings.is_empty() {
        return answer;
    }
    let (mut parts, body) = answer.into_parts();
    let bytes = axum::body::to_bytes(body, usize::MAX)
        .await
        .unwrap_or_default();
    let Ok(mut object) = serde_json::from_slice::<Map<String, Value>>(&bytes) else {
        return Response::from_parts(parts, bytes.into());
    };
    let known = object.remove(fields::WARNINGS).unwrap_or_default();
    warnings.extend(serde_json::from_value::<Vec<String>>(known).unwrap_or_default());
    object.insert(fields::WARNINGS.to_owned(), warnings.into());
    parts.headers.remove(axum::http::header::CONTENT_LENGTH);
    Response::from_parts(parts, Value::Object(object).to_string().into())
}
