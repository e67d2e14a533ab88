//! Back in time: the versions of objects, writing one of them again, and who had an address. All of it is read from
//! the journal.

mod adapt;
pub mod deleted_secrets;
mod leases;
mod restore;
mod versions;

use axum::Json;
use axum::extract::State;
use muster_site::{view, visible};
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::Object;
use muster_types::Problem;
use muster_types::audit::{self as api, History, ObjectVersion};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::query::Paging;
use muster_types::values::{OpenFields, json_len};

use super::objects::search::PAGE_OCTETS;
use super::request::extract::{KeyInPath, Params};
use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::KindInPath;
use versions::{Version, Versions};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_HISTORY, list);
    handlers.on(&api::REVERT, restore::revert);
    handlers.on(&api::UNDELETE, restore::undelete);
    handlers.on(&muster_types::leases::GET_PAST_LEASE, leases::at);
}

/// The versions of an object, newest first.
async fn list(
    State(app): State<SharedApp>,
    access: Access,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Params(page): Params<Paging>,
) -> Result<Json<History>, Problem> {
    let permissions = &access.permissions;
    let limit = page.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let revision = app.cluster.read(muster_storage::State::revision);
    let (newest, mut versions) = Versions::of(&app, permissions, kind, &key).await?;
    if let Some(cursor) = &page.after {
        versions.continue_after(cursor)?;
    }
    let (mut items, mut octets, mut last, mut next) = (Vec::new(), 0, None, None);
    while let Some(version) = versions.next().await? {
        let Some(item) = app
            .cluster
            .read(|state| shown(permissions, state, &newest.object, &version))
        else {
            continue;
        };
        if items.len() == limit || octets > PAGE_OCTETS {
            next = last;
            break;
        }
        octets += json_len(&item);
        items.push(item);
        last = Some(version.cursor());
    }
    Ok(Json(History {
        items,
        next,
        revision: revision.0,
        lost: versions.lost(),
    }))
}

/// What may be read of a version: what could be read of it then, and can still be read of the newest one.
fn shown(
    permissions: &Permissions,
    state: &muster_storage::State,
    newest: &Object,
    version: &Version,
) -> Option<ObjectVersion> {
    if let Object::Machine(machine) = newest
        && let Some(now) = state.machine(&machine.name)
        && visible::is_before_claim(permissions, state, now.uuid, version.revision)
    {
        return None;
    }
    let readable = |object: &Object| {
        let mut fields = view::version_fields(state, object, version.revision);
        if let Some(fields) = fields.as_object_mut() {
            muster_input::secrets::hide(object.kind(), fields);
        }
        let then = visible::object(permissions, state, object, fields)?;
        visible::object(permissions, state, newest, then).map(OpenFields)
    };
    let act = version.act.as_ref();
    let before = act.and_then(|it| it.before.as_deref());
    let compared = [newest, &version.object].into_iter().chain(before);
    let targets = Vec::from_iter(compared.map(|it| AccessTarget::object(state, it)));
    let fields = act.into_iter().flat_map(|it| &it.fields);
    let fields = fields.filter(|name| {
        targets
            .iter()
            .all(|it| visible::field(permissions, it, name))
    });
    let audits = permissions.may(Verb::Read, &AccessTarget::all(Scope::Audit));
    Some(ObjectVersion {
        kind: newest.kind().singular().to_owned(),
        key: newest.key(),
        revision: version.revision.0,
        action: version.action().into(),
        at: version.at.map(Into::into),
        actor: act.map(|it| it.actor.0.clone()),
        origin: act
            .and_then(|it| it.origin.as_ref())
            .filter(|_| audits)
            .map(Into::into),
        fields: fields.cloned().collect(),
        object: readable(&version.object)?,
        before: before.and_then(readable),
    })
}
