//! Reads a chain of certificates and its key. No message quotes the input, because it may be a key.

use std::net::IpAddr;

use muster_storage::Timestamp;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use x509_parser::prelude::{ASN1Time, FromDer as _, GeneralName, X509Certificate};

/// The most bytes of a chain. Every handshake sends it, and clients accept no longer one.
const PEM_MAX: usize = 64 << 10;

const DAMAGED: &str = "a certificate is damaged or cut off; copy it again, with its line breaks";

/// The certificate of a server, followed by those of its authorities.
pub struct Chain {
    certificates: Vec<CertificateDer<'static>>,
    /// Its DNS names. They can begin with `*.`.
    pub names: Vec<String>,
    pub public_key: Vec<u8>,
    pub from: Timestamp,
    pub until: Timestamp,
}

impl Chain {
    pub fn parse(pem: &str) -> Result<Self, String> {
        if pem.len() > PEM_MAX {
            return Err(format!(
                "it has more than {PEM_MAX} bytes; give only the server's certificate and its issuers"
            ));
        }
        if pem.contains("PRIVATE KEY-----") {
            return Err("it contains a private key, which others could read here; put that into `private_key`".into());
        }
        let certificates: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(without_marks(pem).as_bytes()).collect();
        let certificates = certificates.map_err(|_| DAMAGED)?;
        let parsed = certificates
            .iter()
            .map(|der| X509Certificate::from_der(der).map(|(_, it)| it));
        let parsed: Vec<_> = parsed.collect::<Result<_, _>>().map_err(|_| DAMAGED)?;
        let server = parsed.first().ok_or_else(|| why_empty(pem))?;
        check_order(&parsed)?;
        let time =
            |it: ASN1Time| Timestamp(0).plus_secs(it.timestamp().try_into().unwrap_or_default());
        let (from, until) = (
            time(server.validity().not_before),
            time(server.validity().not_after),
        );
        let names = server_names(server)?;
        let public_key = server.public_key().raw.to_vec();
        Ok(Self {
            certificates,
            names,
            public_key,
            from,
            until,
        })
    }

    /// Whether it is for this DNS name. A `*` stands for one label (RFC 9525 §6.3).
    pub fn covers(&self, name: &str) -> bool {
        let fits = |own: &String| match own.strip_prefix("*.") {
            Some(domain) => name
                .split_once('.')
                .is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain)),
            None => own.eq_ignore_ascii_case(name),
        };
        name.parse::<IpAddr>().is_err() && self.names.iter().any(fits)
    }

    /// What a server needs to show this chain.
    pub fn with_key(&self, pem: &str) -> Result<CertifiedKey, String> {
        if pem.contains("BEGIN ENCRYPTED") || pem.contains(",ENCRYPTED") {
            return Err(
                "the key is encrypted with a passphrase; decrypt it with `openssl pkey -in FILE`"
                    .into(),
            );
        }
        let key = PrivateKeyDer::from_pem_slice(without_marks(pem).as_bytes())
            .map_err(|_| "this is not a private key as PEM; that begins with a line such as `-----BEGIN PRIVATE KEY-----`")?;
        let key = muster_raft::crypto().key_provider.load_private_key(key)
            .map_err(|_| "this kind of key is not supported; use RSA with 2048 to 4096 bits, P-256, P-384 or Ed25519")?;
        let certified = CertifiedKey::new(self.certificates.clone(), key);
        match certified.keys_match() {
            Ok(()) => Ok(certified),
            Err(rustls::Error::InconsistentKeys(_)) => {
                Err("the key does not belong to the certificate; give the key with which the certificate was requested".into())
            }
            Err(error) => Err(format!("TLS cannot use the certificate of this key ({error}); get another one")),
        }
    }
}

/// A byte order mark would hide the certificate behind it.
fn without_marks(pem: &str) -> String {
    pem.replace('\u{feff}', "")
}

fn why_empty(pem: &str) -> &'static str {
    if pem.contains("CERTIFICATE REQUEST-----") {
        "this is a request for a certificate; send it to your authority, and give the certificate that you get"
    } else if pem.contains("BEGIN PKCS7") {
        "this is PKCS #7; convert it with `openssl pkcs7 -print_certs -in FILE`"
    } else {
        "there is no certificate as PEM; that begins with the line `-----BEGIN CERTIFICATE-----`"
    }
}

/// Each further certificate must be the issuer of one before it (RFC 8446 §4.4.2).
fn check_order(chain: &[X509Certificate<'_>]) -> Result<(), String> {
    for (place, certificate) in chain.iter().enumerate().skip(1) {
        let subject = certificate.subject().as_raw();
        if !chain
            .iter()
            .take(place)
            .any(|it| it.issuer().as_raw() == subject)
        {
            return Err(format!(
                "the order is wrong: certificate {} has issued none of those before it; put the server's first, then its issuer, and so on",
                place + 1
            ));
        }
    }
    Ok(())
}

fn server_names(certificate: &X509Certificate<'_>) -> Result<Vec<String>, &'static str> {
    let usage = certificate.extended_key_usage().map_err(|_| DAMAGED)?;
    if usage.is_some_and(|it| !it.value.server_auth) {
        return Err(
            "the certificate is not for servers; get one with the extended key usage serverAuth",
        );
    }
    let listed = certificate
        .subject_alternative_name()
        .map_err(|_| DAMAGED)?;
    let names = listed
        .iter()
        .flat_map(|it| &it.value.general_names)
        .filter_map(|name| match name {
            GeneralName::DNSName(name) if name.bytes().all(|it| it.is_ascii_graphic()) => {
                Some((*name).to_owned())
            }
            _ => None,
        });
    match names.collect::<Vec<_>>() {
        _ if certificate.is_ca() => Err(
            "the first certificate is that of an authority; put the server's first, or make one with `basicConstraints=CA:false`",
        ),
        names if !names.is_empty() => Ok(names),
        _ => Err(
            "the certificate has no DNS name; get one with a subjectAltName, because clients ignore the common name",
        ),
    }
}
