//! Reads storage controllers with their drives and volumes, and creates and deletes volumes (DMTF's schemas Storage and Volume).

use http::Method;
use muster_model::{BmcProblem, DriveMedia, printable};
use serde_json::{Value, json};

use super::client::RedfishChange;
use super::hardware::last_segment;
use super::tasks::task_of;
use super::{Redfish, items, linked, links, lists, unsupported};
use crate::order::{Fence, NotSet, Turns, Volumes};
use crate::raid::{Drive, RaidController, Volume, VolumeKind, VolumeStep};

const APPLY_TIMES: &str = "@Redfish.OperationApplyTimeSupport";

/// The levels of the older property `VolumeType`.
const VOLUME_TYPES: [(&str, u8); 5] = [
    ("NonRedundant", 0),
    ("Mirrored", 1),
    ("StripedWithParity", 5),
    ("SpannedMirrors", 10),
    ("SpannedStripesWithParity", 50),
];

fn text(value: &Value) -> String {
    printable(value.as_str().unwrap_or_default().trim())
}

fn level_of(word: &Value) -> Option<u8> {
    word.as_str()?.strip_prefix("RAID")?.parse().ok()
}

/// Links to one drive differ in a slash at the end.
fn drive_key(path: &str) -> String {
    path.trim_end_matches('/').to_owned()
}

fn kind_of(volume: &Value) -> VolumeKind {
    let mut older = VOLUME_TYPES.into_iter();
    let older = older.find(|(word, _)| volume["VolumeType"] == *word);
    match (level_of(&volume["RAIDType"]), older) {
        (Some(level), _) => VolumeKind::Raid(level),
        _ if volume["RAIDType"] == "None" || volume["VolumeType"] == "RawDevice" => {
            VolumeKind::PassThrough
        }
        (None, Some((_, level))) if volume["RAIDType"].is_null() => VolumeKind::Raid(level),
        _ => VolumeKind::Other,
    }
}

fn volume_of(path: String, volume: &Value) -> Volume {
    let names = ["DisplayName", "Name", "Id"].map(|key| text(&volume[key]));
    let wwns = items(&volume["Identifiers"])
        .iter()
        .map(|id| text(&id["DurableName"]));
    let health = volume["Status"]["Health"].as_str();
    Volume {
        path,
        name: names
            .into_iter()
            .find(|name| !name.is_empty())
            .unwrap_or_default(),
        kind: kind_of(volume),
        other_level: match volume["VolumeType"]
            .as_str()
            .filter(|_| volume["RAIDType"].is_null())
        {
            Some("StripedWithParity") => Some(6),
            Some("SpannedStripesWithParity") => Some(60),
            _ => None,
        },
        drives: links(&volume["Links"]["Drives"])
            .iter()
            .map(|path| drive_key(path))
            .collect(),
        wwns: wwns.filter(|wwn| !wwn.is_empty()).collect(),
        is_degraded: health.is_some_and(|health| health != "OK"),
    }
}

fn drive_of(path: &str, drive: &Value) -> Drive {
    let is_spare = drive["HotspareType"]
        .as_str()
        .is_some_and(|kind| kind != "None");
    Drive {
        path: drive_key(path),
        id: printable(drive["Id"].as_str().unwrap_or(last_segment(path))),
        serial: text(&drive["SerialNumber"]),
        bytes: drive["CapacityBytes"].as_u64().unwrap_or(0),
        media: drive["MediaType"].as_str().and_then(DriveMedia::named),
        protocol: text(&drive["Protocol"]),
        is_usable: !is_spare
            && drive["Status"]["State"] != "Absent"
            && drive["Status"]["Health"] != "Critical",
    }
}

impl Redfish {
    /// A controller that cannot be read whole is an error, because a missing volume would be created again.
    pub(crate) async fn read_storage(&mut self) -> Result<Vec<RaidController>, BmcProblem> {
        let mut raid_controllers = Vec::new();
        for path in self.client.members(linked(&self.system["Storage"])).await? {
            let storage = self.client.get(&path).await?.answer.body;
            if let Some(list) = linked(&storage["Volumes"]) {
                raid_controllers.extend(self.read_raid_controller(&storage, list).await?);
            }
        }
        Ok(raid_controllers)
    }

    /// None if it makes no RAID volumes.
    async fn read_raid_controller(
        &mut self,
        storage: &Value,
        list: String,
    ) -> Result<Option<RaidController>, BmcProblem> {
        let chip = match &storage["StorageControllers"][0] {
            Value::Null => {
                let first = self
                    .client
                    .members(linked(&storage["Controllers"]))
                    .await?
                    .into_iter()
                    .next();
                self.client.content(first).await?
            }
            inline => inline.clone(),
        };
        let levels = chip["SupportedRAIDTypes"].as_array();
        let levels = levels.map(|words| Vec::from_iter(words.iter().filter_map(level_of)));
        if levels.as_ref().is_some_and(Vec::is_empty) {
            return Ok(None);
        }
        let (id, collection) = (text(&storage["Id"]), self.client.find(&list).await?);
        let Some(collection) = collection else {
            return match levels {
                Some(_) => Err(unsupported(format!(
                    "controller {id} does not list its volumes; many do only while the machine is on"
                ))),
                None => Ok(None),
            };
        };
        let names_levels = levels.is_some();
        let hba_mode = self.quirks().await?.enhanced_hba_mode;
        let mut raid_controller = RaidController {
            id,
            name: text(
                chip.get("Model")
                    .filter(|model| model.is_string())
                    .unwrap_or(&storage["Name"]),
            ),
            levels: levels.unwrap_or_default(),
            is_in_enhanced_hba_mode: hba_mode.is_some_and(|mode| {
                storage
                    .pointer(&mode.path)
                    .is_some_and(|value| *value == mode.value)
            }),
            volumes_path: collection.path,
            drives: Vec::new(),
            volumes: Vec::new(),
        };
        for path in self.client.members(Some(list)).await? {
            let volume = self.client.get(&path).await?.answer.body;
            raid_controller.volumes.push(volume_of(path, &volume));
        }
        for path in links(&storage["Drives"]) {
            let drive = self.client.get(&path).await?.answer.body;
            raid_controller.drives.push(drive_of(&path, &drive));
        }
        // Dell lists directly attached NVMe drives in this way.
        let is_no_raid = !names_levels && raid_controller.passes_all_drives_through();
        Ok((!is_no_raid).then_some(raid_controller))
    }

    /// The forms of the request for a new volume, in the order in which they are tried. Each comes with the place of its drives.
    async fn volume_requests(
        &mut self,
        step: &VolumeStep,
    ) -> Result<[(&'static str, Value); 2], BmcProblem> {
        let quirks = self.quirks().await?;
        let list = self.client.get(&step.path).await?.answer.body;
        let name = quirks.volume_name.as_deref().unwrap_or("Name");
        let mut body = json!({"RAIDType": step.kind.to_string(), name: step.name});
        let mut times = ["Immediate", "OnReset"].into_iter();
        if let Some(time) = times.find(|time| lists(&list[APPLY_TIMES]["SupportedValues"], time)) {
            body["@Redfish.OperationApplyTime"] = time.into();
        }
        let drives = Value::from_iter(
            step.drives
                .iter()
                .map(|drive| json!({"@odata.id": drive.path})),
        );
        let (mut inside, mut outside) = (body.clone(), body);
        inside["Links"] = json!({"Drives": drives});
        outside["Drives"] = drives;
        let (inside, outside) = (("Links.Drives", inside), ("Drives", outside));
        Ok(if quirks.drives_outside_links {
            [outside, inside]
        } else {
            [inside, outside]
        })
    }
}

impl Volumes for Redfish {
    fn has_found_raid_controllers(&self) -> bool {
        self.has_found_devices()
    }

    async fn storage(&mut self) -> Result<Vec<RaidController>, BmcProblem> {
        self.read_storage().await
    }

    async fn open_raid_job(&mut self) -> Result<Option<String>, BmcProblem> {
        match self.quirks().await?.raid_job {
            words if words.is_empty() => Ok(None),
            words => self.find_open_job(&words).await,
        }
    }

    async fn create_volume(
        &mut self,
        step: &VolumeStep,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<Option<String>, NotSet> {
        let mut refusals = Vec::new();
        for (form, body) in self.volume_requests(step).await? {
            let change = RedfishChange {
                is_repeatable: false,
                ..RedfishChange::repeatable(Method::POST, &step.path, body)
            };
            let answer = self.send_in_turn(&change, turns).await?;
            match self.judge(&answer).map_err(NotSet::from) {
                Ok(()) => return Ok(task_of(&answer)),
                Err(NotSet::Failed(why)) if answer.status.as_u16() == 400 => {
                    refusals.push(format!("with `{form}`: {why}"));
                }
                Err(_) if answer.status.is_server_error() => {
                    return Err(NotSet::Unanswered(answer.told()));
                }
                Err(other) => return Err(other),
            }
        }
        // One refusal is usually about the form, and only the other has the reason.
        Err(NotSet::Failed(refusals.join("; ")))
    }

    async fn delete_volume(
        &mut self,
        step: &VolumeStep,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<Option<String>, NotSet> {
        let change = RedfishChange::repeatable(Method::DELETE, &step.path, Value::Null);
        let answer = self.send_in_turn(&change, turns).await?;
        if answer.status.is_server_error() {
            return Err(NotSet::Unanswered(answer.told()));
        }
        self.judge(&answer)?;
        Ok(task_of(&answer))
    }
}
