//! Revert and undelete. Both end in an ordinary write, with its permissions, checks and dry run.

use std::collections::BTreeSet;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use muster_input::{Draft, RestoredSecrets};
use muster_raft::Kept;
use muster_site::cluster_error::OrProblem as _;
use muster_storage::Revision;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::command::{LifecycleCommand, PutMode};
use muster_storage::model::{Machine, Object};
use muster_types::audit::{Revert, Undelete};
use muster_types::objects::Item;
use muster_types::query::Force;
use muster_types::{Code, Problem};

use super::super::objects::put_draft;
use super::super::write::Caller;
use super::adapt::{Adapted, adapt};
use super::deleted_secrets;
use super::versions::{DELETED, Version, Versions};
use crate::rest::handlers::Encoded;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::KeyInPath;
use crate::rest::request::extract::KindInPath;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::in_use::with_warnings;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, busy, write};
use crate::{App, SharedApp};

pub async fn revert(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    conditions: Conditions,
    body: Document<Revert>,
) -> Result<Encoded<Item>, Problem> {
    let Revert { to, secret } = body.read()?;
    let (cluster, permissions) = (&app.cluster, &caller.access.permissions);
    let (newest, mut versions) = Versions::of(&app, permissions, kind, &key).await?;
    let key = newest.object.key();
    let stored = || {
        let why = format!("{kind} `{key}` is deleted; first run `muster undelete {kind} {key}`");
        cluster
            .read(|state| state.object(kind, &key).cloned())
            .ok_or_else(|| Problem::new(Code::Conflict, why))
    };
    stored()?;
    let mut stored_by_jobs = BTreeSet::new();
    let earlier = loop {
        match versions.next().await? {
            Some(later) if later.revision > Revision(to) => {
                stored_by_jobs.extend(later.params_stored_by_job())
            }
            Some(it)
                if it.revision == Revision(to)
                    && it.action() != DELETED
                    && it.is_visible(cluster, permissions) =>
            {
                break it;
            }
            _ => {
                let why = format!(
                    "{kind} `{key}` has no version with revision {to}; see `muster history {kind} {key}`"
                );
                return Err(Problem::invalid("to", why));
            }
        }
    };
    let restore = Restore {
        app: &app,
        caller: &caller,
        earlier,
        stored_by_jobs,
        secret,
        kept: None,
        force,
    };
    for _ in 0..ATTEMPTS {
        let present = stored()?;
        let revision = conditions.revision.unwrap_or(present.revision);
        match restore.over(Some((&present.object, revision))).await {
            Err(problem) if problem.code == Code::Stale && conditions.revision.is_none() => {}
            answer => return answer,
        }
    }
    Err(busy())
}

pub async fn undelete(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    body: Document<Undelete>,
) -> Result<Encoded<Item>, Problem> {
    let Undelete {
        secret,
        with_secrets,
    } = body.read()?;
    let (newest, versions) = Versions::of(&app, &caller.access.permissions, kind, &key).await?;
    let key = newest.object.key();
    if let Some(lost) = versions.lost().first().filter(|_| !force.force) {
        let why = format!("{lost}; a later version of {kind} `{key}` may have been there");
        return Err(
            Problem::new(Code::Conflict, why).advising("; to take the last known one, add --force")
        );
    }
    let kept = match &newest.object {
        _ if !with_secrets => None,
        Object::Machine(machine) => Some(deleted_secrets::opened(
            &app,
            caller.permissions(),
            machine,
        )?),
        _ => {
            return Err(Problem::invalid(
                "with_secrets",
                "is only for machines; leave it out",
            ));
        }
    };
    let present = app
        .cluster
        .read(|state| state.object(kind, &key).cloned())
        .filter(|_| !caller.repeats(&app));
    if present.is_some() && kept.is_none() {
        let why = format!(
            "{kind} `{key}` exists; for an earlier version, run `muster revert {kind} {key} --to REVISION`"
        );
        return Err(Problem::new(Code::Exists, why));
    }
    let restore = Restore {
        app: &app,
        caller: &caller,
        earlier: newest,
        stored_by_jobs: BTreeSet::new(),
        kept,
        secret,
        force,
    };
    // The newest version is the present one, unless somebody has changed the machine since it was read.
    let read = restore.earlier.revision;
    let answer = restore
        .over(present.as_ref().map(|record| (&record.object, read)))
        .await?;
    if let Object::Machine(machine) = &restore.earlier.object
        && with_secrets
        && caller.dry_run.is_none()
    {
        let command = LifecycleCommand::RestoreDisk {
            machine: machine.uuid,
        };
        write(&app, caller.for_object("disk"), None, command.into()).await?;
    }
    // An undelete has one status, also if only the secrets come back.
    Ok(Encoded::new((StatusCode::CREATED, answer).into_response()))
}

/// The write of an earlier version.
struct Restore<'a> {
    app: &'a App,
    caller: &'a Caller,
    earlier: Version,
    /// The params that jobs have written since that version.
    stored_by_jobs: BTreeSet<String>,
    secret: Option<String>,
    /// The decrypted secrets of a deleted machine.
    kept: Option<Machine>,
    force: Force,
}

impl Restore<'_> {
    /// Replaces the present object if it is still at this revision. Without one, creates the object.
    async fn over(&self, present: Option<(&Object, Revision)>) -> Result<Encoded<Item>, Problem> {
        let Self {
            app,
            caller,
            earlier,
            stored_by_jobs,
            secret,
            kept,
            force,
        } = self;
        let (present, revision) = present.unzip();
        let Adapted {
            document,
            mut warnings,
        } = app.cluster.read(|state| {
            for object in present.into_iter().chain([&earlier.object]) {
                let target = AccessTarget::object(state, object);
                caller
                    .access
                    .permissions
                    .require(Verb::Write, &target.any_field())?;
                // Otherwise the answer would tell whether hidden fields have changed.
                caller.access.permissions.require(Verb::Read, &target)?;
            }
            adapt(
                state,
                earlier,
                present,
                stored_by_jobs,
                secret.as_deref(),
                kept.clone().map(|secrets| (secrets, force.force)),
            )
        })?;
        if let (Object::Machine(machine), None, None) = (&earlier.object, present, kept)
            && !deleted_secrets::of_hardware(app, caller.permissions(), machine).is_empty()
        {
            warnings.push(format!("its secrets are still kept; to bring them back, run `muster undelete machine {} --with-secrets`", machine.name));
        }
        let _kept = self.secure_bytes().await?;
        let mode = present.map_or(PutMode::Create, |_| PutMode::Replace);
        let (kind, key) = (
            earlier.object.kind(),
            present.unwrap_or(&earlier.object).key(),
        );
        let mut writer = Caller::clone(caller);
        writer.restores_tenant_network = earlier.act.as_ref().is_some_and(|act| act.tenant_network);
        let mut draft = Draft::new(Some(kind), document)?;
        draft.restored = RestoredSecrets::ParamsAndBmcPassword;
        let answer = put_draft(app, writer, &key, draft, revision, mode, *force).await?;
        match &caller.dry_run {
            Some(dry_run) => {
                dry_run.warn(warnings);
                Ok(answer)
            }
            None => Ok(Encoded::new(
                with_warnings(answer.into_response(), warnings).await,
            )),
        }
    }

    /// Makes sure that a quorum has the bytes of an artifact, as an upload does.
    async fn secure_bytes(&self) -> Result<Option<Kept>, Problem> {
        let Object::Artifact(artifact) = &self.earlier.object else {
            return Ok(None);
        };
        let cluster = &self.app.cluster;
        self.app.refuse_on_witness("stores no artifacts")?;
        let kept = cluster.keep_blob(artifact.sha256);
        if cluster.blobs().size(&artifact.sha256).is_none() {
            let why = format!(
                "this node does not have the bytes of that version; run `muster artifacts upload FILE --path {}`",
                artifact.path
            );
            return Err(Problem::new(Code::Conflict, why));
        }
        if self.caller.dry_run.is_none() {
            cluster
                .spread_artifact(
                    artifact.sha256,
                    artifact.size,
                    self.caller.accepts_single_copy,
                )
                .await
                .or_problem()?;
        }
        Ok(Some(kept))
    }
}
