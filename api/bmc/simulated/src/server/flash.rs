//! What happens to a firmware image after the BMC has accepted it.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::tasks::Reporting;
use super::update_requests::Targets;
use super::{Harm, SimulatedServer, is_due};
use crate::Simulated;

pub const INVENTORY: &str = "/redfish/v1/UpdateService/FirmwareInventory";

const DOWNLOAD: Duration = Duration::from_secs(20);
/// Longer than the quiet time after which Muster may restart a machine.
const WRITE: Duration = Duration::from_secs(8 * 60);
const BMC_RESTART: Duration = Duration::from_secs(3 * 60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirmwarePartKind {
    Bios,
    Bmc,
    Nic,
}

impl FirmwarePartKind {
    /// The name of an image tells the simulated BMC what it is for.
    pub fn file_name(self) -> String {
        format!("{self:?}.bin")
    }
}

/// A part with firmware. Each pair has the version before an update, and after it.
#[derive(Clone)]
pub struct FirmwarePart {
    pub kind: FirmwarePartKind,
    /// `VERSION` in it stands for the version.
    pub id: &'static str,
    pub name: String,
    /// In the inventory.
    pub listed: [&'static str; 2],
    /// In the system or the manager.
    pub shown: Option<[&'static str; 2]>,
    pub related: Option<String>,
}

impl FirmwarePart {
    pub fn new(
        kind: FirmwarePartKind,
        id: &'static str,
        name: &str,
        listed: [&'static str; 2],
    ) -> Self {
        Self {
            kind,
            id,
            name: name.to_owned(),
            listed,
            shown: Some(listed),
            related: None,
        }
    }

    pub fn shown_as(self, shown: Option<[&'static str; 2]>) -> Self {
        Self { shown, ..self }
    }

    pub fn related_to(self, path: &str) -> Self {
        Self {
            related: Some(path.to_owned()),
            ..self
        }
    }

    pub fn path(&self, is_new: bool) -> String {
        format!(
            "{INVENTORY}/{}",
            self.id.replace("VERSION", self.listed[usize::from(is_new)])
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    Downloading,
    /// It is written during the next POST.
    Staged,
    Writing,
    /// It runs after a restart.
    Written,
    Active,
    Failed,
}

struct Flash {
    part: FirmwarePart,
    phase: Phase,
    apply_time: Value,
    phase_ends_at: Option<Instant>,
}

impl Flash {
    fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        self.phase_ends_at = (phase == Phase::Writing).then(|| Instant::now() + WRITE);
    }
}

#[derive(Default)]
pub struct Updates {
    pub parts: Vec<FirmwarePart>,
    pub reporting: Reporting,
    pub targets: Targets,
    pub default_apply_time: Option<&'static str>,
    pub stages_bios: bool,
    /// The BMC answers 401 while it restarts, and not 503.
    pub refuses_logins_in_restart: bool,
    /// Every image turns out to be bad, at the end of its flash.
    pub fails: bool,
    /// It accepts the image, and answers 503.
    pub loses_answer: bool,
    /// What a task or job says in place of `Running`.
    pub running_state: Option<&'static str>,

    flash: Option<Flash>,
    restart_ends_at: Option<Instant>,
}

impl Updates {
    pub fn phase(&self) -> Option<Phase> {
        self.flash.as_ref().map(|flash| flash.phase)
    }

    pub fn is_writing(&self) -> bool {
        self.phase() == Some(Phase::Writing)
    }

    /// The status of every answer while the BMC restarts.
    pub fn outage(&self) -> Option<u16> {
        let status = if self.refuses_logins_in_restart {
            401
        } else {
            503
        };
        self.restart_ends_at
            .filter(|end| *end > Instant::now())
            .map(|_| status)
    }

    pub fn begin_post(&mut self) {
        if let Some(flash) = self
            .flash
            .as_mut()
            .filter(|flash| flash.phase == Phase::Staged)
        {
            flash.enter(Phase::Writing);
        }
    }
}

impl SimulatedServer {
    pub fn show_part(&self, bmc: &mut Simulated, part: &FirmwarePart, is_new: bool) {
        let index = usize::from(is_new);
        let mut member =
            json!({"Name": part.name, "Version": part.listed[index], "Updateable": true});
        if let Some(path) = &part.related {
            member["RelatedItem"] = json!([{"@odata.id": path}]);
        }
        bmc.remove_member(&part.path(false));
        bmc.add_member(&part.path(is_new), member);
        match (part.kind, part.shown) {
            (FirmwarePartKind::Bios, Some(shown)) => {
                bmc.at(&self.system)["BiosVersion"] = shown[index].into()
            }
            (FirmwarePartKind::Bmc, Some(shown)) => {
                bmc.at(&self.manager)["FirmwareVersion"] = shown[index].into()
            }
            _ => {}
        }
        if let Some(image) = bmc
            .at(&self.manager)
            .pointer_mut("/Links/ActiveSoftwareImage")
            && part.kind == FirmwarePartKind::Bmc
        {
            image["@odata.id"] = part.path(is_new).into();
        }
    }

    pub(super) fn begin_flash(&mut self, part: FirmwarePart, parameters: &Value) {
        if self.updates.flash.is_some() {
            self.harm.push(Harm::SecondFlash);
        }
        let apply_time = parameters["@Redfish.OperationApplyTime"].as_str();
        self.updates.flash = Some(Flash {
            part,
            phase: Phase::Downloading,
            apply_time: json!(apply_time.or(self.updates.default_apply_time)),
            phase_ends_at: Some(Instant::now() + DOWNLOAD),
        });
    }

    pub(super) fn advance_flash(&mut self, bmc: &mut Simulated) {
        let Some(mut flash) = self.updates.flash.take() else {
            return;
        };
        if is_due(&mut flash.phase_ends_at) {
            let phase = self.end_phase(bmc, &flash);
            flash.enter(phase);
        }
        self.updates.report(bmc, flash.phase);
        self.updates.flash = Some(flash);
    }

    /// Returns the next phase.
    fn end_phase(&mut self, bmc: &mut Simulated, flash: &Flash) -> Phase {
        let is_staged = self.updates.stages_bios && flash.part.kind == FirmwarePartKind::Bios;
        let restarts_bmc =
            flash.part.kind == FirmwarePartKind::Bmc && flash.apply_time != "OnReset";
        match flash.phase {
            // dell/iDRAC-Redfish-Scripting, issue 166.
            Phase::Downloading if is_staged && flash.apply_time == "Immediate" => {
                self.start(bmc);
                Phase::Writing
            }
            Phase::Downloading if is_staged => Phase::Staged,
            Phase::Downloading => Phase::Writing,
            _ if self.updates.fails => Phase::Failed,
            _ if is_staged || restarts_bmc => {
                self.updates.restart_ends_at = restarts_bmc.then(|| Instant::now() + BMC_RESTART);
                self.show_part(bmc, &flash.part, true);
                Phase::Active
            }
            _ => Phase::Written,
        }
    }

    pub(super) fn activate_firmware(&mut self, bmc: &mut Simulated) {
        if let Some(flash) = &mut self.updates.flash
            && flash.phase == Phase::Written
            && flash.part.kind != FirmwarePartKind::Bmc
        {
            flash.enter(Phase::Active);
            let part = flash.part.clone();
            self.show_part(bmc, &part, true);
        }
    }
}
