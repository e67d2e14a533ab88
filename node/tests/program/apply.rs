//! `muster apply`, as people and programs see it.

use std::fs;
use std::process::Output;

use crate::process::{muster, serve, started};

const SITE: &str = "\
kind: machine
name: m1
macs: ['52:54:00:00:00:50']
bootenv: rescu
labels: {rack: r1}
---
kind: bootenv
name: rescue
";

#[test]
fn a_site_file_is_applied_beside_other_peoples_changes() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let node = started(serve(&dir).arg("--found"), &dir);
    let file = scratch.path().join("site.yaml");
    let run = |arguments: &[&str]| -> Output {
        let mut command = muster();
        command.arg("--data-dir").arg(&dir).args(arguments);
        command.output().unwrap()
    };
    let apply = |arguments: &[&str], site: &str| {
        fs::write(&file, site).unwrap();
        let output = run(&[arguments, &["apply", "-f", file.to_str().unwrap()]].concat());
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        assert!(output.status.success(), "{}", text(&output.stderr));
        (text(&output.stdout), text(&output.stderr))
    };
    let (said, warned) = apply(&[], SITE);
    let expected = "KIND     KEY     RESULT\nbootenv  rescue  created\nmachine  m1      created\n";
    assert_eq!(said, expected);
    let warning =
        "muster: warning: machine `m1`: bootenv `rescu` does not exist; did you mean `rescue`?\n";
    assert_eq!(warned, warning);

    let label = run(&["machines", "label", "m1", "rack=r9", "owner=ann"]);
    assert!(label.status.success());
    let (said, told) = apply(&[], &SITE.replace("rescu\n", "rescue\n"));
    assert!(said.contains("bootenv  rescue  unchanged\n"), "{said}");
    assert!(
        said.contains("machine  m1      changed: bootenv, labels.rack\n"),
        "{said}"
    );
    assert!(
        told.contains("machine `m1`: others had changed labels.rack"),
        "{told}"
    );

    // What programs read has the fields that it always had.
    let (said, told) = apply(&["-o", "json"], &SITE.replace("rescu\n", "rescue\n"));
    let items: serde_json::Value = serde_json::from_str(&said).unwrap();
    let expected = serde_json::json!({"kind": "machine", "key": "m1", "created": false,
        "result": "unchanged", "fields": [], "over": [], "left": []});
    assert_eq!(items[1], expected);
    assert_eq!(told, "");
    assert_eq!(node.stop(), 0);
}
