//! Finds the names of everything that a type can hold: of structs and their fields, of enums and their
//! variants. Their `Deserialize` tells them; what it reads here leads it everywhere once.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error as _, IntoDeserializer, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};
use serde::forward_to_deserialize_any;

/// What is in each type, and as `TYPE.VARIANT` in each variant that has fields.
pub type TypeNames = BTreeMap<String, Vec<&'static str>>;

/// The names of everything that `T` can hold.
pub fn names_in<'de, T: Deserialize<'de>>() -> TypeNames {
    let known = RefCell::new(KnownNames::default());
    loop {
        known.borrow_mut().path.clear();
        let _ = T::deserialize(Walk { known: &known });
        let mut known = known.borrow_mut();
        // Everything below the last one that was new has been seen.
        match known.path.pop() {
            Some(last) => known.done.insert(last),
            None => return std::mem::take(&mut known.names),
        };
    }
}

#[derive(Default)]
struct KnownNames {
    names: TypeNames,
    done: BTreeSet<(String, &'static str)>,
    /// What is new on the way to where the walk is.
    path: Vec<(String, &'static str)>,
}

impl KnownNames {
    /// Which member to look into.
    fn choose(&mut self, of: &str, members: &'static [&'static str]) -> Option<&'static str> {
        self.names.insert(of.to_owned(), members.to_vec());
        let new = members.iter().find(|member| {
            let place = (of.to_owned(), **member);
            !self.done.contains(&place) && !self.path.contains(&place)
        })?;
        self.path.push((of.to_owned(), new));
        Some(new)
    }
}

#[derive(Clone, Copy)]
struct Walk<'a> {
    known: &'a RefCell<KnownNames>,
}

impl Walk<'_> {
    fn fields<'de, V: Visitor<'de>>(
        self,
        of: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let chosen = self.known.borrow_mut().choose(of, fields);
        let key = chosen.ok_or_else(|| Error::custom("all of it is known"))?;
        visitor.visit_map(One {
            walk: self,
            key: Some(key),
            given: false,
        })
    }
}

impl<'de> Deserializer<'de> for Walk<'_> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.fields(name, fields, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let chosen = self.known.borrow_mut().choose(name, variants);
        // Of one that is known any will do: it may be a key, and its value is not known yet.
        let variant = chosen.or(variants.first().copied()).unwrap_or_default();
        visitor.visit_enum(Variant {
            walk: self,
            of: name,
            variant,
        })
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.known
            .borrow_mut()
            .names
            .entry(name.into())
            .or_default();
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(1, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let walk = self;
        visitor.visit_seq(Few { walk, length })
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(One {
            walk: self,
            key: None,
            given: false,
        })
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_str("a")
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str bytes byte_buf unit unit_struct
        tuple_struct identifier ignored_any
    }
}

/// One entry of a map, or one field.
struct One<'a> {
    walk: Walk<'a>,
    /// Name of the field.
    key: Option<&'static str>,
    given: bool,
}

impl<'de> MapAccess<'de> for One<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        if std::mem::replace(&mut self.given, true) {
            return Ok(None);
        }
        match self.key {
            Some(name) => seed.deserialize(named(name)).map(Some),
            None => seed.deserialize(self.walk).map(Some),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        seed.deserialize(self.walk)
    }
}

/// So many elements.
struct Few<'a> {
    walk: Walk<'a>,
    length: usize,
}

impl<'de> SeqAccess<'de> for Few<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        match self.length.checked_sub(1) {
            None => Ok(None),
            Some(left) => {
                self.length = left;
                seed.deserialize(self.walk).map(Some)
            }
        }
    }
}

struct Variant<'a> {
    walk: Walk<'a>,
    of: &'static str,
    variant: &'static str,
}

impl<'de> EnumAccess<'de> for Variant<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(named(self.variant))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.walk)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.walk.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let of = format!("{}.{}", self.of, self.variant);
        self.walk.fields(&of, fields, visitor)
    }
}

fn named(name: &'static str) -> StrDeserializer<'static, Error> {
    name.into_deserializer()
}
