//! Requests to a provider, by nodes and by `muster login`. They follow no redirect, and answers are bounded.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use reqwest::{Client, RequestBuilder, StatusCode, Url};
use serde_json::Value;

use super::claims::quoted;
use crate::{chain, outbound};

/// Where a provider describes itself, below its issuer.
pub const WELL_KNOWN: &str = "/.well-known/openid-configuration";

/// The longest answer, in bytes. Sets of keys with their certificates have some ten thousand.
const ANSWER_MAX: usize = 256 << 10;

/// A provider that has described itself. Errors are texts for people.
pub struct Remote {
    http: Client,
    on_loopback: bool,
    /// What it says about itself (OpenID Connect Discovery §3).
    pub metadata: Value,
}

impl Remote {
    /// Reads the description of a provider. Each request may take `wait`.
    pub async fn discover(
        issuer: &str,
        ca_pem: Option<String>,
        wait: Duration,
    ) -> Result<Self, String> {
        let on_loopback = Url::parse(issuer).is_ok_and(|url| loopback(&url).is_some());
        let tls = if on_loopback {
            outbound::unused_tls()
        } else {
            outbound::load_tls(ca_pem).await
        };
        let builder = outbound::http_without_redirects(tls?).timeout(wait);
        let builder = if on_loopback {
            builder.no_proxy()
        } else {
            builder.https_only(true)
        };
        let http = builder.build().map_err(|error| chain(&error))?;
        let metadata = get(
            &http,
            &format!("{}{WELL_KNOWN}", issuer.trim_end_matches('/')),
        )
        .await?;
        match metadata["issuer"].as_str().unwrap_or_default() {
            own if own == issuer => Ok(Self {
                http,
                on_loopback,
                metadata,
            }),
            own => Err(format!(
                "its issuer is {}, not {}; correct the provider's `issuer`",
                quoted(own),
                quoted(issuer)
            )),
        }
    }

    /// The URL that the description has under this name.
    pub fn endpoint(&self, name: &str) -> Result<Url, String> {
        let url = self.metadata[name]
            .as_str()
            .and_then(|url| Url::parse(url).ok());
        let url = url.ok_or_else(|| format!("it has no `{name}`"))?;
        match url.scheme() == "https" || self.on_loopback && loopback(&url).is_some() {
            true => Ok(url),
            false => Err(format!("its `{name}` does not use https: {url}")),
        }
    }

    /// The keys with which it signs tokens (RFC 7517 §5).
    pub async fn keys(&self) -> Result<Value, String> {
        get(&self.http, self.endpoint("jwks_uri")?.as_str()).await
    }

    /// What it says about the person who has this access token (OpenID Connect Core §5.3).
    pub async fn user_info(&self, access_token: &str) -> Result<Value, String> {
        let request = self
            .http
            .get(self.endpoint("userinfo_endpoint")?)
            .bearer_auth(access_token);
        match send(request).await? {
            (StatusCode::OK, Some(claims)) => Ok(claims),
            (status, _) => Err(format!(
                "its UserInfo endpoint answered {status}, without claims as JSON"
            )),
        }
    }

    /// Sends a form to an endpoint. A refusal with an `error` (RFC 6749 §5.2) is an answer too.
    pub async fn post(&self, endpoint: &str, form: &[(&str, &str)]) -> Result<Value, String> {
        let url = self.endpoint(endpoint)?;
        match send(self.http.post(url.clone()).form(form)).await? {
            (status, Some(body)) if status.is_success() || body["error"].is_string() => Ok(body),
            (status, _) => Err(format!(
                "{url} answered {status}, and not as OAuth prescribes"
            )),
        }
    }
}

async fn get(http: &Client, url: &str) -> Result<Value, String> {
    match send(http.get(url)).await? {
        (StatusCode::OK, Some(body)) => Ok(body),
        (status, _) => Err(format!(
            "{} has no JSON document ({status}); check the provider's `issuer`",
            quoted(url)
        )),
    }
}

async fn send(request: RequestBuilder) -> Result<(StatusCode, Option<Value>), String> {
    let failed = |error: reqwest::Error| match chain(&error) {
        text if text.contains("UnknownIssuer") => {
            format!("{text}; put its CA into the provider's `ca`")
        }
        text => text,
    };
    let mut response = request
        .header("accept", "application/json")
        .send()
        .await
        .map_err(failed)?;
    let mut body = Vec::new();
    while let Some(piece) = response.chunk().await.map_err(failed)? {
        body.extend_from_slice(&piece);
        if body.len() > ANSWER_MAX {
            return Err(format!(
                "{} answered with more than {ANSWER_MAX} bytes",
                response.url()
            ));
        }
    }
    Ok((response.status(), serde_json::from_slice(&body).ok()))
}

/// The address of a plain HTTP URL that does not leave the host.
pub fn loopback(url: &Url) -> Option<IpAddr> {
    let address: IpAddr = match url.host_str()? {
        "localhost" => Ipv4Addr::LOCALHOST.into(),
        host => host.trim_matches(['[', ']']).parse().ok()?,
    };
    (url.scheme() == "http" && address.is_loopback()).then_some(address)
}

/// Where a client listens for the browser (RFC 8252 §7.3). The port is 0 if the URL has none.
pub fn redirect_address(url: &str) -> Result<(Url, SocketAddr), &'static str> {
    let found = Url::parse(url).ok().and_then(|url| {
        let address = SocketAddr::new(loopback(&url)?, url.port().unwrap_or(0));
        Some((url, address))
    });
    found.ok_or("write a URL on loopback, such as http://localhost:8250/callback")
}
