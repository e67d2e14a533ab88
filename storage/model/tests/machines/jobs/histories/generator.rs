//! What both generators share: how they send commands, what nodes do for them, and how a history that fails is shortened.

use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use muster_model::command::{
    Admission, ClaimCommand, Claimant, JobCommand, MachineRename, Steering,
};
use muster_model::state::{AgentAction, BootClient, BootTarget};
use muster_model::{
    AgentProcess, CONFIRM_INSTALL, Command, DiskConsent, Effect, Feature, Install, InstallStatus,
    InstallVerdict, Machine, NodeId, ObjectKind, PowerStep, Rejection, Seen, Sha256, State,
    TimelineStep,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::OPERATOR;
use super::commands::Classified;
use super::oracle::User;
use crate::machines::jobs::enroll;
use crate::machines::jobs::grants::propose;
use crate::machines::{World, power};
use crate::rules::chance::Chance;

/// The secret of each agent in an installed OS.
pub(super) const AGENT_SECRET: Sha256 = Sha256([1; 32]);

/// The shortest lifetime of a claim. The warning comes after half of it.
pub(super) const TTL_SECS: u64 = 600;

/// The fields of commands that are long, and tell a reader nothing.
const UNPRINTED_FIELDS: &str = "agent bmc by hardware log octets secret token uuid";

/// What has happened in a history.
#[derive(Default)]
pub(super) struct Log {
    /// None until a history has failed, because writing them takes longer than the steps.
    lines: Option<Vec<String>>,
    /// The names of the commands that were accepted under the rules with grants.
    pub accepted: BTreeSet<&'static str>,
}

impl Log {
    pub fn write(&mut self, line: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.lines {
            lines.push(line());
        }
    }
}

pub(super) trait Generator {
    fn world(&self) -> &World;

    fn parts(&mut self) -> (&mut World, &mut Chance, &mut Log);

    /// Draws a step and takes it. The error is a violation.
    fn step(&mut self) -> Result<(), String>;

    fn one_in(&mut self, times: u64) -> bool {
        let (_, chance, _) = self.parts();
        chance.below(times) == 0
    }

    fn has_grants(&self) -> bool {
        self.world().state.supports(Feature::DiskGrants)
    }

    fn object(&self, machine: Uuid) -> Machine {
        let state = &self.world().state;
        state.machine_with_uuid(machine).unwrap().clone()
    }

    fn send(
        &mut self,
        sender: User,
        command: Command,
        overridden: &[Uuid],
        consent: &DiskConsent,
    ) -> Result<Effect, Rejection> {
        let (world, _, log) = self.parts();
        let name = command.variant_name();
        let line = log.lines.is_some().then(|| {
            let flags = json!({"override": !overridden.is_empty(), "with": consent});
            in_brief(&world.state, &json!([command, flags]))
        });
        let effect = propose(world, sender, command, overridden, consent)?;
        log.write(|| format!("  {sender}: {}", line.unwrap_or_default()));
        if world.state.supports(Feature::DiskGrants) {
            log.accepted.insert(name);
        }
        Ok(effect)
    }

    /// Sends a command by which nobody agrees to anything. Returns whether it is accepted.
    fn commit(&mut self, command: impl Into<Command>) -> bool {
        self.send(OPERATOR, command.into(), &[], DiskConsent::NONE)
            .is_ok()
    }

    /// The same for a command that must be accepted.
    #[track_caller]
    fn must(&mut self, command: impl Into<Command>) {
        self.send(OPERATOR, command.into(), &[], DiskConsent::NONE)
            .expect("accepted");
    }

    /// Every OS has an agent.
    fn give_agent(&mut self, machine: Uuid) {
        let agents = self.world().state.agents_of(machine);
        if agents.is_none_or(|agents| agents.os.is_none()) {
            let token = AGENT_SECRET;
            self.commit(JobCommand::Invite { machine, token });
            self.commit(enroll(machine, Admission::Invitation(token), 1));
        }
    }

    /// An agent calls. Returns whether it gets a script.
    fn call(&mut self, machine: Uuid, by: AgentProcess) -> bool {
        loop {
            match self.world().state.errand(machine, &by) {
                AgentAction::Propose(command) => self.must(*command),
                answer => return matches!(answer, AgentAction::Script(_)),
            }
        }
    }

    fn next_boot(&self, machine: Uuid) -> BootTarget<'_> {
        let state = &self.world().state;
        let mac = state.machine_with_uuid(machine).unwrap().macs[0];
        state.boot_plan(&BootClient { mac }).target
    }

    fn boots_diskless(&self, machine: Uuid) -> bool {
        matches!(self.next_boot(machine), BootTarget::Bootenv(bootenv) if bootenv.diskless)
    }

    /// The machine boots from the network. Returns its install, if it gets an installer.
    fn open_attempt(&mut self, machine: Uuid) -> Option<Install> {
        let BootTarget::Install { install, .. } = self.next_boot(machine) else {
            return None;
        };
        let (read, started, node) = (install.present(), install.started, NodeId(1));
        self.must(Command::OpenAttempt {
            machine,
            read,
            started,
            node,
        });
        self.world().state.active_install(machine).cloned()
    }

    /// An installer asks whether it may write.
    fn confirm_install(&mut self, machine: Uuid) -> bool {
        let (at, path) = (self.world().now, CONFIRM_INSTALL.to_owned());
        let step = TimelineStep::File { path };
        let (node, seen) = (NodeId(1), vec![Seen { machine, at, step }]);
        self.world().state.active_install(machine).is_some()
            && self.commit(Command::Saw { node, seen })
    }

    fn report_install(&mut self, install: &Install, status: InstallStatus) {
        let attempt = install.present();
        self.must(Command::Report {
            machine: install.machine,
            body: String::new(),
            verdict: Some(InstallVerdict { attempt, status }),
            node: None,
        });
    }

    /// A node asks for a turn in the last power action of a machine. It may get none.
    fn take_turn(&mut self, machine: Uuid, step: PowerStep) -> Claimant {
        let by = self.world().node(1, machine);
        let has_turn = self.commit(power::take(by, step));
        let turn = has_turn.then(|| self.world().state.revision());
        Claimant { turn, ..by }
    }

    fn rename_to(&mut self, machine: Uuid, name: String) -> bool {
        let (state, key) = (&self.world().state, self.object(machine).name);
        let record = state.object(ObjectKind::Machine, &key).unwrap();
        let sealed = record.object.sealed();
        let rename = MachineRename {
            machine,
            read: record.revision,
            name,
            sealed: sealed
                .map(|(name, secret)| (name.to_owned(), secret.clone()))
                .collect(),
        };
        self.commit(Command::RenameMachine(Box::new(rename)))
    }

    /// A new cluster goes on with the rows and the keys of a backup.
    fn restore_from(&mut self, backup: State) {
        let (world, _, _) = self.parts();
        world.state = backup;
        world.reload();
        let mut command = world.refounding();
        if let Command::Refound(refounding) = &mut command {
            let keyring = &world.state.cluster().unwrap().keyring;
            refounding.keyring.clone_from(keyring);
        }
        self.must(command);
    }
}

pub(super) fn install_order(machine: Uuid, bootenv: &str) -> Command {
    Command::OrderInstall {
        machine,
        bootenv: bootenv.to_owned(),
        attempts: None,
    }
}

/// Steers a job as a whole.
pub(super) fn steering(job: u64, how: Steering) -> JobCommand {
    let machines = Vec::new();
    JobCommand::Steer { job, how, machines }
}

/// The request that gives a claim the shortest lifetime, and the command by which the leader warns of its end or ends it.
pub(super) fn expiry_of(holder: User) -> (ClaimCommand, ClaimCommand) {
    let (holder, pool) = (holder.to_owned(), "lab".to_owned());
    let expire = ClaimCommand::Expire {
        holder: holder.clone(),
        pool: pool.clone(),
        node: NodeId(1),
        led_secs: TTL_SECS,
    };
    let extend = ClaimCommand::Extend {
        holder,
        pool,
        ttl_secs: Some(TTL_SECS),
        id: None,
    };
    (extend, expire)
}

/// A value without its empty fields, and with the names of machines in place of their UUIDs.
fn in_brief(state: &State, value: &Value) -> String {
    let parts = match value {
        Value::Null | Value::Bool(false) => Vec::new(),
        Value::Bool(true) | Value::Number(_) => vec![value.to_string()],
        Value::String(text) => {
            let uuid = text.parse::<Uuid>().ok();
            let machine = uuid.and_then(|uuid| state.machine_with_uuid(uuid));
            vec![machine.map_or(text, |machine| &machine.name).clone()]
        }
        Value::Array(items) => items.iter().map(|item| in_brief(state, item)).collect(),
        Value::Object(fields) => fields
            .iter()
            .filter(|(name, _)| UNPRINTED_FIELDS.split(' ').all(|it| it != name.as_str()))
            .map(|(name, value)| (name, in_brief(state, value)))
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{name}({value})"))
            .collect(),
    };
    Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(" ")
}

/// These seeds, and then those of a variable such as `SEEDS=200..5000`.
pub(super) fn seeds(usual: Range<u64>) -> impl Iterator<Item = u64> {
    let more = std::env::var("SEEDS").unwrap_or_default();
    let (first, end) = more.split_once("..").unwrap_or(("0", "0"));
    let more: Range<u64> = first.parse().unwrap()..end.parse().unwrap();
    usual.chain(more)
}

/// Plays a history that must have no violation. `start` makes the same beginning each time.
pub(super) fn play_without_violation<G: Generator>(
    seed: u64,
    steps: usize,
    start: impl Fn(Log) -> G,
) -> G {
    let (mut history, mut draws) = (start(Log::default()), Vec::new());
    for _ in 0..steps {
        let (_, chance, _) = history.parts();
        draws.push(chance.0);
        if try_step(&mut history).is_err() {
            panic!("seed {seed}, shortened:\n{}", shortened(&start, draws));
        }
    }
    let (world, _, _) = history.parts();
    world.reload();
    history
}

/// A step that panics needs its history too.
fn try_step(history: &mut impl Generator) -> Result<(), String> {
    catch_unwind(AssertUnwindSafe(|| history.step()))
        .unwrap_or_else(|_| Err("the last step has panicked, see above".to_owned()))
}

/// Leaves out ever shorter runs of steps, as long as the rest still fails. A step is known by the state of its chance.
fn shortened<G: Generator>(start: &impl Fn(Log) -> G, mut draws: Vec<u64>) -> String {
    let mut length = draws.len();
    while length > 1 {
        length = length.div_ceil(2);
        let mut from = 0;
        while from < draws.len() {
            let rest = draws.get(from + length..).unwrap_or_default();
            let fewer = [&draws[..from], rest].concat();
            match failure_of(start, &fewer) {
                Some(_) => draws = fewer,
                None => from += length,
            }
        }
    }
    failure_of(start, &draws).expect("the same steps fail again")
}

/// The log and the violation, if these steps have one.
fn failure_of<G: Generator>(start: &impl Fn(Log) -> G, draws: &[u64]) -> Option<String> {
    let mut history = start(Log {
        lines: Some(Vec::new()),
        ..Log::default()
    });
    let violation = draws.iter().find_map(|draw| {
        let (_, chance, _) = history.parts();
        *chance = Chance(*draw);
        try_step(&mut history).err()
    })?;
    let (_, _, log) = history.parts();
    Some(format!("{}\n{violation}", log.lines.as_ref()?.join("\n")))
}
