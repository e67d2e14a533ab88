//! Tells a client all that its user may do, so that no client has to read the rules of roles.

mod pooled;

use std::collections::BTreeSet;

use axum::{Json, extract};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, TargetPart, Verb};
use muster_storage::model::Role;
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
    let items = app.cluster.read(|state| {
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
enum Extent {
    Nothing,
    /// On these now, and maybe on others later.
    Keys(Vec<String>),
    Everything,
}

fn item<'a>(kind: String, verbs: impl IntoIterator<Item = (&'a str, Extent)>) -> AllowedOn {
    let mut item = AllowedOn {
        kind,
        ..AllowedOn::default()
    };
    for (verb, extent) in verbs {
        match extent {
            Extent::Nothing => {}
            Extent::Keys(keys) => {
                item.on_some.insert(verb.to_owned(), keys);
            }
            Extent::Everything => item.on_all.push(verb.to_owned()),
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
        let whole = self.extent(|target| self.permissions.may(Verb::Write, target));
        if whole == self.on_any_field(Verb::Write) {
            return Vec::new();
        }
        let mut fields = vec![("*", whole)];
        if self.scope == Scope::MACHINES {
            fields.extend(MACHINE_FIELDS.map(|field| (field, self.on_part_of(field))));
        }
        let items = fields.into_iter().map(|(field, extent)| {
            let kind = format!("{}.{field}", self.scope);
            item(kind, [(Verb::Write.word(), extent)])
        });
        items.collect()
    }

    fn on_any_field(&self, verb: Verb) -> Extent {
        self.extent(|target| self.permissions.may(verb, &target.any_field()))
    }

    /// Where a field may be written, or at least one of its entries, such as `labels.owner`.
    fn on_part_of(&self, field: &str) -> Extent {
        let rules = self.state.all::<Role>().flat_map(|role| &role.rules);
        let named = rules.flat_map(|rule| rule.fields.iter().flatten());
        let prefix = format!("{field}.");
        let entries = named.filter(|name| name.starts_with(&prefix));
        let parts = BTreeSet::from_iter(entries.map(String::as_str).chain([field]));
        self.extent(|target| {
            parts.iter().any(|part| {
                let part = target.field((*part).to_owned());
                self.permissions.may(Verb::Write, &part)
            })
        })
    }

    /// It names only objects that the user sees.
    fn extent(&self, may: impl Fn(&AccessTarget<'_>) -> bool) -> Extent {
        let all = AccessTarget::all(self.scope);
        if may(&all) {
            return Extent::Everything;
        }
        let any = AccessTarget {
            key: TargetPart::Any,
            ..all
        };
        if !may(&any) {
            return Extent::Nothing;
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
        Extent::Keys(keys)
    }
}
