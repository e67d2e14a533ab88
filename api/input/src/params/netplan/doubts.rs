//! Addresses and routes that fit the schema, but that the kernel refuses or that cannot work.

use std::net::IpAddr;

use ipnet::IpNet;
use muster_model::netplan::{KINDS, prefixes};
use serde_json::Value;

/// What is doubtful in settings that [`super::read`] has read, each with what to do.
pub fn doubts(settings: &Value) -> Vec<String> {
    let kinds = KINDS.iter().filter_map(|it| settings[it].as_object());
    let found = kinds.flatten().flat_map(|(name, link)| {
        let own = Vec::from_iter(prefixes(link.get("addresses")));
        let routes = link["routes"].as_array().into_iter().flatten();
        let of_routes = routes.flat_map(|it| [host_bits(it), far_gateway(link, &own, it)]);
        let all = Vec::from_iter(own.iter().map(no_host).chain(of_routes).flatten());
        all.into_iter().map(move |it| format!("{name} has {it}"))
    });
    found.collect()
}

fn no_host(own: &IpNet) -> Option<String> {
    let is_edge = [own.network(), own.broadcast()].contains(&own.addr());
    (own.addr().is_ipv4() && own.prefix_len() < 31 && is_edge).then(|| {
        format!(
            "{own}, which is the first or last address of its network; give the address of a host"
        )
    })
}

fn host_bits(route: &Value) -> Option<String> {
    let to: IpNet = route["to"].as_str()?.parse().ok()?;
    (to != to.trunc())
        .then(|| format!("a route to {to}, which is no network; write {}", to.trunc()))
}

fn far_gateway(link: &Value, own: &[IpNet], route: &Value) -> Option<String> {
    let via: IpAddr = route["via"].as_str()?.parse().ok()?;
    let may_learn = match via {
        IpAddr::V4(_) => link["dhcp4"] == true,
        IpAddr::V6(via) => link["dhcp6"] == true || via.is_unicast_link_local(),
    };
    let routes = link["routes"].as_array()?.iter();
    let direct = routes.filter(|it| it["scope"] == "link");
    let direct = direct.filter_map(|it| it["to"].as_str()?.parse().ok());
    let is_near = own
        .iter()
        .copied()
        .chain(direct)
        .any(|it| it.contains(&via));
    (!may_learn && !is_near && route["on-link"] != true).then(|| {
        format!("the gateway {via}, which is in none of its networks; correct it, or give the route `on-link: true`")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn of(link: Value) -> Vec<String> {
        doubts(&json!({"ethernets": {"lan": link}}))
    }

    #[test]
    fn each_mistake_is_named() {
        let found = of(json!({"addresses": ["192.0.2.0/24"],
            "routes": [{"to": "default", "via": "192.0.3.1"}, {"to": "10.1.2.3/8", "via": "192.0.2.1"}]}));
        let starts = [
            "lan has 192.0.2.0/24,",
            "lan has the gateway 192.0.3.1,",
            "lan has a route to 10.1.2.3/8, which is no network; write 10.0.0.0/8",
        ];
        assert_eq!(found.len(), starts.len(), "{found:?}");
        for (found, start) in found.iter().zip(starts) {
            assert!(found.starts_with(start), "{found}");
        }
    }

    #[test]
    fn a_gateway_that_can_be_reached_is_no_mistake() {
        let default = json!({"to": "default", "via": "198.51.100.1"});
        for link in [
            json!({"addresses": ["198.51.100.0/31"], "routes": [default]}),
            json!({"dhcp4": true, "routes": [default]}),
            json!({"routes": [default, {"to": "198.51.100.1/32", "scope": "link"}]}),
            json!({"routes": [{"to": "default", "via": "198.51.100.1", "on-link": true}]}),
            json!({"routes": [{"to": "default", "via": "fe80::1"}]}),
        ] {
            assert_eq!(of(link), [""; 0]);
        }
    }
}
