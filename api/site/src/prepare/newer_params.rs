//! The params that this version knows, but the installed content packs are too old to declare. A value of one would have no
//! effect, or be a secret in plain text.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_content::{Catalog, age};
use muster_storage::State;
use muster_storage::model::layout::INSTALL_STORAGE;
use muster_storage::model::{Content, Listed as _, Object, Param};
use muster_types::Problem;

use super::check::Found;

/// A param of this version's content packs.
struct BuiltInParam {
    /// Only the name and the version of its pack.
    pack: Content,
    is_secure: bool,
    is_layout: bool,
}

static BUILT_IN: LazyLock<BTreeMap<String, BuiltInParam>> = LazyLock::new(|| {
    let catalog = Catalog::built_in().unwrap_or_default();
    let mut params = BTreeMap::new();
    for pack in catalog.iter() {
        for param in &pack.declares {
            let (name, version) = (pack.name.clone(), pack.version.clone());
            let built_in = BuiltInParam {
                pack: Content {
                    name,
                    version,
                    ..Content::default()
                },
                is_secure: param.secure,
                is_layout: param.name == INSTALL_STORAGE,
            };
            params.insert(param.name.clone(), built_in);
        }
    }
    params
});

/// The built-in param with this name, and the installed pack that would declare it if it were upgraded.
fn outdated_pack<'a>(state: &'a State, name: &str) -> Option<(&'static BuiltInParam, &'a Content)> {
    if state.param(name).is_some() || state.all::<Content>().next().is_none() {
        return None;
    }
    let built_in = BUILT_IN.get(name)?;
    let installed = state.get::<Content>(&built_in.pack.name)?;
    let is_left_to_site =
        installed.uses_param(name) || installed.renamed.contains_key(&format!("param/{name}"));
    (age(installed, &built_in.pack).is_lt() && !is_left_to_site).then_some((built_in, installed))
}

fn advice(pack: &Content) -> String {
    format!(
        "the installed content pack `{}` {} is too old for this param; run `muster content upgrade` first, or declare the param if it \
         is your own",
        pack.name, pack.version
    )
}

/// Refuses the first value of such a param if it could cost a secret or a disk. A site that has values already may mean
/// something else by the name.
pub fn check_param_is_current(state: &State, name: &str) -> Result<(), Problem> {
    match outdated_pack(state, name) {
        Some((param, pack))
            if (param.is_secure || param.is_layout) && state.holders(name).next().is_none() =>
        {
            Err(Problem::invalid(&format!("params.{name}"), advice(pack)))
        }
        _ => Ok(()),
    }
}

/// Checks the params of objects that are written together.
pub(super) fn check(state: &State, objects: &[Object]) -> Vec<Found> {
    let mut problems = BTreeMap::from_iter(
        objects
            .iter()
            .filter_map(Param::of)
            .map(|declared| (&declared.name, None)),
    );
    let mut found = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        for name in object
            .params()
            .into_iter()
            .flat_map(|params| params.plain.keys())
        {
            let problem = problems
                .entry(name)
                .or_insert_with(|| check_param_is_current(state, name).err());
            found.extend(problem.clone().map(|problem| (index, problem)));
        }
    }
    found
}

/// Warns of the values that are stored all the same.
pub(super) fn warnings(state: &State, object: &Object) -> Vec<String> {
    let names = object
        .params()
        .into_iter()
        .flat_map(|params| params.plain.keys());
    let warning = |name: &String| {
        let (param, pack) = outdated_pack(state, name)?;
        let effect = if param.is_secure {
            "it is stored unencrypted"
        } else {
            "it may have no effect"
        };
        Some(format!("params.{name}: {effect}, because {}", advice(pack)))
    };
    names.filter_map(warning).collect()
}
