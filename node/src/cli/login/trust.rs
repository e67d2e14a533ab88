//! Decides which authority a login trusts. A person confirms a new one, and a changed one is refused.

use std::time::Duration;

use muster_api::client::{Call, Client, Credentials, Error as ClientError, Target};
use reqwest::Method;

use super::authority::{Authority, Fingerprint};
use super::probe;
use crate::cli::contexts::store::Store;
use crate::cli::{Error, confirm};

const HOW_TO_CHECK: &str = "To see the true fingerprint, run this on a node:\n  \
    sudo openssl x509 -noout -fingerprint -sha256 -in /var/lib/muster/ca.pem";

/// The nodes that a login talks to.
pub struct Contact {
    /// Their URLs.
    pub endpoints: Vec<String>,
    /// How long to try.
    pub timeout: Duration,
}

impl Contact {
    /// A client that trusts only this authority.
    pub fn client(
        &self,
        authority: &Authority,
        credentials: Option<Credentials>,
    ) -> Result<Client, ClientError> {
        let target = Target::Https {
            endpoints: self.endpoints.clone(),
            ca_pem: Some(authority.pem.clone().into_bytes()),
        };
        Client::new(target, credentials, self.timeout)
    }

    /// The authority of a cluster that no context knows. Without `ask`, the caller has to check it.
    pub async fn first(&self, ask: bool) -> Result<Authority, Error> {
        let authority = self.verified(self.presented().await?).await?;
        if !ask {
            return Ok(authority);
        }
        eprintln!(
            "The authority of {} is not known yet. Its SHA-256 fingerprint is\n  {}\n{HOW_TO_CHECK}",
            self.endpoints.join(", "),
            authority.fingerprint
        );
        if !confirm::can_ask() {
            return Err(Error::Usage(
                "there is no terminal to confirm the authority; give --ca-file or --fingerprint"
                    .to_owned(),
            ));
        }
        match confirm::ask("Trust this authority?")? {
            true => Ok(authority),
            false => Err(Error::Failed(
                "cancelled; no credentials were sent".to_owned(),
            )),
        }
    }

    /// The authority of a context, if the nodes still have it and `--ca-file` names no other.
    pub async fn again(
        &self,
        store: &Store,
        name: &str,
        given: Option<Authority>,
    ) -> Result<Authority, Error> {
        let known = stored(store, name)?;
        if let Some(given) = given {
            check_same(name, &known, &given)?;
        }
        match self.verify(&known).await {
            Ok(()) => Ok(known),
            Err(error) if is_foreign(&error) => {
                check_same(name, &known, &self.presented().await?)?;
                Err(Error::Failed(changed(name, "")))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// The same authority, once a node has proved that it has a certificate from it.
    pub async fn verified(&self, authority: Authority) -> Result<Authority, Error> {
        self.verify(&authority).await?;
        Ok(authority)
    }

    /// Calls without credentials, so that nobody types a password for a connection that cannot work.
    async fn verify(&self, authority: &Authority) -> Result<(), ClientError> {
        let call = Call::new(Method::GET, &["nodes"]);
        match self.client(authority, None)?.send(call).await {
            Ok(_) | Err(ClientError::Problem { status: 401, .. }) => Ok(()),
            Err(mut error) => {
                if let ClientError::Unreachable { advice, .. } = &mut error {
                    advice.text = advice.text.replace("--endpoint", "the URL");
                }
                Err(error)
            }
        }
    }

    async fn presented(&self) -> Result<Authority, Error> {
        let mut last = Err(Error::Usage("give the URL of a node".to_owned()));
        for endpoint in &self.endpoints {
            last = probe::presented(endpoint, self.timeout).await;
            if last.is_ok() {
                break;
            }
        }
        last
    }
}

/// The authority that a context trusts.
pub fn stored(store: &Store, name: &str) -> Result<Authority, Error> {
    Authority::read(&store.ca_file(name)).map_err(|error| {
        Error::Usage(format!(
            "{error}; to start over, run `muster context remove {name}` and log in again"
        ))
    })
}

/// Refuses an authority that does not have the fingerprint that the user expects.
pub fn check_fingerprint(
    authority: &Authority,
    expected: Option<Fingerprint>,
) -> Result<(), Error> {
    let found = authority.fingerprint;
    match expected {
        Some(expected) if expected != found => Err(Error::Failed(format!(
            "the authority does not match --fingerprint; no credentials were sent\n{}{HOW_TO_CHECK}",
            compared(expected, found)
        ))),
        _ => Ok(()),
    }
}

/// Refuses another authority than the one that a context trusts.
pub fn check_same(name: &str, known: &Authority, found: &Authority) -> Result<(), Error> {
    match known.pem.contains(&found.pem) {
        true => Ok(()),
        false => Err(Error::Failed(changed(
            name,
            &compared(known.fingerprint, found.fingerprint),
        ))),
    }
}

fn compared(expected: Fingerprint, found: Fingerprint) -> String {
    format!("  expected: {expected}\n  found:    {found}\n")
}

/// Whether a server had a certificate that the trusted authority did not sign.
pub fn is_foreign(error: &ClientError) -> bool {
    matches!(error, ClientError::Unreachable { problem, .. }
        if problem.contains("UnknownIssuer") || problem.contains("BadSignature"))
}

/// The warning that a server does not have the authority of a context. `details` are whole lines.
pub fn changed(name: &str, details: &str) -> String {
    format!(
        "THE AUTHORITY HAS CHANGED: it is not the one that context `{name}` trusts\n{details}\
         Somebody may be intercepting the connection. {HOW_TO_CHECK}\n\
         If the node is still starting, try again. If this is another site, log in with another --context.\n\
         If the cluster was created anew, run `muster context remove {name}` and log in again."
    )
}
