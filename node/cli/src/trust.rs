//! Decides which authority a login trusts. A person confirms a new one, and a changed one is refused.
//!
//! Where an authority is optional, none means those that the host trusts.

pub mod authority;
mod probe;

use std::time::Duration;

use muster_client::{ApiCall, ApiClient, ClientError, ClientTarget, Credentials};
use muster_types::service::GET_AUTHORITY;
use muster_types::values::Raw;

use crate::context_store::{Store, StoredContext};
use crate::{CliError, confirm};
pub use authority::Authority;
use authority::Fingerprint;

const HOW_TO_CHECK: &str = "To see the true fingerprint, run this on a node:\n  \
    sudo openssl x509 -noout -fingerprint -sha256 -in /var/lib/muster/ca.pem\n\
    If the site has a certificate of your company, give that CA with --ca-file.";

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
        authority: Option<&Authority>,
        credentials: Option<Credentials>,
    ) -> Result<ApiClient, ClientError> {
        let target = ClientTarget::Https {
            endpoints: self.endpoints.clone(),
            ca_pem: authority.map(|it| it.pem.clone().into_bytes()),
        };
        ApiClient::new(target, credentials, self.timeout)
    }

    /// Whether the site shows a certificate from an authority that the host trusts.
    pub async fn is_trusted_by_host(&self) -> bool {
        let Ok(client) = self.client(None, None) else {
            return false;
        };
        matches!(
            client.send(ask_for_authority().once()).await,
            Ok(_) | Err(ClientError::Problem { .. })
        )
    }

    /// The authority of a cluster that no context knows. Without `ask`, the caller has to check it.
    pub async fn first(&self, ask: bool) -> Result<Authority, CliError> {
        let authority = self.verified(self.presented().await?).await?;
        if !ask {
            return Ok(authority);
        }
        eprintln!(
            "The CA of {} is not known yet. Its SHA-256 fingerprint is\n  {}\n{HOW_TO_CHECK}",
            self.endpoints.join(", "),
            authority.fingerprint
        );
        if !confirm::can_ask() {
            return Err(CliError::Usage(
                "there is no terminal to confirm the CA; give --ca-file or --fingerprint"
                    .to_owned(),
            ));
        }
        match confirm::ask("Trust this CA?")? {
            true => Ok(authority),
            false => Err(CliError::Failed(
                "cancelled; no credentials were sent".to_owned(),
            )),
        }
    }

    /// The authority of a context, if the nodes still have it and `--ca-file` names no other.
    pub async fn again(
        &self,
        name: &str,
        known: Option<Authority>,
        given: Option<Authority>,
    ) -> Result<Option<Authority>, CliError> {
        let Some(known) = known else {
            self.verify(given.as_ref()).await?;
            return Ok(given);
        };
        if let Some(given) = given {
            check_same(name, &known, &given)?;
        }
        match self.verify(Some(&known)).await {
            Ok(()) => Ok(Some(known)),
            Err(error) if is_foreign(&error) => {
                if let Ok(presented) = self.presented().await {
                    check_same(name, &known, &presented)?;
                }
                Err(CliError::Failed(changed(name, "")))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// The same authority, once a node has proved that it has a certificate from it.
    pub async fn verified(&self, authority: Authority) -> Result<Authority, CliError> {
        self.verify(Some(&authority)).await?;
        Ok(authority)
    }

    /// Calls without credentials, so that nobody types a password for a connection that cannot work.
    async fn verify(&self, authority: Option<&Authority>) -> Result<(), ClientError> {
        match self
            .client(authority, None)?
            .send(ask_for_authority())
            .await
        {
            Ok(_) | Err(ClientError::Problem { status: 401, .. }) => Ok(()),
            Err(mut error) => {
                if let ClientError::Unreachable { advice, .. } = &mut error {
                    advice.text = advice.text.replace("--endpoint", "the URL");
                }
                Err(error)
            }
        }
    }

    async fn presented(&self) -> Result<Authority, CliError> {
        let mut last = Err(CliError::Usage("give the URL of a node".to_owned()));
        for endpoint in &self.endpoints {
            last = probe::presented(endpoint, self.timeout).await;
            if last.is_ok() {
                break;
            }
        }
        last
    }
}

/// The request for the authority of the cluster. It needs no credentials.
pub fn ask_for_authority() -> ApiCall<Raw, ()> {
    ApiCall::to(&GET_AUTHORITY, &[])
}

/// The authority that a context trusts.
pub fn stored(
    store: &Store,
    name: &str,
    site: &StoredContext,
) -> Result<Option<Authority>, CliError> {
    let read = (!site.trusts_host).then(|| Authority::read(&store.ca_file(name)));
    read.transpose().map_err(|error| {
        CliError::Usage(format!(
            "{error}; to start over, run `muster context remove {name}` and log in again"
        ))
    })
}

/// Refuses an authority that does not have the fingerprint that the user expects.
pub fn check_fingerprint(
    authority: Option<&Authority>,
    expected: Option<Fingerprint>,
) -> Result<(), CliError> {
    match (expected, authority.map(|it| it.fingerprint)) {
        (Some(_), None) => Err(CliError::Usage(
            "the context trusts the CAs of this host; leave out --fingerprint, or give --ca-file too".to_owned(),
        )),
        (Some(expected), Some(found)) if expected != found => Err(CliError::Failed(format!(
            "the CA does not match --fingerprint; no credentials were sent\n{}{HOW_TO_CHECK}",
            compared(expected, found)
        ))),
        _ => Ok(()),
    }
}

/// Refuses another authority than the one that a context trusts.
pub fn check_same(name: &str, known: &Authority, found: &Authority) -> Result<(), CliError> {
    match known.includes(found) {
        true => Ok(()),
        false => Err(CliError::Failed(changed(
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
        "THE CA HAS CHANGED: it is not the one that context `{name}` trusts\n{details}\
         Somebody may be intercepting the connection. {HOW_TO_CHECK}\n\
         If the node is still starting, try again. If this is another site, log in with another --context.\n\
         If the cluster was created anew, has replaced its CA or got a certificate of your company, run `muster context remove {name}` and log in again."
    )
}
