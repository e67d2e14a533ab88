//! What is lost if some disks of a machine are erased. This alone answers "does this lose data?".

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use uuid::Uuid;

use crate::command::{Command, Rejection};
use crate::records::HardwareMarks as _;
use crate::state::MachineUse;
use crate::state::objects::mac_swaps::written_machine;
use crate::state::table::State;
use crate::{
    Actor, Disk, DiskContents, DiskState, GrantedDisks, Hardware, Lifecycle, Mac, Machine, Mark,
    Sha256, Timestamp, real_serial,
};

/// How many machines with the same serial are looked at. So many have no hardware in common.
const SAME_MARK_MAX: usize = 64;

/// How the serial begins that QEMU makes from the name of a drive. All VMs of Proxmox VE have the same ones.
const DRIVE_NAME: &str = "drive-";

/// The vendor of VMs whose owners choose the serials of their disks, often the same for each VM.
const QEMU: &str = "QEMU";

/// Something that a request would destroy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DiskLoss {
    /// The name of the machine that Muster knows it of. That is another one if both have the same hardware.
    pub machine: String,
    /// The serial of the disk. None for the machine as a whole.
    pub disk: Option<String>,
    /// What it is.
    pub kind: LossKind,
}

/// What is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum LossKind {
    /// The requester's own data.
    Data(KnownData),
    /// A disk that a storage layout has kept.
    Kept,
    /// A disk that belongs to the claim of another user.
    Claimed,
    /// A disk of another machine, which has the same NIC, serial or disk.
    OtherMachine,
    /// The same, and that machine is locked. Nothing overrides this.
    LockedMachine,
}

/// How Muster knows of data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum KnownData {
    /// An installer or an erase has started since the last finished erase, at this time.
    Written(Option<Timestamp>),
    /// The machine runs a diskless OS, which may use any disk.
    Diskless,
    /// Discovery has found it.
    Found,
    /// The machine has got a MAC of another one, which has an OS.
    FormerOwnerOfMac,
}

impl DiskLoss {
    /// What names it in a request that gives it up.
    pub fn key(&self) -> &str {
        self.disk.as_ref().unwrap_or(&self.machine)
    }

    /// Whether `reinstall` accepts it.
    pub fn is_data(&self) -> bool {
        matches!(self.kind, LossKind::Data(_))
    }

    /// Whether a request can accept it, and only by its [`key`](Self::key).
    pub fn needs_giving_up(&self) -> bool {
        !self.is_data() && self.kind != LossKind::LockedMachine
    }

    pub(super) fn is_accepted(&self, reinstall: bool, given_up: &BTreeSet<String>) -> bool {
        self.is_data() && reinstall || self.needs_giving_up() && given_up.contains(self.key())
    }

    pub(super) fn new(machine: &Machine, disk: Option<&str>, kind: LossKind) -> Self {
        Self {
            machine: machine.name.clone(),
            disk: disk.map(str::to_owned),
            kind,
        }
    }

    /// One for each of these serials, or one for the machine if there are none.
    fn of_all(machine: &Machine, serials: &BTreeSet<&str>, kind: &LossKind) -> Vec<Self> {
        let disks = serials.iter().copied().map(Some);
        let disks = disks.chain(serials.is_empty().then_some(None));
        disks
            .map(|disk| Self::new(machine, disk, kind.clone()))
            .collect()
    }
}

/// The disks that are taken from one machine.
struct TakenDisks<'a> {
    machine: &'a Machine,
    granted: &'a GrantedDisks,
    hardware: Option<&'a Hardware>,
    lifecycle: Cow<'a, Lifecycle>,
}

impl TakenDisks<'_> {
    fn has(&self, serial: &str) -> bool {
        match self.granted {
            GrantedDisks::Serials(serials) => serials.contains(serial),
            GrantedDisks::ChosenByInstaller(_) | GrantedDisks::ChosenAtStep => true,
        }
    }

    /// Those in the inventory. An installer takes a removable disk only by its serial.
    fn in_inventory(&self) -> impl Iterator<Item = &Disk> {
        let is_named = matches!(self.granted, GrantedDisks::Serials(_));
        let disks = self.hardware.iter().flat_map(|hardware| &hardware.disks);
        disks.filter(move |disk| self.has(&disk.serial) && (is_named || !disk.removable))
    }

    /// Those of which only the serial is known, as from the param `erase-disks`.
    fn beyond_inventory(&self) -> Vec<Disk> {
        let GrantedDisks::Serials(serials) = self.granted else {
            return Vec::new();
        };
        let unseen = serials.iter().filter(|serial| {
            self.hardware
                .is_none_or(|hardware| hardware.disk_with_serial(serial).is_none())
        });
        unseen
            .map(|serial| Disk {
                serial: serial.clone(),
                ..Disk::default()
            })
            .collect()
    }

    fn recorded(&self) -> impl Iterator<Item = (&String, &DiskState)> {
        let all = self.lifecycle.disks.iter();
        all.filter(|(serial, _)| self.has(serial))
    }

    /// None at all if one of them has no serial.
    fn serials(&self) -> BTreeSet<&str> {
        if let GrantedDisks::Serials(serials) = self.granted {
            return serials.iter().map(String::as_str).collect();
        }
        let serials = BTreeSet::from_iter(self.in_inventory().map(|disk| disk.serial.as_str()));
        Some(serials)
            .filter(|serials| !serials.contains(""))
            .unwrap_or_default()
    }
}

impl State {
    /// What is lost if this actor takes these disks. `choice` is that of an install.
    pub(super) fn losses(
        &self,
        machine: &Machine,
        granted: &GrantedDisks,
        choice: Option<Sha256>,
        by: &Actor,
    ) -> Vec<DiskLoss> {
        let taken = self.taken_disks(machine, granted);
        let mut losses = Vec::from_iter(self.lost_data(&taken, &BTreeSet::new()));
        losses.extend(lost_kept_disks(&taken, choice));
        let is_foreign = self.pooled(machine.uuid).is_some_and(|pooled| {
            pooled.is_held() && pooled.handover.is_none() && pooled.user.as_ref() != Some(by)
        });
        if is_foreign {
            losses.extend(DiskLoss::of_all(
                machine,
                &taken.serials(),
                &LossKind::Claimed,
            ));
        }
        for twin in self.machines_with_same_hardware(&taken) {
            losses.extend(self.lost_by_twin(twin));
        }
        for loss in self.lost_shared_disks(&taken) {
            // A twin has the same disks too.
            if !losses.contains(&loss) {
                losses.push(loss);
            }
        }
        losses
    }

    fn taken_disks<'a>(
        &'a self,
        machine: &'a Machine,
        granted: &'a GrantedDisks,
    ) -> TakenDisks<'a> {
        TakenDisks {
            machine,
            granted,
            hardware: self.known_hardware(machine),
            lifecycle: self.known_disks(machine),
        }
    }

    /// The hardware of a machine, also of one that is about to be added for a discovered MAC.
    pub(in crate::state) fn known_hardware(&self, machine: &Machine) -> Option<&Hardware> {
        self.hardware(machine.uuid).or_else(|| {
            let found = machine.macs.iter().find_map(|mac| self.discovered(*mac))?;
            Some(&found.sighting.hardware)
        })
    }

    /// An OS may have written to any disk, so all count while the machine has one. What another machine has written to the
    /// disks in `gone`, and what discovery has found there, does not count.
    fn lost_data(&self, taken: &TakenDisks<'_>, gone: &BTreeSet<String>) -> Option<DiskLoss> {
        let (machine, lifecycle) = (taken.machine, &taken.lifecycle);
        let loss = |disk, data| Some(DiskLoss::new(machine, disk, LossKind::Data(data)));
        let os = lifecycle.all_disks().find(|disk| disk.last_os().is_some());
        if let Some(disk) = os.or(Some(&lifecycle.disk).filter(|disk| disk.is_in_use())) {
            return loss(None, KnownData::Written(disk.since));
        }
        if self.last_diskless_os(machine.uuid).is_some() {
            return loss(None, KnownData::Diskless);
        }
        let mut written = taken.recorded().filter(|(_, disk)| !disk.is_wiped());
        let own = written.find(|(serial, disk)| {
            disk.contents != DiskContents::Unknown || !gone.contains(*serial)
        });
        if let Some((serial, disk)) = own {
            return loss(Some(serial), KnownData::Written(disk.since));
        }
        let seen_at = self.inventory(machine.uuid).map(|known| known.seen_at);
        let is_wiped_since = |disk: &Disk| {
            let recorded = lifecycle.disks.get(&disk.serial);
            recorded.is_some_and(|recorded| recorded.since >= seen_at)
        };
        let mut found = taken
            .in_inventory()
            .filter(|disk| !gone.contains(disk.key()));
        if let Some(disk) = found.find(|disk| !disk.blank && !is_wiped_since(disk)) {
            return loss(Some(disk.key()), KnownData::Found);
        }
        let former = unseen_macs(machine, taken.hardware).find_map(|mac| {
            let former = self.discovery.former.get(&Mark::of_mac(mac))?;
            self.get::<Machine>(&former.machine)
                .filter(|former| former.uuid != machine.uuid && self.has_os(former.uuid))
        })?;
        Some(DiskLoss::new(
            former,
            None,
            LossKind::Data(KnownData::FormerOwnerOfMac),
        ))
    }

    /// Refuses to give a machine with a pending install or erase the MAC of one with an OS. Its grant may accept the loss
    /// of an OS, and has meant its own.
    pub(in crate::state) fn check_macs_of_pending_work(
        &self,
        command: &Command,
    ) -> Result<(), Rejection> {
        if let Command::Many(parts) = command {
            return parts
                .iter()
                .try_for_each(|part| self.check_macs_of_pending_work(part));
        }
        let written = written_machine(command);
        let Some((new, stored)) =
            written.and_then(|new| Some((new, self.get::<Machine>(&new.name)?)))
        else {
            return Ok(());
        };
        let is_pending = self.active_install(stored.uuid).is_some()
            || self
                .open_runs_of(stored.uuid)
                .any(|run| self.may_still_erase(run));
        for mac in new
            .macs
            .iter()
            .filter(|mac| is_pending && !stored.macs.contains(mac))
        {
            let with_nic = self.marked_by(&Mark::of_mac(*mac)).next();
            let former = self
                .machine_with_mac(*mac)
                .or_else(|| self.machine_with_uuid(with_nic?));
            let former = former.filter(|former| former.name != new.name && former.uuid != new.uuid);
            if let Some(former) = former.filter(|former| self.has_os(former.uuid)) {
                return Err(Rejection::Conflict(format!(
                    "machine `{0}` takes the MAC {mac} of machine `{1}`, which has an OS; the pending install or job of \
                     `{0}` would erase that OS, so cancel it first, with `muster machines cancel {0}` or `muster jobs cancel`",
                    new.name, former.name
                )));
            }
        }
        Ok(())
    }

    /// The other machines that have one of its NICs or its serial, unless both inventories show different boards. A MAC that
    /// only the other inventory has boots the other board.
    fn machines_with_same_hardware(&self, taken: &TakenDisks<'_>) -> Vec<&Machine> {
        let (machine, hardware) = (taken.machine, taken.hardware);
        let serial = hardware.and_then(|own| Mark::of_serial(&real_serial(&own.serial)?));
        let marks = machine.macs.iter().map(|mac| Mark::of_mac(*mac));
        let by_inventory = marks.chain(serial).flat_map(|mark| self.marked_by(&mark));
        let by_nic = hardware.into_iter().flat_map(Hardware::macs);
        let by_nic = by_nic.filter_map(|mac| Some(self.machine_with_mac(mac)?.uuid));
        let is_twin = |uuid: &Uuid| {
            let both = hardware.zip(self.hardware(*uuid));
            *uuid != machine.uuid
                && both.is_none_or(|(own, its)| {
                    !own.has_other_board_than(its)
                        || unseen_macs(machine, hardware)
                            .any(|mac| its.macs().any(|nic| nic == mac))
                })
        };
        let twins = BTreeSet::from_iter(by_inventory.chain(by_nic).filter(is_twin));
        let twins = twins.into_iter();
        twins
            .filter_map(|uuid| self.machine_with_uuid(uuid))
            .collect()
    }

    /// The machines whose inventories have a mark.
    fn marked_by(&self, mark: &Mark) -> impl Iterator<Item = Uuid> + use<'_> {
        let entries = self
            .discovery
            .marks
            .range(mark.all(Uuid::nil(), Uuid::max()));
        entries.map(|(_, machine)| *machine).take(SAME_MARK_MAX)
    }

    fn lost_by_twin(&self, twin: &Machine) -> Vec<DiskLoss> {
        if self.lock(twin.uuid).is_some() {
            return vec![DiskLoss::new(twin, None, LossKind::LockedMachine)];
        }
        let taken = self.taken_disks(twin, &GrantedDisks::ChosenAtStep);
        let data = self.lost_data(&taken, &taken.lifecycle.taken_disks);
        if data.is_none() && self.uses_of(twin).is_empty() {
            return Vec::new();
        }
        DiskLoss::of_all(twin, &taken.serials(), &LossKind::OtherMachine)
    }

    /// The disks that another machine needs.
    fn lost_shared_disks(&self, taken: &TakenDisks<'_>) -> Vec<DiskLoss> {
        let mut losses = Vec::new();
        let unseen = taken.beyond_inventory();
        for disk in taken.in_inventory().chain(&unseen) {
            let others = self.others_with_disk(taken.machine, disk).into_iter();
            for owner in others.filter(|other| self.needs_disk(other, disk)) {
                losses.push(match self.lock(owner.uuid) {
                    Some(_) => DiskLoss::new(owner, None, LossKind::LockedMachine),
                    None => DiskLoss::new(owner, Some(&disk.serial), LossKind::OtherMachine),
                });
            }
        }
        losses
    }

    fn others_with_disk(&self, machine: &Machine, disk: &Disk) -> Vec<&Machine> {
        let serial = real_serial(&disk.serial).filter(|serial| !serial.starts_with(DRIVE_NAME));
        let mark = serial.and_then(|_| Mark::of_disk(disk));
        let all = mark.iter().flat_map(|mark| self.marked_by(mark));
        all.filter(|uuid| *uuid != machine.uuid)
            .filter_map(|uuid| self.machine_with_uuid(uuid))
            .collect()
    }

    /// A machine needs the disks that it keeps or uses on a storage network. While it is in use or locked, it also needs
    /// the built-in ones that no other machine has taken. Those of any other machine are spare parts.
    fn needs_disk(&self, owner: &Machine, disk: &Disk) -> bool {
        let lifecycle = self.lifecycle(owner.uuid);
        let recorded = lifecycle.disks.get(&disk.serial);
        if recorded
            .is_some_and(|its| its.is_kept || (disk.remote || its.is_external) && its.is_in_use())
        {
            return true;
        }
        // No claim gets a retired machine.
        let is_retired = self.retirement(owner.uuid).is_some();
        let is_over = |used: &MachineUse| is_retired && matches!(used, MachineUse::Pool(_));
        self.has_built_in(owner, disk)
            && !lifecycle.taken_disks.contains(&disk.serial)
            && (self.lock(owner.uuid).is_some() || !self.uses_of(owner).iter().all(is_over))
    }

    fn has_built_in(&self, machine: &Machine, disk: &Disk) -> bool {
        let hardware = self.hardware(machine.uuid).filter(|its| its.vendor != QEMU);
        hardware
            .and_then(|its| its.disk_with_serial(&disk.serial))
            .is_some_and(Disk::is_built_in)
    }

    /// The other machines whose disks an OS on this one can write, each with the serials.
    pub(in crate::state) fn shared_disks(
        &self,
        machine: &Machine,
    ) -> BTreeMap<Uuid, BTreeSet<String>> {
        let own = self.taken_disks(machine, &GrantedDisks::ChosenAtStep);
        let mut shared = BTreeMap::<Uuid, BTreeSet<String>>::new();
        for twin in self.machines_with_same_hardware(&own) {
            let hardware = self.hardware(twin.uuid).or(own.hardware);
            shared.insert(twin.uuid, self.known_disks(twin).built_in_serials(hardware));
        }
        for disk in own.in_inventory() {
            // Many machines see a SAN disk, so it counts only if one writes what another has erased.
            let recorded = own.lifecycle.disks.get(&disk.serial);
            let is_written = disk.remote && recorded.is_some_and(DiskState::is_in_use);
            for other in self.others_with_disk(machine, disk) {
                if self.has_built_in(other, disk)
                    || is_written && self.lifecycle(other.uuid).is_erased(&disk.serial)
                {
                    shared
                        .entry(other.uuid)
                        .or_default()
                        .insert(disk.serial.clone());
                }
            }
        }
        shared
    }
}

/// The MACs of a machine that its inventory does not have.
fn unseen_macs(machine: &Machine, hardware: Option<&Hardware>) -> impl Iterator<Item = Mac> {
    let seen = BTreeSet::from_iter(hardware.into_iter().flat_map(Hardware::macs));
    let macs = machine.macs.iter().copied();
    macs.filter(move |mac| !seen.contains(mac))
}

/// An installer that chooses its disks by itself spares the kept ones only with the choice that has kept them.
fn lost_kept_disks(taken: &TakenDisks<'_>, choice: Option<Sha256>) -> Vec<DiskLoss> {
    let (machine, lifecycle) = (taken.machine, &taken.lifecycle);
    let is_same_choice = choice.is_some() && choice == lifecycle.kept_by;
    match taken.granted {
        GrantedDisks::ChosenAtStep => return Vec::new(),
        GrantedDisks::ChosenByInstaller(_) if is_same_choice => return Vec::new(),
        GrantedDisks::ChosenByInstaller(_) | GrantedDisks::Serials(_) => {}
    }
    let kept = taken.recorded().filter(|(_, disk)| disk.is_kept);
    let kept = kept.map(|(serial, _)| Some(serial.as_str()));
    let unnamed = (lifecycle.keeps_unnamed_disks() && !is_same_choice).then_some(None);
    kept.chain(unnamed)
        .map(|disk| DiskLoss::new(machine, disk, LossKind::Kept))
        .collect()
}
