//! The script of a step. Besides what every template sees, it has `job`, `outputs`, `groups` and `delegate`, and the
//! params of its step and its order. It gets only the secrets that it names, and only the lists that it asks for.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use muster_raft::{Keyring, Purpose};
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{
    self, HIDDEN, Machine, MachinePool, ObjectKind, Output, OutputValue, Run, Selector, Task,
};
use muster_storage::state::{ERASE_DISKS, Kept, Owner, ParamValue};
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::context::{OUTPUTS, PARAMS, Secret, Seen, harmless};
use super::groups::{GROUPS, GroupCache, GroupsJson, GroupsKey};
use super::others::{Others, addresses_in_job, permissions_of};
use super::preview::{LATER, Preview};
use super::set_params::SetParam;
use super::tags::{fields_of, is_in_word, tags, takes_any_field};
use super::{RenderContext, RenderJob, Sources, What, withheld};

/// What a dry run shows for a delegate, which is chosen later.
const DELEGATE: &str = "<delegate>";

/// The param with the proxy that the node gives to every script.
pub const PROXY: &str = "http-proxy";

/// The param with the hosts that scripts reach without that proxy: a list, or a text with commas.
pub const NO_PROXY: &str = "no-proxy";

/// The script of one task for one machine.
pub struct StepScript<'a> {
    /// The job, which need not be stored.
    pub job: &'a model::Job,
    /// The machine for which it runs, at the step of the task.
    pub run: &'a Run,
    /// The task.
    pub task: &'a Task,
    /// Whether secrets are hidden, and outputs made up.
    pub is_preview: bool,
    /// Where it may find its groups.
    pub group_cache: &'a GroupCache,
}

impl StepScript<'_> {
    /// The rendering, and the secret texts that it may contain. `runs` are all machines of the job.
    pub fn prepare<'r>(
        self,
        runs: impl Iterator<Item = &'r Run>,
        state: &State,
        context: &RenderContext<'_>,
        keyring: &Keyring,
    ) -> (RenderJob, Vec<String>) {
        let permissions = permissions_of(state, self.job);
        self.prepare_for(permissions.as_ref(), runs, state, context, keyring)
    }

    /// The rendering for an order, as far as somebody with these permissions may see it.
    pub fn preview<'r>(
        self,
        permissions: &Permissions,
        runs: impl Iterator<Item = &'r Run>,
        state: &State,
        context: &RenderContext<'_>,
        keyring: &Keyring,
    ) -> Preview {
        let (mut rendering, _) = self.prepare_for(Some(permissions), runs, state, context, keyring);
        let mut made_up = BTreeSet::from_iter(rendering.secret_names());
        let params = &mut Arc::make_mut(&mut rendering.seen.variables)[PARAMS];
        // Earlier steps will have set those that are kept.
        for name in self.job.tasks.values().flat_map(|it| it.kept()) {
            if params.get(name).is_none() {
                params[name] = if state.is_secret(name) { HIDDEN } else { LATER }.into();
                made_up.insert(name.clone());
            }
        }
        let is_conditional = self.job.conditions(self.run.step).next().is_some();
        Preview::new(rendering, made_up, is_conditional)
    }

    fn prepare_for<'r>(
        &self,
        permissions: Option<&Permissions>,
        runs: impl Iterator<Item = &'r Run>,
        state: &State,
        context: &RenderContext<'_>,
        keyring: &Keyring,
    ) -> (RenderJob, Vec<String>) {
        let sources = match self.task.script.contains('{') {
            true => Sources::of(state),
            false => Sources::default(),
        };
        let texts = Texts::of(&self.task.script, &sources);
        let mut seen = self.with_params(state, context, &texts);
        let texts = texts.with_computed(&sources);
        seen.secrets.retain(|it| texts.have(&it.name));
        let mut secrets = Vec::new();
        for secret in seen.secrets.iter().filter_map(|it| it.open(keyring)) {
            secrets.extend(muster_types::values::texts(&secret));
        }

        // This grows with the job, and is made for each of its machines.
        let needs_members = texts.have(MACHINES) || self.is_preview && !self.task.groups.is_empty();
        let members = runs.take_while(|_| needs_members).map(|it| it.machine);
        let mut view = JobView {
            script: self,
            others: Others {
                state,
                job: self.job,
                permissions,
                has_params: texts.have_field(PARAMS),
                has_hardware: texts.have_field("hardware"),
            },
            members: members.collect(),
            their_outputs: texts.have_field(OUTPUTS).then(|| texts.fields_of(OUTPUTS)),
            texts: &texts,
            keyring,
            secrets,
            withheld: BTreeSet::new(),
        };
        let added = view.add_to(Arc::make_mut(&mut seen.variables), context.machine);
        let added = added.map(|groups| seen.groups = groups);
        let what = match added.and_then(|()| self.check_needs(&seen)) {
            Ok(()) => What::Text(script_as_template(&self.task.script)),
            Err(why) => What::Refusal(why),
        };
        seen.withheld.append(&mut view.withheld);
        let rendering = RenderJob {
            masks: self.is_preview,
            ..seen.job(&sources, what).with_secrets(keyring.clone())
        };
        (rendering, view.secrets)
    }

    /// Refuses a task that needs a withheld param. An order cannot know that of a step with a condition, or of a param
    /// that a step will keep.
    fn check_needs(&self, seen: &Seen) -> Result<(), String> {
        let is_conditional = self.job.conditions(self.run.step).next().is_some();
        let is_kept = |name: &String| {
            let mut kept = self.job.tasks.values().flat_map(|task| task.kept());
            kept.any(|kept| kept == name)
        };
        for name in &self.task.needs {
            let is_undecided = self.is_preview && (is_conditional || is_kept(name));
            if seen.withheld.contains(name)
                && seen.variables[PARAMS].get(name).is_none()
                && !is_undecided
            {
                return Err(withheld::not_shared(name));
            }
        }
        Ok(())
    }

    /// Whether no built-in disk may be left out: no param lists the disks, or the next holder would get that disk.
    fn takes_all_disks(&self, state: &State) -> bool {
        let (job, machine) = (self.job, self.run.machine);
        let stored = state.plain_param_in_job(job, state.machine_with_uuid(machine), ERASE_DISKS);
        let released = state.pooled(machine).filter(|pooled| {
            !pooled.is_held() && job.ordered_by == MachinePool::actor(&pooled.pool)
        });
        let pool = released.and_then(|pooled| state.get::<MachinePool>(&pooled.pool));
        job.params.get(ERASE_DISKS).or(stored).is_none()
            || pool.is_some_and(|pool| !pool.allow_unerased_disks)
    }

    /// What every template sees. The first of these decides a param: the step, the order, the task's profile, the machine.
    fn with_params(&self, state: &State, context: &RenderContext<'_>, texts: &Texts<'_>) -> Seen {
        let (job, run) = (self.job, self.run);
        let of_step = job.steps.get(run.step).map(|it| &it.params);
        let given = BTreeMap::from_iter(job.params.iter().chain(of_step.into_iter().flatten()));
        let mut values = state.params_in_job(job, context.machine);
        if let Some(profile) = run.profile(run.step).and_then(|it| state.profile(it)) {
            let from = Owner {
                kind: ObjectKind::Profile,
                key: &profile.name,
            };
            let plain = profile
                .params
                .iter()
                .map(|(name, it)| (name, Kept::Plain(it)));
            let sealed = profile
                .sealed
                .iter()
                .map(|(name, it)| (name, Kept::Sealed(it)));
            // They are not the machine's own, so it is not enough that some other template names them.
            let sealed =
                sealed.filter(|(name, _)| texts.have(model::bios_passwords::param_of(name)));
            for (name, value) in plain.chain(sealed) {
                values.insert(name.as_str(), ParamValue { value, from });
            }
        }
        for name in given.keys().copied().chain(job.sealed.keys()) {
            values.remove(name.as_str());
        }
        let withheld = state.withheld_from_script((job, run), &values);
        let mut seen = context.seen_without(state, context.bootenv(state), values, withheld);
        let sealed = job
            .sealed
            .iter()
            .filter(|(name, _)| !given.contains_key(name));
        seen.secrets.extend(sealed.map(|(name, sealed)| Secret {
            name: name.clone(),
            setting: None,
            place: model::Job::place(name),
            sealed: sealed.clone(),
        }));
        let set_params = Arc::make_mut(&mut seen.set_params);
        let plain = given.iter().map(|(name, value)| (*name, Some(*value)));
        let secret = job.sealed.keys().map(|name| (name, None));
        set_params.extend(plain.chain(secret).filter_map(|(name, value)| {
            let owner = match of_step.is_some_and(|params| params.contains_key(name)) {
                true => "the step of the workflow",
                false => "the order of the job",
            };
            SetParam::new(state, name, owner.to_owned(), value)
        }));
        for param in set_params {
            param.is_read_by_node = [PROXY, NO_PROXY].contains(&param.name.as_str());
        }
        let variables = Arc::make_mut(&mut seen.variables);
        for (name, value) in given {
            variables[PARAMS][name] = value.clone();
        }
        if let Some(machine) = context.machine
            && let Value::Object(fields) = &mut variables["machine"]
        {
            fields.remove("primary_address");
            let names = ["address", "primary_address"].map(str::to_owned);
            let found = names.into_iter().zip(addresses_in_job(state, job, machine));
            fields.extend(found.filter_map(|(name, address)| Some((name, json!(address?)))));
        }
        seen
    }
}

/// How a script asks for the machines of its job.
const MACHINES: &str = "job.machines";

/// The variable with the pools of the site.
const POOLS: &str = "pools";

/// The variable with the reservations of the addresses in params.
const RESERVATIONS: &str = "reservations";

/// The most machines in all groups of a script. They are described while writes wait. Kubernetes has the same limit.
const GROUPED_MAX: usize = 5000;

/// The kinds of which the script of a task is shown objects that are no part of its job, apart from reservations.
pub fn kinds_shown_to(state: &State, task: &Task) -> Vec<ObjectKind> {
    let mut kinds = Vec::new();
    if !task.groups.is_empty() {
        kinds.extend([ObjectKind::Machine, ObjectKind::Profile]);
    }
    let sources = Sources::of(state);
    let texts = Texts::of(&task.script, &sources).with_computed(&sources);
    if texts.have_variable(POOLS) {
        kinds.push(ObjectKind::Subnet);
    }
    kinds
}

/// Whether the script of a task is shown reservations, with the names of their machines.
pub fn reads_reservations(state: &State, task: &Task) -> bool {
    let sources = Sources::of(state);
    let texts = Texts::of(&task.script, &sources).with_computed(&sources);
    texts.have_variable(RESERVATIONS)
}

/// The params that the script of a task names, also in the templates that it includes.
pub fn params_named_by(state: &State, task: &Task) -> BTreeSet<String> {
    let sources = Sources::of(state);
    let named = Texts::of(&task.script, &sources).fields_of(PARAMS);
    named.into_iter().map(str::to_owned).collect()
}

/// Whether the script of a task may read a param that it does not name: with all others, in a template whose name it
/// computes, or as an address in `reservations`.
pub fn may_read_param(state: &State, task: &Task, name: &str, value: &Value) -> bool {
    let (script, sources) = (script_as_template(&task.script), Sources::of(state));
    let texts = Texts::of(&script, &sources).with_computed(&sources);
    let is_address = value
        .as_str()
        .is_some_and(|text| text.parse::<IpAddr>().is_ok());
    Texts::may_read(&script, &sources, name) || is_address && texts.have_variable(RESERVATIONS)
}

/// Whether the script of a task can tell which machines its job has: by `job.machines`, or by `in_job` or `outputs` in a
/// group.
pub fn reads_job_machines(state: &State, task: &Task) -> bool {
    let sources = Sources::of(state);
    let texts = Texts::of(&task.script, &sources).with_computed(&sources);
    let is_in_groups = texts.have_field("in_job") || texts.have_field(OUTPUTS);
    texts.have(MACHINES) || !task.groups.is_empty() && is_in_groups
}

/// A script, and the templates that it may use.
pub(super) struct Texts<'a>(Vec<&'a str>);

impl<'a> Texts<'a> {
    fn of(script: &'a str, sources: &'a Sources) -> Self {
        let included = sources.reached_from(model::Template::quoted(script));
        let mut texts = Vec::from_iter(included.iter().filter_map(|it| sources.text(it)));
        texts.push(script);
        Self(texts)
    }

    /// Whether a text may read a param: by its name, with all others, or in a template whose name it computes.
    pub(super) fn may_read(text: &'a str, sources: &'a Sources, param: &str) -> bool {
        let texts = Self::of(text, sources);
        texts.0.iter().any(|text| takes_any_field(PARAMS, text))
            || texts
                .with_computed(sources)
                .fields_of(PARAMS)
                .contains(param)
    }

    /// A text that computes the name of a template may use any.
    fn with_computed(mut self, sources: &'a Sources) -> Self {
        if self.have("render(") {
            self.0.extend(sources.texts().map(|(_, text)| text));
        }
        self
    }

    fn have(&self, word: &str) -> bool {
        self.0.iter().any(|it| it.contains(word))
    }

    /// Whether their code names this variable. The same word in the text around it does not count.
    fn have_variable(&self, name: &str) -> bool {
        let with_word = self.0.iter().copied().filter(|it| it.contains(name));
        with_word.flat_map(tags).any(|tag| {
            let mut paths = tag.text.split(|c| !is_in_word(c) && c != '.');
            paths.any(|path| path.trim_start_matches("...").split('.').next() == Some(name))
        })
    }

    /// Whether they take this field of something, with a dot or by a name in quotes.
    fn have_field(&self, name: &str) -> bool {
        ['.', '"', '\'']
            .iter()
            .any(|mark| self.have(&format!("{mark}{name}")))
    }

    fn fields_of(&self, root: &'static str) -> BTreeSet<&'a str> {
        let texts = self.0.iter().copied();
        texts.flat_map(|text| fields_of(root, text)).collect()
    }
}

/// Makes the variables that only a script has.
struct JobView<'a> {
    script: &'a StepScript<'a>,
    texts: &'a Texts<'a>,
    others: Others<'a>,
    /// The machines of the job, if they are needed.
    members: BTreeSet<Uuid>,
    /// The outputs of other machines that the script names. None if it asks for none.
    their_outputs: Option<BTreeSet<&'a str>>,
    keyring: &'a Keyring,
    /// The secret texts that were opened.
    secrets: Vec<String>,
    /// The names of the outputs that were left out for a machine in a pool.
    withheld: BTreeSet<String>,
}

impl JobView<'_> {
    /// Returns the groups, which scripts share.
    fn add_to(
        &mut self,
        variables: &mut Value,
        machine: Option<&Machine>,
    ) -> Result<Option<GroupsJson>, String> {
        let StepScript { job, run, .. } = *self.script;
        let state = self.others.state;
        let own = match self.texts.have(OUTPUTS) {
            true => state.outputs_seen(job, run),
            false => Vec::new(),
        };
        let named = self.texts.fields_of(OUTPUTS);
        variables[OUTPUTS] = self.outputs(own, &named).into();
        let is_cancelled = state.job(job.id).is_some_and(|(_, it)| it.is_cancelled);
        variables["job"] = json!({
            "id": job.id,
            "name": job.name,
            "disks": harmless(json!(run.disks)),
            "all_disks": self.script.takes_all_disks(state),
            "repeats": run.repeats,
            "failed": run.failure.is_some() || is_cancelled,
        });
        variables["job"]["machines"] = self.machines().into();
        if self.texts.have_variable(POOLS) {
            variables[POOLS] = self.others.pools().into();
        }
        if self.texts.have_variable(RESERVATIONS) {
            let reservations = self.others.reservations(&variables[PARAMS]);
            variables[RESERVATIONS] = reservations.into();
        }
        let Some(machine) = machine else {
            return Ok(None);
        };
        if let Some(delegate) = self.delegate(machine) {
            variables["delegate"] = delegate;
        }
        variables[GROUPS] = json!({});
        let has_groups = self.texts.have(GROUPS) && !self.script.task.groups.is_empty();
        has_groups.then(|| self.groups(machine)).transpose()
    }

    /// The plain ones of these outputs, and the secret ones that are `named`.
    fn outputs(&mut self, all: Vec<&Output>, named: &BTreeSet<&str>) -> Map<String, Value> {
        if self.script.is_preview {
            let made_up = named.iter().map(|name| ((*name).to_owned(), LATER.into()));
            return made_up.collect();
        }
        let (state, step) = (self.others.state, (self.script.job, self.script.run));
        let (kept_back, given): (Vec<&Output>, Vec<&Output>) = all
            .into_iter()
            .partition(|output| state.is_output_withheld(step, output));
        self.withheld
            .extend(kept_back.into_iter().map(|output| output.name.clone()));
        given
            .into_iter()
            .filter(|it| {
                matches!(it.value, OutputValue::Plain(_)) || named.contains(it.name.as_str())
            })
            .filter_map(|it| {
                Some((
                    it.name.clone(),
                    open(it, self.keyring, &mut self.secrets)?.into(),
                ))
            })
            .collect()
    }

    /// Another machine, with its part in the job.
    fn machine(&mut self, machine: &Machine, is_delegate: bool) -> Value {
        let (state, job) = (self.others.state, self.script.job.id);
        let in_job =
            self.members.contains(&machine.uuid) || state.run_of(job, machine.uuid).is_some();
        let mut value = match in_job || is_delegate {
            true => self.others.worker(machine),
            false => self.others.any(machine),
        };
        let outputs = match self.their_outputs.clone() {
            Some(named) => self.outputs(state.outputs(job, machine.uuid).collect(), &named),
            None => Map::new(),
        };
        value["in_job"] = in_job.into();
        value[OUTPUTS] = outputs.into();
        value
    }

    fn machines(&mut self) -> Vec<Value> {
        if !self.texts.have(MACHINES) {
            return Vec::new();
        }
        let state = self.others.state;
        let members = self.members.iter();
        let mut all = Vec::from_iter(members.filter_map(|it| state.machine_with_uuid(*it)));
        all.sort_by(|a, b| self.script.run.name_order().compare(&a.name, &b.name));
        all.into_iter().map(|it| self.machine(it, false)).collect()
    }

    fn delegate(&mut self, machine: &Machine) -> Option<Value> {
        let StepScript {
            job,
            run,
            is_preview,
            ..
        } = *self.script;
        let state = self.others.state;
        let is_delegated = job.steps.get(run.step)?.delegate.is_some();
        if !is_delegated || !self.texts.have("delegate") {
            return None;
        }
        if !is_preview {
            return Some(self.machine(state.machine_with_uuid(run.worker())?, true));
        }
        let mut made_up = self.machine(machine, true);
        for field in ["name", "uuid", "address"] {
            made_up[field] = DELEGATE.into();
        }
        Some(made_up)
    }

    fn groups(&mut self, machine: &Machine) -> Result<GroupsJson, String> {
        let StepScript {
            job,
            run,
            task,
            group_cache,
            ..
        } = *self.script;
        let state = self.others.state;
        let selectors = task.groups.iter().map(|(name, written)| {
            let filled = state.fill_in(written, job, run.step, machine);
            let selector = filled.and_then(|text| state.selector_of_job(job, &text));
            selector.map_err(|why| format!("group `{name}`: {why}"))
        });
        let key = GroupsKey {
            // A dry run shows one moment.
            site_changed: (!self.script.is_preview).then(|| state.site_changed()),
            job: job.id,
            user: state.user_of_job(job).0.clone(),
            step: run.step,
            selectors: selectors.collect::<Result<_, _>>()?,
        };
        // Outputs come during a step, and each script must hide the secret ones.
        if self.their_outputs.is_some() {
            return self.describe_groups(&key.selectors);
        }
        if let Some(groups) = group_cache.get(&key) {
            return Ok(groups);
        }
        let groups = self.describe_groups(&key.selectors)?;
        group_cache.keep(key, &groups);
        Ok(groups)
    }

    fn describe_groups(&mut self, selectors: &[Selector]) -> Result<GroupsJson, String> {
        let (mut groups, mut count) = (Map::new(), 0);
        for (name, selector) in self.script.task.groups.keys().zip(selectors) {
            let selected = self.others.selected(selector).into_iter();
            count += selected.len();
            if count > GROUPED_MAX {
                return Err(format!(
                    "with `{name}`, its groups have more than {GROUPED_MAX} machines; use narrower selectors"
                ));
            }
            groups.insert(
                name.clone(),
                selected.map(|it| self.machine(it, false)).collect(),
            );
        }
        Ok(Value::from(groups).to_string().into())
    }
}

/// The script of a task with the line ends of Unix. The `{#` of a shell's `${#name}` begins no comment.
pub fn script_as_template(script: &str) -> String {
    let mut is_raw = false;
    let escape = |(number, part): (usize, &str)| {
        let tag = part.split_once("%}").filter(|_| number > 0);
        is_raw = match tag
            .map(|(words, _)| words.trim_matches(|c: char| c == '-' || c.is_whitespace()))
        {
            Some("raw") => true,
            Some("endraw") => false,
            _ => is_raw,
        };
        part.replace("${#", if is_raw { "${#" } else { "${{ '{#' }}" })
    };
    Vec::from_iter(
        script
            .replace("\r\n", "\n")
            .split("{%")
            .enumerate()
            .map(escape),
    )
    .join("{%")
}

fn open(output: &Output, keyring: &Keyring, secrets: &mut Vec<String>) -> Option<String> {
    match &output.value {
        OutputValue::Plain(text) => Some(text.clone()),
        OutputValue::Sealed(sealed) => {
            let opened = keyring.open_sealed(
                Purpose::Params,
                sealed,
                &Output::place(output.job, &output.name),
            );
            let text = String::from_utf8(opened.ok()?).ok()?;
            secrets.push(text.clone());
            Some(text)
        }
    }
}
