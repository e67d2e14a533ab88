//! What a bulk request does to each object.

use muster_input::Draft;
use muster_input::read::InputNode;
use muster_site::prepare::{self, Proposed, Warning};
use muster_site::query::{Condition, Item};
use muster_site::view;
use muster_storage::access::Permissions;
use muster_storage::command::{LifecycleCommand, PowerCommand, PutMode};
use muster_storage::model::{
    Batch, BmcChange, LeaseState, Listed as _, Machine, Object, ObjectKind, PowerAction,
    ServiceNote, StoredRecord,
};
use muster_storage::{Command, Revision, State};
use muster_types::bulk::{
    BiosAll, DeleteAll, FirmwareAll, InstallAll, LabelAll, PatchAll, PowerAll, RaidAll,
    RotatePasswordAll,
};
use muster_types::lifecycle::{MaintainAll, PlannedMachine, RetireAll};
use muster_types::query::Force;
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use super::super::write::{Caller, permit};
use crate::App;
use crate::rest::machines::bios::wanted_bios;
use crate::rest::machines::installs::labelling;
use crate::rest::machines::raid::raid_change;
use crate::rest::machines::redfish;
use crate::rest::objects::patch::Patch;
use crate::rest::write::trial::{self, WriteTrialReport};

pub enum BulkAction {
    Patch(Patch),
    Delete,
    /// With the batch of its netboots, if it has power.
    Install(InstallAll, Option<Batch>),
    Power(PowerRequest, Batch),
    Label(LabelAll),
    /// With the reason, or none to end it.
    Maintain(Option<String>),
    /// With the reason, or none to undo it.
    Retire(Option<String>),
}

/// The power action that each machine gets.
pub enum PowerRequest {
    Plain(PowerAction),
    Bios,
    Password,
    Raid { may_erase: bool },
    Firmware(muster_storage::model::FirmwareUpdate),
}

impl PowerRequest {
    fn command(
        &self,
        app: &App,
        permissions: &Permissions,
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
            Self::Bios => BmcChange::Bios(wanted_bios(app, permissions, machine)?),
            Self::Password => BmcChange::NewPassword,
            Self::Raid { may_erase } => raid_change(app, permissions, machine, *may_erase)?,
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
pub struct BulkPlan {
    pub command: Command,
    pub if_match: Option<Revision>,
    pub report: Option<WriteTrialReport>,
    pub warnings: Vec<Warning>,
    /// Warnings about the whole request.
    pub notes: Vec<String>,
}

/// What becomes of one object.
pub enum Decision {
    Write(Box<BulkPlan>),
    /// It is already as it should be.
    Unchanged,
    Skip(PlannedMachine),
}

impl BulkPlan {
    /// These commands, if the object is still as it was selected.
    pub fn new(record: &StoredRecord<Object>, commands: Vec<Command>) -> Self {
        let unchanged = Command::Expect {
            kind: record.object.kind(),
            key: record.object.key(),
            revision: record.revision,
        };
        Self::of(Command::Many([vec![unchanged], commands].concat()))
    }

    fn of(command: Command) -> Self {
        Self {
            command,
            if_match: None,
            report: None,
            warnings: Vec::new(),
            notes: Vec::new(),
        }
    }

    pub fn write_if(self, is_needed: bool) -> Decision {
        if is_needed {
            self.into()
        } else {
            Decision::Unchanged
        }
    }
}

impl From<BulkPlan> for Decision {
    fn from(plan: BulkPlan) -> Self {
        Self::Write(Box::new(plan))
    }
}

/// The part of a request that is not its selector.
pub trait BulkChange: 'static {
    /// The last part of the path.
    const VERB: &str;

    fn action(resource: Resource, body: InputNode) -> Result<BulkAction, Problem>;
}

impl BulkChange for InstallAll {
    const VERB: &str = "install";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        let batch =
            (order.power || order.virtual_media).then(|| batch(order.batch.clone(), order.at_once));
        Ok(BulkAction::Install(order, batch))
    }
}

impl BulkChange for PowerAll {
    const VERB: &str = "power";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(BulkAction::Power(
            PowerRequest::Plain(order.action),
            batch(order.batch, order.at_once),
        ))
    }
}

impl BulkChange for BiosAll {
    const VERB: &str = "bios";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(BulkAction::Power(
            PowerRequest::Bios,
            batch(order.batch, order.at_once),
        ))
    }
}

impl BulkChange for RotatePasswordAll {
    const VERB: &str = "rotate-password";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(BulkAction::Power(
            PowerRequest::Password,
            batch(order.batch, order.at_once),
        ))
    }
}

impl BulkChange for RaidAll {
    const VERB: &str = "raid";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        let request = PowerRequest::Raid {
            may_erase: order.erase,
        };
        Ok(BulkAction::Power(
            request,
            batch(order.batch, order.at_once),
        ))
    }
}

impl BulkChange for FirmwareAll {
    const VERB: &str = "firmware";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        let order: Self = muster_input::read_as(body)?;
        Ok(BulkAction::Power(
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

impl BulkChange for LabelAll {
    const VERB: &str = "label";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        muster_input::read_as(body).map(BulkAction::Label)
    }
}

impl BulkChange for MaintainAll {
    const VERB: &str = "maintenance";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        muster_input::read_as(body)
            .map(|Self { reason, end }| BulkAction::Maintain((!end).then_some(reason)))
    }
}

impl BulkChange for RetireAll {
    const VERB: &str = "retire";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        muster_input::read_as(body)
            .map(|Self { reason, undo }| BulkAction::Retire((!undo).then_some(reason)))
    }
}

impl BulkChange for DeleteAll {
    const VERB: &str = "delete";

    fn action(_: Resource, body: InputNode) -> Result<BulkAction, Problem> {
        muster_input::parse(body.into()).map(|Self {}| BulkAction::Delete)
    }
}

impl BulkChange for PatchAll {
    const VERB: &str = "patch";

    fn action(resource: Resource, mut body: InputNode) -> Result<BulkAction, Problem> {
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
        muster_input::parse(body.into())
            .map(|DeleteAll {}| BulkAction::Patch(Patch::Merge(changes)))
    }
}

impl BulkAction {
    /// Says so if the item is a machine that the condition of the request skips.
    pub fn spares(
        &self,
        state: &State,
        item: &Item,
        condition: &Condition,
    ) -> Option<PlannedMachine> {
        let Item::Object(record) = item else {
            return None;
        };
        // These are meant for machines that are out of service.
        if matches!(self, Self::Maintain(None) | Self::Retire(None)) {
            return None;
        }
        let machine = Machine::of(&record.object)?.uuid;
        let out = condition.skips(state, machine)?;
        Some(view::spared(state, machine, out.why()))
    }

    /// Permissions are checked also for an item that needs no change, or `unchanged` would tell that a guess is right.
    pub async fn plan(
        &self,
        app: &App,
        caller: &Caller,
        item: &Item,
        force: Force,
    ) -> Result<Decision, Problem> {
        let permissions = caller.permissions();
        match (self, item) {
            (Self::Patch(patch), Item::Object(record)) => {
                plan_patch(app, caller, record, patch, force).await
            }
            (Self::Delete, Item::Object(record)) => {
                plan_delete(app, permissions, record, force).await
            }
            (Self::Install(order, batch), Item::Object(record)) => {
                super::install::plan(app, permissions, record, order, batch.as_ref(), force).await
            }
            (_, Item::Object(record)) => self.plan_command(app, permissions, record),
            (Self::Delete, Item::Lease(record)) => {
                let command = Command::EndLease {
                    address: record.object.address,
                };
                permit::command(app, permissions, &command)?;
                let plan = BulkPlan {
                    if_match: Some(record.revision),
                    ..BulkPlan::of(command)
                };
                Ok(plan.write_if(record.object.free || record.object.state == LeaseState::Bound))
            }
            _ => Ok(Decision::Unchanged),
        }
    }

    /// The actions that are one command about a machine.
    fn plan_command(
        &self,
        app: &App,
        permissions: &Permissions,
        record: &StoredRecord<Object>,
    ) -> Result<Decision, Problem> {
        let Object::Machine(stored) = &record.object else {
            return Ok(Decision::Unchanged);
        };
        let (machine, cluster) = (stored.uuid, &app.cluster);
        let (command, is_needed) = match self {
            Self::Power(request, batch) => {
                let order = request.command(app, permissions, stored, batch)?;
                redfish::check(app, permissions, &order)?;
                (
                    order.into(),
                    !cluster
                        .read(|state| state.power(machine).is_some_and(|power| power.had(batch))),
                )
            }
            Self::Label(LabelAll { labels }) => {
                let mut wanted = labels.0.iter();
                (
                    labelling(machine, labels),
                    wanted.any(|(name, value)| stored.labels.get(name) != value.as_ref()),
                )
            }
            Self::Maintain(reason) => (
                LifecycleCommand::Maintenance {
                    machine,
                    reason: reason.clone(),
                }
                .into(),
                cluster.read(|state| {
                    ServiceNote::changes(state.maintenance(machine), reason.as_deref())
                }),
            ),
            Self::Retire(reason) => (
                LifecycleCommand::Retirement {
                    machine,
                    reason: reason.clone(),
                }
                .into(),
                cluster.read(|state| {
                    ServiceNote::changes(state.retirement(machine), reason.as_deref())
                }),
            ),
            Self::Patch(_) | Self::Delete | Self::Install(..) => return Ok(Decision::Unchanged),
        };
        permit::command(app, permissions, &command)?;
        Ok(BulkPlan::new(record, vec![command]).write_if(is_needed))
    }
}

async fn plan_patch(
    app: &App,
    caller: &Caller,
    record: &StoredRecord<Object>,
    patch: &Patch,
    force: Force,
) -> Result<Decision, Problem> {
    let (stored, permissions) = (&record.object, caller.permissions());
    let settled = patch
        .applied_to(app, caller, stored.kind(), &stored.key(), force)
        .await?;
    if settled.object == *stored && settled.mode != PutMode::SwitchBootenv {
        return Ok(Decision::Unchanged);
    }
    let report = trial::before_write(app, permissions, settled.objects(), &[], force).await?;
    let warnings = warnings_of(app, permissions, settled.objects(), &[]).await;
    let mut commands = settled.before;
    commands.push(Command::Put {
        object: settled.object,
        mode: settled.mode,
    });
    Ok(Decision::from(BulkPlan {
        report,
        warnings,
        ..BulkPlan::new(record, commands)
    }))
}

async fn plan_delete(
    app: &App,
    permissions: &Permissions,
    record: &StoredRecord<Object>,
    force: Force,
) -> Result<Decision, Problem> {
    let (kind, key) = (record.object.kind(), record.object.key());
    let deleted = [(kind, key.clone())];
    let command = Command::Delete { kind, key };
    permit::command(app, permissions, &command)?;
    Ok(Decision::from(BulkPlan {
        report: trial::before_write(app, permissions, &[], &deleted, force).await?,
        warnings: warnings_of(app, permissions, &[], &deleted).await,
        ..BulkPlan::new(record, vec![command])
    }))
}

/// Whom a change hurts, and what may be a mistake in it.
async fn warnings_of(
    app: &App,
    permissions: &Permissions,
    written: &[Object],
    deleted: &[(ObjectKind, String)],
) -> Vec<Warning> {
    let proposed = Proposed::new(written, deleted);
    let hurts = prepare::hurts(permissions, &app.cluster, &proposed).await;
    let of_objects = app
        .cluster
        .read(|state| prepare::warnings_for(permissions, state, written));
    [hurts, of_objects].concat()
}
