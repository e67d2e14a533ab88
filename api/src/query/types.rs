//! A short notation for the fields of answers, and the JSON Schemas that follow from it.

use serde_json::{Map, Value, json};

pub fn reference(section: &str, name: &str) -> Value {
    json!({"$ref": format!("#/components/{section}/{name}")})
}

/// A reference to a schema.
pub fn named(name: &str) -> Value {
    reference("schemas", name)
}

/// Name, type and meaning of a field.
pub type Member = (&'static str, Type, &'static str);

/// A JSON object with known fields.
pub struct Record {
    pub name: &'static str,
    pub about: &'static str,
    /// Its fields, in groups that records can share.
    pub groups: &'static [&'static [Member]],
}

/// What a field holds.
#[derive(Clone, Copy)]
pub enum Type {
    /// A text, with an example.
    Text(&'static str),
    /// A whole number, with an example.
    Number(u64),
    Flag,
    Time,
    /// One of these.
    Word(&'static [&'static str]),
    Any,
    List(&'static Type),
    Map(&'static Type),
    Of(&'static Record),
    /// A schema that is generated from something else.
    Named(&'static str),
    Either(&'static Type, &'static Type),
    OrNull(&'static Type),
    /// The field may be absent.
    Optional(&'static Type),
}

/// How a schema has the records in it.
#[derive(Clone, Copy)]
pub enum Nesting {
    Inline,
    ByReference,
}

impl Type {
    /// The type of the value, if there is a value.
    pub fn present(self) -> Self {
        match self {
            Self::OrNull(inner) | Self::Optional(inner) => inner.present(),
            other => other,
        }
    }

    fn schema(self, nesting: Nesting) -> Value {
        match self {
            Self::Text(_) => json!({"type": "string"}),
            Self::Number(_) => json!({"type": "integer", "format": "int64"}),
            Self::Flag => json!({"type": "boolean"}),
            Self::Time => json!({"type": "string", "format": "date-time"}),
            Self::Word(words) => json!({"type": "string", "enum": words}),
            Self::Any => json!({}),
            Self::List(item) => list(item.schema(nesting)),
            Self::Map(value) => {
                json!({"type": "object", "additionalProperties": value.schema(nesting)})
            }
            Self::Of(record) => match nesting {
                Nesting::Inline => record.schema(nesting),
                Nesting::ByReference => named(record.name),
            },
            Self::Named(name) => named(name),
            Self::Either(one, other) => {
                json!({"anyOf": [one.schema(nesting), other.schema(nesting)]})
            }
            Self::OrNull(inner) => or_null(inner.schema(nesting)),
            Self::Optional(inner) => inner.schema(nesting),
        }
    }

    /// A record that is only referred to has its examples in its own schema.
    fn example(self, nesting: Nesting) -> Option<Value> {
        match (self.present(), nesting) {
            (Self::Text(text), _) => Some(text.into()),
            (Self::Number(number), _) => Some(number.into()),
            (Self::Flag, _) => Some(true.into()),
            (Self::Time, _) => Some("2026-03-14T09:26:53.589Z".into()),
            (Self::Word(words), _) => words.first().copied().map(Value::from),
            (Self::List(item), _) => Some(json!([item.example(nesting)?])),
            (Self::Of(record), Nesting::Inline) => record
                .members()
                .map(|(name, it, _)| Some((*name, it.example(nesting)?)))
                .collect(),
            _ => None,
        }
    }
}

impl Record {
    pub fn members(&self) -> impl Iterator<Item = &'static Member> + use<> {
        self.groups.iter().copied().flatten()
    }

    pub fn schema(&self, nesting: Nesting) -> Value {
        let mut schema = object(self.about);
        add_members(&mut schema, self.members(), nesting);
        schema
    }
}

/// The schema of one field.
pub fn property((_, holds, about): &Member, nesting: Nesting) -> Value {
    let mut schema = holds.schema(nesting);
    schema["description"] = format!("{about}.").into();
    if let Some(example) = holds.example(nesting) {
        schema["examples"] = json!([example]);
    }
    schema
}

pub fn add_members<'a>(
    schema: &mut Value,
    members: impl IntoIterator<Item = &'a Member>,
    nesting: Nesting,
) {
    for member @ (name, holds, _) in members {
        schema["properties"][name] = property(member, nesting);
        if !matches!(holds, Type::Optional(_)) {
            require(schema, name);
        }
    }
}

pub fn add_required(schema: &mut Value, name: &str, property: Value) {
    schema["properties"][name] = property;
    require(schema, name);
}

pub fn require(schema: &mut Value, name: &str) {
    match &mut schema["required"] {
        Value::Array(names) if names.contains(&name.into()) => {}
        Value::Array(names) => names.push(name.into()),
        none => *none = json!([name]),
    }
}

pub fn object(about: &str) -> Value {
    json!({"type": "object", "description": about})
}

pub fn list(item: Value) -> Value {
    json!({"type": "array", "items": item})
}

/// Allows null too.
pub fn or_null(mut schema: Value) -> Value {
    if schema.get("$ref").is_some() {
        return json!({"anyOf": [schema, {"type": "null"}]});
    }
    if let Some(one @ Value::String(_)) = schema.get_mut("type") {
        *one = json!([one, "null"]);
        for (keyword, added) in [
            ("enum", Value::Null),
            ("x-enum-descriptions", "The default.".into()),
        ] {
            if let Some(Value::Array(known)) = schema.get_mut(keyword) {
                known.push(added);
            }
        }
    }
    schema
}

/// The schemas directly inside a schema.
pub fn inner_schemas(schema: &mut Value) -> Vec<&mut Value> {
    let keywords = schema.as_object_mut().into_iter().flat_map(Map::iter_mut);
    let inner = keywords.flat_map(|(keyword, value)| match (keyword.as_str(), value) {
        ("properties", Value::Object(fields)) => fields.values_mut().collect(),
        ("anyOf" | "oneOf", Value::Array(options)) => options.iter_mut().collect(),
        ("items" | "additionalProperties" | "propertyNames", one @ Value::Object(_)) => vec![one],
        _ => Vec::new(),
    });
    inner.collect()
}

pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|it| it.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
}
