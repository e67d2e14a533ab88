//! Tells whether a value is still the one that an apply wrote, without storing the value. Also works for secrets.

use std::collections::BTreeMap;

use muster_input::merge::MergedFields;
use muster_raft::{Cluster, Digester, Keyring, Purpose};
use muster_storage::model::{BIOS_PARAM, Bmc, Object, ObjectKind, Sealed, Webhook, bios_passwords};
use muster_storage::state::Owner;
use serde_json::{Value, json};

/// The keys of the cluster, to decrypt secrets and to make digests.
pub struct Digests {
    keyring: Option<Keyring>,
    digesters: BTreeMap<u32, Digester>,
}

impl Digests {
    /// Takes the current keys.
    pub fn new(cluster: &Cluster) -> Self {
        let keyring = cluster.keyring().ok();
        let digesters = keyring
            .as_ref()
            .and_then(|keyring| keyring.digesters(Purpose::Applied).ok());
        Self {
            digesters: digesters.unwrap_or_default(),
            keyring,
        }
    }

    /// The number of the key for new digests.
    pub fn newest(&self) -> u32 {
        self.digesters.keys().next_back().copied().unwrap_or(0)
    }

    /// Makes digests of the fields of one object, by their paths. Equal values in other fields have other digests.
    /// `None` when the cluster no longer has that key.
    pub fn of(
        &self,
        kind: ObjectKind,
        key: &str,
        by: u32,
    ) -> Option<impl Fn(&str, &Value) -> u64 + use<>> {
        let digester = self.digesters.get(&by)?.clone();
        let place = format!("{kind} {key}");
        Some(move |path: &str, value: &Value| {
            let mut text = format!("{place}\0{path}\0");
            write_sorted(value, &mut text);
            digester.digest(text.as_bytes())
        })
    }

    /// As [`Self::look_into`], for an object without any settings.
    pub fn look_into_blank(&self, kind: ObjectKind) -> MergedFields {
        self.look_into(&kind.blank())
    }

    /// Whether two objects with the same kind and key are equal, encrypted or not.
    pub fn are_same(&self, one: &Object, other: &Object) -> bool {
        let open = |object| self.open(object, object, |secret| secret);
        open(one) == open(other)
    }

    /// The fields of an object without its key, with its secrets decrypted: only to compare them, never to show
    /// them. A secret counts as one value, because the names in it are secret too. So a map becomes the only
    /// item of a list.
    pub fn look_into(&self, object: &Object) -> MergedFields {
        self.look_into_change(object, object)
    }

    /// As [`Self::look_into`] for `new`, but secrets that were encrypted anew differ from all other values. So a
    /// comparison with `old` does not tell whether they are the same.
    pub fn look_into_change(&self, old: &Object, new: &Object) -> MergedFields {
        self.open(old, new, |secret| match secret {
            Value::Object(map) => json!([map]),
            value => value,
        })
    }

    /// Decrypts those secrets of `object` that `old` has in the same form.
    fn open(&self, old: &Object, object: &Object, shown: fn(Value) -> Value) -> MergedFields {
        let (kind, key) = (object.kind(), object.key());
        let kept: BTreeMap<_, _> = old.sealed().collect();
        let open = |param: &str, sealed: &Sealed| {
            let place = Owner { kind, key: &key }.place(param);
            let keyring = self
                .keyring
                .as_ref()
                .filter(|_| kept.get(param) == Some(&sealed));
            let opened = keyring.and_then(|keyring| {
                let text = keyring.open_sealed(Purpose::Params, sealed, &place).ok()?;
                serde_json::from_slice(&text).ok()
            });
            // A secret that cannot be decrypted is still equal to itself.
            opened.map_or_else(|| sealed.octets.to_string().into(), shown)
        };
        let mut fields = object.fields();
        fields.retain(|name, _| name != kind.key_field() && !name.ends_with("sealed"));
        if kind == ObjectKind::Machine {
            // It identifies the machine, like the key.
            fields.remove("uuid");
        }
        if let Some((bmc, sealed)) = fields
            .get_mut("bmc")
            .and_then(Value::as_object_mut)
            .zip(object.bmc().and_then(|it| it.password_sealed.as_ref()))
        {
            bmc.remove("password_sealed");
            bmc.insert("password".to_owned(), open(Bmc::SEALED_NAME, sealed));
        }
        let sealed = object
            .sealed()
            .filter(|(name, _)| *name != Bmc::SEALED_NAME)
            .map(|(name, sealed)| (name.to_owned(), open(name, sealed)));
        if let Object::Param(_) = object {
            fields.extend(sealed.map(|(_, value)| ("default".to_owned(), value)));
        } else if let Some(params) = fields.get_mut("params").and_then(Value::as_object_mut) {
            for (name, value) in sealed {
                if let Some(setting) = bios_passwords::setting_of(&name) {
                    bios_passwords::insert(params.get_mut(BIOS_PARAM), setting, value);
                } else {
                    params.insert(name, value);
                }
            }
        } else {
            fields.extend(sealed);
        }
        if let Object::Webhook(webhook) = object {
            gather_headers(webhook, &mut fields);
        }
        fields
    }
}

/// Moves the decrypted headers of a webhook into the map in which people write them.
fn gather_headers(webhook: &Webhook, fields: &mut MergedFields) {
    for (name, _) in webhook.sealed_headers() {
        if let Some(value) = fields.remove(&Webhook::sealed_name(name)) {
            fields.entry("headers").or_insert(Value::Null)[name] = value;
        }
    }
}

/// Writes JSON with sorted fields, so that equal values give equal texts.
fn write_sorted(value: &Value, text: &mut String) {
    match value {
        Value::Object(fields) => {
            let sorted: BTreeMap<&String, &Value> = fields.iter().collect();
            text.push('{');
            for (name, value) in sorted {
                text.push_str(&Value::from(name.as_str()).to_string());
                text.push(':');
                write_sorted(value, text);
                text.push(',');
            }
            text.push('}');
        }
        Value::Array(items) => {
            text.push('[');
            for item in items {
                write_sorted(item, text);
                text.push(',');
            }
            text.push(']');
        }
        plain => text.push_str(&plain.to_string()),
    }
}
