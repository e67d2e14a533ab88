//! Puts OpenAPI documents into forms that can be compared, however they are spelled.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

/// How many objects deep the fields of a schema are followed.
const DEPTH: usize = 2;

/// What a generated client is made of: the operations, and the fields of each named schema.
pub fn outline(document: &Value) -> Value {
    let mut outline = Map::new();
    for (path, operations) in members(&document["paths"]) {
        for (method, operation) in members(operations) {
            let mut facts = BTreeSet::from([format!("id={}", text(&operation["operationId"]))]);
            for parameter in items(&operation["parameters"]) {
                let parameter = resolved(document, parameter);
                facts.insert(format!(
                    "{}:{}",
                    text(&parameter["in"]),
                    text(&parameter["name"])
                ));
            }
            let answers = members(&operation["responses"]).map(|(status, it)| (&**status, it));
            for (place, part) in answers.chain([("body", &operation["requestBody"])]) {
                facts.extend((!part.is_null()).then(|| place.to_owned()));
                let content = members(&resolved(document, part)["content"]);
                for (media, content) in content.filter(|_| place.starts_with(['2', 'b'])) {
                    let name = text(&content["schema"]["$ref"]).rsplit('/').next();
                    let media = media.trim_start_matches("application/");
                    let name = name.filter(|name| !name.is_empty() && media != "yaml");
                    facts.insert(format!("{place}:{media}"));
                    facts.extend(name.map(|name| format!("{place}={name}")));
                }
            }
            outline.insert(format!("{method} {path}"), json!(facts));
        }
    }
    for (name, schema) in members(&document["components"]["schemas"]) {
        let mut fields = BTreeMap::new();
        describe(document, schema, "", &mut fields);
        outline.insert(name.clone(), json!(fields));
    }
    json!({"body": outline})
}

/// Notes the types and choices of the value at a place, and of the values in it.
fn describe(
    document: &Value,
    schema: &Value,
    place: &str,
    fields: &mut BTreeMap<String, BTreeSet<String>>,
) {
    if schema.is_null() || place.matches(['.', '[']).count() > 2 * DEPTH {
        return;
    }
    let schema = resolved(document, schema);
    let facts = fields.entry(place.to_owned()).or_default();
    for key in ["type", "enum", "const"] {
        let words = items(&schema[key]).chain([&schema[key]]);
        facts.extend(words.filter_map(Value::as_str).map(str::to_owned));
    }
    for inner in ["anyOf", "oneOf", "allOf"]
        .iter()
        .flat_map(|key| items(&schema[key]))
    {
        describe(document, inner, place, fields);
    }
    describe(document, &schema["items"], &format!("{place}[]"), fields);
    let is_deep = place.matches('.').count() >= DEPTH;
    for (name, field) in members(&schema["properties"]).filter(|_| !is_deep) {
        let place = format!("{place}.{name}");
        describe(document, field, &place, fields);
        if items(&schema["required"]).any(|required| required == name) {
            fields.entry(place).or_default().insert("required".into());
        }
    }
}

fn resolved<'a>(document: &'a Value, part: &'a Value) -> &'a Value {
    match part["$ref"].as_str() {
        Some(target) => resolved(document, document.pointer(&target[1..]).unwrap()),
        None => part,
    }
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
