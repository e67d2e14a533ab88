//! Finds workflows that mean something else under the rules of one schema than under those of the one before.

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::model::{
    DelegateTo, Object, ObjectKind, On, Selector, SelectorSyntax, Task, Workflow, WorkflowStep,
    check_placeholders, outputs_in,
};

/// How many steps of one workflow are looked at, with those of the workflows in it. No job has more.
const VISITS_MAX: usize = 4096;

/// Warnings about a workflow or a task of the site. Content was written for the rules that it runs under.
pub fn warnings(state: &State, object: &Object) -> Vec<String> {
    let is_own = || state.content_with(object.kind(), &object.key()).is_none();
    match object {
        Object::Workflow(workflow) if is_own() => {
            let steps = flattened(state, workflow);
            let selectors = workflow.all_steps().flat_map(selectors_of);
            [
                one_inside_at_once(&steps),
                foreign_outputs(state, &steps),
                changing(state, selectors),
            ]
            .concat()
        }
        Object::Task(task) if is_own() => changing(state, task.groups.values().cloned()),
        _ => Vec::new(),
    }
}

/// The warnings about all workflows and tasks, for the check of an upgrade.
pub fn changed_rules(state: &State) -> Vec<super::Warning> {
    let kinds = [ObjectKind::Workflow, ObjectKind::Task].into_iter();
    let objects = kinds
        .flat_map(|kind| state.objects_after(kind, None))
        .map(|record| &record.object);
    let of_object = |object: &Object| {
        let (kind, key) = (object.kind(), object.key());
        warnings(state, object)
            .into_iter()
            .map(move |text| super::Warning {
                kind,
                key: key.clone(),
                text,
            })
    };
    objects.flat_map(of_object).collect()
}

fn selectors_of(step: &WorkflowStep) -> Vec<String> {
    let own = match &step.on {
        On::Selector(text) => Some(text.clone()),
        On::Labels(_) => None,
    };
    let of_delegates = step.delegate_to.as_ref().map(DelegateTo::delegation);
    own.into_iter()
        .chain(of_delegates.map(|delegation| delegation.on))
        .collect()
}

/// The selectors that will choose other machines when the cluster is finalized.
fn changing(state: &State, selectors: impl Iterator<Item = String>) -> Vec<String> {
    if state.selector_syntax() == SelectorSyntax::Common {
        return Vec::new();
    }
    let warning = |text: String| {
        let filled = check_placeholders(&text).ok()?;
        let former = Selector::of_workflow(&filled, SelectorSyntax::Former);
        let change = match Selector::of_workflow(&filled, SelectorSyntax::Common) {
            Ok(common) if Ok(&common) == former.as_ref() => return None,
            Ok(_) => {
                "selects what it does in `-l`; to keep a value as plain text, put it in quotes"
                    .to_owned()
            }
            Err(why) => format!("is refused: {why}"),
        };
        Some(format!("from schema 7 on, the selector `{text}` {change}"))
    };
    selectors.filter_map(warning).collect()
}

/// A step, with what it and the steps around it say.
#[derive(Clone, Copy)]
struct PlacedStep<'a> {
    step: &'a WorkflowStep,
    is_inside_at_once: bool,
    /// Whether `on` or `one` leaves it to some of the machines.
    is_for_some: bool,
}

/// The steps of a workflow and of those in it, in their order.
fn flattened<'a>(state: &'a State, workflow: &'a Workflow) -> Vec<PlacedStep<'a>> {
    let inside = |workflow: &'a Workflow, is_inside_at_once, is_for_some: bool| {
        let steps = workflow.all_steps().map(move |step| PlacedStep {
            step,
            is_inside_at_once,
            is_for_some: is_for_some || step.one || !step.on.is_empty(),
        });
        Vec::from_iter(steps).into_iter().rev()
    };
    let (mut open, mut all) = (Vec::from_iter(inside(workflow, false, false)), Vec::new());
    while let Some(placed) = open.pop().filter(|_| all.len() < VISITS_MAX) {
        if let Some(inner) = placed
            .step
            .workflow
            .as_ref()
            .and_then(|name| state.get(name))
        {
            let is_inside_at_once = placed.is_inside_at_once || placed.step.at_once.is_some();
            open.extend(inside(inner, is_inside_at_once, placed.is_for_some));
        }
        all.push(placed);
    }
    all
}

fn one_inside_at_once(steps: &[PlacedStep<'_>]) -> Vec<String> {
    let found = steps
        .iter()
        .find(|placed| placed.is_inside_at_once && placed.step.one);
    let warning = |placed: &PlacedStep<'_>| {
        let name = placed.step.task.as_ref().or(placed.step.workflow.as_ref());
        format!(
            "{} has `one` inside a step with `at_once`. Since 0.5.0 the machines do not wait for each other before and \
             after it; if they must, give `at_once` to the single steps",
            name.map_or("a step".to_owned(), |name| format!("step `{name}`"))
        )
    };
    Vec::from_iter(found.map(warning))
}

/// Finds outputs that a step reads, while the step before is for all machines and writes them only on some.
fn foreign_outputs(state: &State, steps: &[PlacedStep<'_>]) -> Vec<String> {
    let mut earlier: Vec<(&Task, bool)> = Vec::new();
    let mut warnings = BTreeSet::new();
    for placed in steps {
        let task = placed
            .step
            .task
            .as_ref()
            .and_then(|name| state.get::<Task>(name));
        let mut needed = task
            .map(|task| outputs_needed_by(&task.script))
            .unwrap_or_default();
        let of_condition = placed
            .step
            .when
            .iter()
            .filter(|when| !when.contains("defined"));
        needed.extend(of_condition.flat_map(|when| outputs_in(when)));
        for name in needed {
            let path = format!("outputs/{name}");
            let writers = Vec::from_iter(
                earlier
                    .iter()
                    .filter(|(writer, _)| writer.script.contains(&path)),
            );
            if let [(writer, false)] = writers.as_slice()
                && writes_only_sometimes(&writer.script, &path)
            {
                warnings.insert(format!(
                    "task `{}` seems to write output `{name}` only on some machines. Since 0.5.0 the others do not see it, \
                     because they run that task themselves; to share it, give the step `one` or `on`",
                    writer.name
                ));
            }
        }
        let is_known = |task: &&Task| earlier.iter().any(|(known, _)| known.name == task.name);
        if let Some(task) = task.filter(|task| !is_known(task)) {
            earlier.push((task, placed.is_for_some));
        }
    }
    Vec::from_iter(warnings)
}

/// The outputs that a script reads, and cannot do without.
fn outputs_needed_by(script: &str) -> BTreeSet<String> {
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let mut needed = BTreeSet::new();
    for (at, _) in script.match_indices("outputs.") {
        let (before, rest) = script.split_at(at);
        let name = rest
            .split('.')
            .nth(1)
            .and_then(|after| after.split(|letter| !is_in_name(letter)).next());
        // With a dot before it, it is that of a machine in `job.machines`.
        needed.extend(
            name.filter(|name| !name.is_empty() && !before.ends_with('.'))
                .map(str::to_owned),
        );
    }
    needed.retain(|name| !script.contains(&format!("outputs.{name} is ")));
    needed
}

/// Whether a script writes this file in one place only, and that is inside a condition or after an early exit.
fn writes_only_sometimes(script: &str, path: &str) -> bool {
    let [before, _] = Vec::from_iter(script.split(path))[..] else {
        return false;
    };
    let words = Vec::from_iter(
        before.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_'),
    );
    let count = |wanted: &[&str]| words.iter().filter(|word| wanted.contains(word)).count();
    let same_line = before.rsplit('\n').next().unwrap_or_default();
    count(&["if", "case"]) > count(&["fi", "esac", "endif"])
        || before.contains("exit 0")
        || ["] &&", "] ||"]
            .iter()
            .any(|guard| same_line.contains(guard))
}
