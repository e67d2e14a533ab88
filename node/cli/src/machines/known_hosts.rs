//! `muster machines known-hosts`.

use clap::Args;
use muster_input::options::is_host_name;
use muster_types::fields::{ADDRESSES6, HOST_KEYS, NAMES};
use serde::{Deserialize, Serialize};

use crate::output::grouped;
use crate::requests::{pages, read};
use crate::resource::{Selector, search};
use crate::{CliError, Context, overview};

/// What `known-hosts` takes.
#[derive(Debug, Args)]
pub struct KnownHostsOptions {
    /// Names, UUIDs, MACs or IP addresses of the machines.
    #[arg(value_name = "MACHINE", conflicts_with = "selector")]
    machines: Vec<String>,
    #[command(flatten)]
    selector: Selector,
}

/// What the user may not read is missing.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct KnownHost {
    name: String,
    names: Option<Vec<String>>,
    address: Option<String>,
    addresses6: Option<Vec<String>>,
    host_keys: Option<Vec<String>>,
}

impl KnownHost {
    fn lines(&self) -> Vec<String> {
        let mut names = self
            .names
            .clone()
            .unwrap_or_else(|| vec![self.name.to_lowercase()]);
        // Any other name could be a pattern, and give this machine's key to other hosts.
        names.retain(|name| is_host_name(name));
        let addresses = self.address.iter().chain(self.addresses6.iter().flatten());
        let hosts = Vec::from_iter(names.into_iter().chain(addresses.cloned())).join(",");
        let keys = self
            .host_keys
            .iter()
            .flatten()
            .filter(|_| !hosts.is_empty());
        keys.map(|key| format!("{hosts} {key}\n")).collect()
    }
}

pub async fn run(context: &Context, options: KnownHostsOptions) -> Result<(), CliError> {
    let mut conditions = Vec::new();
    for key in &options.machines {
        let name = overview::of_key(context, key).await?.name;
        conditions.push(Some(format!(
            "name={}",
            muster_types::selector::quoted(&name)
        )));
    }
    if conditions.is_empty() {
        conditions.push(options.selector.condition()?);
    }
    let mut hosts = Vec::new();
    for condition in conditions {
        hosts.extend(find(context, condition.as_deref()).await?);
    }
    if context.printer.for_programs() {
        context
            .printer
            .object(&muster_types::values::to_json(&hosts))?;
    } else {
        context
            .printer
            .file(&String::from_iter(hosts.iter().flat_map(KnownHost::lines)))?;
    }
    let lacking = hosts.iter().filter(|host| host.lines().is_empty());
    let lacking = Vec::from_iter(lacking.map(|host| host.name.clone()));
    let remark = format!(
        "no host keys are known for {}; an OS reports them only at its first boot, if it reaches a node and no key rotation has come between",
        grouped::names(&lacking)
    );
    match (lacking.is_empty(), options.machines.is_empty()) {
        (true, _) => {}
        (false, true) => eprintln!("muster: {remark}"),
        (false, false) => return Err(CliError::NotFound(remark)),
    }
    Ok(())
}

async fn find(context: &Context, condition: Option<&str>) -> Result<Vec<KnownHost>, CliError> {
    let fields = format!("name,{NAMES},address,{ADDRESSES6},{HOST_KEYS}");
    let call = search("machines", condition).query("fields", fields);
    read(&pages(context, call, None).await?.into())
}
