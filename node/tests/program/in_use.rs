//! What the commands say and refuse before a machine that somebody uses is erased.

use std::fs;

use crate::offered::calls::argument;
use crate::offered::stored;
use crate::process::workstation::{Workstation, WorkstationSite};
use crate::process::{serve, started};
use crate::site_files::{logged_in, machines};

const MEMBER: &str = "a member of Kubernetes cluster `prod`";

const CLUSTER: &str = "\
kind: profile
name: kubernetes-prod
params: {kubernetes-version: 1.33.4, kubernetes-address: 192.0.2.9}
";

/// A site with the content `kubernetes`, and the machines `m1` and `m2`.
fn with_kubernetes() -> (Workstation, WorkstationSite) {
    let (user, site) = logged_in();
    user.done("content install kubernetes");
    fs::write(
        user.path("site.yaml"),
        format!("{CLUSTER}{}", machines(1..=2)),
    )
    .unwrap();
    user.done("apply -f site.yaml");
    (user, site)
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_member_is_listed_as_in_use_and_installed_only_with_an_override() {
    let (user, _site) = with_kubernetes();
    user.done("params set kubernetes-member prod --machine m1");
    user.check("machines list", 0, MEMBER);
    user.check("machines install m1 --bootenv deb --dry-run", 4, MEMBER);
    let mut terminal =
        user.terminal("muster machines install m1 --bootenv deb --override-in-use m1");
    assert!(terminal.shows("Continue? [y/N]").contains(MEMBER));
    terminal.press("n\n");
    assert_eq!(terminal.exit_code(), 1);

    let install = "machines install m1 --bootenv deb --yes --force";
    user.check(install, 4, "--override-in-use m1");
    user.check(&format!("{install} --override-in-use m1"), 0, MEMBER);
    user.check("audit list --action in_use", 0, "m1");
    user.check("content delete kubernetes", 4, "removes the declaration");
    user.done("machines install m2 --bootenv deb");
    user.done("params set kubernetes-member prod --machine m2");
    let findings = crate::process::said(&user.command("doctor").output().unwrap());
    let lapse = format!("machine `m2` will be cancelled: the machine is now {MEMBER}");
    assert!(findings.contains(&lapse), "{findings}");
}

#[test]
fn kubernetes_create_installs_nothing_if_kubeadm_was_never_uploaded() {
    let (user, _site) = with_kubernetes();
    user.done("machines label m1 kubernetes=prod kubernetes-role=control-plane");
    user.done("params set install-agent true");
    let create = "run kubernetes-create -l kubernetes=prod --param kubernetes-bootenv=deb --yes";
    user.check(create, 4, "kubernetes/1.33.4/kubeadm");
    user.check("jobs list -o json", 0, "[]");
}

#[test]
fn new_content_does_not_make_the_name_of_a_param_fail() {
    let (user, _site) = with_kubernetes();
    user.done("params set os-version 9");
    user.check("params set keybaord us", 2, "did you mean `keyboard`");
    user.done("params set keybaord us --force");
    user.done("params set keybaord de");
}

#[test]
fn an_install_from_before_a_restore_waits_for_a_person() {
    let (user, site) = logged_in();
    user.done("machines install a-1 --bootenv deb");
    let with_passphrase = "backup.tar --passphrase-file password";
    user.done(&format!("backup {with_passphrase} --artifacts"));
    drop(site);

    let pending = "the install of machine `a-1` with `deb` was requested before the restore";
    user.check(
        &format!("--data-dir new restore {with_passphrase}"),
        0,
        pending,
    );
    let dir = user.path("new");
    let _node = started(&mut serve(&dir), &dir);
    user.done("--data-dir new cluster resume");
    let doctor = user.command("--data-dir new doctor").output().unwrap();
    assert!(crate::process::said(&doctor).contains(pending));
    user.check("--data-dir new machines list", 0, "suspended");
    let explain = "--data-dir new boot explain a-1 -o json";
    user.check(explain, 0, "\"target\": \"local\"");

    user.done("--data-dir new machines cancel a-1");
    user.done("--data-dir new machines install a-1 --bootenv deb");
    user.check(explain, 0, "\"target\": \"install\"");
}

/// `m1` is claimed, `m2` is free, `m3` is being released, `m4` is in a job, and `m5` and `m6` wait for installs.
fn with_work_of_each_kind() -> (Workstation, WorkstationSite) {
    let (user, site) = logged_in();
    let objects = "\
{kind: workflow, name: ask, steps: [{approve: Clean}]}
---
{kind: pool, name: ci, release_workflow: ask, allow_unerased_disks: true}
---
{kind: rule, name: all, bootenv: deb, overwrite: true}
";
    fs::write(
        user.path("site.yaml"),
        format!("{objects}{}", machines(1..=6)),
    )
    .unwrap();
    for line in [
        "apply -f site.yaml",
        "machines offer m1 m2 m3 --pool ci",
        "machines claim --pool ci --holder db --where name=m1",
        "machines claim --pool ci --holder web --where name=m3",
        "machines release m3",
        "run ask m4",
        "machines install m5 --bootenv deb",
        "machines install m6 --bootenv deb",
    ] {
        user.done(line);
    }
    (user, site)
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_claim_that_a_colleague_confirms_during_the_question_is_not_cancelled() {
    let (user, site) = with_work_of_each_kind();
    user.done("backup backup.tar --passphrase-file password --artifacts");
    drop(site);
    user.done("--data-dir new restore backup.tar --passphrase-file password");
    let dir = user.path("new");
    let _node = started(&mut serve(&dir), &dir);
    let pending =
        |words: &str| format!("--data-dir new cluster pending {words} --override-in-use m1");
    user.done(&pending("cancel rule/all"));
    user.done("--data-dir new cluster resume");

    let mut terminal = user.terminal(&format!("muster {}", pending("cancel claim/db")));
    terminal.shows("[y/N]");
    user.done(&pending("confirm claim/db"));
    terminal.press("y\n");
    terminal.shows("since the plan was shown");
    assert_eq!(terminal.exit_code(), 4);
    user.check(
        "--data-dir new machines claims --holder db -o json",
        0,
        "\"held\"",
    );
}

#[test]
fn one_list_has_all_work_from_before_a_restore_until_it_is_confirmed_or_cancelled() {
    let (user, site) = with_work_of_each_kind();
    user.done("backup backup.tar --passphrase-file password --artifacts");
    drop(site);
    let restore = "--data-dir new restore backup.tar --passphrase-file password";
    user.check(restore, 0, "muster cluster pending list");
    let dir = user.path("new");
    let _node = started(&mut serve(&dir), &dir);
    let pending = |words: &str, code: i32, part: &str| {
        let line = format!("--data-dir new cluster pending {words} --override-in-use m1,m2,m3,m4");
        user.check(&line, code, part)
    };
    let listed = || {
        let names = user.done("--data-dir new cluster pending list -o name");
        let mut ids = Vec::from_iter(names.lines());
        ids.sort_unstable();
        ids.join(" ")
    };
    pending("confirm user/admin", 0, "user/admin is confirmed");
    let all = "claim/db install/m5 install/m6 job/2 offer/ci release/m3";
    assert_eq!(listed(), format!("{all} rule/all"));
    pending("confirm rule/all", 2, "muster cluster resume");
    pending("confirm claim/db job/2", 4, "muster cluster resume");
    pending("cancel rule/all", 0, "rule/all is cancelled");
    assert_eq!(listed(), all);

    user.done("--data-dir new cluster resume");
    for erasing in [
        "confirm install/m5",
        "confirm release/m3",
        "confirm offer/ci",
        "cancel claim/db",
    ] {
        pending(erasing, 2, "--erase");
    }
    pending("confirm install/m5 --dry-run", 0, "erases m5");
    pending(
        "confirm claim/db install/m1",
        3,
        "`install/m1` does not wait",
    );
    assert_eq!(listed(), all);

    pending("confirm claim/db job/2", 0, "job/2 is confirmed");
    pending("confirm install/m5 offer/ci release/m3 --erase", 0, "");
    pending("cancel install/m6", 0, "install/m6 is cancelled");
    assert_eq!(listed(), "");
    for (machine, target) in [("m5", "install"), ("m6", "local")] {
        let explain = format!("--data-dir new boot explain {machine} -o json");
        user.check(&explain, 0, &format!("\"target\": \"{target}\""));
    }
    user.done("--data-dir new jobs approve 2");
    user.check(
        "--data-dir new machines claim --pool ci --holder next",
        0,
        "m2",
    );
}

#[test]
fn a_password_from_before_a_restore_works_only_once_it_is_confirmed() {
    let (user, site) = logged_in();
    let users = ["ann", "ben", "eve"].map(|name| {
        format!("- {{kind: user, name: {name}, password: seven-green-herons, roles: [viewer]}}\n")
    });
    fs::write(user.path("users.yaml"), users.concat()).unwrap();
    user.done("apply -f users.yaml");
    user.done("backup backup.tar --passphrase-file password");
    drop(site);
    user.check(
        "--data-dir new restore backup.tar --passphrase-file password",
        0,
        "the password of user `ann`",
    );
    let dir = user.path("new");
    let mut command = serve(&dir);
    let port = argument(&command, "--api-port");
    let _node = started(&mut command, &dir);
    let log_in = |name: &str, password: &str| {
        let line = format!(
            "--endpoint https://127.0.0.1:{port} --ca-file new/ca.pem --username {name} --password {password} machines list"
        );
        let output = user.command(&line).output().unwrap();
        (output.status.success(), crate::process::said(&output))
    };
    let (is_in, why) = log_in("ann", "seven-green-herons");
    assert!(!is_in && why.contains("confirm user/ann"), "{why}");

    user.done("--data-dir new cluster pending confirm user/ann");
    user.done("--data-dir new cluster pending cancel user/eve");
    fs::write(user.path("other"), "nine-grey-cranes").unwrap();
    user.done("--data-dir new users passwd ben --password-file other");
    let waiting = user.done("--data-dir new cluster pending list -o name");
    assert_eq!(waiting.trim(), "user/admin");
    for (name, password, works) in [
        ("ann", "seven-green-herons", true),
        ("ben", "nine-grey-cranes", true),
        ("eve", "seven-green-herons", false),
    ] {
        let (is_in, why) = log_in(name, password);
        assert_eq!(is_in, works, "{name}: {why}");
    }
}

#[test]
fn claims_in_a_backup_of_schema_6_stay_in_doubt_after_resume_and_finalize() {
    let user = Workstation::new();
    stored::unpack("0.5.0", &user.path(""));
    fs::write(user.path("passphrase"), "correct horse").unwrap();
    user.done("--data-dir new restore backup --passphrase-file passphrase");
    let dir = user.path("new");
    let _node = started(&mut serve(&dir), &dir);
    user.done("--data-dir new content upgrade --yes");
    user.done("--data-dir new content install kubernetes");
    for step in ["resume", "finalize"] {
        user.done(&format!("--data-dir new cluster {step}"));
        for machine in ["p1", "p2"] {
            let release = format!("--data-dir new machines release {machine} --dry-run");
            user.check(&release, 4, "possibly with a new holder");
        }
    }
    user.done("--data-dir new params set kubernetes-member prod --machine m2");
    user.check("--data-dir new machines list", 0, MEMBER);
}

#[test]
fn a_protected_machine_stops_neither_a_diff_nor_an_apply_that_skips_it() {
    let (user, _site) = with_kubernetes();
    user.done("params set kubernetes-member prod --machine m1");
    fs::write(
        user.path("site.yaml"),
        machines(1..=2).replace("52:54:00:01", "52:54:00:02"),
    )
    .unwrap();
    for diff in [
        "diff -f site.yaml",
        "diff -f site.yaml --override-in-use m2",
    ] {
        let said = crate::process::said(&user.command(diff).output().unwrap());
        for part in ["+++ machine m1", "+++ machine m2", "would refuse", MEMBER] {
            assert!(said.contains(part), "{part}: {said}");
        }
    }
    user.check("apply -f site.yaml", 4, "--override-in-use m1");
    user.check(
        "apply -f site.yaml --skip-protected",
        8,
        "they are in use: m1;",
    );
    user.check("machines list -o wide", 0, "52:54:00:01:00:01");
    user.check("machines list -o wide", 0, "52:54:00:02:00:02");
}

#[test]
fn an_export_gives_a_purpose_only_to_a_machine_that_it_creates() {
    let (user, _site) = with_kubernetes();
    user.done("params set kubernetes-member prod --machine m1");
    user.done("machines maintenance start m2");
    user.check("export out", 0, "1 maintenance mark");
    fs::write(
        user.path("printed.yaml"),
        user.command("export").output().unwrap().stdout,
    )
    .unwrap();
    let as_json = user.command("export -o json").output().unwrap().stdout;
    fs::write(user.path("printed.json"), as_json).unwrap();
    fs::write(user.path("out/own.yaml"), machines(3..=3)).unwrap();
    user.done("params unset kubernetes-member --machine m1 --override-in-use m1");
    for apply in [
        "apply -f out",
        "apply -f printed.yaml",
        "machines apply -f out/machines.yaml",
    ] {
        user.check(apply, 0, "muster params set");
        assert!(!user.done("machines list").contains(MEMBER), "{apply}");
    }
    let pool = "{kind: pool, name: lab, allow_unerased_disks: true}";
    fs::write(user.path("pool.yaml"), pool).unwrap();
    user.done("apply -f pool.yaml");
    user.done("machines offer m1 --pool lab");
    user.check("apply -f printed.json", 0, "muster params set");
    assert!(!user.done("machines list").contains(MEMBER));
    user.done("machines delete m1 --override-in-use m1");
    user.done("apply -f out");
    user.check("machines list", 0, MEMBER);
}

#[test]
fn an_export_during_an_install_has_no_installer_and_applies_without_a_change() {
    let (user, _site) = logged_in();
    fs::write(user.path("site.yaml"), machines(1..=1)).unwrap();
    user.done("apply -f site.yaml");
    let export = || String::from_utf8(user.command("export").output().unwrap().stdout).unwrap();
    let on_disk = export();
    user.done("machines patch m1 -p {\"bootenv\":\"hold\"}");
    user.done("machines install m1 --bootenv deb");
    assert_eq!(export(), on_disk);

    fs::write(user.path("exported.yaml"), on_disk).unwrap();
    for file in ["exported.yaml", "site.yaml"] {
        user.done(&format!("diff -f {file}"));
        user.done(&format!("apply -f {file}"));
        user.check("machines list --where bootenv=deb", 0, "m1");
    }
}

#[test]
fn an_export_during_a_job_has_the_diskless_bootenv_of_a_machine() {
    let (user, _site) = logged_in();
    let objects = "\
- {kind: bootenv, name: os, kernel: vmlinuz, diskless: true}
- {kind: bootenv, name: ram, kernel: vmlinuz}
- {kind: workflow, name: look, steps: [{boot: ram}, {boot: os}]}
- {kind: machine, name: m1, macs: ['52:54:00:00:07:01']}
- {kind: machine, name: m2, macs: ['52:54:00:00:07:02']}
";
    fs::write(user.path("site.yaml"), objects).unwrap();
    fs::write(user.path("vmlinuz"), "kernel").unwrap();
    user.done("artifacts upload vmlinuz --path vmlinuz");
    user.done("artifacts upload vmlinuz --path muster/agent-x86_64");
    user.done("apply -f site.yaml");
    user.done("params set install-agent true --force");
    user.done("machines boot m1 --bootenv os");
    let export = || user.command("export").output().unwrap().stdout;
    let before = String::from_utf8(export()).unwrap();
    user.done("run look m1 m2 --yes");
    user.check("machines list --where bootenv=ram", 0, "m1");
    assert_eq!(String::from_utf8(export()).unwrap(), before);

    fs::write(user.path("exported.yaml"), before).unwrap();
    user.done("apply -f exported.yaml");
    user.check("machines list --where bootenv=ram", 0, "m1");
}
