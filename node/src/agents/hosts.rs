//! Keeps the jobs of a machine from other hosts: one on which its command was pasted, or one with a copy of its disk.
//!
//! That guards against mistakes. An agent says by itself where it runs, so a thief of its credential is not stopped.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muster_storage::command::JobCommand;
use muster_storage::model::{AgentHost, AlertKind, real_serial, real_uuid};
use muster_storage::{Mac, State};
use muster_types::agent::HostIdentity;
use parking_lot::Mutex;
use uuid::Uuid;

use super::{AgentRefusal, Agents, Claim};

/// For how long a node does not repeat an alert. A refused agent asks again for ever.
const QUIET: Duration = Duration::from_secs(24 * 3600);

/// What a wrong host has shown.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Shown {
    Token,
    Credential,
}

/// When this node last raised an alert, by machine.
#[derive(Clone, Default)]
pub(super) struct Alerted(Arc<Mutex<HashMap<(Uuid, Shown), Instant>>>);

impl Alerted {
    fn is_due(&self, machine: Uuid, shown: Shown) -> bool {
        let mut all = self.0.lock();
        if all
            .get(&(machine, shown))
            .is_some_and(|at| at.elapsed() < QUIET)
        {
            return false;
        }
        all.retain(|_, at| at.elapsed() < QUIET);
        all.insert((machine, shown), Instant::now());
        true
    }
}

/// Refuses a host that has a token for a machine, but is another one. The token stays good.
pub(super) fn check_new(
    agents: &Agents,
    machine: Uuid,
    said: &HostIdentity,
    peer: Option<IpAddr>,
) -> Result<(), AgentRefusal> {
    let Some(host) = understood(said) else {
        return Ok(());
    };
    let verdict = agents
        .cluster
        .read(|state| state.check_new_host(machine, &host));
    verdict.map_err(|why| refuse(agents, machine, Shown::Token, peer, why))
}

/// Refuses a host that has the credential of another. Otherwise binds the credential to it, as it is now.
pub(super) async fn check(
    agents: &Agents,
    Claim { machine, secret }: Claim,
    said: &HostIdentity,
    peer: Option<IpAddr>,
) -> Result<(), AgentRefusal> {
    let Some(host) = understood(said) else {
        return Ok(());
    };
    let needs_binding = |state: &State| -> Result<bool, String> {
        if state.agents_of(machine).and_then(|it| it.host.as_ref()) == Some(&host) {
            return Ok(false);
        }
        state.check_host(machine, &host)?;
        Ok(true)
    };
    let verdict = agents.cluster.read(needs_binding);
    if verdict.map_err(|why| refuse(agents, machine, Shown::Credential, peer, why))? {
        let bind = JobCommand::Bind {
            machine,
            secret,
            host,
        };
        agents
            .write(machine, bind)
            .await?
            .map_err(AgentRefusal::forbidden)?;
    }
    Ok(())
}

/// None if nothing that the agent says tells one host from another.
fn understood(said: &HostIdentity) -> Option<AgentHost> {
    let macs = said.macs.iter().filter_map(|it| it.parse::<Mac>().ok());
    let macs = BTreeSet::from_iter(macs.filter(|it| it.0 != [0; 6]));
    let host = AgentHost {
        uuid: real_uuid(&said.uuid),
        serial: real_serial(&said.serial),
        macs: macs.into_iter().take(AgentHost::MACS_MAX).collect(),
    };
    (host != AgentHost::default()).then_some(host)
}

fn refuse(
    agents: &Agents,
    machine: Uuid,
    shown: Shown,
    peer: Option<IpAddr>,
    why: String,
) -> AgentRefusal {
    if agents.wrong_hosts.is_due(machine, shown) {
        let address = peer.map_or("an unknown address".to_owned(), |it| {
            it.to_canonical().to_string()
        });
        tracing::warn!(%machine, %address, error = %why, "an agent on the wrong host is refused");
        let why = format!("the agent at {address} was told: {why}");
        let trouble = AlertKind::WrongHost { machine, why };
        tokio::spawn(crate::alert::raise(agents.cluster.clone(), trouble));
    }
    AgentRefusal::forbidden(why)
}
