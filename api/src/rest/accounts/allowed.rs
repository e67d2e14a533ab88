//! Tells a client all that its user may do, so that no client has to read the rules of roles.

mod pooled;

use std::collections::BTreeSet;

use axum::{Json, extract};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, TargetPart, Verb};
use muster_storage::model::{Machine, Role};
use muster_types::access::{self as api, AllowedOn, AllowedVerbs};
use muster_types::fields::{LOCKED, MAINTENANCE, RETIRED};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;

/// The fields of a machine that people change by themselves, without the rest of it.
const MACHINE_FIELDS: [&str; 8] = [
    "bmc",
    "bootenv",
    "labels",
    "params",
    "profiles",
    LOCKED,
    MAINTENANCE,
    RETIRED,
];

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_PERMISSIONS, list);
}

async fn list(
    extract::State(app): extract::State<SharedApp>,
    access: Access,
) -> Json<AllowedVerbs> {
    let permissions = &access.permissions;
    // Each limited permission is checked on each machine, and writes must not wait for that.
    let machines = match permissions.is_administrator() {
        true => 0,
        false => app.cluster.read(|state| state.all::<Machine>().count()),
    };
    let items = app.read_for(machines, |state| {
        let mut items = Vec::new();
        for scope in Scope::all() {
            if permissions.sees(&AccessTarget::any(scope)) {
                let kind = Kind {
                    permissions,
                    state,
                    scope,
                };
                items.push(kind.verbs());
                items.extend(kind.fields());
            }
        }
        items.extend(pooled::actions(permissions, state));
        items
    });
    Json(AllowedVerbs { items })
}

/// On which things something is allowed.
#[derive(PartialEq)]
enum AllowedKeys {
    Nothing,
    /// On these now, and maybe on others later.
    Only(Vec<String>),
    Everything,
}

fn item<'a>(kind: String, verbs: impl IntoIterator<Item = (&'a str, AllowedKeys)>) -> AllowedOn {
    let mut item = AllowedOn {
        kind,
        ..AllowedOn::default()
    };
    for (verb, allowed) in verbs {
        match allowed {
            AllowedKeys::Nothing => {}
            AllowedKeys::Only(keys) => {
                item.on_some.insert(verb.to_owned(), keys);
            }
            AllowedKeys::Everything => item.on_all.push(verb.to_owned()),
        }
    }
    item
}

/// The things of one kind, for one user.
struct Kind<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    scope: Scope,
}

impl Kind<'_> {
    fn verbs(&self) -> AllowedOn {
        let verbs = Verb::ALL.map(|verb| (verb.word(), self.on_any_field(verb)));
        item(self.scope.word().to_owned(), verbs)
    }

    /// Where whole objects and single fields may be written. Empty unless `write` is limited to some fields.
    fn fields(&self) -> Vec<AllowedOn> {
        let whole = self.keys_where(|target| self.permissions.may(Verb::Write, target));
        if whole == self.on_any_field(Verb::Write) {
            return Vec::new();
        }
        let mut fields = vec![("*", whole)];
        if self.scope == Scope::MACHINES {
            fields.extend(MACHINE_FIELDS.map(|field| (field, self.on_part_of(field))));
        }
        let items = fields.into_iter().map(|(field, allowed)| {
            let kind = format!("{}.{field}", self.scope);
            item(kind, [(Verb::Write.word(), allowed)])
        });
        items.collect()
    }

    fn on_any_field(&self, verb: Verb) -> AllowedKeys {
        self.keys_where(|target| self.permissions.may(verb, &target.any_field()))
    }

    /// Where a field may be written, or at least one of its entries, such as `labels.owner`.
    fn on_part_of(&self, field: &str) -> AllowedKeys {
        let rules = self.state.all::<Role>().flat_map(|role| &role.rules);
        let named = rules.flat_map(|rule| rule.fields.iter().flatten());
        let prefix = format!("{field}.");
        let entries = named.filter(|name| name.starts_with(&prefix));
        let parts = BTreeSet::from_iter(entries.map(String::as_str).chain([field]));
        self.keys_where(|target| {
            parts.iter().any(|part| {
                let part = target.field((*part).to_owned());
                self.permissions.may(Verb::Write, &part)
            })
        })
    }

    /// It names only objects that the user sees.
    fn keys_where(&self, may: impl Fn(&AccessTarget<'_>) -> bool) -> AllowedKeys {
        let all = AccessTarget::all(self.scope);
        if may(&all) {
            return AllowedKeys::Everything;
        }
        let any = AccessTarget {
            key: TargetPart::Any,
            ..all
        };
        if !may(&any) {
            return AllowedKeys::Nothing;
        }
        let mut keys = Vec::new();
        if let Scope::Objects(kind) = self.scope {
            for record in self.state.objects_after(kind, None) {
                let target = AccessTarget::object(self.state, &record.object);
                if may(&target) && self.permissions.sees(&target) {
                    keys.push(record.object.key());
                }
            }
        }
        AllowedKeys::Only(keys)
    }
}
