//! `muster artifacts upload` on a terminal.
use std::fs;
use std::process::Command;

use crate::process::{Operator, said, serve, started};

/// Large enough for the bar to be drawn before it is done.
const SIZE: usize = 24 << 20;

#[test]
#[ignore = "needs script, for a terminal"]
fn an_upload_shows_how_far_it_is_on_a_terminal_only() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    let file = scratch.path().join("image");
    fs::write(&file, vec![7; SIZE]).unwrap();
    let upload = |path| {
        [
            "artifacts",
            "upload",
            file.to_str().unwrap(),
            "--path",
            path,
        ]
    };

    let unseen = operator.run(&upload("os/unseen"));
    assert!(unseen.status.success(), "{}", said(&unseen));
    assert_eq!(String::from_utf8_lossy(&unseen.stderr), "");

    let command = operator.command(&upload("os/seen"));
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<&str> = words.map(|word| word.to_str().unwrap()).collect();
    // It runs what it is given on a terminal of its own.
    let seen = Command::new("script")
        .args(["--quiet", "--return", "--command", &words.join(" ")])
        .arg("/dev/null")
        .env("TERM", "xterm")
        .output()
        .unwrap();
    let shown = String::from_utf8_lossy(&seen.stdout).into_owned();
    assert!(seen.status.success(), "{shown}");
    for wanted in ["reading os/seen", "sending os/seen", "/24.00 MiB"] {
        assert!(shown.contains(wanted), "no {wanted:?}: {shown}");
    }
    let kept = operator.run(&["artifacts", "get", "os/seen"]);
    let kept: serde_json::Value = serde_json::from_slice(&kept.stdout).unwrap();
    assert_eq!(kept["size"], SIZE);
}
