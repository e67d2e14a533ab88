//! The proof that a member was recovered into a new cluster (ADR 41).
//!
//! It is a certificate for a name that says so, signed with the key that the member had. Backups contain the CA, but
//! no key of a member, so a restored cluster cannot make one.

use rcgen::{CertificateParams, ExtendedKeyUsagePurpose};
use rustls::pki_types::{CertificateDer, ServerName};
use uuid::Uuid;

use super::authority::{END, NodeKey, bad, peer_name, set_end};
use super::key_succession::{KeySuccession, is_signed, key_hash, leads};
use crate::Error;
use crate::wire::proto::RecoveryProof;

/// That a member of a cluster was recovered.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryClaim {
    /// The id of the cluster.
    pub cluster: Uuid,
    /// The node id of the member.
    pub member: u64,
}

impl RecoveryClaim {
    fn name(self) -> String {
        format!("recovered.{}", peer_name(self.cluster, self.member))
    }

    /// Signs the claim. With the succession, peers can check it that still have an earlier key on record.
    pub fn sign(self, key: &NodeKey, succession: &KeySuccession) -> Result<RecoveryProof, Error> {
        let mut params = CertificateParams::new([self.name()]).map_err(bad)?;
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        set_end(&mut params, END);
        let certificate = params.self_signed(&key.0).map_err(bad)?;
        Ok(RecoveryProof {
            certificate: certificate.der().to_vec().into(),
            succession: succession
                .certificates()
                .iter()
                .map(|link| link.to_vec().into())
                .collect(),
        })
    }

    /// Whether the claim is signed with the recorded key, or with one that has replaced it.
    pub fn is_proved_by(self, proof: &RecoveryProof, recorded_key: [u8; 32]) -> bool {
        let certificate = CertificateDer::from(&*proof.certificate);
        let succession = Vec::from_iter(
            proof
                .succession
                .iter()
                .map(|link| CertificateDer::from(&**link)),
        );
        let claim = ServerName::try_from(self.name());
        let member = ServerName::try_from(peer_name(self.cluster, self.member));
        let (Ok(claim), Ok(member), Some(key)) = (claim, member, key_hash(&certificate)) else {
            return false;
        };
        is_signed(&certificate, &certificate, &claim)
            && (key == recorded_key || leads(&succession, &member, key, recorded_key))
    }
}
