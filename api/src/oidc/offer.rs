//! What clients are told about a provider, and which providers can be stored.

use muster_client::oidc::remote::{WELL_KNOWN, loopback, redirect_address};
use muster_client::outbound;
use muster_storage::model::{Object, Provider};
use muster_types::Problem;
use reqwest::Url;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::signature;

/// What a client needs to get an ID token from a provider. Everybody may read it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Offer {
    /// The name of the provider.
    pub name: String,
    /// Its URL.
    pub issuer: String,
    /// The id of Muster at the provider.
    pub client_id: String,
    /// Send this as `client_secret`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_client_secret: Option<String>,
    /// The authority of its certificate, as PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The scopes to ask for besides `openid`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<String>>,
    /// Where the browser returns to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redirect_url: Option<String>,
}

impl From<Provider> for Offer {
    fn from(provider: Provider) -> Self {
        Self {
            name: provider.name,
            issuer: provider.issuer,
            client_id: provider.client_id,
            public_client_secret: provider.public_client_secret,
            ca: provider.ca,
            scopes: provider.scopes,
            redirect_url: provider.redirect_url,
        }
    }
}

/// Refuses a provider with which nobody could sign on safely. It is not contacted.
pub fn check(object: &Object) -> Result<(), Problem> {
    let Object::Provider(provider) = object else {
        return Ok(());
    };
    check_issuer(&provider.issuer).map_err(|why| Problem::invalid("issuer", why))?;
    signature::algorithms(provider).map_err(|why| Problem::invalid("algorithms", why))?;
    if let Some(pem) = &provider.ca {
        if pem.contains("PRIVATE KEY") {
            return Err(Problem::invalid(
                "ca",
                "remove the private key; everybody can read this field",
            ));
        }
        outbound::tls(Some(pem)).map_err(|why| Problem::invalid("ca", why))?;
    }
    if let Some(url) = &provider.redirect_url {
        redirect_address(url).map_err(|why| Problem::invalid("redirect_url", why))?;
    }
    if provider
        .scopes
        .iter()
        .flatten()
        .any(|it| it.is_empty() || it.contains(','))
    {
        return Err(Problem::invalid(
            "scopes",
            "write a list of words, such as [profile, groups]",
        ));
    }
    Ok(())
}

/// OpenID Connect Discovery §3.
fn check_issuer(issuer: &str) -> Result<(), String> {
    let url = Url::parse(issuer)
        .ok()
        .filter(|url| url.scheme() == "https" || loopback(url).is_some());
    let url = url.ok_or("write https://HOST/PATH; http is only for a provider on loopback")?;
    if issuer.contains(WELL_KNOWN) {
        return Err(format!("leave out {WELL_KNOWN}"));
    }
    if url.authority().contains('@')
        || issuer.contains(['?', '#'])
        || issuer.contains(char::is_whitespace)
    {
        return Err("must not have a user, a query, a fragment or spaces".to_owned());
    }
    Ok(())
}
