//! Stores changes of hardware health and firmware, and raises an alert when a machine gets worse.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use crate::event::{ChangeAction, Subject};
use crate::state::budgets::Budget;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Alert, AlertKind, FirmwareVersion, HardwareHealth, HealthLevel, HealthReading, NodeId,
    Timestamp,
};

impl State {
    /// What is stored of the health and the firmware of a machine.
    pub fn hardware_health(&self, machine: Uuid) -> HardwareHealth {
        match self.power.health.get(&machine) {
            Some(known) => HardwareHealth::clone(known),
            None => HardwareHealth {
                machine,
                ..HardwareHealth::default()
            },
        }
    }

    /// The health of a machine, if its BMC has reported one.
    pub fn health_level(&self, machine: Uuid) -> Option<HealthLevel> {
        self.power.health.get(&machine)?.level()
    }

    /// All machines of which health or firmware is stored.
    pub fn all_hardware_health(&self) -> impl Iterator<Item = &HardwareHealth> {
        self.power.health.values().map(Arc::as_ref)
    }

    /// Those of them that are not in maintenance. Only their faults need somebody's attention.
    pub fn health_in_service(&self) -> impl Iterator<Item = &HardwareHealth> {
        self.all_hardware_health()
            .filter(|health| self.maintenance(health.machine).is_none())
    }

    /// By model and by `bios` or `bmc`: how many machines run each version. An unknown model is empty.
    pub fn firmware_counts(&self) -> BTreeMap<(&str, &str), BTreeMap<&str, u64>> {
        let mut counts = BTreeMap::<_, BTreeMap<&str, u64>>::new();
        for HardwareHealth { firmware, .. } in self.all_hardware_health() {
            let model = firmware.model.as_deref().unwrap_or_default();
            for component in [FirmwareVersion::BIOS, FirmwareVersion::BMC] {
                if let Some(version) = firmware.version(component) {
                    let versions = counts.entry((model, component)).or_default();
                    *versions.entry(version).or_default() += 1;
                }
            }
        }
        counts
    }

    /// Whether a reading is worth a write.
    pub fn changes_health(&self, reading: &HealthReading) -> bool {
        self.health_after(reading, self.time()) != self.hardware_health(reading.machine)
    }

    /// What is known of a machine after a reading. One from its former BMC changes nothing.
    pub fn health_after(&self, reading: &HealthReading, now: Timestamp) -> HardwareHealth {
        let mut health = self.hardware_health(reading.machine);
        let machine = self.machine_with_uuid(reading.machine);
        let bmc = machine.and_then(|machine| machine.bmc.as_ref());
        if bmc.is_none_or(|bmc| bmc.address != reading.address) {
            return health;
        }
        if let Some(report) = &reading.report {
            if health.level() != Some(report.level) {
                health.since = Some(now);
            }
            health.report = Some(report.clone());
        }
        if let Some(firmware) = &reading.firmware
            && !self.is_overspent(Budget::Hardware)
        {
            health.firmware.clone_from(firmware);
        }
        health
    }

    pub(super) fn store_health(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        reading: &HealthReading,
    ) {
        let machine = reading.machine;
        let before = self.hardware_health(machine);
        let after = self.health_after(reading, context.at);
        if after == before {
            return;
        }
        self.alert_if_worse(
            context,
            node,
            &after,
            before.level().unwrap_or(HealthLevel::Ok),
        );
        self.put(
            RowKey::Health(machine),
            Some(StateRow::Health(Arc::new(after))),
        );
    }

    /// Raises the alert for a fault that a machine still has when its maintenance ends.
    pub(in crate::state) fn alert_remaining_fault(&mut self, context: Context<'_>, machine: Uuid) {
        self.alert_if_worse(
            context,
            NodeId::default(),
            &self.hardware_health(machine),
            HealthLevel::Ok,
        );
    }

    fn alert_if_worse(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        health: &HardwareHealth,
        before: HealthLevel,
    ) {
        let machine = health.machine;
        if let Some(report) = health.report.clone()
            && report.level > before
            && self.maintenance(machine).is_none()
        {
            let trouble = AlertKind::HardwareFault { machine, report };
            self.changed(
                context,
                ChangeAction::Created,
                Subject::Alert(Alert { node, trouble }),
            );
        }
    }

    pub(super) fn forget_health(&mut self, machine: Uuid) {
        if self.power.health.contains_key(&machine) {
            self.put(RowKey::Health(machine), None);
        }
    }
}
