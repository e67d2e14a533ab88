//! The form of bearer tokens.

use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_model::{HIDDEN, Sha256, Token};
use rand::TryRng as _;
use sha2::Digest as _;

use crate::Problem;

/// Starts each of our tokens, so that scanners find leaked ones.
pub const TOKEN_PREFIX: &str = "mst_";

/// How tokens begin: those of users, installs, boots and joining nodes.
pub const PREFIXES: [&str; 4] = [TOKEN_PREFIX, "mmt_", "mbt_", "muster1-"];

/// 256 random bits as text: a password or the secret part of a token.
pub fn random_secret() -> Result<String, Problem> {
    let mut bytes = [0; 32];
    rand::rngs::SysRng
        .try_fill_bytes(&mut bytes)
        .map_err(|error| {
            Problem::new(
                "internal",
                format!("the system gives no random numbers: {error}"),
            )
        })?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

/// A new bearer token and the hash under which the cluster knows it.
pub fn new_token() -> Result<(String, Sha256), Problem> {
    let token = format!("{TOKEN_PREFIX}{}", random_secret()?);
    let hash = hash(&token);
    Ok((token, hash))
}

/// The id by which a token is listed and revoked.
pub fn token_id(token: &str) -> String {
    Token {
        hash: hash(token),
        ..Token::default()
    }
    .id()
}

/// The hash under which the cluster knows a token.
pub fn hash(token: &str) -> Sha256 {
    Sha256(sha2::Sha256::digest(token.trim()).into())
}

/// The problem of a name that is a token.
pub const NO_NAME: &str = "is a token, which everybody could read here; give a name, and revoke the token if others have seen it";

/// The places of tokens in a text. A part of one counts too.
fn tokens_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    const LENGTH_MIN: usize = 30;
    PREFIXES
        .into_iter()
        .flat_map(|prefix| text.match_indices(prefix))
        .filter_map(|(at, prefix)| {
            let start = at + prefix.len();
            let rest = text.get(start..)?;
            let length = rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
            let secret = rest.get(..length.unwrap_or(rest.len()))?;
            // A long name that people wrote has one letter case, and no long row of hexadecimal digits.
            let is_proof =
                |it: &str| it.len() >= LENGTH_MIN && it.bytes().all(|it| it.is_ascii_hexdigit());
            let is_random = secret.contains(char::is_uppercase)
                && secret.contains(char::is_lowercase)
                || secret.split('_').any(is_proof);
            (secret.len() >= LENGTH_MIN && is_random).then_some(start..start + secret.len())
        })
}

/// Whether a text has a token.
pub fn has_token(text: &str) -> bool {
    tokens_in(text).next().is_some()
}

/// A text without the secret parts of tokens.
pub fn masked(text: String) -> String {
    if !has_token(&text) {
        return text;
    }
    let mut places = Vec::from_iter(tokens_in(&text));
    places.sort_by_key(|it| it.start);
    let (mut shown, mut done) = (String::new(), 0);
    for place in places {
        // One token may have the prefix of another in it.
        if let Some(before) = text.get(done..place.start) {
            shown.extend([before, HIDDEN]);
            done = place.end;
        }
    }
    shown + text.get(done..).unwrap_or_default()
}
