//! Says in plain words why a value does not fit its schema. No message has a keyword or a regular expression.

use jsonschema::error::{TypeKind, ValidationErrorKind as Kind};
use jsonschema::{JsonType, ValidationError};
use muster_types::nearest::nearest;
use serde_json::Value;

/// The most characters of a value that a message quotes.
const QUOTED_MAX: usize = 80;

/// The most unknown fields that a message names.
const UNKNOWN_MAX: usize = 20;

/// Why a value does not fit. `shown` is that value without its secrets. `None` if the error only follows from another one.
pub fn why(
    schema: &Value,
    error: &ValidationError<'_>,
    shown: &Value,
    is_alone: bool,
) -> Option<String> {
    let path = error.schema_path().as_str();
    let own = path
        .rsplit_once('/')
        .and_then(|(own, _)| schema.pointer(own));
    let own = own.unwrap_or(&Value::Null);
    let value = quoted(shown);
    let wanted = |otherwise: &str| match own["description"].as_str() {
        Some(wanted) => format!("{value} is not {wanted}"),
        None => format!("{value} {otherwise}"),
    };
    Some(match error.kind() {
        Kind::AdditionalProperties { unexpected } | Kind::UnevaluatedProperties { unexpected } => {
            let mut known = Vec::new();
            match error.kind() {
                Kind::AdditionalProperties { .. } => known.extend(
                    own["properties"]
                        .as_object()
                        .into_iter()
                        .flat_map(|it| it.keys()),
                ),
                _ => field_names(schema, &mut known),
            }
            // One wrong field makes its neighbours count as unknown too.
            let unknown = unexpected
                .iter()
                .filter(|it| is_alone || !known.contains(it))
                .take(UNKNOWN_MAX);
            let told = Vec::from_iter(unknown.map(|name| match nearest(name, &known) {
                Some(meant) if *meant != name => {
                    format!("there is no field `{name}` (did you mean `{meant}`?)")
                }
                _ => format!("there is no field `{name}`"),
            }));
            Some(told.join(", and ")).filter(|it| !it.is_empty())?
        }
        Kind::PropertyNames { error } => why(schema, error, error.instance(), is_alone)?,
        Kind::Required { property } => format!("the field {} is missing", quoted(property)),
        Kind::Type { kind } => {
            let types = match kind {
                TypeKind::Single(one) => vec![*one],
                TypeKind::Multiple(several) => several.iter().collect(),
            };
            let is_unquoted = types.contains(&JsonType::String)
                && matches!(**error.instance(), Value::Number(_) | Value::Bool(_));
            let advice = if is_unquoted {
                "; put it in quotes"
            } else {
                ""
            };
            let types = Vec::from_iter(types.into_iter().map(type_in_words));
            format!("{value} is not {}{advice}", types.join(" or "))
        }
        Kind::Enum { options } => {
            let options = Vec::from_iter(options.as_array().into_iter().flatten().map(quoted));
            format!("{value} is not one of {}", options.join(", "))
        }
        Kind::Constant { expected_value } => wanted(&format!("must be {}", quoted(expected_value))),
        Kind::Minimum { limit } => wanted(&format!("is less than {limit}")),
        Kind::Maximum { limit } => wanted(&format!("is more than {limit}")),
        Kind::ExclusiveMinimum { limit } => wanted(&format!("must be more than {limit}")),
        Kind::ExclusiveMaximum { limit } => wanted(&format!("must be less than {limit}")),
        Kind::MultipleOf { multiple_of } => wanted(&format!("is not a multiple of {multiple_of}")),
        Kind::MinLength { limit } => wanted(&format!("needs at least {limit} characters")),
        Kind::MaxLength { limit } => wanted(&format!("has more than {limit} characters")),
        Kind::MinItems { limit } => wanted(&format!("needs at least {limit} items")),
        Kind::MaxItems { limit } => wanted(&format!("has more than {limit} items")),
        Kind::MinProperties { limit } => wanted(&format!("has too few fields: it needs {limit}")),
        Kind::MaxProperties { limit } => {
            wanted(&format!("has too many fields: it may have {limit}"))
        }
        Kind::AdditionalItems { .. } | Kind::UnevaluatedItems { .. } => {
            wanted("has too many items")
        }
        Kind::UniqueItems => format!("{value} has an item twice"),
        Kind::Contains | Kind::MinContains { .. } => wanted("lacks an item that it needs"),
        Kind::MaxContains { .. } => wanted("has too many items of one kind"),
        Kind::Not { .. } | Kind::FalseSchema => wanted("is not allowed here"),
        Kind::Format { format } => wanted(&format!("is not a valid {format}")),
        _ => wanted("does not have the right form"),
    })
}

/// What users call a type.
pub fn type_in_words(kind: JsonType) -> &'static str {
    match kind {
        JsonType::Array => "a list",
        JsonType::Boolean => "true or false",
        JsonType::Integer => "a whole number",
        JsonType::Null => "empty",
        JsonType::Number => "a number",
        JsonType::Object => "a map",
        JsonType::String => "a text",
    }
}

fn quoted(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(QUOTED_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}

/// The names of fields anywhere in a schema.
fn field_names<'a>(schema: &'a Value, names: &mut Vec<&'a String>) {
    names.extend(
        schema["properties"]
            .as_object()
            .into_iter()
            .flat_map(|it| it.keys()),
    );
    let fields = schema.as_object().into_iter().flat_map(|it| it.values());
    for inner in fields.chain(schema.as_array().into_iter().flatten()) {
        field_names(inner, names);
    }
}
