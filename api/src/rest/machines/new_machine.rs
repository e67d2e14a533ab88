//! The machine that an install with `macs` creates. It is checked as any other new machine.

use muster_input::Draft;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Mac, Machine, Object, ObjectKind};
use muster_types::query::Force;
use muster_types::{Code, Problem};
use serde_json::json;
use uuid::Uuid;

use crate::App;
use crate::rest::lookup;
use crate::rest::write::settle::{admitted, settle};

/// The machine to create. It has its UUID already, so that the same write can install it.
pub async fn prepare(
    app: &App,
    permissions: &Permissions,
    name: &str,
    macs: &[Mac],
) -> Result<Machine, Problem> {
    let draft = Draft::new(
        Some(ObjectKind::Machine),
        json!({"name": name, "macs": macs}),
    )?;
    let draft = admitted(app, permissions, name, draft, PutMode::Create).await?;
    match settle(
        app,
        permissions,
        draft,
        PutMode::Create,
        Force { force: false },
    )?
    .object
    {
        Object::Machine(machine) => Ok(Machine {
            uuid: Uuid::new_v4(),
            ..machine
        }),
        _ => Err(Problem::new(
            Code::Internal,
            "the new object is not a machine",
        )),
    }
}

/// Whether the request names a new machine. An existing one with other MACs is refused: it is not the one to erase.
pub fn is_needed(
    app: &App,
    permissions: &Permissions,
    key: &str,
    macs: &[Mac],
) -> Result<bool, Problem> {
    if macs.is_empty() {
        return Ok(false);
    }
    app.cluster.read(|state| {
        let Ok(machine) = lookup::machine(permissions, state, key) else {
            return Ok(true);
        };
        permissions.require(Verb::Read, &AccessTarget::machine(machine).field("macs"))?;
        let Some(other) = macs.iter().find(|mac| !machine.macs.contains(mac)) else {
            return Ok(false);
        };
        let detail = format!(
            "machine `{0}` exists, and does not have the MAC {other}; choose another name, or correct its MACs with \
             `muster machines edit {0}`",
            machine.name
        );
        Err(Problem::new(Code::Conflict, detail))
    })
}
