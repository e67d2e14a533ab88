//! Hooks that are given for each OS family. Templates see only the value for the OS that they install.

use std::collections::{BTreeSet, VecDeque};

use muster_storage::State;
use muster_storage::model::{Bootenv, Content, ObjectKind};
use serde_json::Value;

/// The key for all families that a hook does not name.
const DEFAULT: &str = "default";

/// Whether a param with this schema can have a value for each family.
pub fn is_wanted_by(schema: &Value) -> bool {
    schema["format"] == "by-os-family"
}

/// The value for a bootenv, or an empty text.
pub fn chosen(state: &State, bootenv: Option<&Bootenv>, values: &Value) -> Value {
    let families = bootenv.map(|bootenv| families_of(state, bootenv));
    let mut names = families.into_iter().flatten().chain([DEFAULT]);
    let found = names.find_map(|family| values.get(family));
    found.cloned().unwrap_or_else(|| "".into())
}

/// The content pack of a bootenv and that of its OS, each followed by all packs that it requires, the nearest first.
fn families_of<'a>(state: &'a State, bootenv: &'a Bootenv) -> Vec<&'a str> {
    let own = state.content_with(ObjectKind::Bootenv, &bootenv.name);
    let of_os = bootenv.os.as_ref().and_then(|os| state.get::<Content>(os));
    let (mut families, mut seen) = (Vec::new(), BTreeSet::new());
    for pack in own.into_iter().chain(of_os) {
        let mut waiting = VecDeque::from([pack.name.as_str()]);
        while let Some(name) = waiting.pop_front() {
            if seen.insert(name) {
                families.push(name);
                let required = state
                    .get::<Content>(name)
                    .into_iter()
                    .flat_map(|pack| &pack.requires);
                waiting.extend(required.map(String::as_str));
            }
        }
    }
    families
}
