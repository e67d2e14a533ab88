//! Writes the first site file, with comments for somebody who has not read the manual.

use muster_input::params::ssh_keys;
use muster_input::yaml::yaml;
use muster_storage::State;
use muster_storage::model::{KindOfObject as _, LOCAL, Settings, Subnet};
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
# These keys can log in to installed machines. There is no default password.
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
pub fn text(answers: &SiteAnswers) -> Result<String, Problem> {
    let mut documents = vec![subnet(answers)];
    if !answers.ssh_keys.is_empty() {
        let keys = ssh_keys::read(&answers.ssh_keys.join("\n"))
            .map_err(|error| Problem::invalid("ssh_keys", error.to_string()))?;
        documents
            .push(GLOBAL_PROFILE.to_owned() + &yaml(&json!({"params": {ssh_keys::PARAM: keys}})));
    }
    documents.extend(settings(answers)?);
    Ok(format!("{INTRODUCTION}\n{}", documents.join("---\n")))
}

/// None if the answers change no setting.
fn settings(answers: &SiteAnswers) -> Result<Option<String>, Problem> {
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
    Ok((!fields.is_empty()).then(|| format!("kind: settings\n{fields}")))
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
