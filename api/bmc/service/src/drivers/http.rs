//! Requests to the service of a driver. No message has a URL in it, because its path may be a credential.

use std::sync::Arc;
use std::time::Duration;

use hyper::ext::ReasonPhrase;
use muster_bmc::order::{Permit, Unsent};
use muster_client::{guard, outbound};
use muster_raft::Cluster;
use muster_site::prepare::open_secret;
use muster_storage::model::{
    BmcCause, BmcProblem, DriverProtocol, HIDDEN, Object, PowerDriver, printable,
};
use parking_lot::Mutex;
use reqwest::header::{ACCEPT, AUTHORIZATION};
use reqwest::{Client, Method, RequestBuilder, StatusCode, Url};
use tower::BoxError;
use tower::util::MapResultLayer;

use crate::problem::failed;

/// How long a connection, and a whole request, may take.
const CONNECT_WAIT: Duration = Duration::from_secs(5);
const ANSWER_WAIT: Duration = Duration::from_secs(20);

/// The most bytes of an answer. Proxmox VE lists some thousand VMs in it.
const ANSWER_MAX: usize = 2 << 20;

pub struct Http {
    client: Client,
    /// With its secret in plain text.
    driver: PowerDriver,
    /// The permit of the step that is being sent.
    permit: Arc<Mutex<Option<Permit>>>,
}

pub struct DriverAnswer {
    pub status: StatusCode,
    pub body: Vec<u8>,
    /// The text after the status, if it is not the usual one.
    phrase: Option<String>,
}

impl DriverAnswer {
    /// Why Proxmox VE has refused a request. Older versions say it only in the status line.
    fn proxmox_message(&self) -> Option<String> {
        let body: serde_json::Value = serde_json::from_slice(&self.body).unwrap_or_default();
        let message = body["message"].as_str().or(self.phrase.as_deref())?;
        Some(printable(message.trim())).filter(|message| !message.is_empty())
    }
}

impl Http {
    pub async fn open(cluster: &Cluster, driver: &PowerDriver) -> Result<Self, BmcProblem> {
        let mut driver = driver.clone();
        if driver.secret_sealed.is_some() {
            let secret = open_secret(cluster, &Object::PowerDriver(Box::new(driver.clone())));
            driver.secret = Some(secret.map_err(|problem| failed(problem.detail))?);
        }
        let has_tls = driver.urls().any(|(_, url)| !url.starts_with("http://"));
        let permit = Arc::new(Mutex::new(None));
        let current = Arc::clone(&permit);
        let client = guard::client(has_tls, driver.ca.clone())
            .await
            .map_err(failed)?
            .connector_layer(MapResultLayer::new(move |connected| {
                in_time(connected, *current.lock())
            }))
            .connect_timeout(CONNECT_WAIT)
            .timeout(ANSWER_WAIT)
            .retry(reqwest::retry::never())
            .build()
            .map_err(|error| failed(outbound::cause(&error)))?;
        Ok(Self {
            client,
            driver,
            permit,
        })
    }

    /// A request with the login of the driver.
    pub fn request(&self, method: Method, url: Url) -> RequestBuilder {
        let request = self
            .client
            .request(method, url)
            .header(ACCEPT, "application/json");
        match (&self.driver.user, &self.driver.secret) {
            (Some(token), Some(secret)) if self.driver.protocol == DriverProtocol::Proxmox => {
                request.header(AUTHORIZATION, format!("PVEAPIToken={token}={secret}"))
            }
            (Some(user), password) => request.basic_auth(user, password.as_ref()),
            (None, Some(token)) => request.bearer_auth(token),
            (None, None) => request,
        }
    }

    /// The body of a successful answer to a request that changes nothing.
    pub async fn read(&self, request: RequestBuilder) -> Result<Vec<u8>, BmcProblem> {
        let answer = exchange(request).await.map_err(|error| BmcProblem {
            cause: BmcCause::Unreachable,
            detail: self.unanswered(error),
        })?;
        if !answer.status.is_success() {
            return Err(failed(self.refused(&answer)));
        }
        if answer.body.len() > ANSWER_MAX {
            return Err(failed(format!(
                "driver `{}` answers with more than {} MiB",
                self.driver.name,
                ANSWER_MAX >> 20
            )));
        }
        Ok(answer.body)
    }

    /// Sends a step, once, and only while its permit holds.
    pub async fn send(
        &self,
        request: RequestBuilder,
        permit: Permit,
    ) -> Result<DriverAnswer, Unsent> {
        if !permit.holds() {
            return Err(Unsent::Late);
        }
        *self.permit.lock() = Some(permit);
        let answer = exchange(request).await;
        *self.permit.lock() = None;
        answer.map_err(|error| match error.is_connect() {
            true => Unsent::TurnedAway(self.unanswered(error)),
            false => Unsent::Silent(self.unanswered(error)),
        })
    }

    /// The body of the answer to a step, if the step was accepted.
    pub fn accepted(&self, answer: DriverAnswer) -> Result<Vec<u8>, Unsent> {
        match answer.status.as_u16() {
            200..300 => Ok(answer.body),
            429 | 503 => Err(Unsent::Busy(self.refused(&answer))),
            // Proxmox VE says this when it starts no task. Its proxy has other codes for a request in doubt.
            500 if self.reason_in(&answer).is_some() => {
                Err(Unsent::Refused(failed(self.refused(&answer))))
            }
            500.. => Err(Unsent::Error(self.refused(&answer))),
            _ => Err(Unsent::Refused(failed(self.refused(&answer)))),
        }
    }

    /// The answer of a hook is never quoted: it could be a page that only the node may see.
    fn reason_in(&self, answer: &DriverAnswer) -> Option<String> {
        let is_quoted =
            self.driver.protocol == DriverProtocol::Proxmox && answer.status.is_server_error();
        let message = answer.proxmox_message().filter(|_| is_quoted)?;
        Some(
            match self
                .driver
                .secret
                .as_deref()
                .filter(|secret| !secret.is_empty())
            {
                Some(secret) => message.replace(secret, HIDDEN),
                None => message,
            },
        )
    }

    pub fn refused(&self, answer: &DriverAnswer) -> String {
        let status = answer.status;
        if let Some(reason) = self.reason_in(answer) {
            return format!(
                "driver `{}` answers {}: {reason}",
                self.driver.name,
                status.as_u16()
            );
        }
        let advice = match status.as_u16() {
            _ if status.is_redirection() => "redirects are not followed, so correct its URL",
            403 if self.driver.protocol == DriverProtocol::Proxmox => {
                "its token needs VM.Audit and VM.PowerMgmt on the VM"
            }
            401 | 403 => "check its `user` and `secret`",
            404 => "check its URL, and the machine's `bmc.address`",
            _ => "see the log of its service",
        };
        format!("driver `{}` answers {status}; {advice}", self.driver.name)
    }

    fn unanswered(&self, error: reqwest::Error) -> String {
        format!(
            "driver `{}` does not answer: {}",
            self.driver.name,
            outbound::cause(&error.without_url())
        )
    }
}

/// Drops a connection that has taken longer than the permit of its step.
fn in_time<T>(connected: Result<T, BoxError>, permit: Option<Permit>) -> Result<T, BoxError> {
    match permit.is_none_or(Permit::holds) {
        true => connected,
        false => Err("the connection took too long".into()),
    }
}

/// Stops reading when the body is longer than [`ANSWER_MAX`].
async fn exchange(request: RequestBuilder) -> reqwest::Result<DriverAnswer> {
    let mut response = request.send().await?;
    let phrase = response.extensions().get::<ReasonPhrase>();
    let phrase = phrase.map(|phrase| String::from_utf8_lossy(phrase.as_bytes()).into_owned());
    let mut body = Vec::new();
    while body.len() <= ANSWER_MAX
        && let Some(chunk) = response.chunk().await?
    {
        body.extend_from_slice(&chunk);
    }
    Ok(DriverAnswer {
        status: response.status(),
        body,
        phrase,
    })
}
