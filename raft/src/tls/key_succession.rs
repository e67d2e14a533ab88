//! The succession of a node's keys: it proves that the present key follows from earlier ones.
//!
//! Peers know a member by the key in its record. One that was away while a member took a new key
//! still expects the old one, and must not be locked out for that. So the old key signs a certificate
//! for the new one, and the node shows it with its own. A peer that expects an earlier key follows these
//! certificates from the present key back to it. A node that was removed has the authority's key, but not
//! those of the members, so it cannot make such a succession.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, Issuer, KeyPair};
use rustls::RootCertStore;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use sha2::{Digest, Sha256};

use super::authority::{END, NodeKey, bad, set_end};
use super::crypto;
use crate::ClusterError;

/// Earlier keys that are shown. A node that expects an older one has to join again.
pub const KEPT: usize = 32;

/// One certificate for each key, the present one first; each is signed by the key of the next, the
/// last by its own.
#[derive(Clone, Default)]
pub struct KeySuccession(Vec<CertificateDer<'static>>);

impl KeySuccession {
    /// Reads a stored succession from the present key on. Before that there may be a key that was never
    /// used.
    pub fn parse(text: &str, present: [u8; 32]) -> Result<Self, ClusterError> {
        let lines = text.lines().map(|line| STANDARD.decode(line));
        let stored: Result<Vec<_>, _> = lines.collect();
        let stored =
            stored.map_err(|error| ClusterError::Corrupt(format!("succession: {error}")))?;
        let stored = stored.into_iter().map(CertificateDer::from);
        let known = stored.skip_while(|certificate| key_hash(certificate) != Some(present));
        Ok(Self(known.collect()))
    }

    /// For storing.
    pub fn text(&self) -> String {
        let lines = self
            .0
            .iter()
            .map(|certificate| STANDARD.encode(certificate));
        lines.map(|line| line + "\n").collect()
    }

    /// The succession with a new key. `name` is the name by which peers know the node.
    pub fn extend(&self, name: &str, old: &NodeKey, new: &NodeKey) -> Result<Self, ClusterError> {
        self.extend_with_pairs(name, None, &old.0, &new.0)
    }

    pub(super) fn extend_with_pairs(
        &self,
        name: &str,
        alias: Option<String>,
        old: &KeyPair,
        new: &KeyPair,
    ) -> Result<Self, ClusterError> {
        let names = Vec::from_iter([name.to_owned()].into_iter().chain(alias));
        let mut params = CertificateParams::new(names).map_err(bad)?;
        params.distinguished_name.push(DnType::CommonName, name);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        set_end(&mut params, END);
        let old_key = Issuer::from_params(&params, old);
        let link = params.signed_by(new, &old_key).map_err(bad)?;
        let mut line = vec![link.der().clone()];
        if self.0.is_empty() {
            line.push(params.self_signed(old).map_err(bad)?.der().clone());
        }
        line.extend(self.0.iter().cloned());
        line.truncate(KEPT + 1);
        Ok(Self(line))
    }

    /// The certificates to be shown.
    pub fn certificates(&self) -> &[CertificateDer<'static>] {
        &self.0
    }

    /// The hashes of the keys before the present one.
    pub fn former_keys(&self) -> Vec<[u8; 32]> {
        self.0.iter().skip(1).filter_map(key_hash).collect()
    }
}

/// The SHA-256 of a certificate's public key.
pub fn key_hash(certificate: &CertificateDer<'_>) -> Option<[u8; 32]> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    Some(Sha256::digest(parsed.subject_public_key_info()).into())
}

/// Whether `line` leads from the `present` key of the node of that name to the `expected` one.
pub fn leads(
    line: &[CertificateDer<'_>],
    name: &ServerName<'_>,
    present: [u8; 32],
    expected: [u8; 32],
) -> bool {
    let is_expected = |link: &CertificateDer<'_>| key_hash(link) == Some(expected);
    let Some(steps) = line.iter().skip(1).take(KEPT).position(is_expected) else {
        return false;
    };
    let links = line.iter().zip(line.iter().skip(1)).take(steps + 1);
    // The known end comes first, so a stranger's line costs one check of a signature.
    let mut links = links.rev();
    line.first().and_then(key_hash) == Some(present)
        && links.all(|(link, signer)| is_signed(link, signer, name))
}

/// Whether a certificate is for this name, and is signed with the key of `signer`.
pub fn is_signed(
    link: &CertificateDer<'_>,
    signer: &CertificateDer<'_>,
    name: &ServerName<'_>,
) -> bool {
    ParsedCertificate::try_from(link).is_ok_and(|parsed| verify_server_name(&parsed, name).is_ok())
        && is_issued(link, signer)
}

/// The same for any name.
pub fn is_issued(certificate: &CertificateDer<'_>, signer: &CertificateDer<'_>) -> bool {
    let Ok(parsed) = ParsedCertificate::try_from(certificate) else {
        return false;
    };
    let mut signers = RootCertStore::empty();
    let algorithms = crypto().signature_verification_algorithms.all;
    signers.add(signer.clone().into_owned()).is_ok()
        && verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &signers,
            &[],
            super::config::any_time(),
            algorithms,
        )
        .is_ok()
}
