//! The doctor says nothing twice, and calls nothing an error that is in order.

use muster_types::cluster::UnableNode;

use super::ipv6::cluster_of;
use super::*;

#[test]
fn what_all_nodes_have_seen_is_reported_once_for_the_node_that_saw_it_last() {
    let mut site = site();
    for (node, secs_ago) in site.nodes.iter_mut().zip([7200, 5, 60]) {
        node.links.relays = vec![Seen {
            secs_ago,
            ..relay(None)
        }];
        let server = |last| Intruder {
            server: Ipv4Addr::new(10, 77, 0, last),
            subnet: "lab".to_owned(),
            secs_ago,
        };
        node.links.intruders = vec![server(8), server(9)];
    }
    let findings = judge(&site);
    let checks = findings.iter().map(|finding| finding.check.as_str());
    assert_eq!(
        Vec::from_iter(checks),
        ["rogue-dhcp", "rogue-dhcp", "relays"]
    );
    assert!(
        findings
            .iter()
            .all(|finding| finding.node.as_deref() == Some("b"))
    );
}

#[test]
fn an_alert_that_was_raised_again_is_reported_once() {
    let mut site = site();
    let alert = |at: &str| Alert {
        at: at.to_owned(),
        kind: "wrong_host".to_owned(),
        advice: Some(("it was refused", "look")),
        about: "m1".to_owned(),
        ..Alert::default()
    };
    cluster_of(&mut site).alerts = vec![alert("noon"), alert("dawn")];
    let findings = judge(&site).into_iter().map(|finding| finding.finding);
    assert_eq!(Vec::from_iter(findings), ["wrong_host at noon: m1"]);
}

#[test]
fn a_new_virtual_ip_without_a_holder_is_an_error_only_if_no_node_can_take_it() {
    for (is_new, unable, severity) in [
        (true, 0, Severity::Note),
        (true, 3, Severity::Error),
        (false, 0, Severity::Error),
    ] {
        let mut site = site();
        let cluster = cluster_of(&mut site);
        let status = &mut cluster.virtual_ips[0];
        status.holders.clear();
        status.unable = vec![UnableNode::default(); unable];
        cluster
            .new_virtual_ips
            .extend(is_new.then(|| status.address.clone()));
        assert_eq!(judge(&site)[0].severity, severity, "{is_new} {unable}");
    }
}

#[test]
fn the_pool_of_a_point_to_point_link_may_be_full() {
    let mut site = site();
    let subnet = &mut cluster_of(&mut site).subnets[0];
    (subnet.pool, subnet.taken, subnet.is_point_to_point) = (1, 1, true);
    assert_eq!(judge(&site), []);
}
