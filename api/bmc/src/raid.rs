//! Compares the volumes of RAID controllers with the wanted ones. It sends nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use muster_model::listing::some_of;
use muster_model::{DriveMedia, RaidChange, RaidDrives, RaidVolume};

/// A storage controller that can make RAID volumes.
#[derive(Clone, Debug)]
pub struct RaidController {
    /// Its id in the BMC.
    pub id: String,
    /// Its model.
    pub name: String,
    /// The levels that it offers. Empty if it does not say.
    pub levels: Vec<u8>,
    /// Whether it lists each non-RAID disk as a RAID 0 of one drive.
    pub is_in_enhanced_hba_mode: bool,
    /// Where new volumes are requested.
    pub volumes_path: String,
    /// Its drives.
    pub drives: Vec<Drive>,
    /// Its volumes.
    pub volumes: Vec<Volume>,
}

/// A physical drive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drive {
    /// Its path in the BMC.
    pub path: String,
    /// Its id.
    pub id: String,
    /// Its serial. Can be empty.
    pub serial: String,
    /// Its size.
    pub bytes: u64,
    /// Its kind.
    pub media: Option<DriveMedia>,
    /// SAS, SATA or NVMe.
    pub protocol: String,
    /// False for a hot spare, an empty bay and a failed drive.
    pub is_usable: bool,
}

/// A volume that exists.
#[derive(Clone, Debug)]
pub struct Volume {
    /// Its path in the BMC.
    pub path: String,
    /// Its name.
    pub name: String,
    /// What it is.
    pub kind: VolumeKind,
    /// Another level that it may have, if the BMC does not say which.
    pub other_level: Option<u8>,
    /// The paths of its drives.
    pub drives: BTreeSet<String>,
    /// What the OS may know it by.
    pub wwns: Vec<String>,
    /// Whether the BMC reports a fault. It may then lack a drive.
    pub is_degraded: bool,
}

/// What a volume is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VolumeKind {
    /// It has this RAID level.
    Raid(u8),
    /// A drive that the OS sees as it is.
    PassThrough,
    /// It has a level that Muster does not make.
    Other,
}

impl fmt::Display for VolumeKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Raid(level) => write!(f, "RAID{level}"),
            Self::PassThrough => f.write_str("none"),
            Self::Other => f.write_str("other"),
        }
    }
}

/// What becomes of a volume, in the order in which that is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VolumeAction {
    /// It stays.
    Keep,
    /// It is not wanted.
    Delete,
    /// It is missing.
    Create,
}

/// One volume, and what becomes of it.
#[derive(Clone, Debug)]
pub struct VolumeStep {
    /// What becomes of it.
    pub action: VolumeAction,
    /// The id of its controller.
    pub raid_controller: String,
    /// Its path, or where it is requested.
    pub path: String,
    /// Its name.
    pub name: String,
    /// What it is.
    pub kind: VolumeKind,
    /// Its drives.
    pub drives: Vec<Drive>,
    /// What the OS may know it by.
    pub wwns: Vec<String>,
    /// The volumes and drives whose data this destroys, each with its WWNs and serials.
    pub erases: Vec<Vec<String>>,
}

impl fmt::Display for VolumeStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "volume `{}` ({}) on {}",
            self.name, self.kind, self.raid_controller
        )
    }
}

/// All volumes as they are.
pub fn present(raid_controllers: &[RaidController]) -> Vec<VolumeStep> {
    let kept = raid_controllers.iter().flat_map(|raid_controller| {
        raid_controller
            .raid_volumes()
            .map(|volume| raid_controller.step(VolumeAction::Keep, volume))
    });
    kept.collect()
}

/// What becomes of each volume, deletions before creations. The error says why the wanted ones cannot be made.
pub fn plan(
    raid_controllers: &[RaidController],
    change: &RaidChange,
) -> Result<Vec<VolumeStep>, String> {
    if raid_controllers.is_empty() {
        return Err("the BMC lists no RAID controller".to_owned());
    }
    let mut wanted = BTreeMap::<&str, Vec<&RaidVolume>>::new();
    for volume in &change.volumes {
        let raid_controller = raid_controller_of(raid_controllers, volume)
            .map_err(|why| format!("volume `{}`: {why}", volume.name))?;
        wanted.entry(&raid_controller.id).or_default().push(volume);
    }
    let mut steps = Vec::new();
    for raid_controller in raid_controllers {
        match wanted.get(raid_controller.id.as_str()) {
            Some(wanted) => steps.extend(raid_controller.plan(wanted, change)?),
            None if change.volumes.is_empty() => steps.extend(raid_controller.plan(&[], change)?),
            None => steps.extend(present(std::slice::from_ref(raid_controller))),
        }
    }
    steps.sort_by_key(|step| step.action);
    Ok(steps)
}

fn raid_controller_of<'a>(
    all: &'a [RaidController],
    volume: &RaidVolume,
) -> Result<&'a RaidController, String> {
    let part = volume
        .raid_controller
        .as_deref()
        .unwrap_or_default()
        .to_lowercase();
    let exact = all
        .iter()
        .find(|raid_controller| raid_controller.id.to_lowercase() == part);
    let fitting = Vec::from_iter(all.iter().filter(|raid_controller| {
        !raid_controller.drives.is_empty()
            && format!("{} {}", raid_controller.id, raid_controller.name)
                .to_lowercase()
                .contains(&part)
    }));
    let names = Vec::from_iter(
        all.iter()
            .map(|raid_controller| format!("{} ({})", raid_controller.id, raid_controller.name)),
    )
    .join(", ");
    match (exact, fitting.as_slice()) {
        (Some(raid_controller), _) | (None, &[raid_controller]) => Ok(raid_controller),
        (None, []) => Err(format!(
            "no controller with drives fits; the machine has {names}"
        )),
        (None, _) => Err(format!(
            "several controllers fit; set `controller` to one of {names}"
        )),
    }
}

/// A wanted volume, with the drives that it names.
struct WantedVolume<'a> {
    declared: &'a RaidVolume,
    named: Option<Vec<&'a Drive>>,
}

impl RaidController {
    /// Whether it has drives, and the OS sees each of them as it is.
    pub(crate) fn passes_all_drives_through(&self) -> bool {
        let is_listed = |drive: &Drive| {
            self.volumes
                .iter()
                .any(|volume| volume.drives.contains(&drive.path))
        };
        !self.drives.is_empty()
            && self.raid_volumes().next().is_none()
            && self.drives.iter().all(is_listed)
    }

    /// Refuses to delete a volume that may be a non-RAID disk. That would not make its drive available.
    fn check_deletable(&self, volumes: &[&Volume]) -> Result<(), String> {
        let may_be_disk =
            |volume: &&Volume| volume.kind == VolumeKind::Raid(0) && volume.drives.len() == 1;
        if self.is_in_enhanced_hba_mode && volumes.iter().any(may_be_disk) {
            return Err(format!(
                "{} is in enhanced HBA mode, in which it lists non-RAID disks as RAID 0 volumes; switch it to RAID mode in the BMC",
                self.id
            ));
        }
        Ok(())
    }

    fn raid_volumes(&self) -> impl Iterator<Item = &Volume> {
        self.volumes
            .iter()
            .filter(|volume| volume.kind != VolumeKind::PassThrough)
    }

    fn drives_of<'a>(&'a self, volume: &'a Volume) -> impl Iterator<Item = &'a Drive> {
        self.drives
            .iter()
            .filter(|drive| volume.drives.contains(&drive.path))
    }

    fn step(&self, action: VolumeAction, volume: &Volume) -> VolumeStep {
        VolumeStep {
            action,
            raid_controller: self.id.clone(),
            path: volume.path.clone(),
            name: volume.name.clone(),
            kind: volume.kind,
            drives: self.drives_of(volume).cloned().collect(),
            wwns: volume.wwns.clone(),
            erases: Vec::from_iter((action == VolumeAction::Delete).then(|| volume.wwns.clone())),
        }
    }

    fn plan(
        &self,
        declared: &[&RaidVolume],
        change: &RaidChange,
    ) -> Result<Vec<VolumeStep>, String> {
        let of_volume =
            |declared: &RaidVolume, why: String| format!("volume `{}`: {why}", declared.name);
        let (mut missing, mut taken) = (Vec::new(), BTreeSet::new());
        for &declared in declared {
            let named = self
                .named_drives(declared, &mut taken)
                .map_err(|why| of_volume(declared, why))?;
            missing.push(WantedVolume { declared, named });
        }
        let (mut steps, mut unmatched) = (Vec::new(), Vec::from_iter(self.raid_volumes()));
        // Equal volumes are told apart by their names.
        for needs_name in [true, false] {
            missing.retain(|wanted| {
                let found = unmatched.iter().position(|volume| {
                    (!needs_name || volume.name == wanted.declared.name)
                        && self.is_match(volume, wanted, &taken)
                });
                steps.extend(
                    found.map(|place| self.step(VolumeAction::Keep, unmatched.remove(place))),
                );
                found.is_none()
            });
        }
        self.check_deletable(&unmatched)?;
        taken.extend(
            steps
                .iter()
                .flat_map(|step| &step.drives)
                .map(|drive| drive.path.clone()),
        );
        steps.extend(
            unmatched
                .into_iter()
                .map(|volume| self.step(VolumeAction::Delete, volume)),
        );
        for wanted in missing {
            let step = self.creation(&wanted, &mut taken, change);
            steps.push(step.map_err(|why| of_volume(wanted.declared, why))?);
        }
        Ok(steps)
    }

    /// The drives that a volume names. Their paths are added to `taken`.
    fn named_drives(
        &self,
        volume: &RaidVolume,
        taken: &mut BTreeSet<String>,
    ) -> Result<Option<Vec<&Drive>>, String> {
        let RaidDrives::Named(names) = &volume.drives else {
            return Ok(None);
        };
        let find = |name: &String| {
            let mut fitting = self.drives.iter().filter(|drive| drive.is_called(name));
            match (fitting.next(), fitting.next()) {
                (Some(drive), None) if taken.insert(drive.path.clone()) => Ok(drive),
                (Some(_), None) => Err(format!("drive `{name}` is named twice")),
                _ => {
                    let ids = Vec::from_iter(self.drives.iter().map(|drive| drive.id.clone()));
                    Err(format!(
                        "`{name}` is not one drive of {}, which has {}",
                        self.id,
                        some_of(&ids, 8)
                    ))
                }
            }
        };
        names.iter().map(find).collect::<Result<_, _>>().map(Some)
    }

    /// `named` are the paths of the drives that any wanted volume names.
    fn is_match(
        &self,
        volume: &Volume,
        wanted: &WantedVolume<'_>,
        named: &BTreeSet<String>,
    ) -> bool {
        let WantedVolume { declared, .. } = wanted;
        let has_drives = match &wanted.named {
            Some(drives) => {
                volume.drives == drives.iter().map(|drive| drive.path.clone()).collect()
            }
            None => {
                volume.drives.len() == declared.drives.count()
                    && volume.drives.is_disjoint(named)
                    && self
                        .drives_of(volume)
                        .all(|drive| drive.has_media(declared.media))
            }
        };
        // A failed drive is no reason to delete a volume.
        let is_being_repaired = volume.is_degraded && volume.name == declared.name;
        let has_level = volume.kind == VolumeKind::Raid(declared.level)
            || volume.other_level == Some(declared.level);
        has_level && (has_drives || is_being_repaired)
    }

    fn creation(
        &self,
        wanted: &WantedVolume<'_>,
        taken: &mut BTreeSet<String>,
        change: &RaidChange,
    ) -> Result<VolumeStep, String> {
        let level = wanted.declared.level;
        if !self.levels.is_empty() && !self.levels.contains(&level) {
            let offered = Vec::from_iter(self.levels.iter().map(u8::to_string)).join(", ");
            return Err(format!("{} has no RAID {level}, only {offered}", self.id));
        }
        let drives = match &wanted.named {
            Some(drives) => drives.clone(),
            None => self.free_drives(wanted.declared, taken, change)?,
        };
        if let Some(drive) = drives.iter().find(|drive| !drive.is_usable) {
            return Err(format!(
                "drive {} is a hot spare, is missing, or has failed",
                drive.id
            ));
        }
        taken.extend(drives.iter().map(|drive| drive.path.clone()));
        Ok(VolumeStep {
            action: VolumeAction::Create,
            raid_controller: self.id.clone(),
            path: self.volumes_path.clone(),
            name: wanted.declared.name.clone(),
            kind: VolumeKind::Raid(level),
            wwns: Vec::new(),
            erases: drives
                .iter()
                .filter_map(|drive| self.data_on(drive, change))
                .collect(),
            drives: drives.into_iter().cloned().collect(),
        })
    }

    /// The smallest drives of which enough are equal. Those without data come first.
    fn free_drives(
        &self,
        volume: &RaidVolume,
        taken: &BTreeSet<String>,
        change: &RaidChange,
    ) -> Result<Vec<&Drive>, String> {
        let mut groups = BTreeMap::<_, Vec<&Drive>>::new();
        for drive in &self.drives {
            if drive.is_usable && !taken.contains(&drive.path) && drive.has_media(volume.media) {
                groups
                    .entry((drive.bytes, drive.media, &drive.protocol))
                    .or_default()
                    .push(drive);
            }
        }
        let (count, most) = (
            volume.drives.count(),
            groups.values().map(Vec::len).max().unwrap_or(0),
        );
        let mut drives = groups
            .into_values()
            .find(|group| group.len() >= count)
            .ok_or_else(|| {
                let media = volume
                    .media
                    .map(|media| format!(" {media}"))
                    .unwrap_or_default();
                format!(
                    "it needs {count} equal{media} drives, and {} has at most {most} left",
                    self.id
                )
            })?;
        drives.sort_by_key(|drive| {
            (
                self.data_on(drive, change).is_some(),
                drive.id.len(),
                &drive.id,
            )
        });
        drives.truncate(count);
        Ok(drives)
    }

    /// What the OS knows a drive by, if it sees the drive as it is, and so may have data on it.
    fn data_on(&self, drive: &Drive, change: &RaidChange) -> Option<Vec<String>> {
        let mut volumes = self.volumes.iter();
        let volume = volumes.find(|volume| {
            volume.kind == VolumeKind::PassThrough && volume.drives.contains(&drive.path)
        });
        let mut serials = change.disks_with_data.iter();
        let has_data = change.has_unnamed_data
            || !drive.serial.is_empty()
                && serials.any(|serial| serial.eq_ignore_ascii_case(&drive.serial));
        let wwns = volume.into_iter().flat_map(|volume| &volume.wwns);
        (volume.is_some() || has_data).then(|| wwns.chain([&drive.serial]).cloned().collect())
    }
}

impl Drive {
    /// Dell's ids go on with the enclosure and the controller after a colon.
    fn is_called(&self, name: &str) -> bool {
        let bay = self.id.split(':').next().unwrap_or_default();
        [&self.id, bay, &self.serial]
            .iter()
            .any(|own| own.eq_ignore_ascii_case(name))
    }

    fn has_media(&self, wanted: Option<DriveMedia>) -> bool {
        wanted.is_none() || wanted == self.media
    }
}
