//! Labels of machines, by which people and programs can select them.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::Object;
use crate::command::{Effect, Rejection};
use crate::rules::{against_labels, invalid};
use crate::state::table::{Context, State};

impl State {
    pub(in crate::state) fn label_machine(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        set: &BTreeMap<String, String>,
        remove: &BTreeSet<String>,
    ) -> Result<Effect, Rejection> {
        if let Some(both) = remove.iter().find(|name| set.contains_key(*name)) {
            return Err(invalid("remove", &format!("`{both}` is also in `set`")));
        }
        let known = self.named_machine(uuid)?;
        let mut machine = known.clone();
        machine.labels.retain(|name, _| !remove.contains(name));
        machine.labels.extend(
            set.iter()
                .map(|(name, value)| (name.clone(), value.clone())),
        );
        if machine.labels == known.labels {
            return Ok(Effect::Done);
        }
        if let Some(first) = against_labels(&machine.labels).into_iter().next() {
            return Err(first);
        }
        self.check_unlocked(&machine)?;
        let old = Object::Machine(known.clone());
        let new = Object::Machine(machine);
        self.check_object_cost(Some(&old), &new)?;
        self.write_object(context, new);
        Ok(Effect::Done)
    }
}
