//! Gets an ID token from a provider: by a browser, or with the parts that a device needs. Errors are texts for people.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_types::access::{SignOn, SignOnOffer};
use reqwest::Url;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::claims::{Claims, quoted};
use super::remote::Remote;

/// How long a person may take to sign on.
pub const PERSON_WAIT: Duration = Duration::from_secs(15 * 60);

/// What is said after that.
pub const TOO_LATE: &str = "the SSO login was not finished in time; run the command again";

/// How long a provider may take to answer.
const ANSWER_WAIT: Duration = Duration::from_secs(20);

/// One sign-on with a provider.
pub struct Flow<'a> {
    /// How Muster is known there.
    pub offer: &'a SignOnOffer,
    /// The provider.
    pub remote: Remote,
    scope: String,
    /// Proves who began the flow (PKCE, RFC 7636).
    verifier: String,
    challenge: String,
}

impl<'a> Flow<'a> {
    /// Asks the provider for its endpoints. `verifier` is a [`random`] value that stays the same for the whole sign-on.
    pub async fn new(offer: &'a SignOnOffer, verifier: String) -> Result<Self, String> {
        let remote = Remote::discover(&offer.issuer, offer.ca.clone(), ANSWER_WAIT).await?;
        let mut scopes = vec!["openid"];
        match (
            &offer.scopes,
            remote.metadata["scopes_supported"].as_array(),
        ) {
            (Some(given), _) => scopes.extend(
                given
                    .iter()
                    .map(String::as_str)
                    .filter(|it| *it != "openid"),
            ),
            (None, Some(known)) => {
                scopes.extend(
                    ["profile", "email", "groups"]
                        .into_iter()
                        .filter(|scope| known.iter().any(|it| it == scope)),
                );
            }
            (None, None) => scopes.extend(["profile", "email"]),
        }
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&verifier));
        Ok(Self {
            offer,
            remote,
            scope: scopes.join(" "),
            verifier,
            challenge,
        })
    }

    /// The parameters with which both flows begin. Keycloak can demand PKCE of devices too, and others ignore it there.
    pub fn wishes(&self) -> [(&str, &str); 3] {
        [
            ("scope", &self.scope),
            ("code_challenge", &self.challenge),
            ("code_challenge_method", "S256"),
        ]
    }

    /// The page at which a person signs on. The browser then goes to `redirect`.
    pub fn page(&self, redirect: &str, state: &str, nonce: &str) -> Result<Url, String> {
        let mut page = self.remote.endpoint("authorization_endpoint")?;
        page.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.offer.client_id)
            .append_pair("redirect_uri", redirect)
            .append_pair("state", state)
            .append_pair("nonce", nonce)
            .extend_pairs(self.wishes());
        Ok(page)
    }

    /// The tokens for the parameters with which the browser has `returned` from that page.
    pub async fn finish(
        &self,
        returned: &Value,
        redirect: &str,
        nonce: &str,
    ) -> Result<SignOn, String> {
        // RFC 9207 §2.4.
        if returned
            .get("iss")
            .is_some_and(|it| *it != self.offer.issuer)
        {
            return Err("the browser came back from another provider".to_owned());
        }
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", field(returned, "code")?),
            ("redirect_uri", redirect),
        ];
        let tokens = self.tokens(&self.redeem(&grant).await?)?;
        let claims = Claims::unverified(&tokens.id_token).ok_or(
            "its ID token cannot be read; let it sign with RS256 or ES256, and not encrypt",
        )?;
        match claims.text("nonce") == Some(nonce) {
            true => Ok(tokens),
            false => Err("its ID token belongs to another SSO login".to_owned()),
        }
    }

    /// Sends a form in the name of the client.
    pub async fn post(&self, endpoint: &str, fields: &[(&str, &str)]) -> Result<Value, String> {
        let mut form = fields.to_vec();
        form.push(("client_id", &self.offer.client_id));
        form.extend(
            self.offer
                .public_client_secret
                .as_deref()
                .map(|it| ("client_secret", it)),
        );
        self.remote.post(endpoint, &form).await
    }

    /// Asks for the tokens of a grant.
    pub async fn redeem(&self, grant: &[(&str, &str)]) -> Result<Value, String> {
        let mut form = grant.to_vec();
        form.push(("code_verifier", &self.verifier));
        self.post("token_endpoint", &form).await
    }

    /// What the node gets of the provider's answer. It gets the access token only if it has to ask for the groups.
    pub fn tokens(&self, answer: &Value) -> Result<SignOn, String> {
        let id_token = field(answer, "id_token")?.to_owned();
        let claims = Claims::unverified(&id_token).zip(self.offer.groups_claim.as_deref());
        let is_needed = claims.is_some_and(|(claims, name)| claims.find(name).is_none())
            && !self.remote.metadata["userinfo_endpoint"].is_null();
        let access_token = answer["access_token"]
            .as_str()
            .filter(|_| is_needed)
            .map(str::to_owned);
        Ok(SignOn {
            id_token,
            access_token,
        })
    }
}

/// A value that nobody can guess.
pub fn random() -> String {
    URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>())
}

/// A field of the provider's answer, or its refusal.
pub fn field<'a>(answer: &'a Value, name: &str) -> Result<&'a str, String> {
    let Some(error) = answer["error"].as_str() else {
        return answer[name]
            .as_str()
            .ok_or_else(|| format!("its answer has no `{name}`"));
    };
    let description = answer["error_description"]
        .as_str()
        .map(|it| format!(" ({})", quoted(it)));
    let next = match error {
        "expired_token" => return Err(TOO_LATE.to_owned()),
        "invalid_client" | "unauthorized_client" => {
            "check that `client_id` is a public client there, and may use this flow"
        }
        "invalid_scope" => "correct the provider's `scopes`",
        _ => "try again, or ask its administrator",
    };
    Err(format!(
        "it answered {}{}; {next}",
        quoted(error),
        description.unwrap_or_default()
    ))
}
