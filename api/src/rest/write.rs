//! Proposes a write, and waits until this node has applied it.

pub mod conditions;
mod disk_consent;
pub mod dry_run;
pub mod guesses;
pub mod in_use;
mod job_values;
pub mod passwords;
pub mod permit;
mod raid_consent;
pub mod rejected;
mod second_server;
pub mod settle;
pub mod trial;
mod unchanged;
pub mod unreadable;
mod zones;

use std::collections::BTreeSet;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use dry_run::DryRun;
use in_use::{Assessment, UseWarnings};
use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare::{self, Proposed, Warning};
use muster_site::view;
use muster_storage::access::Permissions;
use muster_storage::model::{DiskConsent, Feature, Object, ObjectKind, Sha256};
use muster_storage::state::DiskPlan;
use muster_storage::{
    Command, Proposal, ProposalOutcome, Rejection, Remember, RequestId, Revision,
};
use muster_types::headers::SINGLE_COPY_HEADER;
use muster_types::lifecycle::PlannedMachine;
use muster_types::query::Protection;
use muster_types::{Code, Problem};
use sha2::Digest as _;
use trial::WriteTrialReport;
use unchanged::UnchangedSince;
use uuid::{Builder, Uuid};

use crate::App;
use crate::access::Access;
use crate::rest::request::extract::Params;

/// How long a write may take: a little longer than two elections.
const WRITE_WAIT: Duration = Duration::from_secs(10);

/// The user of a request, and its idempotency key.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The user, and its permissions.
    pub access: Access,
    /// Set when the client may send the request again, and wants it to be applied only once.
    pub key: Option<IdempotencyKey>,
    /// Set when writes go to a copy of the state.
    pub dry_run: Option<DryRun>,
    /// The parameter with this name.
    override_in_use: Option<String>,
    /// Which data it may erase.
    pub consent: DiskConsent,
    /// The parameter with this name.
    unchanged_since: Option<UnchangedSince>,
    /// Whether its uploads may be on only one node or in only one room at first.
    pub accepts_single_copy: bool,
    /// Whether it brings back a version of an object whose static addresses a tenant has set.
    pub restores_tenant_network: bool,
    /// The params that it removes by name.
    pub unset_params: BTreeSet<String>,
    /// The machines in use that its writes have harmed.
    pub use_warnings: UseWarnings,
}

/// The `Idempotency-Key` of a client, with a digest of its request.
#[derive(Clone, Debug)]
pub struct IdempotencyKey {
    /// The key.
    pub key: String,
    /// Digest of method, path and body.
    pub asked: Sha256,
}

impl Caller {
    /// What the user could do when the request was let in.
    pub fn permissions(&self) -> &Permissions {
        &self.access.permissions
    }

    /// The same caller without its key. For requests that cannot be answered a second time: the answer contains a
    /// secret, or the body is not part of the digest.
    pub fn without_key(self) -> Self {
        Self { key: None, ..self }
    }

    /// The caller for one of the many writes of a request. Each write has its own idempotency key and warnings.
    pub fn for_object(&self, object: &str) -> Self {
        let mut caller = self.clone();
        caller.use_warnings = UseWarnings::default();
        if let Some(IdempotencyKey { key, asked }) = &mut caller.key {
            *key = format!("{key}\0{asked}\0{object}");
        }
        caller
    }

    /// The same caller for a rehearsal of its write, which goes to a copy of the state.
    pub fn on_copy(&self) -> Self {
        Self {
            dry_run: Some(DryRun::default()),
            ..self.for_object("copy").without_key()
        }
    }

    /// Whether a request with this idempotency key was applied. Then its conditions must not be checked again: the
    /// write itself may have made them false.
    pub fn repeats(&self, app: &App) -> bool {
        self.key.is_some() && app.cluster.read(|state| self.repeats_in(state))
    }

    /// As [`Caller::repeats`], for a caller that is reading the state.
    pub fn repeats_in(&self, state: &muster_storage::State) -> bool {
        self.key
            .as_ref()
            .is_some_and(|it| state.remembers(self.request_id(&it.key)))
    }

    fn request_id(&self, key: &str) -> RequestId {
        let digest: [u8; 32] =
            sha2::Sha256::digest(format!("{}\0{key}", self.access.actor.0)).into();
        let half = digest.first_chunk::<16>().copied().unwrap_or_default();
        RequestId(Builder::from_custom_bytes(half).into_uuid())
    }

    /// Reads the state with the writes of this request, which for a dry run is a copy.
    pub fn read_written<T>(&self, app: &App, read: impl Fn(&muster_storage::State) -> T) -> T {
        let rehearsed = self.dry_run.as_ref().and_then(|it| it.read(&read));
        rehearsed.unwrap_or_else(|| app.cluster.read(read))
    }

    /// Keeps the result of the trial renders for the answer of a dry run.
    pub fn tried(&self, report: Option<&WriteTrialReport>) {
        if let Some((dry_run, report)) = self.dry_run.as_ref().zip(report) {
            dry_run.tried(report);
        }
    }

    /// Whom these writes and deletions would hurt. Also keeps that for the answer of a dry run.
    pub async fn hurts(
        &self,
        app: &App,
        written: &[Object],
        deleted: &[(ObjectKind, String)],
    ) -> Vec<Warning> {
        let proposed = Proposed::new(written, deleted);
        let hurts = prepare::hurts(self.permissions(), &app.cluster, &proposed).await;
        if let Some(dry_run) = &self.dry_run {
            dry_run.would_hurt(&hurts);
        }
        hurts
    }

    /// The id of a proposal, and how the cluster remembers it.
    fn identity(&self, app: &App) -> (RequestId, Remember) {
        match &self.key {
            None => {
                let since = app.cluster.read(muster_storage::State::revision);
                (RequestId(Uuid::new_v4()), Remember::Retry { since })
            }
            Some(IdempotencyKey { key, asked }) => {
                (self.request_id(key), Remember::Key { asked: *asked })
            }
        }
    }
}

/// Checks that the caller may write this, and writes it. Returns when it is committed and this node has applied it.
pub async fn write(
    app: &App,
    caller: Caller,
    if_match: Option<Revision>,
    command: Command,
) -> Result<ProposalOutcome, Problem> {
    let checked = checked(app, &caller, if_match, command)?;
    let Some(dry_run) = &caller.dry_run else {
        return checked.send(app).await;
    };
    dry_run.would_erase(checked.plan(app));
    let outcome = checked.send(app).await;
    outcome.inspect_err(|_| dry_run.drop_unchanged_copy())
}

/// A write that this node has checked, and that the cluster has yet to decide.
pub struct CheckedWrite<'a> {
    caller: &'a Caller,
    permissions: Permissions,
    assessment: Assessment,
    disks: DiskPlan,
    proposal: Proposal,
}

/// The first half of [`write()`], for an answer that has the plan of the write.
pub fn checked<'a>(
    app: &App,
    caller: &'a Caller,
    mut if_match: Option<Revision>,
    command: Command,
) -> Result<CheckedWrite<'a>, Problem> {
    let (access, now) = (&caller.access, app.cluster.now());
    let (request, remember) = caller.identity(app);
    let (permissions, command, mut assessment, disks, has_consent) = app.cluster.read(|state| {
        let permissions = access.permissions_now(state, now)?;
        let command = match permit::check(&permissions, state, &command) {
            // The first try has deleted the object. The cluster answers with that outcome, whatever is proposed.
            Err(problem) if problem.code == Code::NotFound && state.remembers(request) => {
                Command::Many(Vec::new())
            }
            checked => checked.map(|()| command)?,
        };
        let disks = state.disk_plan(&command, &access.actor);
        if !state.remembers(request) {
            if let Some(since) = &caller.unchanged_since {
                if_match = if_match.or(since.check(&permissions, state, &command)?);
            }
            job_values::check(caller, state, &command)?;
            disk_consent::check_other_machines(&permissions, state, &disks)?;
            raid_consent::check(state, &command, &disks, &caller.consent)?;
        }
        let assessment = Assessment::of(caller, &permissions, state, &command);
        let has_grants = state.supports(Feature::DiskGrants);
        let has_consent = has_grants && command.may_take_disks();
        // The cluster would let these through: it is not finalized, or does not get the consent.
        if !has_consent && !state.remembers(request) {
            let refusal = assessment.refusal.clone().filter(|_| !has_grants);
            let refusal = refusal
                .or_else(|| disk_consent::refusal(&permissions, state, &disks, &caller.consent));
            refusal.map_or(Ok(()), Err)?;
        }
        if !state.supports(Feature::TemporaryBootenvs) && !state.remembers(request) {
            state
                .check_bootenvs_in(if_match, &command)
                .map_err(|rejection| rejected::problem(&permissions, state, rejection))?;
        }
        Ok::<_, Problem>((permissions, command, assessment, disks, has_consent))
    })?;
    let proposal = Proposal {
        request,
        actor: access.actor.clone(),
        origin: Some(Box::new(access.origin.clone())),
        if_match,
        overridden: std::mem::take(&mut assessment.overridden),
        tenant_network: caller.restores_tenant_network,
        consent: match has_consent {
            true => disk_consent::for_plan(&caller.consent, &disks),
            false => DiskConsent::default(),
        },
        remember: Some(remember),
        command,
    };
    Ok(CheckedWrite {
        caller,
        permissions,
        assessment,
        disks,
        proposal,
    })
}

impl CheckedWrite<'_> {
    /// What it does to disks.
    pub fn plan(&self, app: &App) -> Vec<PlannedMachine> {
        if self.disks.takings.is_empty() {
            return Vec::new();
        }
        app.cluster.read(|state| {
            let mut lines = view::planned(state, &self.disks);
            for line in &mut lines {
                line.detail = rejected::without_hidden(&self.permissions, state, &line.detail);
            }
            lines
        })
    }

    /// Writes it. Returns when it is committed and this node has applied it.
    pub async fn send(self, app: &App) -> Result<ProposalOutcome, Problem> {
        let Self {
            caller,
            permissions,
            assessment,
            disks,
            proposal,
        } = self;
        let outcome = propose(app, caller, proposal).await?;
        match (outcome.result.as_ref().err().cloned(), assessment.refusal) {
            (None, _) => {
                caller.use_warnings.add(assessment.warnings);
                Ok(outcome)
            }
            (Some(Rejection::Protected { .. }), Some(refusal)) => Err(refusal),
            (Some(rejection), _) => Err(app.cluster.read(|state| {
                let refusal = match rejection {
                    Rejection::DataLoss { .. } => {
                        disk_consent::refusal(&permissions, state, &disks, &caller.consent)
                    }
                    _ => None,
                };
                refusal.unwrap_or_else(|| rejected::problem(&permissions, state, rejection))
            })),
        }
    }
}

async fn propose(
    app: &App,
    caller: &Caller,
    proposal: Proposal,
) -> Result<ProposalOutcome, Problem> {
    if let Some(dry_run) = &caller.dry_run {
        return dry_run.apply(app, proposal);
    }
    let done = async {
        let outcome = app.cluster.propose(proposal).await.or_problem()?;
        if let Some(since) = &caller.unchanged_since {
            since.wrote(outcome.revision);
        }
        app.cluster.applied(outcome.revision).await;
        Ok::<_, Problem>(outcome)
    };
    tokio::time::timeout(WRITE_WAIT, done).await.map_err(|_| {
        Problem::new(
            Code::Timeout,
            "the write may or may not have been applied; read the object before you retry",
        )
    })?
}

/// How often a write is tried that depends on the stored object, while others change that object.
pub const ATTEMPTS: usize = 8;

/// After [`ATTEMPTS`].
pub fn busy() -> Problem {
    Problem::new(
        Code::Conflict,
        "other writes keep changing this object; try again",
    )
}

/// The user of the request, as [`crate::auth`] found it, and its idempotency key.
pub struct AuthenticatedCaller(pub Caller);

impl<S: Send + Sync> FromRequestParts<S> for AuthenticatedCaller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let access = Access::from_request_parts(parts, state).await?;
        let key = parts.extensions.get::<IdempotencyKey>().cloned();
        let dry_run = parts.extensions.get::<DryRun>().cloned();
        // A dry run neither uses up a key nor gets the answer of an earlier write.
        let key = key.filter(|_| dry_run.is_none());
        let Params::<Protection>(protection) = Params::from_request_parts(parts, state).await?;
        let single_copy = parts.headers.get(SINGLE_COPY_HEADER);
        Ok(Self(Caller {
            accepts_single_copy: single_copy
                .is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"true")),
            access,
            key,
            dry_run,
            consent: disk_consent::of_parameters(&protection),
            unchanged_since: protection
                .unchanged_since
                .map(Revision)
                .map(UnchangedSince::new),
            override_in_use: protection.override_in_use,
            restores_tenant_network: false,
            unset_params: BTreeSet::new(),
            use_warnings: parts.extensions.get().cloned().unwrap_or_default(),
        }))
    }
}
