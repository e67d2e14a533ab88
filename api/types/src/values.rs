//! What answers are made of, and the macros that give all answers the same derives.
//!
//! A client must read the answers of older and newer nodes. So an absent field gets its default, an unknown field is
//! ignored, and an unknown word is kept as it is.

use std::fmt;

use muster_model::Timestamp;
use schemars::{JsonSchema, json_schema};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

/// Defines structs with the derives of an answer. `name?` leaves a field out if it has its default, and a value after
/// `=` is the example for the OpenAPI document. Without `?`, `None` is sent as null.
macro_rules! answers {
    ($($(#[$meta:meta])* pub struct $name:ident $(<$item:ident>)? { $($fields:tt)* })*) => {
        $(strict_answer! {
            $(#[$meta])* #[serde(default)] #[schemars(!default)] pub struct $name $(<$item>)? { $($fields)* }
        })*
    };
}

/// As `answers!`, for an answer that is of no use if a field is missing.
macro_rules! strict_answer {
    ($(#[$meta:meta])* pub struct $name:ident $(<$item:ident>)? {
        $($(#[$about:meta])* pub $field:ident $(? $(@$never:tt)?)?: $type:ty $(= $example:expr)?,)*
    }) => {
        #[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[schemars(transform = crate::schema::of_answer)]
        $(#[$meta])*
        pub struct $name $(<$item: Default>)? {
            $(
                $(#[$about])*
                $($($never)?
                    #[serde(skip_serializing_if = "crate::values::is_default")]
                    #[schemars(transform = crate::schema::not_null)]
                )?
                $(#[schemars(extend("examples" = [$example]))])?
                pub $field: $type,
            )*
        }
    };
}

/// Defines an enum of words. With `from`, it has the variants of an enum of the model. With `as`, its schema has a name.
macro_rules! words {
    ($(#[$meta:meta])* pub enum $name:ident from $model:ty { $($variant:ident = $word:literal),* $(,)? }) => {
        words! { $(#[$meta])* pub enum $name { $($variant = $word),* } }

        impl From<$model> for $name {
            fn from(value: $model) -> Self {
                type Model = $model;
                match value { $(Model::$variant => Self::$variant),* }
            }
        }
    };
    ($(#[$meta:meta])* pub enum $name:ident $(as $about:literal)? { $($variant:ident = $word:literal),* $(,)? }) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $(#[doc = concat!("`", $word, "`")] $variant,)*
            /// A word of a newer node. Empty if an older node has sent none.
            Other(String),
        }

        impl $name {
            /// The word as it is sent.
            pub fn as_str(&self) -> &str {
                match self { $(Self::$variant => $word,)* Self::Other(word) => word }
            }
        }

        impl From<&str> for $name {
            fn from(word: &str) -> Self {
                match word { $($word => Self::$variant,)* other => Self::Other(other.to_owned()) }
            }
        }

        impl Default for $name {
            fn default() -> Self { Self::Other(String::new()) }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.pad(self.as_str()) }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> { to.serialize_str(self.as_str()) }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                <String as serde::Deserialize>::deserialize(from).map(|word| word.as_str().into())
            }
        }

        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> { stringify!($name).into() }
            fn inline_schema() -> bool { concat!($($about)?).is_empty() }
            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!({"type": "string", "enum": [$($word),*] $(, "description": $about)?})
            }
        }
    };
}

/// Gives a type a schema that cannot be derived.
macro_rules! schema {
    ($type:ty, $name:literal, inline: $inline:literal, $schema:expr) => {
        impl schemars::JsonSchema for $type {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                $name.into()
            }
            fn inline_schema() -> bool {
                $inline
            }
            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $schema
            }
        }
    };
}

// Examples that many fields have.
pub(crate) const ADDRESS: &str = "10.77.0.50";
pub(crate) const ADDRESS6: &str = "2001:db8:77:0:5054:ff:fe00:50";
pub(crate) const MAC: &str = "52:54:00:00:00:50";
pub(crate) const REVISION: u64 = 4352;
pub(crate) const DIGEST: &str = "6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c";

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// An answer as JSON.
pub fn to_json(answer: &impl Serialize) -> Value {
    // It fails only for maps whose keys are not texts, and no answer has one.
    serde_json::to_value(answer).unwrap_or_default()
}

/// The length of an answer as JSON, in bytes.
pub fn json_len(answer: &impl Serialize) -> usize {
    serde_json::to_vec(answer).map_or(0, |it| it.len())
}

/// A time as in RFC 3339, in UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Time(pub String);

schema!(Time, "Time", inline: true, json_schema!({"type": "string", "format": "date-time"}));

impl From<Timestamp> for Time {
    fn from(time: Timestamp) -> Self {
        Self(time.to_string())
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// A JSON object whose fields depend on what it is about, or on the permissions of its reader.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OpenFields(pub Value);

schema!(OpenFields, "Fields", inline: true, json_schema!({"type": "object", "additionalProperties": {}}));

impl OpenFields {
    /// The fields of a value.
    pub fn of(value: &impl Serialize) -> Self {
        Self(to_json(value))
    }
}

impl std::ops::Deref for OpenFields {
    type Target = Value;

    fn deref(&self) -> &Value {
        &self.0
    }
}

impl From<Map<String, Value>> for OpenFields {
    fn from(fields: Map<String, Value>) -> Self {
        Self(fields.into())
    }
}

/// An answer without a body. A client ignores one that it gets.
#[derive(Clone, Copy, Debug, Default, PartialEq, JsonSchema)]
#[schemars(inline)]
pub struct Done;

impl<'de> Deserialize<'de> for Done {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        IgnoredAny::deserialize(from).map(|_| Self)
    }
}

/// A body that is not JSON: text, a file or a stream. The endpoint names its media type.
#[derive(Clone, Copy, Debug, JsonSchema)]
#[schemars(inline)]
pub enum Raw {}

answers! {
    /// A page of a list.
    #[schemars(rename = "{T}Page")]
    pub struct Page<T> {
        #[allow(missing_docs)] // The description of the page says it.
        pub items: Vec<T>,
        /// Send this as `after` for the next page. Null on the last page.
        pub next: Option<String> = "m1",
        /// A watch that starts after this revision misses no change.
        pub revision: u64 = REVISION,
    }
}

impl<T: Default> Page<T> {
    /// A list that has only one page.
    pub fn whole(items: Vec<T>, revision: muster_model::Revision) -> Self {
        let (next, revision) = (None, revision.0);
        Self {
            items,
            next,
            revision,
        }
    }
}

/// A value as the text of JSON. Null if it has no such form.
pub fn to_json_text(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_else(|_| Value::Null.to_string())
}

/// Everything in a value that is neither a list nor a map.
pub fn leaves(value: &Value) -> Vec<&Value> {
    match value {
        Value::Array(items) => items.iter().flat_map(leaves).collect(),
        Value::Object(fields) => fields.values().flat_map(leaves).collect(),
        leaf => vec![leaf],
    }
}

/// Replaces each of the [`leaves`] for which `replace` has a result. Returns whether there was one.
pub fn replace_leaves(value: &mut Value, replace: &impl Fn(&Value) -> Option<String>) -> bool {
    let inside = |is_changed, inner| replace_leaves(inner, replace) || is_changed;
    match value {
        Value::Array(items) => items.iter_mut().fold(false, inside),
        Value::Object(fields) => fields.values_mut().fold(false, inside),
        leaf => replace(leaf).map(|text| *leaf = text.into()).is_some(),
    }
}

/// The texts and numbers in a value.
pub fn texts(value: &Value) -> impl Iterator<Item = String> {
    leaves(value).into_iter().filter_map(|leaf| match leaf {
        Value::Number(number) => Some(number.to_string()),
        other => other.as_str().map(str::to_owned),
    })
}
