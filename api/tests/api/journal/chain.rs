//! What `audit verify` finds, and what still works when a file is lost.

use std::fs;

use muster_raft::Backup;
use muster_storage::Timestamp;
use muster_storage::journal::{ActEnding, JournalEntry, Stream};

use super::{column, note, page, seal, verified};
use crate::common::Api;

async fn problems(api: &Api, query: &str) -> String {
    let report = api
        .get(&format!("/api/v1/audit/verify{query}"))
        .await
        .expect(200)
        .json();
    assert_eq!(report["whole"], false, "{query}: {report:#}");
    report["problems"].to_string()
}

fn backdate(stored: &mut Vec<u8>) {
    let entry = JournalEntry {
        at: Timestamp(1),
        ..JournalEntry::decode(stored).unwrap()
    };
    *stored = entry.encode().unwrap();
}

#[tokio::test]
async fn a_forged_entry_is_found_although_its_file_has_the_right_checksum() {
    type Forge = fn(&mut Vec<Vec<u8>>);
    let cases: [(Forge, &str); 7] = [
        (|all| backdate(&mut all[2]), "refusals-3 was changed"),
        (|all| backdate(&mut all[4]), "refusals-5 was changed"),
        (|all| drop(all.remove(0)), "refusals-1 is missing"),
        (|all| drop(all.remove(2)), "refusals-3 is missing"),
        (|all| all.truncate(4), "refusals-5 was changed or removed"),
        (|all| all.swap(1, 2), "refusals-2 is missing"),
        (|all| all[1].truncate(9), "refusals-2 is damaged"),
    ];
    for (forge, expected) in cases {
        let api = Api::new().await;
        note(&api, 5, ActEnding::Refused).await;
        seal(&api, Stream::Refusals, forge).await;
        let found = problems(&api, "").await;
        assert!(found.contains(expected), "{expected}: {found}");
    }
}

#[tokio::test]
async fn a_noted_head_tells_another_record_and_a_shorter_one() {
    let (api, other) = (Api::new().await, Api::new().await);
    note(&api, 5, ActEnding::Done).await;
    let query = format!("?head={}", verified(&api).await["head"].as_str().unwrap());
    seal(&api, Stream::Audit, |_| ()).await;
    assert_eq!(
        api.get(&format!("/api/v1/audit/verify{query}"))
            .await
            .json()["whole"],
        true
    );
    assert!(problems(&other, &query).await.contains("was cut off"));
    note(&other, 5, ActEnding::Done).await;
    assert!(problems(&other, &query).await.contains("another digest"));
    api.get("/api/v1/audit/verify?head=17").await.problem(400);
}

#[tokio::test]
async fn a_lost_file_is_reported_and_stops_neither_reading_nor_backups() {
    let dir = tempfile::tempdir().unwrap();
    let api = Api::new().await;
    let mut files = Vec::new();
    for _ in 0..3 {
        note(&api, 1, ActEnding::Refused).await;
        files.push(seal(&api, Stream::Refusals, |_| ()).await);
    }
    let path = api.cluster.blobs().path(&files[1].sha256);
    let good = fs::read(&path).unwrap();
    for fault in ["was changed", "is missing"] {
        match fault {
            "was changed" => fs::write(&path, vec![0; good.len()]).unwrap(),
            _ => fs::remove_file(&path).unwrap(),
        }
        let found = problems(&api, "").await;
        assert!(
            found.contains(fault) && found.contains("refusals-2 to"),
            "{found}"
        );
        let rest = page(&api, "outcome=refused").await;
        assert_eq!(column(&rest, "id"), ["refusals-3", "refusals-1"]);
        assert!(rest["lost"][0].as_str().unwrap().contains("refusals-2 to"));

        let passphrase = ["muster-passphrase: Y29ycmVjdCBob3JzZQ=="];
        let backup = api
            .call("GET", "/api/v1/cluster/backup", &passphrase, "")
            .await
            .expect(200);
        let file = dir.path().join("backup");
        fs::write(&file, backup.bytes).unwrap();
        assert_eq!(
            Backup::check(&file, Some("correct horse"))
                .unwrap()
                .journal_missing,
            files[1..2]
        );
    }
    fs::write(&path, good).unwrap();
    verified(&api).await;
}
