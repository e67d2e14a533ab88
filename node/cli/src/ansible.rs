//! `muster ansible-inventory`: the machines, as Ansible wants them from an inventory script.
//!
//! Whoever writes a label or a param must not get to run code where Ansible runs. So no text is a template, and no param
//! becomes a variable of its own, such as `ansible_ssh_common_args`.

use std::collections::{BTreeMap, BTreeSet};

use clap::{ArgGroup, Args};
use muster_client::{ApiCall, ClientError};
use muster_model::NameOrder;
use muster_types::machines::{InventoryHost, LIST_HOSTS, PoolState};
use muster_types::selector::quoted;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::requests::each_page;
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
    let mut hosts = Vec::new();
    let take = |more| {
        hosts.extend(more);
        Ok(())
    };
    each_page(context, call, (None, usize::MAX), AnsibleHost::new, take).await?;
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
    context.printer.text(&(answer + "\n"))
}

/// A machine, with its variables as JSON. Its params are in those only, because a site has a million values.
pub struct AnsibleHost {
    machine: InventoryHost,
    variables: String,
}

impl AnsibleHost {
    /// Moves the params of a machine into its variables.
    pub fn new(mut machine: InventoryHost) -> Result<Self, CliError> {
        let variables = variables(&mut machine).map_err(ClientError::Unreadable)?;
        Ok(Self { machine, variables })
    }
}

/// The inventory as JSON.
pub fn inventory(hosts: &[AnsibleHost], has_cobbler_groups: bool) -> String {
    let groups = AnsibleGroups::of(hosts, has_cobbler_groups);
    let entry = |name: &str, json: &str| format!("{}:{json}", json!(name));
    let variables = hosts
        .iter()
        .map(|host| entry(&groups.host_name(&host.machine.name), &host.variables));
    let meta = format!(
        r#"{{"hostvars":{{{}}}}}"#,
        Vec::from_iter(variables).join(",")
    );
    let members = groups.members.iter().map(|(name, members)| {
        let mut members = Vec::from_iter(members.iter().copied());
        members.sort_by(|one, other| NameOrder::Numbers.compare(one, other));
        let hosts = Vec::from_iter(members.into_iter().map(|name| groups.host_name(name)));
        entry(name, &json!({"hosts": hosts}).to_string())
    });
    let entries = Vec::from_iter([entry("_meta", &meta)].into_iter().chain(members));
    format!("{{{}}}", entries.join(","))
}

/// The names of all machines, and those in each group.
struct AnsibleGroups<'a> {
    machines: BTreeSet<&'a str>,
    members: BTreeMap<String, BTreeSet<&'a str>>,
}

impl<'a> AnsibleGroups<'a> {
    fn of(hosts: &'a [AnsibleHost], has_cobbler_groups: bool) -> Self {
        let machines = BTreeSet::from_iter(hosts.iter().map(|host| host.machine.name.as_str()));
        let mut members = BTreeMap::<String, BTreeSet<&str>>::new();
        for AnsibleHost { machine, .. } in hosts {
            // These groups give way to a machine with their name, so that no claim or install renames a host.
            let of_status = status(machine)
                .map(|(name, value)| group_name(&format!("{name}_{value}")))
                .filter(|name| !machines.contains(name.as_str()));
            let lasting = lasting_groups(machine, has_cobbler_groups);
            for name in lasting.iter().map(|name| group_name(name)).chain(of_status) {
                members.entry(name).or_default().insert(&machine.name);
            }
        }
        Self { machines, members }
    }

    /// A host with the name of a group would give its variables to the whole group, and `localhost` would get the tasks that
    /// are meant for the host of Ansible. So such a machine gets another name.
    fn host_name(&self, machine: &str) -> String {
        let is_taken = |name: &str| TAKEN.contains(&name) || self.members.contains_key(name);
        let mut name = machine.to_owned();
        while is_taken(&name) || (name != machine && self.machines.contains(name.as_str())) {
            name.push_str(RENAMED);
        }
        name
    }
}

/// The groups that a machine is in by its profiles and labels.
fn lasting_groups(host: &InventoryHost, has_cobbler_groups: bool) -> Vec<String> {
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
    names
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
pub fn variables_of(name: &str, hosts: &[AnsibleHost], has_cobbler_groups: bool) -> Option<String> {
    let own = hosts.iter().find(|host| host.machine.name == name);
    let renamed = || {
        let groups = AnsibleGroups::of(hosts, has_cobbler_groups);
        hosts
            .iter()
            .find(|host| groups.host_name(&host.machine.name) == name)
    };
    Some(own.or_else(renamed)?.variables.clone())
}

/// The variables as JSON. It takes the params out of the host.
fn variables(host: &mut InventoryHost) -> serde_json::Result<String> {
    let mut texts = vec![
        ("name", json!(host.name)),
        ("uuid", json!(host.uuid)),
        ("macs", json!(host.macs)),
        ("profiles", json!(host.profiles)),
        ("labels", json!(host.labels)),
        ("params", host.params.0.take()),
    ];
    texts.extend(
        host.site_params
            .take()
            .map(|params| ("site_params", params.0)),
    );
    texts.extend(
        host.status_reason
            .as_ref()
            .map(|reason| ("status_reason", json!(reason))),
    );
    texts.extend(status(host).map(|(name, value)| (name, value.into())));
    let texts = texts
        .iter()
        .map(|(name, value)| (format!("muster_{name}"), AsText(value)));
    serde_json::to_string(&HostVariables {
        ansible_host: host.address.as_ref().or(host.addresses6.first()),
        muster_addresses6: &host.addresses6,
        texts: texts.collect(),
    })
}

#[derive(Serialize)]
struct HostVariables<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    ansible_host: Option<&'a String>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    muster_addresses6: &'a [String],
    #[serde(flatten)]
    texts: BTreeMap<String, AsText<'a>>,
}

/// Marks all texts, so that Ansible does not evaluate them. A key cannot be marked. So those are left out that could be
/// a part of a template, or a mark of Ansible's own.
struct AsText<'a>(&'a Value);

impl Serialize for AsText<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::String(text) => serializer.collect_map([("__ansible_unsafe", text)]),
            Value::Array(items) => serializer.collect_seq(items.iter().map(AsText)),
            Value::Object(fields) => {
                let plain = fields.iter().filter(|(key, _)| {
                    !key.contains('{')
                        && !key.starts_with("__ansible")
                        && !key.starts_with("#jinja2")
                });
                serializer.collect_map(plain.map(|(key, value)| (key, AsText(value))))
            }
            other => other.serialize(serializer),
        }
    }
}
