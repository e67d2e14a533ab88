//! The form of bearer tokens.

use std::ops::Range;

use muster_model::{HIDDEN, Sha256, Token};

use crate::agent::INVITATION;

/// Starts each of our tokens, so that scanners find leaked ones.
pub const TOKEN_PREFIX: &str = "mst_";

/// How tokens begin: those of users, installs, boots, agents that enroll, and joining nodes.
pub const PREFIXES: [&str; 5] = [TOKEN_PREFIX, "mmt_", "mbt_", INVITATION, "muster1-"];

/// How the tokens of providers begin: `{"` in Base64 (RFC 7519).
const SIGNED: &str = "eyJ";

/// The shortest text that counts as the secret of a token.
const LENGTH_MIN: usize = 30;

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
    Sha256::of(token.trim().as_bytes())
}

/// The problem of a name that is a token.
pub const NO_NAME: &str = "is a token, which everybody could read here; give a name, and revoke the token if others have seen it";

/// The places of the secrets of all tokens in a text. A part of one counts too.
fn tokens_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    let own = PREFIXES.into_iter().flat_map(move |prefix| {
        words_after(text, prefix, "_-").filter(move |place| is_random(&text[place.clone()]))
    });
    let is_signed = move |place: &Range<usize>| {
        place.len() >= 2 * LENGTH_MIN && text[place.clone()].matches('.').count() >= 2
    };
    own.chain(words_after(text, SIGNED, "_-.").filter(is_signed))
}

/// The places of the letters, digits and `signs` after each `prefix`. No part of the text is read twice.
fn words_after(
    text: &str,
    prefix: &'static str,
    signs: &'static str,
) -> impl Iterator<Item = Range<usize>> {
    let mut done = 0;
    std::iter::from_fn(move || {
        let start = done + text.get(done..)?.find(prefix)? + prefix.len();
        let rest = text.get(start..)?;
        let length = rest.find(|c: char| !c.is_ascii_alphanumeric() && !signs.contains(c));
        done = start + length.unwrap_or(rest.len());
        Some(start..done)
    })
}

/// A long name that people wrote has one letter case, and no long row of hexadecimal digits.
fn is_random(secret: &str) -> bool {
    let is_proof =
        |part: &str| part.len() >= LENGTH_MIN && part.bytes().all(|it| it.is_ascii_hexdigit());
    let is_mixed = secret.contains(char::is_uppercase) && secret.contains(char::is_lowercase);
    secret.len() >= LENGTH_MIN && (is_mixed || secret.split('_').any(is_proof))
}

/// Whether a text has a token.
pub fn has_token(text: &str) -> bool {
    text.len() >= LENGTH_MIN && tokens_in(text).next().is_some()
}

/// Whether a text has a token as [`masked`] leaves it.
pub fn has_masked_token(text: &str) -> bool {
    let mut prefixes = PREFIXES.into_iter().chain([SIGNED]);
    prefixes.any(|prefix| text.contains(&format!("{prefix}{HIDDEN}")))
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
