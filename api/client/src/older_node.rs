//! Recognises that a node of an older release lacks the endpoint or a parameter of a request.

use reqwest::Response;
use semver::Version;

use crate::{ApiCall, ClientError};

/// Whether the node that has sent this answer is older than this program.
pub fn has_sent(response: &Response) -> bool {
    let version = |text: &str| Version::parse(text).ok();
    let header = response.headers().get("muster-version");
    let theirs = header.and_then(|value| version(value.to_str().ok()?));
    theirs.is_some() && theirs < version(env!("CARGO_PKG_VERSION"))
}

/// Whether the node does not know the request. A node of 0.8.0 has the same codes for a missing object and a wrong
/// value, so only its released words tell these apart.
pub fn lacks(call: &ApiCall, refusal: &ClientError) -> bool {
    let ClientError::Problem { status, detail, .. } = refusal else {
        return false;
    };
    match status {
        400 => detail.starts_with("unknown parameter "),
        404 => detail.starts_with("the path /api/") && !call.has_slash_in_key(),
        405 => !call.has_slash_in_key(),
        _ => false,
    }
}
