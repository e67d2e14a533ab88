//! TLS for the API until the node has a certificate from the cluster.

use std::net::IpAddr;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;

use super::ServeError;

/// TLS with a self-signed certificate. It is enough for a health check that does not verify certificates.
pub fn self_signed(node_name: &str, address: IpAddr) -> Result<Arc<ServerConfig>, ServeError> {
    let failed = |error: &dyn std::fmt::Display| {
        ServeError::Service(format!("cannot create the first certificate: {error}"))
    };
    let names = vec![
        node_name.to_owned(),
        address.to_string(),
        "localhost".to_owned(),
    ];
    let made = rcgen::generate_simple_self_signed(names).map_err(|error| failed(&error))?;
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let config = ServerConfig::builder_with_provider(Arc::new(muster_raft::crypto()))
        .with_safe_default_protocol_versions()
        .and_then(|builder| {
            builder
                .with_no_client_auth()
                .with_single_cert(vec![made.cert.der().clone()], key)
        })
        .map_err(|error| failed(&error))?;
    Ok(Arc::new(config))
}
