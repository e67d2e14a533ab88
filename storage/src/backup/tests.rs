use std::io::{Read, Write as _};

use super::cipher::PIECE;
use super::*;
use crate::engine::{MemoryRows, Rows as _};
use muster_model::state::RowWrite;

const KEY: DataKey = [9; 32];

fn header(format: u32) -> Header {
    Header {
        format,
        version: "test".into(),
        cluster_id: Uuid::nil(),
        revision: Revision(7),
        applied: 1,
        at: Timestamp(1),
        digest: Digest::default(),
    }
}

/// A backup that is not encrypted. Its sections are read as those of any archive.
fn backup() -> Vec<u8> {
    let rows = MemoryRows::default();
    let writes: Vec<RowWrite> = (0..3000u32)
        .map(|number| RowWrite {
            key: number.to_be_bytes().to_vec(),
            value: Some(vec![7; 4000]),
        })
        .collect();
    rows.write(&writes, &[]).unwrap();
    let header = header(PLAIN_FORMAT);
    let mut writer = Writer::new(Vec::new());
    writer
        .section(HEADER, &serde_json::to_vec(&header).unwrap())
        .unwrap();
    writer.section(KEYS, b"keys").unwrap();
    writer.rows(&rows, |_, _| Ok(())).unwrap();
    writer.stream("artifacts/x", 5, &b"bytes"[..]).unwrap();
    writer.finish().unwrap()
}

fn check(bytes: &[u8]) -> Result<Header, BackupFileError> {
    read(bytes, None, |_, _| Ok(()))
}

fn read(
    bytes: &[u8],
    key: Option<&DataKey>,
    each: impl FnMut(&str, &mut dyn Read) -> Result<(), BackupFileError>,
) -> Result<Header, BackupFileError> {
    Reader::new(&mut Archive::new(bytes))?.read(key, each)
}

#[test]
fn what_was_written_is_read() {
    let bytes = backup();
    let mut names = Vec::new();
    let mut found = Vec::new();
    let header = read(&bytes, None, |name, contents| {
        names.push(name.to_owned());
        if name.starts_with(ROWS) {
            found.extend(rows(name, contents)?);
        }
        Ok::<_, BackupFileError>(())
    })
    .unwrap();
    assert_eq!(header.revision, Revision(7));
    assert_eq!(found.len(), 3000);
    assert!(found.is_sorted());
    assert!(found.iter().all(|(_, value)| *value == [7; 4000]));
    // There has to be more than one section, so that reading needs little memory.
    assert!(names.iter().any(|name| name == "rows/000001"), "{names:?}");
}

#[test]
fn a_file_that_is_shorter_than_announced_is_not_taken() {
    let mut writer = Writer::new(Vec::new());
    assert!(writer.stream("artifacts/x", 6, &b"bytes"[..]).is_err());
}

#[test]
fn damage_is_found_and_named() {
    let whole = backup();
    // Changes only contents: tar also fills up each section to blocks of 512 bytes, and adds two blocks at the end.
    let flip = |at: usize| {
        let mut bytes = whole.clone();
        bytes[at] ^= 1;
        check(&bytes).unwrap_err()
    };
    let at = |text: &[u8]| {
        let mut windows = whole.windows(text.len());
        windows.position(|window| window == text).unwrap()
    };
    let rows = flip(at(&[7; 100]) + 50);
    assert!(
        matches!(&rows, BackupFileError::Damaged { section, .. } if section == "rows/000000"),
        "{rows}"
    );
    let keys = flip(at(b"keys\0"));
    assert!(keys.to_string().contains("keys.json"), "{keys}");
    let bytes = flip(at(b"bytes\0"));
    assert!(bytes.to_string().contains("artifacts/x"), "{bytes}");
    let sums = flip(at(b"  keys.json\n") - 1);
    assert!(sums.to_string().contains("SHA256SUMS"), "{sums}");
    for name in [&b"rows/000000"[..], b"artifacts/x\0", b"END\0"] {
        flip(at(name));
    }
}

#[test]
fn a_backup_that_is_cut_short_is_refused_wherever_it_is_cut() {
    let whole = backup();
    let end = whole.len() - 1024;
    let cuts = (0..end).step_by(end / 20 + 1);
    for cut in cuts.chain([1, 511, 512, 513, 1024]) {
        check(&whole[..cut]).unwrap_err();
    }
    let header = &whole[512..1024];
    let length = header.iter().position(|octet| *octet == 0).unwrap();
    let mut small = Writer::new(Vec::new());
    small.section(HEADER, &header[..length]).unwrap();
    small.section(KEYS, b"keys").unwrap();
    let small = small.finish().unwrap();
    check(&small).unwrap();
    for cut in 0..small.len() - 1024 - 512 {
        check(&small[..cut]).unwrap_err();
    }
    let why = check(&whole[..end / 2]).unwrap_err();
    assert!(matches!(why, BackupFileError::Truncated(_)), "{why}");
}

#[test]
fn what_is_no_backup_or_a_newer_one_says_so() {
    assert!(matches!(check(b"").unwrap_err(), BackupFileError::Other(_)));
    assert!(matches!(
        check(&[b'x'; 5000]).unwrap_err(),
        BackupFileError::Other(_)
    ));
    let mut writer = Writer::new(Vec::new());
    writer.section(HEADER, br#"{"format": 3}"#).unwrap();
    let newer = writer.finish().unwrap();
    assert!(matches!(
        check(&newer).unwrap_err(),
        BackupFileError::Newer(3)
    ));
}

/// An encrypted backup with one artifact. The archive in it is filled up to `length`.
fn encrypted(artifact: &[u8], length: usize) -> Vec<u8> {
    let mut inner = Writer::new(Vec::new());
    inner.section("artifacts/x", artifact).unwrap();
    let mut inner = inner.finish().unwrap();
    assert!(inner.len() <= length);
    inner.resize(length, 0);
    let mut file = Encrypting::new(Vec::new(), &header(FORMAT), b"keys", &KEY).unwrap();
    file.write_all(&inner).unwrap();
    file.finish().unwrap()
}

/// The contents of all encrypted sections.
fn decrypted(bytes: &[u8], key: &DataKey) -> Result<Vec<u8>, BackupFileError> {
    let mut found = Vec::new();
    read(bytes, Some(key), |_, contents| {
        contents.read_to_end(&mut found)?;
        Ok(())
    })?;
    Ok(found)
}

#[test]
fn only_the_key_reads_an_encrypted_backup_wherever_its_last_piece_ends() {
    let artifact = b"marker".repeat(1000);
    for length in [20_000, PIECE - 1, PIECE, PIECE + 1] {
        let bytes = encrypted(&artifact, length);
        assert_eq!(decrypted(&bytes, &KEY).unwrap(), artifact, "{length}");
        decrypted(&bytes, &[8; 32]).unwrap_err();
        assert!(!bytes.windows(6).any(|it| it == b"marker"), "{length}");
        let why = check(&bytes).unwrap_err();
        assert!(matches!(why, BackupFileError::Encrypted(_)), "{why}");
    }
}

#[test]
fn an_encrypted_backup_that_is_cut_short_is_refused_with_and_without_its_key() {
    let bytes = encrypted(&vec![7; 2 * PIECE], 2 * PIECE + 20_000);
    for cut in [PIECE / 2, 2 * PIECE, bytes.len() - 2048] {
        let cut = &bytes[..cut];
        for why in [check(cut).unwrap_err(), decrypted(cut, &KEY).unwrap_err()] {
            assert!(matches!(why, BackupFileError::Truncated(_)), "{why}");
        }
    }
}

/// Writes a backup again with right checksums, after `change` has changed the contents of its sections.
fn rewritten(bytes: &[u8], change: fn(&mut Vec<Vec<u8>>)) -> Vec<u8> {
    let mut archive = Archive::new(bytes);
    let entries = archive.entries().unwrap();
    let mut sections = Vec::from_iter(entries.map(|entry| whole(entry.unwrap()).unwrap()));
    sections.truncate(sections.len() - [SUMS, END].len());
    change(&mut sections);
    let pieces = (0..sections.len()).map(|number| format!("{ENCRYPTED}{number:06}"));
    let names = [HEADER, KEYS].map(str::to_owned).into_iter().chain(pieces);
    let mut writer = Writer::new(Vec::new());
    for (name, contents) in names.zip(&sections) {
        writer.section(&name, contents).unwrap();
    }
    writer.finish().unwrap()
}

#[test]
fn a_change_is_found_although_the_checksums_are_right() {
    type Change = fn(&mut Vec<Vec<u8>>);
    // The header, the keys, two full pieces and an empty one.
    let bytes = encrypted(&vec![7; PIECE], 2 * PIECE);
    decrypted(&rewritten(&bytes, |_| ()), &KEY).unwrap();
    let cases: [(Change, &str); 8] = [
        (|all| all[0].push(b' '), "encrypted/000000"),
        (|all| all[3][100] ^= 1, "encrypted/000001"),
        (|all| all[3].push(0), "encrypted/000001"),
        (|all| all[3].truncate(100), "encrypted/000001"),
        (|all| all.swap(2, 3), "encrypted/000000"),
        (|all| drop(all.remove(3)), "encrypted/000001"),
        (|all| all.truncate(4), "encrypted/000002"),
        (|all| all.push(Vec::new()), "encrypted/000003"),
    ];
    for (number, (change, expected)) in cases.into_iter().enumerate() {
        let why = decrypted(&rewritten(&bytes, change), &KEY).unwrap_err();
        assert!(
            matches!(&why, BackupFileError::Damaged { section, .. } if section == expected),
            "case {number}: {why}"
        );
    }
}

#[test]
fn the_keys_of_an_encrypted_backup_open_no_data_that_is_not_encrypted() {
    let why = decrypted(&backup(), &KEY).unwrap_err();
    assert!(matches!(why, BackupFileError::Damaged { .. }), "{why}");
}
