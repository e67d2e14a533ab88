//! What the cluster remembers about the files from which objects were applied.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::{CompactMap, ObjectKind, Revision};

/// The name of a set: the objects and fields that one apply is responsible for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SetName(String);

impl SetName {
    const DEFAULT: &str = "default";

    /// Checks a name.
    pub fn new(name: &str) -> Result<Self, Rejection> {
        check_name("set", name)?;
        match name.contains('/') {
            true => Err(invalid("set", "the name of a set must not contain `/`")),
            false => Ok(Self(name.to_owned())),
        }
    }

    /// Whether this is the set of an apply that names none.
    pub fn is_default(&self) -> bool {
        self.0 == Self::DEFAULT
    }

    /// The key of the row for an object in this set. All rows of one object sort together.
    pub(crate) fn row_key(&self, object: &str) -> String {
        match self.is_default() {
            true => object.to_owned(),
            false => format!("{object}\0{self}"),
        }
    }
}

impl Default for SetName {
    fn default() -> Self {
        Self(Self::DEFAULT.to_owned())
    }
}

impl fmt::Display for SetName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The fields that the last apply of a set wrote into an object. By them, the next apply knows which fields were
/// deleted from the file, and which ones somebody else has changed since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Applied {
    /// Kind of the object.
    pub kind: ObjectKind,
    /// Its key.
    pub key: String,
    /// The set that was applied.
    #[serde(default, skip_serializing_if = "SetName::is_default")]
    pub set: SetName,
    /// The number of the key in the keyring with which the digests were computed.
    pub digested_by: u32,
    /// The fields of the file.
    pub fields: AppliedFields,
    /// The bootenv, if the object is a machine and its file has one. An install changes this field too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootenv: Option<AppliedBootenv>,
    /// The name of the file, without its directory, if the client has said it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Whether it has left the files of the set, and the prune has kept it because it is in use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pruned: bool,
}

/// The bootenv that a file gave to a machine. It is needed to tell changes by people from changes by an install.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppliedBootenv {
    /// The bootenv in the file. The machine can have another one because of an install.
    pub said: String,
    /// The last install order, if the machine did not have the bootenv that this order gave it. Then this order is not
    /// the reason for the bootenv that the machine has later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Revision>,
}

/// The fields of a file, by name.
pub type AppliedFields = CompactMap<AppliedField>;

/// What an apply wrote into a field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum AppliedField {
    /// The digest of a single value. It is computed with a secret key, so nobody can
    /// find out the value from it, not even by trying.
    Value(u64),
    /// A map. It can also have fields that are not from this file.
    Fields(AppliedFields),
}
