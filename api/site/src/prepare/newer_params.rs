//! The secret params and the storage layout, where an installed content pack is too old to declare them. A value would be
//! stored in plain text, or be ignored by an install that erases disks.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_content::{Catalog, age};
use muster_storage::State;
use muster_storage::model::layout::INSTALL_STORAGE;
use muster_storage::model::{Content, Listed as _, Object, Param};
use muster_types::Problem;
use serde_json::Value;

use super::check::{FoundProblem, step_params};
use super::param_typos::check_near_miss;

/// Each such param, with the name and the version of the built-in pack that declares it.
static GUARDED: LazyLock<BTreeMap<String, Content>> = LazyLock::new(|| {
    let mut params = BTreeMap::new();
    for pack in Catalog::built_in().unwrap_or_default().iter() {
        let declared = pack.declares.iter();
        for param in declared.filter(|param| param.secure || param.name == INSTALL_STORAGE) {
            let release = Content {
                name: pack.name.clone(),
                version: pack.version.clone(),
                ..Content::default()
            };
            params.insert(param.name.clone(), release);
        }
    }
    params
});

/// The installed pack that would declare such a param if it were upgraded.
fn outdated_pack<'a>(state: &'a State, name: &str) -> Option<&'a Content> {
    if state.param(name).is_some() || state.all::<Content>().next().is_none() {
        return None;
    }
    let built_in = GUARDED.get(name)?;
    let installed = state.get::<Content>(&built_in.name)?;
    let is_left_to_site = installed.renamed_param(name).is_some();
    (age(installed, built_in).is_lt() && !is_left_to_site).then_some(installed)
}

fn advice(pack: &Content) -> String {
    format!(
        "the installed content pack `{}` {} is too old for this param; run `muster content upgrade` first, or declare the param if it \
         is your own",
        pack.name, pack.version
    )
}

/// Refuses a new value of such a param, or of a name that is dangerously misspelt.
pub fn check_param_name(state: &State, name: &str) -> Result<(), Problem> {
    check_name(state, &[], name)
}

fn check_name(state: &State, written: &[Object], name: &str) -> Result<(), Problem> {
    match outdated_pack(state, name) {
        // A site that has layouts already may mean something else by the name.
        Some(pack) if name != INSTALL_STORAGE || state.holders(name).next().is_none() => {
            Err(Problem::invalid(&format!("params.{name}"), advice(pack)))
        }
        _ => check_near_miss(state, written, name),
    }
}

/// Checks the params of objects that are written together. A value that is stored already may stay.
pub(super) fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let mut problems = BTreeMap::from_iter(
        objects
            .iter()
            .filter_map(Param::of)
            .map(|declared| (&declared.name, None)),
    );
    let mut found = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        let stored = |name: &str| {
            let record = state.object(object.kind(), &object.key())?;
            record.object.params()?.plain.get(name)
        };
        for (name, value) in object.params().into_iter().flat_map(|params| params.plain) {
            let problem = problems
                .entry(name)
                .or_insert_with(|| check_name(state, objects, name).err());
            let new = problem.as_ref().filter(|_| stored(name) != Some(value));
            found.extend(new.map(|problem| (index, problem.clone())));
        }
        let of_steps = check_steps(state, objects, object).into_iter();
        found.extend(of_steps.map(|problem| (index, problem)));
    }
    found
}

/// Refuses new near misses in the steps of a workflow. A stored value may move to another step.
fn check_steps(state: &State, written: &[Object], object: &Object) -> Vec<Problem> {
    let is_stored = |name: &String, value: &Value| {
        let record = state.object(object.kind(), &object.key());
        let known = record.map_or_else(Vec::new, |record| step_params(&record.object));
        known
            .into_iter()
            .any(|(_, known, old)| known == name && old == value)
    };
    let params = step_params(object).into_iter();
    let problems = params.filter_map(|(field, name, value)| {
        let problem = check_near_miss(state, written, name).err()?;
        (!is_stored(name, value)).then(|| problem.with("field", field))
    });
    problems.collect()
}

/// Warns of the values that are stored all the same.
pub(super) fn warnings(state: &State, object: &Object) -> Vec<String> {
    let names = object
        .params()
        .into_iter()
        .flat_map(|params| params.plain.keys());
    let warning = |name: &String| {
        let pack = outdated_pack(state, name)?;
        let effect = match name == INSTALL_STORAGE {
            true => "it has no effect",
            false => "it is stored unencrypted",
        };
        Some(format!("params.{name}: {effect}, because {}", advice(pack)))
    };
    names.filter_map(warning).collect()
}
