//! A name that very many rows repeat, such as the subnet of a million leases. They share one copy of it.

use std::borrow::Borrow;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, de};

/// A thread that knows this many names forgets them all, so that the names of deleted objects do not add up.
const KNOWN_MAX: usize = 16_384;

thread_local! {
    /// The names that this thread has made. Which copy a row gets changes only the memory that it takes.
    static KNOWN: RefCell<BTreeSet<SharedName>> = RefCell::default();
}

/// A name that takes eight bytes in each row. It is stored and compared as its text.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct SharedName(Arc<String>);

impl SharedName {
    /// Its text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for SharedName {
    fn from(text: &str) -> Self {
        KNOWN.with_borrow_mut(|known| {
            if let Some(name) = known.get(text) {
                return name.clone();
            }
            if known.len() >= KNOWN_MAX {
                known.clear();
            }
            let name = Self(Arc::new(text.to_owned()));
            known.insert(name.clone());
            name
        })
    }
}

impl Deref for SharedName {
    type Target = str;

    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl Borrow<str> for SharedName {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

impl PartialEq<String> for SharedName {
    fn eq(&self, other: &String) -> bool {
        self.as_str() == other
    }
}

impl fmt::Display for SharedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.as_str(), f)
    }
}

impl fmt::Debug for SharedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl<'de> Deserialize<'de> for SharedName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(NameVisitor)
    }
}

/// Reads a name without making a copy of it first.
struct NameVisitor;

impl de::Visitor<'_> for NameVisitor {
    type Value = SharedName;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<SharedName, E> {
        Ok(text.into())
    }
}
