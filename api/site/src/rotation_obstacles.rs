//! The one list of all that a rotation of the keys or the CA would lock out, or that stands in its way.

use std::collections::BTreeMap;

use muster_raft::Cluster;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::command::Admission;
use muster_storage::listing::some_of;
use muster_storage::model::{Bootenv, Credential, InstallPhase, Machine, ObjectKind, TimelineStep};
use muster_storage::state::DISCOVERY;
use muster_storage::{State, Timestamp};
use muster_types::agent::report_pause_secs;
use muster_types::cluster::Obstacle;

use crate::agents_with_ca::{AgentId, AgentsWithCa};
use crate::node::Question;
use crate::{unknown_machines, visible};

/// How many names a sentence has.
const NAMED_MAX: usize = 20;

/// For so long after its boot script, a machine may still be on its way to its agent's first call.
const BOOT_SECS: u64 = 300;

/// The OSes in memory that start an agent.
const AGENT_OSES: [&str; 2] = [DISCOVERY, "rescue"];

const HIDDEN: &str = "<hidden>";

/// Why something is an obstacle.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// A node does not have the present keys, for this reason.
    Node(String),
    /// A node has left the cluster with the new keys.
    ExposedCa,
    /// A machine is being installed.
    OpenInstall,
    /// A machine is installed, and its agent has not enrolled yet.
    UnbootedInstall,
    /// A restored cluster has not found the password of a BMC yet, for which it needs the present key.
    UnknownBmcPassword,
    /// A machine boots an OS in memory, whose agent has not called yet.
    Booting,
    /// The command of `machines enroll` has not been run yet.
    Invitation,
    /// An agent does not call.
    SilentAgent,
    /// An agent has not saved the new CA yet.
    AgentLacksCa,
    /// Machines in the discovery system get the CA with their next report, within so many seconds.
    DiscoveryPause(u64),
}

impl Cause {
    /// Whether a new key for secrets and tokens is refused for it, unless the user insists.
    pub fn stops_new_key(&self) -> bool {
        matches!(
            self,
            Self::OpenInstall | Self::UnbootedInstall | Self::UnknownBmcPassword
        )
    }

    /// Whether it concerns the agent of a machine.
    pub fn is_of_agent(&self) -> bool {
        matches!(
            self,
            Self::UnbootedInstall | Self::SilentAgent | Self::AgentLacksCa
        )
    }

    fn kind(&self) -> &'static str {
        match self {
            Self::Node(_) => "node",
            Self::ExposedCa | Self::DiscoveryPause(_) => "site",
            _ => "machine",
        }
    }

    fn reason(&self) -> String {
        let reason = match self {
            Self::Node(why) => why,
            Self::ExposedCa => {
                "a node has left since this rotation began, and its disk has the new keys; unless that disk is erased, run \
                 `muster cluster rotate-ca --cancel`, and begin again"
            }
            Self::OpenInstall => {
                "it is being installed with the old token and CA; wait, or run `muster machines cancel`"
            }
            Self::UnbootedInstall => {
                "the agent of its new OS has not enrolled; boot that OS, or unset param `install-agent` if it has no agent"
            }
            Self::UnknownBmcPassword => {
                "its BMC may have a password from after the backup, which only the present key can find; resume the cluster, and \
                 wait until `muster machines power status` works, or run `muster machines bmc set`"
            }
            Self::Booting => {
                "it is booting a system in memory with the old token and CA; wait, or restart it later"
            }
            Self::Invitation => {
                "its command from `muster machines enroll` names the old CA; run it, or `muster agent dismiss`"
            }
            Self::SilentAgent => {
                "its agent does not call, so it gets no new CA; start it, or run `muster agent dismiss`"
            }
            Self::AgentLacksCa => "its agent lacks the new CA; wait until its script has ended",
            Self::DiscoveryPause(secs) => {
                return format!(
                    "machines that wait in the discovery system need up to {secs} s more to get the new CA"
                );
            }
        };
        reason.to_owned()
    }
}

/// The names of the nodes and machines, by cause.
#[derive(Default)]
pub struct Obstacles(BTreeMap<Cause, Vec<String>>);

impl Obstacles {
    /// Asks all live nodes. Before a rotation has begun, the list says who would not get its keys now.
    pub async fn find(cluster: &Cluster, permissions: &Permissions) -> Self {
        let next_ca = cluster.read(|state| state.cluster()?.next_ca_sha256());
        let question = Question::AgentsWithCa {
            ca_sha256: next_ca.map(|next| next.to_string()).unwrap_or_default(),
        };
        let (nodes, answers, sightings) = tokio::join!(
            cluster.nodes_with_old_keys(),
            question.ask_live_nodes::<AgentsWithCa>(cluster),
            unknown_machines::gather(cluster)
        );
        let agents = AgentsWithCa::merged(answers.into_iter().flatten());
        let (mut found, now) = (Self::default(), cluster.now());
        cluster.read(|state| {
            for (node, why) in nodes {
                let name = state.member(node).map(|member| member.name.clone());
                found.add(Cause::Node(why.to_string()), name.unwrap_or_default());
            }
            let next = state.cluster().and_then(|it| it.next_ca.as_ref());
            if next.is_some_and(|next| next.is_exposed) {
                found.add(Cause::ExposedCa, String::new());
            }
            found.add_machines(state, permissions, &agents, now);
            found.add_discovery(state, permissions, &sightings, now);
        });
        found
    }

    fn add(&mut self, cause: Cause, name: String) {
        self.0.entry(cause).or_default().push(name);
    }

    fn add_machines(
        &mut self,
        state: &State,
        permissions: &Permissions,
        agents: &AgentsWithCa,
        now: Timestamp,
    ) {
        for machine in state.all::<Machine>() {
            let cause = cause_of_boot(state, machine, now)
                .or_else(|| cause_of_agents(state, machine, agents, now));
            for cause in [cause, cause_of_bmc(state, machine)].into_iter().flatten() {
                self.add(
                    cause,
                    shown(
                        permissions.sees(&AccessTarget::machine(machine)),
                        &machine.name,
                    ),
                );
            }
        }
    }

    /// Machines that are not known yet go by their MACs.
    fn add_discovery(
        &mut self,
        state: &State,
        permissions: &Permissions,
        sightings: &[unknown_machines::Sighting],
        now: Timestamp,
    ) {
        let is_visible = visible::all(permissions, ObjectKind::Machine);
        for sighting in sightings {
            let bootenv = sighting.booted_within(state, now, BOOT_SECS);
            if bootenv.is_some_and(|bootenv| starts_agent(state, &bootenv)) {
                self.add(Cause::Booting, shown(is_visible, sighting.request.mac));
            }
        }
        let began = state
            .cluster()
            .and_then(|it| Some(it.next_ca.as_ref()?.since));
        let pause = 3 * report_pause_secs(state.agents());
        let left = began.map_or(0, |began| pause.saturating_sub(now.secs_since(began)));
        if left > 0 && state.agents() > 0 {
            self.add(Cause::DiscoveryPause(left), String::new());
        }
    }

    /// The names of the obstacles with such a cause.
    pub fn names(&self, is_meant: impl Fn(&Cause) -> bool) -> Vec<String> {
        let meant = self.0.iter().filter(|(cause, _)| is_meant(cause));
        meant.flat_map(|(_, names)| names.clone()).collect()
    }

    /// One sentence for each such cause, with the first names.
    pub fn sentences(&self, is_meant: impl Fn(&Cause) -> bool) -> Vec<String> {
        let sentence = |(cause, names): (&Cause, &Vec<String>)| match cause {
            Cause::Node(_) | Cause::ExposedCa | Cause::DiscoveryPause(_) => cause.reason(),
            _ => {
                let names = some_of(names.iter().map(|name| format!("`{name}`")), NAMED_MAX);
                format!("{} {names}: {}", cause.kind(), cause.reason())
            }
        };
        let meant = self.0.iter().filter(|(cause, _)| is_meant(cause));
        meant.map(sentence).collect()
    }

    /// All of them, one by one.
    pub fn list(&self) -> Vec<Obstacle> {
        let of_cause = |(cause, names): (&Cause, &Vec<String>)| {
            Vec::from_iter(names.iter().map(|name| Obstacle {
                kind: cause.kind().to_owned(),
                name: name.clone(),
                reason: cause.reason(),
            }))
        };
        self.0.iter().flat_map(of_cause).collect()
    }
}

fn shown(is_visible: bool, name: impl ToString) -> String {
    match is_visible {
        true => name.to_string(),
        false => HIDDEN.to_owned(),
    }
}

/// A paused cluster has asked no BMC yet.
fn cause_of_bmc(state: &State, machine: &Machine) -> Option<Cause> {
    let has_problem = state.power(machine.uuid)?.problem.is_some();
    (state.may_lack_bmc_password(machine) && (has_problem || state.is_paused()))
        .then_some(Cause::UnknownBmcPassword)
}

/// A boot script gives a machine a token and the digest of the CA, and nothing renews them.
fn cause_of_boot(state: &State, machine: &Machine, now: Timestamp) -> Option<Cause> {
    let admits = |admission| state.admits_agent(machine.uuid, admission, now);
    if let Some(install) = state.install(machine.uuid) {
        if install.phase == InstallPhase::Open {
            return Some(Cause::OpenInstall);
        }
        if admits(Admission::Install(install.present())) {
            return Some(Cause::UnbootedInstall);
        }
    }
    let bootenv = state.bootenv_of(machine);
    let mut facts = state.timeline(machine.uuid)?.facts.iter();
    let has_just_booted = facts.any(|fact| {
        matches!(&fact.step, TimelineStep::Script { boots, .. } if boots == bootenv)
            && now.secs_since(fact.until.unwrap_or(fact.at)) < BOOT_SECS
    });
    let needs_token = match state.is_diskless(bootenv) {
        true => awaits_report(state, machine),
        false => starts_agent(state, bootenv) && admits(Admission::Boot),
    };
    (has_just_booted && needs_token).then_some(Cause::Booting)
}

/// Whether a diskless machine has got a boot script since its last report.
fn awaits_report(state: &State, machine: &Machine) -> bool {
    let reported = state.diskless_boot(machine.uuid).map(|boot| boot.at);
    let mut facts = state
        .timeline(machine.uuid)
        .into_iter()
        .flat_map(|timeline| &timeline.facts);
    facts.any(|fact| {
        matches!(fact.step, TimelineStep::Script { .. }) && fact.until.or(Some(fact.at)) > reported
    })
}

/// An agent in memory counts only while it calls. At its next boot, it is given the CA of that time.
fn cause_of_agents(
    state: &State,
    machine: &Machine,
    heard: &AgentsWithCa,
    now: Timestamp,
) -> Option<Cause> {
    let agents = state.agents_of(machine.uuid)?;
    if agents.invitation.is_some_and(|(_, end)| now < end) {
        return Some(Cause::Invitation);
    }
    let id = |credential: Credential| AgentId {
        machine: machine.uuid,
        credential: credential.hash,
    };
    let in_memory = agents.memory.map(id);
    let in_memory = in_memory.filter(|agent| {
        let is_of_os =
            agents.is_diskless(&agent.credential) && state.running_diskless(machine.uuid).is_some();
        is_of_os || heard.lacking.contains(agent)
    });
    let mut known = agents.os.map(id).into_iter().chain(in_memory);
    known.find_map(|agent| match agent {
        _ if heard.having.contains(&agent) => None,
        _ if !heard.lacking.contains(&agent) => Some(Cause::SilentAgent),
        _ => state.is_rotating_ca().then_some(Cause::AgentLacksCa),
    })
}

fn starts_agent(state: &State, bootenv: &str) -> bool {
    let os = state
        .get::<Bootenv>(bootenv)
        .and_then(|it| it.os.as_deref());
    os.is_some_and(|os| AGENT_OSES.contains(&os))
}
