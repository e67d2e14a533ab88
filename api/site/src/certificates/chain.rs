//! Reads a chain of certificates and its key. No message quotes the input, because it may be a key.

use std::net::IpAddr;
use std::ops::RangeInclusive;

use muster_storage::Timestamp;
use muster_storage::model::Certificate;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use x509_parser::prelude::{ASN1Time, FromDer as _, GeneralName, X509Certificate, X509Error};

/// The most bytes of a chain. Every handshake sends it, and clients accept no longer one.
const PEM_MAX: usize = 64 << 10;

const DAMAGED: &str = "a certificate is damaged or cut off; copy it again, with its line breaks";

/// The certificate of a server, followed by those of its authorities.
pub struct Chain {
    certificates: Vec<CertificateDer<'static>>,
    /// Its DNS names. They can begin with `*.`.
    pub names: Vec<String>,
    /// Its public key.
    pub public_key: Vec<u8>,
    /// When the certificate and its issuers are all valid.
    pub from: Timestamp,
    /// When the first of them expires.
    pub until: Timestamp,
    /// When the certificate itself is. Clients may know a way around an issuer that has expired.
    pub own_validity: RangeInclusive<Timestamp>,
}

impl Chain {
    /// Reads the chain of a certificate. One for syslog has no names, so that no client of the API gets it.
    pub fn of(certificate: &Certificate) -> Result<Self, String> {
        let pem = certificate.chain.as_str();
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
        let parsed = parse_all(&certificates)?;
        let server = parsed.first().ok_or_else(|| why_empty(pem))?;
        check_order(&parsed)?;
        let (from, until) = validity(&parsed);
        let own = validity(std::slice::from_ref(server));
        let names = match certificate.for_syslog {
            true => check_for_clients(server).map(|()| Vec::new())?,
            false => server_names(server)?,
        };
        let public_key = server.public_key().raw.to_vec();
        Ok(Self {
            certificates,
            names,
            public_key,
            from,
            until,
            own_validity: own.0..=own.1,
        })
    }

    /// Refuses an authority that has the name of an issuer, but another key.
    pub fn check_signatures(&self) -> Result<(), String> {
        let chain = parse_all(&self.certificates)?;
        for (place, authority) in chain.iter().enumerate().skip(1) {
            let mut issued = chain
                .iter()
                .take(place)
                .filter(|it| is_issuer(authority, it));
            let key = authority.public_key();
            let is_signed = |it: &X509Certificate<'_>| match it.verify_signature(Some(key)) {
                Ok(()) => true,
                Err(X509Error::SignatureVerificationError) => false,
                // What this program cannot check, clients may. The ids of RSA, ECDSA and EdDSA each begin alike.
                Err(_) => {
                    let [made_by, own] = [&it.signature_algorithm, &key.algorithm]
                        .map(|it| it.algorithm.to_id_string());
                    made_by.split('.').take(4).eq(own.split('.').take(4))
                }
            };
            if !issued.any(is_signed) {
                return Err(format!(
                    "certificate {} has the name of an issuer, but its key has signed none of those before it; take the chain that came with the certificate",
                    place + 1
                ));
            }
        }
        Ok(())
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

fn parse_all<'a>(
    chain: &'a [CertificateDer<'_>],
) -> Result<Vec<X509Certificate<'a>>, &'static str> {
    let parsed = chain
        .iter()
        .map(|der| X509Certificate::from_der(der).map(|(_, it)| it));
    parsed.collect::<Result<_, _>>().map_err(|_| DAMAGED)
}

fn is_issuer(authority: &X509Certificate<'_>, of: &X509Certificate<'_>) -> bool {
    authority.subject().as_raw() == of.issuer().as_raw()
}

/// When the first certificate and its issuers are all valid. Of several certificates of one issuer, the one counts that
/// lasts longest.
fn validity(chain: &[X509Certificate<'_>]) -> (Timestamp, Timestamp) {
    let time = |it: ASN1Time| Timestamp(0).plus_secs(it.timestamp().try_into().unwrap_or_default());
    let mut later: Vec<(&X509Certificate<'_>, (Timestamp, Timestamp))> = Vec::new();
    for own in chain.iter().rev() {
        let (from, until) = (
            time(own.validity().not_before),
            time(own.validity().not_after),
        );
        let issuers = later.iter().filter(|(it, _)| is_issuer(it, own));
        let best = issuers
            .map(|(_, times)| *times)
            .max_by_key(|(_, until)| *until);
        later.push((
            own,
            best.map_or((from, until), |it| (from.max(it.0), until.min(it.1))),
        ));
    }
    later.last().map(|(_, times)| *times).unwrap_or_default()
}

fn check_for_clients(certificate: &X509Certificate<'_>) -> Result<(), &'static str> {
    match certificate.extended_key_usage().map_err(|_| DAMAGED)? {
        Some(usage) if !usage.value.client_auth => Err(
            "the certificate is not for clients; get one with the extended key usage clientAuth",
        ),
        _ => Ok(()),
    }
}

/// A byte order mark would hide the certificate behind it.
fn without_marks(pem: &str) -> String {
    pem.replace('\u{feff}', "")
}

fn why_empty(pem: &str) -> &'static str {
    if pem.contains("CERTIFICATE REQUEST-----") {
        "this is a request for a certificate; send it to your CA, and give the certificate that you get"
    } else if pem.contains("BEGIN PKCS7") {
        "this is PKCS #7; convert it with `openssl pkcs7 -print_certs -in FILE`"
    } else {
        "there is no certificate as PEM; that begins with the line `-----BEGIN CERTIFICATE-----`"
    }
}

/// Each further certificate must be the issuer of one before it (RFC 8446 §4.4.2).
fn check_order(chain: &[X509Certificate<'_>]) -> Result<(), String> {
    for (place, certificate) in chain.iter().enumerate().skip(1) {
        if !chain
            .iter()
            .take(place)
            .any(|it| is_issuer(certificate, it))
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
            "the first certificate is that of a CA; put the server's first, or make one with `basicConstraints=CA:false`",
        ),
        names if !names.is_empty() => Ok(names),
        _ => Err(
            "the certificate has no DNS name; get one with a subjectAltName, because clients ignore the common name",
        ),
    }
}
