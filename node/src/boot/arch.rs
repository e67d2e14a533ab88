//! Learns the architecture of a machine, and gives a loader only a medium that it can start.

use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::model::{Machine, Medium};
use muster_storage::{Command, State};
use tokio::time::timeout;

use super::script::Build;

/// How long a script waits for the write. With an attempt to open after it, this stays below iPXE's four seconds.
const COMMIT: Duration = Duration::from_secs(1);

/// Proposes what a request has shown about a machine, and waits until this node has applied it. If that fails, the
/// machine's next request causes another try.
pub async fn store(cluster: &Cluster, command: Command) {
    let proposal = cluster.own_proposal(command);
    let applied = async {
        match cluster.propose(proposal).await {
            Ok(outcome) => cluster.applied(outcome.revision).await,
            Err(error) => tracing::debug!(%error, "cannot store what a machine has told of itself"),
        }
    };
    let _ = timeout(COMMIT, applied).await;
}

/// The medium of an OS for a known or unknown machine, whose loader may have named its build. The error is shown on
/// the machine's screen.
pub(super) fn medium<'a>(
    state: &'a State,
    os: &str,
    machine: Option<&Machine>,
    build: Option<Build>,
) -> Result<&'a Medium, String> {
    let Some(build) = build else {
        return state.medium_for(os, machine);
    };
    let Some(arch) = build.arch() else {
        return Err("media are for x86_64 and arm64, and this machine is neither; give it a bootenv with a kernel of its own".to_owned());
    };
    let medium = state.medium_for_arch(os, machine, Some(arch))?;
    // Its answer files are rendered for the medium that the state gives it.
    let Some(known) = machine.filter(|_| state.medium_for(os, machine) != Ok(medium)) else {
        return Ok(medium);
    };
    let problem = match state.arch_by_param(machine) {
        Some(other) => format!("its param `architecture` says {other}"),
        None => "the cluster has not stored that".to_owned(),
    };
    Err(format!(
        "this machine is {arch}, but {problem}; run `muster params set architecture {arch} --machine {}`",
        known.name
    ))
}
