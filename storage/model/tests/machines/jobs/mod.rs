//! Jobs and agents.

mod agents;
mod always;
mod claim_changes;
mod claims;
mod conditions;
mod delegated_secrets;
mod delegates;
mod deleted_disks;
mod fence;
mod grants;
mod histories;
mod holders;
mod kept;
mod lifecycle;
mod orders;
mod outputs;
mod permissions;
mod profile_locks;
mod random;
mod recovery;
mod reviews;
mod rolling;
mod scheduler;
mod schema_10;
mod steps;
mod temporary_bootenvs;
mod time;
mod transitions;
mod unseen_writes;
mod uses;

use muster_model::command::{Admission, JobCommand, JobOrder, Steering, StepReport};
use muster_model::event::Subject;
use muster_model::state::AgentAction;
use muster_model::{
    AgentProcess, Attempt, Command, Environment, InstallStatus, InstallVerdict, Machine,
    NextAction, NodeId, OutputValue, Run, ScriptLog, Seen, Sha256, TimelineStep,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{World, bmc, mac};

const FIRST: AgentProcess = process(1, 1);
const RESTARTED: AgentProcess = process(1, 2);
const REBOOTED: AgentProcess = process(2, 3);

const LOG: ScriptLog = ScriptLog {
    sha256: Sha256([9; 32]),
    size: 10,
    left_out: 0,
};

/// The agent in an installed OS.
const fn process(boot: u128, id: u128) -> AgentProcess {
    AgentProcess {
        environment: Environment::Os,
        is_diskless: false,
        boot: Uuid::from_u128(boot),
        id: Uuid::from_u128(id),
    }
}

/// So many machines from `m1` on, each with a BMC and an agent whose secret is 1. The bootenv `ram` installs nothing.
fn site(machines: u16) -> World {
    site_with_schema(muster_model::schema::CURRENT, machines)
}

fn site_with_schema(schema: u16, machines: u16) -> World {
    let mut world = World::with_schema(schema);
    world.put("bootenv", json!({"name": "ram", "kernel": "k"}));
    for mut task in [
        json!({"name": "once"}),
        json!({"name": "often", "repeatable": true}),
        json!({"name": "risky", "reboots": true}),
        json!({"name": "needy", "needs": ["layout"]}),
        json!({"name": "erase", "destroys": true, "runs_in": "memory"}),
    ] {
        task["script"] = "echo {{ job.disks }}".into();
        world.put("task", task);
    }
    world.workflow("twice", json!([{"task": "once"}, {"task": "once"}]));
    for number in 1..=machines {
        let address = format!("10.0.{}.{}", 1 + number / 250, number % 250);
        let (name, bmc) = (format!("m{number}"), bmc(&address));
        let params = json!({"install-agent": true, "erase-disks": ["D1"]});
        world.put(
            "machine",
            json!({"name": name, "macs": [mac(number)], "bmc": bmc, "params": params}),
        );
        let machine = world.uuid(&name);
        let by = world.invite(machine, 1);
        world.run(enroll(machine, by, 1));
    }
    world
}

fn enroll(machine: Uuid, by: Admission, secret: u8) -> JobCommand {
    let secret = Sha256([secret; 32]);
    JobCommand::Enroll {
        machine,
        by,
        secret,
    }
}

fn failure(report: StepReport) -> StepReport {
    StepReport {
        sequel: None,
        message: "exit status 1".into(),
        ..report
    }
}

impl World {
    fn workflow(&mut self, name: &str, steps: Value) {
        self.put("workflow", json!({"name": name, "steps": steps}));
    }

    /// The task `erase` says from now on that it erases the disks of its run.
    fn declare_erase(&mut self) {
        self.put(
            "task",
            json!({"name": "erase", "script": "echo {{ job.disks }}", "destroys": true, "erases_disks": true, "runs_in": "memory"}),
        );
    }

    fn invite(&mut self, machine: Uuid, token: u8) -> Admission {
        let token = Sha256([token; 32]);
        self.run(JobCommand::Invite { machine, token });
        Admission::Invitation(token)
    }

    /// An order for all machines.
    fn order_with(&self, name: &str, change: impl FnOnce(&mut JobOrder)) -> JobCommand {
        let mut order = JobOrder {
            name: name.into(),
            machines: self.state.all::<Machine>().map(|it| it.uuid).collect(),
            ..JobOrder::default()
        };
        change(&mut order);
        JobCommand::Order(order)
    }

    #[track_caller]
    fn order(&mut self, name: &str) {
        self.run(self.order_with(name, |_| {}));
    }

    /// The number of the newest job. The methods below are about that job.
    fn job(&self) -> u64 {
        self.state.all_jobs().next_back().unwrap().0.id
    }

    fn run_of(&self, machine: &str) -> &Run {
        self.state.run_of(self.job(), self.uuid(machine)).unwrap()
    }

    /// The phase of the job, and then those of its machines in the order of their names.
    #[track_caller]
    fn shows(&self, expected: &str) {
        let mut runs = Vec::from_iter(self.state.runs(self.job()));
        runs.sort_by_key(|it| it.name.clone());
        let phases = Vec::from_iter(runs.iter().map(|it| it.phase.to_string()));
        let (_, status) = self.state.job(self.job()).unwrap();
        let shown = format!("{}: {}", status.phase, phases.join(" "));
        assert_eq!(shown, expected, "{}", status.why);
    }

    fn steering(&self, how: Steering, machines: &[&str]) -> JobCommand {
        JobCommand::Steer {
            job: self.job(),
            how,
            machines: machines.iter().map(|it| self.uuid(it)).collect(),
        }
    }

    #[track_caller]
    fn steer(&mut self, how: Steering, machines: &[&str]) {
        self.run(self.steering(how, machines));
    }

    /// An agent with nothing to do calls a node, which commits all that follows from the call.
    #[track_caller]
    fn call(&mut self, machine: &str, by: AgentProcess) -> AgentAction {
        for _ in 0..4 {
            match self.state.errand(self.uuid(machine), &by) {
                AgentAction::Propose(command) => self.run(*command),
                answer => return answer,
            }
        }
        panic!("the call of an agent leads to writes without end");
    }

    /// The agent gets a script. Gives the report of its success, which is not sent yet.
    #[track_caller]
    fn script(&mut self, machine: &str, by: AgentProcess) -> StepReport {
        match self.call(machine, by) {
            AgentAction::Script(start) => {
                let (job, run) = self.state.script_for(self.uuid(machine), start).unwrap();
                StepReport {
                    job: job.id,
                    machine: run.machine,
                    start,
                    sequel: Some(NextAction::Next),
                    log: Some(LOG),
                    ..StepReport::default()
                }
            }
            other => panic!("{machine} gets no script: {other:?}"),
        }
    }

    fn send(&mut self, report: StepReport) {
        self.run(JobCommand::Report(Box::new(report)));
    }

    #[track_caller]
    fn succeed(&mut self, machine: &str) {
        let report = self.script(machine, FIRST);
        self.send(report);
    }

    #[track_caller]
    fn fail(&mut self, machine: &str) {
        let report = self.script(machine, FIRST);
        self.send(failure(report));
    }

    /// Writes a task for each of these names.
    fn tasks(&mut self, names: &str) {
        for name in names.split(' ') {
            self.put("task", json!({"name": name, "script": "true"}));
        }
    }

    fn label(&mut self, machines: &str, name: &str, value: &str) {
        for machine in machines.split(' ') {
            self.run(Command::LabelMachine {
                machine: self.uuid(machine),
                set: [(name.to_owned(), value.to_owned())].into(),
                remove: [].into(),
            });
        }
    }

    /// The script of a machine succeeds, and leaves these outputs.
    #[track_caller]
    fn leave_outputs(&mut self, machine: &str, outputs: &[(&str, &str)]) {
        let mut report = self.script(machine, FIRST);
        for (name, text) in outputs {
            let value = OutputValue::Plain((*text).to_owned());
            report.outputs.insert((*name).to_owned(), value);
        }
        self.send(report);
    }

    /// The agents of these machines call in turns, and their scripts succeed, until none gets one. Gives what has run,
    /// as `TASK:MACHINE`, or as `TASK:MACHINE@DELEGATE`.
    #[track_caller]
    fn play(&mut self, agents: &str) -> String {
        let mut ran = Vec::new();
        loop {
            let before = ran.len();
            for agent in agents.split(' ') {
                if self.call(agent, FIRST) == AgentAction::Wait {
                    continue;
                }
                let report = self.script(agent, FIRST);
                let (job, run) = self
                    .state
                    .script_for(self.uuid(agent), report.start)
                    .unwrap();
                let delegate = run
                    .delegate
                    .map(|_| format!("@{agent}"))
                    .unwrap_or_default();
                ran.push(format!(
                    "{}:{}{delegate}",
                    job.work(run.step).unwrap(),
                    run.name
                ));
                self.send(report);
            }
            self.reload();
            if ran.len() == before {
                return ran.join(" ");
            }
        }
    }

    /// The time passes, and the leader looks for what is overdue.
    fn tidy_after(&mut self, secs: u64) {
        self.pass(secs);
        self.run(JobCommand::Tidy);
    }

    fn has_alerted(&self) -> bool {
        let mut events = self.events.iter();
        events.any(|it| matches!(it, Subject::Alert(it) if it.trouble.label() == "job_paused"))
    }

    /// A node serves the script of `ram` to the machine.
    fn serve_ram(&mut self, machine: Uuid) {
        self.pass(60);
        self.run(self.script_sent(machine, "ram"));
    }

    /// A node says that it has sent the script of a bootenv that installs nothing.
    fn script_sent(&self, machine: Uuid, bootenv: &str) -> Command {
        let step = TimelineStep::Script {
            boots: bootenv.into(),
            revision: self.state.revision(),
            attempt: None,
            why: String::new(),
        };
        let seen = vec![Seen {
            machine,
            at: self.now,
            step,
        }];
        Command::Saw {
            node: NodeId(1),
            seen,
        }
    }

    /// The machine boots the installer of its order.
    fn begin_install(&mut self, machine: Uuid) -> Attempt {
        let order = self.state.active_install(machine).unwrap().order;
        let read = Attempt { order, number: 0 };
        self.run(Command::OpenAttempt {
            machine,
            read,
            started: false,
            node: NodeId(1),
        });
        Attempt { order, number: 1 }
    }

    /// A node says that it has sent the kernel to the machine.
    fn kernel_sent(&self, machine: Uuid) -> Command {
        let (at, step) = (self.now, TimelineStep::Kernel { path: "k".into() });
        Command::Saw {
            node: NodeId(1),
            seen: vec![Seen { machine, at, step }],
        }
    }

    fn end_install(&mut self, machine: Uuid, attempt: Attempt, status: InstallStatus) {
        let verdict = Some(InstallVerdict { attempt, status });
        self.run(Command::Report {
            machine,
            body: String::new(),
            verdict,
            node: None,
        });
    }
}
