//! Installs in a subnet that has changed to proxy mode. The client of these tests has the address 127.0.0.1.

use muster_storage::Command;
use muster_storage::model::{ExternalLease, NodeId};

use crate::support::{BootTestSite, MAC, UUID, until};

const PROXY: &str = r#"{"subnet": {"name": "loopback", "cidr": "127.0.0.0/8", "mode": "proxy"}}"#;
const WRONG_ADDRESS: &str = "127.0.0.1 is not an address of this machine";

/// Machine `m1` has a pending install, and a lease for another address.
async fn site() -> BootTestSite {
    let site = BootTestSite::new().await;
    site.artifact("vmlinuz", b"kernel").await;
    site.apply(r#"{"bootenv": {"name": "deb", "kernel": "vmlinuz", "installs": true}}"#)
        .await;
    site.apply(&format!(
        r#"{{"machine": {{"name": "m1", "macs": ["{MAC}"], "uuid": "{UUID}"}}}}"#
    ))
    .await;
    site.lease("127.0.0.5", MAC).await;
    site.propose(Command::OrderInstall {
        machine: UUID.parse().unwrap(),
        bootenv: "deb".into(),
        attempts: None,
    })
    .await;
    site
}

async fn installs(site: &BootTestSite) -> bool {
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    script.contains("kernel --name vmlinuz")
}

#[tokio::test]
async fn an_earlier_lease_does_not_block_an_install_in_proxy_mode() {
    let site = site().await;
    assert!(!installs(&site).await);
    site.apply(PROXY).await;
    assert!(installs(&site).await);
}

#[tokio::test]
async fn the_earlier_lease_of_another_client_does_not_block_it_either() {
    let site = site().await;
    site.lease("127.0.0.1", "52:54:00:00:00:99").await;
    site.apply(PROXY).await;
    assert!(installs(&site).await);
}

#[tokio::test]
async fn a_request_in_a_proxy_subnet_does_not_get_the_install_of_a_machine_elsewhere() {
    let site = site().await;
    site.apply(PROXY).await;
    site.apply(r#"{"subnet": {"name": "rack", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100"]}}"#)
        .await;
    site.lease_in("10.77.0.100", MAC).await;
    let lease = ExternalLease {
        mac: MAC.parse().unwrap(),
        address: [127, 0, 0, 1].into(),
    };
    site.propose(Command::SawExternalLease {
        node: NodeId(1),
        lease,
    })
    .await;
    assert!(!installs(&site).await);
}

#[tokio::test]
async fn the_timeline_says_why_a_machine_waits() {
    let site = site().await;
    assert!(!installs(&site).await);
    until("the reason is in the timeline", || {
        site.cluster.read(|state| {
            let wait = state.last_wait(UUID.parse().unwrap());
            wait.is_some_and(|(why, _)| why.contains(WRONG_ADDRESS))
        })
    })
    .await;
}
