//! Checks that a provider has signed a token. The configuration says which algorithms count, never the token.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::signature::{Error as Mismatch, Verifier};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, DecodingKeyKind, Validation};
use muster_storage::model::Provider;
use ring::signature::{self as by, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::{Value, json};

/// The most keys of a provider. A token that names none is tried with each.
const KEYS_MAX: usize = 64;

/// The members of a key that are stored (RFC 7518 §6).
const MEMBERS: [&str; 7] = ["kid", "kty", "crv", "n", "e", "x", "y"];

static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| Ok(Box::new(PublicKey(*algorithm, key.clone()))),
    key_utils: KeyUtils::new_unimplemented(),
};

struct PublicKey(Algorithm, DecodingKey);

impl JwtVerifier for PublicKey {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}

impl Verifier<Vec<u8>> for PublicKey {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), Mismatch> {
        let verified = match self.1.kind() {
            DecodingKeyKind::RsaModulusExponent { n, e } => {
                let method = match self.0 {
                    Algorithm::RS256 => &by::RSA_PKCS1_2048_8192_SHA256,
                    Algorithm::RS384 => &by::RSA_PKCS1_2048_8192_SHA384,
                    Algorithm::RS512 => &by::RSA_PKCS1_2048_8192_SHA512,
                    Algorithm::PS256 => &by::RSA_PSS_2048_8192_SHA256,
                    Algorithm::PS384 => &by::RSA_PSS_2048_8192_SHA384,
                    Algorithm::PS512 => &by::RSA_PSS_2048_8192_SHA512,
                    _ => return Err(Mismatch::new()),
                };
                // Some providers put a zero in front (RFC 7518 §6.3.1.1).
                let n = n.strip_prefix(&[0]).unwrap_or(n);
                RsaPublicKeyComponents { n, e: e.as_slice() }.verify(method, message, signature)
            }
            DecodingKeyKind::SecretOrDer(point) => {
                let method: &dyn by::VerificationAlgorithm = match self.0 {
                    Algorithm::ES256 => &by::ECDSA_P256_SHA256_FIXED,
                    Algorithm::ES384 => &by::ECDSA_P384_SHA384_FIXED,
                    Algorithm::EdDSA => &by::ED25519,
                    _ => return Err(Mismatch::new()),
                };
                UnparsedPublicKey::new(method, point).verify(message, signature)
            }
        };
        verified.map_err(|_| Mismatch::new())
    }
}

/// The algorithms that count for a provider. Those with a shared secret never do, because the client is public.
pub fn algorithms(provider: &Provider) -> Result<Vec<Algorithm>, String> {
    if provider.algorithms.is_empty() {
        return Ok(vec![Algorithm::RS256, Algorithm::ES256]);
    }
    let read = |name: &String| {
        let known = name
            .parse::<Algorithm>()
            .ok()
            .filter(|it| it.family() != AlgorithmFamily::Hmac);
        known.ok_or_else(|| format!("`{name}` is not supported; use RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or EdDSA"))
    };
    provider.algorithms.iter().map(read).collect()
}

fn public_key(key: &Value) -> Option<DecodingKey> {
    let key: Jwk = serde_json::from_value(key.clone()).ok()?;
    DecodingKey::from_jwk(&key).ok()
}

/// The signing keys of a published set. The same keys always give the same text.
pub fn stored_form(published: &Value) -> Result<String, String> {
    let all = published["keys"].as_array().into_iter().flatten();
    let signing = all.filter(|key| key.get("use").is_none_or(|it| it == "sig"));
    let bare = |key: &Value| {
        MEMBERS
            .iter()
            .filter_map(|name| Some((*name, key.get(name)?.clone())))
            .collect::<Value>()
    };
    let mut keys: Vec<Value> = signing
        .map(bare)
        .filter(|key| public_key(key).is_some())
        .collect();
    keys.sort_by_cached_key(Value::to_string);
    match keys.len() {
        1..=KEYS_MAX => Ok(json!({"keys": keys}).to_string()),
        count => Err(format!(
            "it publishes {count} usable signing keys; it must have 1 to {KEYS_MAX}"
        )),
    }
}

/// Whether one of the stored keys has signed a token. An error says why no key could.
pub fn is_signed(token: &str, provider: &Provider, stored: Option<&str>) -> Result<bool, String> {
    let header = jsonwebtoken::decode_header(token)
        .map_err(|_| "it is not signed with a known algorithm")?;
    if !algorithms(provider)?.contains(&header.alg) {
        return Err(format!(
            "it is signed with {:?}, which is not among the provider's `algorithms`",
            header.alg
        ));
    }
    // This fails when it is installed already.
    let _ = RING.install_default();
    // `Claims::check` does the rest, and can say what is wrong.
    let mut only_signature = Validation::new(header.alg);
    only_signature.required_spec_claims.clear();
    only_signature.validate_exp = false;
    only_signature.validate_nbf = false;
    only_signature.validate_aud = false;
    let set: Value = stored
        .and_then(|it| serde_json::from_str(it).ok())
        .unwrap_or_default();
    let all = set["keys"].as_array().into_iter().flatten();
    let named = all.filter(|key| header.kid.as_ref().is_none_or(|id| key["kid"] == *id));
    Ok(named
        .filter_map(public_key)
        .any(|key| jsonwebtoken::decode::<Value>(token, &key, &only_signature).is_ok()))
}
