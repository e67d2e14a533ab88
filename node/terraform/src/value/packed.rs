//! Values in MessagePack. An extension is an unknown value, and a pair that begins with bytes is a type and its value.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Number;

use super::Value;
use crate::protocol::Encoded;

impl Value {
    /// Reads a value of a request.
    pub fn decode(encoded: Option<&Encoded>) -> Result<Self, String> {
        let Some(encoded) = encoded else {
            return Ok(Self::Null);
        };
        // The error of the parser may quote a secret.
        let unreadable = |_| "the provider cannot read a value; is a number infinite?".to_owned();
        rmp_serde::from_slice(&encoded.msgpack).map_err(unreadable)
    }

    /// The value for an answer.
    pub fn encode(&self) -> Encoded {
        Encoded {
            // Writing to memory does not fail.
            msgpack: rmp_serde::to_vec(self).unwrap_or_default(),
            json: Vec::new(),
        }
    }
}

struct Bytes<'a>(&'a [u8]);

impl Serialize for Bytes<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(self.0)
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => to.serialize_unit(),
            Self::Unknown => {
                let extension = (0_i8, Bytes(&[0]));
                to.serialize_newtype_struct(rmp_serde::MSGPACK_EXT_STRUCT_NAME, &extension)
            }
            Self::Bool(value) => to.serialize_bool(*value),
            Self::Number(number) => number.serialize(to),
            Self::Text(text) => to.serialize_str(text),
            Self::List(items) => items.serialize(to),
            Self::Map(items) => items.serialize(to),
            Self::Typed(kind, value) => {
                let kind = kind.to_string();
                (Bytes(kind.as_bytes()), value).serialize(to)
            }
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(PackedValueVisitor)
    }
}

struct PackedValueVisitor;

impl<'de> Visitor<'de> for PackedValueVisitor {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Number(number.into()))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Value, E> {
        Ok(Value::Number(number.into()))
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Value, E> {
        let number = Number::from_f64(number).ok_or_else(|| E::custom("not finite"))?;
        Ok(Value::Number(number))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        Ok(Value::Text(text.to_owned()))
    }

    /// A type. Its value follows in the same list.
    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Value, E> {
        let kind = serde_json::from_slice(bytes).map_err(E::custom)?;
        Ok(Value::Typed(kind, Box::new(Value::Null)))
    }

    /// What an extension says about the value, such as how it begins, may be dropped.
    fn visit_newtype_struct<D: Deserializer<'de>>(self, extension: D) -> Result<Value, D::Error> {
        IgnoredAny::deserialize(extension)?;
        Ok(Value::Unknown)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut items: Vec<Value> = Vec::new();
        while let Some(item) = list.next_element()? {
            items.push(item);
        }
        if let [Value::Typed(kind, _), value] = items.as_slice() {
            return Ok(Value::Typed(kind.clone(), Box::new(value.clone())));
        }
        Ok(Value::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut items = BTreeMap::new();
        while let Some((name, item)) = map.next_entry::<String, Value>()? {
            items.insert(name, item);
        }
        Ok(Value::Map(items))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn decode(bytes: &[u8]) -> Value {
        let encoded = Encoded {
            msgpack: bytes.to_vec(),
            json: Vec::new(),
        };
        Value::decode(Some(&encoded)).unwrap()
    }

    #[test]
    fn values_have_the_bytes_that_the_protocol_names() {
        let typed = Value::Typed(json!("bool"), Box::new(Value::Bool(true)));
        let cases: [(&[u8], Value); 3] = [
            (b"\xc0", Value::Null),
            (b"\xd4\x00\x00", Value::Unknown),
            (b"\x92\xc4\x06\"bool\"\xc3", typed),
        ];
        for (bytes, value) in cases {
            assert_eq!(decode(bytes), value);
            assert_eq!(value.encode().msgpack, bytes, "{value:?}");
        }
    }

    #[test]
    fn an_unknown_value_may_say_that_it_is_not_null() {
        let list = decode(b"\x92\xc7\x03\x0c\x81\x01\xc2\xc3");
        assert_eq!(list, Value::List(vec![Value::Unknown, Value::Bool(true)]));
    }
}
