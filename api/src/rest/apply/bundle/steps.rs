//! Writes the commands of a bundle: in one step, or in several if one log entry cannot hold them.
//!
//! Several steps are first tried on a copy of the state, and delete last. So an apply that is interrupted has deleted
//! nothing before all else was written, and the next one finds only the rest to do.

use muster_storage::state::DryRunState;
use muster_storage::{Command, Effect, Proposal, Rejection, RequestId, Revision, State};
use muster_types::Problem;
use uuid::Uuid;

use crate::App;
use crate::rest::write::in_use::Assessment;
use crate::rest::write::{Caller, rejected, write};

/// The most bytes of objects that are written in one step. A proposal may have a third more.
const AT_ONCE_BYTES: usize = 24 << 20;

/// The size of each of several steps. Other writes wait for at most one of them.
const STEP_COMMANDS: usize = 5000;
const STEP_BYTES: usize = 4 << 20;

/// Returns the effects of all commands, and the revision of the last step.
pub async fn write_all(
    app: &App,
    caller: &Caller,
    commands: Vec<Command>,
) -> Result<(Vec<Effect>, Revision), Problem> {
    let count = commands.len();
    if count <= Command::MANY_MAX && commands.iter().map(bytes).sum::<usize>() <= AT_ONCE_BYTES {
        return write_step(app, caller.clone(), commands).await;
    }
    // A second request has other steps, so it must not get the outcomes of these.
    let caller = caller.clone().without_key();
    let (mut effects, mut revision) = (Vec::new(), Revision::default());
    let steps = split(deletions_last(app, &caller, commands)?);
    for step in &steps {
        let whole = Command::Many(step.clone());
        let assessment = app
            .cluster
            .read(|state| Assessment::of(&caller, caller.permissions(), state, &whole));
        assessment.refusal.map_or(Ok(()), Err)?;
    }
    for step in steps {
        let done = effects.len();
        let written = write_step(app, caller.clone(), step).await;
        let (more, at) = written.map_err(|mut problem| {
            if done > 0 && caller.dry_run.is_none() {
                problem.detail += &format!(
                    "; {done} of {count} changes are written, so apply the files again to finish"
                );
            }
            problem
        })?;
        effects.extend(more);
        revision = at;
    }
    Ok((effects, revision))
}

async fn write_step(
    app: &App,
    caller: Caller,
    commands: Vec<Command>,
) -> Result<(Vec<Effect>, Revision), Problem> {
    let outcome = write(app, caller, None, Command::Many(commands)).await?;
    match outcome.result {
        Ok(Effect::Many(effects)) => Ok((effects, outcome.revision)),
        _ => Ok((Vec::new(), outcome.revision)),
    }
}

/// Puts deletions at the end, with the writes that need them: a new machine may take the MAC of a deleted one.
fn deletions_last(
    app: &App,
    caller: &Caller,
    commands: Vec<Command>,
) -> Result<Vec<Command>, Problem> {
    let mut copy = app.cluster.read(State::dry_run);
    let (mut first, last): (Vec<_>, Vec<_>) = commands.into_iter().partition(|command| {
        let deletes = matches!(command, Command::Prune { .. } | Command::LeaveSet { .. });
        !deletes && try_out(app, caller, &mut copy, std::slice::from_ref(command)).is_ok()
    });
    try_out(app, caller, &mut copy, &last)
        .map_err(|rejection| rejected::problem(caller.permissions(), copy.state(), rejection))?;
    first.extend(last);
    Ok(first)
}

/// Applies commands to a copy of the state.
pub fn try_out(
    app: &App,
    caller: &Caller,
    copy: &mut DryRunState,
    commands: &[Command],
) -> Result<(), Rejection> {
    commands.chunks(Command::MANY_MAX).try_for_each(|commands| {
        let command = Command::Many(commands.to_vec());
        // The real write refuses what is protected, and says why.
        let risks = copy.state().risks(&command, &caller.access.actor);
        let proposal = Proposal {
            overridden: risks.iter().map(|risk| risk.machine).collect(),
            ..Proposal::new(
                RequestId(Uuid::new_v4()),
                caller.access.actor.clone(),
                command,
            )
        };
        let applied = copy.apply(app.cluster.now(), proposal);
        applied.map_or(Ok(()), |(outcome, _)| outcome.result.map(drop))
    })
}

fn split(commands: Vec<Command>) -> Vec<Vec<Command>> {
    let (mut steps, mut filled) = (Vec::<Vec<Command>>::new(), 0);
    for command in commands {
        let size = bytes(&command);
        match steps.last_mut() {
            Some(step) if step.len() < STEP_COMMANDS && filled + size <= STEP_BYTES => {
                step.push(command)
            }
            _ => {
                steps.push(vec![command]);
                filled = 0;
            }
        }
        filled += size;
    }
    steps
}

fn bytes(command: &Command) -> usize {
    match command {
        Command::Put { object, .. } | Command::Apply { object, .. } => object.octets(),
        _ => 0,
    }
}
