//! The variables of a rendering as the engine takes them, and how they get to a worker. The texts of one boot script see
//! nearly the same variables, so an order has only those that differ from the text before.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::groups::GROUPS;
use super::{Problem, artifacts};

/// How the variables of a text differ from those of the text before.
#[derive(Serialize, Deserialize)]
pub(super) struct Changes<Name: Ord, V> {
    set: BTreeMap<Name, V>,
    removed: Vec<Name>,
}

impl<'a> Changes<&'a str, &'a Value> {
    pub fn between(before: Option<&'a Value>, after: &'a Value) -> Self {
        let [before, after] = [before, Some(after)].map(|variables| variables?.as_object());
        let value_in = |variables: Option<&'a Map<String, Value>>, name: &str| variables?.get(name);
        let set = after.into_iter().flatten();
        let set = set.filter(|(name, value)| value_in(before, name) != Some(*value));
        let removed = before.into_iter().flat_map(Map::keys);
        let removed = removed.filter(|name| value_in(after, name).is_none());
        Self {
            set: set.map(|(name, value)| (name.as_str(), value)).collect(),
            removed: removed.map(String::as_str).collect(),
        }
    }
}

/// The variable `groups`, from its JSON.
pub(super) fn read_groups(json: &str) -> Result<tera::Value, Problem> {
    let groups: Value =
        serde_json::from_str(json).map_err(|it| Problem::message(it.to_string()))?;
    tera::Value::try_from_serializable(&groups).map_err(|error| Problem::from_tera(&error))
}

/// What a template sees.
#[derive(Clone, Default)]
pub(super) struct Variables {
    pub context: tera::Context,
    /// The list for `artifact`, if the rendering has asked for it.
    pub artifacts: Option<Value>,
}

impl Variables {
    pub fn of(variables: &Value) -> Result<Self, Problem> {
        let mut all = Self::default();
        for (name, value) in variables.as_object().into_iter().flatten() {
            all.set(name, value)?;
        }
        Ok(all)
    }

    pub fn with_groups(mut self, groups: Option<tera::Value>) -> Self {
        if let Some(groups) = groups {
            self.context.insert_value(GROUPS, groups);
        }
        self
    }

    pub fn change(&mut self, changes: &Changes<String, Value>) -> Result<(), Problem> {
        for name in &changes.removed {
            self.context.remove(name);
            self.artifacts.take_if(|_| name == artifacts::VARIABLE);
        }
        let mut set = changes.set.iter();
        set.try_for_each(|(name, value)| self.set(name, value))
    }

    fn set(&mut self, name: &str, value: &Value) -> Result<(), Problem> {
        if name == artifacts::VARIABLE {
            self.artifacts = Some(value.clone());
            return Ok(());
        }
        let value = tera::Value::try_from_serializable(value);
        let value = value.map_err(|error| Problem::from_tera(&error))?;
        self.context.insert_value(name.to_owned(), value);
        Ok(())
    }
}
