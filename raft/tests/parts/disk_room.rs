//! Tests of `disk/room.rs`.

use std::{fs, io};

use futures::FutureExt;
use muster_raft::test_support::internals::disk_room::{
    DiskSpace, ENOUGH, RESERVE, Room, check_for_artifact, check_for_start,
};

#[test]
fn a_disk_is_full_until_there_is_enough_room_and_not_for_a_moment_less() {
    let room = Room::default();
    // Left in MiB, and whether it is taken for full.
    for (left, full) in [
        (100, false),
        (48, false),
        (47, true),
        (63, true),
        (64, false),
        (60, false),
    ] {
        room.note(left << 20);
        assert_eq!(room.fault().is_some(), full, "{left}");
        assert_eq!(
            room.wait().now_or_never(),
            (!full).then_some(true),
            "{left}"
        );
    }
}

#[tokio::test]
async fn who_waits_goes_on_with_room_and_is_told_when_there_will_be_none() {
    let room = Room::default();
    room.note(0);
    assert!(room.fault().unwrap().contains("make room"));
    let waiting = tokio::spawn({
        let room = room.clone();
        async move { room.wait().await }
    });
    room.note(ENOUGH);
    assert!(waiting.await.unwrap());
    room.note(0);
    let waiting = tokio::spawn({
        let room = room.clone();
        async move { room.wait().await }
    });
    room.close();
    assert!(!waiting.await.unwrap());
}

#[test]
fn artifacts_leave_more_to_the_log_than_it_needs_to_go_on() {
    // Both stores may begin a new write-ahead log, and write a table, at the same time.
    const { assert!(RESERVE > ENOUGH + 4 * (36 << 20)) };
    let dir = tempfile::tempdir().unwrap();
    let DiskSpace { left, .. } = DiskSpace::of(dir.path()).unwrap();
    let refused = check_for_artifact(dir.path(), left).unwrap_err();
    assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
    assert!(refused.to_string().contains("make room"), "{refused}");
}

#[test]
fn a_start_needs_room_for_what_the_stores_write_once_more() {
    let dir = tempfile::tempdir().unwrap();
    assert!(check_for_start(dir.path()).is_ok());
    fs::create_dir(dir.path().join("log")).unwrap();
    let file = fs::File::create(dir.path().join("log/000007.log")).unwrap();
    // A hole: no room is taken by it.
    file.set_len(8 << 40).unwrap();
    let refused = check_for_start(dir.path()).unwrap_err().to_string();
    assert!(refused.contains("make room"), "{refused}");
}
