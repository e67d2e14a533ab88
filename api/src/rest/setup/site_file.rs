//! Writes the site file of one network, with comments for somebody who has not read the manual. Applying it takes
//! nothing away from a site that is already set up.

use muster_input::params::ssh_keys;
use muster_input::yaml::yaml;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{KindOfObject as _, LOCAL, ObjectKind, Settings, Subnet};
use muster_storage::state::GLOBAL;
use muster_types::Problem;
use muster_types::setup::{DhcpMode, SiteAnswers};
use serde_json::{Value, json};

const INTRODUCTION: &str = "\
# A site file for Muster. After a change, run `muster apply -f` on this file again.
# `muster explain subnet` describes all fields of a subnet.
";

const PROXY_MODE: &str = "\
# Another DHCP server hands out the addresses. Muster only tells PXE firmware what to boot.
mode: proxy
";

const FULL_MODE: &str = "\
# Muster is the DHCP server. If this network has another one, use `proxy` and remove the fields below.
mode: full
";

const GLOBAL_PROFILE: &str = "\
# The params of the profile `global` apply to all machines.
kind: profile
name: global
";

const KEYS: &str = "These keys can log in to installed machines. There is no default password.";

const PARTIAL: &str = "\
# Another site file describes this too. Move the fields below into it, or its next apply may undo them.
partial: true
";

const UNKNOWN_MACHINES: &str = "\
# What unknown machines do at a network boot: `local` boots their disk, and `hold` waits until you add them.
# In a subnet with `discovery: true`, they boot the discovery system instead.
";

/// Refuses answers whose subnet could not be applied, or would replace another one.
pub fn check_subnet(state: &State, answers: &SiteAnswers) -> Result<(), Problem> {
    if state.subnet(&answers.name).is_some() {
        return Err(Problem::invalid(
            "name",
            "a subnet with this name exists; choose another name",
        ));
    }
    let mut subnet: Subnet =
        serde_json::from_value(json!({"name": answers.name, "cidr": answers.cidr}))
            .map_err(|error| Problem::invalid("cidr", error.to_string()))?;
    if answers.mode == DhcpMode::Full {
        let missing = || {
            Problem::invalid(
                "pool",
                "the mode `full` needs addresses to hand out; write FIRST-LAST",
            )
        };
        subnet.pools.push(answers.pool.ok_or_else(missing)?);
        subnet.routers.extend(answers.router);
    }
    let violations = subnet.against(state);
    violations
        .into_iter()
        .next()
        .map_or(Ok(()), |violation| Err(violation.into()))
}

/// The whole file.
pub fn text(
    permissions: &Permissions,
    state: &State,
    answers: &SiteAnswers,
) -> Result<String, Problem> {
    let mut documents = vec![subnet(answers)];
    documents.extend(global_profile(permissions, state, answers)?);
    documents.extend(settings(state, answers)?);
    Ok(format!("{INTRODUCTION}\n{}", documents.join("---\n")))
}

/// The SSH keys that the site gives to all machines.
pub fn site_keys(permissions: &Permissions, state: &State) -> Result<Vec<String>, Problem> {
    let Some(global) = state.profile(GLOBAL) else {
        return Ok(Vec::new());
    };
    let keys = global.params.get(ssh_keys::PARAM);
    if keys.is_none() && !global.sealed.contains_key(ssh_keys::PARAM) {
        return Ok(Vec::new());
    }
    let target = AccessTarget::named(ObjectKind::Profile, GLOBAL);
    permissions.require(Verb::Read, &target.field("params"))?;
    let secret = || {
        Problem::invalid(
            "ssh_keys",
            "the keys of the site are a secret, so none can be added here; leave this empty, and edit the profile `global`",
        )
    };
    keys.filter(|_| !state.is_secure(ssh_keys::PARAM))
        .map(ssh_keys::keys_or_lines)
        .ok_or_else(secret)
}

/// None if the answers have no key that the site lacks.
fn global_profile(
    permissions: &Permissions,
    state: &State,
    answers: &SiteAnswers,
) -> Result<Option<String>, Problem> {
    if answers.ssh_keys.is_empty() {
        return Ok(None);
    }
    let mut keys = site_keys(permissions, state)?;
    let mut added = ssh_keys::read(&answers.ssh_keys.join("\n"))
        .map_err(|error| Problem::invalid("ssh_keys", error.to_string()))?;
    added.retain(|key| !keys.contains(key));
    if added.is_empty() {
        return Ok(None);
    }
    keys.extend(added);
    let partial = partial(state, ObjectKind::Profile, GLOBAL);
    let params = commented(KEYS, &json!({"params": {ssh_keys::PARAM: keys}}));
    Ok(Some(format!("{GLOBAL_PROFILE}{partial}{params}")))
}

/// An apply removes the fields that an earlier file had and this one lacks, unless the object is marked as partial.
fn partial(state: &State, kind: ObjectKind, key: &str) -> &'static str {
    state.sets_of(kind, key).next().map_or("", |_| PARTIAL)
}

/// None if the answers change no setting.
fn settings(state: &State, answers: &SiteAnswers) -> Result<Option<String>, Problem> {
    let mut fields = String::new();
    if let Some(bootenv) = &answers.unknown_bootenv {
        if bootenv != LOCAL && *bootenv != Settings::hold() {
            return Err(Problem::invalid(
                "unknown_bootenv",
                "write `local` or `hold`",
            ));
        }
        fields += &format!("{UNKNOWN_MACHINES}unknown_bootenv: {bootenv}\n");
    }
    let partial = partial(state, ObjectKind::Settings, &Settings::name());
    Ok((!fields.is_empty()).then(|| format!("kind: settings\n{partial}{fields}")))
}

fn subnet(answers: &SiteAnswers) -> String {
    let mut text = "# The network in which machines boot.\nkind: subnet\n".to_owned();
    text += &yaml(&json!({"name": answers.name}));
    text += &yaml(&json!({"cidr": answers.cidr}));
    if answers.mode == DhcpMode::Proxy {
        return text + PROXY_MODE;
    }
    text += FULL_MODE;
    text += &commented(
        "The addresses to hand out. Leave out hosts that have fixed addresses.",
        &json!({"pools": answers.pool.as_slice()}),
    );
    text += &commented(
        "The default gateway. Installers need one to reach a package mirror.",
        &json!({"routers": answers.router.as_slice()}),
    );
    text + &commented(
        "The DNS servers that machines use.",
        &json!({"dns_servers": answers.dns_servers}),
    )
}

fn commented(comment: &str, field: &Value) -> String {
    format!("# {comment}\n{}", yaml(field))
}
