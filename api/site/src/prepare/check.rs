//! Checks that templates compile and that params fit their schemas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muster_input::options;
use muster_render::param_schemas::{Declared, is_hidden};
use muster_render::template::{Sources, TEMPLATE_MAX, TEMPLATES_MAX};
use muster_storage::State;
use muster_storage::model::{Listed as _, Object, Param};
use muster_types::Problem;
use serde_json::Value;

use super::content::{origins, unpacked};
use super::{bios_passwords, newer_params, ratcheting, shared_secrets, size, user_data};

/// A problem of an object, with the position of the object among those that were checked.
pub type FoundProblem = (usize, Problem);

/// Takes from the state what is needed to check `objects`, which are written together. The returned function
/// does the check, and does not need the state.
pub fn check_all(
    state: &State,
    objects: &[Object],
) -> impl FnOnce(&[Object]) -> Vec<FoundProblem> + use<> {
    let origins = origins(objects);
    let objects = &*unpacked(objects);
    let has_templates = objects.iter().any(|object| match object {
        Object::Template(_) | Object::Bootenv(_) | Object::Subnet(_) | Object::Task(_) => true,
        other => !options::of_both_families(other).is_empty(),
    });
    let sources = if has_templates {
        Sources::of(state)
    } else {
        Sources::default()
    };
    let params = objects.iter().filter_map(Object::params);
    let names = params.flat_map(|params| params.plain.keys());
    let names = names.chain(
        objects
            .iter()
            .flat_map(step_params)
            .map(|(_, name, _)| name),
    );
    let declared = Declared::named(state, BTreeSet::from_iter(names));
    let stored = ratcheting::Stored::of(state, objects);
    let mut found = ratcheting::check(state, objects);
    found.extend(newer_params::check(state, objects));
    found.extend(size::check(state, objects));
    found.extend(user_data::check(state, objects));
    found.extend(shared_secrets::check(state, objects));
    found.extend(bios_passwords::check(state, objects));
    move |objects| {
        let objects = &*unpacked(objects);
        found.extend(check_templates(&sources, objects));
        found.extend(check_params(&declared, &stored, objects));
        for (index, _) in &mut found {
            *index = origins.get(*index).copied().unwrap_or_default();
        }
        found
    }
}

/// All unencrypted values of params in an object, each with its field and the name of its param.
fn param_values(object: &Object) -> Vec<(String, &String, &Value)> {
    let own = object.params().into_iter().flat_map(|params| params.plain);
    let own = own.map(|(name, value)| (format!("params.{name}"), name, value));
    let default = Param::of(object)
        .and_then(|param| Some(("default".to_owned(), &param.name, param.default.as_ref()?)));
    own.chain(default).chain(step_params(object)).collect()
}

/// The params of the steps of a workflow, each with its field and its value.
pub(super) fn step_params(object: &Object) -> Vec<(String, &String, &Value)> {
    let Object::Workflow(workflow) = object else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for (list, steps) in [("steps", &workflow.steps), ("always", &workflow.always)] {
        for (number, step) in steps.iter().enumerate() {
            for (name, value) in &step.params {
                found.push((format!("{list}[{number}].params.{name}"), name, value));
            }
        }
    }
    found
}

/// Checks each object, and adds its position to its problems.
fn each(
    objects: &[Object],
    check: impl Fn(&Object) -> Vec<Result<(), Problem>>,
) -> Vec<FoundProblem> {
    let problems = |(index, object)| {
        let checked = check(object).into_iter();
        checked.filter_map(move |checked| Some((index, checked.err()?)))
    };
    objects.iter().enumerate().flat_map(problems).collect()
}

fn check_templates(sources: &Sources, objects: &[Object]) -> Vec<FoundProblem> {
    let written: Vec<(&str, &str)> = objects
        .iter()
        .filter_map(|object| match object {
            Object::Template(template) => {
                Some((template.name.as_str(), template.contents.as_str()))
            }
            _ => None,
        })
        .collect();
    if let Err((name, problem)) = check_sizes(sources, &written) {
        let named = |object: &Object| matches!(object, Object::Template(own) if own.name == name);
        return vec![(objects.iter().position(named).unwrap_or(0), problem)];
    }
    let set = if written.is_empty() {
        sources.compiled()
    } else {
        Arc::new(sources.compiled_with(written.iter().copied()))
    };
    let broken = each(objects, |object| match object {
        Object::Template(template) => {
            let problem = set.problem(&template.name);
            problem
                .map(|problem| Err(problem.clone().into()))
                .into_iter()
                .collect()
        }
        _ => Vec::new(),
    });
    if !broken.is_empty() {
        return broken;
    }
    let text = |field: &str, key: &str, text: &str| {
        if !text.contains('{') {
            return Ok(());
        }
        set.check_text(text).map_err(|problem| {
            let problem = Problem::from(problem).with("field", field);
            problem.inside(&format!("{field} of `{key}`"))
        })
    };
    let options = |object: &Object| {
        let written = options::of_both_families(object).into_iter();
        let texts = written
            .map(|(place, option, value)| text(&format!("{place}.{option}"), &object.key(), value));
        texts.collect::<Vec<_>>()
    };
    each(objects, |object| match object {
        Object::Bootenv(bootenv) => {
            let args = text("kernel_args", &bootenv.name, &bootenv.kernel_args);
            // Machines send their callback there.
            let report = |path: &str| path.trim_start_matches('/') == "report";
            let taken = bootenv.files.iter().position(|file| report(&file.path));
            let taken = taken.map(|index| {
                let advice = "machines send their reports to `report`; choose another path";
                Err(Problem::invalid(&format!("files[{index}].path"), advice))
            });
            [args].into_iter().chain(taken).collect()
        }
        Object::Task(task) => {
            let checked = text(
                "script",
                &task.name,
                &muster_render::template::script_as_template(&task.script),
            );
            vec![checked.map_err(|mut problem| {
                problem.detail = format!("{}; a script is a template, so put braces that are meant as text between {{% raw %}} and {{% endraw %}}", problem.detail.trim_end_matches('.'));
                problem
            })]
        }
        _ => options(object),
    })
}

/// Limits the size of templates, because all of them are compiled together. A template that was longer before
/// there was a limit may stay, and may become shorter. The error has the name of a template that is too long.
fn check_sizes<'a>(
    sources: &Sources,
    written: &[(&'a str, &str)],
) -> Result<(), (&'a str, Problem)> {
    let Some((last, _)) = written.last() else {
        return Ok(());
    };
    let before = sources.lengths();
    let mut after = before.clone();
    for (name, contents) in written {
        let length = contents.len();
        after.insert(*name, length);
        if length > TEMPLATE_MAX.max(before.get(name).copied().unwrap_or(0)) {
            let advice = format!(
                "template `{name}` has {length} bytes, and the limit is {TEMPLATE_MAX}; upload contents \
                 that need no rendering as an artifact"
            );
            return Err((name, Problem::invalid("contents", advice)));
        }
    }
    let sum = |lengths: &BTreeMap<&str, usize>| lengths.values().sum::<usize>();
    let length = sum(&after);
    if length > TEMPLATES_MAX.max(sum(&before)) {
        let advice = format!(
            "all templates together would have {length} bytes, and the limit is {TEMPLATES_MAX}; delete \
             templates that nothing uses"
        );
        return Err((last, Problem::invalid("contents", advice)));
    }
    Ok(())
}

fn check_params(
    declared: &Declared,
    stored: &ratcheting::Stored,
    objects: &[Object],
) -> Vec<FoundProblem> {
    let written = Vec::from_iter(objects.iter().filter_map(Param::of));
    let (schemas, invalid) = declared.schemas_with(&written);
    let place = |name: &String| {
        let is_it = |object: &Object| Param::of(object).is_some_and(|own| own.name == *name);
        objects.iter().rposition(is_it)
    };
    let invalid = invalid.into_iter().filter_map(|(name, error)| {
        let problem = format!("the schema of param `{name}` is not a valid JSON Schema: {error}");
        Some((place(&name)?, Problem::invalid("schema", problem)))
    });
    let mut found: Vec<FoundProblem> = invalid.collect();
    found.extend(each(objects, |object| {
        let known = stored.version_of(object).into_iter().flat_map(param_values);
        let known = BTreeMap::from_iter(known.map(|(field, _, value)| (field, value)));
        let new = param_values(object)
            .into_iter()
            .filter(|(field, name, value)| {
                known.get(field) != Some(value)
                    || stored.gets_new_schema(name) && !is_hidden(name, value)
            });
        let problems =
            new.filter_map(|(field, name, value)| schemas.check(&field, name, value).err());
        let place = |why| format!("{why} (in {} `{}`)", object.kind(), object.key());
        problems
            .map(|(field, why)| Err(Problem::invalid(&field, place(why))))
            .collect()
    }));
    found
}
