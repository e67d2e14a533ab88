//! Which providers can be stored.

use muster_client::oidc::remote::{WELL_KNOWN, loopback, redirect_address};
use muster_client::outbound;
use muster_storage::model::Object;
use muster_types::Problem;
use reqwest::Url;

use super::signature;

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
