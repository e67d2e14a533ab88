//! Estimates what a value costs in memory. Its stored size says little: `{"":0}` is stored in 3 bytes, and takes 700.
//!
//! Rules depend on the estimate. So it follows from the stored form alone, never from a compiler or an allocator, and
//! its numbers change only with a schema.

use std::fmt;

use serde::Serialize;
use serde::ser::{
    SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};

/// What a text that is not empty costs beside its bytes.
const TEXT: u64 = 24;

/// A list that is not empty, and each item. Lists have spare room.
const LIST: u64 = 128;
const ITEM: u64 = 48;

/// A map that is not empty, and each entry. The first entry allocates a node for eleven, and nodes are half full.
const MAP: u64 = 640;
const ENTRY: u64 = 112;

/// A struct, and each field that is stored.
const STRUCT: u64 = 64;
const FIELD: u64 = 24;

/// Each part of a tuple or an array.
const PART: u64 = 8;

/// About how many bytes of memory a value takes.
pub fn cost(value: &(impl Serialize + ?Sized)) -> u64 {
    let mut sum = Sum(0);
    // What cannot be expressed is refused when it is written.
    let _ = value.serialize(&mut sum);
    sum.0
}

/// A serializer that writes nothing.
struct Sum(u64);

type Added = Result<(), fmt::Error>;

impl Sum {
    fn charge(&mut self, octets: u64) -> Result<&mut Self, fmt::Error> {
        self.0 = self.0.saturating_add(octets);
        Ok(self)
    }

    fn charge_unless_empty(
        &mut self,
        length: Option<usize>,
        octets: u64,
    ) -> Result<&mut Self, fmt::Error> {
        self.charge(if length == Some(0) { 0 } else { octets })
    }
}

/// These values fit into the place that a list, a map or a struct has for them.
macro_rules! cost_nothing {
    ($($method:ident($($type:ty),*)),*) => {
        $(fn $method(self $(, _: $type)*) -> Added {
            Ok(())
        })*
    };
}

impl Serializer for &mut Sum {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    cost_nothing!(
        serialize_bool(bool),
        serialize_i8(i8),
        serialize_i16(i16),
        serialize_i32(i32),
        serialize_i64(i64),
        serialize_i128(i128),
        serialize_u8(u8),
        serialize_u16(u16),
        serialize_u32(u32),
        serialize_u64(u64),
        serialize_u128(u128),
        serialize_f32(f32),
        serialize_f64(f64),
        serialize_char(char),
        serialize_unit(),
        serialize_none(),
        serialize_unit_struct(&'static str),
        serialize_unit_variant(&'static str, u32, &'static str)
    );

    /// The stored form is not human-readable either.
    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_str(self, text: &str) -> Added {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_bytes(self, octets: &[u8]) -> Added {
        let length = octets.len();
        self.charge_unless_empty(Some(length), TEXT + length as u64)?;
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Added {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Added {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> Added {
        value.serialize(self)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Self, fmt::Error> {
        self.charge_unless_empty(length, LIST)
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Self, fmt::Error> {
        self.charge_unless_empty(length, MAP)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, fmt::Error> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Self, fmt::Error> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, fmt::Error> {
        Ok(self)
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Self, fmt::Error> {
        self.charge(STRUCT)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, fmt::Error> {
        self.charge(STRUCT)
    }
}

/// Each member costs its place, and what it holds.
macro_rules! members_cost {
    ($($kind:ident::$method:ident($($name:ty)?) = $place:expr),*) => {
        $(impl $kind for &mut Sum {
            type Ok = ();
            type Error = fmt::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $(_: $name,)? value: &T) -> Added {
                value.serialize(self.charge($place)?)
            }

            fn end(self) -> Added {
                Ok(())
            }
        })*
    };
}

members_cost!(
    SerializeSeq::serialize_element() = ITEM,
    SerializeTuple::serialize_element() = PART,
    SerializeTupleStruct::serialize_field() = PART,
    SerializeTupleVariant::serialize_field() = PART,
    SerializeStruct::serialize_field(&'static str) = FIELD,
    SerializeStructVariant::serialize_field(&'static str) = FIELD
);

impl SerializeMap for &mut Sum {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Added {
        key.serialize(self.charge(ENTRY)?)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Added {
        value.serialize(&mut **self)
    }

    fn end(self) -> Added {
        Ok(())
    }
}
