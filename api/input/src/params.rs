//! The values of params, as people write them.

pub mod netplan;
pub mod ssh_keys;

use muster_model::netplan::truth;
use serde_json::Value;

use crate::read::{Content, InputNode};

/// How many parts of a schema may apply to one value. References can form a circle.
const PARTS_MAX: usize = 64;

/// Which values without quotes [`fit`] changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fitted {
    /// All whose schema wants another type.
    All,
    /// Only numbers that lose their spelling, such as `1.10` and `0x50`.
    Respelled,
    /// As `All`, for a value that stands alone. A number that would lose its spelling stays a text, unless its schema
    /// wants a number.
    Typed,
}

/// Reads values without quotes as the schema of their param wants them: as the text that was typed, or `yes` as true.
pub fn fit(value: &mut InputNode, schema: &Value, which: Fitted) {
    if netplan::is_wanted_by(schema)
        && let Content::Map(fields) = &mut value.content
        && let Some(top) = fields.iter_mut().find(|it| it.name == netplan::TOP)
    {
        return fit(&mut top.value, schema, which);
    }
    fit_to(value, vec![schema], schema, which);
}

/// Whether [`fit`] could change the value.
pub fn may_change(value: &InputNode, which: Fitted) -> bool {
    match &value.content {
        Content::Text(_) => false,
        Content::List(items) => items.iter().any(|it| may_change(it, which)),
        Content::Map(fields) => fields.iter().any(|it| may_change(&it.value, which)),
        Content::Plain { typed, value } => match (typed, value, which) {
            (None, ..) | (_, Value::Null, _) => false,
            (Some(typed), Value::String(_), Fitted::All | Fitted::Typed) => truth(typed).is_some(),
            (Some(_), _, Fitted::All | Fitted::Typed) => true,
            (Some(typed), value, Fitted::Respelled) => is_respelled(typed, value),
        },
    }
}

/// The values of params in an object that is fitted to its kind, each with the name of its param.
pub fn values_in(object: &mut InputNode) -> Vec<(String, &mut InputNode)> {
    let own = object.text("name").unwrap_or_default().to_owned();
    let Content::Map(fields) = &mut object.content else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for field in fields {
        if field.name == "default" {
            found.push((own.clone(), &mut field.value));
        } else if let ("params", Content::Map(params)) = (&*field.name, &mut field.value.content) {
            found.extend(params.iter_mut().map(|it| (it.name.clone(), &mut it.value)));
        }
    }
    found
}

/// How many characters follow the last `$` of a password hash, if the text begins like one (crypt(5)).
fn digest_length(text: &str) -> Option<usize> {
    match text.strip_prefix('$')?.split_once('$')?.0 {
        "1" => Some(22),
        "5" | "7" | "y" | "gy" => Some(43),
        "2a" | "2b" | "2y" => Some(53),
        "6" => Some(86),
        _ => None,
    }
}

/// Whether a text is a password hash or the start of one, and so not a password.
pub fn is_hash(text: &str) -> bool {
    digest_length(text).is_some() && text.matches('$').count() > 2 && text.len() > 30
}

/// Whether a password hash has not the length of its method.
pub fn is_cut_hash(text: &str) -> bool {
    let digest = text.rsplit('$').next().unwrap_or_default();
    digest_length(text).is_some_and(|length| digest.len() != length)
}

fn is_respelled(typed: &str, value: &Value) -> bool {
    value.as_number().is_some_and(|it| it.to_string() != typed)
}

fn fit_to<'a>(node: &mut InputNode, schemas: Vec<&'a Value>, root: &'a Value, which: Fitted) {
    if schemas.is_empty() && which != Fitted::Typed || !may_change(node, which) {
        return;
    }
    let parts = parts(schemas, root);
    match &mut node.content {
        Content::List(items) => {
            let inner = Vec::from_iter(parts.iter().filter_map(|it| it.get("items")));
            for item in items {
                fit_to(item, inner.clone(), root, which);
            }
        }
        Content::Map(fields) => {
            for field in fields {
                let inner = parts.iter().filter_map(|it| {
                    let named = it["properties"].get(&field.name);
                    named.or_else(|| it.get("additionalProperties"))
                });
                fit_to(&mut field.value, inner.collect(), root, which);
            }
        }
        Content::Plain {
            typed: Some(typed),
            value,
        } => {
            let takes = |name: &str| parts.iter().any(|it| names_type(it, name));
            let fits = match &*value {
                Value::Bool(_) => takes("boolean"),
                Value::Number(number) if number.is_f64() => takes("number"),
                Value::Number(_) => takes("number") || takes("integer"),
                _ => false,
            };
            let is_free = which == Fitted::Typed && !takes("number") && !takes("integer");
            let is_text = match is_respelled(typed, value) {
                true => takes("string") || is_free,
                false => takes("string") && !fits,
            };
            if is_text {
                node.content = Content::Text(std::mem::take(typed));
            } else if let Some(truth) = truth(typed).filter(|_| takes("boolean")) {
                *value = truth.into();
            }
        }
        Content::Plain { .. } | Content::Text(_) => {}
    }
}

/// These schemas, with all that they refer to or offer as a choice.
fn parts<'a>(mut parts: Vec<&'a Value>, root: &'a Value) -> Vec<&'a Value> {
    for at in 0..PARTS_MAX {
        let Some(part) = parts.get(at).copied() else {
            break;
        };
        let referred = part["$ref"].as_str().and_then(|it| it.strip_prefix('#'));
        parts.extend(referred.and_then(|it| root.pointer(it)));
        parts.extend(["then", "else"].iter().filter_map(|it| part.get(it)));
        let lists = ["allOf", "anyOf", "oneOf"].map(|it| part[it].as_array());
        parts.extend(lists.into_iter().flatten().flatten());
    }
    parts
}

/// Whether a schema itself names a type, or lists a value of it.
fn names_type(schema: &Value, name: &str) -> bool {
    let listed = |keyword: &str| schema[keyword].as_array().into_iter().flatten();
    let is_of_it = |value: &Value| match value {
        Value::String(_) => name == "string",
        Value::Number(_) => name == "number",
        Value::Bool(_) => name == "boolean",
        _ => false,
    };
    schema["type"] == name
        || listed("type").any(|it| it == name)
        || listed("enum").chain(schema.get("const")).any(is_of_it)
}

/// Whether a schema names this type for its values.
pub fn takes(schema: &Value, name: &str) -> bool {
    let parts = parts(vec![schema], schema);
    parts.iter().any(|it| names_type(it, name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fitted(text: &str, schema: &Value, which: Fitted) -> Value {
        let mut value = crate::read::all(text.as_bytes()).0.remove(0);
        fit(&mut value, schema, which);
        value.into()
    }

    #[test]
    fn a_value_is_the_typed_text_where_the_schema_wants_a_text() {
        let schema = json!({
            "if": {"type": "array"}, "then": {"items": {"$ref": "#"}},
            "properties": {"n": {"type": "number"}, "on": {"type": "boolean"}, "any": {},
                "id": {"type": ["string", "integer"]}, "v": {"enum": ["1.10", "2"]}},
            "additionalProperties": {"$ref": "#/$defs/text"},
            "$defs": {"text": {"oneOf": [{"type": "string"}, {"$ref": "#/$defs/text"}]}},
        });
        let text = "[{a: 0x5002538e40a1b2c3, b: 210412E00123, c: 7, d: True, e: no, n: 1.10, on: yes, any: 0x10}, \
                    {id: 12, v: 2}, {id: 0x12, v: 1.10}]";
        let expected = json!([
            {"a": "0x5002538e40a1b2c3", "b": "210412E00123", "c": "7", "d": "True", "e": "no", "n": 1.1, "on": true, "any": 16},
            {"id": 12, "v": "2"}, {"id": "0x12", "v": "1.10"},
        ]);
        assert_eq!(fitted(text, &schema, Fitted::All), expected);
        let few = fitted("{a: 1.10, c: 7, on: yes}", &schema, Fitted::Respelled);
        assert_eq!(few, json!({"a": "1.10", "c": 7, "on": "yes"}));
    }
}
