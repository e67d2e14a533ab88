//! Addresses and networks.

use muster_model::Subnet;
use serde_json::{Value, json};

fn subnet(fields: Value) -> Result<Subnet, String> {
    serde_json::from_value(fields).map_err(|problem| problem.to_string())
}

fn read_network(text: &str) -> Result<String, String> {
    subnet(json!({"name": "a", "cidr": text})).map(|subnet| subnet.cidr.to_string())
}

fn with_router(text: &str) -> Result<Subnet, String> {
    subnet(json!({"name": "a", "cidr": "10.0.0.0/8", "routers": [text]}))
}

#[test]
fn networks_are_read_as_people_write_them() {
    for text in [
        "172.16.0.0/20",
        "172.16.0.0/255.255.240.0",
        "172.16.0.0 255.255.240.0",
        " 172.16.0.0 / 20 ",
    ] {
        let network = read_network(text);
        assert_eq!(network.as_deref(), Ok("172.16.0.0/20"), "{text}");
    }
    for text in [
        "172.16.0.0",
        "172.16.0.0/33",
        "172.16.0.0/255.0.255.0",
        "172.16.0.0/0.0.15.255",
        "172.16/12",
        "172.016.0.0/20",
        "",
    ] {
        let problem = read_network(text).unwrap_err();
        assert!(
            problem.starts_with(&format!("`{text}` is not")),
            "{problem}"
        );
    }
}

#[test]
fn addresses_of_the_other_family_are_called_that() {
    for problem in [
        read_network("fd00::/64").unwrap_err(),
        with_router("fe80::1").unwrap_err(),
        with_router("fe80::1%eth0").unwrap_err(),
    ] {
        assert!(problem.contains("IPv6"), "{problem}");
    }
}
