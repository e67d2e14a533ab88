use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, Machine, ObjectKind, Reference, SecretField};
use crate::Mark;
use crate::command::Rejection;
use crate::records::Sealed;
use crate::rules::invalid;
use crate::state::State;
use crate::values::{Bmc, Mac, address};

/// A machine of which only the serial is known. It becomes a machine when discovery finds this serial.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The name that the machine gets.
    #[schemars(extend("examples" = ["m9"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Comes in March"]))]
    pub description: Option<String>,
    /// Its serial, or service tag. Letter case does not count.
    #[schemars(extend("examples" = ["7XK2Q53"]))]
    pub serial: String,
    /// The address to reserve for it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "address::maybe"
    )]
    #[schemars(extend("examples" = ["10.77.0.59"]))]
    pub address: Option<Ipv4Addr>,
    /// Its profiles.
    #[serde(default)]
    #[schemars(extend("examples" = [["web"]]))]
    pub profiles: Vec<String>,
    /// Its labels.
    #[serde(default)]
    #[schemars(extend("examples" = [{"rack": "r1"}]))]
    pub labels: BTreeMap<String, String>,
    /// Its BMC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [Machine::bmc_example()]))]
    pub bmc: Option<Box<Bmc>>,
}

impl Expected {
    /// The machine that it becomes, without its MACs.
    pub fn machine(&self) -> Machine {
        Machine {
            name: self.name.clone(),
            description: self.description.clone(),
            profiles: self.profiles.clone(),
            labels: self.labels.clone(),
            bmc: self.bmc.clone(),
            ..Machine::default()
        }
    }
}

impl KindOfObject for Expected {
    const ONE: &'static str = "expected";
    const MANY: &'static str = "expected";
    const GROUP: HelpGroup = HelpGroup::AddMachines;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Machine, ObjectKind::Profile];
    const SUMMARY: &'static str = "machines that wait until discovery finds their serial";
    const COLUMNS: &'static [&'static str] = &["name", "serial", "address", "labels", "available"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        self.profiles
            .iter()
            .map(|it| Reference::needed(ObjectKind::Profile, it))
            .chain(Reference::to_driver(self.bmc.as_deref()))
    }

    fn secret(&mut self) -> Option<SecretField<'_>> {
        self.bmc.as_deref_mut().and_then(SecretField::of_bmc)
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        Vec::from_iter(SecretField::sealed_in_bmc(self.bmc.as_deref()))
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        // No machine has this MAC.
        let machine = Machine {
            macs: vec![Mac([0xff; 6])],
            ..self.machine()
        };
        let mut found = machine.against(state);
        if Mark::of_real_serial(&self.serial).is_none() {
            let problem = format!(
                "`{}` is what many machines have in place of a serial",
                self.serial
            );
            found.push(invalid("serial", &problem));
        }
        if let Some(other) = state
            .expected(&self.serial)
            .filter(|it| it.name != self.name)
        {
            let why = format!(
                "serial {} belongs to the expected machine `{}`",
                self.serial, other.name
            );
            found.push(Rejection::Conflict(why));
        }
        found
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let taken = state.get::<Machine>(&self.name);
        let taken =
            taken.map(|it| format!("machine `{}` exists already; delete this entry", it.name));
        state
            .broken(self.references())
            .into_iter()
            .chain(taken)
            .collect()
    }
}
