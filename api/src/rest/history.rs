//! Back in time: the versions of objects, writing one of them again, and who had an address. All of it is read from
//! the journal.

mod adapt;
mod leases;
mod restore;
mod versions;

pub use restore::{Revert, Undelete};

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use muster_storage::access::{Rights, Scope, Target, Verb};
use muster_storage::model::{Object, ObjectKind};
use muster_types::Problem;
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use serde::Deserialize;
use serde_json::{Value, json};

use super::objects::search::PAGE_OCTETS;
use super::request::extract::{Key, Params};
use crate::access::{Access, visible};
use crate::{Shared, view};
use versions::{Version, Versions};

pub fn router() -> Router<Shared> {
    let mut router = Router::new().route("/leases/{key}/at", get(leases::at));
    for kind in ObjectKind::ALL {
        let routes = [
            ("history", get(list)),
            ("revert", post(restore::revert)),
            ("undelete", post(restore::undelete)),
        ];
        for (word, route) in routes {
            let path = format!("/{word}/{}/{{*key}}", kind.plural());
            router = router.route(&path, route.layer(Extension(kind)));
        }
    }
    router
}

#[derive(Deserialize)]
struct Page {
    limit: Option<usize>,
    after: Option<String>,
}

/// The versions of an object, newest first.
async fn list(
    State(app): State<Shared>,
    access: Access,
    Extension(kind): Extension<ObjectKind>,
    Key(key): Key,
    Params(page): Params<Page>,
) -> Result<Json<Value>, Problem> {
    let rights = &access.rights;
    let limit = page.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let revision = app.cluster.read(muster_storage::State::revision);
    let (newest, mut versions) = Versions::of(&app.cluster, rights, kind, &key).await?;
    if let Some(cursor) = &page.after {
        versions.continue_after(cursor)?;
    }
    let (mut items, mut octets, mut last, mut next) = (Vec::new(), 0, None, None);
    while let Some(version) = versions.next().await? {
        let Some(item) = app
            .cluster
            .read(|state| shown(rights, state, &newest.object, &version))
        else {
            continue;
        };
        if items.len() == limit || octets > PAGE_OCTETS {
            next = last;
            break;
        }
        octets += item.to_string().len();
        items.push(item);
        last = Some(version.cursor());
    }
    Ok(Json(
        json!({"items": items, "next": next, "revision": revision.0, "lost": versions.lost()}),
    ))
}

/// What may be read of a version: what could be read of it then, and can still be read of the newest one.
fn shown(
    rights: &Rights,
    state: &muster_storage::State,
    newest: &Object,
    version: &Version,
) -> Option<Value> {
    let readable = |object: &Object| {
        let fields = view::version_fields(state, object, version.revision);
        let then = visible::object(rights, state, object, fields)?;
        visible::object(rights, state, newest, then)
    };
    let act = version.act.as_ref();
    let before = act.and_then(|it| it.before.as_deref());
    let compared = [newest, &version.object].into_iter().chain(before);
    let targets = Vec::from_iter(compared.map(|it| Target::object(state, it)));
    let fields = act.into_iter().flat_map(|it| &it.fields);
    let fields = fields.filter(|name| targets.iter().all(|it| visible::field(rights, it, name)));
    let mut item = json!({
        "revision": version.revision.0,
        "at": version.at.map(view::time),
        "action": version.action(),
        "actor": act.map(|it| &it.actor),
        "kind": newest.kind().singular(),
        "key": newest.key(),
        "fields": Vec::from_iter(fields),
        "object": readable(&version.object)?,
        "before": before.and_then(readable),
    });
    if let Some(origin) = act.and_then(|it| it.origin.as_ref())
        && rights.may(Verb::Read, &Target::all(Scope::Audit))
    {
        item["origin"] = json!(origin);
    }
    Some(item)
}
