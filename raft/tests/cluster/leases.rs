//! Leases go from a follower to the leader in calls that stay open.

use std::net::Ipv4Addr;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::command::{Bind, DhcpClient, PutMode};
use muster_storage::model::Object;
use muster_storage::{Command, Mac, State};

use crate::common::{Three, proposal, write};

/// Creates the subnet of [`bind`].
pub fn subnet() -> Command {
    let subnet = serde_json::json!({
        "name": "lab", "cidr": "10.0.0.0/24", "pools": ["10.0.0.100-10.0.0.199"]
    });
    Command::Put {
        object: Object::Subnet(serde_json::from_value(subnet).unwrap()),
        mode: PutMode::Create,
    }
}

fn address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, number)
}

/// Gives the client with this number the address that ends in it.
pub fn bind(node: &Cluster, number: u8) -> Command {
    let client = DhcpClient {
        mac: Some(Mac([2, 0, 0, 0, 0, number])),
        client_id: None,
        boots: false,
        link: vec![address(1)],
        requested: None,
        lease_secs: None,
        hostname: None,
        relay: None,
        traits: Default::default(),
    };
    Command::Bind(Box::new(Bind {
        address: address(number),
        client,
        node: node.node_id(),
        sent: None,
    }))
}

/// Checks that the outcome is that of this very lease.
async fn lease(node: &Cluster, number: u8) {
    let outcome = node.propose(proposal(bind(node, number))).await.unwrap();
    outcome.result.unwrap();
    let revision = |state: &State| state.lease(address(number)).map(|it| it.revision);
    assert_eq!(
        node.read_linear(revision).await.unwrap(),
        Some(outcome.revision),
        "{number}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn each_lease_gets_its_own_outcome_while_callers_give_up_and_leaders_change() {
    let mut three = Three::start().await;
    let created = three.nodes[0].propose(proposal(subnet())).await.unwrap();
    created.result.unwrap();
    for first in [100, 120, 140] {
        let leader = three.leader();
        let follower = &three.nodes[(leader + 1) % 3];
        for number in (first..first + 20).step_by(2) {
            let given_up = follower.propose(proposal(bind(follower, number)));
            let _ = tokio::time::timeout(Duration::ZERO, given_up).await;
            lease(follower, number + 1).await;
        }
        three.nodes[leader].stop().await;
        write(follower, &format!("after-{first}")).await;
        three.restart(leader, true).await;
        three.agree().await;
    }
    three.stop().await;
}
