//! Tells a client all that its user may do, so that no client has to read the rules of roles.

use std::collections::BTreeMap;

use axum::{Json, extract};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_types::access::{self as api, AllowedOn, AllowedVerbs};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_PERMISSIONS, list);
}

async fn list(
    extract::State(app): extract::State<SharedApp>,
    access: Access,
) -> Json<AllowedVerbs> {
    let items = app.cluster.read(|state| {
        let scopes = Scope::all().filter_map(|scope| allowed_on(&access.permissions, state, scope));
        scopes.collect()
    });
    Json(AllowedVerbs { items })
}

/// None if nothing of this kind may be read. A verb that is allowed for only some fields counts as allowed.
fn allowed_on(permissions: &Permissions, state: &State, scope: Scope) -> Option<AllowedOn> {
    let may = |verb: &Verb, target: &AccessTarget<'_>| permissions.may(*verb, &target.any_field());
    let verbs = Verb::ALL.into_iter();
    let (on_all, on_some): (Vec<_>, Vec<_>) = verbs
        .filter(|verb| may(verb, &AccessTarget::any(scope)))
        .partition(|verb| may(verb, &AccessTarget::all(scope)));
    let mut keys = BTreeMap::from_iter(on_some.iter().map(|verb| (*verb, Vec::new())));
    if let Scope::Objects(kind) = scope
        && !on_some.is_empty()
    {
        for record in state.objects_after(kind, None) {
            let target = AccessTarget::object(state, &record.object);
            if permissions.sees(&target) {
                let allowed = keys.iter_mut().filter(|(verb, _)| may(verb, &target));
                allowed.for_each(|(_, keys)| keys.push(record.object.key()));
            }
        }
    }
    let word = |verb: Verb| verb.word().to_owned();
    (!on_all.is_empty() || !on_some.is_empty()).then(|| AllowedOn {
        kind: scope.word().to_owned(),
        on_all: on_all.into_iter().map(word).collect(),
        on_some: BTreeMap::from_iter(keys.into_iter().map(|(verb, keys)| (word(verb), keys))),
    })
}
