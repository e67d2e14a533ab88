//! A machine that has a BMC, and no MAC yet. Its BMC or the discovery system tells its MACs.

use uuid::Uuid;

use crate::command::{PutMode, Rejection};
use crate::state::table::{Context, State};
use crate::{DiscoveryReport, Mac, Machine, Mark, Object, Power, PowerAction};

impl State {
    /// The machine without a MAC that has the serial of a report, if the report has nothing of any other machine.
    pub fn awaited_machine(&self, sighting: &DiscoveryReport) -> Option<&Machine> {
        let like = self
            .likeness(sighting)
            .filter(|like| !like.is_former && !like.is_tie)?;
        let machine = self.get::<Machine>(&like.machine)?;
        let serial = Mark::of_real_serial(&sighting.hardware.serial)?;
        (machine.macs.is_empty() && like.marks == [serial]).then_some(machine)
    }

    /// Why a BMC is not the one that the label `serial` means. That counts while the machine has no MAC, and for its volumes.
    pub(super) fn unexpected_serial(&self, machine: &Machine, serial: &str) -> Option<String> {
        let order = self.power(machine.uuid).and_then(Power::open_order);
        let changes_volumes = order.is_some_and(|order| order.action == PowerAction::Raid);
        let wanted =
            Mark::of_label(machine).filter(|_| machine.macs.is_empty() || changes_volumes)?;
        (Mark::of_real_serial(serial)? != wanted).then(|| {
            format!("its BMC says the serial {serial}, and its label `serial` says another; correct the label or `bmc.address`")
        })
    }

    pub(super) fn take_macs(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        address: &str,
        macs: &[Mac],
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(uuid)?;
        let is_current = machine
            .bmc
            .as_ref()
            .is_some_and(|bmc| bmc.address == address);
        if !machine.macs.is_empty() || !is_current || self.foreign_bmc(machine).is_some() {
            return Ok(());
        }
        let machine = Object::Machine(Machine {
            macs: macs.to_vec(),
            ..machine.clone()
        });
        self.store_object(context, &machine, PutMode::Replace)
            .map(drop)
    }
}
