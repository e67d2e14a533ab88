//! The cluster's own certificate authority.
//!
//! Every member can open the sealed CA key, so a node renews its own certificate by itself. How long
//! a certificate is good concerns clients of the API only; see ADR 10.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{ChaCha20Poly1305, Nonce};
use muster_storage::Timestamp;
use muster_storage::model::{Octets, Sha256};
use muster_storage::state;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
    SubjectPublicKeyInfo,
};
use rustls::pki_types::CertificateSigningRequestDer;
use rustls::sign::{CertifiedKey, SigningKey};
use sha2::{Digest, Sha256 as Hasher};
use uuid::Uuid;

use super::{KeySuccession, ca_succession, parse_pem};
use crate::ClusterError;

/// Seals secrets that are replicated, under a key that only members hold.
#[derive(Clone)]
pub struct Sealer {
    key: [u8; 32],
}

impl Sealer {
    /// A sealer with a given key.
    pub fn new(key: [u8; 32]) -> Self {
        Self { key }
    }

    /// A sealer with a fresh key.
    pub fn generate() -> Self {
        Self {
            key: rand::random(),
        }
    }

    /// The key itself.
    pub fn key(&self) -> &[u8; 32] {
        &self.key
    }

    /// Seals `secret`; `purpose` must be named again to open it.
    pub fn seal(&self, secret: &[u8], purpose: &str) -> Result<Octets, ClusterError> {
        let nonce: [u8; 12] = rand::random();
        let payload = Payload {
            msg: secret,
            aad: purpose.as_bytes(),
        };
        let sealed = ChaCha20Poly1305::new(&self.key.into())
            .encrypt(&Nonce::from(nonce), payload)
            .map_err(|_| ClusterError::Corrupt("cannot encrypt a secret".into()))?;
        Ok(Octets([&nonce[..], &sealed].concat()))
    }

    /// Opens what [`Sealer::seal`] made.
    pub fn open(&self, sealed: &Octets, purpose: &str) -> Result<Vec<u8>, ClusterError> {
        let bad = || {
            ClusterError::Corrupt(
                "cannot decrypt a secret with this node's keyring; copy the file `keyring` from another node"
                    .into(),
            )
        };
        let (nonce, msg) = sealed.0.split_first_chunk::<12>().ok_or_else(bad)?;
        let payload = Payload {
            msg,
            aad: purpose.as_bytes(),
        };
        ChaCha20Poly1305::new(&self.key.into())
            .decrypt(&Nonce::from(*nonce), payload)
            .map_err(|_| bad())
    }
}

/// What a node's certificate says.
#[derive(Clone, Debug)]
pub struct CertificateNames<'a> {
    /// Its cluster.
    pub cluster: Uuid,
    /// Its number.
    pub node: u64,
    /// Its name.
    pub name: &'a str,
    /// What peers and machines reach.
    pub address: IpAddr,
    /// Its addresses in other networks, where machines reach it too.
    pub others: &'a [IpAddr],
}

/// The name by which peers check that they reached this very node.
pub fn peer_name(cluster: Uuid, node: u64) -> String {
    format!("n{node}.{cluster}.muster.internal")
}

/// Whether a name is of those by which peers know each other.
pub fn is_peer_name(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with(".muster.internal")
}

/// The cluster and the node in a name that [`peer_name`] made, wherever it stands in `text`.
pub fn peer_in(text: &str) -> Option<(Uuid, u64)> {
    let words = text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '.' || c == '-'));
    let mut names = words.filter_map(|word| word.strip_suffix(".muster.internal"));
    names.find_map(|name| {
        let (node, cluster) = name.strip_prefix('n')?.split_once('.')?;
        cluster.parse().ok().zip(node.parse().ok())
    })
}

/// Only the cluster.
pub fn cluster_in(text: &str) -> Option<Uuid> {
    peer_in(text).map(|(cluster, _)| cluster)
}

/// A name in every node's certificate, for joiners, which do not know the nodes' own names.
pub const ANY_PEER: &str = "peer.muster.internal";

/// For how long a node's certificate is valid, in milliseconds. Clients accept no longer time.
pub const LIFE: u64 = 397 * 24 * 3600 * 1000;

/// 2026-01-01. A clock that shows an earlier time is wrong.
const BEGINNING: Timestamp = Timestamp(1_767_225_600_000);

/// 2120-01-01, when the authority expires.
pub const END: Timestamp = Timestamp(4_733_510_400_000);

/// A certificate of a node.
#[derive(Clone, Debug)]
pub struct Certificate {
    /// PEM.
    pub pem: String,
    /// When it ends; absent when it was not made by this process.
    pub until: Option<Timestamp>,
}

pub fn bad(error: rcgen::Error) -> ClusterError {
    ClusterError::Corrupt(format!("certificate: {error}"))
}

fn key_hash(key: &impl PublicKeyData) -> Sha256 {
    Sha256(Hasher::digest(key.subject_public_key_info()).into())
}

/// The certificate authority, able to sign.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    pem: String,
    succession: KeySuccession,
}

impl Authority {
    /// Makes a new one.
    pub fn generate(cluster: Uuid) -> Result<Self, ClusterError> {
        Self::named(format!("Muster cluster {cluster}"))
    }

    /// Makes one that is to replace this one, and signs its key. Clients trust both for a while, so its name differs.
    pub fn generate_successor(&self, cluster: Uuid) -> Result<Self, ClusterError> {
        let name = format!("Muster cluster {cluster} {:08x}", rand::random::<u32>());
        let next = Self::named(name)?;
        let (old, new) = (self.issuer.key(), next.issuer.key());
        let succession = ca_succession::extend(&self.succession, cluster, old, new)?;
        Ok(Self { succession, ..next })
    }

    fn named(name: String) -> Result<Self, ClusterError> {
        Self::with_key(name, KeyPair::generate().map_err(bad)?)
    }

    /// Makes one with this common name and this key.
    pub fn with_key(name: String, key: KeyPair) -> Result<Self, ClusterError> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        set_end(&mut params, END);
        let certificate = params.self_signed(&key).map_err(bad)?;
        Ok(Self {
            pem: certificate.pem(),
            issuer: Issuer::new(params, key),
            succession: KeySuccession::default(),
        })
    }

    /// Opens the authority of a cluster, whose sealed key is replicated.
    pub fn open(cluster: &state::ClusterIdentity, sealer: &Sealer) -> Result<Self, ClusterError> {
        let key = Self::open_key(cluster, sealer)?;
        Self::of(&cluster.ca_pem, key, &cluster.ca_succession)
    }

    /// Decrypts only its key.
    pub fn open_key(
        cluster: &state::ClusterIdentity,
        sealer: &Sealer,
    ) -> Result<Vec<u8>, ClusterError> {
        sealer.open(&cluster.ca_key_sealed, &purpose(cluster.id))
    }

    /// Opens the authority that is to replace it, during a rotation.
    pub fn open_next(
        cluster: &state::ClusterIdentity,
        sealer: &Sealer,
    ) -> Result<Option<Self>, ClusterError> {
        let Some(next) = &cluster.next_ca else {
            return Ok(None);
        };
        let key = sealer.open(&next.key_sealed, &purpose(cluster.id))?;
        Self::of(&next.pem, key, &next.succession).map(Some)
    }

    fn of(pem: &str, key: Vec<u8>, succession: &str) -> Result<Self, ClusterError> {
        let key = String::from_utf8(key)
            .map_err(|_| ClusterError::Corrupt("the CA key is not text".into()))?;
        let key = KeyPair::from_pem(&key).map_err(bad)?;
        Ok(Self {
            succession: KeySuccession::parse(succession, key_hash(&key).0)?,
            issuer: Issuer::from_ca_cert_pem(pem, key).map_err(bad)?,
            pem: pem.to_owned(),
        })
    }

    /// Its certificate, PEM.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// How its key follows from those of the former CAs.
    pub fn succession(&self) -> &KeySuccession {
        &self.succession
    }

    /// Its private key, sealed for replication.
    pub fn sealed_key(&self, sealer: &Sealer, cluster: Uuid) -> Result<Octets, ClusterError> {
        sealer.seal(
            self.issuer.key().serialize_pem().as_bytes(),
            &purpose(cluster),
        )
    }

    /// A certificate for a key that is at hand, good from now on.
    pub fn sign(
        &self,
        names: &CertificateNames<'_>,
        key: &KeyPair,
        now: Timestamp,
    ) -> Result<Certificate, ClusterError> {
        self.certify(names, key, end(now))
    }

    /// A certificate for the key of a request; what else the request says is ignored.
    pub fn sign_request(
        &self,
        names: &CertificateNames<'_>,
        request: &Request,
        now: Timestamp,
    ) -> Result<Certificate, ClusterError> {
        self.certify(names, &request.0.public_key, end(now))
    }

    /// A certificate for a node and for the names of its site, which only clients of the API accept.
    pub fn sign_for_site(
        &self,
        names: &CertificateNames<'_>,
        site: &[String],
        key: &Arc<dyn SigningKey>,
        now: Timestamp,
    ) -> Result<CertifiedKey, ClusterError> {
        let public = key.public_key().ok_or(rcgen::Error::CouldNotParseKeyPair);
        let public = public
            .and_then(|it| SubjectPublicKeyInfo::from_der(&it))
            .map_err(bad)?;
        let mut params = server_params(names, site, end(now))?;
        // By default it follows from the key, and browsers refuse a second certificate with the same number.
        params.serial_number = Some(rand::random::<u64>().into());
        let certificate = params.signed_by(&public, &self.issuer).map_err(bad)?;
        let chain = vec![certificate.der().clone(), parse_pem(&self.pem)?];
        Ok(CertifiedKey::new(chain, Arc::clone(key)))
    }

    /// A certificate that ends at a given time.
    pub fn certify(
        &self,
        names: &CertificateNames<'_>,
        key: &impl PublicKeyData,
        until: Timestamp,
    ) -> Result<Certificate, ClusterError> {
        let certificate = node_params(names, until)?.signed_by(key, &self.issuer);
        Ok(Certificate {
            pem: certificate.map_err(bad)?.pem(),
            until: Some(until),
        })
    }
}

/// When a certificate ends that is made now.
fn end(now: Timestamp) -> Timestamp {
    Timestamp(now.max(BEGINNING).0.saturating_add(LIFE)).min(END)
}

fn purpose(cluster: Uuid) -> String {
    format!("muster CA key of {cluster}")
}

fn node_params(
    names: &CertificateNames<'_>,
    until: Timestamp,
) -> Result<CertificateParams, ClusterError> {
    let as_peer = [peer_name(names.cluster, names.node), ANY_PEER.to_owned()];
    let mut params = server_params(names, &as_peer, until)?;
    params
        .extended_key_usages
        .push(ExtendedKeyUsagePurpose::ClientAuth);
    Ok(params)
}

/// For a server with the name and addresses of a node, and with `more` names or addresses.
fn server_params(
    names: &CertificateNames<'_>,
    more: &[String],
    until: Timestamp,
) -> Result<CertificateParams, ClusterError> {
    let own = [names.name.to_owned(), "localhost".to_owned()];
    let mut params = CertificateParams::new([more, &own].concat()).map_err(bad)?;
    let mut addresses = vec![
        IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(Ipv6Addr::LOCALHOST),
        names.address,
    ];
    addresses.extend(names.others);
    addresses.dedup();
    params
        .subject_alt_names
        .extend(addresses.into_iter().map(SanType::IpAddress));
    params
        .distinguished_name
        .push(DnType::CommonName, names.name);
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    set_end(&mut params, until);
    Ok(params)
}

/// The lifetime of a certificate. The clocks of machines and clients may be years behind, so it begins
/// long ago.
pub fn set_end(params: &mut CertificateParams, until: Timestamp) {
    params.not_before = rcgen::date_time_ymd(1975, 1, 1);
    let until = Duration::from_secs(until.min(END).0 / 1000);
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + until;
}

/// A joiner's request for a certificate.
pub struct Request(CertificateSigningRequestParams);

impl Request {
    /// Reads and checks one that arrived.
    pub fn parse(der: &[u8]) -> Result<Self, ClusterError> {
        CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(der))
            .map(Self)
            .map_err(|error| ClusterError::NotAdmitted(format!("certificate request: {error}")))
    }

    /// Makes one for `key`.
    pub fn make(key: &KeyPair) -> Result<Vec<u8>, ClusterError> {
        let request = CertificateParams::default()
            .serialize_request(key)
            .map_err(bad)?;
        Ok(request.der().to_vec())
    }

    /// Hash of the key that it is for.
    pub fn key_hash(&self) -> Sha256 {
        key_hash(&self.0.public_key)
    }
}

/// The key pair of a node.
pub struct NodeKey(pub KeyPair);

impl NodeKey {
    /// Makes a new one.
    pub fn generate() -> Result<Self, ClusterError> {
        KeyPair::generate().map(Self).map_err(bad)
    }

    /// Reads a stored one.
    pub fn from_pem(pem: &str) -> Result<Self, ClusterError> {
        KeyPair::from_pem(pem).map(Self).map_err(bad)
    }

    /// For storing.
    pub fn pem(&self) -> String {
        self.0.serialize_pem()
    }

    /// Hash of the public key, as the member record has it.
    pub fn hash(&self) -> Sha256 {
        key_hash(&self.0)
    }
}
