//! What a machine would get: rendered templates, and what it boots by which rule.

mod dhcp;
mod explain;
mod location;
mod summary;

use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use muster_input::secrets::{hidden_code, hide_inside};
use muster_render::machine_token;
use muster_render::param_schemas::Declared;
use muster_render::template::trial::Overlay;
use muster_render::template::{self, NodeView, RenderContext, RenderJob};
use muster_site::cluster_error::OrProblem as _;
use muster_site::{prepare, visible};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{
    Bootenv, HIDDEN, Machine, Object, ObjectKind, Template, bios_passwords,
};
use muster_storage::state::Kept;
use muster_types::machines::{self as api, DraftContents, EffectiveParam, RenderQuery};
use muster_types::values::Page;
use muster_types::{Code, Problem};

use super::secrets::{self, NO_STORE};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{App, SharedApp, audit, auth};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::RENDER_TEMPLATE, render);
    handlers.on(&api::RENDER_DRAFT, render_draft);
    handlers.on(&api::GET_MACHINE_PARAMS, params);
    handlers.on(&api::EXPLAIN_BOOT, explain::get);
}

/// A copy of a machine for which the user may render. Its `bootenv` is this one, or else the one that it boots.
fn booting(
    permissions: &Permissions,
    state: &muster_storage::State,
    key: &str,
    bootenv: Option<String>,
) -> Result<Machine, Problem> {
    let known = lookup::machine(permissions, state, key)?;
    let mut machine = Machine {
        bootenv: state.bootenv_of(known).to_owned(),
        ..known.clone()
    };
    permissions.require(Verb::Render, &AccessTarget::machine(&machine))?;
    if let Some(name) = bootenv {
        let bootenv = state
            .bootenv(&name)
            .filter(|_| permissions.sees(&AccessTarget::named(ObjectKind::Bootenv, &name)))
            .ok_or_else(|| lookup::not_found(permissions, state, ObjectKind::Bootenv, &name))?;
        if let Some(os) = &bootenv.os {
            state
                .medium_for(os, Some(&machine))
                .map_err(|why| match visible::booted(permissions) {
                    true => why,
                    false => format!("bootenv `{name}` has no installer image for this machine"),
                })
                .map_err(|why| Problem::new(Code::NotFound, why))?;
        }
        machine.bootenv = name;
    }
    Ok(machine)
}

/// This node and all nodes, with the addresses at which the machine reaches them.
fn nodes_of(
    app: &App,
    machine: impl FnOnce(&muster_storage::State) -> Option<&Machine>,
) -> (NodeView, Vec<NodeView>) {
    let address = app.cluster.read(|state| {
        let machine = machine(state)?;
        let leased = state.leases_on_nics(machine).map(|lease| lease.address);
        let external = state.external_leases(machine).map(|lease| lease.address);
        let ipv6 = || template::boot_address6(state, machine).map(IpAddr::V6);
        leased.chain(external).next().map(IpAddr::V4).or_else(ipv6)
    });
    template::nodes_for(&app.cluster, address)
}

/// The text that a machine would get from this node.
async fn render(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<RenderQuery>,
) -> Result<Response, Problem> {
    auth::informed_for(&app, &access).await?;
    let permissions = &access.permissions;
    let machine = &app
        .cluster
        .read(|state| booting(permissions, state, &key, query.bootenv.clone()))?;
    let (node, nodes) = nodes_of(&app, |state| state.machine_with_uuid(machine.uuid));
    let template = query.template.as_str();
    let job = |state: &muster_storage::State| {
        let target = AccessTarget::named(ObjectKind::Template, template);
        permissions.require(Verb::Read, &AccessTarget::any(ObjectKind::Template))?;
        if state.template(template).is_none() || !permissions.sees(&target) {
            return Err(lookup::not_found(
                permissions,
                state,
                ObjectKind::Template,
                template,
            ));
        }
        permissions.require(Verb::Read, &target.field("contents"))?;
        let context = RenderContext {
            machine: Some(machine),
            node,
            nodes,
            token: Some(machine_token::HIDDEN.to_owned()),
            client: None,
        };
        Ok(RenderJob::named_in(
            state,
            &context,
            &machine.bootenv,
            template,
        ))
    };
    rendered(&app, &access, machine, &query, job).await
}

/// The text that a machine would get if the template had other contents.
async fn render_draft(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<RenderQuery>,
    body: Document<DraftContents>,
) -> Result<Response, Problem> {
    let DraftContents { contents } = body.read()?;
    auth::informed_for(&app, &access).await?;
    let permissions = &access.permissions;
    let machine = &app
        .cluster
        .read(|state| booting(permissions, state, &key, query.bootenv.clone()))?;
    // The draft is compiled with all templates, and its errors can quote them.
    permissions.require(Verb::Read, &AccessTarget::all(ObjectKind::Template))?;
    let (node, nodes) = nodes_of(&app, |state| state.machine_with_uuid(machine.uuid));
    let name = query.template.clone();
    let draft = [Object::Template(Template {
        name,
        contents,
        ..Template::default()
    })];
    let check = app.cluster.read(|state| prepare::check_all(state, &draft));
    if let Some((_, problem)) = check(&draft).into_iter().next() {
        return Err(problem);
    }
    let job = |state: &muster_storage::State| {
        let overlay = Overlay::new(state, &draft, &[]).trying_bootenvs();
        Ok(overlay.template(machine, node, nodes, &query.template))
    };
    rendered(&app, &access, machine, &query, job).await
}

/// Renders a text with what the user may read. If the template gets secrets, that is recorded first.
async fn rendered(
    app: &App,
    access: &Access,
    machine: &Machine,
    query: &RenderQuery,
    job: impl FnOnce(&muster_storage::State) -> Result<RenderJob, Problem>,
) -> Result<Response, Problem> {
    let (permissions, name) = (&access.permissions, query.template.as_str());
    let shows_secrets =
        !query.hide_secrets && permissions.may(Verb::Secrets, &AccessTarget::machine(machine));
    let (names, mut job) = app.cluster.read(|state| {
        let mut job = job(state)?.for_reader(permissions, state, machine);
        let names = job.hide_secrets(state, machine, |owner| {
            shows_secrets && template::may_open(permissions, machine, owner)
        });
        Ok::<_, Problem>((names, job))
    })?;
    if let Some(act) = secrets::reading(access, machine, "rendered with params", &names) {
        job = job.with_secrets(app.cluster.keyring().or_problem()?);
        audit::record(app, act).await?;
    }
    let text = template::on_pool(|| job.run())
        .await?
        .map_err(|mut problem| {
            if !visible::booted(permissions) {
                problem.message +=
                    "; params, templates and media that you may not read are left out";
                return Problem::from(problem);
            }
            let is_of_medium = problem.lacks_medium;
            let mut problem = Problem::from(problem);
            match app.cluster.read(|state| lacks_medium(state, machine, name)) {
                Some(why) if is_of_medium => {
                    problem.detail = format!("template `{name}` needs an installer image: {why}");
                }
                Some(why) => {
                    problem.detail = format!("{why}; the error without it: {}", problem.detail)
                }
                None => {}
            }
            problem
        })?;
    // The templates themselves can have credentials.
    let text = match shows_secrets {
        true => text,
        false => hidden_code(&text),
    };
    Ok((
        NO_STORE,
        [(header::CONTENT_TYPE, "text/plain; charset=utf-8")],
        text,
    )
        .into_response())
}

/// Why a template gets no medium, if its bootenv needs one. That is the bootenv of the machine, or else any that has the
/// template.
fn lacks_medium(
    state: &muster_storage::State,
    machine: &Machine,
    template: &str,
) -> Option<String> {
    let own = state.bootenv(&machine.bootenv);
    let others = state
        .all::<Bootenv>()
        .filter(|it| own.is_none() && it.templates().any(|name| name == template));
    let oses = own
        .into_iter()
        .chain(others)
        .filter_map(|it| it.os.as_ref());
    let reasons = oses.map(|os| state.medium_for(os, Some(machine)).err());
    // One medium is enough.
    reasons.collect::<Option<Vec<_>>>()?.into_iter().next()
}

/// The params of a machine, each with the place where its value is set.
async fn params(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Page<EffectiveParam>>, Problem> {
    let schemas = app.cluster.read(Declared::of).schemas();
    app.cluster.read(|state| {
        let machine = lookup::machine(&access.permissions, state, &key)?;
        let items = template::readable_params(&access.permissions, state, machine)
            .into_iter()
            .filter(|(name, _)| bios_passwords::setting_of(name).is_none())
            .map(|(name, found)| {
                let from = secrets::source(found.from);
                let (mut value, problem) = match found.value {
                    Kept::Plain(_) if state.is_secret(name) => (HIDDEN.into(), None),
                    Kept::Plain(value) => (value.clone(), schemas.check("", name, value).err()),
                    Kept::Sealed(_) => (HIDDEN.into(), None),
                };
                if !template::reads_credentials(&access.permissions, state, machine, found.from) {
                    hide_inside(name, &mut value);
                }
                let problem = problem.map(|(place, message)| {
                    match access.permissions.may(
                        Verb::Read,
                        &AccessTarget::named(ObjectKind::Param, name).field("schema"),
                    ) {
                        true => format!("{place} {message}"),
                        false => "it does not fit the schema of the param".to_owned(),
                    }
                });
                EffectiveParam {
                    name: name.to_owned(),
                    value,
                    from,
                    problem,
                }
            })
            .collect();
        Ok(Json(Page::whole(items, state.revision())))
    })
}
