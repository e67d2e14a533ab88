//! Who is the agent of a machine. Each token is traded once for a credential, which is then bound to its host.

use std::sync::Arc;

use uuid::Uuid;

use crate::command::{Admission, Rejection};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    AgentHost, Agents, Credential, InstallPhase, Machine, Revision, Sha256, TimelineStep, Timestamp,
};

/// The param that gives an installed OS the agent.
const WANTS_AGENT: &str = "install-agent";

impl State {
    pub(super) fn wants_agent(&self, machine: &Machine) -> bool {
        self.plain_param(Some(machine), WANTS_AGENT) == Some(&true.into())
    }

    /// Whether a token can be traded now.
    pub fn admits_agent(&self, machine: Uuid, by: Admission, now: Timestamp) -> bool {
        let agents = self.agents_or_blank(machine);
        match by {
            Admission::Invitation(token) => agents
                .invitation
                .is_some_and(|(own, end)| own == token && now < end),
            // The new OS enrolls at its first boot, when its install has ended.
            Admission::Install(attempt) => self.install(machine).is_some_and(|it| {
                it.is(attempt)
                    && self
                        .machine_with_uuid(machine)
                        .is_some_and(|it| self.wants_agent(it))
                    && it.phase == InstallPhase::Installed
                    && agents.install != Some(it.order)
                    && it
                        .ended
                        .as_ref()
                        .is_some_and(|it| now < it.at.plus_secs(Agents::TOKEN_SECS))
            }),
            // This needs nothing in the timeline, so a machine that has booted without a quorum enrolls later.
            Admission::Diskless(token_end) => self.machine_with_uuid(machine).is_some_and(|it| {
                (self.is_diskless(self.bootenv_of(it)) || self.running_diskless(machine).is_some())
                    && self.wants_agent(it)
                    && agents.diskless_token_end < Some(token_end)
            }),
            // The token of a boot is the same for an hour, so each script that a node has served admits one agent.
            Admission::Boot => {
                let bootenv = self
                    .machine_with_uuid(machine)
                    .map(|it| self.bootenv_of(it))
                    .filter(|it| !self.is_own_os(it));
                let mut facts = self.timeline(machine).into_iter().flat_map(|it| &it.facts);
                facts.any(|fact| {
                    matches!(&fact.step, TimelineStep::Script { boots, attempt: None, .. } if Some(boots.as_str()) == bootenv)
                        && agents.booted_at < fact.until.or(Some(fact.at))
&& now < fact.until.unwrap_or(fact.at).plus_secs(Agents::TOKEN_SECS)
                })
            }
        }
    }

    /// Refuses a host that is known as another machine. One that nobody knows may be any machine, because a virtual one
    /// need not have the MAC that was written down for it.
    pub fn check_new_host(&self, machine: Uuid, host: &AgentHost) -> Result<(), String> {
        if self.has_nic_of(host, machine) {
            return Ok(());
        }
        let name = self.name_or_uuid(machine);
        for mac in &host.macs {
            if let Some(Machine { name: other, .. }) = self.machine_with_mac(*mac) {
                return Err(format!(
                    "this host is machine `{other}`, not `{name}`: it has the MAC {mac}; to give it an agent, run `muster machines enroll {other}`"
                ));
            }
        }
        let is_here = |agents: &&Arc<Agents>| {
            agents.machine != machine && agents.host.as_ref().is_some_and(|it| it.is_surely(host))
        };
        let Some(agents) = self.jobs.agents.values().find(is_here) else {
            return Ok(());
        };
        let other = self.name_or_uuid(agents.machine);
        Err(format!(
            "this host is machine `{other}`, not `{name}`: it has enrolled as that; if that was wrong, run `muster agent dismiss {other}` first"
        ))
    }

    /// Refuses a host that shows the credential of the OS of a machine, but is not that machine.
    pub fn check_host(&self, machine: Uuid, host: &AgentHost) -> Result<(), String> {
        let Some(bound) = self.agents_of(machine).and_then(|it| it.host.as_ref()) else {
            return self.check_new_host(machine, host);
        };
        // Some hypervisors give a clone the firmware of its original, so new NICs must not be those of another machine.
        if bound.is_same(host) && bound.macs.is_disjoint(&host.macs) {
            return self.check_new_host(machine, host);
        }
        if bound.is_same(host) || self.has_nic_of(host, machine) {
            return Ok(());
        }
        let name = self.name_or_uuid(machine);
        Err(format!(
            "this host ({host}) has the credential of machine `{name}` ({bound}); if its disk is a copy, enroll it under its own name, and if it is `{name}` now, run `muster machines enroll {name}`"
        ))
    }

    fn has_nic_of(&self, host: &AgentHost, machine: Uuid) -> bool {
        self.machine_with_uuid(machine)
            .is_some_and(|it| it.macs.iter().any(|mac| host.macs.contains(mac)))
    }

    fn name_or_uuid(&self, machine: Uuid) -> String {
        self.machine_with_uuid(machine)
            .map_or_else(|| machine.to_string(), |it| it.name.clone())
    }

    /// The binding follows each change, so that all parts of a host can be replaced, one after the other.
    pub(super) fn bind_agent(
        &mut self,
        machine: Uuid,
        hash: Sha256,
        host: &AgentHost,
    ) -> Result<(), Rejection> {
        let agents = self.agents_or_blank(machine);
        if agents.os.map(|it| it.hash) != Some(hash) {
            return Err(Rejection::Conflict(
                "the credential of this agent has expired or was revoked".to_owned(),
            ));
        }
        self.check_host(machine, host)
            .map_err(Rejection::Conflict)?;
        self.put_agents(Agents {
            host: Some(host.clone()),
            ..agents
        });
        Ok(())
    }

    pub(super) fn invite(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        token: Sha256,
    ) -> Result<(), Rejection> {
        self.check_unlocked(self.named_machine(machine)?)?;
        let invitation = Some((token, context.at.plus_secs(Agents::TOKEN_SECS)));
        self.put_agents(Agents {
            invitation,
            invited_by: self.starter(context),
            ..self.agents_or_blank(machine)
        });
        Ok(())
    }

    /// Ends the token of `machines enroll`.
    pub(in crate::state) fn end_invitation(&mut self, machine: Uuid) {
        self.put_agents(Agents {
            invitation: None,
            invited_by: None,
            ..self.agents_or_blank(machine)
        });
    }

    pub(super) fn enroll(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        by: Admission,
        hash: Sha256,
    ) -> Result<(), Rejection> {
        let mut agents = self.agents_or_blank(machine);
        if agents.environment_of(&hash).is_some() {
            return Ok(());
        }
        if !self.admits_agent(machine, by, context.at) {
            return Err(Rejection::Conflict(
                "the token was used already, or has expired".to_owned(),
            ));
        }
        let credential = Some(Credential {
            hash,
            since: context.at,
            revision: context.revision,
            is_diskless: matches!(by, Admission::Diskless(_)),
        });
        if by.is_for_disk() {
            agents.host = None;
        }
        match by {
            Admission::Invitation(_) => {
                agents.os = credential;
                agents.invitation = None;
                agents.invited_by = None;
            }
            Admission::Install(attempt) => {
                (agents.os, agents.install) = (credential, Some(attempt.order))
            }
            Admission::Boot => (agents.memory, agents.booted_at) = (credential, Some(context.at)),
            Admission::Diskless(token_end) => {
                (agents.memory, agents.diskless_token_end) = (credential, Some(token_end));
                agents.booted_at = Some(context.at);
            }
        }
        self.put_agents(agents);
        Ok(())
    }

    /// Ends all credentials of a machine, because it is installed anew or a person says so. Its tokens stay used.
    pub(in crate::state) fn dismiss(&mut self, machine: Uuid) {
        if let Some(known) = self.agents_of(machine) {
            self.put_agents(Agents {
                os: None,
                host: None,
                memory: None,
                invitation: None,
                invited_by: None,
                ..known.clone()
            });
        }
    }

    /// Ends the credentials that were given out before a revision.
    pub(in crate::state) fn dismiss_before(&mut self, machine: Uuid, revision: Revision) {
        let Some(mut agents) = self.agents_of(machine).cloned() else {
            return;
        };
        agents.memory = agents.memory.filter(|it| it.revision > revision);
        agents.os = agents.os.filter(|it| it.revision > revision);
        if agents.os.is_none() {
            agents.host = None;
        }
        self.put_agents(agents);
    }

    /// Deletes the row of a machine that is deleted.
    pub(in crate::state) fn forget_agents(&mut self, machine: Uuid) {
        if self.agents_of(machine).is_some() {
            self.put(RowKey::Agents(machine), None);
        }
    }

    fn agents_or_blank(&self, machine: Uuid) -> Agents {
        self.agents_of(machine).cloned().unwrap_or(Agents {
            machine,
            ..Agents::default()
        })
    }

    fn put_agents(&mut self, agents: Agents) {
        self.put(
            RowKey::Agents(agents.machine),
            Some(StateRow::Agents(Arc::new(agents))),
        );
    }
}
