//! Sets: which ones exist, and which objects they have. [`super::bundle`] applies them.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use muster_storage::Command;
use muster_storage::access::Permissions;
use muster_storage::model::{Applied, SetName};
use muster_types::apply::{self as api, SetMembers, SetSummary};
use muster_types::nearest::nearest;
use muster_types::values::Page;
use muster_types::writes::ObjectKey;
use muster_types::{Code, Problem};

use crate::access::Access;
use crate::rest::DONE;
use crate::rest::handlers::Handlers;
use crate::rest::handlers::Takes;
use crate::rest::lookup::stored;
use crate::rest::write::{AuthenticatedCaller, write};
use crate::{App, SharedApp};

/// The set in the path, or the default one.
pub struct Set(pub SetName);

impl<B, Q> Takes<B, Q> for Set {}

impl<S: Send + Sync> FromRequestParts<S> for Set {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        match Option::<Path<String>>::from_request_parts(parts, state).await {
            Ok(Some(Path(name))) => Ok(Self(SetName::new(&name)?)),
            Ok(None) => Ok(Self(SetName::default())),
            Err(error) => Err(Problem::new(Code::Malformed, error.body_text())),
        }
    }
}

/// The objects of a set that the user sees. Without any, the set is hidden too.
pub fn members<'a>(
    permissions: &'a Permissions,
    state: &'a muster_storage::State,
    set: &'a SetName,
) -> impl Iterator<Item = &'a Arc<Applied>> {
    state
        .all_applied()
        .filter(move |it| it.set == *set && stored(permissions, state, it.kind, &it.key).is_some())
}

/// The number of objects that the user sees in each set.
fn sizes<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
) -> BTreeMap<&'a SetName, usize> {
    let mut sizes = BTreeMap::new();
    for applied in state
        .all_applied()
        .filter(|it| stored(permissions, state, it.kind, &it.key).is_some())
    {
        *sizes.entry(&applied.set).or_default() += 1;
    }
    sizes
}

fn missing(permissions: &Permissions, app: &App, set: &SetName) -> Problem {
    let name = set.to_string();
    let mut problem = Problem::not_found("set", &name);
    if let Some(near) = app.cluster.read(|state| {
        nearest(
            &name,
            sizes(permissions, state).keys().map(ToString::to_string),
        )
    }) {
        problem.detail += &format!("; did you mean `{near}`?");
    }
    problem
}

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_SETS, list);
    handlers.on(&api::GET_SET, get);
    handlers.on(&api::FORGET_SET, forget);
}

async fn list(State(app): State<SharedApp>, access: Access) -> Json<Page<SetSummary>> {
    app.cluster.read(|state| {
        let sets = sizes(&access.permissions, state).into_iter();
        let items = sets.map(|(name, objects)| SetSummary {
            name: name.to_string(),
            objects,
        });
        Json(Page::whole(items.collect(), state.revision()))
    })
}

async fn get(
    State(app): State<SharedApp>,
    access: Access,
    Set(set): Set,
) -> Result<Json<SetMembers>, Problem> {
    let members: Vec<_> = app
        .cluster
        .read(|state| members(&access.permissions, state, &set).cloned().collect());
    if members.is_empty() {
        return Err(missing(&access.permissions, &app, &set));
    }
    let items = members.iter().map(|it| ObjectKey {
        kind: it.kind.singular().to_owned(),
        key: it.key.clone(),
    });
    Ok(Json(SetMembers {
        name: set.to_string(),
        items: items.collect(),
    }))
}

async fn forget(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Set(set): Set,
) -> Result<StatusCode, Problem> {
    let permissions = caller.permissions();
    if !caller.repeats(&app)
        && app
            .cluster
            .read(|state| members(permissions, state, &set).next().is_none())
    {
        return Err(missing(permissions, &app, &set));
    }
    write(&app, caller, None, Command::ForgetSet { set }).await?;
    Ok(DONE)
}
