//! The URLs by which a context reaches its site.

use std::net::{Ipv6Addr, SocketAddr};

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::access::CHECK_PERMISSION;
use muster_types::cluster::{LIST_NODES, NodeAnswer};
use reqwest::Url;

use crate::trust::ask_for_authority;
use crate::trust::authority::Authority;

/// The port of the API if only a host is given.
const API_PORT: u16 = 8092;

/// The endpoints to store after a login at the `given` ones. Fails if the client's credentials are not valid.
pub async fn learn(
    client: &ApiClient,
    given: &[String],
    authority: Option<&Authority>,
    user: Option<&str>,
) -> Result<Vec<String>, ClientError> {
    let Some(nodes) = nodes(client, user).await? else {
        return Ok(given.to_vec());
    };
    // At their own addresses nodes show the cluster's certificates, not the company's.
    let of_cluster = authority_of_cluster(client).await;
    let are_trusted =
        authority.is_some_and(|trusted| of_cluster.is_none_or(|it| trusted.includes(&it)));
    // The URL of the login stays: it can be the only way in, through a tunnel or NAT.
    let first = given.first();
    let others = nodes.iter().filter_map(endpoint_of);
    let others = others.filter(|endpoint| are_trusted && Some(endpoint) != first);
    Ok(first.cloned().into_iter().chain(others).collect())
}

/// The list of nodes, if the user may read it.
async fn nodes(
    client: &ApiClient,
    user: Option<&str>,
) -> Result<Option<Vec<NodeAnswer>>, ClientError> {
    // Asks first, so that a login leaves no refusal in the audit record.
    if let Some(user) = user {
        let can = ApiCall::to(&CHECK_PERMISSION, &[user])
            .query("verb", "read")
            .query("kind", "nodes");
        if client.ask(can.once()).await.is_ok_and(|it| !it.allowed) {
            return Ok(None);
        }
    }
    match client.ask(ApiCall::to(&LIST_NODES, &[])).await {
        Err(ClientError::Problem { status: 403, .. }) => Ok(None),
        answer => Ok(Some(answer?.items)),
    }
}

async fn authority_of_cluster(client: &ApiClient) -> Option<Authority> {
    let answer = client.send(ask_for_authority().once()).await.ok()?;
    Authority::parse(&answer.text().await.ok()?)
}

fn endpoint_of(node: &NodeAnswer) -> Option<String> {
    let address = node.member.identity.address.parse().ok()?;
    endpoint(&SocketAddr::new(address, node.member.api_port).to_string()).ok()
}

/// Brings a URL or a host into one form, so that endpoints can be compared.
pub fn endpoint(text: &str) -> Result<String, String> {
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
