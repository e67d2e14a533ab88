//! An installer gets only the disks and the secrets that were granted.

use muster_raft::Purpose;
use muster_storage::command::{ClaimCommand, ClaimOrder, DiscoveryCommand};
use serde_json::{Value, json};

use super::{machine, order, script, site, token};
use crate::support::{BootTestSite, MAC, UUID};

async fn set_global(site: &BootTestSite, field: &str, values: Value) {
    let profile = json!({"profile": {"name": "global", field: values}});
    site.apply(&profile.to_string()).await;
}

/// The statuses of what an installer fetches before it writes, each with its text.
async fn fetch(site: &BootTestSite, token: &str) -> Vec<(u16, String)> {
    let mut answers = Vec::new();
    for file in ["seed", "meta-data?confirm=install"] {
        let answer = site
            .get(&format!("/machines/{UUID}/t/{token}/{file}"))
            .await;
        answers.push((answer.status, answer.text()));
    }
    answers
}

async fn assert_stopped(site: &BootTestSite, token: &str, why: &str) {
    for (status, text) in fetch(site, token).await {
        assert!(status == 403 && text.contains(why), "{status}: {text}");
    }
}

#[tokio::test]
async fn an_installer_gets_the_granted_serial_and_no_file_after_its_disk_has_changed() {
    let site = site().await;
    for object in [
        json!({"template": {"name": "seed", "contents": "{{ params['install-disk'] | json }}"}}),
        json!({"bootenv": {"name": "deb", "kernel": "deb/vmlinuz", "kernel_args": "token={{ machine.token }}",
            "files": [{"path": "seed", "template": "seed"}], "installs": true, "takes_install_disk": true}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let report = json!({"mac": MAC, "address": "127.0.0.1", "agent": "07".repeat(32), "hardware": {"disks": [
        {"name": "sda", "serial": "DATA", "size_mb": 8_000_000, "blank": true},
        {"name": "sdb", "serial": "SYSTEM", "size_mb": 480_000, "blank": true},
    ]}});
    let inventory = DiscoveryCommand::Inventory {
        machine: machine(),
        sighting: serde_json::from_value(report).unwrap(),
    };
    site.propose(inventory.into()).await;
    set_global(
        &site,
        "params",
        json!({"install-disk": {"size": "smallest"}}),
    )
    .await;
    order(&site, 3).await;

    let token = token(&script(&site).await);
    let answers = fetch(&site, &token).await;
    assert_eq!(answers[0], (200, r#"{"serial":"SYSTEM"}"#.to_owned()));
    assert_eq!(answers[1].0, 200);

    set_global(
        &site,
        "params",
        json!({"install-disk": {"size": "largest"}}),
    )
    .await;
    assert_stopped(&site, &token, "have changed since the request").await;
}

#[tokio::test]
async fn a_pending_install_waits_while_the_passphrase_of_the_site_is_withheld() {
    let site = site().await;
    site.apply(r#"{"machine_pool": {"name": "ci", "allow_unerased_disks": true}}"#)
        .await;
    let offer = ClaimCommand::Offer {
        pool: "ci".to_owned(),
        machines: vec![machine()],
    };
    let claim = ClaimCommand::Claim(ClaimOrder {
        pool: "ci".to_owned(),
        holder: "db".to_owned(),
        count: 1,
        bootenv: Some("deb".to_owned()),
        ..ClaimOrder::default()
    });
    for command in [offer, claim] {
        site.propose(command.into()).await;
    }
    let token = token(&script(&site).await);

    let place = "profile global param install-passphrase";
    let keyring = site.cluster.keyring().unwrap();
    let sealed = keyring.seal(Purpose::Params, br#""classified""#, place);
    set_global(
        &site,
        "sealed",
        json!({"install-passphrase": sealed.unwrap()}),
    )
    .await;
    assert_stopped(&site, &token, "shared_secrets").await;
    let held = script(&site).await;
    assert!(
        held.contains("would not encrypt") && !held.contains("vmlinuz"),
        "{held}"
    );

    let sharing = json!({"name": "ci", "allow_unerased_disks": true, "shared_secrets": ["install-passphrase"]});
    site.apply(&json!({ "machine_pool": sharing }).to_string())
        .await;
    assert!(script(&site).await.contains("vmlinuz"));
}
