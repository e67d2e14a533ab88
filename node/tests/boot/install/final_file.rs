//! Installers that cannot report.

use muster_raft::Purpose;
use muster_render::machine_token;
use muster_storage::Command;
use muster_storage::command::{ClaimCommand, ClaimOrder};
use muster_storage::model::{InstallPhase, MachineClaim};
use serde_json::json;

use super::{REPORT, install, machine, order, script, site, token};
use crate::support::{BootTestSite, MAC, UUID};

/// A pending install whose final file is `config`.
async fn ordered() -> BootTestSite {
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

/// The token that the machine gets while no attempt is open.
fn boot_token(site: &BootTestSite) -> String {
    let (keyring, now) = (site.cluster.keyring().unwrap(), site.cluster.now());
    let token = site
        .cluster
        .read(|state| machine_token::issue(state, &keyring, machine(), now));
    token.unwrap()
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
    let of_boot = boot_token(&site);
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

#[tokio::test]
async fn the_default_metadata_lacks_its_user_data() {
    let site = ordered().await;
    let cancel = Command::CancelInstall { machine: machine() };
    site.propose(cancel.clone()).await;
    site.apply(r#"{"machine_pool": {"name": "ci", "allow_unerased_disks": true}}"#)
        .await;
    let offer = ClaimCommand::Offer {
        pool: "ci".to_owned(),
        machines: vec![machine()],
    };
    let place = MachineClaim::place("db", MachineClaim::USER_DATA);
    let keyring = site.cluster.keyring().unwrap();
    let sealed = keyring.seal(Purpose::Params, br#""hunter2""#, &place);
    let claim = ClaimCommand::Claim(ClaimOrder {
        pool: "ci".to_owned(),
        holder: "db".to_owned(),
        count: 1,
        bootenv: Some("deb".to_owned()),
        sealed: [(MachineClaim::USER_DATA.to_owned(), sealed.unwrap())].into(),
        ..ClaimOrder::default()
    });
    site.propose(offer.into()).await.result.unwrap();
    for command in [Command::from(claim), cancel] {
        site.propose(command).await.result.unwrap();
        for file in ["user-data", "params.json"] {
            let text = site.get(&url(&boot_token(&site), file)).await.ok_text();
            assert!(!text.contains("hunter2"), "{text}");
        }
    }
}

#[tokio::test]
async fn its_secrets_are_the_secure_params_of_its_content_pack() {
    let site = site().await;
    for object in [
        json!({"content": {"name": "other", "version": "1.0.0", "declares": [{"name": "pin", "secure": true}]}}),
        json!({"content": {"name": "os", "version": "1.0.0",
            "declares": [{"name": "keys", "secure": true}, {"name": "color"}],
            "bootenvs": [{"name": "os", "kernel": "deb/vmlinuz", "installs": true,
                "files": [{"path": "seed", "template": "seed"}], "final_file": "seed"}]}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    for (param, expected) in [("keys", true), ("color", false), ("pin", false)] {
        let is_secret = site
            .cluster
            .read(|state| state.is_final_file_secret(machine(), param));
        assert_eq!(is_secret, expected, "{param}");
    }
}
