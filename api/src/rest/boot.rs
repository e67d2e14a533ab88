//! What a machine would get: rendered templates, and what it boots by which rule.

use std::net::IpAddr;

use axum::Router;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use muster_storage::model::{
    Arch, ClientKey, HIDDEN, Mac, Machine, Medium, Object, ObjectKind, Platform, Sha256, Subnet,
    Template,
};
use muster_storage::state::{BootClient, BootTarget, Kept, UsualLoader};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::body::Document;
use super::extract::{Key, Params};
use super::{named, trial};
use crate::input;
use crate::kernel::{Line, loaded};
use crate::param_schemas::Declared;
use crate::problem::Problem;
use crate::template::trial::Overlay;
use crate::template::{self, Job, NodeView, RenderContext};
use crate::{App, Shared, machine_token, view};

pub fn router() -> Router<Shared> {
    Router::new().route("/explain", get(explain))
}

pub fn machine_router() -> Router<Shared> {
    Router::new()
        .route("/{key}/render", get(render).post(render_draft))
        .route("/{key}/params", get(params))
}

#[derive(Deserialize, JsonSchema)]
struct Which {
    template: String,
    bootenv: Option<String>,
}

/// A machine, as if it booted this bootenv.
fn booting(
    state: &muster_storage::State,
    key: &str,
    bootenv: Option<String>,
) -> Result<Machine, Problem> {
    let mut machine = named::machine(state, key)?.clone();
    if let Some(name) = bootenv {
        let bootenv = state
            .bootenv(&name)
            .ok_or_else(|| named::not_found(state, ObjectKind::Bootenv, &name))?;
        if let Some(system) = &bootenv.system {
            state
                .medium_for(system, Some(&machine))
                .map_err(|why| Problem::new("not_found", why))?;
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
        let lease = state.bound_leases(machine(state)?).next()?;
        Some(IpAddr::V4(lease.address))
    });
    template::nodes_for(&app.cluster, address)
}

/// The text that a machine would get from this node.
async fn render(
    State(app): State<Shared>,
    Key(key): Key,
    Params(Which { template, bootenv }): Params<Which>,
) -> Result<Response, Problem> {
    let (node, nodes) = nodes_of(&app, |state| named::machine(state, &key).ok());
    let job = app.cluster.read(|state| {
        let machine = &booting(state, &key, bootenv)?;
        if state.template(&template).is_none() {
            return Err(named::not_found(state, ObjectKind::Template, &template));
        }
        let context = RenderContext {
            machine: Some(machine),
            node,
            nodes,
            token: Some(machine_token::HIDDEN.to_owned()),
        };
        Ok(Job::named(state, &context, &template))
    })?;
    rendered(&app, job).await
}

/// A draft of a template.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Contents {
    /// The text to render in place of the stored one.
    contents: String,
}

/// The text that a machine would get if the template had other contents.
async fn render_draft(
    State(app): State<Shared>,
    Key(key): Key,
    Params(Which { template, bootenv }): Params<Which>,
    Document(body): Document,
) -> Result<Response, Problem> {
    let Contents { contents } = input::read_as(body)?;
    let (node, nodes) = nodes_of(&app, |state| named::machine(state, &key).ok());
    let name = template.clone();
    let draft = [Object::Template(Template {
        name,
        contents,
        ..Template::default()
    })];
    let check = app.cluster.read(|state| input::check(state, &draft));
    check(&draft)?;
    let job = app.cluster.read(|state| {
        let machine = &booting(state, &key, bootenv)?;
        let overlay = Overlay::new(state, &draft, &[]);
        Ok::<_, Problem>(overlay.template(machine, node, nodes, &template))
    })?;
    rendered(&app, job).await
}

/// Renders the text as the machine gets it, with its secrets.
async fn rendered(app: &App, job: Job) -> Result<Response, Problem> {
    let job = match job.has_secrets() {
        true => job.with_secrets(app.cluster.keyring()?),
        false => job,
    };
    let text = run(job).await?;
    Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], text).into_response())
}

/// The params of a machine, each with the place where its value is set.
async fn params(State(app): State<Shared>, Key(key): Key) -> Result<axum::Json<Value>, Problem> {
    let schemas = app.cluster.read(Declared::of).schemas();
    app.cluster.read(|state| {
        let machine = named::machine(state, &key)?;
        let items: Vec<Value> = state
            .params(Some(machine))
            .into_iter()
            .map(|(name, found)| {
                let from = match found.from.kind {
                    ObjectKind::Param => "default".to_owned(),
                    _ => found.from.to_string(),
                };
                let (value, problem) = match found.value {
                    Kept::Plain(_) if state.is_secure(name) => (HIDDEN.into(), None),
                    Kept::Plain(value) => (value.clone(), schemas.check("", name, value).err()),
                    Kept::Sealed(_) => (HIDDEN.into(), None),
                };
                let problem = problem.map(|(place, message)| format!("{place} {message}"));
                json!({"name": name, "value": value, "from": from, "problem": problem})
            })
            .collect();
        let revision = state.revision().0;
        Ok(axum::Json(
            json!({"items": items, "next": null, "revision": revision}),
        ))
    })
}

async fn run(job: Job) -> Result<String, Problem> {
    let rendered = template::on_pool(|| job.run()).await;
    rendered.and_then(|text| text).map_err(Problem::from)
}

#[derive(Deserialize)]
struct Who {
    mac: Option<Mac>,
    /// Takes precedence over `mac`.
    machine: Option<String>,
}

/// What a machine would boot now, by which rule, and why.
async fn explain(
    State(app): State<Shared>,
    Params(who): Params<Who>,
) -> Result<axum::Json<Value>, Problem> {
    let mac = match (who.machine, who.mac) {
        (Some(key), _) => app.cluster.read(|state| named::card(state, &key))?,
        (None, Some(mac)) => mac,
        (None, None) => {
            let detail = "no machine is given; add ?machine= with its name, UUID, MAC or address";
            return Err(Problem::new("malformed", detail));
        }
    };
    let (node, nodes) = nodes_of(&app, |state| state.machine_with_mac(mac));
    let (mut answer, arguments) = app
        .cluster
        .read(|state| explain_in(state, mac, &node, &nodes));
    if let Some(arguments) = arguments {
        match arguments.lines().await {
            Ok((text, held)) => {
                answer.insert("kernel_args".to_owned(), text.into());
                if !held.is_empty() {
                    answer.insert("kernel_args_held_by".to_owned(), held.into());
                }
            }
            Err(problem) => {
                answer.insert("kernel_args_problem".to_owned(), problem.into());
            }
        }
        let machine = answer.get("machine").and_then(Value::as_str);
        if let Some(machine) = machine.map(str::to_owned)
            && let Some(problem) = trial::problem_of_files(&app, &machine).await
        {
            answer.insert("files_problem".to_owned(), problem.into());
        }
    }
    Ok(axum::Json(Value::Object(answer)))
}

/// The arguments of a kernel.
struct Arguments {
    /// The nodes that may serve it, each with the arguments for it. The node that answers comes first.
    nodes: Vec<(IpAddr, Job)>,
    /// The kernel and its initrds, by path.
    files: Vec<(String, Sha256)>,
}

impl Arguments {
    /// The arguments for the first node, and the loaders that cannot pass on those of some node, each with the
    /// reason.
    async fn lines(self) -> Result<(String, Map<String, Value>), String> {
        let (addresses, jobs): (Vec<_>, Vec<_>) = self.nodes.into_iter().unzip();
        let texts = template::on_pool(|| template::run_all(jobs)).await;
        let texts = texts.and_then(|texts| texts.into_iter().collect::<Result<Vec<_>, _>>());
        let texts = texts.map_err(|problem| Problem::from(problem).detail)?;
        let mut held = Map::new();
        for (address, text) in addresses.into_iter().zip(&texts) {
            let line = Line::read(&machine_token::as_long(text))?;
            for (language, problem) in line.held_by(address, &self.files) {
                let language = language.to_string().to_lowercase();
                held.entry(language).or_insert(problem.into());
            }
        }
        Ok((texts.into_iter().next().unwrap_or_default(), held))
    }
}

fn explain_in(
    state: &muster_storage::State,
    mac: Mac,
    node: &NodeView,
    nodes: &[NodeView],
) -> (Map<String, Value>, Option<Arguments>) {
    let plan = state.boot_plan(&BootClient { mac });
    let mut answer = Map::new();
    let mut add = |name: &str, value: Value| answer.insert(name.to_owned(), value);
    add("mac", mac.to_string().into());
    add(
        "machine",
        plan.machine.map(|machine| machine.name.clone()).into(),
    );
    add("rule", plan.rule.into());
    let uuid = plan.machine.map(|machine| machine.uuid);
    if let Some(install) = uuid.and_then(|uuid| state.install(uuid)) {
        add(view::INSTALL, view::install(state, install));
    }
    if let Some(lock) = uuid.and_then(|uuid| state.lock(uuid)) {
        add(view::LOCKED, view::lock(state, lock));
    }
    let key = ClientKey::Mac(mac);
    let lease = state.leases_of(&key).max_by_key(|it| it.object.bound_at);
    let subnet = lease.and_then(|lease| state.subnet(&lease.object.subnet));
    let loaders: Map<String, Value> = state
        .chosen_loaders(mac, subnet)
        .into_iter()
        .map(|(platform, (by, loader))| {
            let chosen = json!({"loader": loader, "by": by});
            (platform.to_string(), chosen)
        })
        .collect();
    add("loaders", loaders.into());
    add("local_boot", json!(state.local_boot(plan.machine)));
    let medium = match plan.target {
        BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
            state.medium_of(&bootenv.name, plan.machine)
        }
        BootTarget::Local | BootTarget::Hold { .. } => None,
    };
    let named = medium.map(|medium| ("medium", json!(medium.name)));
    for (name, value) in firmware(state, mac, subnet, medium)
        .into_iter()
        .chain(named)
    {
        add(name, value);
    }
    let mut arguments = None;
    let fenced = matches!(plan.target, BootTarget::Install { .. });
    match plan.target {
        BootTarget::Local => {
            add("target", "local".into());
        }
        BootTarget::Hold { reason } => {
            add("target", "hold".into());
            add("reason", reason.into());
        }
        BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
            let files = loaded(state, bootenv, medium, false);
            let file = |(path, sha256): &(String, Sha256)| json!({"path": path, "sha256": sha256.to_string(), "size": state.artifact(path).map(|it| it.size)});
            let text_of = |node: &NodeView| {
                let context = RenderContext {
                    machine: plan.machine,
                    node: node.clone(),
                    nodes: nodes.to_vec(),
                    token: Some(machine_token::HIDDEN.to_owned()),
                };
                let job = Job::text(state, &context, &bootenv.kernel_args);
                (node.address, job)
            };
            let others = nodes.iter().filter(|other| other.name != node.name);
            let target = if fenced { "install" } else { "bootenv" };
            add("target", target.into());
            add("bootenv", bootenv.name.clone().into());
            add("kernel", files.first().map(file).into());
            add("initrds", files.iter().skip(1).map(file).collect());
            add("files", json!(bootenv.files));
            arguments = Some(Arguments {
                nodes: std::iter::once(node).chain(others).map(text_of).collect(),
                files,
            });
        }
    }
    (answer, arguments)
}

/// The architecture of a machine and its signed loader, each with the reason.
fn firmware(
    state: &muster_storage::State,
    mac: Mac,
    subnet: Option<&Subnet>,
    medium: Option<&Medium>,
) -> Vec<(&'static str, Value)> {
    let machine = state.machine_with_mac(mac);
    let (arch, by) = match (state.arch_by_param(machine), state.arch_of(machine)) {
        (Some(arch), _) => (arch, "param `architecture`"),
        (None, Some(arch)) => (arch, "its firmware said so"),
        (None, None) => (
            medium.map(|it| it.arch).unwrap_or_default(),
            "assumed until its firmware asks",
        ),
    };
    let platform = match arch {
        Arch::X86_64 => Platform::UefiX64,
        Arch::Arm64 => Platform::UefiArm64,
    };
    // Nodes differ in their loader directories, so the reason says when a missing iPXE matters.
    let (usual, loader, why) = match state.chosen_loaders(mac, subnet).remove(&platform) {
        Some((by, loader)) => (
            UsualLoader::Chosen,
            loader.into(),
            format!("chosen by {by}"),
        ),
        None => (
            UsualLoader::Missing,
            "iPXE".to_owned(),
            "the default".to_owned(),
        ),
    };
    let signed = state.signed_loader(mac, arch, usual);
    let (loader, why) = signed.map_or((loader, why), |it| (it.loader.into(), it.why));
    vec![
        ("architecture", json!(arch)),
        ("architecture_reason", by.into()),
        ("secure_boot", state.wants_secure_boot(machine).into()),
        ("uefi_loader", loader.into()),
        ("uefi_loader_reason", why.into()),
    ]
}
