//! The objects that an object names. They may not exist.

use std::borrow::Cow;
use std::fmt;

use super::{Bootenv, ObjectKind, Role};
use crate::values::{Bmc, Loaders, Platform};

/// Another object, as an object names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference<'a> {
    /// Its kind.
    pub kind: ObjectKind,
    /// Its key. For a machine this is its UUID.
    pub key: Cow<'a, str>,
    /// Whether it cannot be deleted while an object names it.
    pub is_needed: bool,
    /// The platform that loads it, if it is a loader.
    pub loader_of: Option<Platform>,
}

/// Says that the object does not exist.
impl fmt::Display for Reference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, key, .. } = self;
        match kind {
            ObjectKind::Artifact => write!(f, "artifact `{key}` has not been uploaded"),
            kind => write!(f, "{kind} `{key}` does not exist"),
        }
    }
}

impl<'a> Reference<'a> {
    /// An object that cannot be deleted while this one names it.
    pub fn needed(kind: ObjectKind, key: &'a str) -> Self {
        debug_assert!(kind.can_be_needed(), "see `Kind::CAN_BE_NEEDED`");
        Self {
            kind,
            key: key.into(),
            is_needed: true,
            loader_of: None,
        }
    }

    /// A bootenv, unless it is built in.
    pub fn to_bootenv(name: &'a str, is_needed: bool) -> Option<Self> {
        (!Bootenv::is_built_in(name)).then(|| Self {
            is_needed,
            ..Self::needed(ObjectKind::Bootenv, name)
        })
    }

    /// The power driver of a machine, if it has one.
    pub fn to_driver(bmc: Option<&'a Bmc>) -> Option<Self> {
        Some(Self::needed(ObjectKind::PowerDriver, bmc?.driver.as_ref()?))
    }

    /// Roles, unless they are built in.
    pub fn to_roles(names: impl Iterator<Item = &'a String>) -> impl Iterator<Item = Self> {
        names
            .filter(|name| !Role::is_built_in(name))
            .map(|name| Self::needed(ObjectKind::Role, name))
    }

    /// Loaders that are uploaded files.
    pub fn to_loaders(loaders: &'a Loaders) -> impl Iterator<Item = Self> {
        let uploaded = loaders.uploaded();
        uploaded.map(|(platform, path)| Self {
            loader_of: Some(platform),
            is_needed: false,
            ..Self::needed(ObjectKind::Artifact, path)
        })
    }
}
