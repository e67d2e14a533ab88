//! The headers that a webhook adds to its requests. Their values are secrets, so no message quotes one.

use std::collections::BTreeSet;

use muster_storage::model::Webhook;
use muster_types::Problem;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};

/// Limits of headers. Common servers refuse a request with a header line of more than 8 KiB.
const HEADERS_MAX: usize = 16;
const NAME_MAX: usize = 128;
const VALUE_MAX: usize = 8000;

/// Headers that route or frame a request, or belong to its connection (RFC 9110 §7.2, §7.6.1).
const RESERVED: [&str; 8] = [
    "connection",
    "expect",
    "host",
    "keep-alive",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// How the headers begin that describe the body, address a proxy, or sign the request.
const RESERVED_PREFIXES: [&str; 3] = ["content-", "proxy-", "webhook-"];

/// Checks the headers of a webhook before it is written.
pub fn check(webhook: &Webhook) -> Result<(), Problem> {
    let kept = webhook.sealed_headers().map(|(name, _)| name);
    let mut seen = BTreeSet::new();
    for name in kept.chain(webhook.headers.keys().map(String::as_str)) {
        if !seen.insert(header_name(name)?.as_str().to_owned()) {
            let why = "is there twice, because letter case does not count; keep one of them";
            return Err(invalid(name, why));
        }
    }
    if seen.len() > HEADERS_MAX {
        let why = format!("a webhook can have at most {HEADERS_MAX} headers");
        return Err(Problem::invalid("headers", why));
    }
    let mut sent = webhook.headers.iter();
    sent.try_for_each(|(name, value)| header_value(name, value).map(drop))
}

/// Decrypted headers, as a request takes them.
pub fn parse(headers: &[(String, String)]) -> Result<HeaderMap, Problem> {
    let headers = headers.iter();
    headers
        .map(|(name, value)| Ok((header_name(name)?, header_value(name, value)?)))
        .collect()
}

fn header_name(name: &str) -> Result<HeaderName, Problem> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    let parsed = HeaderName::from_bytes(name.as_bytes()).ok();
    let parsed = parsed.filter(|_| name.len() <= NAME_MAX && name.bytes().all(is_allowed));
    let Some(parsed) = parsed else {
        // The name is not quoted, because it may be a whole header line with its secret.
        let why = format!(
            "a name must have 1 to {NAME_MAX} letters, digits, `-`, `_` or `.`; write each header as NAME: VALUE"
        );
        return Err(Problem::invalid("headers", why));
    };
    let begins_with = |prefix: &&str| parsed.as_str().starts_with(prefix);
    if RESERVED.contains(&parsed.as_str()) || RESERVED_PREFIXES.iter().any(begins_with) {
        let why = "is reserved for the signature, the body or the connection; remove it";
        return Err(invalid(name, why));
    }
    Ok(parsed)
}

fn header_value(name: &str, value: &str) -> Result<HeaderValue, Problem> {
    let is_text = value.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    let fits = (1..=VALUE_MAX).contains(&value.len()) && value == value.trim();
    let parsed = HeaderValue::from_str(value).ok();
    let Some(mut parsed) = parsed.filter(|_| is_text && fits) else {
        let why = format!(
            "must have 1 to {VALUE_MAX} printable ASCII characters; remove line breaks, and spaces at its ends"
        );
        return Err(invalid(name, &why));
    };
    parsed.set_sensitive(true);
    Ok(parsed)
}

fn invalid(name: &str, why: &str) -> Problem {
    Problem::invalid(&format!("headers.{name}"), why)
}
