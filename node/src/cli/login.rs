//! `muster login`. It sends no credentials before the authority is trusted, and never stores a password.

pub mod authority;
mod probe;
pub mod trust;

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::parser::ValueSource;
use muster_api::client::{Call, Credentials, Payload};
use reqwest::{Method, Url};
use serde::Deserialize;
use serde_json::{Value, json};

use super::contexts::choice::warn_if_overridden;
use super::contexts::store::{Contexts, Site, Store, check_name};
use super::duration::duration;
use super::output::Printer;
use super::{Connection, Error, confirm, files};
use authority::{Authority, Fingerprint};
use trust::Contact;

/// The port of the API if only a host is given.
const API_PORT: u16 = 8092;

/// `muster login`.
#[derive(Debug, Args)]
pub struct LoginOptions {
    /// Any node of the cluster: `https://HOST:8092`, or only HOST [default: log in to the current
    /// context again].
    #[arg(value_parser = endpoint)]
    url: Option<String>,
    /// Trust the authority without asking if it has this SHA-256 fingerprint.
    #[arg(long, value_name = "SHA256")]
    fingerprint: Option<Fingerprint>,
    /// Read the password from this file; `-` for standard input [default: ask for it].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Stay logged in for this long after a login with a password.
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = duration)]
    ttl: Duration,
}

/// A token, and what is known about it.
#[derive(Default, Deserialize)]
struct Grant {
    token: String,
    user: Option<String>,
    expires_at: Option<String>,
}

/// Logs in, and makes the site the current context. Leaves the credentials that were tried in `connection`, so
/// that a refusal can be explained.
pub async fn run(
    printer: Printer,
    connection: &mut Connection,
    options: &LoginOptions,
) -> Result<(), Error> {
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
        (Some(name), given) => contact.again(&store, name, given).await?,
        (None, Some(given)) => contact.verified(given).await?,
        (None, None) => contact.first(options.fingerprint.is_none()).await?,
    };
    trust::check_fingerprint(&authority, options.fingerprint)?;

    connection.username = connection.user_at(site).to_owned();
    complete_credentials(connection, options)?;
    let site = log_in(&contact, &authority, connection, options.ttl).await?;
    let name = store.change(|contexts| {
        let name = name.unwrap_or_else(|| name_for(contexts, &site));
        // Another login may have taken the name in the meantime.
        if contexts.sites.contains_key(&name) {
            trust::check_same(&name, &trust::stored(&store, &name)?, &authority)?;
        }
        store.write(&store.ca_file(&name), &authority.pem)?;
        contexts.sites.insert(name.clone(), site.clone());
        contexts.current = Some(name.clone());
        Ok(name)
    })?;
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

/// The name of the context, unless one has to be made up, and the endpoints to log in at.
fn destination(
    connection: &Connection,
    options: &LoginOptions,
    contexts: &Contexts,
) -> Result<(Option<String>, Vec<String>), Error> {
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
        (None, _) => Err(Error::Usage(
            "say where to log in: `muster login https://HOST:8092`".to_owned(),
        )),
    }
}

/// Reads the password from its file, or asks for it if there are no credentials.
fn complete_credentials(connection: &mut Connection, options: &LoginOptions) -> Result<(), Error> {
    let password = match &options.password_file {
        Some(file) => files::secret(file)?,
        None if connection.credentials().is_some() => return Ok(()),
        None => {
            let prompt = format!("Password for {}: ", connection.username);
            let typed = confirm::can_ask().then(|| rpassword::prompt_password(prompt));
            typed.and_then(Result::ok).ok_or_else(|| {
                Error::Usage(
                    "cannot ask for the password; give --password-file, or set MUSTER_PASSWORD or MUSTER_TOKEN".to_owned(),
                )
            })?
        }
    };
    connection.token = None;
    connection.password = Some(password);
    Ok(())
}

/// Learns the endpoints of all nodes, and exchanges a password for a token.
async fn log_in(
    contact: &Contact,
    authority: &Authority,
    connection: &Connection,
    ttl: Duration,
) -> Result<Site, Error> {
    let client = contact.client(authority, connection.credentials())?;
    let nodes = client.json(Call::new(Method::GET, &["nodes"])).await?;
    let nodes = nodes.get("items").and_then(Value::as_array);
    // The URL of the login stays: it can be the only way in, through a tunnel or NAT.
    let first = contact.endpoints.first();
    let others = nodes.into_iter().flatten().filter_map(endpoint_of);
    let others = others.filter(|endpoint| Some(endpoint) != first);
    let grant = if let Some(Credentials::Token(token)) = connection.credentials() {
        Grant {
            token: token.trim().to_owned(),
            ..Grant::default()
        }
    } else {
        let call = Call::new(Method::POST, &["users", &connection.username, "tokens"]);
        let body = Payload::Json(json!({"ttl_secs": ttl.as_secs()}));
        serde_json::from_value(client.json(call.payload(body)).await?).map_err(|_| {
            Error::Failed(
                "the answer has no token; check that the URL is that of a Muster node".to_owned(),
            )
        })?
    };
    Ok(Site {
        endpoints: first.cloned().into_iter().chain(others).collect(),
        token: grant.token,
        user: grant.user,
        expires_at: grant.expires_at,
    })
}

fn endpoint_of(node: &Value) -> Option<String> {
    let address = node.get("address")?.as_str()?.parse().ok()?;
    let port = u16::try_from(node.get("api_port")?.as_u64()?).ok()?;
    endpoint(&SocketAddr::new(address, port).to_string()).ok()
}

/// Names a context after its host, with a number if another site has that name.
fn name_for(contexts: &Contexts, site: &Site) -> String {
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

/// Brings a URL or a host into one form, so that endpoints can be compared.
fn endpoint(text: &str) -> Result<String, String> {
    let has_port = text
        .rsplit_once(':')
        .is_some_and(|(_, port)| !port.contains(']'));
    let full = match text.parse::<Ipv6Addr>() {
        Ok(address) => format!("https://[{address}]:{API_PORT}"),
        Err(_) if text.contains("://") => text.to_owned(),
        Err(_) if has_port => format!("https://{text}"),
        Err(_) => {
            let (host, path) = text.split_once('/').unwrap_or((text, ""));
            format!("https://{host}:{API_PORT}/{path}")
        }
    };
    let url = Url::parse(&full).ok().filter(|url| url.scheme() == "https");
    let url = url.ok_or("write https://HOST:8092")?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("leave user and password out of the URL, and give --username".to_owned());
    }
    let path = url.path().trim_end_matches('/').trim_end_matches("/api/v1");
    Ok(url.origin().ascii_serialization() + path)
}
