//! The values of configurations, plans and states, and their JSON in the API.

mod packed;

use std::collections::BTreeMap;

use serde_json::{Map, Number, Value as Json, json};

use crate::schema::{Attribute, Type};

/// A value. It can be sent back exactly as it came, which the checks of plans and results demand.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Null,
    /// Known only after the apply.
    Unknown,
    Bool(bool),
    Number(Number),
    /// Also a number that MessagePack cannot hold exactly, such as 0.1.
    Text(String),
    List(Vec<Value>),
    /// A map or an object.
    Map(BTreeMap<String, Value>),
    /// A value of [`Type::Any`], with the type that it really has.
    Typed(Json, Box<Value>),
}

impl Value {
    /// An object that has a value for each of these attributes.
    pub fn object(attributes: &[Attribute], mut value_of: impl FnMut(&Attribute) -> Self) -> Self {
        let values = attributes.iter().map(|it| (it.name.clone(), value_of(it)));
        Self::Map(values.collect())
    }

    /// What the API has sent for an attribute. It leaves out empty lists and maps.
    pub fn of(json: &Json, kind: &Type) -> Self {
        match (kind, json) {
            (Type::List(item), _) => {
                let items = json.as_array().into_iter().flatten();
                Self::List(items.map(|it| Self::of(it, item)).collect())
            }
            (Type::Map(item), _) => {
                let items = json.as_object().into_iter().flatten();
                let items = items.map(|(name, it)| (name.clone(), Self::of(it, item)));
                Self::Map(items.collect())
            }
            (_, Json::Null) => Self::Null,
            (Type::Object(attributes), _) => {
                Self::object(attributes, |it| Self::of(&json[&it.name], &it.kind))
            }
            (Type::Any, _) => Self::Typed(type_of(json), Box::new(Self::untyped(json))),
            (Type::Text | Type::Number | Type::Bool, _) => Self::untyped(json),
        }
    }

    fn untyped(json: &Json) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) if number.is_f64() => Self::Text(number.to_string()),
            Json::Number(number) => Self::Number(number.clone()),
            Json::String(text) => Self::Text(text.clone()),
            Json::Array(items) => Self::List(items.iter().map(Self::untyped).collect()),
            Json::Object(items) => {
                let items = items
                    .iter()
                    .map(|(name, it)| (name.clone(), Self::untyped(it)));
                Self::Map(items.collect())
            }
        }
    }

    /// The value for the API. What is unknown is null.
    pub fn json(&self) -> Json {
        self.json_as(&Json::Null)
    }

    fn json_as(&self, kind: &Json) -> Json {
        let inner = &kind[1];
        match self {
            Self::Null | Self::Unknown => Json::Null,
            Self::Bool(value) => Json::Bool(*value),
            Self::Number(number) => Json::Number(number.clone()),
            Self::Text(text) if kind == "number" => serde_json::from_str(text).unwrap_or_default(),
            Self::Text(text) => Json::String(text.clone()),
            Self::List(items) => {
                let is_tuple = kind[0] == "tuple";
                let item = |(index, it): (usize, &Self)| {
                    it.json_as(if is_tuple { &inner[index] } else { inner })
                };
                Json::Array(items.iter().enumerate().map(item).collect())
            }
            Self::Map(items) => {
                let is_object = kind[0] == "object";
                let item = |(name, it): (&String, &Self)| {
                    let kind = if is_object { &inner[name] } else { inner };
                    (name.clone(), it.json_as(kind))
                };
                Json::Object(items.iter().map(item).collect())
            }
            Self::Typed(kind, value) => value.json_as(kind),
        }
    }

    /// An attribute of an object. Null if there is none.
    pub fn get(&self, name: &str) -> &Self {
        static NULL: Value = Value::Null;
        match self {
            Self::Map(items) => items.get(name).unwrap_or(&NULL),
            _ => &NULL,
        }
    }

    /// The object with another value for one attribute.
    pub fn with(mut self, name: &str, value: Self) -> Self {
        if let Self::Map(items) = &mut self {
            items.insert(name.to_owned(), value);
        }
        self
    }

    /// Its text, if it is one.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Whether it is absent. A variable of a certain type brings that type also then.
    pub fn is_null(&self) -> bool {
        match self {
            Self::Typed(_, value) => value.is_null(),
            other => matches!(other, Self::Null),
        }
    }

    /// Whether all of it is known.
    pub fn is_known(&self) -> bool {
        match self {
            Self::Unknown => false,
            Self::List(items) => items.iter().all(Self::is_known),
            Self::Map(items) => items.values().all(Self::is_known),
            Self::Typed(_, value) => value.is_known(),
            Self::Null | Self::Bool(_) | Self::Number(_) | Self::Text(_) => true,
        }
    }

    /// The result of a plan: as it was planned, with the fields of `answer` for what was unknown.
    pub fn completed(&self, attributes: &[Attribute], answer: &Json) -> Self {
        Self::object(attributes, |it| match self.get(&it.name) {
            Self::Unknown => Self::of(&answer[&it.name], &it.kind),
            planned => planned.clone(),
        })
    }
}

/// The type that this JSON would have in a configuration.
fn type_of(json: &Json) -> Json {
    match json {
        Json::Null => json!("dynamic"),
        Json::Bool(_) => json!("bool"),
        Json::Number(_) => json!("number"),
        Json::String(_) => json!("string"),
        Json::Array(items) => {
            let types: Vec<Json> = items.iter().map(type_of).collect();
            json!(["tuple", types])
        }
        Json::Object(items) => {
            let types = items.iter().map(|(name, it)| (name.clone(), type_of(it)));
            let types: Map<String, Json> = types.collect();
            json!(["object", types])
        }
    }
}

#[cfg(test)]
impl Value {
    /// A configuration that sets these attributes.
    pub fn config(attributes: &[Attribute], given: &Json) -> Self {
        Self::object(attributes, |it| match given.get(&it.name) {
            Some(json) if json == "unknown" => Self::Unknown,
            Some(json) => Self::of(json, &it.kind),
            None => Self::Null,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_json_comes_back_as_it_was() {
        let json = json!({"a": [1, -2, 0.1, "0.1", null], "b": {"c": true}, "d": [], "e": {}});
        let value = Value::of(&json, &Type::Any);
        let sent = Value::decode(Some(&value.encode())).unwrap();
        assert_eq!(sent, value);
        assert_eq!(sent.json(), json);
    }

    #[test]
    fn the_items_of_a_list_share_its_type() {
        let items = Value::List(vec![Value::Text("0.1".to_owned())]);
        let list = Value::Typed(json!(["list", "number"]), Box::new(items));
        assert_eq!(list.json(), json!([0.1]));
    }
}
