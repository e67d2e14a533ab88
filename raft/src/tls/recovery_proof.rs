//! The proof that a member was recovered into a new cluster (ADR 41).
//!
//! It is a certificate for a name that says so, signed with the key that the member had. Backups contain the CA, but
//! no key of a member, so a restored cluster cannot make one.
//!
//! Anybody can fetch a proof, so it must also say who may show it (ADR 51). The member's key signs a key that the nodes
//! of the new cluster share, and with that one each of them signs its own.

use bytes::Bytes;
use rcgen::{CertificateParams, ExtendedKeyUsagePurpose};
use rustls::pki_types::{CertificateDer, ServerName};
use uuid::Uuid;

use super::authority::{END, NodeKey, bad, peer_name, set_end};
use super::key_succession::{KeySuccession, is_signed, key_hash, leads};
use crate::ClusterError;
use crate::wire::proto::{ProofSigner, RecoveryProof};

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

    /// It has the new cluster, because old nodes can be told to ignore that one.
    fn name_in_binding(self, new_cluster: &str) -> String {
        format!("{new_cluster}.{}", self.name())
    }

    /// Signs the claim. With the succession, peers can check it that still have an earlier key on record.
    pub fn sign(
        self,
        key: &NodeKey,
        succession: &KeySuccession,
    ) -> Result<RecoveryProof, ClusterError> {
        let mut params = CertificateParams::new([self.name()]).map_err(bad)?;
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        set_end(&mut params, END);
        let certificate = params.self_signed(&key.0).map_err(bad)?;
        Ok(RecoveryProof {
            certificate: certificate.der().to_vec().into(),
            succession: as_bytes(succession),
            ..RecoveryProof::default()
        })
    }

    /// Makes the key with which the nodes of the new cluster bind the proof to their own keys.
    pub fn delegate(
        self,
        members_key: &NodeKey,
        new_cluster: Uuid,
    ) -> Result<ProofSigner, ClusterError> {
        let (key, new_cluster) = (NodeKey::generate()?, new_cluster.to_string());
        let name = self.name_in_binding(&new_cluster);
        let line = KeySuccession::default().extend(&name, members_key, &key)?;
        Ok(ProofSigner {
            member: self.member,
            key_pem: key.pem(),
            succession: line.text(),
            new_cluster,
        })
    }

    /// Binds a proof to the key of the node that shows it.
    pub fn bind(
        self,
        proof: RecoveryProof,
        signer: &ProofSigner,
        node_key: &NodeKey,
    ) -> Result<RecoveryProof, ClusterError> {
        let key = NodeKey::from_pem(&signer.key_pem)?;
        let line = KeySuccession::parse(&signer.succession, key.hash().0)?;
        let name = self.name_in_binding(&signer.new_cluster);
        Ok(RecoveryProof {
            binding: as_bytes(&line.extend(&name, &key, node_key)?),
            new_cluster: signer.new_cluster.clone(),
            ..proof
        })
    }

    /// Whether the claim is signed with the recorded key, or with one that has replaced it.
    pub fn is_proved_by(self, proof: &RecoveryProof, recorded_key: [u8; 32]) -> bool {
        let certificate = CertificateDer::from(&*proof.certificate);
        let succession = as_certificates(&proof.succession);
        let claim = ServerName::try_from(self.name());
        let member = ServerName::try_from(peer_name(self.cluster, self.member));
        let (Ok(claim), Ok(member), Some(key)) = (claim, member, key_hash(&certificate)) else {
            return false;
        };
        is_signed(&certificate, &certificate, &claim)
            && (key == recorded_key || leads(&succession, &member, key, recorded_key))
    }

    /// Whether the key that has signed the proof lets the node with this key show it.
    pub fn is_bound_to(self, proof: &RecoveryProof, node_key: [u8; 32]) -> bool {
        let signer = key_hash(&CertificateDer::from(&*proof.certificate));
        let binding = as_certificates(&proof.binding);
        signer
            .zip(ServerName::try_from(self.name_in_binding(&proof.new_cluster)).ok())
            .is_some_and(|(signer, name)| leads(&binding, &name, node_key, signer))
    }
}

fn as_bytes(line: &KeySuccession) -> Vec<Bytes> {
    let links = line.certificates().iter();
    links.map(|link| link.to_vec().into()).collect()
}

fn as_certificates(line: &[Bytes]) -> Vec<CertificateDer<'_>> {
    let links = line.iter();
    links.map(|link| CertificateDer::from(&**link)).collect()
}
