//! Backup, restore and recovery as an operator does them: with the program, on directories.
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;

use crate::process::{Operator, serve, started};
use muster_cli::backup::check_sums;
use serde_json::Value;

fn done(dir: &Path, arguments: &[&str]) -> Value {
    let output = Operator::of(dir).run(arguments);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {said}");
    serde_json::from_slice(&output.stdout).unwrap_or_default()
}

fn refused(dir: &Path, arguments: &[&str], code: i32) -> String {
    let output = Operator::of(dir).run(arguments);
    assert_eq!(output.status.code(), Some(code), "{arguments:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn apply(dir: &Path, scratch: &Path, name: &str) {
    let file = scratch.join(format!("{name}.yaml"));
    fs::write(&file, format!("kind: profile\nname: {name}\n")).unwrap();
    done(dir, &["apply", "-f", file.to_str().unwrap()]);
}

fn profiles(dir: &Path) -> Vec<String> {
    let list = done(dir, &["profiles", "list"]);
    let list = list.as_array().unwrap().iter();
    list.map(|item| item["name"].as_str().unwrap().to_owned())
        .collect()
}

/// The node switches no machine until somebody says that it may.
fn waits_for_resume(dir: &Path) {
    let order = ["machines", "power", "off", "m1", "--no-wait"];
    let paused = refused(dir, &order, 4);
    assert!(paused.contains("muster cluster resume"), "{paused}");
    done(dir, &["cluster", "resume"]);
    done(dir, &[&order[..], &["--dry-run"]].concat());
}

#[test]
fn a_cluster_is_backed_up_restored_and_recovered() {
    let scratch = tempfile::tempdir().unwrap();
    let path = |name: &str| scratch.path().join(name);
    let (old, new) = (path("old"), path("new"));
    let (file, pass, wrong) = (path("backup"), path("passphrase"), path("wrong"));
    fs::write(&pass, "correct horse\n").unwrap();
    fs::write(&wrong, "battery staple\n").unwrap();
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    let (file_text, pass_text, wrong_text) = (text(&file), text(&pass), text(&wrong));

    let node = started(serve(&old).arg("--found"), &old);
    apply(&old, scratch.path(), "kept");
    let machine = "{kind: machine, name: m1, macs: ['52:54:00:00:00:01'], \
                   bmc: {address: 'ipmi://127.0.0.1:9', user: root, password: secret}}";
    fs::write(path("m1.yaml"), machine).unwrap();
    done(&old, &["apply", "-f", &text(&path("m1.yaml"))]);
    let kernel = path("vmlinuz");
    fs::write(&kernel, "kernel").unwrap();
    let upload = ["artifacts", "upload", kernel.to_str().unwrap()];
    done(&old, &[&upload[..], &["--path", "lab/vmlinuz"]].concat());
    let make = ["backup", &file_text, "--passphrase-file", &pass_text];
    let made = done(&old, &[&make[..], &["--artifacts"]].concat());
    assert_eq!(made["artifacts"]["included"], 1);
    apply(&old, scratch.path(), "late");
    assert_eq!(node.stop(), 0);
    // Nothing is left of one that could not be made, and the last one stays.
    let before = fs::read(&file).unwrap();
    refused(&old, &[&make[..], &["--timeout", "1s"]].concat(), 5);
    assert_eq!(fs::read(&file).unwrap(), before);
    let names = fs::read_dir(scratch.path()).unwrap();
    let mut names = names.map(|entry| entry.unwrap().file_name());
    assert!(!names.any(|name| name.to_string_lossy().starts_with(".backup")));

    // What the client alone checks before it keeps a backup.
    assert_eq!(check_sums(&file).unwrap()["revision"], made["revision"]);
    let mut changed = before.clone();
    let piece = changed.windows(10).position(|it| it == b"encrypted/");
    changed[piece.unwrap() + 1024] ^= 1;
    for damaged in [&changed[..], &before[..before.len() - 2048]] {
        fs::write(path("damaged"), damaged).unwrap();
        check_sums(&path("damaged")).unwrap_err();
        refused(&old, &["backup", "--check", &text(&path("damaged"))], 1);
    }

    let check = ["backup", "--check", &file_text];
    let checked = done(&old, &check);
    assert_eq!(checked["digest"], made["digest"]);
    assert_eq!(checked["encrypted"], true);
    assert_eq!(checked.get("rows"), None);
    let with = |pass| [&check[..], &["--passphrase-file", pass]].concat();
    assert_eq!(done(&old, &with(&pass_text)), made);
    refused(&old, &with(&wrong_text), 1);

    // A wrong passphrase creates not even the directories.
    let restore = ["restore", &file_text, "--passphrase-file", &wrong_text];
    let why = refused(&path("unused/data"), &restore, 1);
    assert!(why.contains("not the passphrase"), "{why}");
    assert!(!path("unused").exists());

    let restore = ["restore", &file_text, "--passphrase-file", &pass_text];
    let not_empty = refused(&old, &restore, 1);
    assert!(not_empty.contains("not empty"), "{not_empty}");
    fs::create_dir_all(new.join("restoring")).unwrap();
    assert!(refused(&new, &restore, 1).contains("was interrupted"));
    assert!(!serve(&new).arg("--found").status().unwrap().success());
    let log = fs::read_to_string(new.with_extension("log")).unwrap();
    assert!(log.contains("was interrupted"), "{log}");
    fs::remove_dir_all(&new).unwrap();
    fs::create_dir_all(new.join("lost+found")).unwrap();
    let restored = done(&new, &restore);
    fs::remove_dir(new.join("lost+found")).unwrap();
    assert_eq!(restored["artifacts_missing"], serde_json::json!([]));
    let node = started(&mut serve(&new), &new);
    crate::process::check_private(&new);
    let status = done(&new, &["cluster", "status"]);
    assert_eq!(status["cluster_id"], restored["cluster_id"]);
    assert_eq!(status["nodes"][0]["name"], "n1");
    assert_eq!(profiles(&new), ["kept"]);
    apply(&new, scratch.path(), "after");
    waits_for_resume(&new);
    // Not while it runs.
    let recover = ["node", "recover", "--i-know-writes-may-be-lost"];
    let running = refused(&new, &recover, 1);
    assert!(running.contains("still running"), "{running}");
    assert_eq!(node.stop(), 0);

    let asked = refused(&new, &recover[..2], 2);
    assert!(asked.contains("WRITES MAY BE LOST"), "{asked}");
    let recovered = done(&new, &recover);
    assert_ne!(recovered["cluster_id"], restored["cluster_id"]);
    assert!(
        Path::new(recovered["old_data"].as_str().unwrap())
            .join("log")
            .is_dir()
    );
    let node = started(&mut serve(&new), &new);
    assert_eq!(profiles(&new), ["after", "kept"]);
    waits_for_resume(&new);
    assert_eq!(node.stop(), 0);
}

#[test]
#[ignore = "needs root"]
fn a_recovery_by_root_leaves_all_files_to_their_owner() {
    const OWNER: u32 = 4711;
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("data");
    assert_eq!(started(serve(&dir).arg("--found"), &dir).stop(), 0);
    let mut chown = Command::new("chown");
    chown.args(["-R", &format!("{OWNER}:{OWNER}")]).arg(&dir);
    assert!(chown.status().unwrap().success());

    done(&dir, &["node", "recover", "--i-know-writes-may-be-lost"]);
    let mut unseen = vec![dir];
    while let Some(path) = unseen.pop() {
        let found = fs::symlink_metadata(&path).unwrap();
        assert_eq!((found.uid(), found.gid()), (OWNER, OWNER), "{path:?}");
        if found.is_dir() {
            let entries = fs::read_dir(&path).unwrap();
            unseen.extend(entries.map(|entry| entry.unwrap().path()));
        }
    }
}
