//! The certificate of the cluster's authority for the names of the site.
//!
//! People choose these names. So they get a certificate of their own, which peers are never shown and would not accept.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use muster_storage::State;
use muster_storage::model::Settings;
use parking_lot::Mutex;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::ClusterError;
use crate::node::LocalNode;
use crate::secrets::Secrets;
use crate::tls::{CertificateHolder, CertificateNames, is_peer_name};

/// The names for which every node answers, in lower case, and the virtual IPs. The name or address of a node is never one of them.
pub fn site_names(state: &State) -> Vec<String> {
    let is_of_node = |name: &str| {
        let mut nodes = state.members();
        nodes.any(|it| it.name.eq_ignore_ascii_case(name) || name.parse() == Ok(it.address))
    };
    let settings = state.get::<Settings>(Settings::NAME);
    let listed = settings.into_iter().flat_map(|it| &it.site_names);
    let shared = listed.filter(|name| !is_peer_name(name) && !is_of_node(name));
    let mut names: Vec<String> = shared.map(|name| name.to_ascii_lowercase()).collect();
    names.extend(
        state
            .virtual_ips()
            .iter()
            .map(|network| network.addr().to_string()),
    );
    names.sort_unstable();
    names.dedup();
    names
}

/// What clients of the API are shown.
pub struct ToClients {
    node: Arc<LocalNode>,
    secrets: Arc<Secrets>,
    holder: Arc<CertificateHolder>,
    last: Mutex<Option<Made>>,
}

/// A certificate for the site. It is replaced when the names change, and whenever the node's own one is.
struct Made {
    names: Vec<String>,
    own: Arc<CertifiedKey>,
    certificate: Arc<CertifiedKey>,
}

impl ToClients {
    /// Shows what `holder` has, unless a client asks for the site.
    pub fn new(
        node: &Arc<LocalNode>,
        secrets: &Arc<Secrets>,
        holder: &Arc<CertificateHolder>,
    ) -> Self {
        Self {
            node: Arc::clone(node),
            secrets: Arc::clone(secrets),
            holder: Arc::clone(holder),
            last: Mutex::default(),
        }
    }

    fn for_site(&self, names: Vec<String>, own: Arc<CertifiedKey>) -> Arc<CertifiedKey> {
        let mut last = self.last.lock();
        last.take_if(|it| it.names != names || !Arc::ptr_eq(&it.own, &own));
        let made = last.get_or_insert_with(|| {
            let certificate = self.certify(&names, &own).unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot create a certificate for the names of the site");
                None
            });
            let certificate = certificate.map_or_else(|| Arc::clone(&own), Arc::new);
            Made {
                names,
                own,
                certificate,
            }
        });
        Arc::clone(&made.certificate)
    }

    fn certify(
        &self,
        site: &[String],
        own: &CertifiedKey,
    ) -> Result<Option<CertifiedKey>, ClusterError> {
        let node = &self.node;
        let names = CertificateNames {
            others: &other_addresses(node),
            ..node.options.names(node.cluster_id, node.id.0)
        };
        let authority = self.secrets.authority(node.id)?;
        authority
            .map(|it| it.sign_for_site(&names, site, &own.key, node.memory.now()))
            .transpose()
    }
}

impl ResolvesServerCert for ToClients {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let own = self.holder.to_clients();
        let names = self.node.memory.read(site_names);
        let may_mean = |name: &String| match hello.server_name() {
            Some(asked) => name.eq_ignore_ascii_case(asked.trim_end_matches('.')),
            // Clients do not send an address (RFC 6066 §3), and many balancers check a name that they do not send.
            None => true,
        };
        Some(if names.iter().any(may_mean) {
            self.for_site(names, own)
        } else {
            own
        })
    }
}

impl fmt::Debug for ToClients {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ToClients").finish_non_exhaustive()
    }
}

/// Where machines in other networks reach this node. They check its certificate when they fetch secrets.
pub fn other_addresses(node: &LocalNode) -> Vec<IpAddr> {
    node.memory.read(|state| {
        let Some(own) = state.member(node.id) else {
            return Vec::new();
        };
        let ipv4 = own.identifiers.iter().copied().map(IpAddr::V4);
        let ipv6 = own.addresses6.iter().copied().map(IpAddr::V6);
        ipv4.chain(ipv6)
            .filter(|address| *address != node.options.advertise)
            .collect()
    })
}
