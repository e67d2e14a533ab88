//! What a template sees.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use muster_input::params::netplan;
use muster_input::user_data::UserData;
use muster_raft::{Keyring, Purpose};
use muster_storage::State;
use muster_storage::model::layout::StoragePlan;
use muster_storage::model::{
    BIOS_PARAM, Bootenv, HIDDEN, Machine, MachineClaim, Medium, Sealed, bios_passwords,
};
use muster_storage::state::{Kept, ParamValue};
use muster_types::values::replace_leaves;
use serde_json::{Map, Value, json};

use super::artifacts::Artifacts;
use super::families;
use super::set_params::SetParam;
use crate::nodes::NodeView;

impl NodeView {
    fn to_value(&self, state: &State) -> Value {
        without_nulls(
            json!({"name": self.name, "address": self.address, "url": self.url(), "https_url": self.https_url(state)}),
        )
    }
}

/// The variable that holds the params.
pub(super) const PARAMS: &str = "params";

/// The variable that holds the params as they were before secrets were added. Absent if there are none.
pub(super) const PUBLIC_PARAMS: &str = "__public_params";

/// The variable that holds the outputs of earlier steps.
pub(super) const OUTPUTS: &str = "outputs";

/// The variable that holds the plan for the disks.
pub(super) const STORAGE_PLAN: &str = "storage_plan";

/// The variable that holds the medium.
pub(super) const MEDIUM: &str = "medium";

/// What a template sees: its variables; and those params that
/// are secrets, which are in none of them yet.
#[derive(Clone, Debug)]
pub(super) struct Seen {
    pub variables: Arc<Value>,
    /// One more variable, which only scripts have.
    pub groups: Option<super::groups::GroupsJson>,
    pub secrets: Vec<Secret>,
    /// The names of the secrets that the machine's pool does not share. They are in neither.
    pub withheld: BTreeSet<String>,
    pub artifacts: Artifacts,
    /// The values that are checked against their schemas before a text is rendered.
    pub set_params: Arc<Vec<SetParam>>,
    /// Whether the bootenv installs an OS.
    pub installs: bool,
}

impl Seen {
    /// Checks only the params for which `is_checked` holds.
    pub fn check_only(&mut self, is_checked: impl Fn(&str) -> bool) {
        Arc::make_mut(&mut self.set_params).retain(|it| is_checked(&it.name));
    }

    /// With an address for a machine that has none now: it has one when it boots.
    pub fn with_address(mut self) -> Self {
        let machine = Arc::make_mut(&mut self.variables).get_mut("machine");
        if let Some(machine) = machine.and_then(Value::as_object_mut) {
            machine
                .entry("address")
                .or_insert_with(|| ANY_ADDRESS.into());
        }
        self
    }

    /// As if the machine booted this bootenv.
    pub(super) fn with_bootenv(mut self, name: &str) -> Self {
        if let Some(machine) = Arc::make_mut(&mut self.variables).get_mut("machine") {
            machine["bootenv"] = name.into();
        }
        self
    }
}

/// Of documentation (RFC 5737): nobody has it.
const ANY_ADDRESS: &str = "192.0.2.1";

/// A param that is a secret.
#[derive(Clone, Debug)]
pub(super) struct Secret {
    pub name: String,
    /// The BIOS setting, if only that part of the param is secret.
    pub setting: Option<String>,
    /// For which it is sealed.
    pub place: String,
    pub sealed: Sealed,
}

impl Secret {
    /// Puts its value, or one that stands for it, into the params.
    pub fn put(&self, params: &mut Map<String, Value>, value: Value) {
        if let Some(setting) = &self.setting {
            bios_passwords::insert(params.get_mut(&self.name), setting, value);
        } else {
            params.insert(self.name.clone(), value);
        }
    }

    /// Its value; none when it does not open.
    pub fn open(&self, keyring: &Keyring) -> Option<Value> {
        let opened = keyring.open_sealed(Purpose::Params, &self.sealed, &self.place);
        serde_json::from_slice(&opened.ok()?).ok()
    }
}

/// A secret with its form, but without its values.
pub(super) fn masked(name: &str, mut secret: Value) -> Value {
    if let Some(text) = secret.as_str().filter(|_| name == MachineClaim::USER_DATA) {
        return UserData::placeholder(text).into();
    }
    replace_leaves(&mut secret, &|leaf| (leaf != "").then(|| HIDDEN.to_owned()));
    secret
}

/// As [`split`], without the withheld secrets.
pub(super) fn granted(
    values: BTreeMap<&str, ParamValue<'_>>,
    withheld: &BTreeSet<String>,
) -> (Map<String, Value>, Vec<Secret>) {
    let (mut params, mut secrets) = split(values);
    secrets.retain(|secret| !withheld.contains(&secret.name));
    // Only the passwords among the BIOS settings are secret, and `split` has taken them out.
    params.retain(|name, _| name == BIOS_PARAM || !withheld.contains(name));
    (params, secrets)
}

/// What everybody may see of params, and the rest.
fn split(values: BTreeMap<&str, ParamValue<'_>>) -> (Map<String, Value>, Vec<Secret>) {
    let mut params = Map::new();
    let mut secrets = Vec::new();
    for (&name, found) in &values {
        match found.value {
            Kept::Plain(value) => {
                params.insert(name.to_owned(), value.clone());
            }
            Kept::Sealed(sealed) if is_in_effect(&values, name, found) => secrets.push(Secret {
                name: bios_passwords::param_of(name).to_owned(),
                setting: bios_passwords::setting_of(name).map(str::to_owned),
                place: found.from.place(name),
                sealed: sealed.clone(),
            }),
            Kept::Sealed(_) => {}
        }
    }
    // A template that does not get a password must not take its placeholder for it.
    for setting in secrets.iter().filter_map(|secret| secret.setting.as_ref()) {
        bios_passwords::remove(params.get_mut(BIOS_PARAM), setting);
    }
    (params, secrets)
}

/// False for a BIOS password of settings that others have replaced.
fn is_in_effect(
    values: &BTreeMap<&str, ParamValue<'_>>,
    name: &str,
    found: &ParamValue<'_>,
) -> bool {
    let Some(setting) = bios_passwords::setting_of(name) else {
        return true;
    };
    let settings = values
        .get(BIOS_PARAM)
        .filter(|settings| settings.from == found.from);
    bios_passwords::hidden_in(settings.and_then(|settings| settings.value.plain()))
        .any(|hidden| hidden == setting)
}

/// What the pending install has given up: the names of machines, which stand for all disks, and the serials.
fn given_up<'a>(state: &'a State, machine: &Machine) -> (Vec<&'a str>, Vec<&'a str>) {
    let install = state.active_install(machine.uuid);
    let grant = install.and_then(|install| install.grant.as_deref());
    let keys = grant.into_iter().flat_map(|grant| &grant.given_up);
    let hardware = state.hardware(machine.uuid);
    keys.map(String::as_str).partition(|key| {
        let mut disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        state.get::<Machine>(key).is_some() && !disks.any(|disk| disk.serial == *key)
    })
}

/// For whom, and from which node, a template is rendered.
#[derive(Clone, Debug)]
pub struct RenderContext<'a> {
    /// The machine; none for a client that no machine owns.
    pub machine: Option<&'a Machine>,
    /// The node that answers.
    pub node: NodeView,
    /// All live nodes, the answering one first.
    pub nodes: Vec<NodeView>,
    /// The machine's token, in what is for the machine alone.
    pub token: Option<String>,
    /// The address from which the machine asks for a boot script or a file.
    pub client: Option<IpAddr>,
}

impl RenderContext<'_> {
    /// The name of the bootenv that the client boots.
    pub(super) fn booted<'s>(&'s self, state: &'s State) -> &'s str {
        match self.machine {
            Some(machine) => state.bootenv_of(machine),
            None => &state.settings().unknown_bootenv,
        }
    }

    /// That bootenv.
    pub(super) fn bootenv<'s>(&self, state: &'s State) -> Option<&'s Bootenv> {
        state.bootenv(self.booted(state))
    }

    /// The bootenv as part of which a template is rendered. For a machine that boots its disk, this is one that has the
    /// template, so that people can read an answer file before they order the install.
    pub(super) fn bootenv_with<'s>(
        &self,
        state: &'s State,
        booted: &str,
        template: &str,
    ) -> Option<&'s Bootenv> {
        state.bootenv(booted).or_else(|| {
            let last = state
                .install(self.machine?.uuid)
                .and_then(|it| state.bootenv(&it.bootenv));
            last.into_iter().chain(state.all::<Bootenv>()).find(|it| {
                it.templates().any(|name| name == template)
                    && state.medium_of(&it.name, self.machine).is_some()
            })
        })
    }

    /// What a template sees whose text the machine itself gets.
    pub(super) fn seen(
        &self,
        state: &State,
        bootenv: Option<&Bootenv>,
        values: BTreeMap<&str, ParamValue<'_>>,
    ) -> Seen {
        let withheld = self
            .machine
            .map(|machine| state.withheld_secrets(machine.uuid, &values));
        self.seen_without(state, bootenv, values, withheld.unwrap_or_default())
    }

    /// What a template sees that must not get these secrets.
    pub(super) fn seen_without(
        &self,
        state: &State,
        bootenv: Option<&Bootenv>,
        values: BTreeMap<&str, ParamValue<'_>>,
        withheld: BTreeSet<String>,
    ) -> Seen {
        let mut variables = Map::new();
        let medium = bootenv.and_then(|it| state.medium_for(it.os.as_ref()?, self.machine).ok());
        if let Some(medium) = medium {
            variables.insert(MEDIUM.to_owned(), self.medium_value(state, medium));
        }
        if let Some(machine) = self.machine {
            let mut value = self.machine_value(state, machine);
            let arch = medium
                .map(|it| it.arch)
                .or_else(|| state.arch_of(self.machine));
            value["arch"] = json!(arch.unwrap_or_default());
            if bootenv.is_some_and(|it| it.installs || state.is_diskless(&it.name))
                && let Some(address) = state.lasting_address(machine, state.time())
            {
                value["lasting_address"] = json!(address);
            }
            if bootenv.is_some_and(|bootenv| bootenv.installs) {
                value["address_is_checked"] = crate::addressee::is_checked(state, machine).into();
                // A reservation by port or client identifier shows only in the lease.
                let has_reservation = state.kept_for(machine).next().is_some()
                    || state
                        .leases_on_nics(machine)
                        .any(|lease| state.is_reserved(lease.address));
                value["has_reservation"] = has_reservation.into();
                let (machines, serials) = given_up(state, machine);
                value["given_up_disks"] = serials.into();
                value["gives_up_all_disks"] = (!machines.is_empty()).into();
            }
            variables.insert("machine".to_owned(), value);
            let token = self
                .token
                .as_deref()
                .unwrap_or(crate::machine_token::HIDDEN);
            let command =
                |verb| crate::agent::command(state, (machine, arch), &self.nodes, token, verb);
            if let Some((install, start)) = command("install --later").zip(command("start")) {
                variables.insert(
                    "agent".to_owned(),
                    json!({"install": install, "start": start}),
                );
            }
        }
        if let Some(cluster) = state.cluster() {
            variables.insert("ca".to_owned(), cluster.ca_pem.as_str().into());
            let digest = cluster.ca_sha256();
            variables.insert("ca_sha256".to_owned(), digest.to_string().into());
        }
        variables.insert("cluster_schema".to_owned(), state.schema().into());
        if let Some(ipv6) = self.ipv6_value(state) {
            variables.insert("ipv6".to_owned(), ipv6);
        }
        variables.insert("node".to_owned(), self.node.to_value(state));
        let nodes = self.nodes.iter().map(|it| it.to_value(state)).collect();
        variables.insert("nodes".to_owned(), Value::Array(nodes));
        if let Some(takes_layout) = self
            .machine
            .zip(bootenv)
            .and_then(|(machine, bootenv)| state.takes_layout(machine, bootenv))
        {
            variables.insert("takes_layout".to_owned(), takes_layout.into());
        }
        let set_params = values
            .iter()
            .filter(|(name, _)| !withheld.contains(**name))
            .filter_map(|(name, found)| SetParam::of(state, name, found));
        let set_params = Arc::new(Vec::from_iter(set_params));
        let (mut params, secrets) = granted(values, &withheld);
        let mut plan = state.storage_plan(self.machine, |name| params.get(name), medium);
        if let Some((machine, bootenv)) = self.machine.zip(bootenv) {
            let plan = plan.as_mut().and_then(|plan| plan.as_mut().ok());
            state.name_disks_by_serial(machine, bootenv, &mut params, plan);
        }
        if let Some(plan) = plan {
            let plan = plan.and_then(StoragePlan::within_limits);
            let plan =
                plan.map_or_else(|problems| json!({"problems": problems}), |plan| json!(plan));
            variables.insert(STORAGE_PLAN.to_owned(), plan);
        }
        for (name, value) in &mut params {
            let schema = || state.param(name)?.schema.as_ref();
            if value.is_object() && schema().is_some_and(netplan::is_wanted_by) {
                *value = netplan::read(value);
            } else if value.is_object() && schema().is_some_and(families::is_wanted_by) {
                *value = families::chosen(state, bootenv, value);
            }
        }
        variables.insert(PARAMS.to_owned(), Value::Object(params));
        Seen {
            variables: Arc::new(Value::Object(variables)),
            groups: None,
            secrets,
            withheld,
            artifacts: Artifacts::of(state),
            set_params,
            installs: bootenv.is_some_and(|bootenv| bootenv.installs),
        }
    }

    /// The address of a machine that boots in an IPv6 subnet. A preview has the one that the machine took last.
    fn address6(&self, state: &State) -> Option<Ipv6Addr> {
        match self.client.map(|client| client.to_canonical()) {
            Some(IpAddr::V6(address)) => state.served_subnet6(address).map(|_| address),
            None if self.node.address.is_ipv6() => {
                state.taken_addresses6(self.machine?).first().copied()
            }
            Some(IpAddr::V4(_)) | None => None,
        }
    }

    /// What an OS needs to set up IPv6 without a DHCPv6 client.
    fn ipv6_value(&self, state: &State) -> Option<Value> {
        let address = self.address6(state)?;
        let subnet = state.subnet6_with(address)?;
        Some(without_nulls(json!({
            "address": address,
            "mac": state.nic_at6(address),
            "prefix_length": subnet.cidr.prefix_len(),
            "dns_servers": subnet.dns_servers,
            "domain_name": subnet.domain_name,
        })))
    }

    pub(super) fn medium_value(&self, state: &State, medium: &Medium) -> Value {
        let url = |node: &NodeView| format!("{}/media/{}", node.url(), medium.name);
        let artifacts = medium.artifacts().filter_map(|path| state.artifact(path));
        let digest = |(path, artifact): (&String, &String)| {
            Some((path.clone(), state.artifact(artifact)?.sha256.to_string()))
        };
        without_nulls(json!({
            "name": medium.name,
            "system": medium.os,
            "arch": medium.arch,
            "version": medium.version,
            "mirror": medium.mirror,
            "iso": medium.iso.is_some(),
            "size": artifacts.fold(0, |sum, it| it.size.saturating_add(sum)),
            "facts": medium.facts,
            "files": Vec::from_iter(medium.files.keys()),
            "sha256": Value::from_iter(medium.files.iter().filter_map(digest)),
            "url": url(&self.node),
            "urls": Vec::from_iter(self.nodes.iter().map(url)),
        }))
    }

    fn machine_value(&self, state: &State, machine: &Machine) -> Value {
        let macs: Vec<String> = machine.macs.iter().map(ToString::to_string).collect();
        let urls: Vec<String> = self
            .nodes
            .iter()
            .map(|node| node.machine_url(machine))
            .collect();
        let lease = state.leases_on_nics(machine).next();
        let address = lease.map(|lease| IpAddr::V4(lease.address));
        let address = address.or_else(|| self.address6(state).map(IpAddr::V6));
        let https_urls = self.nodes.iter().filter_map(|node| node.https_url(state));
        let https_urls = https_urls.map(|url| format!("{url}/machines/{}", machine.uuid));
        without_nulls(json!({
            "name": machine.name,
            "host_name": muster_storage::state::os_host_name(&machine.name),
            "uuid": machine.uuid,
            "mac": macs.first(),
            "macs": macs,
            "bootenv": state.bootenv_of(machine),
            "profiles": machine.profiles,
            "labels": machine.labels,
            "url": self.node.machine_url(machine),
            "urls": urls,
            "https_urls": Vec::from_iter(https_urls),
            "address": address,
            "primary_address": state.primary_address(machine, state.time()).or(address),
            "token": self.token,
            "hardware": state.inventory(machine.uuid).map(|it| harmless(json!(it.sighting.hardware))),
        }))
    }
}

/// What a machine says of itself, without the characters that mean something to a shell, a boot loader or a kernel.
pub(super) fn harmless(mut said: Value) -> Value {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || " .,:/@+_-".contains(c);
    let plain = |leaf: &Value| Some(leaf.as_str()?.replace(|c| !is_plain(c), "_"));
    replace_leaves(&mut said, &plain);
    said
}

/// Fields without a value are absent, not null, so that a template that needs one fails where it is missing.
fn without_nulls(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    object
}
