//! Renders the texts of machines as a trial: before a write, so that it breaks no machine, and when a machine is
//! read or boots.

mod concerned;
mod passed;

pub use concerned::varied;
pub use passed::PassedTrials;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use muster_raft::Keyring;
use muster_storage::State;
use muster_storage::model::{Bootenv, Listed, Machine, Object, ObjectKind, Param, Subnet};
use muster_storage::state::{InstallFindings, ParamValue, resolve};
use muster_types::writes::{InTemplate, RenderFailure};

use super::context::{MEDIUM, Seen};
use super::inspection::{Inspection, NEVER_REPORTS};
use super::others::is_discovery_rule;
use super::{NodeView, Problem, RenderContext, RenderJob, Sources, What};
use crate::kernel::Loaders;
use crate::machine_token;
use muster_input::options::{code_of, is_template};

/// How long the trial of a write may take.
const BUDGET: Duration = Duration::from_millis(1500);

/// A text that a machine gets, and its place.
#[derive(Debug)]
struct Text {
    /// `kernel_args`, `files.PATH`, `options.NUMBER`, `subnets.NAME.options.NUMBER`.
    place: String,
    job: RenderJob,
}

/// All texts of a machine.
#[derive(Debug)]
pub struct TrialCase {
    /// Its name.
    pub machine: String,
    texts: Vec<Text>,
    /// What checks its kernel arguments, if they are among the texts.
    loaders: Option<Loaders>,
    /// Whether its files are parsed. At most boots they are not, so that a forced install goes on.
    inspects: bool,
    /// Whether its install ends only by a report.
    needs_report: bool,
}

impl Text {
    /// Its job for a trial, which does not need the text of a file.
    fn into_trial(self, inspects: bool) -> RenderJob {
        match self.job.what {
            What::Named(name) if self.place.starts_with(FILES) => RenderJob {
                // A placeholder for a secret need not be valid in the place of its value.
                what: if inspects && !self.job.masks {
                    What::Inspect(name)
                } else {
                    What::Trial(name)
                },
                ..self.job
            },
            what => RenderJob { what, ..self.job },
        }
    }
}

impl TrialCase {
    /// Lets its templates see only that secrets are set, and not their values.
    pub fn mask(&mut self) {
        for text in &mut self.texts {
            text.job.masks = true;
        }
    }

    /// Its texts by place, without the values of secrets. Blocks, so do not call it from an async task.
    pub fn masked_texts(mut self) -> BTreeMap<String, Result<String, Problem>> {
        self.mask();
        let texts = self.texts.into_iter().filter(|text| text.place != CHECKS);
        let (places, jobs): (Vec<_>, _) = texts.map(|it| (it.place, it.job)).unzip();
        places.into_iter().zip(super::run_all(jobs)).collect()
    }
}

/// The place of a file starts with this.
const FILES: &str = "files.";

const KERNEL_ARGS: &str = "kernel_args";

/// The place of the template that checks the params.
const CHECKS: &str = "checks";

/// A text that does not render for a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrialFailure {
    /// The machine.
    pub machine: String,
    /// Which text: `kernel_args`, `files.PATH`, `options.NUMBER`, `subnets.NAME.options.NUMBER`.
    pub place: String,
    /// Why.
    pub problem: Problem,
    /// Whether the text may have secrets in it.
    pub has_secrets: bool,
}

impl TrialFailure {
    /// The line that the checks of the bootenv have printed. None for a text that does not render.
    pub fn printed_line(&self) -> Option<&str> {
        let is_printed = self.place == CHECKS && self.problem.template.is_none();
        is_printed.then_some(self.problem.message.as_str())
    }

    /// Leaves only that a text of the machine fails.
    pub fn withhold(&mut self) {
        "templates".clone_into(&mut self.place);
        self.problem = Problem::message(
            "to see the reason you need the permissions to render for the machine, and to read templates, profiles and params",
        );
        self.has_secrets = false;
    }

    /// For programs.
    pub fn shown(&self) -> RenderFailure {
        let Problem {
            template,
            line,
            column,
            param,
            message,
            ..
        } = self.problem.clone();
        RenderFailure {
            machine: self.machine.clone(),
            place: self.place.clone(),
            message,
            at: InTemplate {
                template,
                line,
                column,
                param,
            },
        }
    }

    /// The problem of the machine, as everybody may read it.
    pub fn for_machine(&self) -> String {
        let problem = self.problem.clone().told_to_all(self.has_secrets);
        match self.place == CHECKS {
            true => problem.to_string(),
            false => format!("{}: {problem}", self.place),
        }
    }
}

impl std::fmt::Display for TrialFailure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "machine `{}`, {}: {}",
            self.machine, self.place, self.problem
        )
    }
}

/// A state with changes that are not written yet.
pub struct Overlay<'a> {
    state: &'a State,
    changed: BTreeMap<(ObjectKind, String), Option<&'a Object>>,
    sources: Sources,
    has_claims: bool,
    /// See [`Overlay::trying_bootenvs`].
    tries_bootenvs: bool,
}

impl<'a> Overlay<'a> {
    /// A state without changes.
    pub fn none(state: &'a State) -> Self {
        Self {
            state,
            changed: BTreeMap::new(),
            sources: Sources::of(state),
            has_claims: true,
            tries_bootenvs: false,
        }
    }

    /// A state in which machines lack the params of their claims.
    pub fn without_claims(state: &'a State) -> Self {
        Self {
            has_claims: false,
            ..Self::none(state)
        }
    }

    /// A state with these objects written and deleted.
    pub fn new(state: &'a State, written: &'a [Object], deleted: &[(ObjectKind, String)]) -> Self {
        let written = written
            .iter()
            .map(|object| ((object.kind(), object.key()), Some(object)));
        let deleted = deleted.iter().map(|key| (key.clone(), None));
        let changed: BTreeMap<_, _> = written.chain(deleted).collect();
        let templates = changed
            .iter()
            .filter(|((kind, _), _)| *kind == ObjectKind::Template);
        let templates = templates.map(|((_, name), object)| (name.as_str(), *object));
        Self {
            state,
            sources: Sources::of(state).with(templates),
            has_claims: true,
            tries_bootenvs: false,
            changed,
        }
    }

    /// For copies of machines whose `bootenv` is the one to try, whatever an install or a job makes them boot now.
    #[must_use]
    pub fn trying_bootenvs(self) -> Self {
        Self {
            tries_bootenvs: true,
            ..self
        }
    }

    fn bootenv_of<'m>(&'m self, machine: &'m Machine) -> &'m str {
        match self.tries_bootenvs {
            true => &machine.bootenv,
            false => self.state.bootenv_after_write(machine),
        }
    }

    fn object(&self, kind: ObjectKind, key: &str) -> Option<&'a Object> {
        match self.changed.get(&(kind, key.to_owned())) {
            Some(changed) => *changed,
            None => Some(&self.state.object(kind, key)?.object),
        }
    }

    fn get<K: Listed>(&self, key: &str) -> Option<&'a K> {
        K::of(self.object(K::KIND, key)?)
    }

    /// The subnets that a machine has addresses in now.
    fn subnets(&self, machine: &Machine) -> Vec<&'a Subnet> {
        let leases = self.state.leases_on_nics(machine);
        let names: BTreeSet<&str> = leases.map(|lease| lease.subnet.as_str()).collect();
        names
            .into_iter()
            .filter_map(|name| self.get(name))
            .collect()
    }

    /// DHCP options that are rendered for a machine, with their places. Options from the classes of its subnets
    /// are left out: which classes apply depends on its DHCP request.
    fn options<'m>(&'m self, machine: &'m Machine) -> impl Iterator<Item = (String, &'m str)> {
        let own = machine.options.iter();
        let own = own.map(|(option, value)| (format!("options.{option}"), value));
        let subnets = self.subnets(machine).into_iter().flat_map(|subnet| {
            let options = subnet.options.iter();
            let unchanged = options.filter(|(option, _)| {
                let same = |other: &String| code_of(other) == code_of(option);
                let classes = subnet.classes.iter().flat_map(|class| class.options.keys());
                !machine.options.keys().chain(classes).any(same)
            });
            unchanged.map(|(option, value)| {
                let place = format!("subnets.{}.options.{option}", subnet.name);
                (place, value)
            })
        });
        own.chain(subnets)
            .filter(|(_, value)| is_template(value))
            .map(|(place, value)| (place, value.as_str()))
    }

    fn declared(&self) -> impl Iterator<Item = &'a Param> {
        let known = self.state.declared().filter(|param| {
            let key = (ObjectKind::Param, param.name.clone());
            self.changed.is_empty() || !self.changed.contains_key(&key)
        });
        let written = self.changed.values().filter_map(|object| match object {
            Some(Object::Param(param)) => Some(param),
            _ => None,
        });
        known.chain(written)
    }

    /// All texts that a machine would get. `None` if it gets none.
    pub fn case(
        &self,
        machine: &Machine,
        node: &NodeView,
        nodes: &[NodeView],
        keyring: Option<&Keyring>,
    ) -> Option<TrialCase> {
        let seen = |node: &NodeView| node.seen_at_boot(self.state, machine);
        let (node, nodes): (_, Vec<_>) = (seen(node), nodes.iter().map(seen).collect());
        let mut case = self.texts(machine, &node, &nodes, keyring)?;
        case.inspects = true;
        if case.texts.iter().any(|text| text.place == KERNEL_ARGS) {
            let bootenv = self.get::<Bootenv>(self.bootenv_of(machine));
            case.loaders = bootenv.map(|it| Loaders::of(self.state, it, machine, node.address));
        }
        Some(case)
    }

    /// Only the files and the checks of a machine.
    pub fn files(
        &self,
        machine: &Machine,
        node: &NodeView,
        nodes: &[NodeView],
        keyring: Option<&Keyring>,
    ) -> Option<TrialCase> {
        let mut case = self.texts(machine, node, nodes, keyring)?;
        case.texts
            .retain(|text| text.place.starts_with(FILES) || text.place == CHECKS);
        // Such an install had no request at which its files could be parsed, and nobody has forced it.
        let install = self.state.install(machine.uuid);
        case.inspects =
            install.is_some_and(|install| is_discovery_rule(self.state, &install.ordered_by.0));
        Some(case)
    }

    fn texts(
        &self,
        machine: &Machine,
        node: &NodeView,
        nodes: &[NodeView],
        keyring: Option<&Keyring>,
    ) -> Option<TrialCase> {
        let bootenv = self.get::<Bootenv>(self.bootenv_of(machine));
        let options: Vec<(String, &str)> = self.options(machine).collect();
        let args = bootenv.map(|bootenv| bootenv.kernel_args.as_str());
        let args = args.filter(|args| args.contains('{'));
        let files = bootenv.map(|bootenv| &bootenv.files);
        if !self.has_texts(machine) {
            return None;
        }
        let context = RenderContext {
            machine: Some(machine),
            node: node.clone(),
            nodes: nodes.to_vec(),
            token: Some(machine_token::HIDDEN.to_owned()),
            client: None,
        };
        let seen = self.seen(&context, bootenv, machine);
        let seen = seen.with_bootenv(self.bootenv_of(machine)).with_address();
        let public = |text: &str| seen.text(&self.sources, text);
        let private = |name: &str| RenderJob {
            keyring: keyring.cloned(),
            ..seen.named(&self.sources, name)
        };
        let checks = bootenv.and_then(|it| it.checks.as_ref());
        let checks = checks.filter(|name| self.sources.text(name).is_some());
        let mut texts = Vec::from_iter(checks.map(|name| Text {
            place: CHECKS.to_owned(),
            job: RenderJob {
                masks: true,
                ..private(name)
            },
        }));
        // Other checks report a missing medium. Without it, every text would fail for this one reason.
        let is_ready =
            bootenv.is_some_and(|it| it.os.is_none()) || seen.variables.get(MEDIUM).is_some();
        let (args, files) = (args.filter(|_| is_ready), files.filter(|_| is_ready));
        texts.extend(args.map(|args| Text {
            place: KERNEL_ARGS.to_owned(),
            job: public(args),
        }));
        // Other checks already report a missing template. It only counts here if this write deletes it.
        let files = files.into_iter().flatten();
        let files = files.filter(|file| {
            let key = (ObjectKind::Template, file.template.clone());
            self.sources.text(&file.template).is_some() || self.changed.contains_key(&key)
        });
        texts.extend(files.map(|file| Text {
            place: format!("{FILES}{}", file.path),
            job: private(&file.template),
        }));
        texts.extend(options.into_iter().map(|(place, value)| Text {
            place,
            job: public(value),
        }));
        Some(TrialCase {
            machine: machine.name.clone(),
            texts,
            loaders: None,
            inspects: false,
            needs_report: bootenv
                .is_some_and(|bootenv| bootenv.installs && bootenv.final_file.is_none()),
        })
    }

    /// The params that a machine would have after the write, with those of its claim.
    fn params<'s>(&'s self, machine: &'s Machine) -> BTreeMap<&'s str, ParamValue<'s>> {
        let mut params = resolve(Some(machine), |name| self.get(name), self.declared());
        if self.has_claims {
            params.extend(self.state.params_of_claim(Some(machine)));
        }
        params
    }

    fn seen(
        &self,
        context: &RenderContext<'_>,
        bootenv: Option<&Bootenv>,
        machine: &Machine,
    ) -> Seen {
        let mut seen = context.seen(self.state, bootenv, self.params(machine));
        // The stored schema of these is no longer theirs, and the write itself checks values against the new one.
        seen.check_only(|name| {
            !self
                .changed
                .contains_key(&(ObjectKind::Param, name.to_owned()))
        });
        seen
    }

    /// A template by name, for a machine.
    pub fn template(
        &self,
        machine: &Machine,
        node: NodeView,
        nodes: Vec<NodeView>,
        name: &str,
    ) -> RenderJob {
        let context = RenderContext {
            machine: Some(machine),
            node,
            nodes,
            token: Some(machine_token::HIDDEN.to_owned()),
            client: None,
        };
        let booted = self.bootenv_of(machine);
        let bootenv = context.bootenv_with(self.state, booted, name);
        self.seen(&context, bootenv, machine)
            .with_bootenv(booted)
            .named(&self.sources, name)
    }
}

/// The result of a trial.
#[derive(Clone, Debug, Default)]
pub struct Tried {
    /// How many machines were tried.
    pub machines: usize,
    /// How many texts were rendered.
    pub texts: usize,
    /// Texts that do not render.
    pub failures: Vec<TrialFailure>,
    /// What the checks of bootenvs warn about, with the name of the machine.
    pub warnings: Vec<(String, String)>,
    /// Whether there was enough time for all texts.
    pub complete: bool,
}

impl Tried {
    /// Takes what the checks of a bootenv have printed for a machine. Returns whether they refuse it.
    fn checked(&mut self, machine: &str, printed: &str) -> bool {
        let before = self.failures.len();
        for line in printed
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
        {
            match line.strip_prefix("warning:") {
                Some(warning) => self
                    .warnings
                    .push((machine.to_owned(), warning.trim().to_owned())),
                None => self.failures.push(TrialFailure {
                    machine: machine.to_owned(),
                    place: CHECKS.to_owned(),
                    problem: Problem::message(line.trim_start_matches("error:").trim()),
                    has_secrets: false,
                }),
            }
        }
        self.failures.len() > before
    }

    /// Adds what the node's own checks have found. The checks of a pack may repeat some of it.
    pub fn add_findings(&mut self, machine: &str, findings: InstallFindings) {
        for error in findings.errors {
            if self
                .failures
                .iter()
                .all(|known| known.printed_line() != Some(&error))
            {
                self.checked(machine, &error);
            }
        }
        self.warnings.extend(
            findings
                .warnings
                .into_iter()
                .map(|warning| (machine.to_owned(), warning)),
        );
    }

    /// Takes what was found in the files of a machine.
    fn inspected(&mut self, machine: &str, files: &[Inspection], needs_report: bool) {
        // Several files may have the same template in them.
        let mut known = BTreeSet::new();
        for line in files.iter().flat_map(|file| &file.lines) {
            if known.insert(line) {
                self.checked(machine, line);
            }
        }
        if needs_report
            && files.iter().any(|file| file.is_kickstart)
            && !files.iter().any(|file| file.may_report)
        {
            self.checked(machine, NEVER_REPORTS);
        }
    }

    /// The result if there was nothing to try.
    pub fn done() -> Self {
        Self {
            complete: true,
            ..Self::default()
        }
    }
}

/// Renders all texts of these machines, until the time is up. Blocks, so do not call it from an async task.
pub fn run(cases: Vec<TrialCase>) -> Tried {
    let began = Instant::now();
    let mut tried = Tried::done();
    for case in cases {
        if began.elapsed() > BUDGET {
            tried.complete = false;
            break;
        }
        run_case(case, Vec::new(), &mut tried);
    }
    tried
}

/// Renders the texts of one machine, and adds the result to `tried`. `others` are rendered in the same batch, and returned.
fn run_case(
    case: TrialCase,
    others: Vec<RenderJob>,
    tried: &mut Tried,
) -> Vec<Result<String, Problem>> {
    let others_count = others.len();
    let (mut jobs, mut about) = (others, Vec::new());
    for text in case.texts {
        about.push((text.place.clone(), text.job.has_secrets()));
        jobs.push(text.into_trial(case.inspects));
    }
    let mut rendered = super::run_all(jobs);
    let own = rendered.split_off(others_count);
    tried.machines += 1;
    let (mut is_refused, mut inspections) = (false, Vec::new());
    for (text, (place, has_secrets)) in own.into_iter().zip(about) {
        let loaders = case.loaders.as_ref().filter(|_| place == KERNEL_ARGS);
        let text = text.and_then(|text| match loaders.and_then(|it| it.problem(&text)) {
            Some(why) => Err(Problem::message(why)),
            None => Ok(text),
        });
        let is_repeated = |problem: &Problem| {
            let last = tried.failures.last();
            problem.quotes_nothing
                && problem.template.is_none()
                && last.is_some_and(|it| it.machine == case.machine && it.problem == *problem)
        };
        match text {
            // One param can be the reason for refusing every file.
            Err(problem) if is_repeated(&problem) => {}
            Err(problem) if problem.unreached => tried.complete = false,
            Ok(printed) if place == CHECKS => is_refused = tried.checked(&case.machine, &printed),
            // Templates may rely on what the checks demand.
            Err(problem) if is_refused && problem.param.is_none() => {}
            Err(problem) => tried.failures.push(TrialFailure {
                machine: case.machine.clone(),
                place,
                problem,
                has_secrets,
            }),
            Ok(found) if place.starts_with(FILES) => {
                inspections.extend(serde_json::from_str::<Inspection>(&found))
            }
            Ok(_) => {}
        }
        tried.texts += 1;
    }
    tried.inspected(&case.machine, &inspections, case.needs_report);
    rendered
}
