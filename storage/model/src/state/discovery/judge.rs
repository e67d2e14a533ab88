//! Decides what becomes of a discovered machine. No rule installs one that the site has known (invariant 16).

use std::collections::BTreeSet;

use uuid::Uuid;

use super::DISCOVERY;
use crate::command::{Actor, JobOrder, PutMode, Rejection};
use crate::event::ChangeAction;
use crate::state::table::{Context, State};
use crate::state::{Budget, MachineUse, PAUSED};
use crate::{
    Command, Discovered, DiscoveryReport, DiscoveryRule, DiskChoice, Expected, INSTALL_DISK,
    KindOfObject as _, Mac, Machine, Mark, Object, ObjectKind, Reservation, Revision, StepWork,
    Timestamp, parse_uuid,
};

/// The time that the limit of a rule is for, in seconds.
pub(super) const HOUR_SECS: u64 = 3600;

/// What the rules say about a discovered machine.
#[derive(Clone, Debug, PartialEq)]
pub enum Judgement<'a> {
    /// It becomes a machine.
    Accept {
        /// The machine. Its name may still have the placeholder for a number.
        machine: Box<Machine>,
        /// The rule that matches. Without one, the machine was expected.
        rule: Option<&'a DiscoveryRule>,
    },
    /// Its rule is at its limit. This is stored, so that it does not go on by itself an hour later.
    OverLimit(&'a DiscoveryRule),
    /// It waits, for this reason.
    Wait(String),
}

impl State {
    /// The MACs that a discovered machine gets: those of its NICs that belong to nobody else.
    pub fn free_macs(&self, sighting: &DiscoveryReport, owner: Option<&str>) -> Vec<Mac> {
        let is_anothers = |mac: &Mac| {
            self.discovery.discovered.contains_key(mac)
                || self
                    .ignored_with(&Mark::of_mac(*mac))
                    .is_some_and(|it| it != sighting.mac)
        };
        let is_free = |mac: &Mac| {
            let known = self.machines_by_mac.get(mac);
            known.is_none_or(|it| Some(it.as_str()) == owner)
                && (*mac == sighting.mac || !is_anothers(mac))
        };
        let mut seen = BTreeSet::new();
        sighting
            .macs()
            .filter(|mac| is_free(mac) && seen.insert(*mac))
            .collect()
    }

    /// The machine that a discovered one becomes if nobody says more: the expected one, or one that is named after its
    /// serial or MAC.
    pub fn plain_machine(&self, sighting: &DiscoveryReport) -> Machine {
        let expected = self
            .expected(&sighting.hardware.serial)
            .map(Expected::machine);
        let machine = expected.unwrap_or_else(|| {
            let names = ["{serial}", "m-{mac}"]
                .into_iter()
                .filter_map(|it| DiscoveryRule::filled(it, sighting).ok());
            let is_usable =
                |name: &String| name.parse::<Mac>().is_err() && parse_uuid(name).is_none();
            let name = names
                .filter(is_usable)
                .min_by_key(|it| self.get::<Machine>(it).is_some());
            Machine {
                name: name.unwrap_or_default(),
                ..Machine::default()
            }
        });
        Machine {
            macs: self.free_macs(sighting, None),
            bootenv: DISCOVERY.to_owned(),
            ..machine
        }
    }

    /// The writes that make a discovered machine a known one. If it is the expected one, that entry goes.
    pub fn acceptance(&self, sighting: &DiscoveryReport, machine: Machine) -> Vec<Command> {
        let expected = self
            .expected(&sighting.hardware.serial)
            .filter(|it| it.name == machine.name);
        let reservation = expected
            .and_then(|it| it.address)
            .map(|address| Reservation {
                address,
                machine: Some(machine.uuid),
                ..Reservation::default()
            });
        let gone = expected.map(|it| Command::Delete {
            kind: ObjectKind::Expected,
            key: it.key(),
        });
        let is_awaited = self
            .awaited_machine(sighting)
            .is_some_and(|awaited| awaited.uuid == machine.uuid);
        let put = Command::Put {
            object: Object::Machine(machine),
            mode: if is_awaited {
                PutMode::Replace
            } else {
                PutMode::Create
            },
        };
        let reserve = reservation.map(|reservation| Command::Put {
            object: Object::Reservation(reservation),
            mode: PutMode::Create,
        });
        [put].into_iter().chain(reserve).chain(gone).collect()
    }

    /// What the rules say about a discovered machine now.
    pub fn judge(&self, found: &Discovered, now: Timestamp) -> Judgement<'_> {
        self.try_judge(found, now).unwrap_or_else(Judgement::Wait)
    }

    fn try_judge(&self, found: &Discovered, now: Timestamp) -> Result<Judgement<'_>, String> {
        let sighting = &found.sighting;
        if found.ignored {
            return Err("it is ignored, and boots its disk".to_owned());
        }
        if let Some(other) = self.ignored_like(&sighting.hardware) {
            return Err(format!("it has a part of the ignored machine {other}"));
        }
        let awaited = self.awaited_machine(sighting);
        if let Some(like) = self.likeness(sighting).filter(|_| awaited.is_none()) {
            let known = self
                .get::<Machine>(&like.machine)
                .filter(|_| !like.is_former && !like.is_tie);
            return Err(
                match known.map(|machine| self.uses_of(machine)).as_deref() {
                    None | Some([]) => like.to_string(),
                    Some(uses) => format!("{like}, which is {}", MachineUse::list(uses)),
                },
            );
        }
        if self.is_paused() {
            return Err(PAUSED.to_owned());
        }
        if self.is_overspent(Budget::Marks) {
            return Err(
                "this site has known more parts than it can remember, so a person must accept it"
                    .to_owned(),
            );
        }
        let expected = self.expected(&sighting.hardware.serial);
        let is_expected = expected.is_some() || awaited.is_some();
        let mut machine = match awaited {
            Some(awaited) => self.joined_machine(awaited, sighting)?,
            None => self.plain_machine(sighting),
        };
        let rule = match awaited {
            // Its job or its pool decides what becomes of it.
            Some(awaited) if !self.uses_of(awaited).is_empty() => None,
            _ => self.rule_for(sighting)?,
        };
        match rule {
            Some(rule) => self.apply_rule(rule, sighting, &mut machine, is_expected)?,
            None if !is_expected => return Err("no rule matches it".to_owned()),
            None => {}
        }
        let sample = Machine {
            name: machine.name.replace(DiscoveryRule::NUMBER, "1"),
            ..machine.clone()
        };
        if awaited.is_none() && self.get::<Machine>(&machine.name).is_some() {
            return Err(format!(
                "its name `{}` belongs to another machine",
                machine.name
            ));
        }
        if let Some(wrong) = sample.against(self).first() {
            return Err(wrong.to_string());
        }
        if let Some(address) = expected
            .and_then(|it| it.address)
            .filter(|it| self.is_reserved(*it))
        {
            return Err(format!(
                "its address {address} is reserved for another client"
            ));
        }
        if let Some(rule) = rule {
            if found.over_limit_of == Some(self.revision_of_rule(rule)) {
                return Err(over_limit(rule));
            }
            let lately = self
                .discovery
                .tallies
                .get(&rule.name)
                .map_or(0, |it| it.within(HOUR_SECS, now));
            if lately >= rule.limit() {
                return Ok(Judgement::OverLimit(rule));
            }
        }
        Ok(Judgement::Accept {
            machine: Box::new(machine),
            rule,
        })
    }

    /// A machine that has had no MAC, with those of its report.
    fn joined_machine(
        &self,
        awaited: &Machine,
        sighting: &DiscoveryReport,
    ) -> Result<Machine, String> {
        self.check_unlocked(awaited)
            .map_err(|why| why.to_string())?;
        Ok(Machine {
            macs: self.free_macs(sighting, None),
            bootenv: DISCOVERY.to_owned(),
            ..awaited.clone()
        })
    }

    fn revision_of_rule(&self, rule: &DiscoveryRule) -> Revision {
        self.revision_of(ObjectKind::DiscoveryRule, &rule.name)
    }

    /// The first rule that matches. A later one must not take a machine whose switch has not spoken yet.
    fn rule_for(&self, sighting: &DiscoveryReport) -> Result<Option<&DiscoveryRule>, String> {
        for rule in self
            .all::<DiscoveryRule>()
            .filter(|it| it.condition.fits_hardware(sighting))
        {
            if rule.needs_link() && sighting.hardware.awaits_lldp {
                return Err(format!(
                    "rule `{}` needs its switch port, and it is listening for LLDP",
                    rule.name
                ));
            }
            if rule.condition.fits_link(sighting) {
                return Ok(Some(rule));
            }
        }
        Ok(None)
    }

    /// Gives a machine what a rule says. What was expected of it comes first.
    fn apply_rule(
        &self,
        rule: &DiscoveryRule,
        sighting: &DiscoveryReport,
        machine: &mut Machine,
        is_expected: bool,
    ) -> Result<(), String> {
        let of_rule = |problem: String| format!("rule `{}` matches, but {problem}", rule.name);
        let filled = |text| {
            DiscoveryRule::filled(text, sighting)
                .map_err(|it| of_rule(format!("the machine has no {it}")))
        };
        if let Some(problem) = rule.problems(self).into_iter().next() {
            return Err(of_rule(problem));
        }
        if let Some(name) = rule.machine_name.as_ref().filter(|_| !is_expected) {
            machine.name = filled(name)?;
        }
        for (name, value) in &rule.labels {
            machine.labels.entry(name.clone()).or_insert(filled(value)?);
        }
        let more = Vec::from_iter(
            rule.profiles
                .iter()
                .filter(|it| !machine.profiles.contains(it))
                .cloned(),
        );
        machine.profiles.extend(more);
        if !rule.may_erase() {
            return Ok(());
        }
        if let Some(data) = sighting.hardware.data().filter(|_| !rule.overwrite) {
            return Err(of_rule(format!(
                "{data}, and the rule does not say `overwrite: true`"
            )));
        }
        if let Some(why) = self.against_chassis_node(&sighting.hardware) {
            return Err(of_rule(why));
        }
        // Nobody knows yet which disks the OS of a claim will choose.
        if rule.pool.is_some()
            && let Some(why) = self.against_shared_disk(&sighting.hardware, &DiskChoice::Unknown)
        {
            return Err(of_rule(why));
        }
        let mut bootenvs = Vec::from_iter(rule.bootenv.clone());
        if let Some(order) = job_of(rule, machine.uuid) {
            let by = (&Actor(rule.name.clone()), self.time());
            let plan = self.plan_for(&order, by, |_| vec![(machine, Some(&sighting.hardware))]);
            plan.refusal()
                .map_or(Ok(()), |why| Err(of_rule(why.replace("\n ", ""))))?;
            bootenvs.extend(plan.job.steps.into_iter().filter_map(|it| match it.work {
                StepWork::Install(bootenv) => Some(bootenv),
                _ => None,
            }));
        }
        for bootenv in bootenvs.iter().filter_map(|name| self.bootenv(name)) {
            let findings = self.check_install(machine, bootenv, |name| {
                self.plain_param(Some(machine), name)
            });
            findings
                .errors
                .into_iter()
                .next()
                .map_or(Ok(()), |why| Err(of_rule(why)))?;
        }
        bootenvs.iter().try_for_each(
            |bootenv| match self.disk_choice(machine, bootenv, sighting) {
                DiskChoice::Stops(why) => Err(of_rule(why)),
                choice => self
                    .against_shared_disk(&sighting.hardware, &choice)
                    .map_or(Ok(()), |why| Err(of_rule(why))),
            },
        )
    }

    /// The disks that a bootenv would erase. Only those of content are known to go by the param.
    pub fn disk_choice<'a>(
        &self,
        machine: &Machine,
        bootenv: &str,
        sighting: &'a DiscoveryReport,
    ) -> DiskChoice<'a> {
        let plain = |name: &str| self.plain_param(Some(machine), name);
        let is_of_content = self.content_with(ObjectKind::Bootenv, bootenv).is_some();
        match self.storage_plan(Some(machine), plain, None) {
            Some(Ok(plan)) if is_of_content => plan.erased_disks(&sighting.hardware),
            Some(Err(problems)) if is_of_content => DiskChoice::Stops(problems.join("; ")),
            None if is_of_content || plain(INSTALL_DISK).is_some() => {
                self.disks_without_layout(plain, &sighting.hardware)
            }
            _ => DiskChoice::Unknown,
        }
    }

    pub(super) fn carry_out(
        &mut self,
        context: Context<'_>,
        found: Discovered,
    ) -> Result<(), Rejection> {
        let (mut machine, rule) = match self.judge(&found, context.at) {
            Judgement::Accept { machine, rule } => (*machine, rule.cloned()),
            Judgement::Wait(why) => return Err(Rejection::Conflict(why)),
            Judgement::OverLimit(rule) => {
                let over_limit_of = Some(self.revision_of_rule(rule));
                self.write_discovered(
                    context,
                    ChangeAction::Updated,
                    Discovered {
                        over_limit_of,
                        ..found
                    },
                );
                return Ok(());
            }
        };
        let numbered = |number: u32| {
            machine
                .name
                .replace(DiscoveryRule::NUMBER, &number.to_string())
        };
        let is_free = |name: &String| {
            self.get::<Machine>(name).is_none() && self.get::<Expected>(name).is_none()
        };
        if machine.name.contains(DiscoveryRule::NUMBER) {
            machine.name = (1..u32::MAX)
                .map(numbered)
                .find(is_free)
                .unwrap_or_default();
        }
        self.settle_uuid(context, &mut machine)?;
        let uuid = machine.uuid;
        for command in self.acceptance(&found.sighting, machine) {
            self.execute(context, &command)?;
        }
        self.uncount(&found);
        let Some(rule) = rule else { return Ok(()) };
        self.count(&rule.name, HOUR_SECS, context.at);
        if let Some(pool) = &rule.pool {
            let has_other_work = rule.bootenv.is_some() || rule.workflow.is_some();
            self.offer_machine(context, pool, uuid, has_other_work)?;
        }
        match (&rule.bootenv, job_of(&rule, uuid)) {
            (Some(bootenv), _) => self.order_install(context, uuid, bootenv, None).map(drop),
            (None, Some(order)) => self.order_job(context, &order).map(drop),
            (None, None) => Ok(()),
        }
    }
}

impl std::fmt::Display for Judgement<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Accept {
                rule: Some(rule), ..
            } => write!(f, "rule `{}` accepts it when it next reports", rule.name),
            Self::Accept { machine, .. } => write!(
                f,
                "it is expected as `{}`, and is accepted when it next reports",
                machine.name
            ),
            Self::OverLimit(rule) => f.write_str(&over_limit(rule)),
            Self::Wait(why) => f.write_str(why),
        }
    }
}

fn job_of(rule: &DiscoveryRule, machine: Uuid) -> Option<JobOrder> {
    Some(JobOrder {
        name: rule.workflow.clone()?,
        machines: vec![machine],
        ..JobOrder::default()
    })
}

fn over_limit(rule: &DiscoveryRule) -> String {
    format!(
        "rule `{}` was at its limit of {} machines an hour",
        rule.name,
        rule.limit()
    )
}
