//! Posts events to a webhook, signed as Standard Webhooks says.

use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use muster_client::{guard, outbound};
use muster_raft::Cluster;
use muster_site::prepare;
use muster_storage::model::{Object, Webhook, WebhookFormat};
use reqwest::{Client, Response, StatusCode, Url, header};
use ring::hmac;
use serde_json::json;

use super::target::Event;
use super::{body, headers};

/// How long a receiver has for its answer.
const ANSWER_WAIT: Duration = Duration::from_secs(15);

/// The most bytes of an event's data.
const DATA_MAX: usize = 256 << 10;

/// The longest wait that a receiver can ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// Why an event has not arrived.
pub struct Undelivered {
    pub why: String,
    /// How long the receiver wants to be left alone.
    pub wait: Duration,
    /// What to try if the event itself may be the cause.
    pub suspicion: Option<FailureThresholds>,
}

/// After how many such answers in a row an event is shortened, and after how many it may be passed over.
#[derive(Clone, Copy)]
pub struct FailureThresholds {
    pub shorten_after: u32,
    pub pass_after: u32,
}

impl From<String> for Undelivered {
    fn from(why: String) -> Self {
        Self {
            why,
            wait: Duration::ZERO,
            suspicion: None,
        }
    }
}

impl From<&Response> for Undelivered {
    fn from(response: &Response) -> Self {
        let status = response.status();
        let asked = response.headers().get(header::RETRY_AFTER);
        let wait = asked
            .and_then(|it| retry_after(it.to_str().ok()?))
            .unwrap_or_default();
        let (advice, wait) = match status {
            StatusCode::GONE => (
                ", so nothing more is sent until the webhook is changed; correct its `url`, or delete it",
                Duration::MAX,
            ),
            _ if status.is_redirection() => {
                (", and redirects are not followed; correct the `url`", wait)
            }
            _ => ("; see its log", wait),
        };
        let after = match status.as_u16() {
            413 => Some((0, 0)),
            400 | 409 | 422 => Some((2, 2)),
            // A firewall may dislike a text, and a program may fail on it. More often they are broken for a while.
            403 | 406 | 500 => Some((6, 64)),
            _ => None,
        };
        Self {
            why: format!("the receiver answers {status}{advice}"),
            wait,
            suspicion: after
                .filter(|_| wait.is_zero())
                .map(|(shorten_after, pass_after)| FailureThresholds {
                    shorten_after,
                    pass_after,
                }),
        }
    }
}

/// Seconds or a date (RFC 9110 §10.2.3).
fn retry_after(text: &str) -> Option<Duration> {
    let until = || {
        httpdate::parse_http_date(text)
            .ok()?
            .duration_since(SystemTime::now())
            .ok()
    };
    let wait = text
        .trim()
        .parse()
        .ok()
        .map(Duration::from_secs)
        .or_else(until)?;
    Some(wait.min(RETRY_AFTER_MAX))
}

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

pub struct WebhookLink {
    client: Client,
    url: Url,
    key: hmac::Key,
    format: Option<WebhookFormat>,
}

impl WebhookLink {
    pub async fn open(cluster: &Cluster, webhook: &Webhook) -> Result<Self, String> {
        let url = guard::url(&webhook.url)?;
        let secret = prepare::open_secret(cluster, &Object::Webhook(webhook.clone()))
            .map_err(|it| it.detail)?;
        let own_headers = prepare::open_headers(cluster, webhook)
            .and_then(|opened| headers::parse(&opened))
            .map_err(|problem| problem.detail)?;
        let client = guard::client(url.scheme() == "https", webhook.ca.clone())
            .await?
            .connect_timeout(ANSWER_WAIT)
            .timeout(ANSWER_WAIT)
            .default_headers(own_headers);
        Ok(Self {
            client: client.build().map_err(failure)?,
            url,
            key: key(&secret)?,
            format: webhook.format,
        })
    }

    pub async fn send(&self, cluster: &Cluster, event: &Event) -> Result<(), Undelivered> {
        let body = body::of_webhook(self.format, json!(cluster.cluster_id()), event, DATA_MAX);
        let response = self.post(&event.id, body.to_string()).await?;
        match response.status().is_success() {
            true => Ok(()),
            false => Err((&response).into()),
        }
    }

    /// The body of the answer is never read: it could be a page that only the node may see.
    async fn post(&self, id: &str, body: String) -> Result<Response, String> {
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
        request.body(body).send().await.map_err(failure)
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
