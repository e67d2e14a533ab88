//! What a machine would boot now, by which rule, and why.

use std::net::IpAddr;

use axum::extract::State;
use muster_render::kernel::{Line, loaded};
use muster_render::machine_token;
use muster_render::template::{self, Job, NodeView, RenderContext};
use muster_storage::access::{Rights, Scope, Target, Verb};
use muster_storage::model::{Arch, ClientKey, Mac, Medium, ObjectKind, Platform, Sha256, Subnet};
use muster_storage::state::{BootClient, BootTarget, UsualLoader};
use muster_types::{Problem, fields};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::nodes_of;
use crate::access::{Access, visible};
use crate::rest::lookup;
use crate::rest::request::extract::Params;
use crate::rest::write::trial;
use crate::{App, Shared, auth, view};

/// The parts of the answer that tell nothing about other objects than the machine.
const OF_MACHINE: [&str; 8] = [
    "mac",
    "machine",
    "rule",
    fields::INSTALL,
    fields::LOCKED,
    "target",
    "bootenv",
    "reason",
];

#[derive(Deserialize)]
pub struct Who {
    mac: Option<Mac>,
    /// Takes precedence over `mac`.
    machine: Option<String>,
}

pub async fn get(
    State(app): State<Shared>,
    access: Access,
    Params(who): Params<Who>,
) -> Result<axum::Json<Value>, Problem> {
    let Some(key) = who.machine.or(who.mac.map(|mac| mac.to_string())) else {
        let detail = "no machine is given; add ?machine= with its name, UUID, MAC or address";
        return Err(Problem::new("malformed", detail));
    };
    let rights = &access.rights;
    let mac = app
        .cluster
        .read(|state| lookup::card(rights, state, &key))?;
    let (node, nodes) = nodes_of(&app, |state| state.machine_with_mac(mac));
    let (mut answer, arguments) = app.cluster.read(|state| {
        require(rights, state, &key, mac).map(|()| explain_in(state, mac, &node, &nodes))
    })?;
    if !visible::booted(rights) {
        answer.retain(|name, _| OF_MACHINE.contains(&name.as_str()));
        answer
            .entry("reason")
            .and_modify(|it| *it = visible::HIDDEN_REASON.into());
    } else if let Some(arguments) = arguments {
        match may_render(&app, &access, mac).await {
            Ok(()) => arguments.add_to(&mut answer).await,
            Err(problem) => {
                drop(answer.insert("kernel_args_withheld".to_owned(), problem.detail.into()))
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

/// The machine that has a MAC. Only who has a right on all machines has it on an unknown one.
fn target(state: &muster_storage::State, mac: Mac) -> Target<'_> {
    state
        .machine_with_mac(mac)
        .map_or_else(|| Target::all(Scope::MACHINES), Target::machine)
}

/// Checks that the boot of this card may be read. A hidden machine gets the same answer as an unknown MAC.
fn require(
    rights: &Rights,
    state: &muster_storage::State,
    key: &str,
    mac: Mac,
) -> Result<(), Problem> {
    let target = target(state, mac);
    if !visible::field(rights, &target, "macs") {
        return Err(lookup::not_found(rights, state, ObjectKind::Machine, key));
    }
    if state.machine_with_mac(mac).is_none() {
        rights.require(
            Verb::Read,
            &Target::any(ObjectKind::Settings).field("unknown_bootenv"),
        )?;
    }
    Ok(rights.require(Verb::Read, &target)?)
}

async fn may_render(app: &App, access: &Access, mac: Mac) -> Result<(), Problem> {
    auth::informed_for(app, access).await?;
    let rights = &access.rights;
    Ok(app
        .cluster
        .read(|state| rights.require(Verb::Render, &target(state, mac)))?)
}

/// The arguments of a kernel.
struct Arguments {
    /// The nodes that may serve it, each with the arguments for it. The node that answers comes first.
    nodes: Vec<(IpAddr, Job)>,
    /// The kernel and its initrds, by path.
    files: Vec<(String, Sha256)>,
}

impl Arguments {
    async fn add_to(self, answer: &mut Map<String, Value>) {
        match self.lines().await {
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
    }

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
        add(fields::INSTALL, view::install(state, install));
    }
    if let Some(lock) = uuid.and_then(|uuid| state.lock(uuid)) {
        add(fields::LOCKED, view::lock(state, lock));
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
