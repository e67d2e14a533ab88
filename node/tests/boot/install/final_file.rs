//! Installers that cannot report.

use muster_render::machine_token::{self, Grant};
use muster_storage::Command;
use muster_storage::model::InstallPhase;
use serde_json::json;

use super::{REPORT, install, machine, order, script, site, token};
use crate::support::{MAC, Site, UUID};

/// A pending install whose final file is `config`.
async fn ordered() -> Site {
    let site = site().await;
    let contents = "{{ machine.bootenv }} {{ machine.address_is_checked }}";
    for object in [
        json!({"template": {"name": "config", "contents": contents}}),
        json!({"bootenv": {"name": "deb", "kernel": "deb/vmlinuz", "kernel_args": "token={{ machine.token }}",
            "files": [{"path": "config", "template": "config"}, {"path": "seed", "template": "seed"}],
            "installs": true, "final_file": "config"}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    order(&site, 3).await;
    site
}

fn url(token: &str, file: &str) -> String {
    format!("/machines/{UUID}/t/{token}/{file}")
}

#[tokio::test]
async fn it_ends_the_install_as_unconfirmed_for_good() {
    let site = ordered().await;
    site.lease("127.0.0.1", MAC).await;
    let token = token(&script(&site).await);
    assert_eq!(site.get(&url(&token, "seed")).await.status, 200);
    assert_eq!(install(&site).phase, InstallPhase::Open);

    assert_eq!(site.get(&url(&token, "config")).await.ok_text(), "deb true");
    assert_eq!(site.report().await, None);
    assert!(script(&site).await.contains("sanboot"));
    let done = format!("{REPORT}?status=done&token={token}");
    assert_eq!(site.get(&done).await.status, 409);
    assert_eq!(install(&site).phase, InstallPhase::Unconfirmed);
}

#[tokio::test]
async fn it_can_be_fetched_again_for_ten_minutes() {
    let site = ordered().await;
    let token = token(&script(&site).await);
    for _ in 0..2 {
        assert_eq!(
            site.get(&url(&token, "config")).await.ok_text(),
            "deb false"
        );
    }
    assert_eq!(site.get(&url(&token, "seed")).await.status, 404);
    let install = install(&site);
    let (attempt, end) = (install.present(), install.ended.unwrap().at);
    for (seconds, expected) in [(599, true), (600, false)] {
        let now = end.plus_secs(seconds);
        let is_served = site.cluster.read(|state| {
            state
                .install_ending_with(machine(), attempt, "config", now)
                .is_some()
        });
        assert_eq!(is_served, expected, "{seconds}");
    }
}

#[tokio::test]
async fn it_needs_the_token_of_the_running_attempt() {
    let site = ordered().await;
    let cancelled = token(&script(&site).await);
    site.propose(Command::CancelInstall { machine: machine() })
        .await;
    order(&site, 3).await;
    let grant = Grant::Boot(site.cluster.now().plus_secs(3600));
    let of_boot = machine_token::text(&site.cluster.keyring().unwrap(), machine(), grant).unwrap();
    assert_eq!(site.get(&url(&of_boot, "seed")).await.status, 200);
    for path in [
        format!("/machines/{UUID}/config"),
        url(&of_boot, "config"),
        url(&cancelled, "config"),
    ] {
        assert_eq!(site.get(&path).await.status, 403, "{path}");
    }
    assert_eq!(install(&site).phase, InstallPhase::Armed);
}

#[tokio::test]
async fn it_needs_an_address_of_the_machine() {
    let site = ordered().await;
    let token = token(&script(&site).await);
    site.lease("127.0.0.2", MAC).await;
    assert_eq!(site.get(&url(&token, "config")).await.status, 403);
    assert_eq!(install(&site).phase, InstallPhase::Open);
}

#[tokio::test]
async fn the_install_stays_open_if_it_does_not_render() {
    let site = ordered().await;
    let token = token(&script(&site).await);
    site.apply(r#"{"template": {"name": "config", "contents": "{{ params.gone }}"}}"#)
        .await;
    assert_eq!(site.get(&url(&token, "config")).await.status, 500);
    assert_eq!(install(&site).phase, InstallPhase::Open);
}
