//! Finds the smallest schema that can express a value. The value is stored with the number of this schema. So the same
//! value always has the same bytes, and older versions can read every value that uses nothing new.
//!
//! The schema follows from the names in the serialized value. A field or variant that no
//! released version knows needs the newest schema.

use std::fmt::{self, Display};

use serde::Serialize;
use serde::ser::{
    SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};

use super::names::{self, NEW, Name};
use super::{CURRENT, OLDEST_READ};

/// The smallest schema that can express this value.
pub fn needs(value: &(impl Serialize + ?Sized)) -> u16 {
    value.serialize(Look).unwrap_or(CURRENT)
}

/// A serializer that writes nothing. Its result is the schema of the newest name in a value.
struct Look;

/// Looks at the members of a value, one after the other.
struct Members {
    newest: u16,
    of: &'static Name,
    /// The position of the next member.
    next: usize,
}

type Seen = Result<u16, fmt::Error>;

impl Members {
    /// The members of a list or a map.
    const ANY: Self = Self {
        newest: OLDEST_READ,
        of: &NEW,
        next: 0,
    };

    fn of(name: &'static Name) -> Self {
        Self {
            newest: name.since,
            of: name,
            next: 0,
        }
    }

    #[inline]
    fn see(&mut self, value: &(impl Serialize + ?Sized)) -> Result<(), fmt::Error> {
        self.newest = self.newest.max(value.serialize(Look)?);
        Ok(())
    }
}

fn variant(of: &'static str, index: u32, name: &'static str) -> &'static Name {
    names::type_of(of).member(name, index as usize).1
}

macro_rules! known_by_all {
    ($($method:ident($($type:ty)?)),*) => {
        $(fn $method(self $(, _: $type)?) -> Seen {
            Ok(OLDEST_READ)
        })*
    };
}

impl Serializer for Look {
    type Ok = u16;
    type Error = fmt::Error;
    type SerializeSeq = Members;
    type SerializeTuple = Members;
    type SerializeTupleStruct = Members;
    type SerializeTupleVariant = Members;
    type SerializeMap = Members;
    type SerializeStruct = Members;
    type SerializeStructVariant = Members;

    known_by_all!(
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
        serialize_str(&str),
        serialize_bytes(&[u8]),
        serialize_unit(),
        serialize_none()
    );

    fn collect_str<T: Display + ?Sized>(self, _: &T) -> Seen {
        Ok(OLDEST_READ)
    }

    /// The stored form is not human-readable either.
    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Seen {
        value.serialize(self)
    }

    fn serialize_unit_struct(self, name: &'static str) -> Seen {
        Ok(names::type_of(name).since)
    }

    fn serialize_unit_variant(self, of: &'static str, index: u32, name: &'static str) -> Seen {
        Ok(variant(of, index, name).since)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Seen {
        Ok(names::type_of(name).since.max(value.serialize(self)?))
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        of: &'static str,
        index: u32,
        name: &'static str,
        value: &T,
    ) -> Seen {
        Ok(variant(of, index, name).since.max(value.serialize(self)?))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Members, fmt::Error> {
        Ok(Members::ANY)
    }

    fn serialize_tuple(self, _: usize) -> Result<Members, fmt::Error> {
        Ok(Members::ANY)
    }

    fn serialize_tuple_struct(self, name: &'static str, _: usize) -> Result<Members, fmt::Error> {
        Ok(Members::of(names::type_of(name)))
    }

    fn serialize_tuple_variant(
        self,
        of: &'static str,
        index: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Members, fmt::Error> {
        Ok(Members::of(variant(of, index, name)))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Members, fmt::Error> {
        Ok(Members::ANY)
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Members, fmt::Error> {
        Ok(Members::of(names::type_of(name)))
    }

    fn serialize_struct_variant(
        self,
        of: &'static str,
        index: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Members, fmt::Error> {
        Ok(Members::of(variant(of, index, name)))
    }
}

macro_rules! see_elements {
    ($($kind:ident::$method:ident),*) => {
        $(impl $kind for Members {
            type Ok = u16;
            type Error = fmt::Error;

            #[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
                self.see(value)
            }

            fn end(self) -> Seen {
                Ok(self.newest)
            }
        })*
    };
}

see_elements!(
    SerializeSeq::serialize_element,
    SerializeTuple::serialize_element,
    SerializeTupleStruct::serialize_field,
    SerializeTupleVariant::serialize_field
);

macro_rules! see_fields {
    ($($kind:ident),*) => {
        $(impl $kind for Members {
            type Ok = u16;
            type Error = fmt::Error;

            #[inline]
            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> Result<(), fmt::Error> {
                let (place, field) = self.of.member(name, self.next);
                self.next = place + 1;
                self.newest = self.newest.max(field.since);
                self.see(value)
            }

            fn skip_field(&mut self, _: &'static str) -> Result<(), fmt::Error> {
                self.next += 1;
                Ok(())
            }

            fn end(self) -> Seen {
                Ok(self.newest)
            }
        })*
    };
}

see_fields!(SerializeStruct, SerializeStructVariant);

impl SerializeMap for Members {
    type Ok = u16;
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), fmt::Error> {
        self.see(key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        self.see(value)
    }

    fn end(self) -> Seen {
        Ok(self.newest)
    }
}
