//! Which fields differ between two versions of an object, by the names that roles and the audit record use.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Object;

impl Object {
    /// The fields in which `other` differs, in order. A value in a map is `NAME.KEY`, as in `labels.rack`.
    pub fn changed_fields(&self, other: &Self) -> Vec<String> {
        let (old, new) = (self.leaves(), other.leaves());
        let changed = old
            .keys()
            .chain(new.keys())
            .filter(|it| old.get(*it) != new.get(*it));
        let names: BTreeSet<String> = changed.map(|it| public_name(it)).collect();
        names.into_iter().collect()
    }

    fn leaves(&self) -> BTreeMap<String, Value> {
        let mut leaves = BTreeMap::new();
        for (name, value) in self.fields() {
            // The schema and the default of a param are single values, even if they are maps.
            let is_whole = name.ends_with("_sealed") || matches!(self, Self::Param(_));
            match value {
                Value::Object(map) if !is_whole => {
                    leaves.extend(
                        map.into_iter()
                            .map(|(key, value)| (format!("{name}.{key}"), value)),
                    );
                }
                value => drop(leaves.insert(name, value)),
            }
        }
        leaves
    }
}

/// Secrets are stored in other fields than people write them in.
fn public_name(stored: &str) -> String {
    match stored.split_once('.') {
        Some(("sealed", param)) => format!("params.{}", super::bios_passwords::param_of(param)),
        Some((outer, _)) if outer != "bmc" => stored.to_owned(),
        _ => stored
            .trim_end_matches("_sealed")
            .trim_end_matches("_hash")
            .to_owned(),
    }
}
