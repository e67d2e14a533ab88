//! Hooks that are given for each OS family. Templates see only the value for the OS that they install.

use muster_storage::State;
use muster_storage::model::{Bootenv, Content, ObjectKind};
use serde_json::Value;

/// The key for all families that a hook does not name.
const DEFAULT: &str = "default";

/// Whether a param with this schema can have a value for each family.
pub fn is_wanted_by(schema: &Value) -> bool {
    schema["format"] == "by-os-family"
}

/// The value for a bootenv, or an empty text. Its family is its content pack or that of its OS, or a pack that these require.
pub fn chosen(state: &State, bootenv: Option<&Bootenv>, values: &Value) -> Value {
    let own = bootenv.and_then(|bootenv| state.content_with(ObjectKind::Bootenv, &bootenv.name));
    let of_os = bootenv.and_then(|bootenv| state.get::<Content>(bootenv.system.as_ref()?));
    let packs = own
        .into_iter()
        .chain(of_os)
        .flat_map(|pack| std::iter::once(&pack.name).chain(&pack.requires));
    let found = packs
        .map(String::as_str)
        .chain([DEFAULT])
        .find_map(|family| values.get(family));
    found.cloned().unwrap_or_else(|| "".into())
}
