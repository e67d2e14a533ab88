//! `muster login`. It sends no credentials before the authority is trusted, and never stores a password.

mod endpoints;
mod sso;

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::parser::ValueSource;
use muster_client::{ApiCall, ApiClient, ClientError, Credentials};
use muster_types::access::{CREATE_TOKEN, NewToken};
use reqwest::Url;

use serde_json::json;

use super::duration::duration;
use super::output::Printer;
use super::{CliConnection, CliError, confirm};
use crate::connection::choice::warn_if_overridden;
use crate::context_store::{Contexts, Store, StoredContext, check_name};
use crate::file_text::{exact_secret, without_blank_lines};
use crate::trust::authority::{Authority, Fingerprint};
use crate::trust::{self, Contact};
use endpoints::endpoint;

/// `muster login`.
#[derive(Clone, Debug, Args)]
pub struct LoginOptions {
    /// Any node of the cluster: `https://HOST:8092`, or only HOST [default: log in to the current
    /// context again].
    #[arg(value_parser = endpoint)]
    url: Option<String>,
    /// Trust the CA without asking if it has this SHA-256 fingerprint.
    #[arg(long, value_name = "SHA256")]
    fingerprint: Option<Fingerprint>,
    /// Read the password from this file; `-` for standard input [default: ask for it].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Stay logged in for this long after a login with a password.
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = duration)]
    ttl: Duration,
    /// Log in in a browser, with an OpenID Connect provider of the site. Name it if there are several.
    #[arg(long, value_name = "PROVIDER", conflicts_with_all = ["password_file", "ttl"])]
    sso: Option<Option<String>>,
    /// Log in with a provider in a browser on another device, for example from an SSH session.
    #[arg(long, conflicts_with_all = ["password_file", "ttl"])]
    device: bool,
}

impl LoginOptions {
    /// In `login --sso https://HOST`, the word after the flag is the URL. No name has `//`.
    fn as_meant(&self) -> Result<Self, CliError> {
        let mut options = self.clone();
        if let (None, Some(Some(word))) = (&self.url, &self.sso)
            && word.contains("//")
        {
            options.url = Some(endpoint(word).map_err(CliError::Usage)?);
            options.sso = Some(None);
        }
        Ok(options)
    }
}

/// A token, and what is known about it.
#[derive(Default)]
struct Grant {
    token: String,
    user: Option<String>,
    expires_at: Option<String>,
}

/// Logs in, and makes the site the current context. Leaves the credentials that were tried in `connection`, so
/// that a refusal can be explained.
pub async fn run(
    printer: Printer,
    connection: &mut CliConnection,
    options: &LoginOptions,
) -> Result<(), CliError> {
    let options = &options.as_meant()?;
    let store = Store::of_user()?;
    let contexts = store.read()?;
    let (name, endpoints) = destination(connection, options, &contexts)?;
    let site = name.as_ref().and_then(|name| contexts.sites.get(name));
    let known = match (site, &options.url) {
        (Some(_), _) => name.as_ref(),
        // Two sites can have the same address. Otherwise a new name must not hide a changed authority.
        _ if connection.ca_file.is_some() || options.fingerprint.is_some() => None,
        (None, url) => url.as_ref().and_then(|url| contexts.with_endpoint(url)),
    };
    let contact = Contact {
        endpoints,
        timeout: connection.timeout,
    };
    let given = connection
        .ca_file
        .as_deref()
        .map(Authority::read)
        .transpose()?;
    let authority = match (known, given) {
        (Some(name), given) => {
            contact
                .again(
                    name,
                    trust::stored(&store, name, contexts.get(name)?)?,
                    given,
                )
                .await?
        }
        (None, Some(given)) => Some(contact.verified(given).await?),
        (None, None) if options.fingerprint.is_none() && contact.is_trusted_by_host().await => None,
        (None, None) => Some(contact.first(options.fingerprint.is_none()).await?),
    };
    let authority = authority.as_ref();
    trust::check_fingerprint(authority, options.fingerprint)?;

    let last = site;
    let site = log_in(&contact, authority, connection, options, last).await?;
    let name = store.change(|contexts| {
        let name = name.unwrap_or_else(|| name_for(contexts, &site));
        // Another login may have taken the name in the meantime.
        if let Some(other) = contexts.sites.get(&name)
            && let Some(known) = trust::stored(&store, &name, other)?
        {
            let found = authority.ok_or_else(|| CliError::Failed(trust::changed(&name, "")))?;
            trust::check_same(&name, &known, found)?;
        }
        if let Some(authority) = authority {
            store.write(&store.ca_file(&name), &authority.pem)?;
        }
        contexts.sites.insert(name.clone(), site.clone());
        contexts.current = Some(name.clone());
        Ok(name)
    })?;
    if let Some(last) = last {
        end_session(&contact, authority, last, &site).await;
    }
    warn_if_overridden(connection, &name);
    if printer.for_programs() {
        return printer.object(&json!({
            "name": name, "user": site.user, "expires_at": site.expires_at, "endpoints": site.endpoints,
        }));
    }
    let who = site
        .user
        .map_or("with a token".to_owned(), |user| format!("as {user}"));
    printer.done(&format!("logged in {who}; the current context is `{name}`"))
}

/// Revokes the token that the login before has made. It may have ended already, so a failure is no error.
async fn end_session(
    contact: &Contact,
    authority: Option<&Authority>,
    last: &StoredContext,
    new: &StoredContext,
) {
    if last.expires_at.is_some()
        && last.token != new.token
        && last.user == new.user
        && let Ok(client) = contact.client(authority, Some(Credentials::Token(new.token.clone())))
    {
        let _ = client
            .send(super::tokens::revocation(&muster_types::bearer::token_id(&last.token)).once())
            .await;
    }
}

/// The name of the context, unless one has to be made up, and the endpoints to log in at.
fn destination(
    connection: &CliConnection,
    options: &LoginOptions,
    contexts: &Contexts,
) -> Result<(Option<String>, Vec<String>), CliError> {
    let named = connection.context.as_ref();
    named.map(|name| check_name(name)).transpose()?;
    let has_flag = connection.source("endpoint") == Some(ValueSource::CommandLine);
    match (&options.url, named.or(contexts.current.as_ref())) {
        (Some(url), _) => Ok((
            named.or(contexts.with_endpoint(url)).cloned(),
            vec![url.clone()],
        )),
        (None, Some(name)) if !has_flag => {
            Ok((Some(name.clone()), contexts.get(name)?.endpoints.clone()))
        }
        (None, _) => Err(CliError::Usage(
            "say where to log in: `muster login https://HOST:8092`".to_owned(),
        )),
    }
}

/// Logs in with a password or a token.
async fn with_credentials(
    contact: &Contact,
    authority: Option<&Authority>,
    connection: &mut CliConnection,
    options: &LoginOptions,
) -> Result<(ApiClient, Grant), CliError> {
    let attempt = async |connection: &CliConnection| {
        let client = contact.client(authority, connection.credentials())?;
        let grant = exchange(&client, connection, options.ttl).await?;
        Ok((client, grant))
    };
    let in_file = options
        .password_file
        .as_deref()
        .map(exact_secret)
        .transpose()?;
    complete_credentials(connection, in_file.as_deref())?;
    match attempt(connection).await {
        // A stored password may have the blank lines of its file, if it was set before 0.7.0.
        Err(CliError::Api(ClientError::Problem { status: 401, .. }))
            if in_file.is_some() && in_file != connection.password =>
        {
            connection.password = in_file;
            attempt(connection).await
        }
        result => result,
    }
}

/// Takes the password from the text of its file, or asks for it if there are no credentials.
fn complete_credentials(
    connection: &mut CliConnection,
    in_file: Option<&str>,
) -> Result<(), CliError> {
    let password = match in_file {
        Some(text) => without_blank_lines(text).to_owned(),
        None if connection.credentials().is_some() => return Ok(()),
        None => {
            let prompt = format!("Password for {}: ", connection.username);
            let typed = confirm::can_ask().then(|| rpassword::prompt_password(prompt));
            typed.and_then(Result::ok).ok_or_else(|| {
                CliError::Usage(
                    "cannot ask for the password; give --password-file, or set MUSTER_PASSWORD or MUSTER_TOKEN".to_owned(),
                )
            })?
        }
    };
    connection.token = None;
    connection.password = Some(password);
    Ok(())
}

/// Whether to sign on with a provider: the flags say so, or the last login did and no other user is named.
fn wants_provider(
    connection: &CliConnection,
    options: &LoginOptions,
    last: Option<&StoredContext>,
) -> bool {
    let names_user = connection.credentials().is_some()
        || connection.source("username").is_some()
        || options.password_file.is_some();
    options.sso.is_some()
        || options.device
        || !names_user && last.is_some_and(|it| it.provider.is_some())
}

/// Gets a token, and learns the endpoints of all nodes.
async fn log_in(
    contact: &Contact,
    authority: Option<&Authority>,
    connection: &mut CliConnection,
    options: &LoginOptions,
    last: Option<&StoredContext>,
) -> Result<StoredContext, CliError> {
    let device = options.device || options.sso.is_none() && last.is_some_and(|it| it.device);
    let (client, grant, provider) = if wants_provider(connection, options, last) {
        let anonymous = contact.client(authority, None)?;
        let named = options.sso.as_ref().and_then(Option::as_deref);
        let offer = sso::choose(
            &anonymous,
            named,
            last.and_then(|it| it.provider.as_deref()),
        )
        .await?;
        let session = sso::sign_on(&anonymous, &offer, device).await?;
        let client = contact.client(authority, Some(Credentials::Token(session.token.clone())))?;
        let grant = Grant {
            token: session.token,
            user: Some(session.user),
            expires_at: Some(session.expires_at),
        };
        (client, grant, Some(offer.name))
    } else {
        connection.username = connection.user_at(last).to_owned();
        let (client, grant) = with_credentials(contact, authority, connection, options).await?;
        (client, grant, None)
    };
    Ok(StoredContext {
        endpoints: endpoints::learn(
            &client,
            &contact.endpoints,
            authority,
            grant.user.as_deref(),
        )
        .await?,
        token: grant.token,
        user: grant.user,
        expires_at: grant.expires_at,
        device: device && provider.is_some(),
        provider,
        trusts_host: authority.is_none(),
    })
}

/// The token that was given, or a new one for the password.
async fn exchange(
    client: &ApiClient,
    connection: &CliConnection,
    ttl: Duration,
) -> Result<Grant, CliError> {
    if let Some(Credentials::Token(token)) = connection.credentials() {
        return Ok(Grant {
            token: token.trim().to_owned(),
            ..Grant::default()
        });
    }
    let wanted = NewToken {
        ttl_secs: ttl.as_secs(),
        ..NewToken::default()
    };
    let call = ApiCall::to(&CREATE_TOKEN, &[&connection.username]).body(&wanted);
    let made = client.ask(call).await.map_err(not_a_node)?;
    Ok(Grant {
        token: made.token,
        user: Some(made.user),
        expires_at: Some(made.expires_at.0),
    })
}

/// At a login, an answer that cannot be read most likely comes from another server.
fn not_a_node(error: ClientError) -> CliError {
    match error {
        ClientError::Unreadable(_) => CliError::Failed(
            "the answer cannot be read; check that the URL is that of a Muster node".to_owned(),
        ),
        error => error.into(),
    }
}

/// Names a context after its host, with a number if another site has that name.
fn name_for(contexts: &Contexts, site: &StoredContext) -> String {
    let first = site.endpoints.first();
    if let Some(name) = first.and_then(|url| contexts.with_endpoint(url)) {
        return name.clone();
    }
    let host = first.and_then(|url| Some(Url::parse(url).ok()?.host_str()?.to_owned()));
    let host = host
        .filter(|host| check_name(host).is_ok())
        .unwrap_or_else(|| "site".to_owned());
    let (mut name, mut number) = (host.clone(), 1);
    while contexts.sites.contains_key(&name) {
        number += 1;
        name = format!("{host}-{number}");
    }
    name
}
