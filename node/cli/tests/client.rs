//! The client alone, as people run it on a computer without a node.

#![allow(clippy::unwrap_used, missing_docs)]

#[path = "../../tests/common/built.rs"]
mod built;

use std::process::Command;

fn run(words: &str) -> (Option<i32>, String) {
    let dir = tempfile::tempdir().unwrap();
    let mut client = Command::new(built::program("muster-client"));
    client.env_clear().env("MUSTER_DATA_DIR", dir.path());
    let output = client.args(words.split(' ')).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat());
    (output.status.code(), text.unwrap())
}

#[test]
fn commands_that_need_a_node_name_the_full_program() {
    for words in [
        "serve --found",
        "node check",
        "backup --check b.tar",
        "restore b.tar --passphrase-file p",
    ] {
        let (code, text) = run(words);
        assert_eq!(code, Some(2), "{words}: {text}");
        assert!(text.contains("needs the full program"), "{words}: {text}");
    }
}

#[test]
fn other_commands_run() {
    let (code, text) = run("explain subnet");
    assert!(code == Some(0) && text.contains("cidr"), "{text}");
    let (code, text) = run("doctor --timeout 100ms");
    assert!(code == Some(5) && text.contains("cannot reach"), "{text}");
}
