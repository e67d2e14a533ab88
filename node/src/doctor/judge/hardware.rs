//! Hardware faults, and machines of one model that differ in their firmware.

use super::super::machines::Machines;
use super::cluster::MANY;
use super::{Finding, Severity, found};

pub fn findings(facts: &Machines) -> Vec<Finding> {
    let faults = facts.faulty.iter().rev().map(|(level, names)| {
        let finding = match names.as_slice() {
            [name] => format!("the hardware health of `{name}` is `{level}`"),
            _ => format!(
                "the hardware health of {} machines is `{level}`",
                names.len()
            ),
        };
        let next = format!("see `muster machines health --events --where health.status={level}`");
        found(
            Severity::Warning,
            "hardware",
            finding,
            "a part has failed, or may fail soon",
            next,
        )
    });
    let mixed = facts
        .mixed_firmware
        .iter()
        .take(MANY)
        .map(|(model, component, count)| {
            found(
                Severity::Note,
                "firmware",
                format!(
                    "machines of the model `{model}` run {count} {} versions",
                    component.to_uppercase()
                ),
                "some may have missed an update",
                "compare them with `muster machines firmware list --cached`",
            )
        });
    faults.chain(mixed).collect()
}
