//! Writes the timelines of booting machines, and finds boots that make no progress.

use std::sync::Arc;

use uuid::Uuid;

use super::install::SKEW_SECS;
use super::plan::{BootClient, BootTarget};
use crate::command::{Command, Effect, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Alert, AlertKind, BootStep, FACTS_MAX, Fact, Feature, LOCAL, Machine, NodeId, Seen, Settings,
    Timeline, TimelineStep, Timestamp, UnderWay,
};

/// The most characters of the reason for which a script tells its machine to wait.
const REASON_MAX: usize = 300;

impl TimelineStep {
    /// The step as a timeline stores it, with a reason of limited length.
    pub fn shortened(mut self) -> Self {
        if let Self::Script { why, .. } = &mut self {
            *why = why.chars().take(REASON_MAX).collect();
        }
        self
    }
}

impl State {
    /// Why a machine was told to wait when it last asked for its script, and when. None if it has come further since.
    pub fn last_wait(&self, machine: Uuid) -> Option<(&str, Timestamp)> {
        let seen = |fact: &Fact| fact.until.unwrap_or(fact.at);
        let facts = self.timeline(machine)?.facts.iter();
        let decisive = facts.filter(|fact| {
            matches!(
                fact.step,
                TimelineStep::Script { .. }
                    | TimelineStep::Kernel { .. }
                    | TimelineStep::Install { .. }
            )
        });
        let last = decisive.max_by_key(|fact| seen(fact))?;
        Some((reason(&last.step)?, seen(last)))
    }

    /// The timeline of a machine.
    pub fn timeline(&self, machine: Uuid) -> Option<&Timeline> {
        self.timelines.get(&machine).map(Arc::as_ref)
    }

    /// The machines whose boots have made no progress for longer than the settings allow.
    pub fn stalled_boots(&self, now: Timestamp) -> impl Iterator<Item = Uuid> {
        let patience = u64::from(self.settings().boot_stall_secs).saturating_mul(1000);
        let is_due = move |at: Timestamp| patience > 0 && at.0.saturating_add(patience) <= now.0;
        self.boots_under_way
            .iter()
            .take_while(move |(progress_at, _)| is_due(*progress_at))
            .map(|(_, machine)| *machine)
    }

    pub(in crate::state) fn saw(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        seen: &[Seen],
    ) -> Result<Effect, Rejection> {
        if seen.len() > Command::SEEN_MAX {
            return Err(Rejection::Invalid {
                field: "seen".into(),
                problem: format!("can have at most {} facts", Command::SEEN_MAX),
            });
        }
        for Seen { machine, at, step } in seen {
            if self.machine_with_uuid(*machine).is_some() {
                match step {
                    TimelineStep::Kernel { .. } => self.start_attempt(context, *machine, *at),
                    TimelineStep::File { path } => {
                        self.note_fetched_unlock(*machine, path);
                        self.note_fetched_file(context, *machine, path, *at);
                    }
                    _ => {}
                }
                self.append(context, *machine, *at, Some(node), step.clone());
            }
        }
        Ok(Effect::Done)
    }

    pub(in crate::state) fn boot_stalled(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        node: NodeId,
    ) -> Result<Effect, Rejection> {
        // The boot may have made progress since the leader proposed this.
        let due = self.stalled_boots(context.at).any(|due| due == machine);
        let under_way = self
            .timeline(machine)
            .and_then(|timeline| timeline.under_way.clone());
        let Some(boot) = under_way.filter(|_| due) else {
            return Ok(Effect::Done);
        };
        if !boot.is_of(self.awaited(machine).as_deref()) {
            // The machine should boot something else now, and may have been off since then.
            self.forget_boot(machine);
            return Ok(Effect::Done);
        }
        self.note(context, machine, None, TimelineStep::Stalled);
        let trouble = AlertKind::BootStalled {
            machine,
            bootenv: boot.bootenv,
            since: boot.progress_at,
        };
        let subject = Subject::Alert(Alert { node, trouble });
        self.changed(context, ChangeAction::Created, subject);
        self.netboot_again(context, machine);
        Ok(Effect::Done)
    }

    /// Watches the boot of a machine that was just switched on, so that it also stalls if no packet of it ever comes.
    pub(in crate::state) fn await_boot(&mut self, context: Context<'_>, machine: Uuid) {
        let Some(bootenv) = self.awaited(machine) else {
            return;
        };
        let mut timeline = self
            .timeline(machine)
            .cloned()
            .unwrap_or_else(|| empty(machine));
        let begun = UnderWay {
            bootenv,
            attempt: None,
            progress_at: context.at,
            stalled: false,
        };
        let known = timeline
            .under_way
            .take()
            .filter(|it| it.bootenv == begun.bootenv);
        timeline.under_way = Some(known.map_or(begun, |it| it.goes_on(context.at)));
        self.put(
            RowKey::Timeline(machine),
            Some(StateRow::Timeline(Arc::new(timeline))),
        );
    }

    /// Call this before a machine is written, which each change of the bootenv that it boots does.
    pub(in crate::state) fn note_left_bootenv(&mut self, context: Context<'_>, new: &Machine) {
        let Some(old) = self.get::<Machine>(&new.name) else {
            return;
        };
        let before = match self.temporary_bootenvs_before.get(&old.uuid) {
            Some(temporary) => temporary.as_deref().unwrap_or(&old.bootenv),
            None => self.bootenv_of(old),
        };
        let has_left = before != LOCAL && before != self.bootenv_of(new);
        if has_left && self.supports(Feature::TemporaryBootenvs) {
            let known = self.timeline(new.uuid).cloned();
            let timeline = Timeline {
                left_bootenv: Some(context.revision),
                ..known.unwrap_or_else(|| empty(new.uuid))
            };
            let row = StateRow::Timeline(Arc::new(timeline));
            self.put(RowKey::Timeline(new.uuid), Some(row));
        }
    }

    /// Stops watching a boot, without adding a fact to the timeline.
    fn forget_boot(&mut self, machine: Uuid) {
        if let Some(known) = self.timelines.get(&machine) {
            let timeline = Timeline {
                under_way: None,
                ..(**known).clone()
            };
            let row = StateRow::Timeline(Arc::new(timeline));
            self.put(RowKey::Timeline(machine), Some(row));
        }
    }

    /// Adds a fact that follows from the present command.
    pub(in crate::state) fn note(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        node: Option<NodeId>,
        step: TimelineStep,
    ) {
        self.append(context, machine, context.at, node, step);
    }

    fn append(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        at: Timestamp,
        node: Option<NodeId>,
        step: TimelineStep,
    ) {
        // If a node's clock is ahead, its fact must not make all later facts look late.
        let at = at.min(context.at);
        if let TimelineStep::Script { boots, .. } = &step {
            self.end_diskless_boot(context, machine, boots, at);
            self.note_diskless_writes(context, machine, boots);
        }
        let known = self.timelines.get(&machine);
        let mut timeline = known.map_or_else(|| empty(machine), |known| (**known).clone());
        if !self.is_overtaken(&timeline, at, &step) {
            let before = timeline.under_way.take();
            timeline.under_way = self.under_way(&timeline, before, at, &step, context.at);
        }
        self.note_address6(&mut timeline, &step);
        match repeated_fact(&mut timeline.facts, node, &step) {
            Some(last) => {
                let is_repeated = !matches!(step, TimelineStep::Download(_));
                last.times = last.times.saturating_add(is_repeated.into());
                last.until = Some(at);
                // An attempt is opened before its script is rendered, so that step cannot repeat the reason.
                if reason(&step).is_some() || reason(&last.step).is_none() {
                    last.step = step;
                }
            }
            None => {
                let excess = (timeline.facts.len() + 1).saturating_sub(FACTS_MAX);
                timeline.facts.drain(..excess);
                let fact = Fact {
                    at,
                    until: None,
                    times: 1,
                    node,
                    step,
                };
                timeline.facts.push(fact.clone());
                let subject = Subject::Step(BootStep { machine, fact });
                self.changed(context, ChangeAction::Created, subject);
            }
        }
        self.put(
            RowKey::Timeline(machine),
            Some(StateRow::Timeline(Arc::new(timeline))),
        );
    }

    /// Whether a step was reported late, so that it says nothing about the present boot: it belongs to an earlier
    /// boot, or a later step of this boot is already known.
    fn is_overtaken(&self, timeline: &Timeline, at: Timestamp, step: &TimelineStep) -> bool {
        let is_script = |step: &TimelineStep| matches!(step, TimelineStep::Script { .. });
        let is_kernel = |step: &TimelineStep| matches!(step, TimelineStep::Kernel { .. });
        timeline.facts.iter().any(|fact| {
            let seen = fact.until.unwrap_or(fact.at);
            let begins = is_script(&fact.step) || is_kernel(&fact.step);
            match step {
                TimelineStep::Script { .. } => begins && seen > at,
                // The clock of another node may be a little behind. No machine restarts within this time.
                _ if is_of_firmware(step) => begins && seen.plus_secs(SKEW_SECS) > at,
                // The clock of another node may be a little ahead.
                _ => is_script(&fact.step) && seen > at.plus_secs(SKEW_SECS),
            }
        })
    }

    /// The boot that is running after a step that was seen at the time `at`. `before` is the boot that was running
    /// until then. A boot begins when the firmware gets an address, and a machine that is held because its bootenv is
    /// not available is watched too.
    fn under_way(
        &self,
        timeline: &Timeline,
        before: Option<UnderWay>,
        at: Timestamp,
        step: &TimelineStep,
        now: Timestamp,
    ) -> Option<UnderWay> {
        let awaited = || self.awaited(timeline.machine);
        // If the step is so old that it would raise an alert at once, this boot has ended in some way.
        let is_late = at.plus_secs(self.settings().boot_stall_secs.into()) <= now;
        let begun = |bootenv| UnderWay {
            bootenv,
            attempt: None,
            progress_at: at,
            stalled: false,
        };
        let is_hold = |boots: &str| boots == Settings::hold();
        match step {
            // Firmware that starts again and again makes no progress. But after an alert, somebody may have restarted
            // the machine, so it is watched from the beginning.
            _ if is_of_firmware(step) => {
                let bootenv = awaited()?;
                match before.filter(|boot| boot.is_of(Some(&bootenv))) {
                    Some(boot) if boot.stalled => Some(boot.goes_on(now)),
                    Some(boot) => Some(boot),
                    // A loader does not begin a boot, because it may belong to another machine.
                    None if is_late || matches!(step, TimelineStep::Loader { .. }) => None,
                    None => Some(begun(bootenv)),
                }
            }
            TimelineStep::Script { boots, .. } if is_hold(boots) => {
                let bootenv = awaited()?;
                before.or_else(|| (!is_late).then(|| begun(bootenv)))
            }
            TimelineStep::Script { .. } => {
                let last = timeline
                    .facts
                    .iter()
                    .rev()
                    .find_map(|fact| match &fact.step {
                        TimelineStep::Script { boots, .. } => Some(is_hold(boots)),
                        _ => None,
                    });
                // The machine was held until now. That wait has ended.
                under_way(before.filter(|_| last != Some(true)), step, now)
            }
            _ => under_way(before, step, now),
        }
    }

    /// The bootenv that a machine should boot, even if it is not available now.
    /// None if it should boot its disk or wait.
    fn awaited(&self, machine: Uuid) -> Option<String> {
        let machine = self.machine_with_uuid(machine)?;
        let mac = *machine.macs.first()?;
        match self.boot_plan(&BootClient { mac }).target {
            BootTarget::Local => None,
            BootTarget::Hold { .. } if self.bootenv_of(machine) == Settings::hold() => None,
            _ => Some(self.bootenv_of(machine).to_owned()),
        }
    }

    pub(in crate::state) fn index_timeline(
        &mut self,
        machine: Uuid,
        new: Option<Arc<Timeline>>,
    ) -> Option<Arc<Timeline>> {
        let since = |timeline: &Arc<Timeline>| {
            let boot = timeline.under_way.as_ref().filter(|boot| !boot.stalled)?;
            Some(boot.progress_at)
        };
        if let Some(at) = new.as_ref().and_then(since) {
            self.boots_under_way.insert((at, machine));
        }
        for lease in self
            .timelines
            .get(&machine)
            .into_iter()
            .flat_map(|old| &old.external_leases)
        {
            self.external_leases.remove(&lease.address);
        }
        for lease in new.iter().flat_map(|new| &new.external_leases) {
            self.external_leases.insert(lease.address, machine);
        }
        let kept = new.as_ref().and_then(since);
        let old = match new {
            Some(timeline) => self.timelines.insert(machine, timeline),
            None => self.timelines.remove(&machine),
        };
        if let Some(at) = old.as_ref().and_then(since).filter(|at| Some(*at) != kept) {
            self.boots_under_way.remove(&(at, machine));
        }
        old
    }
}

pub(in crate::state) fn empty(machine: Uuid) -> Timeline {
    Timeline {
        machine,
        facts: Vec::new(),
        arch: None,
        external_leases: Vec::new(),
        addresses6: Vec::new(),
        unconfirmed6: Vec::new(),
        left_bootenv: None,
        under_way: None,
    }
}

/// Whether this is a step of the firmware, before the boot script.
fn is_of_firmware(step: &TimelineStep) -> bool {
    step.is_dhcp_answer() || matches!(step, TimelineStep::Loader { .. })
}

/// Why a script told its machine to wait.
fn reason(step: &TimelineStep) -> Option<&str> {
    match step {
        TimelineStep::Script { why, .. } if !why.is_empty() => Some(why),
        _ => None,
    }
}

/// The fact that a step adds to. That is the last one, but a download goes on beside other steps of its boot.
fn repeated_fact<'a>(
    facts: &'a mut [Fact],
    node: Option<NodeId>,
    step: &TimelineStep,
) -> Option<&'a mut Fact> {
    let TimelineStep::Download(_) = step else {
        return facts
            .last_mut()
            .filter(|last| last.node == node && is_same(&last.step, step));
    };
    let mut of_boot = facts
        .iter_mut()
        .rev()
        .take_while(|it| !matches!(it.step, TimelineStep::Script { .. }));
    of_boot.find(|fact| is_same(&fact.step, step))
}

/// Whether a step repeats the last one. A script that is read again can have a newer revision, and a download goes on.
fn is_same(last: &TimelineStep, step: &TimelineStep) -> bool {
    match (last, step) {
        (
            TimelineStep::Script { boots, attempt, .. },
            TimelineStep::Script {
                boots: now,
                attempt: present,
                ..
            },
        ) => {
            let reasons = reason(last).zip(reason(step));
            boots == now && attempt == present && reasons.is_none_or(|(old, new)| old == new)
        }
        (TimelineStep::Download(last), TimelineStep::Download(now)) => {
            last.path == now.path && last.received < last.size
        }
        _ => last == step,
    }
}

/// The boot that is running after a step, counted from its script. It is running until its
/// kernel was sent, because nodes cannot see more of it. An install is running until it has ended.
fn under_way(before: Option<UnderWay>, step: &TimelineStep, now: Timestamp) -> Option<UnderWay> {
    match step {
        TimelineStep::Script { boots, .. } if *boots == LOCAL || *boots == Settings::hold() => None,
        TimelineStep::Script { boots, attempt, .. } => {
            // Reading the same script again is no progress.
            let same = |boot: &UnderWay| boot.bootenv == *boots && boot.attempt == *attempt;
            Some(before.filter(same).unwrap_or_else(|| UnderWay {
                bootenv: boots.clone(),
                attempt: *attempt,
                progress_at: now,
                stalled: false,
            }))
        }
        TimelineStep::Install { .. } => None,
        // A running OS takes addresses too.
        TimelineStep::ExternallyBound { .. }
        | TimelineStep::OsBound6 { .. }
        | TimelineStep::Used6 { .. } => before,
        TimelineStep::Stalled => before.map(|boot| UnderWay {
            stalled: true,
            ..boot
        }),
        TimelineStep::Kernel { .. } | TimelineStep::Reported => before
            .filter(|boot| boot.attempt.is_some())
            .map(|boot| boot.goes_on(now)),
        TimelineStep::Offered { .. }
        | TimelineStep::Bound { .. }
        | TimelineStep::Offered6 { .. }
        | TimelineStep::Bound6 { .. }
        | TimelineStep::Loader { .. }
        | TimelineStep::ProxyOffered
        | TimelineStep::Initrd { .. }
        | TimelineStep::Download(_)
        | TimelineStep::File { .. } => before.map(|boot| boot.goes_on(now)),
    }
}

impl UnderWay {
    /// Whether this is still the boot of a machine that should boot `awaited`. An install attempt always is.
    fn is_of(&self, awaited: Option<&str>) -> bool {
        self.attempt.is_some() || awaited == Some(self.bootenv.as_str())
    }

    fn goes_on(self, now: Timestamp) -> Self {
        Self {
            progress_at: now,
            stalled: false,
            ..self
        }
    }
}
