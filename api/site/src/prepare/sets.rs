//! Several sets can write fields of one object. None of them takes back or changes a field of another one.

use muster_input::merge::{Digest, MergedFields, join};
use muster_storage::model::{AppliedField, AppliedFields};
use serde_json::Value;

/// The fields of `own` that another set does not have too.
pub fn subtract(own: AppliedFields, other: &AppliedFields) -> AppliedFields {
    let left = own.into_iter().filter_map(|(name, field)| {
        let field = match (field, other.get(&name)) {
            (field, None) => field,
            (AppliedField::Fields(own), Some(AppliedField::Fields(other))) => {
                AppliedField::Fields(Some(subtract(own, other)).filter(|left| !left.is_empty())?)
            }
            (_, Some(_)) => return None,
        };
        Some((name, field))
    });
    left.collect()
}

/// One map of an object: in the file, as it is stored, and as it would be written.
#[derive(Clone, Copy)]
pub struct Versions<'a> {
    pub file: Option<&'a MergedFields>,
    pub stored: Option<&'a MergedFields>,
    pub written: Option<&'a MergedFields>,
}

/// The fields of another set to which this apply would give a different value. If the key of their digests was
/// rotated away, the stored value counts as the one of the other set.
pub fn contested(
    other: &AppliedFields,
    digest: Option<Digest<'_>>,
    versions: Versions<'_>,
    path: &str,
) -> Vec<String> {
    let mut found = Vec::new();
    for (name, field) in other {
        let path = join(path, name);
        let values = [versions.file, versions.stored, versions.written].map(|map| map?.get(name));
        match field {
            AppliedField::Fields(inner) => {
                let [file, stored, written] = values.map(|value| value?.as_object());
                found.extend(contested(
                    inner,
                    digest,
                    Versions {
                        file,
                        stored,
                        written,
                    },
                    &path,
                ));
            }
            AppliedField::Value(theirs) => {
                let [file, stored, written] = values;
                let differs = match digest {
                    Some(digest) => digest(&path, written.unwrap_or(&Value::Null)) != *theirs,
                    None => written != stored,
                };
                if differs && (file.is_some() || written != stored) {
                    found.push(path);
                }
            }
        }
    }
    found
}
