//! The name and the addresses of a node, from its flags or from the host.

use std::io::ErrorKind;
use std::net::{IpAddr, UdpSocket};
use std::path::Path;

use muster_raft::belongs_to_cluster;
use nix::ifaddrs::getifaddrs;

use super::Error;
use muster_config::ServeOptions;

/// Its name, and where others reach it.
pub(super) struct Settings {
    pub node_name: String,
    pub advertise: IpAddr,
    pub api_port: u16,
}

impl Settings {
    pub fn new(data_dir: &Path, options: &ServeOptions) -> Result<Self, Error> {
        if !belongs_to_cluster(data_dir)? {
            check_beginning(data_dir, options).map_err(Error::Usage)?;
        }
        Ok(Self {
            node_name: match &options.node_name {
                Some(name) => name.clone(),
                None => hostname()?,
            },
            advertise: match options.advertise {
                Some(address) => own(address)?,
                None => only_global_address()?,
            },
            api_port: options.api_port,
        })
    }
}

/// Whether the flags say how to begin with an empty data directory. A node that belongs to a
/// cluster does not need them.
fn check_beginning(data_dir: &Path, options: &ServeOptions) -> Result<(), String> {
    match (options.found, peers(options).is_empty()) {
        (false, true) => Err(format!(
            "{} does not belong to a cluster. Start with --found to create a new cluster, or with \
             --join HOST:8093 --join-token-file FILE to join one. If this node was in a cluster before, \
             its disk has been erased: run `muster cluster remove NODE` on another node, then join again",
            data_dir.display()
        )),
        (true, false) => Err("--found and --join cannot be used together".to_owned()),
        (false, false) if token_file(options).is_none() => Err(
            "--join needs --join-token-file FILE, with the output of `muster cluster join-token`"
                .to_owned(),
        ),
        _ => Ok(()),
    }
}

/// Whom to join; a variable may be set to nothing.
pub(super) fn peers(options: &ServeOptions) -> Vec<String> {
    let peers = options.join.iter().map(|peer| peer.trim());
    let peers = peers.filter(|peer| !peer.is_empty());
    peers.map(str::to_owned).collect()
}

pub(super) fn token_file(options: &ServeOptions) -> Option<&Path> {
    let path = options.join_token_file.as_deref();
    path.filter(|path| !path.as_os_str().is_empty())
}

fn hostname() -> Result<String, Error> {
    let name = nix::sys::utsname::uname().map_err(|error| Error::System {
        doing: "cannot read the hostname".to_owned(),
        source: error.into(),
    })?;
    let name = name.nodename().to_string_lossy().into_owned();
    let short = name.split('.').next().unwrap_or_default();
    if short.is_empty() {
        return Err(Error::Usage(
            "this host has no hostname; set --node-name NAME".to_owned(),
        ));
    }
    Ok(short.to_owned())
}

/// Refuses an address that this host does not have, before the node tells it to the cluster.
fn own(address: IpAddr) -> Result<IpAddr, Error> {
    if !UdpSocket::bind((address, 0))
        .is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
    {
        return Ok(address);
    }
    let has = match Vec::from_iter(global_addresses()?.iter().map(ToString::to_string)).join(", ") {
        none if none.is_empty() => "none that others can reach".to_owned(),
        some => some,
    };
    Err(Error::Service(format!(
        "this host does not have the address {address} of --advertise (it has {has}); give it this address again, or \
         set --advertise (MUSTER_ADVERTISE) to its new one"
    )))
}

fn global_addresses() -> Result<Vec<IpAddr>, Error> {
    let all = getifaddrs().map_err(|error| Error::System {
        doing: "cannot list the network interfaces".to_owned(),
        source: error.into(),
    })?;
    let addresses = all.filter_map(|entry| Some(IpAddr::V4(entry.address?.as_sockaddr_in()?.ip())));
    Ok(addresses.filter(is_global).collect())
}

/// The address of this host that others can reach, if it has just one.
fn only_global_address() -> Result<IpAddr, Error> {
    match global_addresses()?.as_slice() {
        [address] => Ok(*address),
        [] => Err(Error::Usage(
            "this host has no address that others can reach; set --advertise IP".to_owned(),
        )),
        several => {
            let listed: Vec<String> = several.iter().map(ToString::to_string).collect();
            Err(Error::Usage(format!(
                "this host has several addresses ({}); set --advertise IP to the one that other nodes \
                 and machines can reach",
                listed.join(", ")
            )))
        }
    }
}

fn is_global(address: &IpAddr) -> bool {
    match address {
        IpAddr::V4(v4) => !v4.is_loopback() && !v4.is_link_local() && !v4.is_unspecified(),
        IpAddr::V6(v6) => !v6.is_loopback() && !v6.is_unicast_link_local(),
    }
}
