//! Objects as site files have them: without default values, and with their secrets apart.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{HIDDEN, Object, ObjectKind};
use serde_json::{Map, Value, json};

/// Fields that a file must have beside the key, even with their default.
const REQUIRED: [&str; 3] = ["contents", "cidr", "protocol"];

/// An object as a file has it.
pub struct Document {
    pub kind: ObjectKind,
    pub fields: Map<String, Value>,
}

pub struct Documents {
    pub objects: Vec<Document>,
    /// The entries of the file with the secrets.
    pub secrets: Vec<Value>,
}

impl Documents {
    /// `secure` has the params whose values are secrets.
    pub fn of(objects: &[Object], secure: &BTreeSet<String>) -> Self {
        let blanks = BTreeMap::from_iter(ObjectKind::ALL.map(|kind| (kind, kind.blank().fields())));
        let mut documents = Self {
            objects: Vec::new(),
            secrets: Vec::new(),
        };
        for object in objects {
            let kind = object.kind();
            let mut fields = object.fields();
            if let Some(blank) = blanks.get(&kind) {
                drop_defaults(kind, &mut fields, blank);
            }
            let mut secrets = take_secrets(&mut fields, secure);
            if kind == ObjectKind::PowerDriver {
                secrets.extend(take_driver_secrets(&mut fields));
            }
            if let Some(secret) = fields.get_mut("tsig_secret") {
                let secret = std::mem::replace(secret, HIDDEN.into());
                secrets.insert("tsig_secret".to_owned(), secret);
            }
            if !secrets.is_empty() {
                secrets.insert("kind".to_owned(), kind.singular().into());
                secrets.insert("name".to_owned(), object.key().into());
                documents.secrets.push(secrets.into());
            }
            fields.insert("kind".to_owned(), kind.singular().into());
            documents.objects.push(Document { kind, fields });
        }
        documents
    }
}

fn drop_defaults(kind: ObjectKind, fields: &mut Map<String, Value>, blank: &Map<String, Value>) {
    let is_required = |name: &str| name == kind.key_field() || REQUIRED.contains(&name);
    fields.retain(|name, value| is_required(name) || blank.get(name) != Some(&*value));
    for name in ["classes", "dhcp"] {
        if let Some(value) = fields.get_mut(name) {
            drop_empty(value);
        }
    }
}

fn drop_empty(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(drop_empty),
        Value::Object(fields) => fields.retain(|_, inner| {
            drop_empty(inner);
            ![Value::Null, json!([]), json!({})].contains(inner)
        }),
        _ => {}
    }
}

/// Hides the secrets of an object, and returns them in the same structure.
fn take_secrets(fields: &mut Map<String, Value>, secure: &BTreeSet<String>) -> Map<String, Value> {
    let of_params = hide(fields.get_mut("params"), |name| secure.contains(name));
    let of_bmc = hide(fields.get_mut("bmc"), |name| name == "password");
    let mut secrets = Map::new();
    for (outer, hidden) in [("params", of_params), ("bmc", of_bmc)] {
        if !hidden.is_empty() {
            secrets.insert(outer.to_owned(), hidden.into());
        }
    }
    secrets
}

/// The same for the secret of a power driver, and the URLs that an export hides.
fn take_driver_secrets(fields: &mut Map<String, Value>) -> Map<String, Value> {
    let mut exported = fields.clone();
    muster_input::secrets::hide(ObjectKind::PowerDriver, &mut exported);
    fields
        .iter_mut()
        .filter(|(name, value)| *name == "secret" || exported.get(name.as_str()) != Some(&**value))
        .map(|(name, value)| (name.clone(), std::mem::replace(value, HIDDEN.into())))
        .collect()
}

/// Replaces some values of a map with a placeholder, and returns them.
fn hide(map: Option<&mut Value>, is_secret: impl Fn(&str) -> bool) -> Map<String, Value> {
    let mut hidden = Map::new();
    for (name, value) in map.and_then(Value::as_object_mut).into_iter().flatten() {
        if is_secret(name) {
            hidden.insert(name.clone(), std::mem::replace(value, HIDDEN.into()));
        }
    }
    hidden
}
