//! The plan of a destructive request: which machines lose an OS, which are new, and which are skipped.

use std::collections::BTreeMap;

use muster_types::lifecycle::{PlannedEffect, PlannedMachine};

use crate::confirm;

/// Prints a line for the machines with the same effect and reason, on standard error.
pub fn tell<'a>(plan: impl IntoIterator<Item = &'a PlannedMachine>) {
    let mut groups = BTreeMap::<(&str, &str), Vec<String>>::new();
    for PlannedMachine {
        machine,
        effect,
        detail,
        ..
    } in plan
    {
        let effect = match effect {
            PlannedEffect::LosesOs => "loses its OS",
            other => other.as_str(),
        };
        groups
            .entry((effect, detail))
            .or_default()
            .push(machine.clone());
    }
    for ((effect, detail), machines) in groups {
        eprintln!(
            "muster: {effect}: {} ({detail})",
            confirm::some_of(&machines)
        );
    }
}

/// Whether a machine of a plan loses an OS.
pub fn erases_os(plan: &[PlannedMachine]) -> bool {
    plan.iter()
        .any(|planned| planned.effect == PlannedEffect::LosesOs)
}

/// On a terminal, a plan takes the place of the changed fields. `-o wide` shows both.
pub fn needs_diff(context: &crate::Context, has_plan: bool) -> bool {
    !(has_plan && context.printer.is_brief())
}
