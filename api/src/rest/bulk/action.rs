//! What a bulk request does to each object.

use muster_input::Draft;
use muster_input::read::Node;
use muster_storage::access::Rights;
use muster_storage::command::PutMode;
use muster_storage::model::{InstallPhase, LeaseState, Machine, Object, Record};
use muster_storage::{Command, Revision};
use muster_types::Problem;
use muster_types::resource::Resource;
use schemars::JsonSchema;
use serde::Deserialize;

use super::super::write::permit;
use crate::App;
use crate::prepare::{self, Warning};
use crate::query::Item;
use crate::rest::machines::installs::{LabelChanges, labelling};
use crate::rest::objects::patch::Patch;
use crate::rest::write::trial::{self, Force, Report};

/// The last part of the path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Patch,
    Delete,
    Install,
    Label,
}

impl Verb {
    /// Each resource with each verb that it has.
    pub fn all() -> impl Iterator<Item = (Resource, Self)> {
        Resource::all().flat_map(|resource| {
            let verbs: &[Self] = match resource {
                Resource::MACHINES => &[Self::Patch, Self::Delete, Self::Install, Self::Label],
                Resource::Objects(_) => &[Self::Patch, Self::Delete],
                Resource::Leases => &[Self::Delete],
                Resource::Nodes => &[],
            };
            verbs.iter().map(move |verb| (resource, *verb))
        })
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Patch => "patch",
            Self::Delete => "delete",
            Self::Install => "install",
            Self::Label => "label",
        }
    }
}

/// An order to install many machines.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InstallAll {
    /// The bootenv that installs them.
    bootenv: String,
    /// How many times each one may boot the installer. Default: the setting `install_attempts`.
    attempts: Option<u32>,
    /// Also install machines that this bootenv has installed already. Then go on with `after`, not with the same call.
    #[serde(default)]
    reinstall: bool,
}

/// Labels for many machines.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LabelAll {
    /// The labels to set. A value of null removes the label.
    labels: LabelChanges,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NothingElse {}

pub enum Action {
    Patch(Patch),
    Delete,
    Install(InstallAll),
    Label(LabelAll),
}

/// The write for one object. It is refused if the object has changed since it was selected.
pub struct Plan {
    pub command: Command,
    pub if_match: Option<Revision>,
    pub report: Option<Report>,
    pub warnings: Vec<Warning>,
}

impl Action {
    /// Reads a request without its selector.
    pub fn read(resource: Resource, verb: Verb, mut body: Node) -> Result<Self, Problem> {
        let action = match (verb, resource) {
            (Verb::Install, _) => return muster_input::read_as(body).map(Self::Install),
            (Verb::Label, _) => return muster_input::read_as(body).map(Self::Label),
            (Verb::Delete, _) => Self::Delete,
            (Verb::Patch, Resource::Objects(kind)) => {
                let changes = body
                    .take("patch")
                    .ok_or_else(|| Problem::invalid("patch", "is missing"))?;
                let changes = Draft::changes(Some(kind), changes)?;
                if changes.read_at.is_some() {
                    return Err(Problem::invalid(
                        "patch.revision",
                        "belongs to one object; leave it out",
                    ));
                }
                Self::Patch(Patch::Merge(changes))
            }
            (Verb::Patch, _) => return Err(Problem::new("invalid", "only objects can be patched")),
        };
        muster_input::parse(body.into()).map(|NothingElse {}| action)
    }

    /// `None` if the item is already as it should be.
    pub async fn plan(
        &self,
        app: &App,
        rights: &Rights,
        item: &Item,
        force: Force,
    ) -> Result<Option<Plan>, Problem> {
        match (self, item) {
            (_, Item::Object(record)) => self.plan_object(app, rights, record, force).await,
            (Self::Delete, Item::Lease(record)) => {
                let command = Command::EndLease {
                    address: record.object.address,
                };
                permit::command(app, rights, &command)?;
                let is_needed = record.object.free || record.object.state == LeaseState::Bound;
                Ok(is_needed.then_some(Plan {
                    command,
                    if_match: Some(record.revision),
                    report: None,
                    warnings: Vec::new(),
                }))
            }
            _ => Ok(None),
        }
    }

    async fn plan_object(
        &self,
        app: &App,
        rights: &Rights,
        record: &Record<Object>,
        force: Force,
    ) -> Result<Option<Plan>, Problem> {
        let (kind, key) = (record.object.kind(), record.object.key());
        let mut commands = vec![Command::Expect {
            kind,
            key: key.clone(),
            revision: record.revision,
        }];
        let (mut report, mut warnings) = (None, Vec::new());
        // Also for objects that need no change, or `unchanged` would tell that a guess is right.
        let allowed = |command| permit::command(app, rights, &command).map(|()| command);
        match (self, &record.object) {
            (Self::Patch(patch), stored) => {
                let settled = patch.applied_to(app, rights, kind, &key, force).await?;
                if settled.object == *stored {
                    return Ok(None);
                }
                report = trial::before_write(app, rights, settled.objects(), &[], force).await?;
                warnings = app
                    .cluster
                    .read(|state| prepare::warnings_for(rights, state, settled.objects()));
                commands.extend(settled.before);
                commands.push(Command::Put {
                    object: settled.object,
                    mode: PutMode::Replace,
                });
            }
            (Self::Delete, _) => {
                commands.push(allowed(Command::Delete {
                    kind,
                    key: key.clone(),
                })?);
                report = trial::before_write(app, rights, &[], &[(kind, key)], force).await?;
            }
            (Self::Install(order), Object::Machine(machine)) => {
                commands.push(allowed(Command::OrderInstall {
                    machine: machine.uuid,
                    bootenv: order.bootenv.clone(),
                    attempts: order.attempts,
                })?);
                if !order.is_needed(app, machine) {
                    return Ok(None);
                }
                report =
                    trial::before_install(app, rights, machine.uuid, &order.bootenv, force).await?;
            }
            (Self::Label(LabelAll { labels }), Object::Machine(machine)) => {
                commands.push(allowed(labelling(machine.uuid, labels))?);
                if labels
                    .iter()
                    .all(|(name, value)| machine.labels.get(name) == value.as_ref())
                {
                    return Ok(None);
                }
            }
            (Self::Install(_) | Self::Label(_), _) => return Ok(None),
        }
        Ok(Some(Plan {
            command: Command::Many(commands),
            if_match: None,
            report,
            warnings,
        }))
    }
}

impl InstallAll {
    /// A repeated call must not wipe a machine that has finished in the meantime.
    fn is_needed(&self, app: &App, machine: &Machine) -> bool {
        app.cluster.read(|state| {
            let last = state
                .install(machine.uuid)
                .filter(|it| it.bootenv == self.bootenv);
            last.is_none_or(|last| match last.phase {
                InstallPhase::Armed | InstallPhase::Open => false,
                InstallPhase::Installed => self.reinstall,
                InstallPhase::Failed | InstallPhase::Cancelled => true,
            })
        })
    }
}
