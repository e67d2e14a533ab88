//! Decides what the script of a machine tells its loader to do.

use std::net::IpAddr;

use muster_raft::{Keyring, Placement};
use muster_render::kernel::{KernelLine, loaded};
use muster_render::machine_token;
use muster_render::template::trial::{Overlay, TrialCase};
use muster_render::template::{self, NodeView, RenderContext, RenderJob};
use muster_site::unknown_machines::{BootRequest, BootStage};
use muster_storage::model::{Attempt, Install, LOCAL, Mac, Machine, Settings, TimelineStep};
use muster_storage::state::{BootClient, BootTarget, DISCOVERY};
use muster_storage::{State, Timestamp};
use uuid::Uuid;

use super::loader::chained_ipxe;
use super::named_initrds::InitrdSources;
use super::{CATCH_UP, CONFIRM, Content, Problem, Requester, Tree, addressee, leased_to};
use crate::boot::provenance::Provenance;
use crate::boot::script::{self, Build, File, Heading, Language, NamedFile, Places, Task};
use crate::boot::{arch, fence};

/// How often planning restarts if the machine's order changes meanwhile.
const ROUNDS: usize = 4;

/// Takes the place of the rule when the client does not send its MAC, and no lease has its address.
pub(super) const UNKNOWN: &str = "the MAC of this client is not known yet";

impl Tree {
    pub(super) async fn script(
        &self,
        language: Language,
        directory: &str,
        mac: Option<Mac>,
        client: Requester,
    ) -> Content {
        let identify = |state: &State| {
            let mac = mac.or_else(|| leased_to(state, client.address));
            let known = mac.is_some_and(|mac| state.machine_with_mac(mac).is_some());
            (mac, known)
        };
        let (_, known) = self.cluster.read(identify);
        let confirmed = self.confirm(if known { CONFIRM } else { CATCH_UP }).await;
        let (mac, known) = self.cluster.read(identify);
        if let Some(mac) = mac.filter(|_| !known) {
            self.record_unknown(mac, client.address.to_canonical());
        }
        let build = Build::of(language, directory);
        let news = |state: &State| {
            let machine = state.machine_with_mac(mac?)?;
            let news = state.arch_news(machine, build?.arch()?)?;
            (confirmed && addressee::is_of(state, machine, client.address)).then_some(news)
        };
        if let Some(news) = build.and_then(|_| self.cluster.read(news)) {
            arch::store(&self.cluster, news).await;
        }
        let (node, mut nodes) = template::nodes_for(&self.cluster, Some(client.address));
        let placement = self.cluster.placement();
        if client.virtual_ip.is_some() && confirmed {
            // The holder makes all scripts, and must not send all kernels too. Nodes that drain stay last.
            let peers = self.cluster.peers();
            let is_draining = |node: &NodeView| {
                peers
                    .iter()
                    .any(|peer| peer.draining && peer.name == node.name)
            };
            let serving = nodes.iter().take_while(|node| !is_draining(node)).count();
            script::order(nodes.get_mut(..serving).unwrap_or_default(), mac);
        } else {
            script::order(nodes.get_mut(1..).unwrap_or_default(), mac);
        }
        template::put_unreachable_last(&self.cluster, &mut nodes);
        let mut heading = Heading {
            machine: None,
            mac,
            address: client.address,
            node: node.name,
            rule: UNKNOWN.to_owned(),
            provenance: None,
            revision: self.cluster.read(State::revision),
            confirmed,
            directory: directory.to_owned(),
            fitting: None,
            chained_ipxe: self
                .cluster
                .read(|state| chained_ipxe(state, &placement, mac, client.address)),
        };
        let task = match mac {
            Some(mac) if known || confirmed => {
                let of = (mac, build, &placement);
                self.task_of(of, client, &mut nodes, &mut heading).await
            }
            None if confirmed => Task::Identify,
            // Other nodes may know the client, so the script asks this node last.
            mac => {
                if nodes.len() > 1 {
                    nodes.rotate_left(1);
                }
                match mac {
                    None => Task::Identify,
                    Some(_) => Task::Hold {
                        lines: vec![
                            "this node cannot reach a quorum, and does not know this MAC"
                                .to_owned(),
                        ],
                        wait_secs: script::RETRY_SECS,
                    },
                }
            }
        };
        if let (Language::Pxelinux, Some(address)) = (language, client.virtual_ip) {
            // pxelinux waits minutes for a dead node.
            nodes.iter_mut().for_each(|node| node.address = address);
        }
        Content::of_text(script::render(language, &heading, &task, &nodes))
    }

    /// The task of the machine with this MAC. It gets one that can destroy its data only after a quorum has committed
    /// that an attempt is open.
    async fn task_of(
        &self,
        (mac, build, placement): (Mac, Option<Build>, &Placement),
        client: Requester,
        nodes: &mut [NodeView],
        heading: &mut Heading,
    ) -> Task {
        let mut attempt = None;
        let keyring = self.cluster.keyring().ok();
        let keyring = keyring.as_ref();
        let now = self.cluster.now();
        for _ in 0..ROUNDS {
            let (planned, machine) = self.cluster.read(|state| {
                let at = (now, placement);
                let work = plan(at, state, (mac, build), nodes, attempt, keyring, heading);
                // If the client's address is leased to another machine, this step was not this
                // machine's.
                let holder = leased_to(state, client.address);
                let is_its = |it: &&Machine| holder.is_none_or(|holder| it.macs.contains(&holder));
                let machine = state.machine_with_mac(mac).filter(is_its);
                (work, machine.map(|machine| machine.uuid))
            });
            let work = match planned {
                Ok(work) => work,
                Err(Unopened { install, rehearsal }) => match self.rehearse(rehearsal).await {
                    Some(hold) => PlannedTask::Ready(hold),
                    None => match fence::open(&self.cluster, &install).await {
                        Ok(opened) => {
                            attempt = opened;
                            continue;
                        }
                        Err(error) => {
                            nodes.rotate_left(1.min(nodes.len()));
                            return Task::Hold {
                                lines: vec![format!(
                                    "the install cannot start without a quorum: {error}"
                                )],
                                wait_secs: script::RETRY_SECS,
                            };
                        }
                    },
                },
            };
            let boots = work.boots();
            let task = self.task(work).await;
            if let Some(machine) = machine {
                let step = TimelineStep::Script {
                    boots,
                    revision: heading.revision,
                    attempt: attempt.map(|attempt| attempt.number),
                    why: wait_reason(&task),
                };
                self.record(machine, step, client);
            }
            return task;
        }
        Task::Hold {
            lines: vec!["the install request of this machine keeps changing".to_owned()],
            wait_secs: script::RETRY_SECS,
        }
    }

    /// Renders a task before its attempt is opened, so that a wrong template costs no attempt. Returns the task only if it
    /// tells the machine to wait.
    async fn rehearse(&self, work: Option<Box<PlannedTask>>) -> Option<Task> {
        let task = self.task(*work?).await;
        matches!(task, Task::Hold { .. }).then_some(task)
    }

    fn record_unknown(&self, mac: Mac, address: IpAddr) {
        self.recorder.note_unknown(BootRequest {
            mac,
            address: Some(address),
            network: address,
            stage: BootStage::Script,
        });
    }

    fn record(&self, machine: Uuid, step: TimelineStep, client: Requester) {
        self.recorder.asked(client.address, machine);
        // Opening an attempt has written this step, but not a reason to wait.
        if matches!(&step, TimelineStep::Script { attempt: Some(_), why, .. } if why.is_empty()) {
            self.recorder.log(machine, step, client.visit);
        } else {
            self.recorder.note(machine, step, client.visit);
        }
    }

    /// Does the part that does not need the state. If a template is wrong, its machines wait and
    /// say so.
    async fn task(&self, work: PlannedTask) -> Task {
        let (kernel, initrds, named_initrds, jobs, case, nic) = match work {
            PlannedTask::Ready(task) => return task,
            PlannedTask::Kernel {
                kernel,
                initrds,
                named_initrds,
                args,
                case,
                nic,
                ..
            } => (kernel, initrds, named_initrds, args, case, nic),
        };
        let hold = |line: String| Task::Hold {
            lines: vec![line],
            wait_secs: script::HOLD_SECS,
        };
        let trials = self.trials.clone();
        let args = match template::on_pool(move || trials.run_with(case, jobs)).await {
            Ok(Ok(args)) => args,
            Ok(Err(failure)) => return hold(failure.for_machine()),
            Err(_) => return hold(format!("kernel arguments: {}", Problem::Interrupted)),
        };
        let args: Result<Vec<String>, _> = args.into_iter().collect();
        let args = match args {
            Ok(args) => args,
            Err(problem) => {
                let problem = Problem::Render(problem);
                return hold(format!("kernel arguments: {problem}"));
            }
        };
        let line = |text: &String| match nic {
            Some(nic) => Ok(KernelLine::read(text)?.booted_from(nic)),
            None => KernelLine::read(text),
        };
        match args.iter().map(line).collect() {
            Ok(args) => Task::Kernel {
                kernel,
                initrds,
                named_initrds,
                args,
            },
            Err(problem) => hold(problem),
        }
    }
}

/// A task as far as the state determines it, before rendering.
enum PlannedTask {
    Ready(Task),
    Kernel {
        /// Its name.
        bootenv: String,
        kernel: File,
        initrds: Vec<File>,
        named_initrds: Vec<NamedFile>,
        /// Renders the arguments, one for each node.
        args: Vec<RenderJob>,
        /// What the machine will fetch.
        case: Option<TrialCase>,
        /// The NIC that `BOOTIF` is to name.
        nic: Option<Mac>,
    },
}

/// No attempt is open yet. One has to be opened before the machine gets anything.
struct Unopened {
    install: Box<Install>,
    /// What the machine would get then. None if opening may end the install, which a wrong template must not delay.
    rehearsal: Option<Box<PlannedTask>>,
}

impl PlannedTask {
    /// What the timeline says that the script boots.
    fn boots(&self) -> String {
        match self {
            Self::Ready(Task::Local(_)) => LOCAL.to_owned(),
            Self::Kernel { bootenv, .. } => bootenv.clone(),
            Self::Ready(_) => Settings::hold(),
        }
    }
}

/// Why a task tells its machine to wait. Empty if it does not.
fn wait_reason(task: &Task) -> String {
    match task {
        Task::Hold { lines, .. } | Task::Readdress { lines } => lines.join(" "),
        Task::Identify | Task::Local(_) | Task::Kernel { .. } => String::new(),
    }
}

/// Why an install does not start for a client with this address, and what to do.
fn wrong_address(address: IpAddr) -> Vec<String> {
    let (needed, advice) = match address.to_canonical() {
        IpAddr::V4(_) => (
            "one that is leased to it or reserved for it, or, in a subnet of mode proxy, one from the other DHCP server",
            "if it has moved, end its old lease: muster leases delete ADDRESS",
        ),
        IpAddr::V6(_) => (
            "the one that DHCPv6 makes from its MAC in a subnet6",
            "check that a subnet6 has this prefix, and that router advertisements have the flag M",
        ),
    };
    let problem = format!(
        "an install is pending, but {address} is not an address of this machine: it needs {needed};"
    );
    vec![problem, advice.to_owned()]
}

/// Plans the task of the machine with this MAC for each of the nodes, and completes the heading. `attempt` is the open
/// install attempt, if any.
fn plan(
    (now, placement): (Timestamp, &Placement),
    state: &State,
    (mac, build): (Mac, Option<Build>),
    nodes: &[NodeView],
    attempt: Option<Attempt>,
    keyring: Option<&Keyring>,
    heading: &mut Heading,
) -> Result<PlannedTask, Unopened> {
    let plan = state.boot_plan_in(&BootClient { mac }, state.boot_subnet(heading.address));
    heading.machine = plan.machine.map(|machine| machine.name.clone());
    heading.provenance = Provenance::of_script(state, &plan);
    heading.rule = plan.rule;
    heading.revision = state.revision();
    let machine = plan.machine;
    let own = machine.is_some_and(|it| addressee::is_of(state, it, heading.address));
    let hold = |reason: &str| {
        PlannedTask::Ready(Task::Hold {
            lines: reason.lines().map(str::to_owned).collect(),
            wait_secs: script::HOLD_SECS,
        })
    };
    let (bootenv, install) = match plan.target {
        BootTarget::Local => {
            return Ok(PlannedTask::Ready(Task::Local(
                state.local_boot(plan.machine),
            )));
        }
        BootTarget::Hold { reason } => return Ok(hold(&reason)),
        BootTarget::Install { .. } if !own => {
            let lines = wrong_address(heading.address);
            return Ok(PlannedTask::Ready(Task::Readdress { lines }));
        }
        BootTarget::Install { install, bootenv } => (bootenv, Some(install)),
        BootTarget::Bootenv(bootenv) => (bootenv, None),
    };
    let installed = machine.filter(|_| install.is_some());
    if let Some(why) =
        installed.and_then(|machine| state.why_passphrase_is_withheld(machine, |_| false))
    {
        return Ok(hold(&format!(
            "the install would not encrypt the disks: {why}"
        )));
    }
    // Until the upgrade is finalized, the rules would open the attempt.
    let ungranted = install.filter(|install| install.grant.is_none());
    if let Some(lapse) = ungranted.and_then(|install| state.lapse_of_install(install, now)) {
        let why = muster_site::view::lapse(&lapse);
        return Ok(hold(&format!("the install must be cancelled: {why}")));
    }
    let medium = bootenv
        .os
        .as_ref()
        .map(|os| arch::medium(state, os, machine, build));
    let medium = match medium.transpose() {
        Ok(medium) => medium,
        Err(reason) => return Ok(hold(&reason)),
    };
    let unopened = install.filter(|it| !attempt.is_some_and(|attempt| it.admits(attempt)));
    if let Some(install) = unopened
        && (install.attempt >= install.attempts || state.lapse_of_install(install, now).is_some())
    {
        return Err(Unopened {
            install: Box::new(install.clone()),
            rehearsal: None,
        });
    }
    heading.fitting = medium.map(|medium| Build::fitting(medium, build));
    let files = loaded(state, bootenv, medium, build == Some(Build::Bios));
    let mut files = files.into_iter().map(|(path, sha256)| File {
        path,
        sha256,
        places: Places::of(placement, &sha256),
    });
    let Some(kernel) = files.next() else {
        // `boot_plan` never returns such a bootenv. If it did, a message is better than silence.
        let reason = format!("an artifact of bootenv {} is missing", bootenv.name);
        return Ok(hold(&reason));
    };
    let token = machine
        .zip(keyring)
        .filter(|_| own)
        .and_then(|(machine, keyring)| machine_token::issue(state, keyring, machine.uuid, now));
    let sources = InitrdSources {
        state,
        placement,
        medium,
        machine,
        token: token.as_deref(),
    };
    let named_initrds = match sources.files(bootenv) {
        Ok(files) => files,
        Err(reason) => return Ok(hold(&reason)),
    };
    let argument = |node: &NodeView| {
        let context = RenderContext {
            machine: plan.machine,
            node: node.clone(),
            nodes: nodes.to_vec(),
            token: token.clone(),
            client: Some(heading.address),
        };
        let job = match RenderJob::text(state, &context, &bootenv.kernel_args) {
            job if machine.is_none() && bootenv.name == DISCOVERY => job.without_secrets(),
            job => job,
        };
        // The state does not know the architecture of an unknown machine.
        match medium.filter(|_| machine.is_none()) {
            Some(medium) => job.with_medium(state, &context, medium),
            None => job,
        }
    };
    let task = PlannedTask::Kernel {
        bootenv: bootenv.name.clone(),
        kernel,
        initrds: files.collect(),
        named_initrds,
        nic: medium.map(|_| mac),
        args: nodes.iter().map(argument).collect(),
        case: plan
            .machine
            .zip(nodes.first())
            .and_then(|(machine, node)| Overlay::none(state).files(machine, node, nodes, keyring)),
    };
    match unopened {
        Some(install) => Err(Unopened {
            install: Box::new(install.clone()),
            rehearsal: Some(Box::new(task)),
        }),
        None => Ok(task),
    }
}
