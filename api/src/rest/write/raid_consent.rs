//! Some RAID volumes are never deleted, whatever is given up. The cluster refuses that once the BMC has named them. Here
//! the request is refused, so that nobody gives up such a disk in vain, or is advised to.

use muster_storage::model::{DiskConsent, Machine, MachinePool};
use muster_storage::state::{DiskLoss, DiskPlan, LossKind};
use muster_storage::{Command, State};
use muster_types::{Code, Problem};

/// Refuses a change of volumes that gives up such a disk, or would have to.
pub fn check(
    state: &State,
    command: &Command,
    plan: &DiskPlan,
    consent: &DiskConsent,
) -> Result<(), Problem> {
    if let Command::Many(parts) = command {
        return parts
            .iter()
            .try_for_each(|part| check(state, part, plan, consent));
    }
    let losing = command.machine_losing_volumes();
    let Some(machine) = losing.and_then(|uuid| state.machine_with_uuid(uuid)) else {
        return Ok(());
    };
    let takings = plan.takings.iter().filter(|it| it.machine == machine.name);
    let losses = Vec::from_iter(takings.flat_map(|taking| &taking.losses));
    let obstacle =
        why_kept(state, machine, &losses, consent).or_else(|| why_claimed(state, machine, &losses));
    obstacle.map_or(Ok(()), |why| {
        let detail = format!("machine `{}` {why}", machine.name);
        Err(Problem::new(Code::Conflict, detail))
    })
}

fn why_kept(
    state: &State,
    machine: &Machine,
    losses: &[&DiskLoss],
    consent: &DiskConsent,
) -> Option<String> {
    let is_lost = |disk: Option<&str>| {
        let mut losses = losses.iter();
        losses.any(|loss| loss.kind == LossKind::Kept && loss.disk.as_deref() == disk)
    };
    let lifecycle = state.lifecycle(machine.uuid);
    // A kept disk that is no longer in the inventory can be given up.
    let hardware = state.hardware(machine.uuid);
    let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
    let kept = disks.map(|disk| disk.serial.as_str()).find(|&serial| {
        lifecycle.disks.get(serial).is_some_and(|disk| disk.is_kept)
            && (consent.give_up.contains(serial) || is_lost(Some(serial)))
    });
    if let Some(serial) = kept {
        let otherwise = match is_lost(Some(serial)) {
            true => "boot the machine into `discovery` once",
            false => "do not give it up",
        };
        return Some(format!(
            "keeps disk {serial}, and a RAID change deletes no kept volume; erase that disk first with the workflow \
             `erase-disks`. To delete only other volumes, {otherwise}"
        ));
    }
    let param = |name: &str| state.plain_param(Some(machine), name);
    (is_lost(None) && state.layout_keeps_disks(param)).then(|| {
        "keeps a volume, and Muster cannot tell which; boot the machine into `discovery` once, or take `keep` out of its layout"
            .to_owned()
    })
}

fn why_claimed(state: &State, machine: &Machine, losses: &[&DiskLoss]) -> Option<String> {
    let pool = state.get::<MachinePool>(&state.pooled(machine.uuid)?.pool)?;
    let is_claimed = losses.iter().any(|loss| loss.kind == LossKind::Claimed);
    (is_claimed && !pool.allow_unerased_disks).then(|| {
        "is claimed, and a deleted volume would leave the holder's data on its drives; release the machine first"
            .to_owned()
    })
}
