//! What a file says of an object, put over what there is: maps field by field, all else as one value.

use std::collections::BTreeSet;

use muster_model::{AppliedField, AppliedFields};
use serde_json::{Map, Value};

/// Fields of an object, or of a map in it.
pub type MergedFields = Map<String, Value>;

/// Whether a field is one value, also when that is a map: a param's schema and default. Of two schemas that
/// are mixed comes one that nothing fits.
fn is_one_value(path: &str) -> bool {
    matches!(path, "schema" | "default")
}

/// Whether null is a value in this map: elsewhere it says that there is none.
fn holds_null(path: &str) -> bool {
    path == "params" || path.starts_with("params.")
}

/// Writes what the file names into an object, and takes out what the last apply wrote and the file no
/// longer names. Everything else stays as it is.
pub fn merge(known: &mut MergedFields, file: &MergedFields, last: Option<&AppliedFields>) {
    merge_map(known, file, last, "");
}

fn merge_map(
    known: &mut MergedFields,
    file: &MergedFields,
    last: Option<&AppliedFields>,
    path: &str,
) {
    let nulls = holds_null(path);
    for (name, said) in file {
        let path = join(path, name);
        if said.is_null() && !nulls {
            match known.get_mut(name) {
                // `labels:` with nothing below it names no label.
                Some(Value::Object(inner)) if !is_one_value(&path) => {
                    merge_map(inner, &MergedFields::new(), fields_in(last, name), &path);
                }
                _ => {
                    known.remove(name);
                }
            }
            continue;
        }
        match (said, known.get_mut(name)) {
            (said, _) if is_one_value(&path) => {
                known.insert(name.clone(), said.clone());
            }
            (Value::Object(said), Some(Value::Object(inner))) => {
                merge_map(inner, said, fields_in(last, name), &path);
            }
            (Value::Object(said), _) => {
                let mut inner = MergedFields::new();
                merge_map(&mut inner, said, None, &path);
                known.insert(name.clone(), inner.into());
            }
            (said, _) => {
                known.insert(name.clone(), said.clone());
            }
        }
    }
    for (name, wrote) in last.into_iter().flatten() {
        if !file.contains_key(name) {
            take(known, name, wrote);
        }
    }
}

/// What the last apply wrote into a map.
fn fields_in<'a>(last: Option<&'a AppliedFields>, name: &str) -> Option<&'a AppliedFields> {
    match last?.get(name)? {
        AppliedField::Fields(fields) => Some(fields),
        AppliedField::Value(_) => None,
    }
}

/// Takes out what an apply wrote, and leaves what others put beside it.
fn take(known: &mut MergedFields, name: &str, wrote: &AppliedField) {
    if let (Some(Value::Object(inner)), AppliedField::Fields(fields)) = (known.get_mut(name), wrote)
    {
        for (name, wrote) in fields {
            take(inner, name, wrote);
        }
        if !inner.is_empty() {
            return;
        }
    }
    known.remove(name);
}

/// Makes a digest of the value of a field.
pub type Digest<'a> = &'a dyn Fn(&str, &Value) -> u64;

/// What the next apply is to know of this one: the fields that the file names, with digests of the
/// values that they have now. Names are told only of what is a map in the object, too: a secret is none.
pub fn remembered(
    file: &MergedFields,
    written: &MergedFields,
    digest: Digest<'_>,
) -> AppliedFields {
    remembered_of(file, written, "", digest)
}

fn remembered_of(
    file: &MergedFields,
    written: &MergedFields,
    path: &str,
    digest: Digest<'_>,
) -> AppliedFields {
    let nulls = holds_null(path);
    let named = file.iter().filter(|(_, said)| nulls || !said.is_null());
    let fields = named.map(|(name, said)| {
        let path = join(path, name);
        // Maps of an object that are empty may be absent.
        let none = Value::Object(MergedFields::new());
        let value = written.get(name).or(said.is_object().then_some(&none));
        let field = match (said, value) {
            (Value::Object(said), Some(Value::Object(inner))) if !is_one_value(&path) => {
                AppliedField::Fields(remembered_of(said, inner, &path, digest))
            }
            (_, value) => AppliedField::Value(digest(&path, value.unwrap_or(&Value::Null))),
        };
        (name.clone(), field)
    });
    fields.collect()
}

/// Of what was read from the cluster, edited and applied, that which is remembered: what the last apply
/// wrote, and what the edit changed. The rest is still of those who wrote it. `is_comparable` tells whether
/// the digests of the last apply are still good.
pub fn edited(
    named: AppliedFields,
    last: Option<&AppliedFields>,
    is_comparable: bool,
    known: &MergedFields,
    written: &MergedFields,
) -> AppliedFields {
    let kept = named.into_iter().filter_map(|(name, field)| {
        let (old, new) = (known.get(&name), written.get(&name));
        let before = last.and_then(|last| last.get(&name));
        let field = match (field, old, new) {
            (AppliedField::Fields(inner), Some(Value::Object(old)), Some(Value::Object(new))) => {
                let inner = edited(inner, fields_in(last, &name), is_comparable, old, new);
                (before.is_some() || !inner.is_empty()).then_some(AppliedField::Fields(inner))
            }
            (field, old, new) if old != new => Some(field),
            // Others may have changed it since, which the next apply of the site's file tells.
            (_, _, _) if is_comparable => before.cloned(),
            (field, _, _) => before.map(|_| field),
        };
        Some((name, field?))
    });
    kept.collect()
}

/// A field that an apply changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedChange {
    /// Its path, by points.
    pub field: String,
    /// Whether others have changed it since the last apply.
    pub over_others: bool,
    /// Whether the file does not name it: the last one did.
    pub taken_back: bool,
}

/// What was there before an apply.
pub struct Before<'a> {
    /// What the file says.
    pub file: &'a MergedFields,
    /// What the last one wrote; none if that is not known.
    pub last: Option<&'a AppliedFields>,
    /// An object in which nothing was said.
    pub blank: &'a MergedFields,
    /// As for [`remembered`].
    pub digest: Digest<'a>,
}

/// The fields that differ.
pub fn changes(
    known: &MergedFields,
    written: &MergedFields,
    before: &Before<'_>,
) -> Vec<MergedChange> {
    let mut found = Vec::new();
    compare(known, written, before, "", &mut found);
    found
}

/// The names of the fields that differ.
pub fn changed_fields(known: &MergedFields, written: &MergedFields) -> Vec<String> {
    let none = &MergedFields::new();
    let before = Before {
        file: none,
        last: None,
        blank: none,
        digest: &|_, _| 0,
    };
    let changes = changes(known, written, &before).into_iter();
    changes.map(|change| change.field).collect()
}

fn compare(
    known: &MergedFields,
    written: &MergedFields,
    before: &Before<'_>,
    path: &str,
    found: &mut Vec<MergedChange>,
) {
    let names: BTreeSet<&String> = known.keys().chain(written.keys()).collect();
    for name in names {
        let (old, new) = (known.get(name), written.get(name));
        if old == new {
            continue;
        }
        let wrote = before.last.and_then(|last| last.get(name));
        let field = join(path, name);
        let none = MergedFields::new();
        let maps = match (old, new) {
            _ if is_one_value(&field) => None,
            (Some(Value::Object(old)), Some(Value::Object(new))) => Some((old, new)),
            // Of an object's own maps each field is named, also when there was none before.
            (None, Some(Value::Object(new))) if path.is_empty() => Some((&none, new)),
            (Some(Value::Object(old)), None) if path.is_empty() => Some((old, &none)),
            _ => None,
        };
        if let Some((old, new)) = maps {
            let inner = Before {
                file: map_in(before.file, name).unwrap_or(&none),
                last: before.last.map(|_| match wrote {
                    Some(AppliedField::Fields(fields)) => fields,
                    _ => EMPTY,
                }),
                blank: map_in(before.blank, name).unwrap_or(&none),
                digest: before.digest,
            };
            compare(old, new, &inner, &field, found);
            continue;
        }
        let untouched = match (old, wrote) {
            (old, None) => match before.blank.get(name) {
                Some(blank) => old.is_none_or(|it| it == blank),
                // A file may have emptied a list that is usually absent.
                None => old.is_none_or(|it| it.as_array().is_some_and(Vec::is_empty)),
            },
            (old, Some(wrote)) => is_as_written(old, wrote, &field, before.digest),
        };
        found.push(MergedChange {
            field,
            over_others: before.last.is_some() && !untouched,
            taken_back: !before.file.contains_key(name),
        });
    }
}

const EMPTY: &AppliedFields = &AppliedFields::new();

/// Whether a field has the value that the last apply wrote.
fn is_as_written(
    value: Option<&Value>,
    wrote: &AppliedField,
    path: &str,
    digest: Digest<'_>,
) -> bool {
    match (value, wrote) {
        (Some(Value::Object(value)), AppliedField::Fields(fields)) => {
            let same = |(name, value): (&String, &Value)| {
                let wrote = fields.get(name);
                wrote.is_some_and(|it| is_as_written(Some(value), it, &join(path, name), digest))
            };
            value.len() == fields.len() && value.iter().all(same)
        }
        // A map that has become a secret since: nothing more is known of what was written.
        (Some(Value::Array(_)), AppliedField::Fields(fields)) if fields.is_empty() => true,
        (value, AppliedField::Value(wrote)) => {
            digest(path, value.unwrap_or(&Value::Null)) == *wrote
        }
        (_, AppliedField::Fields(fields)) => value.is_none() && fields.is_empty(),
    }
}

/// The fields that somebody set and the file does not name.
pub fn left(written: &MergedFields, file: &MergedFields, blank: &MergedFields) -> Vec<String> {
    let mut found = Vec::new();
    left_in(written, file, blank, "", &mut found);
    // Nodes write this one.
    found.retain(|field| !field.ends_with(muster_model::DISKLESS_HOST_KEY));
    found
}

fn left_in(
    written: &MergedFields,
    file: &MergedFields,
    blank: &MergedFields,
    path: &str,
    found: &mut Vec<String>,
) {
    let none = MergedFields::new();
    for (name, value) in written {
        let (field, said) = (join(path, name), file.get(name));
        let maps = match (value, said) {
            _ if is_one_value(&field) => None,
            (Value::Object(value), Some(Value::Object(said))) => Some((value, said)),
            (Value::Object(value), None) if path.is_empty() => Some((value, &none)),
            _ => None,
        };
        match maps {
            Some((value, said)) => {
                let blank = map_in(blank, name).unwrap_or(&none);
                left_in(value, said, blank, &field, found);
            }
            None if said.is_none() && Some(value) != blank.get(name) => found.push(field),
            None => {}
        }
    }
}

fn map_in<'a>(fields: &'a MergedFields, name: &str) -> Option<&'a MergedFields> {
    fields.get(name)?.as_object()
}

/// The path of a field inside the field at `path`.
pub fn join(path: &str, name: &str) -> String {
    match path {
        "" => name.to_owned(),
        path => format!("{path}.{name}"),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fields(value: Value) -> MergedFields {
        value.as_object().unwrap().clone()
    }

    fn digest(path: &str, value: &Value) -> u64 {
        // Enough to tell the few values here apart.
        let text = format!("{path}{value}").into_bytes();
        text.iter()
            .fold(7, |sum, octet| sum * 31 % 1_000_003 + u64::from(*octet))
    }

    #[test]
    fn a_file_changes_what_it_names_and_takes_back_what_it_named() {
        // (the last file, what others made of it, the file, what comes of it)
        let cases = [
            (
                json!({"labels": {"a": "1", "b": "2"}}),
                json!({"labels": {"a": "1", "b": "2", "c": "3"}, "bootenv": "x"}),
                json!({"labels": {"a": "9"}}),
                json!({"labels": {"a": "9", "c": "3"}, "bootenv": "x"}),
            ),
            (
                json!({"labels": {"a": "1"}, "profiles": ["p"]}),
                json!({"labels": {"a": "1"}, "profiles": ["p", "q"]}),
                json!({}),
                json!({}),
            ),
            // A map of others stays, also when it was empty in the file.
            (
                json!({"labels": {}}),
                json!({"labels": {"c": "3"}}),
                json!({}),
                json!({"labels": {"c": "3"}}),
            ),
            (
                json!({"labels": {"a": "1"}}),
                json!({"labels": {"a": "1", "c": "3"}}),
                json!({"labels": null}),
                json!({"labels": {"c": "3"}}),
            ),
            // A list is one value, and so is what is in it.
            (
                json!({"classes": [{"name": "a"}]}),
                json!({"classes": [{"name": "a", "lease_secs": 9}, {"name": "b"}]}),
                json!({"classes": [{"name": "a"}]}),
                json!({"classes": [{"name": "a"}]}),
            ),
            // Null is a value of a param, and nowhere else.
            (
                json!({}),
                json!({"kernel": "k", "params": {"a": 1}, "options": {"6": "x"}}),
                json!({"kernel": null, "params": {"a": null, "b": {"c": null}}, "options": {"6": null}}),
                json!({"params": {"a": null, "b": {"c": null}}, "options": {}}),
            ),
            (
                json!({"params": {"net": {"dns": "a", "ntp": "b"}}}),
                json!({"params": {"net": {"dns": "a", "ntp": "b", "mtu": 9000}}}),
                json!({"params": {"net": {"dns": "a"}}}),
                json!({"params": {"net": {"dns": "a", "mtu": 9000}}}),
            ),
            // A param's schema and default are one value each; a machine's params are not, whatever they are
            // called.
            (
                json!({"default": {"a": 1}}),
                json!({"default": {"a": 1, "b": 2}, "schema": {"enum": ["red"]}}),
                json!({"default": {"c": null}, "schema": {"type": "integer"}}),
                json!({"default": {"c": null}, "schema": {"type": "integer"}}),
            ),
            (
                json!({"default": {"a": 1}}),
                json!({"default": {"a": 1, "b": 2}, "schema": {"enum": ["red"]}}),
                json!({"schema": null}),
                json!({}),
            ),
            (
                json!({}),
                json!({"params": {"schema": {"a": 1}}}),
                json!({"params": {"schema": {"b": 1}}}),
                json!({"params": {"schema": {"a": 1, "b": 1}}}),
            ),
            // What was a map and is hidden now, as it has become a secret.
            (
                json!({"params": {"net": {"dns": "a"}}}),
                json!({"params": {"net": "<secure>"}}),
                json!({"params": {}}),
                json!({"params": {}}),
            ),
        ];
        for (last, known, file, expected) in cases {
            let last = fields(last);
            let last = remembered(&last, &last, &digest);
            let mut merged = fields(known);
            merge(&mut merged, &fields(file.clone()), Some(&last));
            assert_eq!(Value::Object(merged), expected, "{file}");
        }
    }

    #[test]
    fn of_an_edited_copy_what_was_edited_is_remembered() {
        let known = fields(
            json!({"bootenv": "a", "labels": {"x": "1", "y": "1"}, "profiles": ["p"],
            "params": {"net": {"mtu": 1}}}),
        );
        let copy = fields(
            json!({"bootenv": "a", "labels": {"x": "1", "y": "2"}, "profiles": ["p"],
            "params": {"net": {"mtu": 1, "dns": "d"}}}),
        );
        let last = fields(json!({"profiles": ["q"]}));
        let last = remembered(&last, &last, &digest);
        let named = remembered(&copy, &copy, &digest);
        let kept = |is_comparable| edited(named.clone(), Some(&last), is_comparable, &known, &copy);
        // What others have made of it since is told from what the last apply wrote, as long as that can be.
        for (is_comparable, profile) in [(true, "q"), (false, "p")] {
            let expected = fields(json!({"labels": {"y": "2"}, "profiles": [profile],
                "params": {"net": {"dns": "d"}}}));
            let expected = remembered(&expected, &expected, &digest);
            assert_eq!(kept(is_comparable), expected);
        }
    }

    #[test]
    fn a_change_of_others_is_told_from_one_of_the_file() {
        let blank = fields(json!({"bootenv": "local", "profiles": []}));
        let last = fields(json!({"bootenv": "a", "labels": {"x": "1", "y": "1", "z": "1"}}));
        let last = remembered(&last, &last, &digest);
        let known = fields(json!({"bootenv": "a", "profiles": [], "kernel": "k",
            "labels": {"x": "2", "y": "1", "w": "1"}}));
        let written = fields(json!({"bootenv": "b", "profiles": ["p"], "kernel": "l",
            "labels": {"x": "1", "y": "2", "z": "1", "w": "2", "v": "1"}}));
        let changes = |last| {
            let before = Before {
                file: &written,
                last,
                blank: &blank,
                digest: &digest,
            };
            let changes = changes(&known, &written, &before).into_iter();
            changes
                .map(|change| (change.field, change.over_others))
                .collect::<Vec<_>>()
        };
        let expected = [
            ("bootenv", false),
            ("kernel", true),
            ("labels.v", false),
            ("labels.w", true),
            ("labels.x", true),
            ("labels.y", false),
            ("labels.z", true),
            ("profiles", false),
        ];
        let named =
            |over: bool| expected.map(|(field, by_others)| (field.to_owned(), over && by_others));
        assert_eq!(changes(Some(&last)), named(true));
        assert_eq!(changes(None), named(false), "nobody knows who it was");
    }

    #[test]
    fn what_others_set_is_left_and_what_nobody_set_is_not_named() {
        let blank = fields(json!({"bootenv": "local", "profiles": [], "kernel": null}));
        let known = fields(
            json!({"bootenv": "local", "profiles": ["p"], "kernel": null,
            "labels": {"a": "1", "b": "1"}, "params": {"c": 1}}),
        );
        let file = fields(json!({"labels": {"a": "1"}}));
        assert_eq!(
            left(&known, &file, &blank),
            ["labels.b", "params.c", "profiles"]
        );
    }
}
