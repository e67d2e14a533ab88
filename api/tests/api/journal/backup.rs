//! A backup shows nothing of the site without its passphrase: no row, no artifact and no entry of the journal.

use std::fs;

use muster_storage::journal::{ActEnding, Stream};
use muster_storage::{Command, journal_file};
use serde_json::json;

use super::{act, seal};
use crate::common::Api;

const MARKER: &str = "marker-of-the-site";

fn has_marker(bytes: &[u8]) -> bool {
    bytes
        .windows(MARKER.len())
        .any(|it| it == MARKER.as_bytes())
}

/// Unpacks from wherever gzip could begin.
fn has_packed_marker(bytes: &[u8]) -> bool {
    (0..bytes.len())
        .filter(|at| bytes[*at..].starts_with(&[0x1f, 0x8b]))
        .filter_map(|at| journal_file::unpack(&bytes[at..]).ok())
        .flatten()
        .any(|entry| has_marker(&entry))
}

#[tokio::test]
async fn a_marker_in_the_site_is_nowhere_in_its_backup() {
    let api = Api::new().await;
    let profile = json!({"kind": "profile", "name": MARKER, "params": {"note": MARKER}});
    api.apply(&json!([profile])).await.expect(200);
    let url = format!("/api/v1/artifacts/{MARKER}");
    let stored = api.call("PUT", &url, &[], MARKER).await;
    assert!(stored.text.contains("sha256"), "{}", stored.text);
    let refusal = act("ann", MARKER, ActEnding::Refused);
    api.propose(Command::Note(vec![refusal])).await;
    let journal = seal(&api, Stream::Refusals, |_| ()).await;

    let url = "/api/v1/cluster/backup?artifacts=true";
    let passphrase = ["muster-passphrase: Y29ycmVjdCBob3JzZQ=="];
    let backup = api.call("GET", url, &passphrase, "").await.expect(200);
    assert!(!has_marker(&backup.bytes));
    assert!(!has_packed_marker(&backup.bytes));

    // The passphrase brings it all back, and then the same search finds it.
    let dir = tempfile::tempdir().unwrap();
    let (file, data) = (dir.path().join("backup"), dir.path().join("data"));
    fs::write(&file, &backup.bytes).unwrap();
    let mut artifact = None;
    muster_raft::restore(&file, &data, "correct horse", "new", |state| {
        artifact = state.artifact(MARKER).map(|it| it.sha256);
        Vec::new()
    })
    .unwrap();
    let blob = |name: &str| fs::read(data.join("artifacts").join(&name[..2]).join(name));
    assert!(has_marker(&blob(&artifact.unwrap().to_string()).unwrap()));
    let packed = blob(&journal.sha256.to_string()).unwrap();
    assert!(has_packed_marker(&packed));
}
