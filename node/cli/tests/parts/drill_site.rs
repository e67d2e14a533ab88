//! Tests of `drill/site.rs`.

use std::net::Ipv4Addr;

use muster_cli::test_support::drill_site::link;
use serde_json::json;

#[test]
fn the_client_is_on_a_subnet_that_serves_everyone() {
    let subnet = |name: &str, mode: &str, pools: &[&str]| json!({"name": name, "mode": mode, "pools": pools, "cidr": "10.77.0.0/24"});
    let subnets = [
        subnet("off", "off", &["10.77.0.1"]),
        subnet("empty", "full", &[]),
        json!({"name": "lab", "mode": "full", "pools": ["x"], "cidr": "10.78.0.0/16"}),
    ];
    assert_eq!(link(&subnets, None), Ok(Ipv4Addr::new(10, 78, 0, 0)));
    assert_eq!(link(&subnets, Some("off")), Ok(Ipv4Addr::new(10, 77, 0, 0)));
    assert!(link(&subnets, Some("nowhere")).is_err());
    assert!(link(&[], None).is_err());
}
