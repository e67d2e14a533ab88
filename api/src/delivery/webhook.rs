//! Posts events to a webhook, signed as Standard Webhooks says.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use muster_client::outbound;
use muster_raft::Cluster;
use muster_storage::model::{Object, Webhook};
use reqwest::{Client, Url, header, redirect};
use ring::hmac;
use serde_json::json;

use super::guard::{self, Guarded};
use super::target::Event;
use crate::prepare;

/// How long a receiver has for its answer.
const ANSWER_WAIT: Duration = Duration::from_secs(15);

/// Begins a secret that is written in base64.
const ENCODED: &str = "whsec_";

/// The key for signatures.
pub fn key(secret: &str) -> Result<hmac::Key, String> {
    let bytes = match secret.strip_prefix(ENCODED) {
        Some(text) => STANDARD_NO_PAD
            .decode(text.trim_end().trim_end_matches('='))
            .unwrap_or_default(),
        None => secret.into(),
    };
    match bytes.is_empty() {
        true => Err(format!(
            "must have base64 after `{ENCODED}`; `openssl rand -base64 32` makes that"
        )),
        false => Ok(hmac::Key::new(hmac::HMAC_SHA256, &bytes)),
    }
}

pub struct Link {
    client: Client,
    url: Url,
    key: hmac::Key,
}

impl Link {
    pub async fn open(cluster: &Cluster, webhook: &Webhook) -> Result<Self, String> {
        let url = guard::url(&webhook.url)?;
        let secret = prepare::open_secret(cluster, &Object::Webhook(webhook.clone()))
            .map_err(|it| it.detail)?;
        let tls = match url.scheme() {
            "https" => outbound::load_tls(webhook.ca.clone()).await?,
            _ => outbound::unused_tls()?,
        };
        // A redirect or a proxy would lead around the guard.
        let client = Client::builder()
            .dns_resolver(Guarded)
            .redirect(redirect::Policy::none())
            .no_proxy()
            .tls_backend_preconfigured(tls)
            .connect_timeout(ANSWER_WAIT)
            .timeout(ANSWER_WAIT)
            .user_agent(concat!("muster/", env!("CARGO_PKG_VERSION")));
        Ok(Self {
            client: client.build().map_err(failure)?,
            url,
            key: key(&secret)?,
        })
    }

    /// The body of the answer is never read: it could be a page that only the node may see.
    pub async fn send(&self, cluster: &Cluster, event: Event) -> Result<(), String> {
        let Event { id, name, at, data } = event;
        let body = json!({"id": id, "type": name, "timestamp": at.to_string(), "cluster": cluster.cluster_id(), "data": data}).to_string();
        // Not the cluster's time, because the receiver compares it with its wall clock.
        let now = jiff::Timestamp::now().as_second();
        let signature = hmac::sign(&self.key, format!("{id}.{now}.{body}").as_bytes());
        let request = self
            .client
            .post(self.url.clone())
            .header(header::CONTENT_TYPE, "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", now)
            .header(
                "webhook-signature",
                format!("v1,{}", STANDARD.encode(signature)),
            );
        match request.body(body).send().await.map_err(failure)?.status() {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => Err(format!(
                "the receiver answers {status}, and redirects are not followed; correct the `url`"
            )),
            status => Err(format!("the receiver answers {status}; see its log")),
        }
    }
}

fn failure(error: reqwest::Error) -> String {
    match error.is_timeout() {
        true => format!(
            "the receiver does not answer within {} seconds",
            ANSWER_WAIT.as_secs()
        ),
        false => format!(
            "cannot reach the receiver: {}",
            outbound::cause(&error.without_url())
        ),
    }
}
