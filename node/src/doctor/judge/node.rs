//! What is wrong on one node.

use super::super::facts::{ExaminedNode, HostFacts, Port, Process, Unheard};
use super::{Finding, Severity, dns, found, loaders};
use crate::ports::DHCP;

/// A certificate with fewer days left is a warning: nodes renew theirs when 132 days are left, so the
/// renewal must have failed.
const CERTIFICATE_WARNING: i64 = 100;
/// A certificate with fewer days left is an error.
const CERTIFICATE_ERROR: i64 = 14;
/// With fewer free bytes than this, a node is about to stop taking part.
const DISK_ERROR: u64 = 64 << 20;
/// With fewer free bytes than this, somebody has to free some space.
const DISK_WARNING: u64 = 1 << 30;
/// Open files that a busy node needs.
const FILES_MIN: u64 = 32_768;

/// All findings about one node. `needs_ipv4` says whether the site serves an IPv4 subnet.
pub fn findings(node: &ExaminedNode, needs_ipv4: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    findings.extend(certificate(node));
    findings.extend(disk(&node.host));
    findings.extend(data(&node.host));
    findings.extend(settings(&node.host));
    findings.extend(ports(node));
    findings.extend(address(&node.host));
    findings.extend(loaders::findings(&node.host));
    findings.extend(files(&node.host));
    findings.extend(interfaces(node, needs_ipv4));
    findings.extend(node.links.deaf.iter().map(|problem| failed_probe(problem)));
    findings.extend(dns::of_node(node));
    for finding in &mut findings {
        finding.node = Some(node.name.clone()).filter(|name| !name.is_empty());
    }
    findings
}

/// A node that did not answer.
pub fn unheard(unheard: &Unheard) -> Finding {
    Finding {
        node: Some(unheard.node.clone()),
        ..found(
            Severity::Warning,
            "unheard",
            format!("the node did not answer: {}", unheard.why),
            "its disk, clock, ports and interfaces were not checked",
            "run `muster doctor` on that node",
        )
        .because(format!("node `{}` could not be checked", unheard.node))
    }
}

fn certificate(node: &ExaminedNode) -> Option<Finding> {
    let days = node.certificate_days?;
    let severity = match days {
        days if days < CERTIFICATE_ERROR => Severity::Error,
        days if days < CERTIFICATE_WARNING => Severity::Warning,
        _ => return None,
    };
    Some(found(
        severity,
        "certificate",
        format!("the certificate expires in {days} days"),
        "the node should have renewed it by itself long ago; when it expires, clients refuse the node",
        "run `muster cluster renew-certificates NODE`, and look in the node's log for what went wrong",
    ))
}

fn disk(host: &HostFacts) -> Option<Finding> {
    let disk = host.disk?;
    let severity = match disk.free {
        free if free < DISK_ERROR => Severity::Error,
        free if free < DISK_WARNING || free < disk.size / 20 => Severity::Warning,
        _ => return None,
    };
    Some(found(
        severity,
        "disk",
        format!(
            "{} MiB of {} MiB are free on the disk of {}",
            disk.free >> 20,
            disk.size >> 20,
            host.data_dir.display()
        ),
        "below 48 MiB the node stops taking part in the cluster; it refuses artifacts long before that",
        "free some space: delete artifacts that are no longer used, or other files on that disk",
    ))
}

fn data(host: &HostFacts) -> Vec<Finding> {
    let problems = host.data_problems.iter().map(|problem| {
        found(
            Severity::Error,
            "data",
            problem,
            "the node cannot use its data directory",
            "correct the path (--data-dir), its owner or its mode; `muster node check` verifies the contents",
        )
    });
    let exposed = host.data_exposed.then(|| {
        found(
            Severity::Warning,
            "data",
            format!("other users can read files in {}", host.data_dir.display()),
            "the directory has keys and password hashes",
            format!("run `chmod -R go= {}`", host.data_dir.display()),
        )
    });
    problems.chain(exposed).collect()
}

fn settings(host: &HostFacts) -> Vec<Finding> {
    let problems = host.settings_problems.iter().map(|problem| {
        found(
            Severity::Error,
            "settings",
            problem,
            "the node does not start with these settings",
            "correct the flags or the MUSTER_* variables of its service",
        )
    });
    let stopped = (!host.running).then(|| {
        found(
            Severity::Error,
            "process",
            format!("no node answers on {}", host.data_dir.join("muster.sock").display()),
            "this host serves nothing",
            "start the node; if it stops again, see `systemctl status muster` and `journalctl -u muster`",
        )
    });
    problems.chain(stopped).collect()
}

fn address(host: &HostFacts) -> Option<Finding> {
    let address = host.lost_address?;
    let finding = found(
        Severity::Error,
        "interfaces",
        format!("the host no longer has the node's address {address}"),
        "boot scripts and the other nodes still use this address, so machines may not boot",
        "give the host this address again, or restart the node so that it moves to the new one; change --advertise if you set it",
    );
    Some(finding.because(format!("a node has lost its address {address}")))
}

fn ports(node: &ExaminedNode) -> Vec<Finding> {
    let taken = node
        .host
        .ports
        .iter()
        .filter(|port| !port.others.is_empty());
    taken.filter_map(|port| taken_port(node, port)).collect()
}

fn taken_port(node: &ExaminedNode, port: &Port) -> Option<Finding> {
    let who: Vec<String> = port.others.iter().map(named).collect();
    let (protocol, who) = (port.protocol.to_uppercase(), who.join(", "));
    let taken = format!(
        "{protocol} port {} ({}) is taken by {who}",
        port.port, port.service
    );
    let is_shareable = port.service == DHCP && port.port == dhcproto::v4::SERVER_PORT;
    let (severity, meaning, next) = match node.links.contested.as_deref().filter(|_| is_shareable) {
        None if is_shareable && !node.host.running => (
            Severity::Warning,
            "the node can work beside that process only in proxy mode, or on other interfaces"
                .to_owned(),
            "start the node, and run `muster doctor` again",
        ),
        None => (
            Severity::Error,
            "requests to this port reach that process instead of the node, or both of them"
                .to_owned(),
            "stop that process and keep it from starting again, or give the node another port",
        ),
        Some([]) => return None,
        Some(interfaces) => (
            Severity::Error,
            format!(
                "both that process and the node hand out addresses on {}",
                interfaces.join(", ")
            ),
            "set `mode: proxy` in the subnet and remove its `pools`, or stop that process and keep it from starting again",
        ),
    };
    Some(found(severity, "ports", taken, &meaning, next))
}

fn named(process: &Process) -> String {
    match (&process.name, process.pid) {
        (Some(name), Some(pid)) => format!("{name} (process {pid})"),
        _ => format!("a process of user {}", process.uid),
    }
}

fn files(host: &HostFacts) -> Option<Finding> {
    let files = host.open_files.filter(|files| *files < FILES_MIN)?;
    Some(found(
        Severity::Warning,
        "files",
        format!("the node can open only {files} files at a time"),
        "when many machines boot at the same time, some of them may not get a connection",
        "raise the limit with LimitNOFILE= in the systemd unit, or with `ulimit -Hn`",
    ))
}

/// An interface needs no IPv4 address if it has one of IPv6, and either the site has no IPv4 subnet, or DHCPv6 is served
/// there and DHCPv4 on another interface.
fn interfaces(node: &ExaminedNode, needs_ipv4: bool) -> Vec<Finding> {
    let (links, ipv6) = (&node.links, node.ipv6.clone().unwrap_or_default());
    let is_for_ipv6 = |name: &String| {
        let serves_dhcp6 = ipv6.dhcp6.links.iter().any(|link| link.name == *name);
        !needs_ipv4 && ipv6.interfaces.contains(name)
            || serves_dhcp6 && !links.interfaces.is_empty()
    };
    let mut findings = Vec::new();
    for name in links.absent.iter().filter(|name| !is_for_ipv6(name)) {
        findings.push(found(
            Severity::Error,
            "interfaces",
            format!("DHCP interface `{name}` is down, has no address, or does not exist"),
            "this node does not serve the clients on it",
            "see `ip addr`; correct --dhcp-interfaces if the interface has another name now",
        ));
    }
    let is_ipv6_enough = !needs_ipv4 && !ipv6.addresses.is_empty();
    if links.serves && links.interfaces.is_empty() && links.absent.is_empty() && !is_ipv6_enough {
        findings.push(found(
            Severity::Error,
            "interfaces",
            "no interface is up and has an IPv4 address",
            "this node does not serve DHCP",
            "see `ip addr`, and bring an interface up; if the node has --listen, add its address there",
        ));
    }
    findings
}

fn failed_probe(problem: &str) -> Finding {
    found(
        Severity::Warning,
        "rogue-dhcp",
        format!("this node cannot look for other DHCP servers: {problem}"),
        "it notices such a server only when a client accepts its offer",
        "give the node the capability to send raw frames (CAP_NET_RAW)",
    )
}
