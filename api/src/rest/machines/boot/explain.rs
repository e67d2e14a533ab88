//! What a machine would boot now, by which rule, and why.

use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use muster_input::secrets::hidden_code;
use muster_render::kernel::{KernelLine, PXELINUX_LACKS_NAMED_INITRDS, loaded};
use muster_render::template::{self, NodeView, RenderContext, RenderJob};
use muster_render::{machine_token, virtual_media};
use muster_site::node::About;
use muster_site::{view, visible};
use muster_storage::Timestamp;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{
    Arch, Bootenv, ClientKey, GrantLapse, Mac, Machine, Medium, ObjectKind, Platform, Sha256,
    iso_path,
};
use muster_storage::state::{BootClient, BootSubnet, BootTarget, UsualLoader};
use muster_types::machines::{self as api, BootFile, BootPlan, BootQuery};
use muster_types::values::{OpenFields, to_json};
use muster_types::{Code, Problem, fields};
use serde_json::{Map, Value, json};

use super::location::Location;
use super::{dhcp, nodes_of, summary};
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::lookup;
use crate::rest::machines::boot_iso;
use crate::rest::request::extract::Params;
use crate::rest::write::trial;
use crate::{App, SharedApp, auth};

/// The parts of the answer that tell nothing about other objects than the machine.
const OF_MACHINE: [&str; 11] = [
    "summary",
    "dhcp_notes",
    "last_wait",
    "mac",
    "machine",
    "rule",
    fields::INSTALL,
    fields::LOCKED,
    "target",
    "bootenv",
    "reason",
];

pub async fn get(
    State(app): State<SharedApp>,
    access: Access,
    Params(who): Params<BootQuery>,
) -> Result<Encoded<BootPlan>, Problem> {
    let Some(key) = who.machine.or(who.mac.map(|mac| mac.to_string())) else {
        let detail = "no machine is given; add ?machine= with its name, UUID, MAC or address";
        return Err(Problem::new(Code::Malformed, detail));
    };
    let permissions = &access.permissions;
    let mac = app
        .cluster
        .read(|state| lookup::nic(permissions, state, &key))?;
    let (node, nodes) = nodes_of(&app, |state| state.machine_with_mac(mac));
    let location = Location::of(&app.cluster, mac).await;
    let now = app.cluster.now();
    let (mut answer, arguments) = app.cluster.read(|state| {
        require(permissions, state, &key, mac)
            .map(|()| explain_in(state, mac, location, &node, &nodes, now))
    })?;
    let heard = app.node.explain(About::Mac(mac), Vec::new()).await.notes;
    app.cluster
        .read(|state| dhcp::add_notes(permissions, state, mac, heard, &mut answer));
    if !visible::booted(permissions) {
        answer.reason = answer.reason.map(|_| visible::HIDDEN_REASON.to_owned());
        answer.last_wait = answer.last_wait.map(|_| visible::HIDDEN_REASON.to_owned());
        answer.summary = summary::of(&answer);
        let mut answer = to_json(&answer);
        if let Value::Object(fields) = &mut answer {
            fields.retain(|name, _| OF_MACHINE.contains(&name.as_str()));
        }
        return Ok(Encoded::new(Json(answer)));
    }
    answer.dhcp6 = app
        .cluster
        .read(|state| view::dhcp6_answers(permissions, state, mac));
    if let Some(arguments) = arguments {
        match may_render(&app, &access, mac).await {
            Ok(()) => arguments.add_to(&mut answer).await,
            Err(problem) => answer.kernel_args_withheld = Some(problem.detail),
        }
        let reads_secrets = app
            .cluster
            .read(|state| permissions.may(Verb::Secrets, &target(state, mac)));
        if !reads_secrets {
            answer.kernel_args = answer.kernel_args.as_deref().map(hidden_code);
        }
        if let Some(machine) = &answer.machine {
            answer.files_problem = trial::problem_of_files(&app, machine).await;
        }
    }
    add_virtual_media(&app, mac, &node, &mut answer).await;
    answer.summary = summary::of(&answer);
    answer
        .summary
        .extend(app.cluster.read(|state| location.caveat(state)));
    Ok(Encoded::with((), answer))
}

/// Adds nothing on a site that does not use virtual media.
async fn add_virtual_media(app: &App, mac: Mac, node: &NodeView, answer: &mut BootPlan) {
    let machine = app.cluster.read(|state| {
        state.artifact(virtual_media::ARTIFACT)?;
        Some(state.machine_with_mac(mac)?.uuid)
    });
    if let Some(machine) = machine {
        let problem = boot_iso::check(app, machine).await.err();
        answer.virtual_media_url = Some(format!("{}{}", node.url(), iso_path(machine)));
        answer.virtual_media_problem = problem.map(|problem| problem.detail);
    }
}

/// The machine that has a MAC. Only who has a permission on all machines has it on an unknown one.
fn target(state: &muster_storage::State, mac: Mac) -> AccessTarget<'_> {
    state
        .machine_with_mac(mac)
        .map_or_else(|| AccessTarget::all(Scope::MACHINES), AccessTarget::machine)
}

/// Checks that the boot of this NIC may be read. A hidden machine gets the same answer as an unknown MAC.
fn require(
    permissions: &Permissions,
    state: &muster_storage::State,
    key: &str,
    mac: Mac,
) -> Result<(), Problem> {
    let target = target(state, mac);
    if !visible::field(permissions, &target, "macs") {
        return Err(lookup::not_found(
            permissions,
            state,
            ObjectKind::Machine,
            key,
        ));
    }
    if state.machine_with_mac(mac).is_none() {
        permissions.require(
            Verb::Read,
            &AccessTarget::any(ObjectKind::Settings).field("unknown_bootenv"),
        )?;
    }
    Ok(permissions.require(Verb::Read, &target)?)
}

async fn may_render(app: &App, access: &Access, mac: Mac) -> Result<(), Problem> {
    auth::informed_for(app, access).await?;
    let permissions = &access.permissions;
    Ok(app
        .cluster
        .read(|state| permissions.require(Verb::Render, &target(state, mac)))?)
}

/// The arguments of a kernel.
struct Arguments {
    /// The nodes that may serve it, each with the arguments for it. The node that answers comes first.
    nodes: Vec<(IpAddr, RenderJob)>,
    /// The kernel and its initrds, by path.
    files: Vec<(String, Sha256)>,
    has_named_initrds: bool,
}

impl Arguments {
    async fn add_to(self, answer: &mut BootPlan) {
        match self.lines().await {
            Ok((text, held)) => {
                answer.kernel_args = Some(text);
                answer.kernel_args_held_by = (!held.is_empty()).then(|| held.into());
            }
            Err(problem) => answer.kernel_args_problem = Some(problem),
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
        if self.has_named_initrds {
            held.insert("pxelinux".to_owned(), PXELINUX_LACKS_NAMED_INITRDS.into());
        }
        for (address, text) in addresses.into_iter().zip(&texts) {
            let line = KernelLine::read(&machine_token::as_long(text))?;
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
    location: Location,
    node: &NodeView,
    nodes: &[NodeView],
    now: Timestamp,
) -> (BootPlan, Option<Arguments>) {
    let mut plan = state.boot_plan_in(&BootClient { mac }, location.subnet(state));
    let known_arch = known_arch(state, mac);
    // The plan of a machine that nobody has accepted does not know its architecture.
    if plan.machine.is_none()
        && let Some(reason) = known_arch.and_then(|(arch, _)| state.lacking_on(&plan, arch))
    {
        plan.target = BootTarget::Hold { reason };
    }
    let lapse = match plan.target {
        BootTarget::Install { install, .. } => state.lapse_of_install(install, now),
        BootTarget::Bootenv(_) | BootTarget::Local | BootTarget::Hold { .. } => None,
    };
    if let Some(unknown @ GrantLapse::UnknownDisks) = &lapse {
        let reason = view::lapse(unknown);
        plan.target = BootTarget::Hold { reason };
    } else if lapse.is_some() {
        plan.target = BootTarget::Local;
        plan.rule += "; but its grant has lapsed, so the machine boots its disk";
    }
    let uuid = plan.machine.map(|machine| machine.uuid);
    let key = ClientKey::Mac(mac);
    let lease = state.leases_of(&key).max_by_key(|it| it.object.bound_at);
    let lease = lease
        .map(|it| &it.object)
        .or_else(|| state.identified_lease(mac));
    let subnet6 = || state.boot_subnet(template::boot_address6(state, plan.machine?)?.into());
    let subnet = lease.and_then(|lease| state.subnet(&lease.subnet));
    let subnet = subnet.map(BootSubnet::from).or_else(subnet6);
    let loaders = state
        .chosen_loaders(mac, subnet)
        .into_iter()
        .map(|(platform, (by, loader))| {
            (
                platform.to_string(),
                OpenFields(json!({"loader": loader, "by": by})),
            )
        });
    let medium = match plan.target {
        BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
            medium_of(state, bootenv, plan.machine, known_arch)
        }
        BootTarget::Local | BootTarget::Hold { .. } => None,
    };
    let assumed = medium.map(|medium| medium.arch).unwrap_or_default();
    let (arch, arch_reason) = known_arch.unwrap_or((assumed, "assumed until its firmware asks"));
    let mut answer = BootPlan {
        mac: mac.to_string(),
        machine: plan.machine.map(|machine| machine.name.clone()),
        rule: plan.rule,
        reason: lapse
            .map(|lapse| format!("its install will be cancelled: {}", view::lapse(&lapse))),
        last_wait: plan
            .machine
            .and_then(|machine| summary::last_wait(state, machine)),
        install: uuid.and_then(|uuid| Some(view::install(state, state.install(uuid)?))),
        locked: uuid.and_then(|uuid| Some(view::lock(state, state.lock(uuid)?))),
        loaders: loaders.collect(),
        local_boot: to_json(&state.local_boot(plan.machine))
            .as_str()
            .unwrap_or_default()
            .to_owned(),
        medium: medium.map(|medium| medium.name.clone()),
        architecture_reason: arch_reason.to_owned(),
        ..firmware(state, mac, subnet, arch)
    };
    let mut arguments = None;
    let fenced = matches!(plan.target, BootTarget::Install { .. });
    match plan.target {
        BootTarget::Local => answer.target = api::BootTarget::Local,
        BootTarget::Hold { reason } => {
            answer.target = api::BootTarget::Hold;
            answer.reason = Some(reason);
            answer.reason_code = Some(summary::reason_code(state, plan.machine));
        }
        BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
            let files = loaded(state, bootenv, medium, false);
            let file = |(path, sha256): &(String, Sha256)| BootFile {
                path: path.clone(),
                sha256: Some(sha256.to_string()),
                size: state.artifact(path).map(|it| it.size),
            };
            let text_of = |node: &NodeView| {
                let context = RenderContext {
                    machine: plan.machine,
                    node: node.clone(),
                    nodes: nodes.to_vec(),
                    token: Some(machine_token::HIDDEN.to_owned()),
                    client: None,
                };
                let job = RenderJob::text(state, &context, &bootenv.kernel_args);
                match medium.filter(|_| plan.machine.is_none()) {
                    Some(medium) => (node.address, job.with_medium(state, &context, medium)),
                    None => (node.address, job),
                }
            };
            let others = nodes.iter().filter(|other| other.name != node.name);
            answer.target = if fenced {
                api::BootTarget::Install
            } else {
                api::BootTarget::Bootenv
            };
            answer.bootenv = Some(bootenv.name.clone());
            answer.kernel = Some(files.first().map(file));
            answer.initrds = Some(files.iter().skip(1).map(file).collect());
            answer.files = Some(bootenv.files.iter().map(OpenFields::of).collect());
            arguments = Some(Arguments {
                nodes: std::iter::once(node).chain(others).map(text_of).collect(),
                files,
                has_named_initrds: !bootenv.named_initrds.is_empty(),
            });
        }
    }
    (answer, arguments)
}

/// The architecture of a known or discovered machine, and what tells it.
fn known_arch(state: &muster_storage::State, mac: Mac) -> Option<(Arch, &'static str)> {
    let machine = state.machine_with_mac(mac);
    let by_param = state.arch_by_param(machine);
    let by_firmware = machine.and_then(|machine| state.seen_arch(machine));
    let by_report = match machine {
        Some(_) => state.arch_of(machine),
        None => (state.discovered(mac)).and_then(|found| found.sighting.hardware.arch.parse().ok()),
    };
    (by_param.zip(Some("param `architecture`")))
        .or(by_firmware.zip(Some("its firmware said so")))
        .or(by_report.zip(Some("its hardware report says so")))
}

fn medium_of<'a>(
    state: &'a muster_storage::State,
    bootenv: &Bootenv,
    machine: Option<&Machine>,
    known_arch: Option<(Arch, &str)>,
) -> Option<&'a Medium> {
    match (machine, known_arch) {
        (None, Some((arch, _))) => state
            .medium_for_arch(bootenv.os.as_ref()?, None, Some(arch))
            .ok(),
        _ => state.medium_of(&bootenv.name, machine),
    }
}

/// The architecture of a machine, and its signed loader with the reason.
fn firmware(
    state: &muster_storage::State,
    mac: Mac,
    subnet: Option<BootSubnet<'_>>,
    arch: Arch,
) -> BootPlan {
    let machine = state.machine_with_mac(mac);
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
    let signed = state.signed_loader((mac, subnet), arch, usual);
    let (loader, why) = signed.map_or((loader, why), |it| (it.loader.into(), it.why));
    BootPlan {
        architecture: arch.into(),
        secure_boot: state.wants_secure_boot(machine),
        uefi_loader: loader,
        uefi_loader_reason: why,
        ..BootPlan::default()
    }
}
