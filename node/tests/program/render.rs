//! `muster render`: what a machine gets, and what would change.
use std::fs;
use std::process::Output;

use crate::process::{Operator, muster, said, serve, started};

const SITE: &str = "
kind: template
name: motd
contents: |
  {{ machine.name }}
  {{ params.color }}
---
kind: profile
name: blue
params: {color: blue}
---
kind: machine
name: m1
macs: ['52:54:00:00:00:50']
params: {color: red}
---
kind: machine
name: m2
macs: ['52:54:00:00:00:51']
profiles: [blue]
";

#[test]
fn who_forces_a_write_is_told_what_it_breaks() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(SITE);
    let machines = (0..60).map(|n| {
        format!(
            "---\nkind: machine\nname: n{n}\nmacs: ['52:54:00:00:01:{n:02x}']\nbootenv: lab\n\
             params: {{color: red}}\n"
        )
    });
    let lab = "kind: bootenv\nname: lab\nfiles: [{path: motd, template: motd}]\n";
    operator.apply(&machines.fold(lab.to_owned(), |all, one| all + &one));
    let file = scratch.path().join("broken.yaml");
    fs::write(
        &file,
        "kind: template\nname: motd\ncontents: '{{ params.none }}'\n",
    )
    .unwrap();
    let apply = ["apply", "-f", file.to_str().unwrap()];
    let refused = operator.run(&apply);
    assert!(!refused.status.success());
    let hint = String::from_utf8_lossy(&refused.stderr);
    assert!(hint.contains("write with --force"), "{hint}");
    let forced = operator.run(&[&apply[..], &["--force"]].concat());
    assert!(forced.status.success());
    let told = String::from_utf8_lossy(&forced.stderr).into_owned();
    assert!(told.contains("machine `n0`, files.motd: "), "{told}");
    assert!(told.contains("params.none"), "{told}");
    assert!(told.contains(" of the 60 machines"), "{told}");
}

#[test]
fn a_boot_that_is_refused_can_be_forced_as_the_hint_says() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(SITE);
    operator.apply("kind: bootenv\nname: lab\nfiles: [{path: motd, template: motd}]\n");
    operator.apply("kind: machine\nname: m3\nmacs: ['52:54:00:00:00:52']\n");
    let boot = ["machines", "boot", "m3", "--bootenv", "lab"];
    let hint = said(&operator.run(&boot));
    assert!(hint.contains("write with --force"), "{hint}");
    operator.done(&[&boot[..], &["--force"]].concat());
    let machine = operator.done(&["machines", "get", "m3"]);
    assert!(machine.contains(r#""bootenv": "lab""#), "{machine}");
}

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn what_would_change_is_shown_line_by_line() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(SITE);
    let render = |arguments: &[&str]| {
        let arguments: Vec<&str> = ["render", "m1", "motd"]
            .into_iter()
            .chain(arguments.iter().copied())
            .collect();
        operator.run(&arguments)
    };
    assert_eq!(text(&render(&[])), "m1\nred\n");

    let draft = scratch.path().join("draft");
    fs::write(&draft, "{{ machine.name }}\nbright {{ params.color }}\n").unwrap();
    let file = draft.to_str().unwrap();
    assert_eq!(text(&render(&["-f", file])), "m1\nbright red\n");
    let changes = text(&render(&["--diff", "-f", file]));
    let expected =
        format!("--- m1 motd\n+++ m1 motd ({file})\n@@ -1,2 +1,2 @@\n m1\n-red\n+bright red\n");
    assert_eq!(changes, expected);

    let changes = text(&render(&["--diff", "--from", "m2"]));
    let expected = "--- m2 motd\n+++ m1 motd\n@@ -1,2 +1,2 @@\n-m2\n-blue\n+m1\n+red\n";
    assert_eq!(changes, expected);

    fs::write(&draft, "{{ machine.name }}\n{{ params.color }}\n").unwrap();
    assert_eq!(
        text(&render(&["--diff", "-f", file])),
        "",
        "nothing changes"
    );
    let nothing = render(&["--diff"]);
    assert_eq!(nothing.status.code(), Some(2));
    fs::write(&draft, "{{ params.none }}").unwrap();
    let broken = render(&["--diff", "-f", file]);
    assert!(!broken.status.success() && text(&broken).is_empty());
    let said = String::from_utf8_lossy(&broken.stderr).into_owned();
    assert!(said.contains("params.none"), "{said}");
}

/// A process that is above its limit from the start fails now and then, whatever it renders.
#[test]
fn a_rendering_process_begins_below_its_memory_limit() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(SITE);
    operator.done(&["render", "m1", "motd"]);
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let mut all = processes.filter_map(|it| fs::read_to_string(it.path().join("status")).ok());
    let parent = format!("PPid:\t{}\n", node.0.id());
    let status = all.find(|it| it.contains(&parent)).unwrap();
    let mut words = status.split_whitespace().skip_while(|it| *it != "VmData:");
    let kib: u64 = words.nth(1).unwrap().parse().unwrap();
    assert!(kib < 128 << 10, "{status}");
}

#[test]
fn secrets_are_printed_as_a_list_or_as_one_value() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let operator = Operator::of(&dir);
    operator.apply(&format!(
        "{SITE}---\nkind: param\nname: color\nsecure: true\n"
    ));
    let secrets = |arguments: &[&str]| {
        muster()
            .arg("--data-dir")
            .arg(&dir)
            .args(["machines", "secrets"])
            .args(arguments)
            .output()
            .unwrap()
    };
    let table = text(&secrets(&["m1"]));
    assert!(
        table.contains("red") && table.contains("machine m1"),
        "{table}"
    );
    assert_eq!(text(&secrets(&["m2", "color"])), "blue\n");
    assert_eq!(text(&secrets(&["m2", "color", "-o", "json"])), "\"blue\"\n");
    assert!(!secrets(&["m2", "size"]).status.success());
}
