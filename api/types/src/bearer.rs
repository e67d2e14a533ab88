//! The form of bearer tokens.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_model::{Sha256, Token};
use rand::TryRng as _;
use sha2::Digest as _;

use crate::Problem;

/// Starts each of our tokens, so that scanners find leaked ones.
pub const TOKEN_PREFIX: &str = "mst_";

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
