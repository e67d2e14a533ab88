//! A provider on loopback that signs whatever a test asks for.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use axum::extract::State;
use axum::routing::get;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::common::Api;

pub const LOGOUT: &str = "http://schemas.openid.net/event/backchannel-logout";

#[derive(Default)]
pub struct Published {
    pub metadata: Value,
    pub keys: Value,
    pub fetches: usize,
}

pub struct Issuer {
    pub url: String,
    pub published: Arc<Mutex<Published>>,
    pub key: EcdsaKeyPair,
}

pub fn now() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs()
}

pub fn encoded(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

pub fn new_key() -> EcdsaKeyPair {
    let pkcs8 = EcdsaKeyPair::generate_pkcs8(&ES256, &SystemRandom::new()).unwrap();
    EcdsaKeyPair::from_pkcs8(&ES256, pkcs8.as_ref(), &SystemRandom::new()).unwrap()
}

/// Null removes a member.
pub fn merged(mut value: Value, changes: Value) -> Value {
    json_patch::merge(&mut value, &changes);
    value
}

impl Issuer {
    /// Starts one, and makes it a provider whose group `ops` are operators.
    pub async fn of(api: &Api, name: &str) -> Self {
        type IssuerState = State<Arc<Mutex<Published>>>;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let metadata = json!({"issuer": url, "jwks_uri": format!("{url}/keys"), "userinfo_endpoint": format!("{url}/me")});
        let published = Arc::new(Mutex::new(Published {
            metadata,
            ..Published::default()
        }));
        let describe = |it: IssuerState| async move { Json(it.lock().metadata.clone()) };
        let keys = |it: IssuerState| async move {
            it.lock().fetches += 1;
            Json(it.lock().keys.clone())
        };
        // An access token is the name of its person.
        let user_info = |headers: axum::http::HeaderMap| async move {
            let sent = headers["authorization"].to_str().unwrap();
            Json(json!({"sub": sent.strip_prefix("Bearer "), "groups": ["ops"]}))
        };
        let router = Router::new()
            .route("/me", get(user_info))
            .route("/.well-known/openid-configuration", get(describe))
            .route("/keys", get(keys));
        tokio::spawn(axum::serve(listener, router.with_state(published.clone())).into_future());
        let issuer = Self {
            url,
            published,
            key: new_key(),
        };
        issuer.publish();
        let groups = json!({"ops": ["operator"], "staff": ["viewer"]});
        let provider =
            json!({"name": name, "issuer": issuer.url, "client_id": "muster", "groups": groups});
        api.post("/api/v1/providers", &provider).await.expect(201);
        issuer
    }

    pub fn public_key(&self) -> Value {
        let (x, y) = self.key.public_key().as_ref()[1..].split_at(32);
        json!({"kty": "EC", "crv": "P-256", "kid": encoded(x), "x": encoded(x), "y": encoded(y)})
    }

    pub fn publish(&self) {
        self.published.lock().keys =
            json!({"keys": [{"kty": "not-invented-yet"}, self.public_key()]});
    }

    /// A valid ID token of Alice, with these changes to its claims.
    pub fn token(&self, changes: Value) -> String {
        self.token_with(json!({}), changes)
    }

    pub fn token_with(&self, header: Value, changes: Value) -> String {
        let header = merged(
            json!({"alg": "ES256", "kid": self.public_key()["kid"]}),
            header,
        );
        let claims = json!({
            "iss": self.url, "aud": "muster", "iat": now(), "exp": now() + 3600, "jti": Uuid::new_v4(),
            "sub": "1", "preferred_username": "alice", "groups": ["ops"],
        });
        self.sign(&format!(
            "{}.{}",
            encoded(header.to_string()),
            encoded(merged(claims, changes).to_string())
        ))
    }

    /// The signature is another one each time.
    pub fn sign(&self, text: &str) -> String {
        format!(
            "{text}.{}",
            encoded(
                self.key
                    .sign(&SystemRandom::new(), text.as_bytes())
                    .unwrap()
            )
        )
    }

    pub fn logout(&self, changes: Value) -> String {
        self.token(merged(changes, json!({"events": {LOGOUT: {}}})))
    }
}
