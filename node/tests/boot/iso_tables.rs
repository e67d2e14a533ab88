//! Which files are found in ISOs of all formats, and what is said about damaged ones.

use std::io::{self, Read as _};

use muster_iso::{Iso, IsoEntry, ReadAt, Table};
use rand::prelude::*;

use crate::support::iso::{Folder, UDF, WITH_UDF, XORRISO, position};

fn text(iso: &Iso, path: &str) -> Option<String> {
    iso.read(path)
        .unwrap()
        .map(|it| String::from_utf8(it).unwrap())
}

struct InMemory<'a>(&'a [u8]);

impl ReadAt for InMemory<'_> {
    fn fill(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.0
            .get(offset as usize..)
            .unwrap_or_default()
            .read_exact(buffer)
    }
}

fn table(image: &[u8]) -> Result<Table, String> {
    Table::of(&InMemory(image), image.len() as u64).map_err(|error| error.to_string())
}

#[track_caller]
fn refused(image: &[u8], expected: &str) {
    let error = table(image).map(drop).expect_err(expected);
    assert!(error.contains(expected), "{expected}: {error}");
}

fn changed(image: &[u8], at: usize, bytes: &[u8]) -> Vec<u8> {
    [&image[..at], bytes, &image[at + bytes.len()..]].concat()
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn every_format_gives_its_files() {
    let long = format!("repodata/{}.xml", "n".repeat(230));
    let unix = [
        ".treeinfo",
        "a/b/c/d/e/f/g/h/i/j/deep",
        "grüße 日本",
        "Case",
        "case",
        &long,
    ];
    let windows = ["sources/A long name.wim", "grüße", "日本"];
    let many: Vec<String> = (0..200).map(|number| format!("pool/p{number}")).collect();
    for (maker, paths, ignores_case) in [
        (XORRISO, &unix[..], false),
        ("xorriso -as mkisofs -r -partition_offset 16", &unix, false),
        ("genisoimage -R -T", &unix, false),
        (WITH_UDF, &unix, false),
        (UDF, &windows, true),
        ("genisoimage -J", &windows, true),
        ("genisoimage", &["efi/boot/boot.cfg", "readme"], true),
    ] {
        let paths: Vec<&str> = many
            .iter()
            .map(String::as_str)
            .chain(paths.iter().copied())
            .collect();
        let folder = Folder::with(&paths);
        folder.write("empty", "");
        let iso = Iso::open(&folder.iso(maker)).expect(maker);
        assert_eq!((iso.volume(), iso.publisher()), ("Made up 1", "THE TESTS"));
        for path in paths {
            assert_eq!(text(&iso, path).as_deref(), Some(path), "{maker}");
        }
        assert_eq!(text(&iso, "empty").unwrap(), "", "{maker}");
        assert_eq!(iso.find("Pool/P1").is_some(), ignores_case, "{maker}");
        assert_eq!(iso.find("pool"), Some(IsoEntry::Folder), "{maker}");
        assert_eq!(iso.find("pool/p1/"), None, "{maker}");
    }
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn udf_needs_no_iso_9660() {
    let image = Folder::with(&["boot.wim"]).bytes(UDF);
    let table = table(&changed(&image, 16 * 2048, b"\0BEA01")).unwrap();
    assert_eq!(table.volume(), "Made up 1");
    assert!(table.find("boot.wim").is_some());
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn links_are_followed_inside_the_image_only() {
    let long = format!("{}/{}", "x".repeat(200), "y".repeat(200));
    let folder = Folder::with(&["dists/bookworm/Release", &long]);
    for (path, target) in [
        ("debian", "."),
        ("long", &long),
        ("dists/stable", "bookworm"),
        ("dists/file", "../debian/dists/./stable/Release"),
        ("dists/absolute", "/dists"),
        ("dists/root", "/"),
        ("dists/outside", "../../dists"),
        ("dists/circle", "circle/circle"),
        ("dists/dangling", "nothing"),
    ] {
        folder.link(path, target);
    }
    let iso = Iso::open(&folder.iso(XORRISO)).unwrap();
    for path in ["debian/dists/stable/Release", "dists/file"] {
        assert_eq!(text(&iso, path).unwrap(), "dists/bookworm/Release");
    }
    assert_eq!(text(&iso, "long").unwrap(), long);
    let names = iso.list("debian/dists").unwrap().into_iter().map(|it| it.0);
    assert_eq!(Vec::from_iter(names), ["bookworm", "file", "stable"]);
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn other_files_and_short_ones_are_told_apart() {
    for other in [&b""[..], b"<html>Not found</html>", &vec![7; 1 << 20]] {
        refused(other, "not an ISO");
    }
    for maker in [XORRISO, UDF] {
        let image = Folder::with(&["file"]).bytes(maker);
        for length in [17 * 2048, image.len() / 2, image.len() - 1] {
            refused(&image[..length], "cut short");
        }
    }
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn damage_is_named() {
    let image = Folder::with(&["folder/inner", "kernel"]).bytes(XORRISO);
    let (folder, file) = (
        position(&image, b"FOLDER") - 33,
        position(&image, b"KERNEL") - 33,
    );
    let name = position(&image, b"kernel");
    let root = &image[16 * 2048 + 158..][..4];
    let field = file + position(&image[file..], b"PX");
    let numbers = [field / 2048, field % 2048, 36].map(|it| (it as u64).to_le_bytes());
    let circle = [&b"CE\x24\x01"[..], &numbers.concat()].concat();
    for (at, bytes, expected) in [
        (
            folder + 2,
            root,
            "`/folder` is in two places, or inside itself",
        ),
        (folder + 2, &[1, 0, 0, 0], "a folder is blank"),
        (
            folder + 10,
            &[255; 4],
            "a folder has more than 67108864 bytes",
        ),
        (file + 2, &[255; 4], "cut short"),
        (file + 10, &[255; 4], "cut short"),
        (file + 25, &[128], "part of a large file is missing"),
        (file + 26, &[1], "`/kernel` is interleaved"),
        (file + 32, &[255], "shorter than its fields"),
        (field, b"ZF", "`/kernel` is compressed"),
        (field, &circle, "do not end"),
        (name, b"../", "no file may have"),
        (name, b"\0", "no file may have"),
        (name, b"\n", "no file may have"),
    ] {
        refused(&changed(&image, at, bytes), expected);
    }
    let twice = table(&changed(&image, name, b"folder")).unwrap();
    assert_eq!(twice.list("").unwrap(), [("folder", IsoEntry::Folder)]);
    let deep = Folder::with(&[&("d/".repeat(65) + "file")]);
    refused(&deep.bytes(XORRISO), "more than 64 levels");
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn no_damage_gives_a_panic_or_a_file_outside_the_image() {
    let folder = Folder::with(&["a/b/c/d/e/f/g/h/i/deep", "file", &"n".repeat(200)]);
    folder.link("link", "a/../file");
    let mut random = StdRng::seed_from_u64(1);
    for maker in [XORRISO, WITH_UDF] {
        let mut image = folder.bytes(maker);
        let used: Vec<usize> = (0..image.len() - 4)
            .filter(|at| !matches!(image[*at], 0 | b' '))
            .collect();
        for _ in 0..3000 {
            let at = used.choose(&mut random).unwrap() + random.random_range(0..4);
            let before = std::mem::replace(&mut image[at], random.random());
            for (_, entry) in table(&image).iter().flat_map(|it| it.list("").unwrap()) {
                if let IsoEntry::File(it) = entry {
                    assert!(
                        it.size == 0 || it.offset + it.size <= image.len() as u64,
                        "{maker}: {at}"
                    );
                }
            }
            image[at] = before;
        }
    }
}
