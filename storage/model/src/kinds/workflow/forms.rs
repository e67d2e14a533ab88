//! The fields of a step that can be written in several forms.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::records::Delegation;

/// Which machines do a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum On {
    /// Those with all of these labels.
    Labels(BTreeMap<String, String>),
    /// Those that this selector chooses.
    Selector(String),
}

/// How many machines do a step at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AtOnce {
    /// So many.
    Number(u32),
    /// [`AtOnce::ALL`], or `$PARAM`.
    Word(String),
}

/// Which machine does a step for another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum DelegateTo {
    /// A name or a selector.
    Short(String),
    /// The same, with a condition.
    Long(Delegation),
}

impl On {
    /// Whether it leaves no machine out.
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Labels(labels) if labels.is_empty())
    }
}

impl Default for On {
    fn default() -> Self {
        Self::Labels(BTreeMap::new())
    }
}

impl AtOnce {
    /// The word for no limit.
    pub const ALL: &str = "all";

    /// The limit that a text means, if it is a number or [`AtOnce::ALL`].
    pub(crate) fn limit_in(text: &str) -> Option<u32> {
        match text.trim() {
            Self::ALL => Some(u32::MAX),
            number => number.parse().ok().filter(|it| *it > 0),
        }
    }
}

impl DelegateTo {
    /// Its long form.
    pub fn delegation(&self) -> Delegation {
        match self {
            Self::Short(on) => Delegation {
                on: on.clone(),
                when: None,
            },
            Self::Long(delegation) => delegation.clone(),
        }
    }
}

/// Schema 5 knows the field, but not as a text. The schema of a value follows from the names in it, so this form has one.
fn serialize_new_text<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_newtype_struct("StepText", text)
}

impl Serialize for On {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Labels(labels) => labels.serialize(serializer),
            Self::Selector(text) => serialize_new_text(text, serializer),
        }
    }
}

impl Serialize for AtOnce {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Number(number) => number.serialize(serializer),
            Self::Word(text) => serialize_new_text(text, serializer),
        }
    }
}

/// Reads a text or a map. Unlike an untagged enum, it passes on what is wrong inside the map.
struct TextOrMap<M, T> {
    expected: &'static str,
    from_text: fn(String) -> T,
    from_map: fn(M) -> T,
}

impl<'de, M: Deserialize<'de>, T> Visitor<'de> for TextOrMap<M, T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        Ok((self.from_text)(text.to_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<T, A::Error> {
        M::deserialize(MapAccessDeserializer::new(map)).map(self.from_map)
    }
}

impl<'de> Deserialize<'de> for On {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextOrMap {
            expected: "a map of labels, or a selector such as `role!=db`",
            from_text: Self::Selector,
            from_map: Self::Labels,
        })
    }
}

impl<'de> Deserialize<'de> for DelegateTo {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextOrMap {
            expected: "the name of a machine, a selector, or a map with `on` and `when`",
            from_text: Self::Short,
            from_map: Self::Long,
        })
    }
}

struct NumberOrWord;

impl Visitor<'_> for NumberOrWord {
    type Value = AtOnce;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number, `all` or `$PARAM`")
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<AtOnce, E> {
        let too_large = |_| E::invalid_value(de::Unexpected::Unsigned(number), &self);
        number.try_into().map(AtOnce::Number).map_err(too_large)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<AtOnce, E> {
        let negative = |_| E::invalid_value(de::Unexpected::Signed(number), &self);
        number.try_into().map(AtOnce::Number).map_err(negative)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<AtOnce, E> {
        let word = |_| AtOnce::Word(text.to_owned());
        Ok(text.parse().map_or_else(word, AtOnce::Number))
    }
}

impl<'de> Deserialize<'de> for AtOnce {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NumberOrWord)
    }
}

/// Describes a field where it stands, and not as a type of its own.
macro_rules! inline_schema {
    ($type:ident, $schema:tt) => {
        impl JsonSchema for $type {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    };
}

inline_schema!(On, {"type": ["object", "string"], "additionalProperties": {"type": "string"}});
inline_schema!(AtOnce, {"type": ["integer", "string"], "format": "uint32", "minimum": 0});
inline_schema!(DelegateTo, {
    "type": ["string", "object"],
    "properties": {
        "on": {"type": "string", "description": "The name of a machine, or a selector.", "examples": ["role=monitor"]},
        "when": {"type": "string", "description": "A condition that this machine must meet.", "examples": ["params.ready"]},
    },
    "required": ["on"],
    "additionalProperties": false,
});
