//! What a machine may ask of its power driver.

use crate::compat::Feature;
use crate::state::table::State;
use crate::{DriverProtocol, Mac, Machine, PowerAction, PowerDriver};

impl State {
    /// The power driver of a machine and its id there, or why it cannot use them. None if it names no driver.
    pub fn driver_of<'a>(
        &'a self,
        machine: &'a Machine,
    ) -> Option<Result<(&'a PowerDriver, &'a str), String>> {
        let (name, id) = (machine.driver()?, &machine.bmc.as_ref()?.address);
        Some(match self.get::<PowerDriver>(name) {
            None => Err(format!(
                "driver `{name}` does not exist; see `muster drivers list`"
            )),
            Some(driver) if !allows(driver, id) => Err(format!(
                "`{id}` is not among the `ids` of driver `{name}`; correct `bmc.address`"
            )),
            Some(driver)
                if driver.protocol == DriverProtocol::Wol
                    && self.woken_macs(machine, driver, id).is_empty() =>
            {
                Err(
                    "for Wake-on-LAN, `bmc.address` must be one of the machine's own MACs"
                        .to_owned(),
                )
            }
            Some(driver) => Ok((driver, id)),
        })
    }

    /// The MACs to which Wake-on-LAN goes. They are always the machine's own, so that no other machine wakes.
    pub fn woken_macs(&self, machine: &Machine, driver: &PowerDriver, id: &str) -> Vec<Mac> {
        match id.parse() {
            Ok(mac) if machine.macs.contains(&mac) => vec![mac],
            // The NIC was replaced, and nothing tells which one listens now.
            Ok(_) if self.supports(Feature::WakeReplacedNics) => {
                let macs = machine.macs.iter().copied();
                macs.filter(|mac| allows(driver, &mac.to_string()))
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// Why the driver of a machine cannot do an action. None if it can, or if the machine names no driver.
    pub fn driver_refusal(&self, machine: &Machine, action: PowerAction) -> Option<String> {
        match self.driver_of(machine)? {
            Ok((driver, _)) => driver.protocol.refusal(action).map(str::to_owned),
            Err(why) => Some(why),
        }
    }

    /// Whether a machine can be restarted without its agent.
    pub fn can_be_restarted(&self, machine: &Machine) -> bool {
        machine.bmc.is_some() && !self.can_only_wake(machine)
    }

    /// Whether a machine can be powered on, but neither powered off nor asked for its state.
    pub fn can_only_wake(&self, machine: &Machine) -> bool {
        let driver = machine
            .driver()
            .and_then(|name| self.get::<PowerDriver>(name));
        driver.is_some_and(|driver| driver.protocol == DriverProtocol::Wol)
    }
}

fn allows(driver: &PowerDriver, id: &str) -> bool {
    driver.ids.is_empty() || driver.ids.iter().any(|allowed| allowed == id)
}
