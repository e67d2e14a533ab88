//! What a plan does to an object, and what a refresh makes of it.
//!
//! The state keeps the spelling and the secrets of the configuration, for as long as the cluster shows what it showed
//! after the write. As with `muster apply`, a field that was never set is left alone.

use std::collections::BTreeSet;

use muster_input::Draft;
use muster_model::{LOCAL, ObjectKind};
use muster_types::fields::CONFIGURED_BOOTENV;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use crate::change::{ResourcePlan, ResourceState};
use crate::schema::{Attribute, Role, Type};
use crate::value::Value;

/// The attribute that has the key as the cluster spells it.
pub const ID: &str = "id";

/// The field whose entries are managed one by one, because jobs and people add their own.
pub const PARAMS: &str = "params";

/// The private data of an object. It has no secrets.
#[derive(Default, Serialize, Deserialize)]
struct PrivateData {
    /// For each attribute, what the cluster showed when the state got its value.
    shown: Map<String, Json>,
    /// The attributes that the configuration set at the last write.
    set: BTreeSet<String>,
    /// The params that the configuration set at the last write. A state of 0.5.0 does not have this.
    #[serde(default)]
    params: Option<BTreeSet<String>>,
}

impl PrivateData {
    fn of(kept: &ResourceState) -> Self {
        let mut memory: Self = serde_json::from_slice(&kept.private).unwrap_or_default();
        if memory.params.is_none() && memory.set.contains(PARAMS) {
            memory.params = Some(param_names(&kept.state));
        }
        memory
    }

    /// Takes the params of others out of an answer, if the configuration sets params.
    fn hide_foreign_params(&self, answer: &mut Json) {
        if let (Some(own), Some(Json::Object(params))) = (&self.params, answer.get_mut(PARAMS)) {
            params.retain(|name, _| own.contains(name));
        }
    }

    fn beside(&self, state: Value) -> ResourceState {
        let private = serde_json::to_vec(self).unwrap_or_default();
        ResourceState { state, private }
    }
}

/// A kind of object as a resource.
pub struct Objects {
    pub kind: ObjectKind,
    pub attributes: Vec<Attribute>,
}

impl Objects {
    /// The kinds that are resources and data sources.
    pub const KINDS: [ObjectKind; 5] = [
        ObjectKind::Machine,
        ObjectKind::Subnet,
        ObjectKind::Subnet6,
        ObjectKind::Reservation,
        ObjectKind::Profile,
    ];

    /// Derives the resource from the schema of the kind.
    pub fn of(kind: ObjectKind) -> Self {
        let mut attributes = Attribute::all_of(&muster_types::schema::written(kind), Role::Either);
        attributes.push(Attribute::new(ID, Type::Text, Role::Computed, "Its key."));
        Self { kind, attributes }
    }

    /// The attributes of the data source.
    pub fn data_attributes(&self) -> Vec<Attribute> {
        let for_data = |it: &Attribute| match it.name == self.kind.key_field() {
            true => it.clone(),
            false => it.clone().read_only(),
        };
        self.attributes.iter().map(for_data).collect()
    }

    /// The fields that never change.
    fn fixed(&self) -> Vec<&'static str> {
        match self.kind {
            ObjectKind::Machine => vec!["uuid"],
            kind => vec![kind.key_field()],
        }
    }

    /// Whether a machine that exists gets another name.
    pub fn is_renamed(&self, prior: &Value, wanted: &Value) -> bool {
        self.kind == ObjectKind::Machine
            && !prior.is_null()
            && prior.get("name") != wanted.get("name")
    }

    /// An answer of the API with a value for each attribute.
    fn shown(&self, mut answer: Json) -> Json {
        if let Some(fields) = answer.as_object_mut() {
            let key = fields.get(self.kind.key_field()).cloned();
            fields.insert(ID.to_owned(), key.unwrap_or_default());
            for attribute in &self.attributes {
                let default = || default_of(attribute);
                fields
                    .entry(attribute.name.as_str())
                    .or_insert_with(default);
            }
        }
        answer
    }

    /// The state after a read. `kept` is null for an import.
    pub fn refreshed(&self, kept: &ResourceState, answer: Json) -> ResourceState {
        let mut answer = self.shown(answer);
        let mut memory = PrivateData::of(kept);
        memory.hide_foreign_params(&mut answer);
        let state = Value::object(&self.attributes, |it| {
            let now = &answer[&it.name];
            let is_unchanged = memory.shown.get(&it.name).is_some_and(|before| {
                before == now || (it.name == "bootenv" && is_set_by_order(before, &answer))
            });
            if is_unchanged {
                return kept.state.get(&it.name).clone();
            }
            memory.shown.insert(it.name.clone(), now.clone());
            Value::of(now, &it.kind)
        });
        memory.beside(state)
    }

    /// The attributes whose values in the state and in the configuration differ only by their spelling.
    pub fn respelt(&self, prior: &ResourceState, config: &Value) -> BTreeSet<String> {
        let memory = PrivateData::of(prior);
        let is_respelt = |name: &String| {
            let stored = |value: &Value| self.stored(&memory.shown, name, value);
            let before = stored(prior.state.get(name));
            before.is_some() && before == stored(config.get(name))
        };
        let differing = self.differing(&prior.state, config);
        differing.into_iter().filter(is_respelt).collect()
    }

    /// The attributes of which only the cluster can say whether the configuration means the same, as after an import.
    /// They can have hidden secrets, or name a machine in another way.
    pub fn doubtful(&self, prior: &ResourceState, config: &Value) -> Vec<String> {
        let memory = PrivateData::of(prior);
        let is_as_shown = |it: &&Attribute| {
            let shown = memory.shown.get(&it.name);
            shown.is_some_and(|json| Value::of(json, &it.kind) == *prior.state.get(&it.name))
        };
        let differing = self.differing(&prior.state, config);
        let all = self.attributes.iter();
        all.filter(|it| matches!(it.name.as_str(), "params" | "bmc" | "machine"))
            .filter(|it| differing.contains(&it.name))
            .filter(is_as_shown)
            .map(|it| it.name.clone())
            .collect()
    }

    /// The attributes that have a value in the state, and another one in the configuration.
    fn differing(&self, prior: &Value, config: &Value) -> Vec<String> {
        let differs = |name: &String| {
            let (before, given) = (prior.get(name), config.get(name));
            !before.is_null() && !given.is_null() && given.is_known() && before != given
        };
        let names = self.attributes.iter().map(|it| it.name.clone());
        names.filter(differs).collect()
    }

    /// A field as a node would read it. `others` are valid values for the rest of the object.
    fn stored(&self, others: &Map<String, Json>, name: &str, value: &Value) -> Option<Json> {
        let mut fields = others.clone();
        muster_input::retain_known(muster_input::shapes(self.kind), &mut fields);
        // Only a node can read the name of the machine of a reservation.
        fields.remove("machine");
        fields.insert(name.to_owned(), value.json());
        let draft = Draft::new(Some(self.kind), Json::Object(fields)).ok()?;
        let mut read = draft.parse().ok()?.fields();
        Some(read.remove(name).unwrap_or_default())
    }

    /// The plan. The attributes in `same` keep their values.
    pub fn planned(
        &self,
        prior: &ResourceState,
        config: &Value,
        same: &BTreeSet<String>,
    ) -> ResourcePlan {
        let memory = PrivateData::of(prior);
        let mut fixed = self.fixed();
        let is_renamed = self.is_renamed(&prior.state, config) && !same.contains("name");
        let state = Value::object(&self.attributes, |it| {
            let given = config.get(&it.name);
            let was_set = memory.set.contains(&it.name) && !fixed.contains(&it.name.as_str());
            if !given.is_null() && !same.contains(&it.name) {
                given.clone()
            } else if prior.state.is_null() || (is_renamed && it.name == ID) {
                Value::Unknown
            } else if given.is_null() && was_set {
                Value::of(&default_of(it), &it.kind)
            } else {
                prior.state.get(&it.name).clone()
            }
        });
        // Another name may be that of another machine, and the old one cannot go while its reservation stays.
        if self.kind == ObjectKind::Reservation && !prior.state.get("machine").is_null() {
            fixed.push("machine");
        }
        ResourcePlan::new(&prior.state, state, &fixed)
    }

    /// The fields that a plan writes.
    pub fn changed(&self, prior: &Value, planned: &Value) -> Map<String, Json> {
        let mut fields = Map::new();
        for name in self.attributes.iter().map(|it| &it.name) {
            let value = planned.get(name);
            if value.is_known() && value != prior.get(name) {
                fields.insert(name.clone(), value.json());
            }
        }
        fields
    }

    /// The state after a write. It is as planned whatever the answer says; the next read finds what others have changed.
    pub fn written(
        &self,
        prior: &ResourceState,
        planned: &Value,
        config: &Value,
        answer: Json,
    ) -> ResourceState {
        let mut answer = self.shown(answer);
        let mut memory = PrivateData::of(prior);
        memory.params = (!config.get(PARAMS).is_null()).then(|| param_names(config));
        memory.hide_foreign_params(&mut answer);
        let names = self.attributes.iter().map(|it| it.name.clone());
        for name in names.clone() {
            if prior.state.is_null() || planned.get(&name) != prior.state.get(&name) {
                let now = answer[&name].clone();
                memory.shown.insert(name, now);
            }
        }
        memory.set = names.filter(|name| !config.get(name).is_null()).collect();
        memory.beside(planned.completed(&self.attributes, &answer))
    }
}

/// The value of a field that is left out. Schemas do not name it where answers leave it out too.
fn default_of(attribute: &Attribute) -> Json {
    match (&attribute.default, &attribute.kind) {
        (Json::Null, Type::Bool) => Json::Bool(false),
        (default, _) => default.clone(),
    }
}

/// The names of the params in a state or a configuration.
fn param_names(value: &Value) -> BTreeSet<String> {
    match value.get(PARAMS).json() {
        Json::Object(params) => params.into_iter().map(|(name, _)| name).collect(),
        _ => BTreeSet::new(),
    }
}

/// The params that the last write has set. Only these are deleted when the configuration no longer has them.
pub fn own_params(kept: &ResourceState) -> BTreeSet<String> {
    PrivateData::of(kept).params.unwrap_or_default()
}

/// Whether it is an install or a job that has changed the bootenv of a machine. Writing it back would be refused, or
/// send an installed machine to the installer.
fn is_set_by_order(before: &Json, machine: &Json) -> bool {
    let (now, configured) = (&machine["bootenv"], machine.get(CONFIGURED_BOOTENV));
    let is_temporary = configured.is_some_and(|configured| configured != now);
    let was_installer = *now == LOCAL && *before == machine["install"]["bootenv"];
    is_temporary || was_installer
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn machines() -> Objects {
        Objects::of(ObjectKind::Machine)
    }

    /// `base` with the fields of `more`.
    fn with(mut base: Json, more: Json) -> Json {
        let fields = base.as_object_mut().unwrap();
        fields.extend(more.as_object().unwrap().clone());
        base
    }

    fn answer(more: Json) -> Json {
        let base = json!({"name": "m1", "uuid": "6f1c2a9e-3b7d-4c58-9a10-2d4e8b7f5c31", "macs": ["52:54:00:aa:00:01"],
            "bootenv": "local", "params": {}, "profiles": [], "options": {}, "revision": 7});
        with(base, more)
    }

    fn config(more: Json) -> Value {
        let base = json!({"name": "m1", "macs": ["52-54-00-AA-00-01"]});
        Value::config(&machines().attributes, &with(base, more))
    }

    fn plan(prior: &ResourceState, config: &Value) -> ResourcePlan {
        machines().planned(prior, config, &machines().respelt(prior, config))
    }

    fn created(config: &Value, answer: Json) -> ResourceState {
        let nothing = ResourceState::of(Value::Null);
        machines().written(&nothing, &plan(&nothing, config).state, config, answer)
    }

    /// What the next plan writes if the cluster shows this.
    fn next_write(kept: &ResourceState, answer: Json, config: &Value) -> Json {
        let read = machines().refreshed(kept, answer);
        Json::Object(machines().changed(&read.state, &plan(&read, config).state))
    }

    #[test]
    fn a_second_plan_is_empty_although_answers_respell_and_hide() {
        let config = config(json!({"params": {"key": "herons"}, "description": ""}));
        let shown = answer(json!({"params": {"key": "<secure>"}}));
        let kept = created(&config, shown.clone());
        assert!(kept.state.is_known());
        assert!(!String::from_utf8_lossy(&kept.private).contains("herons"));
        assert_eq!(next_write(&kept, shown, &config), json!({}));
    }

    #[test]
    fn a_plan_after_an_import_is_empty() {
        let shown = answer(json!({"labels": {"rack": "r1"}}));
        let config = config(json!({"bootenv": "local", "options": {}}));
        assert_eq!(
            next_write(&ResourceState::of(Value::Null), shown, &config),
            json!({})
        );
    }

    #[test]
    fn only_the_cluster_can_compare_an_imported_secret() {
        let shown = answer(json!({"params": {"key": "<secure>"}}));
        let imported = machines().refreshed(&ResourceState::of(Value::Null), shown.clone());
        let other = config(json!({"params": {"key": "otters"}}));
        assert_eq!(machines().doubtful(&imported, &other), ["params"]);
        let kept = created(&config(json!({"params": {"key": "herons"}})), shown);
        assert!(machines().doubtful(&kept, &other).is_empty());
    }

    #[test]
    fn what_others_change_is_set_back_if_the_configuration_names_it() {
        let labels = json!({"labels": {"rack": "r1"}});
        let kept = created(&config(labels.clone()), answer(labels.clone()));
        let shown = answer(json!({"labels": {"rack": "r2"}, "description": "moved"}));
        assert_eq!(next_write(&kept, shown, &config(labels.clone())), labels);
    }

    #[test]
    fn what_is_taken_out_of_the_configuration_gets_its_default() {
        let set = json!({"labels": {"rack": "r1"}, "bootenv": "rescue", "description": "old"});
        let kept = created(&config(set.clone()), answer(set.clone()));
        assert_eq!(
            next_write(&kept, answer(set), &config(json!({}))),
            json!({"labels": {}, "bootenv": "local", "description": null})
        );
    }

    #[test]
    fn a_plan_does_not_undo_an_install() {
        for (given, now, phase, expected) in [
            ("local", "debian", "open", json!({})),
            ("debian", "local", "installed", json!({})),
            ("local", "rescue", "installed", json!({"bootenv": "local"})),
        ] {
            let set = json!({"bootenv": given});
            let kept = created(&config(set.clone()), answer(set.clone()));
            let configured = if phase == "open" { "local" } else { now };
            let shown = json!({"bootenv": now, "configured_bootenv": configured,
                "install": {"bootenv": "debian", "phase": phase}});
            let written = next_write(&kept, answer(shown), &config(set));
            assert_eq!(written, expected, "{given} {now}");
        }
    }

    #[test]
    fn a_plan_does_not_undo_the_boot_step_of_a_job() {
        let set = json!({"bootenv": "local"});
        let kept = created(&config(set.clone()), answer(set.clone()));
        let shown = answer(json!({"bootenv": "rescue", "configured_bootenv": "local"}));
        assert_eq!(next_write(&kept, shown, &config(set)), json!({}));
    }

    #[test]
    fn a_plan_does_not_see_the_params_of_others() {
        let set = json!({"params": {"timezone": "UTC"}});
        let kept = created(&config(set.clone()), answer(set.clone()));
        let shown = answer(json!({"params": {"timezone": "UTC", "kubernetes-member": "prod"}}));
        assert_eq!(next_write(&kept, shown, &config(set)), json!({}));
        assert_eq!(Vec::from_iter(own_params(&kept)), ["timezone"]);
    }

    #[test]
    fn only_another_uuid_replaces_a_machine() {
        let kept = created(&config(json!({})), answer(json!({})));
        let replaced_by = |more: Json| plan(&kept, &config(more)).replaced_by;
        assert_eq!(replaced_by(json!({"uuid": "unknown"})), ["uuid"]);
        assert!(replaced_by(json!({"name": "m2"})).is_empty());
        assert!(replaced_by(json!({"name": "unknown"})).is_empty());
        assert!(replaced_by(json!({"macs": "unknown"})).is_empty());
    }
}
