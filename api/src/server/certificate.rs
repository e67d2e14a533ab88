//! Chooses the certificate for each handshake, from the state as it is then. So a new one needs no restart.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

use muster_raft::{Cluster, site_names};
use muster_site::certificates::chain::Chain;
use muster_site::prepare::open_secret;
use muster_storage::model::{Object, ObjectKind, StoredRecord};
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::ring::Ticketer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

/// TLS for the API. Clients get a certificate of the cluster, unless the company has one for the name that they ask for.
pub fn tls(cluster: &Cluster) -> Arc<ServerConfig> {
    let mut config = Arc::unwrap_or_clone(cluster.api_tls());
    config.cert_resolver = Arc::new(CertificateChoice {
        cluster: cluster.clone(),
        of_cluster: config.cert_resolver,
        known: Mutex::default(),
    });
    // Each agent connects for each call. A session cache would be too small for a site, and a signature costs a
    // millisecond.
    if let Ok(ticketer) = Ticketer::new() {
        config.ticketer = ticketer;
    }
    Arc::new(config)
}

struct CertificateChoice {
    cluster: Cluster,
    of_cluster: Arc<dyn ResolvesServerCert>,
    /// The certificates at the last handshake, by name.
    known: Mutex<BTreeMap<String, Arc<Candidate>>>,
}

impl CertificateChoice {
    /// Of the certificates that the client can use now, the one that expires last.
    fn of_company(&self, hello: &ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let name = hello
            .server_name()?
            .trim_end_matches('.')
            .to_ascii_lowercase();
        let records = self.cluster.read(|state| {
            let all = state.objects_after(ObjectKind::Certificate, None);
            site_names(state)
                .contains(&name)
                .then(|| all.cloned().collect())
        })?;
        let now = self.cluster.now();
        let mut candidates = self.candidates(records);
        candidates.retain(|it| it.chain.own_validity.contains(&now) && it.chain.covers(&name));
        candidates.sort_by_key(|it| (it.chain.until, it.record.created_at));
        let mut keys = candidates
            .iter()
            .rev()
            .filter_map(|it| it.key(&self.cluster));
        keys.find(|it| it.key.choose_scheme(hello.signature_schemes()).is_some())
    }

    /// Reads only the records that have changed, and forgets deleted ones.
    fn candidates(&self, records: Vec<Arc<StoredRecord<Object>>>) -> Vec<Arc<Candidate>> {
        let mut known = self.known.lock();
        let mut before = std::mem::take(&mut *known);
        known.extend(records.into_iter().filter_map(|record| {
            let name = record.object.key();
            let same = before
                .remove(&name)
                .filter(|it| Arc::ptr_eq(&it.record, &record));
            Some((name, same.or_else(|| Candidate::of(record))?))
        }));
        known.values().cloned().collect()
    }
}

impl ResolvesServerCert for CertificateChoice {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.of_company(&hello)
            .or_else(|| self.of_cluster.resolve(hello))
    }
}

impl fmt::Debug for CertificateChoice {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Choice").finish_non_exhaustive()
    }
}

/// A stored certificate. Its key is decrypted when it is first needed.
struct Candidate {
    record: Arc<StoredRecord<Object>>,
    chain: Chain,
    key: OnceLock<Option<Arc<CertifiedKey>>>,
}

impl Candidate {
    fn of(record: Arc<StoredRecord<Object>>) -> Option<Arc<Self>> {
        let Object::Certificate(certificate) = &record.object else {
            return None;
        };
        let chain = Chain::of(certificate).ok()?;
        Some(Arc::new(Self {
            record,
            chain,
            key: OnceLock::new(),
        }))
    }

    fn key(&self, cluster: &Cluster) -> Option<Arc<CertifiedKey>> {
        let open = || {
            let object = &self.record.object;
            let pem = open_secret(cluster, object).map_err(|problem| problem.detail);
            let key = pem.and_then(|pem| self.chain.with_key(&pem));
            if let Err(error) = &key {
                tracing::warn!(certificate = object.key(), %error, "cannot use a certificate");
            }
            key.ok().map(Arc::new)
        };
        self.key.get_or_init(open).clone()
    }
}
