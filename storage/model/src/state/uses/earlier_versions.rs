//! An earlier version of a machine, from its history or from an export, does not decide what the machine is used for now.

use std::collections::BTreeMap;

use crate::{Machine, State};

impl State {
    /// Gives an earlier version of a machine the purposes of the `present` one, with their labels and params. Returns a
    /// warning for each purpose that has begun, ended or changed since.
    pub fn keep_purposes(&self, machine: &mut Machine, present: &Machine) -> Vec<String> {
        let mut warnings = Vec::new();
        for (name, purpose) in self
            .declared()
            .filter_map(|param| Some((&param.name, param.purpose.as_ref()?)))
        {
            let mark = present.params.get(name);
            // The next tenant may use the same mark, but give the machine another role.
            let has_other_role = mark.is_some()
                && self.tenancy(present.uuid).is_some()
                && purpose
                    .labels
                    .iter()
                    .any(|label| machine.labels.get(label) != present.labels.get(label));
            if machine.params.get(name) == mark && !has_other_role {
                continue;
            }
            for param in purpose.params.iter().chain([name]) {
                take_over(&mut machine.params, &present.params, param);
                take_over(&mut machine.sealed, &present.sealed, param);
            }
            for label in &purpose.labels {
                take_over(&mut machine.labels, &present.labels, label);
            }
            warnings.push(format!(
                "param `{name}` and its labels stay as they are, because they say whether the machine is {}; to change them, \
                 run `muster params set` and `muster machines label`",
                purpose.text
            ));
        }
        warnings
    }
}

/// Gives an entry its present value, or removes it if it has none. Returns whether that has changed it.
pub fn take_over<V: Clone + PartialEq>(
    values: &mut BTreeMap<String, V>,
    present: &BTreeMap<String, V>,
    name: &str,
) -> bool {
    let before = match present.get(name) {
        Some(value) => values.insert(name.to_owned(), value.clone()),
        None => values.remove(name),
    };
    before.as_ref() != present.get(name)
}
