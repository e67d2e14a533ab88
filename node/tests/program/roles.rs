//! Commands that write, run by users with few permissions.

use std::fs;

use muster_storage::model::{Agents, Arch};

use crate::process::workstation::{Workstation, WorkstationSite};
use crate::site_files::{logged_in, machines};

const ACCOUNTS: &str = "---
- {kind: user, name: ops, roles: [operator]}
- {kind: user, name: deploy, roles: [rack-1]}
- kind: role
  name: rack-1
  rules:
    - {verbs: [install], kinds: [machines], selector: {rack: r1}}
    - {verbs: [use], kinds: [bootenvs]}
";

/// A site with `m9` in rack `r0`, and `m10` and `m11` in rack `r1`.
fn site() -> (Workstation, WorkstationSite) {
    let (user, site) = logged_in();
    fs::write(user.path("site.yaml"), machines(9..=11) + ACCOUNTS).unwrap();
    user.done("apply -f site.yaml");
    (user, site)
}

/// The start of a command line of this service account.
pub fn by(user: &Workstation, site: &WorkstationSite, name: &str) -> String {
    let made = user
        .command(&format!("users token {name}"))
        .output()
        .unwrap();
    let token = String::from_utf8(made.stdout).unwrap();
    format!(
        "--endpoint {} --ca-file a/ca.pem --token {}",
        site.url,
        token.trim()
    )
}

#[test]
fn an_operator_and_a_service_account_order_installs() {
    let (user, site) = site();
    let [ops, deploy] = ["ops", "deploy"].map(|name| by(&user, &site, name));
    for who in [&ops, &deploy] {
        let output = user
            .command(&format!("{who} machines install m10 --bootenv debian-13"))
            .output()
            .unwrap();
        let said = crate::process::said(&output);
        assert!(
            !output.status.success() && said.contains("muster content install debian-13"),
            "{said}"
        );
    }
    user.done("content install debian-13");
    for who in [&ops, &deploy] {
        user.check(
            &format!("{who} machines install m10 --bootenv debian-13"),
            1,
            "could not boot",
        );
        user.done(&format!(
            "{who} machines install m10 --bootenv debian-13 --force"
        ));
        user.done(&format!("{who} machines cancel m10"));
    }
    for command in [
        "content list",
        "content show debian-13",
        "media list",
        "media check",
        "media mirror",
    ] {
        user.done(&format!("{ops} {command}"));
    }
    user.done(&format!(
        "{deploy} machines install -l rack --bootenv deb --yes"
    ));
    assert_eq!(
        user.done("machines list --where phase=armed --fields name"),
        "NAME\nm10\nm11\n"
    );
}

/// Gives the site an agent, and these objects.
fn prepare_jobs(user: &Workstation, objects: &str) {
    let agent = Agents::program(Arch::X86_64);
    user.done(&format!("artifacts upload base.yaml --path {agent}"));
    fs::write(user.path("jobs.yaml"), objects).unwrap();
    user.done("apply -f jobs.yaml");
}

#[test]
fn to_enroll_a_machine_needs_no_permission_on_artifacts() {
    let (user, site) = site();
    let accounts = "
- {kind: role, name: runs, rules: [{verbs: [run], kinds: [machines], selector: {rack: r1}}]}
- {kind: user, name: ann, roles: [runs]}
";
    prepare_jobs(&user, accounts);
    let ann = by(&user, &site, "ann");
    user.check(&format!("{ann} machines enroll m10"), 0, "MUSTER_TOKEN=");
    user.check(&format!("{ann} machines enroll m9"), 3, "does not exist");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn what_another_user_wrote_does_not_rewrite_the_question_before_an_erase() {
    let (user, _site) = site();
    let objects = r#"
- {kind: bootenv, name: live, kernel: vmlinuz}
- {kind: task, name: wipe, destroys: true, script: "echo {{ job.disks[0] }}"}
- {kind: workflow, name: clean, steps: [{boot: live}, {task: wipe}]}
- {kind: template, name: raw, contents: "a\r\e[2Kb"}
- {kind: machine, name: m1, macs: ['52:54:00:00:00:71'], params: {erase-disks: ["DATA\r\e[2K\n$(SPARE)"]}}
"#;
    prepare_jobs(&user, objects);
    let asked = user.check("run clean m1", 2, r"disks of m1: DATA\r\u001b[2K\n$(SPARE)");
    let shown = user.check("run clean m1 --dry-run", 0, "echo DATA___2K___SPARE_\n");
    for text in [asked, shown] {
        assert!(!text.contains(['\r', '\x1b']), "{text:?}");
    }
    user.check("render m1 raw", 0, "a\r\x1b[2Kb");
    user.terminal("muster render m1 raw")
        .shows(r"a\r\u001b[2Kb");
}

#[test]
fn an_export_has_what_people_wrote_and_the_user_may_read() {
    let (user, site) = site();
    user.done("export out");
    let roles = fs::read_to_string(user.path("out/roles.yaml")).unwrap();
    assert_eq!(roles.matches("kind: role").count(), 1, "{roles}");
    assert_eq!(user.done("diff -f out"), "");

    let own = user.check(
        &format!("{} export", by(&user, &site, "deploy")),
        0,
        "name: m10",
    );
    assert!(!own.contains("m9") && !own.contains("kind: user"), "{own}");
    user.check(
        &format!("{} export out", by(&user, &site, "ops")),
        0,
        "may not read: roles, drivers, users",
    );
    assert_eq!(
        fs::read_to_string(user.path("out/roles.yaml")).unwrap(),
        roles
    );
}
