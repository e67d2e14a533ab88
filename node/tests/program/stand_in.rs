//! What tests need to stand in for a node.

use std::io::{BufRead as _, BufReader, Read};
use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The lines of the head of a request, and its body.
pub fn request(stream: impl Read) -> (Vec<String>, Vec<u8>) {
    let mut stream = BufReader::new(stream);
    let lines = stream.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head
        .iter()
        .find_map(|it| it.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |it| it.parse().unwrap())];
    stream.read_exact(&mut body).unwrap();
    (head, body)
}

/// What a stand-in needs to speak TLS with the certificate of a node.
pub fn tls_of(node: &Path) -> Arc<rustls::ServerConfig> {
    let chain = vec![CertificateDer::from_pem_file(node.join("node.crt")).unwrap()];
    let key = PrivateKeyDer::from_pem_file(node.join("node.key")).unwrap();
    let ring = Arc::new(muster_raft::crypto());
    let tls =
        rustls::ServerConfig::builder_with_provider(ring).with_safe_default_protocol_versions();
    Arc::new(
        tls.unwrap()
            .with_no_client_auth()
            .with_single_cert(chain, key)
            .unwrap(),
    )
}
