//! The certificate authority of a cluster, and the fingerprint by which people recognise it.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use pem::{EncodeConfig, LineEnding, Pem};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use sha2::{Digest as _, Sha256};

use crate::{CliError, file_text};

/// What a client trusts.
pub struct Authority {
    /// Its certificates, and nothing else that their file had.
    pub pem: String,
    /// Of the first certificate. In the ca.pem of a node, that is the CA that signs.
    pub fingerprint: Fingerprint,
}

impl Authority {
    /// The authority with this certificate.
    pub fn of(certificate: &CertificateDer<'_>) -> Self {
        let config = EncodeConfig::new().set_line_ending(LineEnding::LF);
        Self {
            pem: pem::encode_config(&Pem::new("CERTIFICATE", certificate.to_vec()), config),
            fingerprint: Fingerprint(Sha256::digest(certificate).into()),
        }
    }

    /// Reads a PEM file.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        Self::parse(&file_text::text(path)?).ok_or_else(|| {
            CliError::Usage(format!(
                "{} contains no certificate; copy ca.pem from the data directory of a node",
                path.display()
            ))
        })
    }

    /// Reads PEM. None if it has no certificate.
    pub fn parse(text: &str) -> Option<Self> {
        let certificates = CertificateDer::pem_slice_iter(text.as_bytes()).map_while(Result::ok);
        let mut all = certificates.map(|certificate| Self::of(&certificate));
        let mut first = all.next()?;
        first.pem.extend(all.map(|other| other.pem));
        Some(first)
    }

    /// How many certificates it has, if Muster has made all of them.
    pub fn cluster_cas(&self) -> Option<usize> {
        const NAME: &[u8] = b"Muster cluster ";
        let certificates = CertificateDer::pem_slice_iter(self.pem.as_bytes()).flatten();
        let mut are_ours = certificates.map(|it| it.windows(NAME.len()).any(|part| part == NAME));
        are_ours.try_fold(0, |count, is_ours| is_ours.then_some(count + 1))
    }

    /// Whether it has the certificates of another one.
    pub fn includes(&self, other: &Self) -> bool {
        self.pem.contains(&other.pem)
    }
}

/// The SHA-256 of a certificate. It is printed as OpenSSL prints it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint([u8; 32]);

impl fmt::Display for Fingerprint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.map(|octet| format!("{octet:02X}")).join(":"))
    }
}

impl FromStr for Fingerprint {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // OpenSSL puts `sha256 Fingerprint=` in front.
        let digits = text
            .rsplit('=')
            .next()
            .unwrap_or(text)
            .trim()
            .replace(':', "");
        let mut octets = [0; 32];
        hex::decode_to_slice(digits, &mut octets)
            .map_err(|_| "write 64 hexadecimal digits, with or without colons")?;
        Ok(Self(octets))
    }
}
