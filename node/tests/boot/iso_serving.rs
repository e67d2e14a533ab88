//! What a node serves below `/media/`.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;

use muster_storage::Command;
use muster_storage::model::{Sha256, TimelineStep};
use serde_json::json;
use sha2::Digest as _;
use tokio::io::AsyncReadExt as _;

use crate::support::http::BootHttpConnection;
use crate::support::iso::{Folder, WITH_UDF, XORRISO, position};
use crate::support::{BootTestSite, MAC, UUID, tftp, until};

const PACKAGE: &str = "pool/g++_1:2~rc^1 ü%.deb";
const MARKUP: &str = "pool/<b>&\"#?/x";

/// A site with the ISO `dvd` and the medium `net`, which has single files. Also the bytes of the ISO and their digest.
async fn site() -> (BootTestSite, Vec<u8>, Sha256) {
    let folder = Folder::with(&[".treeinfo", "EFI/grub.cfg", "kernel", PACKAGE, MARKUP]);
    folder.write("empty", "");
    folder.write("install.img", &stage());
    let (site, image) = (BootTestSite::new().await, folder.bytes(XORRISO));
    let sha256 = site.artifact("isos/dvd", &image).await;
    site.artifact("files/linux", b"linux").await;
    site.apply(r#"{"medium": {"name": "dvd", "iso": "isos/dvd"}}"#)
        .await;
    site.apply(r#"{"medium": {"name": "net", "files": {"boot/linux": "files/linux"}}}"#)
        .await;
    (site, image, sha256)
}

/// More than is sent in one piece.
fn stage() -> String {
    (0..250_000).map(|number| number.to_string()).collect()
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn files_are_served_by_http_and_tftp() {
    let (site, image, sha256) = site().await;
    let server = tftp::serve(&site).await;
    let mut connection = BootHttpConnection::open(site.address).await;
    for (path, expected) in [
        ("/media/dvd/.treeinfo", &b".treeinfo"[..]),
        ("/media/dvd/install.img", stage().as_bytes()),
        ("/media/dvd/empty", b""),
        ("//media//dvd/.//EFI/grub.cfg", b"EFI/grub.cfg"),
        (
            "/media/dvd/pool/g++_1:2~rc^1%20ü%25.deb",
            PACKAGE.as_bytes(),
        ),
        (
            "/media/dvd/pool/g%2b%2B_1%3a2%7erc%5e1%20%C3%BC%25.deb",
            PACKAGE.as_bytes(),
        ),
        (&format!("/media/dvd/kernel?sha256={sha256}"), b"kernel"),
        (&format!("/media/dvd.iso?sha256={sha256}"), &image),
        ("/media/net/boot/linux", b"linux"),
    ] {
        let head = connection.send("HEAD", path, &[], b"").await;
        assert_eq!(
            head.header("content-length"),
            expected.len().to_string(),
            "{path}"
        );
        assert!(
            connection.send("GET", path, &[], b"").await.body == expected,
            "{path}"
        );
        let mut client = tftp::TftpTestClient::new(server).await;
        let read = client
            .read(path, "blksize 1468 windowsize 16", |_| false)
            .await;
        assert!(read.unwrap() == expected, "{path}");
    }
    for path in [
        "media/",
        "media/dvd/pool/",
        "media/dvd/pool",
        "media/dvd/none",
    ] {
        let mut client = tftp::TftpTestClient::new(server).await;
        assert_eq!(client.read(path, "", |_| false).await, Err(1), "{path}");
    }
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn ranges_and_tags_are_those_of_the_file() {
    let (site, ..) = site().await;
    let tag = site
        .get("/media/dvd/kernel")
        .await
        .header("etag")
        .to_owned();
    assert_ne!(site.get("/media/dvd/.treeinfo").await.header("etag"), tag);
    for (header, status, body) in [
        ("Range: bytes=1-2", 206, "er"),
        ("Range: bytes=3-9999", 206, "nel"),
        ("Range: bytes=-9999", 206, "kernel"),
        ("Range: bytes=6-", 416, ""),
        (&format!("If-None-Match: {tag}"), 304, ""),
    ] {
        let answer = site.send("GET", "/media/dvd/kernel", &[header], b"").await;
        assert_eq!(
            (answer.status, answer.body),
            (status, body.into()),
            "{header}"
        );
    }
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn a_missing_file_needs_no_quorum_but_a_missing_medium_does() {
    let (site, ..) = site().await;
    let pinned = ["dvd/kernel", "dvd.iso", "net/boot/linux"]
        .map(|it| format!("{it}?sha256={}", "ab".repeat(32)));
    for unknown in [404, 503] {
        for path in [
            "dvd/updates.img",
            "dvd/none/",
            "dvd/kernel/",
            "dvd/../net/",
            "net/boo",
            "net.iso",
        ] {
            let answer = site.send("HEAD", &format!("/media/{path}"), &[], b"").await;
            assert_eq!(answer.status, 404, "{path}");
            assert_ne!(answer.header("content-length"), "", "{path}");
        }
        for path in pinned
            .iter()
            .map(String::as_str)
            .chain(["none/kernel", "none.iso"])
        {
            assert_eq!(
                site.get(&format!("/media/{path}")).await.status,
                unknown,
                "{path}"
            );
        }
        assert_eq!(site.get("/media/dvd/kernel").await.ok_text(), "kernel");
        site.cluster.stop().await;
    }
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn folders_are_listed_and_names_stay_text() {
    let (site, ..) = site().await;
    let markup = "%3Cb%3E%26%22%23%3F";
    for (path, link, text) in [
        ("/media", "dvd.iso", "dvd.iso"),
        ("/media", "net/", "net/"),
        ("/media/net", "boot/", "boot/"),
        ("/media/net/boot", "linux", "linux"),
        ("/media/dvd", "pool/", "pool/"),
        (
            "/media/dvd/pool",
            &format!("{markup}/"),
            "&lt;b&gt;&amp;\"#?/",
        ),
        (&format!("/media/dvd/pool/{markup}"), "x", "x"),
    ] {
        let moved = site.get(path).await;
        assert_eq!(
            (moved.status, moved.header("location")),
            (301, &*format!("{path}/"))
        );
        let page = site.get(moved.header("location")).await.ok_text();
        assert!(
            page.contains(&format!("<a href=\"{link}\">{text}</a>")),
            "{page}"
        );
        assert!(!page.contains("<b>"), "{page}");
    }
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn loaders_may_be_below_media() {
    let (site, ..) = site().await;
    site.lab().await;
    for folder in ["media", "media/own", "media/dvd"] {
        site.artifact(&format!("{folder}/pxelinux.0"), b"loader")
            .await;
        assert_eq!(
            site.get(&format!("/{folder}/pxelinux.0")).await.ok_text(),
            "loader"
        );
        for name in ["pxelinux.cfg/01-52-54-00-00-00-50", "autoexec.ipxe"] {
            let script = site.get(&format!("/{folder}/{name}")).await.ok_text();
            assert!(script.contains("m1"), "{script}");
        }
    }
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn nothing_of_a_damaged_iso_is_used_after_its_repair() {
    let (site, image, sha256) = site().await;
    let blobs = site.cluster.blobs();
    blobs.remove(&sha256).unwrap();
    let mut damaged = image.clone();
    damaged[position(&image, b"kernel")] = 0;
    fs::write(blobs.path(&sha256), damaged).unwrap();
    blobs.list().unwrap();
    let answer = site.get("/media/dvd/kernel").await;
    assert_eq!(answer.status, 500);
    assert!(String::from_utf8_lossy(&answer.body).contains("it is damaged"));

    blobs.set_aside(&sha256).unwrap();
    assert_eq!(site.get("/media/dvd/kernel").await.status, 503);
    site.artifact("isos/again", &image).await;
    assert_eq!(site.get("/media/dvd/kernel").await.ok_text(), "kernel");

    // An open file would keep its room on the disk.
    blobs.remove(&sha256).unwrap();
    until("the ISO is closed", || {
        let open = fs::read_dir("/proc/self/fd").unwrap().flatten();
        let mut open = open.flat_map(|it| fs::read_link(it.path()));
        !open.any(|it| {
            it.starts_with(site.dir.path()) && it.to_string_lossy().contains(&sha256.to_string())
        })
    })
    .await;
}

#[tokio::test]
#[ignore = "needs xorriso or genisoimage"]
async fn many_packages_are_one_step_of_an_install() {
    let (site, ..) = site().await;
    site.lab().await;
    site.apply(r#"{"bootenv": {"name": "deb", "kernel": "lab/vmlinuz", "installs": true}}"#)
        .await;
    let (machine, bootenv) = (UUID.parse().unwrap(), "deb".to_owned());
    site.propose(Command::OrderInstall {
        machine,
        bootenv,
        attempts: None,
    })
    .await;
    site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    for path in ["/media/dvd/kernel", "/media/dvd/.treeinfo"].repeat(50) {
        site.get(path).await.ok_text();
    }
    // Facts are written in their order.
    site.get("/artifacts/lab/vmlinuz").await.ok_text();
    let facts = || {
        site.cluster
            .read(|state| state.timeline(machine).unwrap().facts.clone())
    };
    until("the last fact", || {
        facts()
            .iter()
            .any(|it| matches!(it.step, TimelineStep::Kernel { .. }))
    })
    .await;
    let files = facts().into_iter().filter_map(|fact| match fact.step {
        TimelineStep::File { path } => Some((path, fact.times)),
        _ => None,
    });
    assert_eq!(Vec::from_iter(files), [("media/dvd/".to_owned(), 1)]);
}

const LARGE: u64 = 5 << 30;
/// The large file is zeros, but each part of this size ends in 8 bytes with their own offset.
const PART: u64 = 256 << 20;
const LARGE_SHA256: &str = "4d34a57bb3b3d3a37b8a591d61a051b5804766566ef273a55973ed146032bedc";

/// Serves the large file from an ISO. The ISO is moved into the node's store under a made-up digest, because an upload
/// would write all its zeros to the disk.
async fn site_with_large_file(maker: &str) -> BootTestSite {
    let folder = Folder::with(&["next"]);
    folder.write("empty", "");
    let large = File::create(folder.path().join("large")).unwrap();
    for at in (1..=LARGE / PART).map(|part| part * PART - 8) {
        large.write_all_at(&at.to_be_bytes(), at).unwrap();
    }
    let iso = folder.iso(maker);
    let (site, sha256, size) = (
        BootTestSite::new().await,
        Sha256([5; 32]),
        iso.metadata().unwrap().len(),
    );
    let place = site.cluster.blobs().path(&sha256);
    fs::create_dir_all(place.parent().unwrap()).unwrap();
    fs::rename(iso, place).unwrap();
    site.cluster.blobs().list().unwrap();
    site.apply(&json!({"artifact": {"path": "dvd", "sha256": sha256, "size": size}}).to_string())
        .await;
    site.apply(r#"{"medium": {"name": "dvd", "iso": "dvd"}}"#)
        .await;
    assert_eq!(site.get("/media/dvd/next").await.ok_text(), "next");
    assert_eq!(site.get("/media/dvd/empty").await.ok_text(), "");
    site
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn a_file_of_5_gib_has_the_right_digest() {
    let site = site_with_large_file(XORRISO).await;
    let mut connection = BootHttpConnection::open(site.address).await;
    connection
        .begin("GET", "/media/dvd/large", &["Connection: close"], b"")
        .await;
    assert_eq!(connection.answer("HEAD").await.status, 200);
    let (mut digest, mut buffer) = (sha2::Sha256::new(), vec![0; 1 << 20]);
    while let length @ 1.. = connection.0.read(&mut buffer).await.unwrap() {
        digest.update(&buffer[..length]);
    }
    assert_eq!(hex::encode(digest.finalize()), LARGE_SHA256);
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn udf_has_the_size_of_a_file_of_5_gib_where_iso_9660_is_wrong() {
    let site = site_with_large_file(WITH_UDF).await;
    let end = site
        .send("GET", "/media/dvd/large", &["Range: bytes=-8"], b"")
        .await;
    assert_eq!(end.body, (LARGE - 8).to_be_bytes());
}
