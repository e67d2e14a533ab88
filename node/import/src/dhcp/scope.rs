//! What clients get in one part of the old server's configuration, and from which statements.

use std::collections::{BTreeMap, btree_map};
use std::net::Ipv4Addr;
use std::ops::{Deref, DerefMut};

use super::clients::Clients;
use crate::report::{Field, SourcePlace};

/// Something that a client can be given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScopeKey {
    /// An empty value takes the option away. Option 67 also fills the field `file`, unless the client gets a `File`.
    Option(u8),
    /// The field `file`, for a source that keeps it apart from option 67.
    File,
    /// Four bytes, as in a packet.
    LeaseSecs,
    NextServer,
    /// Not empty if the client gets no answer. Empty if it gets one, whatever weaker scopes say.
    Ignore,
}

impl ScopeKey {
    /// What the report calls it.
    pub fn field(self) -> Field {
        match self {
            Self::Option(code) => Field::Option(code),
            Self::File => Field::File,
            Self::LeaseSecs => Field::LeaseTime,
            Self::NextServer => Field::NextServer,
            Self::Ignore => Field::Answer,
        }
    }
}

/// Values as they are in a packet, each with the statements that it comes from.
///
/// It is a map too. What is put in that way has no statement, which is right only for the old server's defaults. A
/// statement whose value is taken out, or copied that way, is reported as left out.
#[derive(Clone, Debug, Default)]
pub struct Values {
    bytes: BTreeMap<ScopeKey, Vec<u8>>,
    /// They include those that a later one has overridden, as it did in the old server.
    sources: BTreeMap<ScopeKey, Vec<SourcePlace>>,
}

impl Values {
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets what a statement says. It overrides an earlier value.
    pub fn set(&mut self, key: ScopeKey, value: Vec<u8>, source: &SourcePlace) {
        self.bytes.insert(key, value);
        self.add_source(key, source);
    }

    /// Names a further statement that has a part in a value, such as a sub-option.
    pub fn add_source(&mut self, key: ScopeKey, source: &SourcePlace) {
        self.sources.entry(key).or_default().push(source.clone());
    }

    /// Lets `inner` override these values.
    pub fn add(&mut self, inner: Self) {
        self.bytes.extend(inner.bytes);
        for (key, sources) in inner.sources {
            self.sources.entry(key).or_default().extend(sources);
        }
    }

    /// Takes one value out, with its statements.
    pub fn take(&mut self, key: ScopeKey) -> Self {
        Self {
            bytes: BTreeMap::from_iter(self.bytes.remove_entry(&key)),
            sources: BTreeMap::from_iter(self.sources.remove_entry(&key)),
        }
    }

    /// Gives a value another key.
    pub fn rename(&mut self, from: ScopeKey, to: ScopeKey) {
        if let Some(value) = self.bytes.remove(&from) {
            self.bytes.insert(to, value);
            let sources = self.sources.remove(&from).unwrap_or_default();
            self.sources.entry(to).or_default().extend(sources);
        }
    }

    /// The statements of all values.
    pub fn sources(&self) -> impl Iterator<Item = (ScopeKey, &SourcePlace)> {
        let present = self
            .sources
            .iter()
            .filter(|(key, _)| self.bytes.contains_key(*key));
        present.flat_map(|(key, places)| places.iter().map(move |place| (*key, place)))
    }
}

impl Deref for Values {
    type Target = BTreeMap<ScopeKey, Vec<u8>>;

    fn deref(&self) -> &Self::Target {
        &self.bytes
    }
}

impl DerefMut for Values {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.bytes
    }
}

impl<const N: usize> From<[(ScopeKey, Vec<u8>); N]> for Values {
    fn from(values: [(ScopeKey, Vec<u8>); N]) -> Self {
        Self {
            bytes: BTreeMap::from(values),
            sources: BTreeMap::new(),
        }
    }
}

impl IntoIterator for Values {
    type Item = (ScopeKey, Vec<u8>);
    type IntoIter = btree_map::IntoIter<ScopeKey, Vec<u8>>;

    fn into_iter(self) -> Self::IntoIter {
        self.bytes.into_iter()
    }
}

impl<'a> IntoIterator for &'a mut Values {
    type Item = (&'a ScopeKey, &'a mut Vec<u8>);
    type IntoIter = btree_map::IterMut<'a, ScopeKey, Vec<u8>>;

    fn into_iter(self) -> Self::IntoIter {
        self.bytes.iter_mut()
    }
}

/// What some clients get.
#[derive(Clone, Debug)]
pub struct ScopeRule {
    /// For its class. It need not be unique.
    pub name: Option<String>,
    pub clients: Clients,
    pub values: Values,
    /// The statement with the condition.
    pub place: SourcePlace,
}

/// What all clients of something get, and what some get instead. The first rule that sets something counts.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    pub values: Values,
    pub rules: Vec<ScopeRule>,
}

impl Scope {
    /// Sets a lease time that no statement of the ledger says.
    pub fn set_secs(&mut self, secs: u32) {
        self.values
            .insert(ScopeKey::LeaseSecs, secs.to_be_bytes().to_vec());
    }

    /// Sets addresses that no statement of the ledger says, unless there are none.
    pub fn set_addresses(&mut self, key: ScopeKey, addresses: &[Ipv4Addr]) {
        if !addresses.is_empty() {
            let bytes = addresses.iter().flat_map(Ipv4Addr::octets).collect();
            self.values.insert(key, bytes);
        }
    }

    /// Lets what `inner` says override what this says.
    pub fn add(&mut self, inner: Self) {
        for key in inner.values.keys() {
            for rule in self
                .rules
                .iter_mut()
                .filter(|it| it.values.contains_key(key))
            {
                // Its statements stay in the scope, as overridden ones.
                self.values.add(rule.values.take(*key));
                self.values.add_source(*key, &rule.place);
            }
        }
        if !inner.values.is_empty() {
            self.rules.retain(|rule| !rule.values.is_empty());
        }
        self.rules.splice(0..0, inner.rules);
        self.values.add(inner.values);
    }
}
