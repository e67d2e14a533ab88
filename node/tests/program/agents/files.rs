//! Files that come back from a machine.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use muster_storage::model::Sha256;
use serde_json::{Value, json};

use super::{Agent, Lab};
use crate::process::workstation::until;
use crate::process::{Operator, said};

const SNAPSHOT: &str = "all secrets of a cluster";

const USERS: &str = r#"
- {kind: role, name: one, rules: [{verbs: [read], kinds: [machines]}, {verbs: [secrets], kinds: [machines], names: [web3]}]}
- {kind: user, name: eve, roles: [one], password: seven-blue-storks}
"#;

fn ending(script: &Value, name: &str, size: u64) -> Value {
    let file = json!({"name": name, "sha256": Sha256::of(SNAPSHOT.as_bytes()), "size": size});
    json!({"ticket": script["ticket"], "done": true, "files": [file]})
}

impl Agent<'_> {
    /// Says that a script has left the snapshot. Gives the name of the file that the node wants first.
    fn offer(&self, script: &Value) -> Value {
        let ending = ending(script, "etcd.db", SNAPSHOT.len() as u64);
        self.post("ending", ending).unwrap()["wanted_file"].take()
    }

    fn upload(&self, script: &Value, text: &str) -> String {
        let start = &script["ticket"]["start"];
        let url = format!("{}/agent/v1/file/{start}/etcd.db", self.lab.site.url);
        let mut curl = self.curl();
        curl.args(["--data-binary", text, &url]);
        said(&curl.output().unwrap())
    }
}

impl Lab {
    /// What anybody gets who asks the boot service for the digest of the snapshot.
    fn by_digest(&self) -> String {
        let port = &self.site.record["boot_port"];
        let sha256 = Sha256::of(SNAPSHOT.as_bytes());
        let url = format!("http://127.0.0.1:{port}/artifacts/any?sha256={sha256}");
        said(
            &self
                .desk
                .program("curl")
                .args(["-si", &url])
                .output()
                .unwrap(),
        )
    }
}

#[test]
fn a_file_is_stored_before_its_step_is_done_and_is_never_public() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run plain web3");
    let script = agent.script();
    assert_eq!(script["takes_files"], true);
    assert_eq!(agent.offer(&script), "etcd.db");
    lab.desk
        .check("jobs get 1 -o table", 0, "the script is running");
    agent.upload(&script, SNAPSHOT);
    assert!(
        lab.by_digest().starts_with("HTTP/1.1 404"),
        "before the result"
    );
    assert_eq!(agent.offer(&script), Value::Null);
    lab.desk.check("jobs get 1 -o table", 0, "Files: etcd.db");
    assert!(lab.by_digest().starts_with("HTTP/1.1 404"), "with the job");

    lab.desk.check("jobs files 1 -o table", 0, "etcd.db");
    lab.desk.done("jobs files 1 web3 --to saved");
    let path = lab.desk.path("saved/web3/etcd.db");
    assert_eq!(fs::read_to_string(&path).unwrap(), SNAPSHOT);
    let mode = fs::metadata(path).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    until("the record", || {
        lab.desk
            .done("audit list -o json")
            .contains("file etcd.db of job 1")
    });

    lab.desk.done("jobs delete 1 --yes");
    assert!(lab.by_digest().starts_with("HTTP/1.1 404"), "after the job");

    // To know its digest is not to have it.
    lab.desk.done("run plain web3");
    assert_eq!(agent.offer(&agent.script()), "etcd.db");
}

#[test]
fn a_file_that_cannot_be_stored_fails_its_step() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run plain web3");
    for (name, size, words) in [
        ("../etcd.db", 1, "cannot be called"),
        ("etcd.db", 3 << 30, "the limit is 2 GiB"),
    ] {
        agent
            .post("ending", ending(&agent.script(), name, size))
            .unwrap();
        lab.desk.check("jobs get 1 -o json", 0, words);
        lab.desk.done("jobs retry 1");
    }
    let script = agent.script();
    agent.offer(&script);
    agent.upload(&script, &SNAPSHOT.to_uppercase());
    assert_eq!(agent.offer(&script), Value::Null);
    lab.desk
        .check("jobs get 1 -o json", 0, "has changed meanwhile");
    lab.desk
        .check("jobs files 1 --to saved", 1, "no file to fetch");
}

#[test]
fn the_file_of_a_delegate_needs_the_permission_on_both_machines() {
    let lab = Lab::new();
    let own = lab.enrolled("web3");
    let delegate = lab.enrolled("web6");
    lab.desk.done("run for-another web3");
    let script = delegate.script();
    delegate.offer(&script);
    assert!(own.upload(&script, SNAPSHOT).contains("has not asked"));
    delegate.upload(&script, SNAPSHOT);
    assert_eq!(delegate.offer(&script), Value::Null);

    Operator::of(&lab.site.dir).apply(USERS);
    let by_eve = |path: &str| {
        let mut curl = lab.desk.program("curl");
        curl.args([
            "-sS",
            "--cacert",
            "lab/ca.pem",
            "-u",
            "eve:seven-blue-storks",
        ]);
        curl.arg(format!("{}/api/v1/jobs/1/{path}", lab.site.url));
        said(&curl.output().unwrap())
    };
    let listed = by_eve("machines");
    assert!(
        listed.contains("etcd.db") && !listed.contains("sha256"),
        "{listed}"
    );
    let file = "file?machine=web3&name=etcd.db";
    let refusal = by_eve(file);
    assert!(
        refusal.contains("forbidden") && refusal.contains("web6"),
        "{refusal}"
    );

    Operator::of(&lab.site.dir).apply(&USERS.replace("[web3]", "[web3, web6]"));
    assert_eq!(by_eve(file).trim(), SNAPSHOT);
}
