//! Which addresses a webhook or a power driver may have. Who writes one must not reach what trusts the node's own host:
//! services on loopback, and the metadata service of a cloud.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use reqwest::Url;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

use crate::outbound;

/// The start of a client that calls no forbidden address. Give it only URLs from [`url`].
pub async fn client(
    has_tls: bool,
    ca_pem: Option<String>,
) -> Result<reqwest::ClientBuilder, String> {
    let tls = match has_tls {
        true => outbound::load_tls(ca_pem).await?,
        false => outbound::unused_tls()?,
    };
    // A redirect or a proxy would lead around the guard.
    Ok(outbound::http_without_redirects(tls)
        .dns_resolver(Guarded)
        .no_proxy())
}

/// Reads a URL. An address in it is checked here, a name by the [`client`].
pub fn url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).ok().filter(|it| {
        matches!(it.scheme(), "http" | "https") && !text.contains(char::is_whitespace)
    });
    let url = url.ok_or("must be a URL that begins with https:// or http://")?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("must not contain a user or a password, because it is not kept secret; use `secret` instead".to_owned());
    }
    if let Ok(address) = url
        .host_str()
        .unwrap_or_default()
        .trim_matches(['[', ']'])
        .parse()
    {
        check(address)?;
    }
    Ok(url)
}

/// Says why an address is not called.
pub fn check(address: IpAddr) -> Result<(), String> {
    forbidden(address).map_or(Ok(()), |sort| {
        Err(format!("{address} is {sort} address, which Muster does not call; use the receiver's address on the network"))
    })
}

/// The sort of an address that is not called.
fn forbidden(address: IpAddr) -> Option<&'static str> {
    match address {
        _ if address.is_loopback() => Some("a loopback"),
        _ if address.is_multicast() => Some("a multicast"),
        IpAddr::V4(address) => match address.octets() {
            [0, ..] => Some("an unspecified"),
            [169, 254, ..] => Some("a link-local"),
            [255, 255, 255, 255] => Some("the broadcast"),
            _ => None,
        },
        IpAddr::V6(address) => match address.segments() {
            _ if address.is_unicast_link_local() => Some("a link-local"),
            [0xfd00, 0xec2, 0, 0, 0, 0, 0, _] => Some("a cloud's metadata"),
            // IPv4 inside IPv6: RFC 4291 §2.5.5, RFC 6052 §2.1, RFC 3056 §2.
            [0, 0, 0, 0, 0, 0 | 0xffff, high, low]
            | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
            | [0x2002, high, low, ..] => {
                forbidden(Ipv4Addr::from((u32::from(high) << 16) | u32::from(low)).into())
            }
            _ => None,
        },
    }
}

/// Resolves names to addresses that may be called. The client connects to these very addresses, so a name cannot
/// change between the check and the call.
struct Guarded;

impl Resolve for Guarded {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let (allowed, others): (Vec<SocketAddr>, Vec<_>) =
                found.partition(|it| forbidden(it.ip()).is_none());
            if allowed.is_empty() {
                others.iter().try_for_each(|it| check(it.ip()))?;
            }
            Ok(Box::new(allowed.into_iter()) as Addrs)
        })
    }
}
