//! Parses the certificates in a param. No message quotes the value, because it may have a private key.

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::Value;
use x509_parser::prelude::{FromDer as _, X509Certificate};

/// The `format` in the schema of such a param.
pub const FORMAT: &str = "pem-certificates";

const HEADER: &str = "-----BEGIN CERTIFICATE-----";

/// Checks one text or a list of texts. Comments can stand between the certificates.
pub fn check(value: &Value) -> Result<(), String> {
    let items = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice);
    let texts: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
    if texts.iter().any(|text| text.contains("PRIVATE KEY-----")) {
        return Err(
            "it contains a private key, which others could read here; give only the certificates"
                .to_owned(),
        );
    }
    let mut blocks = texts.iter().flat_map(|text| text.split(HEADER).skip(1));
    match blocks.position(|block| !is_certificate(block)) {
        Some(index) => Err(format!(
            "certificate {} is damaged or cut off; copy it again, with its line breaks",
            index + 1
        )),
        None => Ok(()),
    }
}

/// `block` is the text after a header.
fn is_certificate(block: &str) -> bool {
    let lines: Vec<&str> = block.lines().map(str::trim).collect();
    let pem = format!("{HEADER}{}\n", lines.join("\n"));
    let der = CertificateDer::from_pem_slice(pem.as_bytes());
    der.is_ok_and(|der| X509Certificate::from_der(&der).is_ok_and(|(rest, _)| rest.is_empty()))
}
