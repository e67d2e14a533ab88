//! Replaces the key that encrypts the secrets of the cluster.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use muster_raft::{Keyring, Purpose};
use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare;
use muster_site::rotation_obstacles::{Cause, Obstacles};
use muster_storage::command::{ClaimCommand, JobCommand, LifecycleCommand, PowerCommand, PutMode};
use muster_storage::model::{DeletedMachine, KeptPassphrase, MachineClaim, Object};
use muster_storage::{Command, State as Remembered};
use muster_types::cluster::{self as api, Rotation};
use muster_types::{Code, Problem};

use super::orders;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::without_wishes;
use crate::rest::request::extract::Forced;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, write};
use crate::{App, SharedApp};

/// How many objects are encrypted again in one write.
const PART: usize = 500;

/// The same for claims, whose user data can be large.
const CLAIMS_PART: usize = 10;

/// A write with the secrets of jobs ends after so many bytes.
const JOB_PART_BYTES: usize = 1 << 20;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::ROTATE_KEYS, rotate);
}

/// Encrypts all secrets with a new key, then deletes the older keys. If it is interrupted, it can be started again,
/// and then does everything from the beginning.
async fn rotate(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    body: Body,
) -> Result<Json<Rotation>, Problem> {
    without_wishes(body).await?;
    let author = orders::authorize(&app, &caller.access)?;
    let obstacles = Obstacles::find(&app.cluster, caller.permissions()).await;
    let refusals = obstacles.sentences(Cause::stops_new_key);
    if !force.force && !refusals.is_empty() {
        let detail = format!(
            "nothing was changed: {}. A new key locks them out; to do that, add --force",
            refusals.join(". ")
        );
        return Err(Problem::new(Code::Conflict, detail));
    }
    tracing::info!(actor = caller.access.actor.0, "rotating the keyring");
    let key = app.cluster.add_key(author).await.or_problem()?;
    let sealed = drop_keys_below(&app, caller, key).await?;
    let mut warnings = warnings(&app);
    warnings.extend(obstacles.sentences(|cause| cause.stops_new_key() || *cause == Cause::Booting));
    Ok(Json(Rotation {
        key,
        sealed,
        warnings,
    }))
}

/// Encrypts all secrets with this key, and deletes the older ones. Returns how many were encrypted again.
pub async fn drop_keys_below(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let caller = caller.without_key();
    let (mut sealed, mut failures) = (0usize, 0usize);
    loop {
        let step = match reseal_some(app, caller.clone(), key).await {
            Ok(0) => {
                match write(app, caller.clone(), None, Command::DropKeys { below: key }).await {
                    Ok(_) => return Ok(sealed),
                    Err(problem) => Err(problem),
                }
            }
            step => step,
        };
        match step {
            Ok(count) => sealed = sealed.saturating_add(count),
            // Somebody else has changed one of the objects.
            Err(problem)
                if matches!(problem.code, Code::Stale | Code::Conflict | Code::NotFound) =>
            {
                failures += 1;
                if failures > ATTEMPTS {
                    return Err(busy());
                }
            }
            Err(problem) => return Err(problem),
        }
    }
}

/// Says who can get the new key although the user may not expect that.
fn warnings(app: &App) -> Vec<String> {
    let absent = app.cluster.peers().into_iter().filter(|peer| !peer.live);
    let warning = |peer: muster_raft::Peer| {
        format!(
            "node `{}` is not live, and gets the new keyring when it returns; if its disk is lost, remove it and rotate again",
            peer.name
        )
    };
    absent.map(warning).collect()
}

/// Encrypts some objects again that use older keys. Returns how many.
async fn reseal_some(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let part = |state: &Remembered| -> Vec<_> {
        let records = state.sealed_below(key).take(PART);
        records.cloned().collect()
    };
    let part = app.cluster.read(part);
    if part.is_empty() {
        return reseal_claims(app, caller, key).await;
    }
    let keyring = app.cluster.keyring().or_problem()?;
    let mut commands = Vec::with_capacity(2 * part.len());
    for record in &part {
        let mut object = record.object.clone();
        prepare::reseal(&keyring, &mut object)
            .map_err(|problem| problem.inside(&format!("{} `{}`", object.kind(), object.key())))?;
        commands.push(Command::Expect {
            kind: object.kind(),
            key: object.key(),
            revision: record.revision,
        });
        let mode = PutMode::Reseal;
        commands.push(Command::Put { object, mode });
    }
    write(app, caller, None, Command::Many(commands)).await?;
    Ok(part.len())
}

/// As [`reseal_some`], for the secrets of claims.
async fn reseal_claims(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let claims: Vec<MachineClaim> = app.cluster.read(|state| {
        let old = state.claims_sealed_below(key);
        old.take(CLAIMS_PART).cloned().collect()
    });
    let count = claims.len();
    if count == 0 {
        return reseal_passphrases(app, caller, key).await;
    }
    let keyring = app.cluster.keyring().or_problem()?;
    let mut commands = Vec::with_capacity(count);
    for MachineClaim {
        holder,
        pool,
        id,
        mut sealed,
        ..
    } in claims
    {
        for (name, secret) in &mut sealed {
            *secret = prepare::resealed(&keyring, secret, &MachineClaim::place(&holder, name))?;
        }
        commands.push(Command::from(ClaimCommand::Reseal {
            holder,
            pool,
            id,
            sealed,
        }));
    }
    write(app, caller, None, Command::Many(commands)).await?;
    Ok(count)
}

/// As [`reseal_some`], for the passphrases that are kept for disks.
async fn reseal_passphrases(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let part = app.cluster.read(|state| {
        let old = state.passphrases_below(key).take(PART);
        Vec::from_iter(
            old.map(|(machine, kept)| (machine, kept.clone(), state.present_passphrase(machine))),
        )
    });
    if part.is_empty() {
        return reseal_deleted(app, caller, key).await;
    }
    let (count, keyring) = (part.len(), app.cluster.keyring().or_problem()?);
    let mut commands = Vec::with_capacity(count);
    for (machine, kept, present) in part {
        // The state compares encrypted values. With a form of its own, the next install would keep this one twice.
        let same = present
            .filter(|present| present.sealed.key >= key && is_same(&keyring, present, &kept));
        let sealed = match same {
            Some(present) => present.sealed,
            None => prepare::resealed(&keyring, &kept.sealed, &kept.place())?,
        };
        commands.push(Command::from(LifecycleCommand::ResealPassphrase {
            machine,
            former: kept.sealed,
            sealed,
        }));
    }
    write(app, caller, None, Command::Many(commands)).await?;
    Ok(count)
}

/// Whether two passphrases have the same value, and are encrypted for the same place.
fn is_same(keyring: &Keyring, left: &KeptPassphrase, right: &KeptPassphrase) -> bool {
    let place = left.place();
    let open = |kept: &KeptPassphrase| {
        keyring
            .open_sealed(Purpose::Params, &kept.sealed, &place)
            .ok()
    };
    open(left).is_some_and(|value| Some(value) == open(right))
}

/// As [`reseal_some`], for the secrets of deleted machines.
async fn reseal_deleted(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let part = app
        .cluster
        .read(|state| Vec::from_iter(state.deleted_sealed_below(key).take(PART).cloned()));
    if part.is_empty() {
        return reseal_bmc_passwords(app, caller, key).await;
    }
    let (count, keyring) = (part.len(), app.cluster.keyring().or_problem()?);
    let mut commands = Vec::with_capacity(count);
    for mut deleted in part {
        for kept in &mut deleted.bmc_passwords {
            prepare::reseal_bmc_password(&keyring, kept)?;
        }
        let mut object = Object::Machine(deleted.machine());
        prepare::reseal(&keyring, &mut object)?;
        if let Object::Machine(machine) = object {
            let resealed = DeletedMachine {
                sealed: machine.sealed,
                bmc: machine.bmc,
                ..deleted
            };
            commands.push(LifecycleCommand::ResealSecrets(Box::new(resealed)).into());
        }
    }
    write(app, caller, None, Command::Many(commands)).await?;
    Ok(count)
}

/// As [`reseal_some`], for the passwords that are kept for BMCs.
async fn reseal_bmc_passwords(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let part = app.cluster.read(|state| {
        let old = state.bmc_passwords_below(key).take(PART);
        Vec::from_iter(old.map(|(machine, kept)| (machine, kept.clone())))
    });
    if part.is_empty() {
        return reseal_jobs(app, caller, key).await;
    }
    let (count, keyring) = (part.len(), app.cluster.keyring().or_problem()?);
    let mut commands = Vec::with_capacity(count);
    for (machine, mut kept) in part {
        let id = kept.id();
        prepare::reseal_bmc_password(&keyring, &mut kept)?;
        let sealed = kept.bmc.password_sealed;
        commands.extend(sealed.map(|sealed| {
            Command::from(PowerCommand::ResealPassword {
                machine,
                id,
                sealed,
            })
        }));
    }
    write(app, caller, None, Command::Many(commands)).await?;
    Ok(count)
}

/// As [`reseal_some`], for the secrets of open jobs.
async fn reseal_jobs(app: &App, caller: Caller, key: u32) -> Result<usize, Problem> {
    let keyring = app.cluster.keyring().or_problem()?;
    let commands: Result<Vec<Command>, Problem> = app.cluster.read(|state| {
        let (mut commands, mut bytes) = (Vec::new(), 0);
        for secret in state.job_secrets_below(key).take(PART) {
            let sealed = prepare::resealed(&keyring, secret.sealed, &secret.place())?;
            bytes += sealed.octets.0.len();
            commands.push(JobCommand::Reseal(secret.resealed(sealed)).into());
            if bytes > JOB_PART_BYTES {
                break;
            }
        }
        Ok(commands)
    });
    let commands = commands?;
    let count = commands.len();
    if count > 0 {
        write(app, caller, None, Command::Many(commands)).await?;
    }
    Ok(count)
}
