use std::collections::{BTreeMap, btree_map};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// The params of a machine. Its copies share them until one changes them, because each map in a value takes 640 bytes, and
/// events, commands and the stages of an apply all have a copy of the machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SharedParams(Arc<BTreeMap<String, Value>>);

impl Deref for SharedParams {
    type Target = BTreeMap<String, Value>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for SharedParams {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl<T: Into<BTreeMap<String, Value>>> From<T> for SharedParams {
    fn from(params: T) -> Self {
        Self(Arc::new(params.into()))
    }
}

impl FromIterator<(String, Value)> for SharedParams {
    fn from_iter<I: IntoIterator<Item = (String, Value)>>(params: I) -> Self {
        BTreeMap::from_iter(params).into()
    }
}

impl IntoIterator for SharedParams {
    type Item = (String, Value);
    type IntoIter = btree_map::IntoIter<String, Value>;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).into_iter()
    }
}

impl Serialize for SharedParams {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.as_ref().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SharedParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from)
    }
}
