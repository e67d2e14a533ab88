//! Offers the content of this binary to clients that carry none.

use axum::Json;
use axum::extract::State;
use muster_content::{Catalog, Catalogs, ContentRefusal, PackNames};
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{Content, ObjectKind};
use muster_types::Problem;
use muster_types::apply::{self as api, BuiltIn, ContentOrder};
use muster_types::values::Page;

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::rejected::of_content;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_BUILT_IN, list);
    handlers.on(&api::GET_BUILT_IN, lacking);
}

async fn catalog() -> Result<Catalog, Problem> {
    let read = tokio::task::spawn_blocking(Catalog::built_in).await;
    let read = read.map_err(|it| it.to_string());
    let read = read.and_then(|it| it.map_err(|error| error.to_string()));
    read.map_err(|why| of_content(ContentRefusal::Failed(why)))
}

async fn list(State(app): State<SharedApp>) -> Result<Json<Page<BuiltIn>>, Problem> {
    let shown = |content: &Content| BuiltIn {
        name: content.name.clone(),
        version: content.version.clone(),
        description: content.description.clone(),
        bootenvs: content.bootenvs.iter().map(|it| it.name.clone()).collect(),
    };
    let items = catalog().await?.iter().map(shown).collect();
    let revision = app.cluster.read(muster_storage::State::revision);
    Ok(Json(Page::whole(items, revision)))
}

async fn lacking(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(name): KeyInPath,
) -> Result<Json<ContentOrder>, Problem> {
    // The answer tells of all installed content.
    let all = AccessTarget::all(ObjectKind::Content);
    access.permissions.require(Verb::Read, &all)?;
    let catalogs = Catalogs {
        built_in: catalog().await?,
        installed: app
            .cluster
            .read(|state| state.all::<Content>().cloned().collect()),
        own: Catalog::default(),
    };
    let names = PackNames::of(&catalogs.installed);
    let lacking = catalogs.to_install(&[name]).map_err(of_content)?;
    let content = lacking.into_iter().map(|it| names.applied_to(it)).collect();
    Ok(Json(ContentOrder { content }))
}
