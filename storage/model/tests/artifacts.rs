//! The paths and the quota of artifacts.

use muster_model::command::PutMode;
use muster_model::{
    Artifact, ArtifactSettings, Command, Effect, Object, Rejection, Revision, Settings, Sha256,
    State, Timestamp,
};

use crate::site::entry;

fn put(state: &mut State, object: Object) -> Result<Effect, Rejection> {
    let mode = PutMode::Apply;
    let entry = entry(Timestamp(1), Command::Put { object, mode });
    let revision = Revision::new(state.revision().log_index() + 1, 0);
    let (outcome, _) = state.apply(revision, &entry).remove(0);
    outcome.result
}

fn limit(state: &mut State, quota: Option<u64>, most: u64) -> Result<Effect, Rejection> {
    let artifacts = ArtifactSettings {
        quota_bytes: quota,
        max_bytes: most,
        ..ArtifactSettings::default()
    };
    let settings = Settings {
        artifacts,
        ..Settings::default()
    };
    put(state, Object::Settings(Box::new(settings)))
}

fn upload(state: &mut State, path: &str, size: u64) -> Result<Effect, Rejection> {
    let artifact = Artifact {
        path: path.into(),
        sha256: Sha256([7; 32]),
        size,
        ..Artifact::default()
    };
    // The check in advance and the write have to agree.
    let advance = state.check_artifact(path, size);
    let room = state.artifact_room(path);
    assert_eq!(advance.is_ok(), size <= room, "{path} {size} {room}");
    let result = put(state, Object::Artifact(artifact));
    assert_eq!(advance.err(), result.clone().err(), "{path} {size}");
    result
}

#[test]
fn artifacts_keep_to_the_quota_and_none_is_larger_than_it_may_be() {
    let mut state = State::default();
    let full = |left| Err(Rejection::Quota { quota: 100, left });
    limit(&mut state, Some(100), 80).expect("settings");
    assert_eq!(
        upload(&mut state, "a", 81),
        Err(Rejection::TooLarge { limit: 80 })
    );
    assert!(upload(&mut state, "a", 80).is_ok());
    assert_eq!(upload(&mut state, "b", 21), full(20));
    assert!(upload(&mut state, "b", 20).is_ok());
    assert_eq!(upload(&mut state, "c", 1), full(0));
    assert!(upload(&mut state, "c", 0).is_ok());
    // An artifact that is replaced no longer counts.
    assert!(upload(&mut state, "b", 19).is_ok());
    assert!(upload(&mut state, "b", 20).is_ok());
    assert_eq!(upload(&mut state, "b", 21), full(0));
    // With a smaller quota, all artifacts stay and can be replaced by smaller ones.
    limit(&mut state, Some(10), 80).expect("settings");
    assert!(upload(&mut state, "a", 79).is_ok());
    assert!(upload(&mut state, "a", 80).is_err());
    limit(&mut state, None, 1000).expect("settings");
    assert!(upload(&mut state, "d", 1000).is_ok());
}

#[test]
fn no_path_leads_elsewhere() {
    let state = State::default();
    for path in [
        "", "/a", "a/", "a//b", "a/../b", "..", "a b", "a\\b", "a\0", "é",
    ] {
        let refused = state.check_artifact(path, 1);
        assert!(
            matches!(refused, Err(Rejection::Invalid { .. })),
            "{path:?}: {refused:?}"
        );
    }
    let longest = "a".repeat(255);
    assert!(state.check_artifact(&longest, 1).is_ok());
    assert!(state.check_artifact(&(longest + "a"), 1).is_err());
}
