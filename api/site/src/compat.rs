//! The fields of content packs that 0.5.0 does not know. Its lists leave them out, and an apply puts them back.

use muster_input::{Draft, keep_stored, newer_fields};
use muster_storage::State;
use muster_storage::model::ObjectKind;
use serde_json::Value;

/// The lists in a content pack whose objects have such fields.
const OBJECT_LISTS: [(&str, ObjectKind); 3] = [
    ("bootenvs", ObjectKind::Bootenv),
    ("declares", ObjectKind::Param),
    ("tasks", ObjectKind::Task),
];

const STEP_LISTS: [&str; 2] = ["steps", "always"];

/// Completes a pack that has the installed version. Any client may apply a file that 0.5.0 has exported.
pub fn complete(state: &State, draft: &mut Draft) {
    let name = draft.key().filter(|_| draft.kind == ObjectKind::Content);
    let Some(record) = name.and_then(|name| state.object(draft.kind, name)) else {
        return;
    };
    let installed = record.object.fields();
    if draft.fields.get("version") != installed.get("version") {
        return;
    }
    keep_stored(draft.kind, &installed, &mut draft.fields);
    let workflows = draft
        .fields
        .get_mut("workflows")
        .and_then(Value::as_array_mut);
    let stored = installed.get("workflows").and_then(Value::as_array);
    for sent in workflows.into_iter().flatten() {
        if let Some(stored) = stored
            .into_iter()
            .flatten()
            .find(|stored| stored["name"] == sent["name"])
        {
            keep_steps(sent, stored);
        }
    }
}

/// Steps have no names, so only an unchanged list can be completed.
fn keep_steps(sent: &mut Value, stored: &Value) {
    let mut exported = stored.clone();
    for list in STEP_LISTS {
        items_of(&mut exported, list).for_each(adapt_step);
        if sent.get(list) == exported.get(list)
            && let Some((steps, whole)) = sent.get_mut(list).zip(stored.get(list))
        {
            steps.clone_from(whole);
        }
    }
}

/// Removes from a pack what 0.5.0 does not know.
pub fn adapt_content(content: &mut Value) {
    for (list, kind) in OBJECT_LISTS {
        for object in items_of(content, list) {
            remove(object, &newer_fields(kind));
        }
    }
    for workflow in items_of(content, "workflows") {
        for list in STEP_LISTS {
            items_of(workflow, list).for_each(adapt_step);
        }
    }
}

/// A newer step stays as an empty one, so that a copy of its pack is refused and cannot run without it.
fn adapt_step(step: &mut Value) {
    remove(step, &["firmware"]);
    if step["power"] == "shutdown" {
        remove(step, &["power"]);
    }
}

/// The site's own bootenvs stay whole, or an export would silently lose their fields.
pub fn adapt_bootenv(bootenv: &mut Value) {
    if bootenv.get("owned_by").is_some_and(Value::is_string) {
        remove(bootenv, &newer_fields(ObjectKind::Bootenv));
    }
}

/// The items of a list in an object.
pub fn items_of<'a>(object: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> {
    let items = object.get_mut(list).and_then(Value::as_array_mut);
    items.into_iter().flatten()
}

fn remove(object: &mut Value, names: &[&str]) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}
