//! What `media add diskless` takes from an image. The cases are in `diskless.sh`.

use std::process::Command;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/media");

#[track_caller]
fn passes(case: &str) {
    let dir = tempfile::tempdir().unwrap();
    let output = Command::new("bash")
        .args([
            "-c",
            include_str!("diskless.sh"),
            "diskless.sh",
            SCRIPTS,
            case,
        ])
        .current_dir(dir.path())
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn the_initrd_has_the_drivers_that_the_image_would_load_and_no_file_of_the_host() {
    passes("vendors_drivers");
}

#[test]
fn the_initrd_follows_options_blacklists_and_soft_dependencies() {
    passes("settings");
}

#[test]
fn an_image_without_an_index_of_modules_is_refused() {
    passes("no_index");
}

#[test]
#[ignore = "needs the lab"]
fn an_image_with_sparse_files_and_acls_gives_the_same_squashfs_each_time() {
    passes("squashfs");
}
