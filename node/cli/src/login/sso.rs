//! `muster login --sso`: gets an ID token from a provider, and exchanges it for a session. Nothing of the provider is stored.

mod browser;
mod device;

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::access::{LIST_SIGN_ON_OFFERS, NewSession, SIGN_ON, SignOnOffer};
use muster_types::nearest::advice;

use super::not_a_node;
use crate::CliError;
use muster_client::oidc::flow::{Flow, random};

/// The provider that is `named`, or else that of the `last` sign-on, or else the only one.
pub async fn choose(
    client: &ApiClient,
    named: Option<&str>,
    last: Option<&str>,
) -> Result<SignOnOffer, CliError> {
    let listed = client.ask(ApiCall::to(&LIST_SIGN_ON_OFFERS, &[])).await;
    let offers = listed.map_err(not_a_node)?.items;
    let names: Vec<&str> = offers.iter().map(|it| it.name.as_str()).collect();
    let found = offers
        .iter()
        .find(|it| Some(it.name.as_str()) == named.or(last));
    match (found, named, offers.as_slice()) {
        (Some(offer), _, _) | (None, None, [offer]) => Ok(offer.clone()),
        (None, _, []) => Err(CliError::Failed(
            "this site has no provider; log in with --username, or ask an administrator to add one (`muster explain provider`)".to_owned(),
        )),
        (None, Some(name), _) => Err(CliError::Usage(format!("there is no provider `{name}`; {}", advice(name, &names)))),
        (None, None, _) => Err(CliError::Usage(format!("this site has several providers; give --sso with one of: {}", names.join(", ")))),
    }
}

/// Lets the person sign on, in a browser on this host or on another device.
pub async fn sign_on(
    client: &ApiClient,
    offer: &SignOnOffer,
    on_device: bool,
) -> Result<NewSession, CliError> {
    let failed = |why: String| {
        CliError::Failed(format!(
            "cannot log in with provider `{}`: {why}",
            offer.name
        ))
    };
    let flow = Flow::new(offer, random()).await;
    let flow = flow.map_err(|why| {
        failed(format!(
            "{why}\nLocal users can still log in, with --username."
        ))
    })?;
    let tokens = match on_device {
        true => device::tokens(&flow).await,
        false => browser::tokens(&flow).await,
    };
    let tokens = tokens.map_err(failed)?;
    let granted = match client.ask(ApiCall::to(&SIGN_ON, &[]).body(&tokens)).await {
        // The usual advice is about passwords and tokens.
        Err(ClientError::Problem {
            status: 401,
            detail,
            ..
        }) => return Err(failed(detail)),
        answer => answer.map_err(not_a_node)?,
    };
    for warning in &granted.warnings {
        eprintln!("muster: your groups give you no role: {warning}");
    }
    Ok(granted)
}
