//! The attributes of resources, and how they follow from the JSON Schema of a kind.

use muster_types::schema::{has_type, required};
use serde_json::{Map, Value as Json, json};

use crate::protocol::{self, Nested};

/// What an attribute holds.
#[derive(Clone, Debug, PartialEq)]
pub enum Type {
    Text,
    Number,
    Bool,
    /// Any JSON.
    Any,
    List(Box<Type>),
    Map(Box<Type>),
    Object(Vec<Attribute>),
}

/// Who gives an attribute its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The configuration.
    Required,
    /// The configuration, or nobody.
    Optional,
    /// The configuration, or else the provider.
    Either,
    /// The provider.
    Computed,
}

/// An attribute of a resource, a data source or the provider.
#[derive(Clone, Debug, PartialEq)]
pub struct Attribute {
    pub name: String,
    pub kind: Type,
    pub role: Role,
    pub description: String,
    /// Whether plans hide its value.
    pub is_sensitive: bool,
    /// What the cluster takes if it is left out.
    pub default: Json,
}

impl Type {
    /// A list of texts.
    pub fn texts() -> Self {
        Self::List(Box::new(Self::Text))
    }

    /// Reads a JSON Schema without references.
    fn of(schema: &Json) -> Self {
        let mut options = schema["anyOf"].as_array().into_iter().flatten();
        if let Some(option) = options.find(|option| !has_type(option, "null")) {
            return Self::of(option);
        }
        if has_type(schema, "string") || schema["oneOf"].is_array() {
            Self::Text
        } else if has_type(schema, "integer") {
            Self::Number
        } else if has_type(schema, "boolean") {
            Self::Bool
        } else if has_type(schema, "array") {
            Self::List(Box::new(Self::of(&schema["items"])))
        } else if schema["properties"].is_object() {
            Self::Object(Attribute::all_of(schema, Role::Optional))
        } else if schema["additionalProperties"].is_object() {
            Self::Map(Box::new(Self::of(&schema["additionalProperties"])))
        } else {
            Self::Any
        }
    }

    /// The type as the protocol writes it.
    fn json(&self) -> Json {
        match self {
            Self::Text => json!("string"),
            Self::Number => json!("number"),
            Self::Bool => json!("bool"),
            Self::Any => json!("dynamic"),
            Self::List(item) => json!(["list", item.json()]),
            Self::Map(item) => json!(["map", item.json()]),
            Self::Object(attributes) => {
                let types = attributes
                    .iter()
                    .map(|it| (it.name.clone(), it.kind.json()));
                let types: Map<String, Json> = types.collect();
                json!(["object", types])
            }
        }
    }

    /// Its attributes, if it has any. Only as such can they be left out, or be sensitive one by one.
    fn nested(&self) -> Option<Nested> {
        let (nesting, inner) = match self {
            Self::List(item) => (Nested::LIST, item.as_ref()),
            other => (Nested::SINGLE, other),
        };
        let Self::Object(attributes) = inner else {
            return None;
        };
        Some(Nested {
            attributes: attributes.iter().map(Attribute::message).collect(),
            nesting,
        })
    }
}

impl Attribute {
    /// An attribute that plans show.
    pub fn new(name: &str, kind: Type, role: Role, description: &str) -> Self {
        Self {
            name: name.to_owned(),
            kind,
            role,
            description: description.to_owned(),
            is_sensitive: false,
            default: Json::Null,
        }
    }

    /// The same, hidden in plans.
    pub fn sensitive(mut self) -> Self {
        self.is_sensitive = true;
        self
    }

    /// An attribute for each field of a JSON Schema. Those that are not required get the role `others`.
    pub fn all_of(schema: &Json, others: Role) -> Vec<Self> {
        let mut attributes = Vec::new();
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let is_required = required(schema).any(|it| it == name.as_str());
            let role = if is_required { Role::Required } else { others };
            let description = field["description"].as_str().unwrap_or_default();
            let mut attribute = Self::new(name, Type::of(field), role, description);
            // Only the cluster knows which params are secure, and a schema cannot wait for it.
            attribute.is_sensitive = name == "password" || name == "params";
            attribute.default = field["default"].clone();
            attributes.push(attribute);
        }
        attributes
    }

    /// The same for a data source, whose values have no secrets.
    pub fn read_only(mut self) -> Self {
        self.role = Role::Computed;
        self.is_sensitive = false;
        let inner = match &mut self.kind {
            Type::List(item) => item.as_mut(),
            other => other,
        };
        if let Type::Object(attributes) = inner {
            let all = std::mem::take(attributes);
            attributes.extend(all.into_iter().map(Self::read_only));
        }
        self
    }

    fn message(&self) -> protocol::Attribute {
        let nested = self.kind.nested();
        let kind = match nested {
            Some(_) => Vec::new(),
            None => self.kind.json().to_string().into_bytes(),
        };
        protocol::Attribute {
            name: self.name.clone(),
            kind,
            description: self.description.clone(),
            required: self.role == Role::Required,
            optional: matches!(self.role, Role::Optional | Role::Either),
            computed: matches!(self.role, Role::Computed | Role::Either),
            sensitive: self.is_sensitive,
            nested,
        }
    }
}

/// These attributes as a schema of the protocol.
pub fn message(attributes: &[Attribute]) -> protocol::Schema {
    let attributes = attributes.iter().map(Attribute::message).collect();
    protocol::Schema {
        block: Some(protocol::Block { attributes }),
    }
}

#[cfg(test)]
mod tests {
    use muster_model::ObjectKind::{self, Machine, Profile, Reservation, Subnet};
    use muster_types::schema::written;

    use super::*;

    fn attribute(kind: ObjectKind, name: &str) -> protocol::Attribute {
        let all = Attribute::all_of(&written(kind), Role::Either);
        all.iter().find(|it| it.name == name).unwrap().message()
    }

    #[test]
    fn types_follow_from_the_schema_of_a_kind() {
        for (kind, name, expected) in [
            (Machine, "macs", r#"["list","string"]"#),
            (Machine, "labels", r#"["map","string"]"#),
            (Machine, "loaders", r#"["map","string"]"#),
            (Machine, "local_boot", r#""string""#),
            (Machine, "next_server", r#""string""#),
            (Profile, "params", r#""dynamic""#),
            (Subnet, "mode", r#""string""#),
            (Subnet, "pools", r#"["list","string"]"#),
            (Subnet, "lease_secs", r#""number""#),
            (Subnet, "discovery", r#""bool""#),
            (Reservation, "client_id", r#""string""#),
        ] {
            let found = String::from_utf8(attribute(kind, name).kind).unwrap();
            assert_eq!(found, expected, "{kind} {name}");
        }
        let classes = attribute(Subnet, "classes").nested.unwrap();
        assert_eq!(classes.nesting, Nested::LIST);
    }

    #[test]
    fn what_can_be_a_secret_is_sensitive() {
        assert!(attribute(Machine, "params").sensitive);
        assert!(attribute(Profile, "params").sensitive);
        let bmc = attribute(Machine, "bmc").nested.unwrap().attributes;
        let hidden = bmc.iter().filter(|it| it.sensitive);
        assert_eq!(
            Vec::from_iter(hidden.map(|it| it.name.as_str())),
            ["password"]
        );
    }
}
