//! Files as people write them, given to the program.

use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use crate::process::{Operator, muster, serve, started};

fn errors(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// A node, and who calls the program for it in a directory with files.
fn with_node(test: impl FnOnce(&Operator<'_>, &Path)) {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    test(&Operator::of(&dir), scratch.path());
}

fn get(operator: &Operator<'_>, arguments: &[&str]) -> Value {
    serde_json::from_str(&operator.done(arguments)).unwrap()
}

#[test]
fn a_forgotten_separator_is_refused_with_its_line() {
    with_node(|operator, dir| {
        let file = dir.join("site.yaml");
        let machine = |n| format!("kind: machine\nname: m{n}\nmacs: ['52:54:00:00:00:0{n}']\n");
        fs::write(&file, machine(1) + &machine(2)).unwrap();
        let refused = operator.run(&["apply", "-f", file.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(2));
        let expected = format!(
            "muster: {}:4: defined twice: `kind` (first on line 1)",
            file.display()
        );
        assert!(
            errors(&refused).starts_with(&expected),
            "{}",
            errors(&refused)
        );

        fs::write(&file, machine(1)).unwrap();
        let other = dir.join("site-2.yaml");
        fs::write(&other, format!("---\n{}bootenv: local\n", machine(1))).unwrap();
        let both = dir.join("both");
        fs::create_dir(&both).unwrap();
        fs::rename(&file, both.join("a.yaml")).unwrap();
        fs::rename(&other, both.join("b.yaml")).unwrap();
        let refused = operator.run(&["apply", "-f", both.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(2));
        let told = errors(&refused);
        assert!(
            told.contains("b.yaml:2: machine m1 is already in "),
            "{told}"
        );
        assert!(told.contains("a.yaml:1 with other contents"), "{told}");
        assert_eq!(get(operator, &["machines", "list"]), json!([]));
    });
}

#[test]
fn what_is_typed_in_a_text_is_that_text() {
    with_node(|operator, dir| {
        let file = dir.join("site.yaml");
        let site = "
Kind: Machine
Name: 007
MACs: 525400123456
bootenv:
labels: {release: 1.10, day: 2026-12-19, answer: no, time: 12:34:56, power: 1e3}
params: {release: 1.1, answer: no}
---
kind: subnets
name: lab
cidr: 172.16.0.0/255.255.240.0
pools: 172.16.1.1 - 172.16.1.9
lease_secs: '3600'
mode: off
options: {43: 0x01040a000001}
";
        fs::write(&file, site).unwrap();
        operator.done(&["apply", "-f", file.to_str().unwrap()]);
        let machine = get(operator, &["machines", "get", "007"]);
        assert_eq!(machine["macs"], json!(["52:54:00:12:34:56"]));
        assert_eq!(machine["bootenv"], "local");
        let labels = json!({"release": "1.10", "day": "2026-12-19", "answer": "no",
            "time": "12:34:56", "power": "1e3"});
        assert_eq!(machine["labels"], labels);
        assert_eq!(machine["params"], json!({"release": 1.1, "answer": "no"}));
        let subnet = get(operator, &["subnets", "get", "lab"]);
        assert_eq!(subnet["cidr"], "172.16.0.0/20");
        assert_eq!(subnet["pools"], json!(["172.16.1.1-172.16.1.9"]));
        assert_eq!(
            (&subnet["lease_secs"], &subnet["mode"]),
            (&json!(3600), &json!("off"))
        );
        assert_eq!(subnet["options"]["43"], "0x01040a000001");

        // What is printed can be applied, and changes nothing.
        let printed = muster()
            .args(["-o", "yaml", "--data-dir"])
            .arg(dir.join("n1"))
            .args(["machines", "list"])
            .output()
            .unwrap();
        fs::write(&file, printed.stdout).unwrap();
        operator.done(&["machines", "apply", "-f", file.to_str().unwrap()]);
        assert_eq!(get(operator, &["machines", "get", "007"]), machine);

        // So can what the API answers, without its revisions.
        let macs = ["52:54:00:12:34:56"];
        let item = json!({"kind": "machine", "name": "007", "macs": macs, "bootenv": "rescue"});
        fs::write(&file, json!({"items": [item], "next": null}).to_string()).unwrap();
        operator.done(&["apply", "-f", file.to_str().unwrap()]);
        let machine = get(operator, &["machines", "get", "007"]);
        assert_eq!(machine["bootenv"], "rescue");
    });
}

#[test]
fn all_that_is_wrong_is_said_with_its_file_and_line() {
    with_node(|operator, dir| {
        let bad = dir.join("bad");
        fs::create_dir(&bad).unwrap();
        let first = "kind: subnet\nname: a\ncidr: 10.1.0.0/24\n---\nkind: subnet\nname: b\n\
                     cidr: 10.0.0.7/24\npools: [10.0.0.5-10.0.0.x]\nlease_secs: 1h\n";
        fs::write(bad.join("1.yaml"), first).unwrap();
        let second = "[{\"kind\": \"machine\", \"name\": \"m\",\n\"macs\": [\"52:54:00:00:00:01\",\n\
                      \"ff:ff:ff:ff:ff:ff\"]},\n{\"kind\": \"subnet\", \"name\": \"c\",\n\"cidr\": \"10.2.0.9/24\"}]";
        fs::write(bad.join("2.json"), second).unwrap();
        let refused = operator.run(&["apply", "-f", bad.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(1));
        let told = errors(&refused);
        for expected in [
            "1.yaml:8: subnet b: pools[0]: `10.0.0.5-10.0.0.x` is not a pool",
            "1.yaml:9: subnet b: lease_secs: found \"1h\", but expected",
            "2.json:3: machine m: macs[1]: `ff:ff:ff:ff:ff:ff` is the broadcast address",
            "2.json:5: subnet c: cidr: has host bits set; write 10.2.0.0/24",
        ] {
            assert!(told.contains(expected), "{expected}: {told}");
        }
        let start = format!("muster: {}/", bad.display());
        assert!(told.lines().all(|line| line.starts_with(&start)), "{told}");

        // Also when one of them cannot be read.
        let third = "kind: machine\nname: x\nname: y\n---\nkind: machine\nname: z\nmacs: [here]\n";
        fs::write(bad.join("3.yaml"), third).unwrap();
        let refused = operator.run(&["apply", "-f", bad.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(2));
        let told = errors(&refused);
        for expected in [
            "1.yaml:8: subnet b: pools[0]: `10.0.0.5-10.0.0.x` is not a pool",
            "2.json:5: subnet c: cidr: has host bits set; write 10.2.0.0/24",
            "3.yaml:3: defined twice: `name` (first on line 2)",
            "3.yaml:7: machine z: macs[0]: `here` is not a MAC address",
        ] {
            assert!(told.contains(expected), "{expected}: {told}");
        }
        assert!(told.lines().all(|line| line.starts_with(&start)), "{told}");

        let file = bad.join("1.yaml");
        fs::write(&file, "\n\nname: b\ncidr: 10.0.0.7/24\n").unwrap();
        let refused = operator.run(&["subnets", "create", "-f", file.to_str().unwrap()]);
        let told = errors(&refused);
        assert!(
            told.contains("1.yaml:4: subnet b: cidr: has host bits set"),
            "{told}"
        );
    });
}

#[test]
fn what_is_not_written_or_may_be_meant_otherwise_is_told() {
    with_node(|operator, dir| {
        let site = dir.join("site");
        fs::create_dir_all(site.join("old")).unwrap();
        let profile = "kind: profile\nname: p\nparams: {release: 1e3, raid: no, mtu: 9000}\n";
        fs::write(site.join("a.yaml"), profile).unwrap();
        fs::write(site.join("._a.yaml"), b"\0\x05\x16\x07").unwrap();
        fs::write(site.join("old/b.yaml"), profile).unwrap();
        let applied = operator.run(&["apply", "-f", site.to_str().unwrap()]);
        assert!(applied.status.success(), "{}", errors(&applied));
        let told = errors(&applied);
        let expected = format!(
            "muster: {0}/old/b.yaml: files in subdirectories are not read; add -R to read them\n\
             muster: {0}/a.yaml:3: profile p: params.release: this is read as a number, so that 1.10 becomes \
             1.1; put it in quotes if it is text\n\
             muster: {0}/a.yaml:3: profile p: params.raid: `no` is read as text; write false if you mean \
             that, or put it in quotes\n",
            site.display()
        );
        assert_eq!(told, expected);

        // Beside the items of a list nothing is passed over.
        let file = dir.join("list.yaml");
        let items = format!("items:\n- {}", profile.trim_end().replace('\n', "\n  "));
        fs::write(&file, format!("apiVersion: v1\nkind: List\n{items}\n")).unwrap();
        operator.done(&["apply", "-f", file.to_str().unwrap()]);
        fs::write(&file, format!("labels: {{a: b}}\n{items}\n")).unwrap();
        let refused = operator.run(&["apply", "-f", file.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(1), "{}", errors(&refused));

        let twice = operator.run(&["machines", "label", "m1", "a=1", "a=2"]);
        assert!(
            errors(&twice).contains("label `a` is given twice"),
            "{}",
            errors(&twice)
        );

        // What was made before one is refused is not passed over in silence.
        fs::write(&file, "name: q\n---\nname: p\n").unwrap();
        let refused = operator.run(&["profiles", "create", "-f", file.to_str().unwrap()]);
        assert_eq!(refused.status.code(), Some(4));
        let made: Value = serde_json::from_slice(&refused.stdout).unwrap();
        assert_eq!(made["name"], "q");
        assert!(
            errors(&refused).contains("list.yaml:3: profile p: "),
            "{}",
            errors(&refused)
        );
    });
}
