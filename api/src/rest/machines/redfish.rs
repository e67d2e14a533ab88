//! Refuses a change through a BMC before anything is written: if the BMC is used by IPMI, or may get no new password now.

use muster_bmc::NEEDS_REDFISH;
use muster_storage::access::Permissions;
use muster_storage::command::PowerCommand;
use muster_storage::model::{BmcChange, BmcProtocol};
use muster_types::{Code, Problem};

use crate::App;
use crate::rest::write::permit;

pub fn check(app: &App, permissions: &Permissions, command: &PowerCommand) -> Result<(), Problem> {
    let PowerCommand::Change {
        machine, change, ..
    } = command
    else {
        return Ok(());
    };
    let refusal = app.cluster.read(|state| {
        let machine = state.machine_with_uuid(*machine)?;
        let bmc = machine.bmc.as_ref()?;
        match BmcProtocol::in_use(bmc.place().ok()?.protocol, bmc.certificate) {
            BmcProtocol::Ipmi => Some(NEEDS_REDFISH),
            BmcProtocol::Redfish if *change == BmcChange::NewPassword => {
                state.why_no_new_password(machine)
            }
            BmcProtocol::Redfish => None,
        }
    });
    let Some(why) = refusal else {
        return Ok(());
    };
    // Only a user who may request the action learns about the BMC.
    permit::command(app, permissions, &command.clone().into())?;
    Err(Problem::new(Code::Conflict, why))
}
