//! Each machine gets the agent of its own architecture, or the reason why there is none.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use serde_json::json;

use super::{ID, Lab};
use crate::process::said;

impl Lab {
    /// Stores a script in the place of an agent.
    fn put_agent(&self, arch: &str) {
        let script = format!("#!/bin/sh\necho \"the agent for {arch} does $1\"\n");
        fs::write(self.desk.path("agent"), script).unwrap();
        self.desk.done(&format!(
            "artifacts upload agent --path muster/agent-{arch}"
        ));
    }

    /// What the command of `machines enroll` prints on a machine whose `uname -m` says this.
    fn enroll_on(&self, uname: &str) -> String {
        let invitation = self.desk.done("machines enroll web3 -o json");
        let invitation: serde_json::Value = serde_json::from_str(&invitation).unwrap();
        fs::create_dir_all(self.desk.path("bin")).unwrap();
        for (name, prints) in [("uname", uname), ("mktemp", "$PWD/download")] {
            let file = self.desk.path(&format!("bin/{name}"));
            fs::write(&file, format!("#!/bin/sh\necho {prints}\n")).unwrap();
            fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let command = invitation["command"].as_str().unwrap();
        let mut shell = self.desk.program("sh");
        shell.args(["-c", &format!("PATH=$PWD/bin:$PATH; {command}")]);
        said(&shell.output().unwrap())
    }
}

#[test]
fn a_machine_that_never_booted_from_the_network_fetches_the_agent_that_it_can_run() {
    let lab = Lab::new();
    lab.put_agent("x86_64");
    let check = |uname, expected: &str| {
        let printed = lab.enroll_on(uname);
        assert_eq!(printed.trim(), expected, "{uname}");
    };
    check(
        "aarch64",
        "muster: the cluster has no agent for arm64; run: muster agent upload --arch arm64",
    );
    lab.put_agent("arm64");
    check("aarch64", "the agent for arm64 does install");
    check("x86_64", "the agent for x86_64 does install");
    check("riscv64", "muster: there is no agent for riscv64");
}

#[test]
fn a_missing_agent_is_named_if_the_architecture_is_known() {
    let lab = Lab::new();
    let upload = "muster agent upload --arch arm64";
    let diagnosis = || said(&lab.desk.command("doctor -o json").output().unwrap());
    assert!(!diagnosis().contains(upload));
    lab.desk
        .done("params set architecture arm64 --machine web3");
    lab.desk.check("machines enroll web3", 4, upload);
    assert!(diagnosis().contains(upload), "{}", diagnosis());
    lab.put_agent("arm64");
    assert!(!diagnosis().contains(upload));
}

#[test]
fn an_agent_replaces_itself_only_with_one_of_its_architecture() {
    let lab = Lab::new();
    lab.put_agent("arm64");
    for (machine, arch, path) in [
        ("web3", "aarch64", "/muster/agent-arm64?"),
        ("web6", "x86_64", "/muster/agent-x86_64?"),
    ] {
        let call = json!({"boot": ID, "process": ID, "arch": arch, "builds": ["old"]});
        let answer = lab.enrolled(machine).post("call", call).unwrap();
        let url = answer["program"]["url"].as_str().unwrap_or_default();
        assert!(url.contains(path), "{arch}: {answer}");
    }
}

#[test]
fn an_upload_goes_to_the_architecture_of_its_file() {
    let lab = Lab::new();
    let header = [b"\x7fELF".as_slice(), &[0; 14], &[183, 0]].concat();
    fs::write(lab.desk.path("arm"), header).unwrap();
    let desk = &lab.desk;
    desk.check(
        "agent upload arm --arch x86_64",
        2,
        "no Linux program for x86_64",
    );
    desk.check("agent upload --arch arm64", 2, "make agent-arm64");
    desk.check("agent upload arm", 0, "for arm64");
    desk.done("artifacts get muster/agent-arm64");
}
