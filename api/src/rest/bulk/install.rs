//! What a bulk install does to one machine.

use muster_site::prepare::Warning;
use muster_site::{dhcp_notes, view};
use muster_storage::Command;
use muster_storage::access::Permissions;
use muster_storage::command::{PowerCommand, PutMode};
use muster_storage::model::{
    Batch, InstallPhase, Machine, Object, ObjectKind, PowerPhase, StoredRecord,
};
use muster_types::Problem;
use muster_types::bulk::InstallAll;
use muster_types::query::Force;

use super::action::{BulkPlan, Decision};
use crate::App;
use crate::rest::machines::install_inputs::InstallInputs;
use crate::rest::machines::{boot_iso, redfish};
use crate::rest::write::{permit, trial};

/// `batch` is that of the netboots, if the order has power.
pub async fn plan(
    app: &App,
    permissions: &Permissions,
    record: &StoredRecord<Object>,
    order: &InstallAll,
    batch: Option<&Batch>,
    force: Force,
) -> Result<Decision, Problem> {
    let Object::Machine(stored) = &record.object else {
        return Ok(Decision::Unchanged);
    };
    let (machine, bootenv, cluster) = (stored.uuid, &order.bootenv, &app.cluster);
    let allowed = |command| permit::command(app, permissions, &command).map(|()| command);
    let mut commands = vec![allowed(Command::OrderInstall {
        machine,
        bootenv: bootenv.clone(),
        attempts: order.attempts,
    })?];
    let virtual_media = order.virtual_media
        || order.power && cluster.read(|state| state.boots_by_virtual_media(machine));
    if batch.is_some() {
        let netboot = PowerCommand::netboot(machine, virtual_media, batch.cloned());
        redfish::check(app, permissions, &netboot)?;
        commands.push(allowed(netboot.into())?);
    }
    let mut inputs = InstallInputs::read(
        app,
        permissions,
        &order.ssh_keys,
        order.user_data.as_deref(),
    )?;
    if let Some(why) =
        cluster.read(|state| state.why_install_skips(machine, bootenv, order.reinstall))
    {
        if !batch.is_some_and(|batch| awaits_netboot(batch, app, stored)) {
            return Ok(Decision::Skip(
                cluster.read(|state| view::spared(state, machine, &why)),
            ));
        }
        commands.retain(|command| !matches!(command, Command::OrderInstall { .. }));
        inputs = None;
    }
    let mut given = stored.clone();
    if let Some(inputs) = &inputs {
        given = inputs.given_to(app, permissions, stored, bootenv)?;
        commands.insert(0, inputs.put(app, permissions, &given, PutMode::Replace)?);
    }
    let mut plan = BulkPlan::new(record, commands);
    if virtual_media {
        boot_iso::check(app, machine).await?;
    } else {
        plan.warnings = dhcp_notes::before_install(cluster, permissions, machine, bootenv);
    }
    let of_inputs = inputs.into_iter().flat_map(|inputs| inputs.warnings);
    plan.warnings.extend(of_inputs.map(|text| Warning {
        kind: ObjectKind::Machine,
        key: stored.name.clone(),
        text,
    }));
    plan.report = trial::before_install(app, permissions, &given, bootenv, force).await?;
    Ok(plan.into())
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
