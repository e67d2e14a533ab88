//! Where a BMC gets the image or the ISO of a power action.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;

use muster_bmc::ImageSource;
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{BmcChange, Member, iso_path};
use uuid::Uuid;

const LOOKUP_WAIT: Duration = Duration::from_secs(5);

/// The source for the BMC at `host`. None if this node was removed from the cluster.
pub async fn find(
    cluster: &Cluster,
    host: &str,
    machine: Uuid,
    change: Option<&BmcChange>,
) -> Option<ImageSource> {
    let member = cluster.read(|state| state.member(cluster.node_id()).cloned())?;
    let own = match change {
        Some(BmcChange::Firmware(_) | BmcChange::VirtualMedia) => {
            address_towards(host, member.address).await
        }
        _ => None,
    };
    let base = cluster.read(|state| {
        let is_served = |own: &IpAddr| {
            cluster.listen_addresses().includes(*own) || virtual_ip_beside(state, *own).is_some()
        };
        let own = own.filter(is_served).unwrap_or(member.address);
        base_url(state, &member, own)
    });
    let Some(BmcChange::Firmware(update)) = change else {
        return Some(ImageSource {
            url: base + &iso_path(machine),
            file: None,
        });
    };
    // Without its image an update gets no turn to be sent, but one that was sent must still be followed.
    let Some(sha256) = cluster.read(|state| Some(state.artifact(&update.artifact)?.sha256)) else {
        return Some(ImageSource {
            url: base,
            file: None,
        });
    };
    let blobs = cluster.blobs();
    Some(ImageSource {
        // No query follows, because BMCs tell the type of a file by the end of its URL.
        url: format!("{base}/sha256/{sha256}/{}", update.artifact),
        file: blobs.size(&sha256).map(|_| blobs.path(&sha256)),
    })
}

/// A virtual IP outlives this node, so it comes first.
fn base_url(state: &State, member: &Member, own: IpAddr) -> String {
    if let Some(url) = &state.settings().bmc_base_url {
        return url.trim_end_matches('/').to_owned();
    }
    let address = virtual_ip_beside(state, own).unwrap_or(own);
    format!("http://{}", SocketAddr::new(address, member.boot_port))
}

fn virtual_ip_beside(state: &State, own: IpAddr) -> Option<IpAddr> {
    let mut all = state.virtual_ips().into_iter();
    let network = all.find(|network| network.contains(&own))?;
    Some(network.addr())
}

/// The address from which this node talks to a host. No packet is sent to find it.
async fn address_towards(host: &str, advertised: IpAddr) -> Option<IpAddr> {
    // A node that does not have its advertised address is behind NAT, where nobody reaches its own addresses.
    UdpSocket::bind((advertised, 0)).ok()?;
    let lookup = tokio::time::timeout(LOOKUP_WAIT, tokio::net::lookup_host((host, 443)));
    let mut own = lookup.await.ok()?.ok()?.filter_map(|remote| {
        let socket = UdpSocket::bind(if remote.is_ipv4() {
            "0.0.0.0:0"
        } else {
            "[::]:0"
        })
        .ok()?;
        socket.connect(remote).ok()?;
        Some(socket.local_addr().ok()?.ip())
    });
    // A BMC at a loopback address is behind a tunnel.
    own.find(|address| !address.is_loopback())
}
