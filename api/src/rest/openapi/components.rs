//! The parts of the document that are written once and referred to from many places.

use serde_json::{Value, json};

use crate::query::types::inner_schemas;
pub use crate::query::types::{named, reference};

pub struct Components(Value);

impl Components {
    pub fn new() -> Self {
        Self(json!({"securitySchemes": {
            "basic": {"type": "http", "scheme": "basic", "description": "The name and the password of a user"},
            "bearer": {"type": "http", "scheme": "bearer", "description": "A token from `create_token`"},
        }}))
    }

    /// Stores a part and returns a reference to it. If a different part has this name, returns the part itself.
    pub fn share(&mut self, section: &str, name: &str, part: Value) -> Value {
        let place = &mut self.0[section][name];
        if !place.is_null() && *place != part {
            return part;
        }
        *place = part;
        reference(section, name)
    }

    /// As [`Components::share`], for a schema.
    pub fn schema(&mut self, name: &str, schema: Value) -> Value {
        self.share("schemas", name, plain(schema))
    }

    pub fn into_value(self) -> Value {
        self.0
    }
}

/// Rewrites a derived schema in the forms that generators of clients know best.
pub fn plain(mut schema: Value) -> Value {
    for inner in inner_schemas(&mut schema) {
        *inner = plain(inner.take());
    }
    let choices = choices(&schema);
    let Value::Object(mut keywords) = schema else {
        // The schema `true`.
        return json!({});
    };
    // The name of a Rust type. Generators would give it to several classes.
    keywords.remove("title");
    if let Some(Value::String(text)) = keywords.get_mut("description") {
        *text = text.replace('\n', " ");
    }
    if let Some((words, meanings)) = choices {
        keywords.remove("oneOf");
        keywords.insert("type".to_owned(), "string".into());
        keywords.insert("enum".to_owned(), words.into());
        keywords.insert("x-enum-descriptions".to_owned(), meanings.into());
    }
    let format = keywords.get("format").and_then(Value::as_str);
    if format.is_some_and(|it| it.starts_with("uint")) {
        if format == Some("uint32") {
            keywords.entry("maximum").or_insert(u32::MAX.into());
        }
        keywords.insert("format".to_owned(), "int64".into());
    }
    keywords.into()
}

/// The words of a choice, and their meanings.
fn choices(schema: &Value) -> Option<(Vec<Value>, Vec<Value>)> {
    let options = schema.get("oneOf")?.as_array()?.iter();
    options
        .map(|it| it.get("const").cloned().zip(it.get("description").cloned()))
        .collect()
}
