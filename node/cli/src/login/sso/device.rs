//! The device flow (RFC 8628): the person signs on in a browser somewhere else.

use std::time::Duration;

use muster_client::oidc::claims::quoted;
use muster_types::access::SignOn;
use reqwest::Url;

use muster_client::oidc::flow::{Flow, PERSON_WAIT, TOO_LATE, field};

const ENDPOINT: &str = "device_authorization_endpoint";

/// The pause between requests if the provider names none, and what `slow_down` adds (§3.5).
const PAUSE: Duration = Duration::from_secs(5);

/// How many requests in a row may get no answer.
const FAILURES_MAX: u32 = 3;

pub async fn tokens(flow: &Flow<'_>) -> Result<SignOn, String> {
    if flow.remote.metadata[ENDPOINT].is_null() {
        return Err("it has no device flow; log in without --device".to_owned());
    }
    let begun = flow.post(ENDPOINT, &flow.wishes()).await?;
    let (device_code, user_code) = (field(&begun, "device_code")?, field(&begun, "user_code")?);
    // The last name is Google's.
    let names = [
        "verification_uri_complete",
        "verification_uri",
        "verification_url",
    ];
    let page = names
        .iter()
        .find_map(|name| Url::parse(begun[name].as_str()?).ok());
    let page = page.ok_or("its answer has no `verification_uri`")?;
    eprintln!(
        "Open this page on any device, and confirm the code {}:\n  {page}",
        quoted(user_code)
    );
    let time = |name: &str| {
        begun[name]
            .as_u64()
            .map(|secs| Duration::from_secs(secs.max(1)).min(PERSON_WAIT))
    };
    let polled = poll(flow, device_code, time("interval").unwrap_or(PAUSE));
    tokio::time::timeout(time("expires_in").unwrap_or(PERSON_WAIT), polled)
        .await
        .map_err(|_| TOO_LATE)?
}

async fn poll(flow: &Flow<'_>, device_code: &str, mut pause: Duration) -> Result<SignOn, String> {
    let grant = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:device_code"),
        ("device_code", device_code),
    ];
    let mut failures = 0;
    loop {
        tokio::time::sleep(pause).await;
        let answer = flow.redeem(&grant).await;
        failures = if answer.is_err() { failures + 1 } else { 0 };
        match answer {
            Ok(answer) if answer["error"] == "authorization_pending" => {}
            Ok(answer) if answer["error"] == "slow_down" => pause += PAUSE,
            Err(_) if failures < FAILURES_MAX => pause *= 2,
            answer => return flow.tokens(&answer?),
        }
    }
}
