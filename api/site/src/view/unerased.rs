//! The words for a release that leaves data on a machine.

use muster_storage::model::{MachinePool, UnerasedCause, UnerasedDisks};
use muster_storage::{State, listing};

/// How many disks a sentence names.
const NAMED_MAX: usize = 8;

/// Why a release waits or has failed. A row or an alert has either the text or the disks.
pub fn release_failure(text: &str, unerased: Option<&UnerasedDisks>) -> String {
    let Some(disks) = unerased else {
        return text.to_owned();
    };
    match (&disks.cause, disks.job) {
        (UnerasedCause::Lapsed(_), Some(job)) => format!("job {job}: {}", what_stays(disks)),
        (UnerasedCause::NotReleased, _) => what_stays(disks),
        (_, Some(job)) => format!("job {job} has not erased {}", what_stays(disks)),
        (_, None) => format!(
            "`{}` cannot run: {}: it would not erase {}",
            disks.workflow,
            disks.machine,
            what_stays(disks)
        ),
    }
}

/// Why a later release will fail.
pub fn coming_release_failure(disks: &UnerasedDisks) -> String {
    format!("a release would not erase {}", what_stays(disks))
}

/// Why all releases of a pool will fail, if its workflow has no erase. Machines without disks need none.
pub fn missing_erase(state: &State, pool: &MachinePool) -> Option<String> {
    let mut machines = state.pooled_in(&pool.name).peekable();
    let is_diskless =
        machines.peek().is_some() && machines.all(|pooled| state.has_no_disks(pooled.machine));
    (!is_diskless && state.lacks_erase(pool)).then(|| without_erase(pool.workflow(), &pool.name))
}

/// Completes the sentence "A release would not erase …". For a release that has not begun or has lapsed, it stands alone.
fn what_stays(disks: &UnerasedDisks) -> String {
    let (machine, workflow) = (&disks.machine, &disks.workflow);
    let hand_on = to_hand_on(&disks.pool);
    match &disks.cause {
        UnerasedCause::NotReleased => {
            "it may have data from before its offer, or from an OS that has used its disks since; release it to erase that".to_owned()
        }
        UnerasedCause::Lapsed(lapse) => super::lapse(lapse),
        UnerasedCause::NoErase => format!(
            "the disks of machine `{machine}`, because {}",
            without_erase(workflow, &disks.pool)
        ),
        UnerasedCause::OnlyCleared => format!(
            "the data of machine `{machine}`, because the method `clear` leaves it readable; use `purge` in workflow \
             `{workflow}`, or {hand_on}"
        ),
        UnerasedCause::NewVolumes => format!(
            "the RAID volumes of machine `{machine}` that are newer than its inventory; when nobody uses the machine, \
             withdraw it, boot it into `discovery`, and offer it again"
        ),
        UnerasedCause::NoDriver(controller) => format!(
            "the disks of machine `{machine}` behind the storage controller {controller}, which has no driver; add the \
             driver to `discovery` and `rescue`, or {hand_on}"
        ),
        UnerasedCause::UnknownKept => format!(
            "the disks that the storage layout of machine `{machine}` keeps, because they are not known; discover the \
             machine, or name them by serial"
        ),
        UnerasedCause::Unlisted(serials) => format!(
            "disk {} of machine `{machine}`, which may have the data of its holder; list all such disks in the machine's \
             param `erase-disks`, or {hand_on}",
            listing::some_of(
                serials.iter().map(|serial| format!("`{serial}`")),
                NAMED_MAX
            )
        ),
    }
}

fn without_erase(workflow: &str, pool: &str) -> String {
    format!(
        "workflow `{workflow}` runs no task with `erases_disks: true`; add one that erases the disks, or {}",
        to_hand_on(pool)
    )
}

fn to_hand_on(pool: &str) -> String {
    format!(
        "run `muster pools patch {pool} -p 'allow_unerased_disks: true'` to hand them on as they are"
    )
}
