//! The plan of a destructive request: which machines lose an OS or data, which are new, and which are skipped.

use std::collections::BTreeMap;

use muster_model::NameOrder;
use muster_types::lifecycle::{PlannedEffect, PlannedMachine};

use crate::{confirm, terminal};

/// With more machines than this, a plan names no serials, so that machines with the same effect share a line.
const WITH_SERIALS_MAX: usize = 10;

/// Prints a line for the machines with the same effect and reason, on standard error.
pub fn tell<'a>(plan: impl IntoIterator<Item = &'a PlannedMachine>) {
    let mut plan = Vec::from_iter(plan);
    plan.sort_by(|one, other| NameOrder::Numbers.compare(&one.machine, &other.machine));
    let has_room = plan.len() <= WITH_SERIALS_MAX;
    let mut groups = BTreeMap::<(&str, &str, String), Vec<String>>::new();
    for line in plan {
        let effect = match &line.effect {
            PlannedEffect::LosesOs => "loses its OS",
            PlannedEffect::LosesData => "loses data",
            PlannedEffect::KeepsDisks => "keeps its disks",
            other => other.as_str(),
        };
        let disks = match &line.erases {
            Some(serials) if has_room && !serials.is_empty() => {
                format!("; erases {}", confirm::some_of(serials))
            }
            _ => String::new(),
        };
        groups
            .entry((effect, line.detail.as_str(), disks))
            .or_default()
            .push(line.machine.clone());
    }
    for ((effect, detail, disks), machines) in groups {
        eprintln!(
            "muster: {effect}: {} ({detail}){}",
            confirm::some_of(&machines),
            terminal::one_line(&disks)
        );
    }
}

/// Whether a machine of a plan loses an OS or other known data.
pub fn loses_data(plan: &[PlannedMachine]) -> bool {
    plan.iter().any(|planned| {
        matches!(
            planned.effect,
            PlannedEffect::LosesOs | PlannedEffect::LosesData
        )
    })
}

/// On a terminal, a plan takes the place of the changed fields. `-o wide` shows both.
pub fn needs_diff(context: &crate::Context, has_plan: bool) -> bool {
    !(has_plan && context.printer.is_brief())
}
