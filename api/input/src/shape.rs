//! What the fields of an object hold, as far as it matters for reading them: taken from the JSON Schema of the object.

use muster_types::schema::has_type;
use serde_json::Value;

/// What a value has to be.
#[derive(Clone, Debug, PartialEq)]
pub struct Shape {
    /// Whether `null` is a value of its own.
    pub optional: bool,
    /// Whether a PUT that leaves it out keeps it.
    pub is_kept: bool,
    /// What it is otherwise.
    pub form: Form,
}

/// Sorts of values.
#[derive(Clone, Debug, PartialEq)]
pub enum Form {
    /// Any JSON.
    Any,
    /// A text, also one with rules of its own, such as an address.
    Text,
    /// A whole number.
    Number,
    /// `true` or `false`.
    Bool,
    /// One of these words.
    Word(Vec<String>),
    /// A list.
    List(Box<Shape>),
    /// A map: what its names are, and what its values are.
    Map(Box<Shape>, Box<Shape>),
    /// These fields.
    Fields(Vec<(String, Shape)>),
    /// A text, or else this.
    TextOr(Box<Form>),
}

impl Shape {
    /// Reads it from a JSON Schema without references.
    pub fn of(schema: &Value) -> Self {
        let is_kept = schema.get(muster_model::KEPT_BY_PUT).is_some();
        if let Some(options) = schema.get("anyOf").and_then(Value::as_array) {
            // An optional value that has a schema of its own.
            let is_null = |option: &&Value| has_type(option, "null");
            let value = options.iter().find(|option| !is_null(option));
            return Self {
                is_kept,
                optional: options.iter().any(|option| is_null(&option)),
                form: value.map_or(Form::Any, |value| Self::of(value).form),
            };
        }
        let choices = choices(schema);
        let form = match (has_type(schema, "string"), other_form(schema)) {
            _ if !choices.is_empty() => Form::Word(choices),
            (true, Some(other)) => Form::TextOr(Box::new(other)),
            (true, None) => Form::Text,
            (false, other) => other.unwrap_or(Form::Any),
        };
        Self {
            is_kept,
            optional: has_type(schema, "null"),
            form,
        }
    }

    const ANY: Self = Self {
        optional: true,
        is_kept: false,
        form: Form::Any,
    };
}

/// What a schema allows besides texts.
fn other_form(schema: &Value) -> Option<Form> {
    let inside = |name: &str| Box::new(schema.get(name).map_or(Shape::ANY, Shape::of));
    if has_type(schema, "integer") {
        Some(Form::Number)
    } else if has_type(schema, "boolean") {
        Some(Form::Bool)
    } else if has_type(schema, "array") {
        Some(Form::List(inside("items")))
    } else if !has_type(schema, "object") {
        None
    } else if let Some(fields) = schema.get("properties").and_then(Value::as_object) {
        let fields = fields
            .iter()
            .map(|(name, schema)| (name.clone(), Shape::of(schema)));
        Some(Form::Fields(fields.collect()))
    } else {
        Some(Form::Map(
            inside("propertyNames"),
            inside("additionalProperties"),
        ))
    }
}

/// The words that a schema allows: a list, or one by one with a description.
fn choices(schema: &Value) -> Vec<String> {
    let each = schema.get("oneOf").and_then(Value::as_array);
    let each = each.into_iter().flatten().flat_map(|option| {
        let one = option.get("const").and_then(Value::as_str);
        one.map(str::to_owned)
            .into_iter()
            .chain(words(option.get("enum")))
    });
    words(schema.get("enum")).into_iter().chain(each).collect()
}

/// The texts of a list.
pub fn words(list: Option<&Value>) -> Vec<String> {
    let list = list.and_then(Value::as_array).into_iter().flatten();
    list.filter_map(|word| word.as_str().map(str::to_owned))
        .collect()
}

#[cfg(test)]
mod tests {
    use muster_model::ObjectKind;

    use super::*;

    fn field(kind: ObjectKind, path: &[&str]) -> Shape {
        let shape = Shape::of(kind.schema().as_value());
        path.iter().fold(shape, |shape, name| match shape.form {
            Form::Fields(fields) => {
                let found = fields.into_iter().find(|(known, _)| known == name);
                found.unwrap().1
            }
            Form::List(item) => *item,
            Form::Map(_, value) => *value,
            _ => panic!("{name}"),
        })
    }

    #[test]
    fn a_kind_says_what_its_fields_hold() {
        let machine = |path| field(ObjectKind::Machine, path).form;
        assert_eq!(machine(&["macs", "0"]), Form::Text);
        assert_eq!(machine(&["labels", "x"]), Form::Text);
        assert_eq!(machine(&["params", "x"]), Form::Any);
        assert_eq!(machine(&["uuid"]), Form::Text);
        let Form::Map(key, _) = machine(&["loaders"]) else {
            panic!("{:?}", machine(&["loaders"]));
        };
        assert!(matches!(key.form, Form::Word(words) if words.iter().any(|it| it == "uefi-x64")));
        let boot = field(ObjectKind::Machine, &["local_boot"]);
        assert!(
            boot.optional && matches!(boot.form, Form::Word(_)),
            "{boot:?}"
        );

        let subnet = |path| field(ObjectKind::Subnet, path);
        assert_eq!(subnet(&["cidr"]).form, Form::Text);
        assert_eq!(subnet(&["routers", "0"]).form, Form::Text);
        let lease = subnet(&["lease_secs"]);
        assert_eq!((lease.form, lease.optional), (Form::Number, true));
        let known = subnet(&["classes", "0", "match", "known"]);
        assert_eq!(known.form, Form::Bool);
        assert!(matches!(subnet(&["mode"]).form, Form::Word(_)));
        assert_eq!(field(ObjectKind::Param, &["schema"]).form, Form::Any);
    }
}
