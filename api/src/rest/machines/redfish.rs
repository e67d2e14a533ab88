//! Refuses a power action that needs Redfish if the BMC is used by IPMI, before anything is written.

use muster_bmc::{NEEDS_REDFISH, protocol_in_use};
use muster_storage::access::Permissions;
use muster_storage::command::PowerCommand;
use muster_storage::model::BmcProtocol;
use muster_types::{Code, Problem};

use crate::App;
use crate::rest::write::permit;

pub fn check(app: &App, permissions: &Permissions, command: &PowerCommand) -> Result<(), Problem> {
    let PowerCommand::Change { machine, .. } = command else {
        return Ok(());
    };
    let protocol = app.cluster.read(|state| {
        let bmc = state.machine_with_uuid(*machine)?.bmc.as_ref()?;
        Some(protocol_in_use(bmc.place().ok()?.protocol, bmc.certificate))
    });
    if protocol != Some(BmcProtocol::Ipmi) {
        return Ok(());
    }
    // Only a user who may request the action learns about the BMC.
    permit::command(app, permissions, &command.clone().into())?;
    Err(Problem::new(Code::Conflict, NEEDS_REDFISH))
}
