//! Says what an export leaves out, so that nobody takes it for a backup.

use std::collections::BTreeMap;

use muster_input::secrets;
use muster_model::{HIDDEN, ObjectKind, User};
use muster_types::fields::{CLAIM, LOCKED, MAINTENANCE, PARTIAL, RETIRED};
use serde_json::{Map, Value};

/// What an export has met and not written.
#[derive(Default)]
pub struct Omissions {
    /// Whether the user may be unable to read some objects of the other kinds.
    pub is_limited: bool,
    /// The plurals of the kinds that the user may not read at all.
    pub unread: Vec<&'static str>,
    /// For each pool, how many machines are in it.
    members: BTreeMap<String, usize>,
    with_secrets: usize,
    artifacts: usize,
    locks: usize,
    in_maintenance: usize,
    retired: usize,
    sso_users: usize,
    partial: usize,
}

impl Omissions {
    /// Counts what is not exported of an object as the cluster shows it.
    pub fn count_shown(&mut self, kind: ObjectKind, object: &Value) {
        if let Some(pool) = object[CLAIM]["pool"].as_str() {
            *self.members.entry(pool.to_owned()).or_default() += 1;
        }
        self.locks += usize::from(object[LOCKED].is_object());
        self.artifacts += usize::from(kind == ObjectKind::Artifact);
        let name = object["name"].as_str().unwrap_or_default();
        self.sso_users += usize::from(kind == ObjectKind::User && name.starts_with(User::PERSON));
    }

    /// Counts the maintenance and retirement marks of machines.
    pub fn count_marks(&mut self, machines: &[Value]) {
        for machine in machines {
            self.in_maintenance += usize::from(machine[MAINTENANCE].is_object());
            self.retired += usize::from(machine[RETIRED].is_object());
        }
    }

    /// Counts what an exported object lacks.
    pub fn count_exported(&mut self, object: &Map<String, Value>) {
        let has_password = object.get("robot") == Some(&Value::Bool(false));
        let maps = object.values().filter_map(Value::as_object);
        let has_hidden =
            |map: &Map<String, Value>| map.keys().any(|name| secrets::is_hidden(map, name));
        self.with_secrets += usize::from(has_password || maps.chain([object]).any(has_hidden));
        self.partial += usize::from(object.contains_key(PARTIAL));
    }

    /// Prints them on standard error.
    pub fn tell(&self) {
        eprintln!("muster: the export leaves out:");
        for line in self.of_site().into_iter().chain(self.of_user()) {
            eprintln!("  - {line}");
        }
    }

    fn of_site(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.with_secrets > 0 {
            lines.push(format!(
                "the passwords and the `{HIDDEN}` values of {}; give them to another cluster with --secrets",
                counted(self.with_secrets, "object")
            ));
        }
        if self.artifacts > 0 {
            let artifacts = counted(self.artifacts, "artifact");
            lines.push(format!("the contents of {artifacts}"));
        }
        for (pool, count) in &self.members {
            lines.push(format!(
                "the {} of pool `{pool}`; add machines to it with `muster machines offer`",
                counted(*count, "member")
            ));
        }
        for (count, noun) in [
            (self.locks, "lock"),
            (self.in_maintenance, "maintenance mark"),
            (self.retired, "retirement mark"),
        ] {
            lines.extend((count > 0).then(|| counted(count, noun)));
        }
        if self.sso_users > 0 {
            let users = counted(self.sso_users, "SSO user");
            lines.push(format!("{users}, and roles given to them by name"));
        }
        lines.push(
            "leases, claims, installs, jobs, hardware reports, tokens, sets and the audit log; a backup has them"
                .to_owned(),
        );
        lines
    }

    fn of_user(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.unread.is_empty() {
            let kinds = self.unread.join(", ");
            lines.push(format!("the kinds that you may not read: {kinds}"));
        }
        if self.partial > 0 {
            lines.push(format!(
                "the fields that you may not read of {}, marked `{PARTIAL}: true`",
                counted(self.partial, "object")
            ));
        }
        if self.is_limited {
            lines.push(
                "any object that your roles hide; an administrator's apply with --prune could delete those"
                    .to_owned(),
            );
        }
        lines
    }
}

fn counted(count: usize, noun: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{ending}")
}
