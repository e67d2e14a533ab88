//! RAID controllers. Resources follow the mockups of HewlettPackard/ilo-redfish-emulator and NVIDIA/libredfish, and
//! Dell's jobs follow its CreateVirtualDiskREDFISH.py.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::flash::Phase;
use super::tasks::{JOBS, TASKS, show_dell_job};
use super::{Harm, SimulatedServer};
use crate::{Simulated, SimulatedBmcCall, SimulatedBmcReply, link};

/// How long a job runs that needs no restart.
const REAL_TIME: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaidControllerKind {
    /// It acts at once, and makes no task.
    Standard,
    /// The same, but it needs `DisplayName`, and lists its volumes only after a POST.
    Hpe,
    /// A job acts while the machine runs.
    Perc,
    /// A job acts at the next start. It wants `Drives` outside `Links`, and no size.
    Boss,
    /// Dell's `CPU.1`, which has the directly attached NVMe drives, and lists no controller chip.
    Cpu,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    pub name: String,
    /// Null for a drive that is passed through.
    pub level: Value,
    /// The numbers of its drives.
    pub drives: Vec<usize>,
    pub wwn: String,
    /// Whether its owner would miss it.
    pub has_data: bool,
}

enum SimulatedRaidChange {
    Create(Volume),
    Delete(String),
}

struct RaidJob {
    id: String,
    change: SimulatedRaidChange,
    /// None while it waits for a restart.
    ends_at: Option<Instant>,
}

pub struct SimulatedRaid {
    pub kind: RaidControllerKind,
    pub id: &'static str,
    pub model: &'static str,
    pub levels: &'static [&'static str],
    /// The size of each drive in GB, and its `MediaType`.
    pub drives: Vec<(u64, &'static str)>,
    pub volumes: Vec<Volume>,
    /// Dell's `CurrentControllerMode`.
    pub mode: Option<&'static str>,
    /// Why it refuses each well-formed request for a volume.
    pub refusal: Option<&'static str>,
    job: Option<RaidJob>,
}

impl SimulatedRaid {
    pub fn new(
        kind: RaidControllerKind,
        id: &'static str,
        model: &'static str,
        drives: Vec<(u64, &'static str)>,
    ) -> Self {
        let levels: &[&str] = match drives.len() {
            2 => &["RAID0", "RAID1"],
            _ => &["RAID0", "RAID1", "RAID5", "RAID6", "RAID10"],
        };
        Self {
            kind,
            id,
            model,
            levels,
            drives,
            volumes: Vec::new(),
            mode: None,
            refusal: None,
            job: None,
        }
    }

    pub fn has_job(&self) -> bool {
        self.job.is_some()
    }

    fn path(&self, system: &str) -> String {
        format!("{system}/Storage/{}", self.id)
    }

    fn drive_path(&self, system: &str, number: usize) -> String {
        format!("{}/Drives/Disk.Bay.{number}:{}", self.path(system), self.id)
    }

    fn show(&self, bmc: &mut Simulated, system: &str, is_found: bool) {
        let (path, list) = (self.path(system), format!("{}/Volumes", self.path(system)));
        let drives = Vec::from_iter(self.drives.iter().enumerate().map(|(number, (size, media))| {
            bmc.add(&self.drive_path(system, number), json!({
                "CapacityBytes": size * 1_000_000_000, "MediaType": media, "Protocol": "SATA", "HotspareType": "None",
                "SerialNumber": format!("{}-{number}", self.id), "Status": {"State": "Enabled", "Health": "OK"},
            }))
        }));
        let chip = json!({"Model": self.model, "SupportedRAIDTypes": self.levels});
        bmc.add_member(
            &path,
            json!({"Name": self.model, "Drives": drives, "Volumes": link(&list)}),
        );
        if self.kind != RaidControllerKind::Cpu {
            bmc.add(&path, json!({"StorageControllers": [chip]}));
        }
        if let Some(mode) = self.mode {
            bmc.add(
                &path,
                json!({"Oem": {"Dell": {"DellController": {"CurrentControllerMode": mode}}}}),
            );
        }
        bmc.resources.retain(|path, _| !path.starts_with(&list));
        if self.kind == RaidControllerKind::Hpe && !is_found {
            return;
        }
        let times = match self.kind {
            RaidControllerKind::Perc => json!({"SupportedValues": ["Immediate", "OnReset"]}),
            RaidControllerKind::Boss => json!({"SupportedValues": ["OnReset"]}),
            _ => Value::Null,
        };
        bmc.add(
            &list,
            json!({"Members": [], "@Redfish.OperationApplyTimeSupport": times}),
        );
        for volume in &self.volumes {
            let drives = Vec::from_iter(
                volume
                    .drives
                    .iter()
                    .map(|number| link(&self.drive_path(system, *number))),
            );
            bmc.add_member(&format!("{list}/{}", volume.wwn), json!({
                "Name": volume.name, "RAIDType": volume.level, "Links": {"Drives": drives},
                "VolumeType": volume.level.is_null().then_some("RawDevice"), "Status": {"Health": "OK"},
                "Identifiers": [{"DurableName": volume.wwn.to_uppercase(), "DurableNameFormat": "NAA"}],
            }));
        }
    }

    fn judge_creation(
        &self,
        system: &str,
        body: &Value,
        wwn: String,
    ) -> Result<Volume, SimulatedBmcReply> {
        let drives = match self.kind {
            RaidControllerKind::Boss => &body["Drives"],
            _ => &body["Links"]["Drives"],
        };
        let name = if self.kind == RaidControllerKind::Hpe {
            "DisplayName"
        } else {
            "Name"
        };
        let name = body[name]
            .as_str()
            .filter(|text| text.len() <= 15)
            .ok_or_else(|| SimulatedBmcReply::missing(name))?;
        let number_of = |drive: &Value| {
            (0..self.drives.len()).find(|number| *drive == link(&self.drive_path(system, *number)))
        };
        let drives = drives
            .as_array()
            .and_then(|drives| Option::<Vec<_>>::from_iter(drives.iter().map(number_of)));
        let drives = drives.ok_or_else(|| SimulatedBmcReply::missing("Drives"))?;
        if let Some(why) = self.refusal {
            return Err(SimulatedBmcReply::explained(400, "GeneralError", why));
        }
        let mut arrays = self.volumes.iter().filter(|volume| !volume.level.is_null());
        let is_used = arrays.any(|volume| volume.drives.iter().any(|drive| drives.contains(drive)));
        let has_level = self.levels.iter().any(|level| body["RAIDType"] == *level);
        if is_used
            || !has_level
            || self.kind == RaidControllerKind::Boss && !body["CapacityBytes"].is_null()
        {
            return Err(SimulatedBmcReply::explained(
                400,
                "PropertyValueConflict",
                "The volume cannot be created with these values.",
            ));
        }
        Ok(Volume {
            name: name.to_owned(),
            level: body["RAIDType"].clone(),
            drives,
            wwn,
            has_data: false,
        })
    }

    fn apply(&mut self, change: SimulatedRaidChange, harm: &mut Vec<Harm>) {
        let lost = self.volumes.extract_if(.., |volume| match &change {
            SimulatedRaidChange::Create(new) => {
                volume.drives.iter().any(|drive| new.drives.contains(drive))
            }
            SimulatedRaidChange::Delete(wwn) => volume.wwn == *wwn,
        });
        harm.extend(
            lost.filter(|volume| volume.has_data)
                .map(|_| Harm::VolumeLost),
        );
        if let SimulatedRaidChange::Create(new) = change {
            self.volumes.push(new);
        }
    }

    fn show_job(&self, bmc: &mut Simulated, id: &str, phase: Phase) {
        show_dell_job(bmc, id, &format!("Configure: {}", self.id), phase);
    }
}

impl SimulatedServer {
    pub(super) fn advance_raid(&mut self, bmc: &mut Simulated) {
        let is_found = self.has_finished_post(bmc);
        for raid_controller in &mut self.raid_controllers {
            if let Some(job) = raid_controller
                .job
                .take_if(|job| job.ends_at.is_some_and(|at| at <= Instant::now()))
            {
                raid_controller.show_job(bmc, &job.id, Phase::Active);
                raid_controller.apply(job.change, &mut self.harm);
            }
            raid_controller.show(bmc, &self.system, is_found);
        }
    }

    pub(super) fn begin_raid_jobs(&mut self, bmc: &mut Simulated) {
        for raid_controller in &mut self.raid_controllers {
            let Some(job) = raid_controller.job.as_mut() else {
                continue;
            };
            job.ends_at = self.post_ends_at;
            let id = job.id.clone();
            raid_controller.show_job(bmc, &id, Phase::Writing);
        }
    }

    pub(super) fn runs_raid_job(&self) -> bool {
        let mut jobs = self
            .raid_controllers
            .iter()
            .filter_map(|raid_controller| raid_controller.job.as_ref());
        jobs.any(|job| job.ends_at.is_some())
    }

    pub(super) fn write_raid(
        &mut self,
        bmc: &mut Simulated,
        call: &SimulatedBmcCall,
    ) -> Option<SimulatedBmcReply> {
        if call.is_action("DellJobService.DeleteJobQueue") {
            return self.delete_raid_job(bmc, call.body["JobID"].as_str()?);
        }
        let (is_found, system) = (self.has_finished_post(bmc), &self.system);
        let (raid_controller, rest) =
            self.raid_controllers
                .iter_mut()
                .find_map(|raid_controller| {
                    let rest = call
                        .path
                        .strip_prefix(&format!("{}/Volumes", raid_controller.path(system)))?;
                    Some((raid_controller, rest))
                })?;
        if !is_found || raid_controller.job.is_some() {
            return Some(SimulatedBmcReply::explained(
                400,
                "IDRAC.2.8.STOR023",
                "The controller is not ready, or has a job already.",
            ));
        }
        let number = bmc.done.len();
        let (change, word) = match (call.method, rest.strip_prefix('/')) {
            ("DELETE", Some(wwn)) => (SimulatedRaidChange::Delete(wwn.to_owned()), "DeleteVolume"),
            ("POST", None) => match raid_controller.judge_creation(
                system,
                &call.body,
                format!("6d0946606b2c7a00{number:016x}"),
            ) {
                Ok(volume) => (SimulatedRaidChange::Create(volume), "Volume"),
                Err(refusal) => return Some(refusal),
            },
            _ => return None,
        };
        bmc.done.push(word.to_owned());
        let (ends_at, phase) = match raid_controller.kind {
            RaidControllerKind::Perc => (Some(Instant::now() + REAL_TIME), Phase::Writing),
            RaidControllerKind::Boss => (None, Phase::Staged),
            _ => {
                raid_controller.apply(change, &mut self.harm);
                return Some(SimulatedBmcReply::new(201, Value::Null));
            }
        };
        let id = format!("JID_3000000000{number:02}");
        raid_controller.show_job(bmc, &id, phase);
        let location = format!("{TASKS}/{id}");
        raid_controller.job = Some(RaidJob {
            id,
            change,
            ends_at,
        });
        Some(SimulatedBmcReply::new(202, Value::Null).with("location", location))
    }

    fn delete_raid_job(&mut self, bmc: &mut Simulated, id: &str) -> Option<SimulatedBmcReply> {
        let mut jobs = self
            .raid_controllers
            .iter_mut()
            .map(|raid_controller| &mut raid_controller.job);
        jobs.find_map(|job| job.take_if(|job| job.id == id && job.ends_at.is_none()))?;
        for list in [TASKS, JOBS] {
            bmc.remove_member(&format!("{list}/{id}"));
        }
        Some(SimulatedBmcReply::empty())
    }
}
