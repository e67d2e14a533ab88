//! Makes of what people wrote what the fields of an object hold, wherever that is clear. The rest is
//! left as it is, and refused where it is read.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_model::{ObjectKind, Settings, schema_of};
use schemars::JsonSchema;
use serde_json::Value;

use super::shape::{Shape, words};
use crate::Form;
use crate::params::{self, ssh_keys};
use crate::read::{Content, Field, InputNode};
use crate::steps;

/// Fields of names and addresses. None has a space at its ends or a comma in it, and people and
/// spreadsheets write some: `macs: A, B`.
const OF_NAMES: &[&str] = &[
    "always_send",
    "balancers",
    "bootenv",
    "bootenvs",
    "client_id",
    "default_roles",
    "dns_forwarders",
    "dns_servers",
    "domain_name",
    "events",
    "fields",
    "foreign_servers",
    "forwarders",
    "initrds",
    "kernel",
    "kinds",
    "loaders",
    "machine",
    "macs",
    "name",
    "names",
    "not_classes",
    "other_macs",
    "owner",
    "path",
    "pools",
    "profiles",
    "relays",
    "roles",
    "routers",
    "service_addresses",
    "shared_network",
    "site_names",
    "subnets",
    "template",
    "unknown_bootenv",
    "url",
    "uuid",
    "verbs",
];

/// What stands where there is no value.
const NOTHING: Content = Content::Plain {
    typed: None,
    value: Value::Null,
};

/// What becomes of a field that has nothing in it, where that is no value of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Empty {
    /// It stays as it is: others decide.
    Kept,
    /// It is as if it was not there.
    Absent,
    /// It takes away what there is, as `null` does in a patch. Of a list, which is one value, that is
    /// said of the whole: in its items it is as if it was not there.
    Removes,
}

/// What an object of a kind is made of.
struct KnownShape {
    fields: Vec<(String, Shape)>,
    /// Fields without a default.
    required: Vec<String>,
}

static KINDS: LazyLock<BTreeMap<ObjectKind, KnownShape>> = LazyLock::new(|| {
    let known = ObjectKind::ALL.into_iter().map(|kind| {
        let schema = kind.schema();
        let fields = match Shape::of(schema.as_value()).form {
            Form::Fields(fields) => fields,
            _ => Vec::new(),
        };
        let required = words(schema.get("required"));
        (kind, KnownShape { fields, required })
    });
    known.collect()
});

/// The fields that an object of a kind cannot do without.
pub fn required(kind: ObjectKind) -> &'static [String] {
    KINDS.get(&kind).map_or(&[], |known| &known.required)
}

/// The fields that people write in an object of a kind.
pub fn shapes(kind: ObjectKind) -> &'static [(String, Shape)] {
    KINDS.get(&kind).map_or(&[], |known| &known.fields)
}

/// Fits an object to its kind, which is `kind` unless it says another one; the kind that it has then.
pub fn fit_object(
    kind: Option<ObjectKind>,
    node: &mut InputNode,
    empty: Empty,
) -> Option<ObjectKind> {
    let Content::Map(fields) = &mut node.content else {
        return kind;
    };
    rename(fields, ["kind"]);
    let said = fields.iter_mut().find(|field| field.name == "kind");
    let said = said.and_then(|field| {
        let kind: ObjectKind = typed(&field.value)?.trim().to_lowercase().parse().ok()?;
        field.value.content = Content::Text(kind.singular().to_owned());
        Some(kind)
    });
    let kind = said.or(kind)?;
    let key = kind.key_field();
    rename(fields, [key]);
    if kind == ObjectKind::Settings && fields.iter().all(|field| field.name != key) {
        // There is one, which need not say its name.
        fields.push(Field {
            name: key.to_owned(),
            line: node.line,
            value: Value::from(Settings::name()).into(),
        });
    }
    let key = fields.iter_mut().find(|field| field.name == key);
    if let Some(Content::Text(key)) = key.map(|field| &mut field.value.content) {
        // No key has spaces around it, and spreadsheets add them.
        *key = key.trim().to_owned();
    }
    if let Some(KnownShape {
        fields: known,
        required,
    }) = KINDS.get(&kind)
    {
        fit_fields(fields, known, empty, |name| {
            required.iter().any(|own| own == name)
        });
    }
    if kind == ObjectKind::Workflow {
        steps::keep_spellings(node);
    }
    for (name, value) in params::values_in(node) {
        if name == ssh_keys::PARAM {
            ssh_keys::mend(value);
        }
    }
    Some(kind)
}

/// Fits what is no object to the type that reads it.
pub fn fit_to<T: JsonSchema>(mut node: InputNode) -> Value {
    let shape = Shape::of(schema_of::<T>().as_value());
    fit(&mut node, &shape.form, Empty::Kept);
    node.into()
}

fn fit(node: &mut InputNode, form: &Form, empty: Empty) {
    match form {
        Form::Any => {}
        Form::TextOr(other) => {
            fit(node, other, empty);
            let is_number = **other == Form::Number && is_whole(node);
            if !is_number {
                fit(node, &Form::Text, empty);
            }
        }
        Form::Text => {
            if let Content::Plain {
                typed: Some(typed),
                value,
            } = &node.content
                && !value.is_null()
            {
                node.content = Content::Text(typed.clone());
            }
        }
        Form::Number => {
            let number = typed(node)
                .filter(|_| !is_whole(node))
                .and_then(|text| whole(&text));
            if let Some(number) = number {
                node.content = number;
            }
        }
        Form::Bool => {
            let said = typed(node).map(|text| text.trim().to_lowercase());
            let value = match said.as_deref() {
                Some("true" | "yes" | "on") => true,
                Some("false" | "no" | "off") => false,
                _ => return,
            };
            let typed = None;
            let value = value.into();
            node.content = Content::Plain { typed, value };
        }
        Form::Word(words) => {
            if let Some(text) = typed(node) {
                let words = words.iter().map(String::as_str);
                let word = nearest(&text, words).map(str::to_owned);
                node.content = Content::Text(word.unwrap_or(text));
            }
        }
        Form::List(item) => {
            if !matches!(node.content, Content::List(_)) && !is_empty(node) {
                // One without the list around it.
                let line = node.line;
                let content = std::mem::replace(&mut node.content, Content::List(Vec::new()));
                node.content = Content::List(vec![InputNode { line, content }]);
            }
            let empty = match empty {
                Empty::Removes => Empty::Absent,
                kept => kept,
            };
            if let Content::List(items) = &mut node.content {
                items.retain(|item| empty == Empty::Kept || !is_empty(item));
                items
                    .iter_mut()
                    .for_each(|node| fit(node, &item.form, empty));
            }
        }
        Form::Map(name, value) => {
            let Content::Map(fields) = &mut node.content else {
                return;
            };
            if let Form::Word(words) = &name.form {
                rename(fields, words.iter().map(String::as_str));
            }
            let is_free = !matches!(name.form, Form::Word(_));
            for field in fields.iter_mut() {
                fit(&mut field.value, &value.form, empty);
                // What people name themselves may have an empty text.
                if !is_free && empty != Empty::Kept && is_empty(&field.value) {
                    field.value.content = NOTHING;
                }
            }
            if empty == Empty::Absent && value.form != Form::Any {
                fields.retain(|field| !field.value.is_nothing());
            }
        }
        Form::Fields(known) => {
            if let Content::Map(fields) = &mut node.content {
                fit_fields(fields, known, empty, |_| true);
            }
        }
    }
}

/// `needed` says which fields have no default, so that an empty text in them is what is meant.
fn fit_fields(
    fields: &mut Vec<Field>,
    known: &[(String, Shape)],
    empty: Empty,
    needed: impl Fn(&str) -> bool,
) {
    rename(fields, known.iter().map(|(name, _)| name.as_str()));
    fields.retain_mut(|field| {
        let Some((name, shape)) = known.iter().find(|(name, _)| *name == field.name) else {
            return true;
        };
        if name == "options" {
            join_lists(&mut field.value);
        }
        if name == "when" {
            steps::fit_condition(&mut field.value);
        }
        if OF_NAMES.contains(&name.as_str()) {
            tidy(&mut field.value, matches!(shape.form, Form::List(_)));
        }
        // A selector that lost an empty label would select more.
        let empty = if name == "selector" {
            Empty::Kept
        } else {
            empty
        };
        fit(&mut field.value, &shape.form, empty);
        if empty == Empty::Kept || !is_empty(&field.value) {
            return true;
        }
        let null = matches!(field.value.content, Content::Plain { .. });
        let is_value = match shape.form {
            Form::Any => true,
            Form::Text => !null && !shape.optional && needed(name),
            _ => false,
        };
        if is_value {
            return true;
        }
        field.value.content = NOTHING;
        shape.optional || empty == Empty::Removes
    });
}

/// Makes one text of each list in a map, as options of DHCP have them: with commas.
fn join_lists(node: &mut InputNode) {
    let Content::Map(fields) = &mut node.content else {
        return;
    };
    for field in fields {
        if let Content::List(items) = &field.value.content
            && let Some(items) = items.iter().map(typed).collect::<Option<Vec<_>>>()
        {
            field.value.content = Content::Text(items.join(", "));
        }
    }
}

/// Takes names as they are meant: without spaces around them, and one by one.
fn tidy(node: &mut InputNode, is_list: bool) {
    let line = node.line;
    match &mut node.content {
        Content::List(items) => items.iter_mut().for_each(|item| tidy(item, false)),
        Content::Map(fields) => {
            let values = fields.iter_mut().map(|field| &mut field.value);
            values.for_each(|value| tidy(value, false));
        }
        Content::Text(_) | Content::Plain { .. } => {
            let Some(text) = typed(node) else { return };
            if is_list && text.contains(',') {
                let item = |name: &str| InputNode {
                    line,
                    content: Content::Text(name.trim().to_owned()),
                };
                node.content = Content::List(text.split(',').map(item).collect());
            } else if text.trim() != text {
                node.content = Content::Text(text.trim().to_owned());
            }
        }
    }
}

/// Gives fields the names that they have, where only letter case or what joins words differs.
fn rename<'a>(fields: &mut [Field], names: impl IntoIterator<Item = &'a str, IntoIter: Clone>) {
    let names = names.into_iter();
    for at in 0..fields.len() {
        let Some(name) = fields
            .get(at)
            .and_then(|field| nearest(&field.name, names.clone()))
        else {
            continue;
        };
        // Of two, the one with another spelling stays, and is refused by its name.
        if fields.iter().all(|field| field.name != name)
            && let Some(field) = fields.get_mut(at)
        {
            name.clone_into(&mut field.name);
        }
    }
}

/// The one of `words` that is meant, if it is only spelled in another way.
fn nearest<'a>(text: &str, mut words: impl Iterator<Item = &'a str> + Clone) -> Option<&'a str> {
    let plain = |text: &str| -> String {
        let letters = text.chars().filter(|c| !"_- \u{a0}".contains(*c));
        letters.flat_map(char::to_lowercase).collect()
    };
    let exact = words.clone().find(|word| *word == text);
    exact.or_else(|| {
        let meant = plain(text);
        words.find(|word| plain(word) == meant)
    })
}

/// What stands there, if it is one value.
pub fn typed(node: &InputNode) -> Option<String> {
    match &node.content {
        Content::Text(text) => Some(text.clone()),
        Content::Plain { value, .. } if value.is_null() => None,
        Content::Plain {
            typed: Some(typed), ..
        } => Some(typed.clone()),
        Content::Plain { value, .. } => Some(value.to_string()),
        Content::List(_) | Content::Map(_) => None,
    }
}

fn is_whole(node: &InputNode) -> bool {
    matches!(&node.content, Content::Plain { value, .. } if value.is_u64() || value.is_i64())
}

/// Nothing, or a text with nothing in it.
fn is_empty(node: &InputNode) -> bool {
    match &node.content {
        Content::Text(text) => text.trim().is_empty(),
        Content::Plain { value, .. } => value.is_null(),
        Content::List(_) | Content::Map(_) => false,
    }
}

/// A whole number that was written as a text, or as spreadsheets write it. What may have a point or a
/// comma between thousands is left alone.
fn whole(text: &str) -> Option<Content> {
    let text = text.trim();
    let digits = text
        .strip_suffix(".0")
        .or_else(|| text.strip_suffix(".00"))
        .unwrap_or(text);
    let plain = digits == "0" || digits.starts_with(|c: char| ('1'..='9').contains(&c));
    let value = digits.parse::<u64>().ok().filter(|_| plain).or_else(|| {
        // `1e3`
        let (digits, exponent) = digits.split_once(['e', 'E'])?;
        let exponent = exponent.strip_prefix('+').unwrap_or(exponent);
        let power = 10_u64.checked_pow(exponent.parse().ok()?)?;
        digits.parse::<u64>().ok()?.checked_mul(power)
    });
    let (typed, value) = (None, value?.into());
    Some(Content::Plain { typed, value })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fitted(kind: ObjectKind, value: Value, empty: Empty) -> Value {
        let mut node = InputNode::from(value);
        fit_object(Some(kind), &mut node, empty);
        node.into()
    }

    #[test]
    fn what_is_clear_is_read() {
        let subnet = json!({"Name": 7, "CIDR": "10.0.0.0/24", "routers": "10.0.0.1",
            "lease secs": "3600", "mode": "Reserved_Only", "rapid-commit": "Yes",
            "options": {"43": true, "6": null, "42": ["10.0.0.1", "10.0.0.2"]},
            "pools": ["10.0.0.5", "", null],
            "classes": [{"name": "a", "lease_secs": 60.0, "pools": null, "next_server": ""}]});
        let expected = json!({"name": "7", "cidr": "10.0.0.0/24", "routers": ["10.0.0.1"],
            "lease_secs": 3600, "mode": "reserved-only", "rapid_commit": true,
            "options": {"43": "true", "42": "10.0.0.1, 10.0.0.2"}, "pools": ["10.0.0.5"],
            "classes": [{"name": "a", "lease_secs": 60, "next_server": null}]});
        assert_eq!(fitted(ObjectKind::Subnet, subnet, Empty::Absent), expected);
    }

    #[test]
    fn names_have_no_spaces_around_them_and_no_commas() {
        let machine = json!({"name": " m1 ", "macs": "52:54:00:00:00:01, 52:54:00:00:00:02",
            "bootenv": " rescue\u{a0}", "profiles": ["a ", "b"], "labels": {"a": " x, y "},
            "loaders": {"bios": "pxelinux.0 "}});
        let expected = json!({"name": "m1", "macs": ["52:54:00:00:00:01", "52:54:00:00:00:02"],
            "bootenv": "rescue", "profiles": ["a", "b"], "labels": {"a": " x, y "},
            "loaders": {"bios": "pxelinux.0"}});
        assert_eq!(
            fitted(ObjectKind::Machine, machine, Empty::Absent),
            expected
        );
        let reservation = json!({"address": "10.0.0.5", "machine": "m1 "});
        let expected = json!({"address": "10.0.0.5", "machine": "m1"});
        assert_eq!(
            fitted(ObjectKind::Reservation, reservation, Empty::Removes),
            expected
        );
    }

    #[test]
    fn the_fields_of_a_step_are_read_in_all_their_forms() {
        for (written, meant) in [
            ("on: {rack: 12}", json!({"on": {"rack": "12"}})),
            ("on: rack!=12", json!({"on": "rack!=12"})),
            ("at_once: '3'", json!({"at_once": 3})),
            ("at_once: 3", json!({"at_once": 3})),
            ("at_once: all", json!({"at_once": "all"})),
            ("delegate_to: 17", json!({"delegate_to": "17"})),
            (
                "delegate-to: {On: m1, when: yes}",
                json!({"delegate_to": {"on": "m1", "when": "true"}}),
            ),
            ("when: False", json!({"when": "false"})),
            (
                "when: [params.a or params.b, true]",
                json!({"when": "(params.a or params.b) and (true)"}),
            ),
            (
                "params: {version: 1.30, count: 2}",
                json!({"params": {"version": "1.30", "count": 2}}),
            ),
        ] {
            let text = format!("always:\n  - {written}\n");
            let mut node = crate::read::documents(text.as_bytes()).unwrap().remove(0);
            fit_object(Some(ObjectKind::Workflow), &mut node, Empty::Absent);
            assert_eq!(Value::from(node)["always"][0], meant, "{written}");
        }
    }

    #[test]
    fn what_is_not_clear_stays_and_is_refused_later() {
        for value in [
            json!("3.600"),
            json!("3,600"),
            json!("0100"),
            json!("1h"),
            json!(1.5),
        ] {
            let subnet = json!({"lease_secs": value});
            assert_eq!(
                fitted(ObjectKind::Subnet, subnet.clone(), Empty::Absent),
                subnet
            );
        }
        let twice = json!({"name": "a", "Name": "b"});
        assert_eq!(
            fitted(ObjectKind::Machine, twice.clone(), Empty::Absent),
            twice
        );
    }

    #[test]
    fn nothing_is_the_default_and_takes_away_in_a_patch() {
        let machine = json!({"name": "", "bootenv": "", "labels": null, "local_boot": "",
            "params": {"a": "", "b": null}, "options": {}});
        let absent = json!({"name": "", "local_boot": null, "params": {"a": "", "b": null},
            "options": {}});
        assert_eq!(
            fitted(ObjectKind::Machine, machine.clone(), Empty::Absent),
            absent
        );
        let removes = json!({"name": "", "bootenv": null, "labels": null, "local_boot": null,
            "params": {"a": "", "b": null}, "options": {}});
        assert_eq!(
            fitted(ObjectKind::Machine, machine, Empty::Removes),
            removes
        );
        // A list is one value: nothing can be taken out of its items.
        let classes = json!({"name": "a", "classes": [{"name": "b", "pools": null, "match": ""}]});
        let whole = json!({"name": "a", "classes": [{"name": "b"}]});
        assert_eq!(fitted(ObjectKind::Subnet, classes, Empty::Removes), whole);
        let template = json!({"name": "a", "contents": ""});
        assert_eq!(
            fitted(ObjectKind::Template, template.clone(), Empty::Absent),
            template
        );
        let param = json!({"name": "a", "default": ""});
        assert_eq!(
            fitted(ObjectKind::Param, param.clone(), Empty::Absent),
            param
        );
    }

    #[test]
    fn a_kind_is_known_in_any_case_and_number() {
        for said in ["machine", "Machine", "MACHINES"] {
            let mut node = InputNode::from(json!({"Kind": said, "name": 1}));
            let kind = fit_object(None, &mut node, Empty::Kept);
            assert_eq!(kind, Some(ObjectKind::Machine));
            assert_eq!(Value::from(node), json!({"kind": "machine", "name": "1"}));
        }
    }
}
