//! Which file firmware loads first, and which node sends it. DHCP of both families asks this.

use muster_storage::model::{Loader, Mac, Member, Platform, Sha256};
use muster_storage::state::{BootSubnet, UsualLoader};
use muster_storage::{NodeId, State};

use super::loaders::{names, standard};

/// What a node knows about the files of all nodes.
#[derive(Clone, Copy)]
pub struct LoaderFiles<'a> {
    /// This node.
    pub node: NodeId,
    /// Whether a node is live and not about to stop.
    pub live: &'a dyn Fn(NodeId) -> bool,
    /// Whether a node has the bytes of an artifact.
    pub holds: &'a dyn Fn(NodeId, &Sha256) -> bool,
    /// Whether the loader directory of this node is known to lack a file.
    pub lacks: &'a dyn Fn(&str) -> bool,
}

/// The first loader of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstLoader {
    platform: Platform,
    /// The shim or GRUB of a medium, or the loader that the site has chosen. None means the default iPXE.
    pub special: Option<Loader>,
    /// The digest of the artifact that has it, if it is part of a medium.
    in_medium: Option<Sha256>,
}

/// Who can send a loader.
pub enum LoaderSource<'a> {
    /// The holder of the virtual IP.
    VirtualIp,
    /// This node.
    ThisNode,
    /// These live nodes, which have the artifact, or whose loader directory should have the file.
    Peers(Vec<&'a Member>),
}

impl FirstLoader {
    /// The loader for the firmware of a NIC.
    pub fn of(
        state: &State,
        mac: Option<Mac>,
        subnet: BootSubnet<'_>,
        platform: Platform,
        files: &LoaderFiles<'_>,
    ) -> Self {
        let chosen = state.loader(mac, subnet, platform);
        let is_missing = |name| (files.lacks)(name) && state.artifact(name).is_none();
        let signed = mac.filter(|_| platform.is_uefi64()).and_then(|mac| {
            let usual = match chosen {
                Some(_) => UsualLoader::Chosen,
                None if names(standard(platform).name).all(is_missing) => UsualLoader::Missing,
                None => UsualLoader::Ipxe,
            };
            state.signed_loader((mac, Some(subnet)), platform.arch(), usual)
        });
        Self {
            platform,
            in_medium: signed.as_ref().and_then(|signed| signed.sha256),
            special: signed
                .map(|signed| signed.loader)
                .or_else(|| chosen.cloned()),
        }
    }

    /// Its file name, path or URL.
    pub fn name(&self) -> &str {
        self.special
            .as_ref()
            .map_or(standard(self.platform).name, Loader::as_str)
    }

    /// Who sends it. `holder_lacks` is there if the client can use a virtual IP, and says which files its holder lacks.
    pub fn source<'a>(
        &self,
        state: &'a State,
        files: &LoaderFiles<'_>,
        holder_lacks: Option<&dyn Fn(&str) -> bool>,
    ) -> LoaderSource<'a> {
        let name = self.name();
        let uploaded = || names(name).find_map(|name| Some(state.artifact(name)?.sha256));
        let artifact = self.in_medium.or_else(uploaded);
        let is_file = !name.contains('/');
        // Any holder can send an artifact, if need be from a peer.
        if holder_lacks
            .is_some_and(|lacks| artifact.is_some() || !is_file || !names(name).all(lacks))
        {
            return LoaderSource::VirtualIp;
        }
        let is_here = match &artifact {
            _ if is_file && names(name).any(|name| !(files.lacks)(name)) => true,
            Some(sha256) => (files.holds)(files.node, sha256),
            // A URL, or a file that is not uploaded yet: no node has it.
            None => !is_file,
        };
        if is_here {
            return LoaderSource::ThisNode;
        }
        let peers = state
            .servers()
            .filter(|member| member.id != files.node && (files.live)(member.id))
            .filter(|member| artifact.is_none_or(|sha256| (files.holds)(member.id, &sha256)));
        LoaderSource::Peers(peers.collect())
    }
}

/// Where a client reaches one of these peers. Clients are spread over all peers that they can reach.
pub fn peer_for<T>(
    mac: Option<Mac>,
    peers: &[&Member],
    reached: impl Fn(&Member) -> Option<T>,
) -> Option<T> {
    let places: Vec<T> = peers.iter().filter_map(|peer| reached(peer)).collect();
    let turn = mac.map_or(0, |mac| usize::from(mac.0[5]));
    let chosen = turn.checked_rem(places.len())?;
    places.into_iter().nth(chosen)
}
