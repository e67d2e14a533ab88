//! What both ways to an ID token have in common. Errors are texts for people.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_client::oidc::claims::{Claims, quoted};
use muster_client::oidc::remote::Remote;
use muster_types::access::{SignOn, SignOnOffer};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

/// How long a person may take to sign on.
pub const PERSON_WAIT: Duration = Duration::from_secs(15 * 60);

/// What is said after that.
pub const TOO_LATE: &str = "the sign-on was not finished in time; run the command again";

/// How long a provider may take to answer.
const ANSWER_WAIT: Duration = Duration::from_secs(20);

/// One sign-on with a provider.
pub struct Flow<'a> {
    pub offer: &'a SignOnOffer,
    pub remote: Remote,
    scope: String,
    /// Proves that this process began the flow (PKCE, RFC 7636).
    verifier: String,
    challenge: String,
}

impl<'a> Flow<'a> {
    pub async fn begin(offer: &'a SignOnOffer) -> Result<Self, String> {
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
        let verifier = random();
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
