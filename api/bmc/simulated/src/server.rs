//! The machine behind a vendor's BMC. It boots, flashes and applies settings, and records the harm done to it.

pub mod bios;
pub mod flash;
pub mod media;
pub mod raid;
pub mod tasks;
pub mod update_requests;

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::{RESET, Simulated, SimulatedBmcCall, SimulatedBmcReply, lists, merge};

const POST: Duration = Duration::from_secs(60);
const SHUTDOWN: Duration = Duration::from_secs(20);

/// What a BMC lets a client do, but its owner would regret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    PowerChangeDuringFlash,
    PowerChangeDuringBiosJob,
    SecondFlash,
    AllJobsDeleted,
    BootsFromCdForGood,
    AccountLocked,
    VolumeLost,
    PowerChangeDuringRaidJob,
}

/// What a machine has booted from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Boot {
    Disk,
    Network,
    Iso(String),
}

#[derive(Default)]
pub struct SimulatedServer {
    pub system: String,
    pub manager: String,
    /// The resource that takes a boot override, if any does.
    pub override_at: Option<String>,
    pub refuses_boot_mode: bool,
    pub refuses_override_in_post: bool,
    /// What the system shows during its POST, and after it.
    pub progress: Option<[Value; 2]>,
    pub ignores_button: bool,
    pub bios: bios::Bios,
    pub media: media::Media,
    pub updates: flash::Updates,
    pub raid_controllers: Vec<raid::SimulatedRaid>,
    /// The BIOS setting that must not be `Disabled` for a boot from the network.
    pub pxe_setting: Option<&'static str>,
    /// Its disks have no OS, so its boot order ends with the network.
    pub is_blank: bool,
    /// The MAC of a NIC that the BMC lists only after the first POST.
    pub unseen_nic: Option<String>,
    /// How long a POST and a shutdown take, if they are quicker than those of real machines.
    pub quick: Option<Duration>,

    pub boots: Vec<Boot>,
    pub harm: Vec<Harm>,
    pub post_ends_at: Option<Instant>,
}

fn is_due(timer: &mut Option<Instant>) -> bool {
    timer.take_if(|at| *at <= Instant::now()).is_some()
}

impl SimulatedServer {
    pub fn pass_time(&mut self, bmc: &mut Simulated) {
        self.advance_flash(bmc);
        if !self.updates.is_writing() && is_due(&mut self.post_ends_at) {
            self.bios.end_post(bmc);
            self.activate_firmware(bmc);
            if let Some(mac) = self.unseen_nic.take() {
                bmc.add_member(
                    &format!("{}/EthernetInterfaces/1", self.system),
                    json!({"MACAddress": mac}),
                );
            }
        }
        self.bios.pass_time(bmc);
        self.advance_raid(bmc);
        if let Some([during, after]) = &self.progress {
            let shown = if self.post_ends_at.is_some() {
                during
            } else {
                after
            };
            merge(bmc.at(&self.system), shown);
        }
    }

    pub fn has_finished_post(&self, bmc: &Simulated) -> bool {
        bmc.resources[&self.system]["PowerState"] == "On" && self.post_ends_at.is_none()
    }

    /// Answers any request but a read.
    pub fn write(&mut self, bmc: &mut Simulated, call: &SimulatedBmcCall) -> SimulatedBmcReply {
        if call.is_post_to(&bmc.at(&self.system)["Actions"][RESET]["target"]) {
            return self.reset(bmc, &call.body["ResetType"]);
        }
        self.write_raid(bmc, call)
            .or_else(|| self.bios.write(bmc, call, &mut self.harm))
            .or_else(|| self.media.write(bmc, call))
            .or_else(|| self.take_update(bmc, call))
            .unwrap_or_else(|| self.patch(bmc, call))
    }

    fn patch(&self, bmc: &mut Simulated, call: &SimulatedBmcCall) -> SimulatedBmcReply {
        let Some(resource) = bmc.resources.get_mut(call.path) else {
            return SimulatedBmcReply::error(404, "ResourceMissingAtURI");
        };
        let is_changed = |name: &str| call.body.get(name).is_some() && resource.get(name).is_some();
        if call.method != "PATCH"
            || !["Boot", "IndicatorLED", "LocationIndicatorActive"]
                .into_iter()
                .any(is_changed)
        {
            return SimulatedBmcReply::error(405, "OperationNotAllowed");
        }
        if let Some(boot) = call.body.get("Boot") {
            if self.refuses_override_in_post && self.post_ends_at.is_some() {
                return SimulatedBmcReply::error(400, "iLO.2.15.UnableToModifyDuringSystemPOST");
            }
            let has_mode = boot.get("BootSourceOverrideMode").is_some();
            if self.override_at.as_deref() != Some(call.path) || has_mode && self.refuses_boot_mode
            {
                return SimulatedBmcReply::error(400, "PropertyNotWritable");
            }
        }
        merge(resource, &call.body);
        SimulatedBmcReply::empty()
    }

    fn reset(&mut self, bmc: &mut Simulated, kind: &Value) -> SimulatedBmcReply {
        let system = bmc.at(&self.system).clone();
        if !lists(&bmc.allowed(&system["Actions"][RESET], "ResetType"), kind) {
            return SimulatedBmcReply::error(400, "ActionParameterNotSupported");
        }
        if (kind == "On") == (system["PowerState"] == "On") {
            return SimulatedBmcReply::error(409, "ActionParameterValueConflict");
        }
        if self.updates.is_writing() {
            self.harm.push(Harm::PowerChangeDuringFlash);
        }
        if self.bios.job == bios::BiosJob::Running {
            self.harm.push(Harm::PowerChangeDuringBiosJob);
        }
        if self.runs_raid_job() {
            self.harm.push(Harm::PowerChangeDuringRaidJob);
        }
        let kind = kind.as_str().unwrap();
        bmc.done.push(kind.to_owned());
        (bmc.next_state, self.post_ends_at) = (None, None);
        match kind {
            "GracefulShutdown" if self.ignores_button => {}
            "GracefulShutdown" => {
                bmc.next_state = Some(("Off", Instant::now() + self.quick.unwrap_or(SHUTDOWN)))
            }
            "ForceOff" => bmc.at(&self.system)["PowerState"] = "Off".into(),
            _ => self.start(bmc),
        }
        SimulatedBmcReply::empty()
    }

    fn start(&mut self, bmc: &mut Simulated) {
        let boot = self.choose_boot(bmc);
        self.boots.push(boot);
        let system = bmc.at(&self.system);
        system["PowerState"] = "On".into();
        if let Some(time) = system.get_mut("LastResetTime") {
            *time = json!(format!("2026-02-02T00:{:02}:00Z", self.boots.len()));
        }
        self.post_ends_at = Some(Instant::now() + self.quick.unwrap_or(POST));
        self.bios.begin_post(bmc);
        self.updates.begin_post();
        self.begin_raid_jobs(bmc);
    }

    fn choose_boot(&mut self, bmc: &mut Simulated) -> Boot {
        let target = self.use_override(bmc);
        let wants_cd = self.media.use_first_boot_device(bmc, &mut self.harm)
            || self.media.boot_target.is_some_and(|cd| target == cd);
        let has_pxe = self
            .pxe_setting
            .is_none_or(|name| bmc.resources[&self.bios.path]["Attributes"][name] != "Disabled");
        match self.media.bootable_iso(bmc) {
            Some(url) if wants_cd => Boot::Iso(url),
            _ if has_pxe && (target == "Pxe" || self.is_blank) => Boot::Network,
            _ => Boot::Disk,
        }
    }

    fn use_override(&self, bmc: &mut Simulated) -> Value {
        let boot = &mut bmc.at(self.override_at.as_ref().unwrap_or(&self.system))["Boot"];
        match boot["BootSourceOverrideEnabled"].as_str() {
            Some("Once") => boot["BootSourceOverrideEnabled"] = "Disabled".into(),
            Some("Continuous") => {}
            _ => return Value::Null,
        }
        boot["BootSourceOverrideTarget"].clone()
    }
}
