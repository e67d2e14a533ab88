//! The health of the system that was read last, and of its chassis where the system does not sum them up.

use std::time::Duration;

use muster_model::{BmcCause, BmcProblem, HealthLevel, HealthReport, printable};
use serde_json::Value;
use tokio::time::timeout;

use super::hardware::{last_segment, text};
use super::quirks::{PartHealth, Quirks};
use super::{Redfish, is_accelerator, items, linked, links};

/// The most chassis that are read, and the time for all of them. A server with many GPUs has about 50.
const CHASSIS: (usize, Duration) = (128, Duration::from_secs(15));

/// The most faults that are stored for a machine.
const FAULTS_MAX: usize = 8;

pub(super) fn level_of(word: &str) -> Option<HealthLevel> {
    match word.to_ascii_lowercase().as_str() {
        "ok" => Some(HealthLevel::Ok),
        "warning" | "degraded" => Some(HealthLevel::Warning),
        "critical" | "error" => Some(HealthLevel::Critical),
        _ => None,
    }
}

/// The worse of a resource's own health and that of its parts.
fn health_of(resource: &Value) -> Option<HealthLevel> {
    let level = |name: &str| level_of(resource["Status"][name].as_str()?);
    level("HealthRollup").max(level("Health"))
}

fn faulty_parts(system: &Value, place: &PartHealth) -> Vec<String> {
    let mut names = Vec::new();
    let parts = system.pointer(&place.path).and_then(Value::as_object);
    let suffix = place.suffix.as_deref();
    for (key, part) in parts.into_iter().flatten() {
        let (name, level) = match suffix.and_then(|suffix| key.strip_suffix(suffix)) {
            Some(name) => (name, part.as_str().and_then(level_of)),
            None => (key.trim_end_matches("Summary"), health_of(part)),
        };
        if level > Some(HealthLevel::Ok) && !place.skip.contains(key) {
            names.push(printable(name));
        }
    }
    names
}

fn faults(system: &Value, quirks: &Quirks) -> Vec<String> {
    let mut faults = faulty_parts(system, &PartHealth::default());
    if let Some(place) = &quirks.part_health {
        faults.extend(faulty_parts(system, place));
    }
    let conditions = items(&system["Status"]["Conditions"]).iter();
    faults.extend(conditions.filter_map(|condition| text(&condition["Message"])));
    faults
}

/// A chassis counts unless it is absent, or names only other machines.
fn belongs_to(system: &str, chassis: &Value) -> bool {
    let owners = links(&chassis["Links"]["ComputerSystems"]);
    let is_ours =
        |owner: &String| is_accelerator(owner) || last_segment(owner) == last_segment(system);
    chassis["Status"]["State"] != "Absent" && (owners.is_empty() || owners.iter().any(is_ours))
}

impl Redfish {
    /// None also if no fault was found, but a chassis could not be read.
    pub async fn health(&mut self) -> Option<HealthReport> {
        let quirks = self.system_quirks();
        let mut report = HealthReport {
            level: health_of(&self.system)?,
            faults: faults(&self.system, &quirks),
        };
        let lacks_rollup = self.system["Status"].get("HealthRollup").is_none();
        if quirks.chassis_health.unwrap_or(lacks_rollup) {
            let read = timeout(CHASSIS.1, self.add_chassis(&mut report)).await;
            // A user who may not read the chassis still gets the health of the system.
            let is_whole = read.is_ok_and(|read| {
                read.err()
                    .is_none_or(|problem| problem.cause == BmcCause::Login)
            });
            if !is_whole && report.level == HealthLevel::Ok {
                return None;
            }
        }
        report.faults.sort();
        report.faults.dedup();
        report.faults.truncate(FAULTS_MAX);
        Some(report)
    }

    async fn add_chassis(&mut self, report: &mut HealthReport) -> Result<(), BmcProblem> {
        let (root, system) = (self.root().await?, self.find_system().await?);
        let paths = self.client.members(linked(&root["Chassis"])).await?;
        let mut outcome = Ok(());
        for path in paths.into_iter().take(CHASSIS.0) {
            let chassis = match self.client.content(Some(path.clone())).await {
                Err(problem) if !self.client.is_away(&problem) => {
                    outcome = Err(problem);
                    continue;
                }
                read => read?,
            };
            let fault = health_of(&chassis).filter(|level| *level > HealthLevel::Ok);
            if let Some(level) = fault.filter(|_| belongs_to(&system, &chassis)) {
                report.level = report.level.max(level);
                report.faults.push(printable(last_segment(&path)));
            }
        }
        outcome
    }
}
