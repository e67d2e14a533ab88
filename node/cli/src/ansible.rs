//! `muster ansible-inventory`: the machines, as Ansible wants them from an inventory script.
//!
//! Whoever writes a label or a param must not get to run code where Ansible runs. So no text is a template, and no param
//! becomes a variable of its own, such as `ansible_ssh_common_args`.

use std::collections::{BTreeMap, BTreeSet};

use clap::{ArgGroup, Args};
use muster_client::ApiCall;
use muster_model::NameOrder;
use muster_types::machines::{InventoryHost, LIST_HOSTS, PoolState};
use muster_types::selector::quoted;
use serde_json::{Map, Value, json};

use crate::requests::{pages, read};
use crate::resource::Selector;
use crate::{CliError, Context};

/// The labels of which Cobbler's plugin makes groups.
const COBBLER_LABELS: [&str; 3] = ["mgmt_classes", "owners", "status"];

/// Ansible's own groups, and its names for the host on which it runs.
const TAKEN: [&str; 5] = ["all", "ungrouped", "localhost", "127.0.0.1", "::1"];

/// What is added to the name of a machine that is taken.
const RENAMED: &str = ".machine";

/// What `ansible-inventory` takes.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("what").required(true))]
pub struct InventoryOptions {
    /// Print all groups and hosts, with their variables.
    #[arg(long, group = "what")]
    list: bool,
    /// Print only the variables of this machine.
    #[arg(long, value_name = "NAME", group = "what")]
    host: Option<String>,
    /// Also make the groups of Cobbler's plugin: `cobbler`, and `cobbler_NAME` for profiles and for the labels
    /// `mgmt_classes`, `owners` and `status`.
    #[arg(long)]
    cobbler_groups: bool,
    #[command(flatten)]
    selector: Selector,
}

pub async fn run(context: &Context, options: &InventoryOptions) -> Result<(), CliError> {
    let mut selector = options.selector.clone();
    // Which machine a renamed host is depends on all others.
    if let Some(name) = options.host.as_ref().filter(|it| !it.ends_with(RENAMED)) {
        selector.conditions.push(format!("name={}", quoted(name)));
    }
    let condition = selector.condition()?;
    let call = ApiCall::to(&LIST_HOSTS, &[]);
    let call = condition
        .into_iter()
        .fold(call, |call, it| call.query("where", it));
    let items = pages(context, call, None).await?;
    let hosts: Vec<InventoryHost> = items.iter().map(read).collect::<Result<_, _>>()?;
    let answer = match &options.host {
        None => {
            if hosts.is_empty() {
                eprintln!(
                    "muster: warning: no machine matches; reservations are not in the inventory"
                );
            }
            inventory(&hosts, options.cobbler_groups)
        }
        Some(name) => variables_of(name, &hosts, options.cobbler_groups).ok_or_else(|| {
            CliError::NotFound(match options.selector.is_empty() {
                true => format!("machine `{name}` does not exist"),
                false => format!("no machine `{name}` meets the conditions"),
            })
        })?,
    };
    context.printer.text(&format!("{answer}\n"))
}

/// A host with the name of a group would give its variables to the whole group, and `localhost` would get the tasks that
/// are meant for the host of Ansible. So such a machine gets another name.
pub fn inventory(hosts: &[InventoryHost], has_cobbler_groups: bool) -> Value {
    let machines = BTreeSet::from_iter(hosts.iter().map(|host| host.name.as_str()));
    let mut groups = BTreeMap::<String, BTreeSet<&str>>::new();
    for host in hosts {
        let profiles = host.profiles.iter().map(|it| format!("profile_{it}"));
        let labels = host
            .labels
            .iter()
            .map(|(name, value)| match value.as_str() {
                "" => format!("label_{name}"),
                value => format!("label_{name}_{value}"),
            });
        let mut names = Vec::from_iter(profiles.chain(labels).chain(["muster".to_owned()]));
        if has_cobbler_groups {
            let labels = COBBLER_LABELS.iter().filter_map(|it| host.labels.get(*it));
            let values = labels
                .flat_map(|it| it.split(','))
                .chain(host.profiles.iter().map(String::as_str));
            let values = values
                .map(|it| it.to_lowercase().replace(' ', ""))
                .filter(|it| !it.is_empty());
            names.extend(
                values
                    .map(|it| format!("cobbler_{it}"))
                    .chain(["cobbler".to_owned()]),
            );
        }
        // These groups give way to a machine with their name, so that no claim or install renames a host.
        let of_status = status(host)
            .map(|(name, value)| group_name(&format!("{name}_{value}")))
            .filter(|name| !machines.contains(name.as_str()));
        for name in names.iter().map(|name| group_name(name)).chain(of_status) {
            groups.entry(name).or_default().insert(&host.name);
        }
    }
    let is_taken = |name: &str| TAKEN.contains(&name) || groups.contains_key(name);
    let host_name = |machine: &str| {
        let mut name = machine.to_owned();
        while is_taken(&name) || (name != machine && machines.contains(name.as_str())) {
            name.push_str(RENAMED);
        }
        name
    };
    let hostvars = Map::from_iter(hosts.iter().map(|it| (host_name(&it.name), variables(it))));
    let groups = groups.iter().map(|(name, members)| {
        let mut members = Vec::from_iter(members.iter().copied());
        members.sort_by(|one, other| NameOrder::Numbers.compare(one, other));
        let hosts = Vec::from_iter(members.into_iter().map(host_name));
        (name.clone(), json!({"hosts": hosts}))
    });
    let meta = Value::from_iter([("hostvars", hostvars)]);
    groups.chain([("_meta".to_owned(), meta)]).collect()
}

fn group_name(text: &str) -> String {
    text.replace(|character: char| !character.is_alphanumeric(), "_")
}

/// The status, phases, pool and holder that a machine has. Each becomes a variable and a group.
fn status(host: &InventoryHost) -> impl Iterator<Item = (&'static str, &str)> {
    let claim_phase = host.claim_phase.as_ref().map(PoolState::as_str);
    let all = [
        ("status", host.status.as_deref()),
        ("phase", host.phase.as_deref()),
        ("pool", host.pool.as_deref()),
        ("claim_phase", claim_phase),
        ("holder", host.holder.as_deref()),
    ];
    all.into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
}

/// The variables of the machine with a name, or else of the host that the inventory calls so.
pub fn variables_of(
    name: &str,
    hosts: &[InventoryHost],
    has_cobbler_groups: bool,
) -> Option<Value> {
    if let Some(host) = hosts.iter().find(|it| it.name == name) {
        return Some(variables(host));
    }
    let all = inventory(hosts, has_cobbler_groups);
    all["_meta"]["hostvars"].get(name).cloned()
}

fn variables(host: &InventoryHost) -> Value {
    let mut variables = Map::new();
    if let Some(address) = host.address.as_ref().or(host.addresses6.first()) {
        variables.insert("ansible_host".to_owned(), json!(address));
    }
    if !host.addresses6.is_empty() {
        variables.insert("muster_addresses6".to_owned(), json!(host.addresses6));
    }
    for (name, value) in [
        ("name", json!(host.name)),
        ("uuid", json!(host.uuid)),
        ("macs", json!(host.macs)),
        ("profiles", json!(host.profiles)),
        ("labels", json!(host.labels)),
        ("params", host.params.0.clone()),
    ] {
        variables.insert(format!("muster_{name}"), as_text(value));
    }
    if let Some(params) = &host.site_params {
        variables.insert("muster_site_params".to_owned(), as_text(params.0.clone()));
    }
    if let Some(reason) = &host.status_reason {
        variables.insert("muster_status_reason".to_owned(), as_text(json!(reason)));
    }
    for (name, value) in status(host) {
        variables.insert(format!("muster_{name}"), as_text(value.into()));
    }
    variables.into()
}

/// Marks all texts, so that Ansible does not evaluate them. A key cannot be marked. So those are left out that could be
/// a part of a template, or a mark of Ansible's own.
fn as_text(value: Value) -> Value {
    match value {
        Value::String(text) => Value::from_iter([("__ansible_unsafe", text)]),
        Value::Array(items) => items.into_iter().map(as_text).collect(),
        Value::Object(fields) => {
            let plain = fields.into_iter().filter(|(key, _)| {
                !key.contains('{') && !key.starts_with("__ansible") && !key.starts_with("#jinja2")
            });
            plain.map(|(key, value)| (key, as_text(value))).collect()
        }
        other => other,
    }
}
