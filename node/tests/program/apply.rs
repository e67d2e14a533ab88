//! `muster apply`, as people and programs see it.

use std::fs;
use std::process::Output;

use crate::process::workstation::Workstation;
use crate::process::{free_port, muster, serve, started};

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

#[test]
#[ignore = "needs script, for a terminal"]
fn what_another_file_has_set_is_removed_after_a_question_or_with_a_warning() {
    let user = Workstation::new();
    let _site = user.site("a");
    let files = [
        ("leases.yaml", "{kind: settings, lease_secs: 777}"),
        ("installs.yaml", "{kind: settings, install_attempts: 7}"),
    ];
    for (name, text) in files {
        fs::write(user.path(name), text).unwrap();
    }
    let is_set = || {
        let settings = user.done("--data-dir a settings get cluster");
        settings.contains("lease_secs: 777")
    };
    let warning = "this removes lease_secs, which file `leases.yaml` has set";
    let apply = "--data-dir a apply -f installs.yaml";

    user.done("--data-dir a apply -f ./leases.yaml");
    user.check(&format!("{apply} --dry-run"), 0, warning);
    for (answer, code, stays) in [("n\n", 1, true), ("y\n", 0, false)] {
        let mut terminal = user.terminal(&format!("muster {apply}"));
        let shown = terminal.shows("Continue? [y/N]");
        assert!(
            shown.contains(warning) && shown.contains("--set"),
            "{shown}"
        );
        terminal.press(answer);
        assert_eq!(terminal.exit_code(), code);
        assert_eq!(is_set(), stays);
    }

    // A script has no terminal.
    user.done("--data-dir a apply -f leases.yaml");
    user.check(apply, 0, warning);
    assert!(!is_set());

    user.done("--data-dir a apply -f leases.yaml --set leases");
    user.done(apply);
    assert!(is_set());
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_deletion_that_hurts_says_so_and_asks_on_a_terminal() {
    let user = Workstation::new();
    let mut node = serve(&user.path("a"));
    let _site = user.site_by("a", node.args(["--found", "--dns-port", &free_port()]));
    let zone = "{kind: zone, name: lab.example, records: [{name: ntp, value: 192.0.2.1}]}";
    fs::write(user.path("zone.yaml"), zone).unwrap();
    user.done("--data-dir a apply -f zone.yaml");
    let warning = "zone `lab.example`: its fixed records no longer resolve";
    let delete = "--data-dir a zones delete";

    for chosen in ["lab.example", "--where name=lab.example"] {
        user.check(&format!("{delete} {chosen} --dry-run"), 0, warning);
        let mut terminal = user.terminal(&format!("muster {delete} {chosen}"));
        let shown = terminal.shows("Continue? [y/N]");
        assert!(shown.contains(warning), "{shown}");
        terminal.press("n\n");
        assert_eq!(terminal.exit_code(), 1);
    }
    user.check(&format!("{delete} lab.example"), 0, warning);
    assert_eq!(user.done("--data-dir a zones list --count"), "0\n");
}

#[test]
fn an_export_that_is_applied_again_does_not_hold_up_another_set() {
    let user = Workstation::new();
    let _site = user.site("a");
    let apply = |value: u8| {
        let profile = format!("{{kind: profile, name: p, params: {{size: {value}}}}}");
        std::fs::write(user.path("team.yaml"), profile).unwrap();
        user.done("--data-dir a apply -f team.yaml --set team")
    };
    apply(1);
    user.done("--data-dir a export out");
    user.done("--data-dir a apply -f out");
    assert!(apply(2).contains("changed: params.size"));

    // The object no longer has what its set says.
    user.done("--data-dir a params set size 3 --profile p");
    user.done("--data-dir a export later");
    user.done("--data-dir a diff -f later");
    user.done("--data-dir a apply -f later");
    user.check("--data-dir a apply -f out", 4, "different values");
}
