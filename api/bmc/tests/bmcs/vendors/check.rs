//! `bmc check`, and the recordings that it saves.

use muster_bmc::check::{BmcCheckReport, Support};

use super::media::boot_iso;
use super::on_each;
use crate::simulated::Simulated;
use crate::simulated::account::ACCOUNT_SERVICE;
use crate::simulated::profiles::Profile::{self, Dgx, OpenBmc};
use crate::simulated::profiles::{PRIVATE, SERIAL};
use crate::{Bench, source};

async fn check(bench: &Bench) -> BmcCheckReport {
    Box::pin(bench.session().check()).await
}

async fn check_recording(text: &str) -> BmcCheckReport {
    check(&Bench::start(Simulated::from_recording(text)).await).await
}

/// The features that are not simply supported.
fn lacks(report: &BmcCheckReport) -> Vec<(&'static str, Support)> {
    let all = report
        .features
        .iter()
        .map(|finding| (finding.feature, finding.support));
    all.filter(|(_, support)| *support != Support::Yes)
        .collect()
}

#[tokio::test(start_paused = true)]
async fn a_check_only_reads_and_says_what_each_bmc_lacks() {
    on_each(&Profile::ALL, async |bench, profile| {
        let report = check(&bench).await;
        let expected: &[_] = match profile {
            Dgx => &[("virtual_media", Support::No)],
            OpenBmc => &[("bios", Support::No), ("virtual_media", Support::No)],
            _ => &[],
        };
        let details = Vec::from_iter(report.features.iter().map(|finding| &finding.detail));
        assert_eq!(lacks(&report), expected, "{details:?}");
        assert_eq!(report.features.len(), 12);
        assert!(
            report
                .features
                .iter()
                .all(|finding| finding.support == Support::Yes || !finding.detail.is_empty())
        );
        assert_eq!(bench.bmc().writes, 0);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_recording_has_no_serials_addresses_names_or_secrets() {
    on_each(&Profile::ALL, async |bench, _| {
        bench
            .run(
                &boot_iso(),
                &source("http://files.example.org/private-token.iso"),
            )
            .await;
        let plain = |text: &str| text.to_lowercase().replace([':', '-'], "");
        let recording = plain(&check(&bench).await.recording.to_string());
        for private in PRIVATE
            .into_iter()
            .chain(["127.0.0.1", "example.org", "private-token"])
        {
            assert!(!recording.contains(&plain(private)), "it has {private}");
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_recording_gives_the_same_results_as_its_bmc() {
    on_each(&Profile::ALL, async |bench, _| {
        let report = check(&bench).await;
        let replayed = check_recording(&report.recording.to_string()).await;
        assert_eq!(lacks(&replayed), lacks(&report));
    })
    .await;
}

/// As in `Intel` of Cray-HPE/csm-redfish-interface-emulator, mockups.
#[tokio::test(start_paused = true)]
async fn a_serial_in_the_path_of_the_system_is_not_recorded() {
    let whole = serde_json::json!({"format": 1, "resources": Profile::Lenovo.build().resources});
    let report = check_recording(
        &whole
            .to_string()
            .replace("Systems/1", &format!("Systems/{SERIAL}")),
    )
    .await;
    let recording = report.recording.to_string();
    assert!(!recording.contains(SERIAL));
    assert_eq!(lacks(&check_recording(&recording).await), lacks(&report));
}

#[tokio::test(start_paused = true)]
async fn a_check_shows_when_passwords_expire_and_how_often_they_may_change() {
    let detail = |report: &BmcCheckReport| {
        let mut findings = report.features.iter();
        findings
            .find(|finding| finding.feature == "password")
            .unwrap()
            .detail
            .clone()
    };
    let bench = Bench::start(Profile::Lenovo.build()).await;
    assert_eq!(detail(&check(&bench).await), "by the account service");

    let policy = serde_json::json!({"Oem": {"Lenovo": {"PasswordExpirationPeriodDays": 90, "MinimumPasswordChangeIntervalHours": 24}}});
    bench.bmc().add(ACCOUNT_SERVICE, policy);
    let report = check(&bench).await;
    let told = detail(&report);
    assert!(
        told.contains("expire after 90 days") && told.contains("within 24 hours"),
        "{told}"
    );
    assert_eq!(
        detail(&check_recording(&report.recording.to_string()).await),
        told
    );
}
