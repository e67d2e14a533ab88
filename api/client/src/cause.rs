//! Why a node cannot be reached, and what helps, such as a missing flag.

use std::error::Error;
use std::io::{self, ErrorKind};

use rustls::{CertificateError, Error as TlsError};

use super::ClientTarget;

/// What a person can do when a connection fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// What to do.
    pub text: String,
    /// Whether trying again a moment later is pointless.
    pub lasting: bool,
}

impl Advice {
    fn passing(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            lasting: false,
        }
    }

    fn lasting(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            lasting: true,
        }
    }
}

/// How a client reaches nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// Over the socket on this host.
    Socket,
    /// Over TLS, with one trusted authority.
    Trusting,
    /// Over TLS, with the authorities of the system.
    TrustingSystem,
}

impl Way {
    pub(super) fn of(target: &ClientTarget) -> Self {
        match target {
            ClientTarget::Socket(_) => Self::Socket,
            ClientTarget::Https { ca_pem: None, .. } => Self::TrustingSystem,
            ClientTarget::Https { .. } => Self::Trusting,
        }
    }
}

/// What helps when something other than the API answers.
pub(super) const OTHER_PORT: &str = "check that --endpoint has the port of the API (default: 8092)";

/// An error on one line, without the phrases that every failed request has in common.
pub(super) fn told(error: &reqwest::Error) -> String {
    let mut cause: &dyn Error = error;
    while let Some(inner) = cause.source() {
        let text = cause.to_string();
        let of_all = ["error sending request", "client error", "error decoding"];
        if !of_all.iter().any(|start| text.starts_with(start)) {
            break;
        }
        cause = inner;
    }
    super::chain(cause)
}

/// What helps against an error.
pub(super) fn advice(error: &(dyn Error + 'static), way: Way) -> Advice {
    let mut io_error = None;
    let mut causes = String::new();
    let mut next = Some(error);
    while let Some(cause) = next {
        if let Some(tls) = cause.downcast_ref::<TlsError>() {
            return of_tls(tls, way);
        }
        if cause.is::<serde_json::Error>() {
            return Advice::lasting(&format!(
                "the server there is not a Muster node; {OTHER_PORT}"
            ));
        }
        causes = format!("{causes} {cause}").to_lowercase();
        next = cause.source();
        if let Some(found) = cause.downcast_ref::<io::Error>() {
            io_error = Some(found.kind());
            // An I/O error does not return the error inside it as its source.
            next = found.get_ref().map(|inner| inner as &(dyn Error + 'static));
        }
    }
    match (way, io_error) {
        _ if causes.contains("tunnel") || causes.contains("proxy") => Advice::lasting(
            "the request goes through a proxy; add the host of the node to NO_PROXY, or unset HTTPS_PROXY",
        ),
        (Way::Socket, Some(ErrorKind::PermissionDenied)) => Advice::lasting(
            "only root may use this socket; run the command with sudo, or reach a node with --endpoint, \
             --ca-file and --token",
        ),
        (Way::Socket, Some(ErrorKind::NotFound)) => Advice::passing(
            "no node runs on this host, or it has another --data-dir; to reach a node on another host, use \
             --endpoint https://HOST:8092",
        ),
        (Way::Socket, _) => Advice::passing(
            "check that muster is running on this host (`systemctl status muster`); to reach a node on \
             another host, use --endpoint https://HOST:8092",
        ),
        _ if causes.contains("dns error") && !causes.contains("temporary") => Advice::lasting(
            "the host name cannot be resolved; check the name in --endpoint, or use an IP address",
        ),
        (_, Some(ErrorKind::ConnectionRefused)) => Advice::passing(
            "check that muster is running there, and that --endpoint has the port of the API (default: \
             8092)",
        ),
        (_, Some(ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset)) => {
            Advice::passing(OTHER_PORT)
        }
        _ => Advice::passing(
            "check that muster is running there, and that the network lets you reach it (address, route, firewall)",
        ),
    }
}

fn of_tls(error: &TlsError, way: Way) -> Advice {
    let clock = "check the clock of this host; if it is right, the certificate of the node has expired: run \
                 `muster cluster renew-certificates` on a node";
    let authority = match way {
        Way::Trusting => {
            "the certificate in --ca-file does not belong to this cluster; copy ca.pem from the data \
             directory of one of its nodes (default: /var/lib/muster/ca.pem)"
        }
        _ => {
            "pass the CA certificate of the cluster with --ca-file; it is ca.pem in the data directory of \
             every node (default: /var/lib/muster/ca.pem)"
        }
    };
    match error {
        TlsError::InvalidCertificate(
            CertificateError::Expired
            | CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYet
            | CertificateError::NotValidYetContext { .. },
        ) => Advice::lasting(clock),
        TlsError::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => Advice::lasting(
            "the certificate of the node is for another name or address; `muster nodes list` shows the one \
             to use in --endpoint",
        ),
        TlsError::InvalidCertificate(_) => Advice::lasting(authority),
        TlsError::InvalidMessage(_) => {
            Advice::lasting(&format!("the server there does not use TLS; {OTHER_PORT}"))
        }
        // For example the port that nodes use among themselves.
        TlsError::AlertReceived(_) => {
            Advice::lasting(&format!("the server there is not the API; {OTHER_PORT}"))
        }
        _ => Advice::passing("check that a Muster node answers there"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrapped(error: impl Into<Box<dyn Error + Send + Sync>>) -> io::Error {
        io::Error::other(io::Error::other(error))
    }

    #[test]
    fn each_cause_has_its_own_advice() {
        let unknown = TlsError::InvalidCertificate(CertificateError::UnknownIssuer);
        let told = |error: io::Error, way| advice(&error, way).text;
        let missing = told(wrapped(unknown.clone()), Way::TrustingSystem);
        assert!(missing.contains("with --ca-file"), "{missing}");
        let wrong = told(wrapped(unknown), Way::Trusting);
        assert!(wrong.contains("does not belong to this cluster"), "{wrong}");
        let early = TlsError::InvalidCertificate(CertificateError::NotValidYet);
        assert!(told(wrapped(early), Way::Trusting).contains("clock"));
        let denied = told(ErrorKind::PermissionDenied.into(), Way::Socket);
        assert!(denied.contains("sudo"), "{denied}");
        let refused = told(ErrorKind::ConnectionRefused.into(), Way::Trusting);
        assert!(refused.contains("running there"), "{refused}");
    }
}
