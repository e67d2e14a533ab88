//! The parts of the document that are written once and referred to from many places.

use muster_types::resource::Resource;
use muster_types::schema::{self, inner_schemas};
use schemars::{Schema, SchemaGenerator};
use serde_json::{Value, json};

/// In the name of a schema, this stands for each resource.
const KIND: &str = "KIND";

pub struct Components {
    parts: Value,
    /// It collects the schemas of answers.
    pub generator: SchemaGenerator,
}

impl Components {
    pub fn new() -> Self {
        let parts = json!({"securitySchemes": {
            "basic": {"type": "http", "scheme": "basic", "description": "The name and the password of a user"},
            "bearer": {"type": "http", "scheme": "bearer", "description": "A token from `create_token`"},
        }});
        let generator = schema::settings().into_generator();
        Self { parts, generator }
    }

    /// Stores a part and returns a reference to it. If a different part has this name, returns the part itself.
    pub fn share(&mut self, section: &str, name: &str, part: Value) -> Value {
        let place = &mut self.parts[section][name];
        if !place.is_null() && *place != part {
            return part;
        }
        *place = part;
        json!({"$ref": format!("#/components/{section}/{name}")})
    }

    /// As [`Components::share`], for a schema.
    pub fn schema(&mut self, name: &str, schema: Value) -> Value {
        self.share("schemas", name, plain(schema))
    }

    /// A reference to the schema of an answer. None if the answer has no schema.
    pub fn answer(
        &mut self,
        of: fn(&mut SchemaGenerator) -> Schema,
        resource: Option<Resource>,
    ) -> Option<Value> {
        let reference = of(&mut self.generator).to_value();
        reference
            .get("$ref")
            .is_some()
            .then(|| filled(&reference, resource))
    }

    pub fn into_value(mut self) -> Value {
        for (name, schema) in self.generator.take_definitions(true) {
            let resources = Resource::all().take(if name.starts_with(KIND) {
                usize::MAX
            } else {
                1
            });
            // `kinds` has defined each resource itself.
            for resource in resources.filter(|_| name != KIND).map(Some) {
                self.schema(&filled_name(&name, resource), filled(&schema, resource));
            }
        }
        self.parts
    }
}

/// The name of a schema for one resource, as in `MachinePatch`.
pub fn filled_name(name: &str, resource: Option<Resource>) -> String {
    name.replace(KIND, &capitalized(resource.map_or("", Resource::singular)))
}

/// A schema whose references are those for one resource.
pub fn filled(schema: &Value, resource: Option<Resource>) -> Value {
    let mut schema = schema.clone();
    schema::everywhere(&mut schema, &|keywords| {
        if let Some(Value::String(target)) = keywords.get_mut("$ref") {
            *target = filled_name(target, resource);
        }
    });
    schema
}

pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|it| it.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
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
