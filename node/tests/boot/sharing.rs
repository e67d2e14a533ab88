//! What a node does for machines that download an image: the digests of its pieces, and the advice on a source.

use muster_agent_protocol::download::{DownloadAdvice, DownloadProgress};
use muster_storage::model::{Sha256, TimelineStep};

use crate::support::{BootTestSite, MAC, UUID, until};

const PIECE: usize = 64 << 10;

/// A site, and the token of its machine.
async fn site() -> (BootTestSite, String) {
    let site = BootTestSite::new().await;
    site.lab().await;
    site.apply(r#"{"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "kernel_args": "token={{ machine.token }}"}}"#)
        .await;
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    let token = script
        .split_whitespace()
        .find_map(|word| word.strip_prefix("token="));
    (site, token.unwrap().to_owned())
}

async fn report(
    site: &BootTestSite,
    token: &str,
    progress: &DownloadProgress,
) -> Result<DownloadAdvice, u16> {
    let path = format!("/machines/{UUID}/t/{token}/download-progress");
    let answer = site
        .send("POST", &path, &[], &serde_json::to_vec(progress).unwrap())
        .await;
    serde_json::from_slice(&answer.body).map_err(|_| answer.status)
}

#[tokio::test]
async fn only_public_files_that_are_whole_have_the_digests_of_their_pieces() {
    let (site, token) = site().await;
    let image = Vec::from_iter((0..2 * PIECE + 7).map(|at| (at % 251) as u8));
    site.artifact("image", &image).await;
    let expected = Vec::from_iter(image.chunks(PIECE).flat_map(|piece| Sha256::of(piece).0));
    assert_eq!(site.get("/.pieces/artifacts/image").await.body, expected);

    let private = format!("/.pieces/machines/{UUID}/t/{token}/meta-data");
    assert_eq!(site.get(&private).await.status, 404);
    let sha256 = site.artifact("damaged", b"right").await;
    let file = site.cluster.blobs().path(&sha256);
    std::fs::remove_file(&file).unwrap();
    std::fs::write(file, "wrong").unwrap();
    assert_eq!(site.get("/.pieces/artifacts/damaged").await.status, 409);
}

#[tokio::test]
async fn a_machine_shares_with_its_token_unless_that_is_turned_off() {
    let (site, token) = site().await;
    let progress = DownloadProgress::default();
    assert_eq!(report(&site, "wrong", &progress).await, Err(403));
    assert!(report(&site, &token, &progress).await.unwrap().shares);
    site.apply(r#"{"settings": {"no_image_sharing": true}}"#)
        .await;
    assert!(!report(&site, &token, &progress).await.unwrap().shares);
}

#[tokio::test]
async fn a_download_is_one_step_of_the_timeline() {
    let (site, token) = site().await;
    let peer = Some([127, 0, 0, 2].into());
    for received in [3, 10] {
        let progress = DownloadProgress {
            path: "/media/os/root.squashfs".to_owned(),
            size: 10,
            received,
            rate: Some(1),
            average_rate: 2,
            main_peer: peer,
            is_last: received == 10,
            ..DownloadProgress::default()
        };
        report(&site, &token, &progress).await.unwrap();
        let downloads = || {
            let timeline = site
                .cluster
                .read(|state| state.timeline(UUID.parse().unwrap()).cloned());
            let facts = timeline.into_iter().flat_map(|it| it.facts);
            Vec::from_iter(facts.filter_map(|fact| match fact.step {
                TimelineStep::Download(it) => {
                    Some((it.received, it.peer, it.bytes_per_sec, fact.times))
                }
                _ => None,
            }))
        };
        until("the step", || downloads() == [(received, peer, 2, 1)]).await;
        // Another step comes between the reports.
        site.get("/artifacts/lab/initrd.img").await.ok_text();
    }
}

#[tokio::test]
async fn a_diskless_machine_shares_at_each_boot_and_its_os_does_not() {
    let (site, token) = site().await;
    site.apply(r#"{"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "diskless": true}}"#)
        .await;
    let last_step = || {
        site.cluster.read(|state| {
            Some(
                state
                    .timeline(UUID.parse().unwrap())?
                    .facts
                    .last()?
                    .step
                    .clone(),
            )
        })
    };
    let first = DownloadProgress {
        path: "/media/os/root.squashfs".to_owned(),
        size: 10,
        ..DownloadProgress::default()
    };
    let last = DownloadProgress {
        received: 10,
        is_last: true,
        ..first.clone()
    };
    for _ in 0..2 {
        site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
        until("the script", || {
            matches!(last_step(), Some(TimelineStep::Script { .. }))
        })
        .await;
        assert!(report(&site, &token, &first).await.unwrap().shares);
        report(&site, &token, &last).await.unwrap();
        until("the download", || {
            matches!(last_step(), Some(TimelineStep::Download(_)))
        })
        .await;
        assert!(!report(&site, &token, &first).await.unwrap().shares);
    }
}
