//! The steps of workflows, as people write them.

use serde_json::json;

use crate::coercion::typed;
use crate::params::{self, Fitted};
use crate::read::{Content, InputNode};

/// What to write in place of a word of Ansible.
pub fn in_place_of(word: &str) -> Option<&'static str> {
    Some(match word {
        "run_once" => "give the step `one: true`",
        "serial" => "give the step `at_once`",
        "vars" => "give the step `params`",
        "rescue" => "put these steps into `always` of the workflow, with `when: job.failed`",
        "block" => "put these steps into a workflow of their own, and name it with `workflow`",
        "register" => "let the script write `outputs/NAME`, and read it as `outputs.NAME`",
        "ignore_errors" => "let the script end with `exit 0`, or start the job with --tolerate",
        _ => return None,
    })
}

/// Makes one text of a condition that is written as in Ansible: `yes`, or a list of which all must hold.
pub fn fit_condition(node: &mut InputNode) {
    let text = match &node.content {
        Content::List(items) if !items.is_empty() => {
            let parts = items.iter().map(|it| Some(format!("({})", condition(it)?)));
            parts.collect::<Option<Vec<_>>>().map(|it| it.join(" and "))
        }
        _ => condition(node),
    };
    if let Some(text) = text {
        node.content = Content::Text(text);
    }
}

fn condition(node: &InputNode) -> Option<String> {
    let text = typed(node)?;
    Some(match text.trim().to_lowercase().as_str() {
        "true" | "yes" => "true".to_owned(),
        "false" | "no" => "false".to_owned(),
        _ => text,
    })
}

/// Takes numbers in the params of steps as texts where they would lose their spelling, as the version `1.30` would.
pub fn keep_spellings(workflow: &mut InputNode) {
    let text = json!({"type": "string"});
    for list in values_of(workflow, &["steps", "always"]) {
        let Content::List(steps) = &mut list.content else {
            continue;
        };
        for own in steps.iter_mut().flat_map(|it| values_of(it, &["params"])) {
            if let Content::Map(fields) = &mut own.content {
                for field in fields {
                    params::fit(&mut field.value, &text, Fitted::Respelled);
                }
            }
        }
    }
}

/// The values of these fields of a map.
fn values_of<'a>(node: &'a mut InputNode, names: &[&str]) -> Vec<&'a mut InputNode> {
    let Content::Map(fields) = &mut node.content else {
        return Vec::new();
    };
    let named = fields
        .iter_mut()
        .filter(|it| names.contains(&it.name.as_str()));
    named.map(|it| &mut it.value).collect()
}

#[cfg(test)]
mod tests {
    use muster_model::ObjectKind;
    use serde_json::json;

    use crate::Draft;

    #[test]
    fn habits_from_ansible_get_advice() {
        for (step, advice) in [
            (
                json!({"run_once": true}),
                "`steps[0].run_once`; give the step `one: true`",
            ),
            (
                json!({"on": {"role": ["web"]}, "serial": 2}),
                "give the step `at_once`",
            ),
            (
                json!({"on": {"role": ["web", "db"]}}),
                "`on: role in (A, B)`",
            ),
        ] {
            let workflow = json!({"name": "w", "steps": [step]});
            let draft = Draft::new(Some(ObjectKind::Workflow), workflow).unwrap();
            let problems = draft.parse_all().unwrap_err();
            assert!(problems[0].detail.contains(advice), "{problems:?}");
        }
    }
}
