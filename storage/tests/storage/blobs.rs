//! Content-addressed files are whole, verified, or not there.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;

use muster_storage::blobs::Blobs;
use muster_storage::model::{Sha256, Timestamp};
use uuid::Uuid;

/// SHA-256 of `abc` (FIPS 180-2, B.1).
const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

fn abc() -> Sha256 {
    ABC.parse().unwrap()
}

#[test]
fn finished_file_is_found_by_its_digest() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    assert_eq!(blobs.size(&abc()), None);
    let mut writer = blobs.writer().unwrap();
    writer.write(b"a").unwrap();
    writer.write(b"bc").unwrap();
    assert_eq!(blobs.size(&abc()), None, "not there before it is whole");
    assert_eq!(writer.finish(None).unwrap(), (abc(), 3));
    assert_eq!(blobs.size(&abc()), Some(3));
    assert_eq!(fs::read(blobs.path(&abc())).unwrap(), b"abc");
    assert_eq!(blobs.list().unwrap(), [abc()]);
    assert!(blobs.path(&abc()).ends_with(format!("artifacts/ba/{ABC}")));
}

#[test]
fn other_bytes_than_expected_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let mut writer = blobs.writer().unwrap();
    writer.write(b"abd").unwrap();
    let error = writer.finish(Some(abc())).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidData);
    assert!(blobs.list().unwrap().is_empty());
    assert_eq!(temporary_files(dir.path()), 0);
}

#[test]
fn dropped_writer_leaves_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let mut writer = blobs.writer().unwrap();
    writer.write(b"abc").unwrap();
    assert_eq!(temporary_files(dir.path()), 1);
    drop(writer);
    assert_eq!(temporary_files(dir.path()), 0);
    assert!(blobs.list().unwrap().is_empty());
}

#[test]
fn open_keeps_files_and_removes_what_a_crash_left() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let mut writer = blobs.writer().unwrap();
    writer.write(b"abc").unwrap();
    writer.finish(Some(abc())).unwrap();
    fs::write(dir.path().join("artifacts/tmp/17"), b"half").unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    assert_eq!(temporary_files(dir.path()), 0);
    assert_eq!(blobs.list().unwrap(), [abc()]);
}

#[test]
fn two_writers_of_the_same_bytes_both_succeed() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let (mut one, mut two) = (blobs.writer().unwrap(), blobs.clone().writer().unwrap());
    one.write(b"abc").unwrap();
    two.write(b"abc").unwrap();
    assert_eq!(one.finish(None).unwrap(), (abc(), 3));
    assert_eq!(two.finish(Some(abc())).unwrap(), (abc(), 3));
    assert_eq!(blobs.list().unwrap(), [abc()]);
}

#[test]
fn removed_file_is_gone_and_may_be_removed_again() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let mut writer = blobs.writer().unwrap();
    writer.write(b"abc").unwrap();
    writer.finish(None).unwrap();
    blobs.remove(&abc()).unwrap();
    blobs.remove(&abc()).unwrap();
    assert_eq!(blobs.size(&abc()), None);
    assert!(blobs.list().unwrap().is_empty());
}

#[test]
fn what_is_held_is_known_without_the_disk() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    assert!(blobs.held().is_empty());
    let before = blobs.held();
    let mut writer = blobs.writer().unwrap();
    writer.write(b"abc").unwrap();
    writer.finish(None).unwrap();
    assert_eq!(*blobs.held(), BTreeSet::from([abc()]));
    assert!(before.is_empty(), "what was told stays as it was");
    assert_eq!(
        *Blobs::open(dir.path()).unwrap().held(),
        BTreeSet::from([abc()])
    );
    // Taken away behind its back: known when it is looked for.
    fs::remove_file(blobs.path(&abc())).unwrap();
    assert!(blobs.list().unwrap().is_empty());
    assert!(blobs.held().is_empty());
}

#[test]
fn damaged_file_is_put_aside_and_may_come_back_whole() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let write = || {
        let mut writer = blobs.writer().unwrap();
        writer.write(b"abc").unwrap();
        writer.finish(None).unwrap();
    };
    write();
    fs::write(blobs.path(&abc()), b"abd").unwrap();
    let aside = blobs.set_aside(&abc()).unwrap();
    assert_eq!(fs::read(&aside).unwrap(), b"abd");
    assert_eq!(blobs.size(&abc()), None);
    assert!(blobs.held().is_empty() && blobs.list().unwrap().is_empty());
    assert_eq!(blobs.set_aside(&abc()).unwrap(), aside, "put aside already");
    write();
    let blobs = Blobs::open(dir.path()).unwrap();
    assert_eq!(blobs.list().unwrap(), [abc()]);
    blobs.clear_aside(Timestamp(0)).unwrap();
    assert!(aside.exists());
    blobs.clear_aside(Timestamp(u64::MAX)).unwrap();
    assert!(!aside.exists());
}

#[test]
fn partial_file_goes_on_after_a_restart_and_is_verified() {
    let dir = tempfile::tempdir().unwrap();
    let id = Uuid::from_u128(7);
    {
        let blobs = Blobs::open(dir.path()).unwrap();
        assert!(blobs.partials().unwrap().is_empty());
        let mut partial = blobs.begin_partial(id, b"note").unwrap();
        blobs.begin_partial(id, b"again").unwrap_err();
        partial.write(b"a").unwrap();
    }
    let blobs = Blobs::open(dir.path()).unwrap();
    assert_eq!(blobs.partials().unwrap(), [(id, b"note".to_vec())]);
    assert!(blobs.partial_written(id).unwrap() > Timestamp(0));
    let mut partial = blobs.resume_partial(id).unwrap();
    assert_eq!(partial.length(), 1);
    partial.write(b"b").unwrap();
    assert!(blobs.list().unwrap().is_empty());
    // Two octets of three.
    let short = partial.finish(abc()).unwrap_err();
    assert_eq!(short.kind(), ErrorKind::InvalidData);
    let mut partial = blobs.resume_partial(id).unwrap();
    partial.write(b"c").unwrap();
    partial.finish(abc()).unwrap();
    assert_eq!(*blobs.held(), BTreeSet::from([abc()]));
    // Its note tells what became of it until it is removed.
    assert_eq!(
        blobs.resume_partial(id).unwrap_err().kind(),
        ErrorKind::NotFound
    );
    assert_eq!(blobs.partials().unwrap().len(), 1);
    blobs.remove_partial(id).unwrap();
    blobs.remove_partial(id).unwrap();
    assert!(blobs.partials().unwrap().is_empty());
    assert_eq!(blobs.list().unwrap(), [abc()]);
}

#[test]
fn partial_file_without_its_note_is_removed() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let id = Uuid::from_u128(7);
    blobs.begin_partial(id, b"note").unwrap();
    let notes = dir.path().join("artifacts/partial");
    fs::remove_file(notes.join(format!("{id}.note"))).unwrap();
    fs::write(notes.join(format!("{id}.new")), b"no").unwrap();
    assert!(blobs.partials().unwrap().is_empty());
    assert_eq!(fs::read_dir(notes).unwrap().count(), 0);
}

#[test]
fn empty_file_is_a_file() {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    let (sha256, length) = blobs.writer().unwrap().finish(None).unwrap();
    assert_eq!((blobs.size(&sha256), length), (Some(0), 0));
}

fn temporary_files(dir: &std::path::Path) -> usize {
    fs::read_dir(dir.join("artifacts/tmp")).unwrap().count()
}
