//! What a bulk request does to each object.

use muster_input::Draft;
use muster_input::read::Node;
use muster_site::dhcp_notes;
use muster_site::prepare::{self, Proposed, Warning};
use muster_site::query::Item;
use muster_storage::access::Rights;
use muster_storage::command::{PowerCommand, PutMode};
use muster_storage::model::{
    Batch, BmcChange, InstallPhase, LeaseState, Machine, Object, ObjectKind, PowerAction,
    PowerPhase, Record,
};
use muster_storage::{Command, Revision};
use muster_types::bulk::{
    BiosAll, DeleteAll, FirmwareAll, InstallAll, LabelAll, PatchAll, PowerAll,
};
use muster_types::query::Force;
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use super::super::write::permit;
use crate::App;
use crate::rest::machines::bios::wanted_bios;
use crate::rest::machines::installs::labelling;
use crate::rest::machines::{boot_iso, redfish};
use crate::rest::objects::patch::Patch;
use crate::rest::write::trial::{self, Report};

pub enum Action {
    Patch(Patch),
    Delete,
    /// With the batch of its netboots, if it has power.
    Install(InstallAll, Option<Batch>),
    Power(PowerRequest, Batch),
    Label(LabelAll),
}

/// The power action that each machine gets.
pub enum PowerRequest {
    Plain(PowerAction),
    Bios,
    Firmware(muster_storage::model::FirmwareUpdate),
}

impl PowerRequest {
    fn command(
        &self,
        app: &App,
        rights: &Rights,
        machine: &Machine,
        batch: &Batch,
    ) -> Result<PowerCommand, Problem> {
        let batch = Some(batch.clone());
        let change = match self {
            Self::Plain(action) => {
                return Ok(PowerCommand::Order {
                    machine: machine.uuid,
                    action: *action,
                    batch,
                });
            }
            Self::Bios => BmcChange::Bios(wanted_bios(app, rights, machine)?),
            Self::Firmware(update) => BmcChange::Firmware(update.clone()),
        };
        Ok(PowerCommand::Change {
            machine: machine.uuid,
            change,
            batch,
        })
    }
}

/// The write for one object. It is refused if the object has changed since it was selected.
pub struct Plan {
    pub command: Command,
    pub if_match: Option<Revision>,
    pub report: Option<Report>,
    pub warnings: Vec<Warning>,
}

/// The part of a request that is not its selector.
pub trait Change: 'static {
    /// The last part of the path.
    const VERB: &str;

    fn action(resource: Resource, body: Node) -> Result<Action, Problem>;
}

impl Change for InstallAll {
    const VERB: &str = "install";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        let order: Self = muster_input::read_as(body)?;
        let batch =
            (order.power || order.virtual_media).then(|| batch(order.batch.clone(), order.at_once));
        Ok(Action::Install(order, batch))
    }
}

impl Change for PowerAll {
    const VERB: &str = "power";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(Action::Power(
            PowerRequest::Plain(order.action),
            batch(order.batch, order.at_once),
        ))
    }
}

impl Change for BiosAll {
    const VERB: &str = "bios";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(Action::Power(
            PowerRequest::Bios,
            batch(order.batch, order.at_once),
        ))
    }
}

impl Change for FirmwareAll {
    const VERB: &str = "firmware";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(Action::Power(
            PowerRequest::Firmware(order.update),
            batch(order.batch, order.at_once),
        ))
    }
}

fn batch(name: Option<String>, at_once: Option<u32>) -> Batch {
    Batch {
        name: name.unwrap_or_else(|| uuid::Uuid::new_v4().to_string()),
        at_once: at_once.unwrap_or(Batch::AT_ONCE),
    }
}

impl Change for LabelAll {
    const VERB: &str = "label";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        muster_input::read_as(body).map(Action::Label)
    }
}

impl Change for DeleteAll {
    const VERB: &str = "delete";

    fn action(_: Resource, body: Node) -> Result<Action, Problem> {
        muster_input::parse(body.into()).map(|Self {}| Action::Delete)
    }
}

impl Change for PatchAll {
    const VERB: &str = "patch";

    fn action(resource: Resource, mut body: Node) -> Result<Action, Problem> {
        let Resource::Objects(kind) = resource else {
            return Err(Problem::new(Code::Invalid, "only objects can be patched"));
        };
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
        muster_input::parse(body.into()).map(|DeleteAll {}| Action::Patch(Patch::Merge(changes)))
    }
}

impl Action {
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
                warnings = warnings_of(app, rights, settled.objects(), &[]).await;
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
                let deleted = [(kind, key)];
                report = trial::before_write(app, rights, &[], &deleted, force).await?;
                warnings = warnings_of(app, rights, &[], &deleted).await;
            }
            (Self::Power(request, batch), Object::Machine(machine)) => {
                let order = request.command(app, rights, machine, batch)?;
                redfish::check(app, rights, &order)?;
                commands.push(allowed(order.into())?);
                if app
                    .cluster
                    .read(|state| state.power(machine.uuid).is_some_and(|it| it.had(batch)))
                {
                    return Ok(None);
                }
            }
            (Self::Install(order, batch), Object::Machine(machine)) => {
                commands.push(allowed(Command::OrderInstall {
                    machine: machine.uuid,
                    bootenv: order.bootenv.clone(),
                    attempts: order.attempts,
                })?);
                if batch.is_some() {
                    let netboot =
                        PowerCommand::netboot(machine.uuid, order.virtual_media, batch.clone());
                    redfish::check(app, rights, &netboot)?;
                    commands.push(allowed(netboot.into())?);
                }
                if !is_needed(order, app, machine) {
                    if !batch
                        .as_ref()
                        .is_some_and(|it| awaits_netboot(it, app, machine))
                    {
                        return Ok(None);
                    }
                    commands.retain(|it| !matches!(it, Command::OrderInstall { .. }));
                }
                if order.virtual_media {
                    boot_iso::check(app, machine.uuid).await?;
                } else {
                    warnings = dhcp_notes::before_install(
                        &app.cluster,
                        rights,
                        machine.uuid,
                        &order.bootenv,
                    );
                }
                report =
                    trial::before_install(app, rights, machine.uuid, &order.bootenv, force).await?;
            }
            (Self::Label(LabelAll { labels }), Object::Machine(machine)) => {
                commands.push(allowed(labelling(machine.uuid, labels))?);
                if labels
                    .0
                    .iter()
                    .all(|(name, value)| machine.labels.get(name) == value.as_ref())
                {
                    return Ok(None);
                }
            }
            (Self::Install(..) | Self::Power(..) | Self::Label(_), _) => return Ok(None),
        }
        Ok(Some(Plan {
            command: Command::Many(commands),
            if_match: None,
            report,
            warnings,
        }))
    }
}

/// Whom a change hurts, and what may be a mistake in it.
async fn warnings_of(
    app: &App,
    rights: &Rights,
    written: &[Object],
    deleted: &[(ObjectKind, String)],
) -> Vec<Warning> {
    let proposed = Proposed::new(written, deleted);
    let hurts = prepare::hurts(rights, &app.cluster, &proposed).await;
    let of_objects = app
        .cluster
        .read(|state| prepare::warnings_for(rights, state, written));
    [hurts, of_objects].concat()
}

/// A repeated call must not wipe a machine that has finished in the meantime.
fn is_needed(order: &InstallAll, app: &App, machine: &Machine) -> bool {
    app.cluster.read(|state| {
        let last = state
            .install(machine.uuid)
            .filter(|it| it.bootenv == order.bootenv);
        last.is_none_or(|last| match last.phase {
            // The old cluster may have finished a suspended one.
            InstallPhase::Armed | InstallPhase::Open => last.is_suspended() && order.reinstall,
            InstallPhase::Installed | InstallPhase::Unconfirmed => order.reinstall,
            InstallPhase::Failed | InstallPhase::Cancelled => true,
        })
    })
}

/// Whether its install was ordered before, and nothing boots it yet.
fn awaits_netboot(batch: &Batch, app: &App, machine: &Machine) -> bool {
    app.cluster.read(|state| {
        let power = state.power_or_blank(machine.uuid);
        let is_armed = state
            .install(machine.uuid)
            .is_some_and(|it| it.phase == InstallPhase::Armed && !it.is_suspended());
        let is_under_way = power.order.as_ref().is_some_and(|it| {
            it.ended.is_none()
                || it.phase == PowerPhase::Done
                    && it.install.map(|(order, _)| order)
                        == state.install(machine.uuid).map(|it| it.order)
        });
        is_armed && !is_under_way && !power.had(batch)
    })
}
