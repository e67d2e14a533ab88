//! The shell command that fetches the agent and starts it.

use std::net::{IpAddr, SocketAddr};

use muster_storage::State;
use muster_storage::model::{Agents, Arch, Machine};

use crate::nodes::{NodeView, reached_at};

/// Minimal OSes have neither curl nor wget, but all have bash. The digest makes plain HTTP safe.
const FETCH: &str = r#"get() { curl -fsS -m 120 --noproxy "*" -o "$f" "$1" || no_proxy=$h wget -q -T 60 -O "$f" "$1" || bash -c "exec 3<>/dev/tcp/$h/$p && printf \"GET /${1#*//*/} HTTP/1.0\r\n\r\n\" >&3 && while read -r l <&3 && [ \${#l} -gt 1 ]; do :; done && cat <&3" >"$f"; }"#;

/// The URLs of the TLS ports of all servers, also of those that are down, as a client reaches them. Then those of the
/// virtual IPs in the same networks, which outlast a restore on hosts with other addresses.
pub fn node_urls(state: &State, client: Option<IpAddr>) -> Vec<String> {
    let mut sockets: Vec<SocketAddr> = state
        .servers()
        .map(|member| SocketAddr::new(reached_at(state, member, client), member.api_port))
        .collect();
    for virtual_ip in state.virtual_ips() {
        let is_routed = virtual_ip.prefix_len() == virtual_ip.max_prefix_len();
        let is_beside = |socket: &&SocketAddr| {
            virtual_ip.contains(&socket.ip())
                || (is_routed && socket.is_ipv4() == virtual_ip.addr().is_ipv4())
        };
        if let Some(port) = sockets.iter().find(is_beside).map(SocketAddr::port) {
            sockets.push(SocketAddr::new(virtual_ip.addr(), port));
        }
    }
    sockets
        .iter()
        .map(|socket| format!("https://{socket}"))
        .collect()
}

/// Whether the cluster has the agent for this architecture.
pub fn exists(state: &State, arch: Arch) -> bool {
    state.artifact(&Agents::program(arch)).is_some()
}

/// The command that gives the cluster the agent for this architecture.
pub fn upload_command(arch: Arch) -> &'static str {
    match arch {
        Arch::X86_64 => "muster agent upload",
        Arch::Arm64 => "muster agent upload --arch arm64",
    }
}

/// Shell code that sets `a` and `d` to the path and the digest of the agent that can run there. The machine chooses,
/// because the cluster does not know the architecture of one that has never booted from the network.
fn choice(state: &State) -> String {
    let branch = |arch| {
        let name = match arch {
            Arch::X86_64 => "x86_64",
            Arch::Arm64 => "aarch64",
        };
        let action = match state.artifact(&Agents::program(arch)) {
            Some(program) => format!("a={} d={}", program.path, program.sha256),
            None => format!(
                "echo \"muster: the cluster has no agent for {arch}; run: {}\" >&2; exit 1",
                upload_command(arch)
            ),
        };
        format!("{name}) {action};; ")
    };
    format!(
        "case $(uname -m) in {}*) echo \"muster: there is no agent for $(uname -m)\" >&2; exit 1;; esac",
        Arch::ALL.map(branch).concat()
    )
}

/// One line for `sh` that ends with the agent's `verb`. It has no single quote. None if the cluster has no agent for
/// `arch`, or none at all if that is not known.
pub fn command(
    state: &State,
    (machine, arch): (&Machine, Option<Arch>),
    nodes: &[NodeView],
    token: &str,
    verb: &str,
) -> Option<String> {
    let fits = |other| arch.is_none_or(|own| own == other) && exists(state, other);
    if !Arch::ALL.into_iter().any(fits) {
        return None;
    }
    let ca = state.cluster()?.ca_sha256();
    let sockets = Vec::from_iter(
        nodes
            .iter()
            .map(|it| SocketAddr::new(it.address, it.boot_port).to_string()),
    );
    let tls = Vec::from_iter(nodes.iter().filter_map(|it| it.https_url(state)));
    // Neither `no_proxy` nor the `/dev/tcp` of bash takes an IPv6 address in brackets.
    let unbracket = if nodes.iter().any(|node| node.address.is_ipv6()) {
        "h=${h#[}; h=${h%]}; "
    } else {
        ""
    };
    Some(format!(
        "{}; f=$(mktemp /usr/local/sbin/.muster-agent.XXXXXX 2>/dev/null || mktemp); {FETCH}; ok() {{ sha256sum \"$f\" | grep -q ^$d; }}; \
         for n in \"{}\"; do h=${{n%:*}} p=${{n##*:}}; {unbracket}get \"http://$n/artifacts/$a?sha256=$d\" 2>/dev/null; ok && break; done; \
         ok || {{ rm -f \"$f\"; echo \"muster: no node has sent the agent\" >&2; exit 1; }}; chmod 700 \"$f\"; \
         MUSTER_NODES={} MUSTER_CA_SHA256={ca} MUSTER_MACHINE={} MUSTER_TOKEN=\"{token}\" \"$f\" {verb}; s=$?; rm -f \"$f\"; exit $s",
        choice(state),
        sockets.join("\" \""),
        tls.join(","),
        machine.uuid,
    ))
}
