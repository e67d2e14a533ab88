//! Finds what cloud-init would ignore or fail on in user data. On the machine, nobody would be told.
//!
//! User data is a secret, so a message names keys and lines, and never a value.

mod schema;
#[cfg(test)]
mod tests;
mod typing;
mod words;

use muster_input::read::{CloudConfig, Content, Field, InputFault, InputNode};
use muster_input::user_data::UserData;
use muster_render::unreadable_cloud_config;
use muster_types::nearest::is_misspelling;

use schema::Schema;

/// The most faults that a refusal lists.
const FAULTS_MAX: usize = 20;

/// The most values in all parts together. The validator keeps several errors for each wrong one.
const VALUES_MAX: usize = 20_000;

/// Checks user data that is new.
///
/// # Errors
/// Lists its faults, each with its line.
pub fn check(data: &UserData) -> Result<(), String> {
    let configs = data.parts.iter().filter_map(|part| part.config.as_ref());
    let fields = configs.flat_map(|config| &config.fields);
    let values = fields.filter(|field| is_known(field));
    if values.map(|field| count(&field.value)).sum::<usize>() > VALUES_MAX {
        return Err(format!(
            "has more than {VALUES_MAX} values; move long lists into a script"
        ));
    }
    let faults = data.parts.iter().flat_map(|part| {
        let mut faults = part.faults.clone();
        faults.extend(part.config.iter().flat_map(faults_of));
        faults.sort_by_key(|fault| fault.line);
        // Several modules describe some keys.
        faults.dedup();
        let number = part.number.map(|it| format!("part {it}, "));
        let entry = part.entry.map(|it| format!("entry {it}, "));
        let place = String::from_iter(number.into_iter().chain(entry));
        let placed = move |fault: InputFault| format!("{place}{fault}");
        faults.into_iter().map(placed)
    });
    let mut told = Vec::from_iter(faults.take(FAULTS_MAX + 1));
    if let Some(last) = told.get_mut(FAULTS_MAX) {
        *last = "There are more".to_owned();
    }
    match told.is_empty() {
        true => Ok(()),
        false => Err(told.join(". ")),
    }
}

fn faults_of(config: &CloudConfig) -> Vec<InputFault> {
    let schema = match Schema::get() {
        Ok(schema) => schema,
        Err(why) => {
            let problem = format!("this build of Muster cannot check it ({why}); report that");
            return vec![InputFault { line: 1, problem }];
        }
    };
    let (known, unknown): (Vec<&Field>, Vec<&Field>) =
        config.fields.iter().partition(|field| is_known(field));
    let holds_anchors = |field: &Field| {
        config.anchor_holders.contains(&field.name)
            && field.name != words::NETWORK
            && !schema.keys().any(|key| is_misspelling(&field.name, key))
    };
    let ignored = unknown.into_iter().filter(|field| !holds_anchors(field));
    let ignored = ignored.take(FAULTS_MAX + 1);
    let mut faults = Vec::from_iter(ignored.map(|field| words::ignored(field, schema.keys())));
    let root = InputNode {
        line: 1,
        content: Content::Map(known.into_iter().cloned().collect()),
    };
    let misfits = schema.misfits(&root);
    faults.extend(misfits.iter().map(|misfit| words::fault(misfit, &root)));
    faults.extend(unreadable_cloud_config(&config.text));
    faults
}

fn is_known(field: &Field) -> bool {
    Schema::get().is_ok_and(|schema| schema.has_key(&field.name))
}

fn count(node: &InputNode) -> usize {
    1 + match &node.content {
        Content::List(items) => items.iter().map(count).sum::<usize>(),
        Content::Map(fields) => fields.iter().map(|field| count(&field.value)).sum(),
        Content::Text(_) | Content::Plain { .. } => 0,
    }
}
