//! What `muster doctor` finds on this host when its node does not serve.

use std::collections::BTreeSet;
use std::path::Path;

use muster_config::ServeOptions;
use muster_node::dhcp::links::links;
use muster_node::dhcp6;
use muster_node::doctor::ipv6::NodeIpv6;
use muster_node::doctor::{ExaminedNode, SiteFacts, host, judge};
use muster_node::serve;
use muster_raft::ListenAddresses;
use muster_types::cluster::{Finding, Severity};
use serde_json::{Value, json};

/// The findings, and the facts behind them.
pub fn diagnose(dir: &Path, options: &ServeOptions, refusal: Option<String>) -> Value {
    let site = SiteFacts {
        nodes: vec![this_node(dir, options, refusal.is_some())],
        ..SiteFacts::default()
    };
    let findings = refusal.map(out_of_service).into_iter().chain(judge(&site));
    json!({"findings": Vec::from_iter(findings), "nodes": site.nodes})
}

fn out_of_service(detail: String) -> Finding {
    Finding {
        severity: Severity::Error,
        check: "process".to_owned(),
        node: None,
        kind: None,
        key: None,
        cause: None,
        past: None,
        finding: detail,
        meaning: "this node serves nothing".to_owned(),
        next: "read the log of this node; if it waits to join, check that it can reach the other nodes"
            .to_owned(),
    }
}

fn this_node(dir: &Path, options: &ServeOptions, running: bool) -> ExaminedNode {
    let mut host = host::look(dir, options, running, &BTreeSet::new());
    if !running && let Err(error) = serve::check(dir, options) {
        host.settings_problems.push(error.to_string());
    }
    // If the setting is wrong, `settings_problems` says so.
    let wanted = serve::interfaces(&options.dhcp_interfaces).ok();
    let listen = ListenAddresses::new(&options.listen);
    let links = wanted
        .as_ref()
        .and_then(|wanted| links(wanted, &listen).ok());
    ExaminedNode {
        name: options.node_name.clone().unwrap_or_default(),
        links: links.unwrap_or_default(),
        ipv6: wanted.map(|wanted| NodeIpv6::look(&wanted, &listen, dhcp6::Dhcp6Status::default())),
        host,
        ..ExaminedNode::default()
    }
}
