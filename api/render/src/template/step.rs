//! The script of a step. Besides what every template sees, it has `job` and `outputs`, and the params of its order.

use std::collections::BTreeSet;
use std::sync::Arc;

use muster_raft::{Keyring, Purpose};
use muster_storage::State;
use muster_storage::model::{self, HIDDEN, Output, OutputValue, Run, Task};
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::context::{PARAMS, Secret, harmless};
use super::{Job, RenderContext, Sources};

/// What a dry run shows for an output.
const LATER: &str = "<output>";

/// The script of one task for one machine.
pub struct StepScript<'a> {
    /// The job, which need not be stored.
    pub job: &'a model::Job,
    /// The machine.
    pub run: &'a Run,
    /// The task.
    pub task: &'a Task,
    /// Whether secrets are hidden, and outputs made up.
    pub is_preview: bool,
}

impl StepScript<'_> {
    /// The rendering, and the secret texts that it may contain. `runs` are all machines of the job.
    pub fn prepare<'r>(
        self,
        runs: impl Iterator<Item = &'r Run>,
        state: &State,
        context: &RenderContext<'_>,
        keyring: &Keyring,
    ) -> (Job, Vec<String>) {
        let Self {
            job,
            run,
            task,
            is_preview,
        } = self;
        let has_code = task.script.contains('{');
        let sources = if has_code {
            Sources::of(state)
        } else {
            Sources::default()
        };
        let included = sources.reached_from(model::Template::quoted(&task.script));
        let mut texts = Vec::from_iter(
            included
                .iter()
                .filter_map(|it| sources.text(it))
                .chain([task.script.as_str()]),
        );
        // One that computes the name of a template may use any.
        if texts.iter().any(|it| it.contains("render(")) {
            texts.extend(sources.texts().map(|(_, text)| text));
        }
        // A script gets only the secrets that it names.
        let names = |word: &str| texts.iter().any(|it| it.contains(word));
        let wanted = BTreeSet::from_iter(texts.iter().flat_map(|it| named_outputs(it)));

        let mut values = state.params(context.machine);
        values.retain(|name, _| !job.params.contains_key(*name) && !job.sealed.contains_key(*name));
        let mut seen = context.seen(state, context.bootenv(state), values);
        seen.secrets
            .extend(job.sealed.iter().map(|(name, sealed)| Secret {
                name: name.clone(),
                place: model::Job::place(name),
                sealed: sealed.clone(),
            }));
        seen.secrets.retain(|it| names(&it.name));
        let mut secrets = Vec::new();
        for secret in seen.secrets.iter().filter_map(|it| it.open(keyring)) {
            add_texts(secret, &mut secrets);
        }

        let mut outputs_of = |machine: Uuid| -> Map<String, Value> {
            if is_preview {
                return wanted
                    .iter()
                    .map(|name| ((*name).to_owned(), LATER.into()))
                    .collect();
            }
            let named = state
                .outputs(job.id, machine)
                .take_while(|_| names("outputs"))
                .filter(|it| {
                    matches!(it.value, OutputValue::Plain(_)) || wanted.contains(it.name.as_str())
                });
            named
                .filter_map(|it| Some((it.name.clone(), open(it, keyring, &mut secrets)?.into())))
                .collect()
        };
        let mut outputs = outputs_of(Uuid::nil());
        outputs.extend(outputs_of(run.machine));
        // This list grows with the job, and is made for each of its machines.
        let mut machines = Vec::new();
        for machine in runs
            .take_while(|_| names("job.machines"))
            .filter_map(|it| state.machine_with_uuid(it.machine))
        {
            let address = state.bound_leases(machine).next().map(|it| it.address);
            machines.push(json!({"name": machine.name, "uuid": machine.uuid, "address": address, "labels": machine.labels, "outputs": outputs_of(machine.uuid)}));
        }
        machines.sort_by(|a, b| a["name"].as_str().cmp(&b["name"].as_str()));

        let variables = Arc::make_mut(&mut seen.variables);
        for (name, value) in &job.params {
            variables[PARAMS][name] = value.clone();
        }
        // Earlier steps will have set those that the machine keeps.
        for name in job
            .tasks
            .values()
            .flat_map(|it| &it.keeps)
            .filter(|_| is_preview)
        {
            if variables[PARAMS].get(name).is_none() {
                variables[PARAMS][name] = if state.is_secure(name) { HIDDEN } else { LATER }.into();
            }
        }
        variables["outputs"] = outputs.into();
        variables["job"] = json!({"id": job.id, "name": job.name, "disks": harmless(json!(run.disks)), "repeats": run.repeats, "machines": machines});
        let rendering = seen
            .text(&sources, &script_as_template(&task.script))
            .with_secrets(keyring.clone());
        (
            Job {
                masks: is_preview,
                ..rendering
            },
            secrets,
        )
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

fn add_texts(secret: Value, texts: &mut Vec<String>) {
    match secret {
        Value::String(text) => texts.push(text),
        Value::Number(number) => texts.push(number.to_string()),
        Value::Array(items) => items.into_iter().for_each(|it| add_texts(it, texts)),
        Value::Object(fields) => fields.into_values().for_each(|it| add_texts(it, texts)),
        Value::Null | Value::Bool(_) => {}
    }
}

/// The names in `outputs.NAME` and `outputs["NAME"]`.
fn named_outputs(text: &str) -> impl Iterator<Item = &str> {
    text.split("outputs")
        .skip(1)
        .filter_map(|rest| match rest.strip_prefix('.') {
            Some(rest) => rest
                .split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                .next(),
            None => rest
                .strip_prefix('[')?
                .split(model::Template::QUOTES)
                .nth(1),
        })
}
