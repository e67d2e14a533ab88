//! `muster init`: from a running node to a first site file. The node probes its networks and makes the text, so that
//! the console gives the same result.

mod questions;

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use muster_client::ApiCall;
use muster_types::setup::{
    LIST_NODE_NETWORKS, MAKE_SITE_FILE, NetworksQuery, NodeNetwork, NodeNetworks,
};

use crate::resource::{ApplyOptions, apply_bundle};
use crate::{CliError, Context, confirm, status};
use questions::{AnswerFlags, Prompt};

/// How long the node may take to probe its networks.
const PROBE_WAIT: Duration = Duration::from_secs(20);

/// What `init` takes.
#[derive(Debug, Args)]
pub struct InitOptions {
    /// The node's interface, or its address, in the network where machines boot [default: the only one].
    #[arg(long, value_name = "NIC")]
    interface: Option<String>,
    /// Write this site file. It must not exist.
    #[arg(long, value_name = "FILE", default_value = "site.yaml")]
    out: PathBuf,
    #[command(flatten)]
    answers: AnswerFlags,
    /// Only write the file, and do not apply it.
    #[arg(long)]
    no_apply: bool,
    /// Ask nothing: take the flags and the suggested answers, and apply the file.
    #[arg(short, long)]
    yes: bool,
}

pub async fn run(context: &Context, options: &InitOptions) -> Result<(), CliError> {
    let file = options.out.display();
    if options.out.exists() {
        return Err(CliError::Usage(format!(
            "{file} exists; apply it with `muster apply -f {file}`, or choose another file with --out"
        )));
    }
    if !options.yes && !confirm::can_ask() {
        let advice =
            "cannot ask questions without a terminal; add --yes to take the suggested answers";
        return Err(CliError::Usage(advice.to_owned()));
    }
    let prompt = Prompt {
        takes_defaults: options.yes,
    };
    let network = choose_network(prompt, probe(context, options).await?)?;
    let answers = options
        .answers
        .complete(prompt, &network, status::site_keys(context).await?)?;
    let call = ApiCall::to(&MAKE_SITE_FILE, &[]).body(&answers);
    let text = context.client.ask(call).await?.text;
    File::create_new(&options.out)
        .and_then(|mut out| out.write_all(text.as_bytes()))
        .map_err(|error| {
            CliError::Failed(format!(
                "cannot write {file}: {error}; choose another file with --out"
            ))
        })?;
    context.printer.done(&format!("Wrote {file}."))?;

    if options.no_apply || !prompt.yes_or_no("Apply it now?", true)? {
        return context
            .printer
            .done(&format!("Next: muster apply -f {file}"));
    }
    apply_bundle(context, &ApplyOptions::of_file(&options.out, options.yes)).await?;
    let next = status::next_command(context).await?;
    context.printer.done(&format!(
        "Next: {}",
        next.as_deref().unwrap_or("muster status")
    ))
}

/// The networks of the node that have no subnet yet. There is at least one.
async fn probe(context: &Context, options: &InitOptions) -> Result<Vec<NodeNetwork>, CliError> {
    eprintln!("Probing for DHCP servers ...");
    let query = NetworksQuery {
        interface: options.interface.clone(),
    };
    let call = ApiCall::to(&LIST_NODE_NETWORKS, &[])
        .with(&query)
        .patience(PROBE_WAIT);
    let NodeNetworks {
        node, mut networks, ..
    } = context.client.ask(call).await?;
    if networks.is_empty() {
        if let (None, Some(subnet)) = (&options.interface, status::subnets6(context).await?.first())
        {
            return Err(CliError::Conflict(format!(
                "node {node} has no IPv4 network to set up, and the site already has the IPv6 subnet `{}`; see \
                 `muster status` for the next step",
                subnet.name
            )));
        }
        let which = options
            .interface
            .as_ref()
            .map_or_else(|| "any interface".to_owned(), |name| format!("`{name}`"));
        return Err(CliError::Usage(format!(
            "node {node} does not serve DHCP on {which}; an interface must be up, have an IPv4 address, and be allowed \
             by --dhcp-interfaces of `muster serve`. For a network with only IPv6, write a subnet6; see `muster explain \
             subnet6`"
        )));
    }
    for network in &networks {
        eprintln!("{}", describe(network));
    }
    networks.retain(|network| network.subnet.is_none());
    if networks.is_empty() {
        let advice = "this network is already set up; to change it, edit its site file or run `muster subnets edit NAME`";
        return Err(CliError::Conflict(advice.to_owned()));
    }
    Ok(networks)
}

fn describe(network: &NodeNetwork) -> String {
    let finding = if let Some(subnet) = &network.subnet {
        format!("already set up as subnet `{subnet}`")
    } else if let Some(error) = &network.probe_error {
        format!("cannot probe for DHCP servers: {error}")
    } else if network.dhcp_servers.is_empty() {
        "no DHCP server answers".to_owned()
    } else {
        format!(
            "the DHCP server {} answers",
            network.dhcp_servers.join(", ")
        )
    };
    format!(
        "{} has {} in {}: {finding}",
        network.interface, network.address, network.suggested.cidr
    )
}

fn choose_network(prompt: Prompt, networks: Vec<NodeNetwork>) -> Result<NodeNetwork, CliError> {
    let find = |typed: &str| {
        let mut found = networks
            .iter()
            .filter(|network| network.interface == typed || network.address == typed);
        match (found.next(), found.next()) {
            (Some(network), None) => Ok(network.clone()),
            (Some(_), Some(_)) => {
                Err("this interface is in several networks; type one of its addresses")
            }
            (None, _) => Err("type one of the interfaces above"),
        }
    };
    match networks.as_slice() {
        [only] => Ok(only.clone()),
        [first, ..] if !prompt.takes_defaults => prompt.ask("On which interface do machines boot?", &first.interface, find),
        // A wrong guess would start a DHCP server in somebody else's network.
        _ => Err(CliError::Usage(
            "the node has several networks; give one of the interfaces or addresses above with --interface".to_owned(),
        )),
    }
}
