//! The short answer of `boot explain`: what a machine does at its next boot, or why it waits.

use muster_storage::State;
use muster_storage::model::{Machine, ObjectKind, Settings};
use muster_types::dhcp::DhcpNoteCode;
use muster_types::machines::{BootPlan, BootTarget, WaitReason};

/// The plan in one line. It says nothing that the other fields do not say, so hide those first.
pub fn of(plan: &BootPlan) -> String {
    let mut notes = plan.dhcp_notes.iter();
    match notes.find(|note| {
        !matches!(
            note.code,
            DhcpNoteCode::PortReservation | DhcpNoteCode::ReservationLeased
        )
    }) {
        Some(note) => format!("{}, but {}", at_this_cluster(plan), note.text),
        None => at_this_cluster(plan),
    }
}

/// What the machine does if it asks this cluster for its boot script.
fn at_this_cluster(plan: &BootPlan) -> String {
    let name = plan.machine.as_ref().unwrap_or(&plan.mac);
    if let (BootTarget::Local, Some(why)) = (&plan.target, &plan.reason) {
        return format!("{name} boots from its disk, because {why}");
    }
    let problems = [&plan.reason, &plan.kernel_args_problem, &plan.files_problem];
    if let Some(problem) = problems.into_iter().flatten().next() {
        return format!("{name} waits, because {}", in_one_line(problem));
    }
    let bootenv = plan.bootenv.as_deref().unwrap_or_default();
    let action = match plan.target {
        BootTarget::Install => format!("installs {bootenv} at its next network boot"),
        BootTarget::Bootenv => format!("boots {bootenv}"),
        _ if plan
            .install
            .as_ref()
            .is_some_and(|install| install.suspended == Some(true)) =>
        {
            return format!(
                "{name} boots from its disk, because a restore has suspended its install"
            );
        }
        _ => return format!("{name} boots from its disk, because no install is pending"),
    };
    match &plan.last_wait {
        Some(why) => {
            let why = why.trim_end_matches('.');
            format!("{name} was last told to wait, because {why}. Once that is fixed, it {action}")
        }
        None => format!("{name} {action}"),
    }
}

fn in_one_line(text: &str) -> String {
    text.replace(":\n", ": ").replace('\n', "; ")
}

/// Why a machine was last told to wait, unless it was changed since. Some reasons, such as a wrong address, are known
/// only when the machine asks.
pub fn last_wait(state: &State, machine: &Machine) -> Option<String> {
    let (why, at) = state.last_wait(machine.uuid)?;
    let changed_at = state.object(ObjectKind::Machine, &machine.name)?.updated_at;
    (at >= changed_at).then(|| why.to_owned())
}

/// The kind of reason for a machine, or an unknown one, whose plan is to wait.
pub fn reason_code(state: &State, machine: Option<&Machine>) -> WaitReason {
    let Some(machine) = machine else {
        return WaitReason::Unregistered;
    };
    let name = state.bootenv_of(machine);
    if name == Settings::hold() {
        return WaitReason::Held;
    }
    match state.bootenv(name).map(|bootenv| &bootenv.os) {
        None => WaitReason::NoBootenv,
        Some(Some(os)) if state.medium_for(os, Some(machine)).is_err() => WaitReason::NoMedium,
        Some(_) => WaitReason::Unavailable,
    }
}
