//! Tests of `resource/upload.rs`.

use std::fs;
use std::path::PathBuf;

use muster_cli::test_support::resource_upload::items;

#[test]
fn a_directory_is_kept_below_the_path_and_one_file_as_it() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("os");
    fs::create_dir_all(root.join("boot/empty")).unwrap();
    for name in ["boot/vmlinuz", "boot/initrd.img", "notes"] {
        fs::write(root.join(name), name).unwrap();
    }
    std::os::unix::fs::symlink(&root, root.join("boot/round")).unwrap();
    let paths = |files: &[PathBuf], path| -> Vec<String> {
        let items = items(files, path).unwrap();
        items.into_iter().map(|item| item.path).collect()
    };
    assert_eq!(
        paths(std::slice::from_ref(&root), "debian/12/"),
        [
            "debian/12/boot/initrd.img",
            "debian/12/boot/vmlinuz",
            "debian/12/notes"
        ]
    );
    let notes = root.join("notes");
    assert_eq!(paths(std::slice::from_ref(&notes), "n"), ["n"]);
    let kernel = root.join("boot/vmlinuz");
    assert_eq!(
        paths(&[notes.clone(), kernel], "n"),
        ["n/notes", "n/vmlinuz"]
    );
    assert!(
        items(&[notes.clone(), notes], "n").is_err(),
        "the same twice"
    );
}
