//! `muster machines interfaces`: the NICs, bonds, bridges and VLANs of a machine, with their addresses.

use muster_client::ApiCall;
use muster_types::interfaces::{GET_MACHINE_INTERFACES, MachineInterfaces, NetworkInterface};

use crate::output::with_header;
use crate::requests::{read, warn};
use crate::resource::{Machines, each};
use crate::{CliError, Context};

const HEADER: [&str; 5] = ["NAME", "TYPE", "MAC", "MEMBERS", "ADDRESSES"];

pub async fn run(context: &Context, machines: &Machines) -> Result<(), CliError> {
    let ask = async |machine: &str| {
        let call = ApiCall::to(&GET_MACHINE_INTERFACES, &[machine]);
        Ok(context.client.json(call).await?)
    };
    each::show(context, machines, ask, |answer| {
        print(context, &read(answer)?)
    })
    .await
}

fn print(context: &Context, found: &MachineInterfaces) -> Result<(), CliError> {
    let primary = found.primary_address.as_deref();
    let rows = found.interfaces.iter();
    let rows = rows.map(|interface| row(interface, primary));
    context.printer.text(&with_header(&HEADER, rows))?;
    warn(&found.warnings);
    Ok(())
}

fn row(interface: &NetworkInterface, primary: Option<&str>) -> Vec<String> {
    let addresses: Vec<String> = interface
        .addresses
        .iter()
        .map(|found| match primary == Some(&found.address) {
            true => format!("{} ({}, primary)", found.address, found.source),
            false => format!("{} ({})", found.address, found.source),
        })
        .collect();
    vec![
        interface.name.clone().unwrap_or_else(|| "-".to_owned()),
        interface.interface_type.clone(),
        interface.mac.clone().unwrap_or_default(),
        interface.members.join(","),
        addresses.join(", "),
    ]
}
