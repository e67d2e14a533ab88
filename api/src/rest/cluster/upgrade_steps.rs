//! The steps of an upgrade that remain. They are derived from what is installed, so no checklist is stored.

use std::fs::File;
use std::io::Read as _;

use muster_content::media::is_older_agent;
use muster_content::{Catalog, Catalogs};
use muster_raft::Upgrade;
use muster_site::visible;
use muster_storage::access::Permissions;
use muster_storage::model::{Agents, Arch, Artifact, Content, Medium, ObjectKind};
use muster_storage::state::DISCOVERY;
use muster_types::cluster::UpgradeStep;

use crate::App;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The program of the agent in the discovery system.
const AGENT_FILE: &str = "muster-agent";

/// No more of an artifact is searched for the version of an agent.
const AGENT_BYTES_MAX: u64 = 64 << 20;

/// The facts that each OS has when this version builds it.
const BUILT_FACTS: [(&str, &[&str]); 3] = [
    (DISCOVERY, &["ipv6"]),
    ("rescue", &["ipv6", "network"]),
    ("image", &["ipv6", "network"]),
];

/// The steps in the order in which to take them. A step is left out if the caller may not read its objects.
pub async fn remaining(
    app: &App,
    permissions: &Permissions,
    upgrade: &Upgrade,
) -> Vec<UpgradeStep> {
    let mut steps = Vec::from_iter(of_nodes(upgrade));
    // Only the new version knows its content packs and its agent.
    if upgrade.to.split(['+', '-']).next() != VERSION.split(['+', '-']).next() {
        return steps;
    }
    // This comes first, because a finalized cluster refuses installs with packs that are too old.
    if visible::all(permissions, ObjectKind::Content) {
        steps.extend(of_content(app));
    }
    if upgrade.schema < muster_storage::schema::CURRENT {
        let reason = format!("the cluster still uses schema {}", upgrade.schema);
        steps.push(step("muster cluster finalize", reason));
    }
    if visible::all(permissions, ObjectKind::Medium) {
        steps.extend(of_media(app).await);
    }
    if visible::all(permissions, ObjectKind::Artifact) {
        steps.extend(of_agents(app).await);
    }
    steps
}

/// Warns a site whose pack `common` is too old for the installs of this version.
pub fn outdated_common(app: &App, permissions: &Permissions) -> Option<String> {
    if !visible::all(permissions, ObjectKind::Content) {
        return None;
    }
    let version = app
        .cluster
        .read(|state| Some(state.outdated_common()?.version.clone()))?;
    Some(format!(
        "content pack `common` {version} is too old, and a finalized cluster refuses the installs that build on it; run \
         `muster content upgrade`"
    ))
}

fn step(command: impl Into<String>, reason: String) -> UpgradeStep {
    UpgradeStep {
        command: command.into(),
        reason,
    }
}

fn of_nodes(Upgrade { to, left, .. }: &Upgrade) -> Option<UpgradeStep> {
    (!left.is_empty()).then(|| {
        let reason = format!("these nodes run another version: {}", left.join(", "));
        step(format!("muster cluster upgrade next --to {to}"), reason)
    })
}

fn of_content(app: &App) -> Option<UpgradeStep> {
    let catalogs = Catalogs {
        built_in: Catalog::built_in().ok()?,
        installed: app
            .cluster
            .read(|state| state.all::<Content>().cloned().collect()),
        own: Catalog::default(),
    };
    let names = catalogs.behind_built_in();
    (!names.is_empty()).then(|| {
        let reason = format!(
            "these content packs have a newer form: {}",
            names.join(", ")
        );
        step("muster content upgrade", reason)
    })
}

async fn of_media(app: &App) -> Vec<UpgradeStep> {
    let media = app
        .cluster
        .read(|state| Vec::from_iter(state.all::<Medium>().cloned()));
    let mut steps = Vec::new();
    for medium in media {
        let Some((os, facts)) = BUILT_FACTS
            .into_iter()
            .find(|(os, _)| medium.os.as_deref() == Some(os))
        else {
            continue;
        };
        let is_old = facts.iter().any(|fact| !medium.facts.contains_key(*fact))
            || match medium.files.get(AGENT_FILE) {
                Some(path) => has_older_agent(app, path).await == Some(true),
                None => false,
            };
        if is_old {
            let name = &medium.name;
            let reason =
                format!("an older version has built `{name}`; add the flags that you gave then");
            let command = format!("muster media add {os}{}", arch_flag(medium.arch));
            steps.push(step(command, reason));
        }
    }
    steps
}

async fn of_agents(app: &App) -> Vec<UpgradeStep> {
    let mut steps = Vec::new();
    for arch in Arch::ALL {
        let reason = match has_older_agent(app, &Agents::program(arch)).await {
            Some(false) => continue,
            Some(true) => format!("machines get an agent for {arch} that is older than {VERSION}"),
            None => {
                format!("this node has no copy of the agent for {arch} to check")
            }
        };
        steps.push(step(
            format!("muster agent upload{}", arch_flag(arch)),
            reason,
        ));
    }
    steps
}

fn arch_flag(arch: Arch) -> String {
    match arch == Arch::default() {
        true => String::new(),
        false => format!(" --arch {arch}"),
    }
}

/// Whether there is such an artifact, and it is an older agent. None if this node cannot read it.
async fn has_older_agent(app: &App, path: &str) -> Option<bool> {
    let stored = app
        .cluster
        .read(|state| Some(state.get::<Artifact>(path)?.sha256));
    let Some(sha256) = stored else {
        return Some(false);
    };
    let file = app.cluster.blobs().path(&sha256);
    let check = move || {
        let mut program = Vec::new();
        let mut file = File::open(file).ok()?.take(AGENT_BYTES_MAX);
        file.read_to_end(&mut program).ok()?;
        Some(is_older_agent(&program))
    };
    tokio::task::spawn_blocking(check).await.ok()?
}
