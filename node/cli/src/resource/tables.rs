//! The tables of those kinds whose fields alone would tell people little.

use indicatif::HumanBytes;
use serde_json::{Value, json};

use crate::output::{Layout, plain};

/// A table that is made from whole objects.
pub struct ObjectTable {
    columns: &'static [&'static str],
    /// What `-o wide` adds.
    wide: &'static [&'static str],
    /// Adds or rewrites the fields of a row.
    pub rewrite: fn(&mut Value),
}

impl ObjectTable {
    pub fn of(resource: &str) -> Option<Self> {
        Some(match resource {
            "params" => Self {
                columns: &["name", "type", "default", "description"],
                wide: &["schema"],
                rewrite: param,
            },
            "profiles" => Self {
                columns: &["name", "params", "updated_at"],
                wide: &["description"],
                rewrite: profile,
            },
            "artifacts" => Self {
                columns: &["path", "size", "stored_on", "missing_on", "updated_at"],
                wide: &["sha256"],
                rewrite: artifact,
            },
            "bootenvs" => Self {
                columns: &["name", "installs", "description", "available", "problems"],
                wide: &["system", "kernel", "initrds"],
                rewrite: bootenv,
            },
            _ => return None,
        })
    }

    pub fn columns(&self) -> Vec<&'static str> {
        [
            self.columns,
            if Layout::chosen().is_wide {
                self.wide
            } else {
                &[]
            },
        ]
        .concat()
    }
}

fn param(row: &mut Value) {
    let kind = match (&row["schema"]["enum"], &row["schema"]["type"]) {
        (Value::Array(_), _) => "choice".to_owned(),
        (_, Value::Null) => "any".to_owned(),
        (_, kind) => plain(kind),
    };
    row["type"] = if row["secure"] == true {
        format!("secure {kind}")
    } else {
        kind
    }
    .into();
}

fn profile(row: &mut Value) {
    let names = row["params"]
        .as_object()
        .map(|params| params.keys().collect::<Vec<_>>());
    row["params"] = json!(names);
}

fn artifact(row: &mut Value) {
    row["size"] = row["size"]
        .as_u64()
        .map(|size| HumanBytes(size).to_string())
        .into();
    row["stored_on"] = row["holders"].take();
    row["missing_on"] = row["missing"].take();
}

fn bootenv(row: &mut Value) {
    row["installs"] = (row["installs"] == true).into();
}
