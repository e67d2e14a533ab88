//! The name and the addresses of a node, from its flags or from the host.

use std::net::IpAddr;
use std::path::Path;

use muster_raft::{ListenAddresses, belongs_to_cluster};

use super::ServeError;
use muster_config::DEFAULT_PEER_PORT;

use super::address::AddressFinder;
use crate::notify::supervised;
use muster_config::ServeOptions;

/// Its name, and where others reach it.
pub(super) struct Settings {
    pub node_name: String,
    pub advertise: IpAddr,
    pub listen: ListenAddresses,
    pub api_port: u16,
}

impl Settings {
    pub fn new(options: &ServeOptions, advertise: IpAddr) -> Result<Self, ServeError> {
        Ok(Self {
            node_name: match &options.node_name {
                Some(name) => name.clone(),
                None => hostname()?,
            },
            advertise,
            listen: ListenAddresses::new(&options.listen),
            api_port: options.api_port,
        })
    }
}

/// Checks the flags against the data directory, and prepares the search for the address of the node.
pub(super) fn prepare(
    data_dir: &Path,
    options: &ServeOptions,
) -> Result<AddressFinder, ServeError> {
    let is_member = belongs_to_cluster(data_dir)?;
    if !is_member {
        check_beginning(data_dir, options)?;
    }
    let listen = ListenAddresses::new(&options.listen);
    AddressFinder::new(data_dir, options.advertise, listen, is_member)
}

/// Whether the flags say how to begin with an empty data directory. A node that belongs to a
/// cluster does not need them.
fn check_beginning(data_dir: &Path, options: &ServeOptions) -> Result<(), ServeError> {
    // The volume with the data may still be mounted later, so a service manager is to try again.
    let unless_mounted = |problem| {
        if supervised() {
            ServeError::Service(problem)
        } else {
            ServeError::Usage(problem)
        }
    };
    match (options.found, peers(options).is_empty()) {
        (false, true) => Err(unless_mounted(format!(
            "{} does not belong to a cluster. Start with --found to create a new cluster, or with \
             --join HOST:8093 --join-token-file FILE to join one. If this node was in a cluster before, check \
             that its volume is mounted; if its disk has been erased, run `muster cluster remove NODE` on another \
             node, then join again",
            data_dir.display()
        ))),
        (true, false) => Err(ServeError::Usage(
            "--found and --join cannot be used together".to_owned(),
        )),
        (true, true) if options.witness => Err(ServeError::Usage(
            "a witness cannot create a cluster; start another node with --found, and this one with --join".to_owned(),
        )),
        (false, false) if token_file(options).is_none() => Err(unless_mounted(
            "--join needs --join-token-file FILE, with the output of `muster cluster join-token`"
                .to_owned(),
        )),
        _ => Ok(()),
    }
}

/// Whom to join; a variable may be set to nothing.
pub(super) fn peers(options: &ServeOptions) -> Vec<String> {
    let peers = options.join.iter().map(|peer| peer.trim());
    let peers = peers.filter(|peer| !peer.is_empty());
    peers.map(with_port).collect()
}

/// Adds the default peer port to a host name or an address that has none.
fn with_port(peer: &str) -> String {
    let unbracketed = peer
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'));
    match unbracketed.unwrap_or(peer).parse::<std::net::IpAddr>() {
        Ok(address) => std::net::SocketAddr::new(address, DEFAULT_PEER_PORT).to_string(),
        Err(_) if peer.contains(':') => peer.to_owned(),
        Err(_) => format!("{peer}:{DEFAULT_PEER_PORT}"),
    }
}

pub(super) fn token_file(options: &ServeOptions) -> Option<&Path> {
    let path = options.join_token_file.as_deref();
    path.filter(|path| !path.as_os_str().is_empty())
}

fn hostname() -> Result<String, ServeError> {
    let name = nix::sys::utsname::uname().map_err(|error| ServeError::System {
        doing: "cannot read the hostname".to_owned(),
        source: error.into(),
    })?;
    let name = name.nodename().to_string_lossy().into_owned();
    let short = name.split('.').next().unwrap_or_default();
    if short.is_empty() {
        // It may be set later in the boot.
        return Err(ServeError::Service(
            "this host has no hostname; set --node-name NAME".to_owned(),
        ));
    }
    Ok(short.to_owned())
}
