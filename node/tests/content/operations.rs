//! The tasks of `operations`. They run in busybox, with plain files as disks and with made-up tools.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use muster_storage::model::Content;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::folders::{CATALOG, folder, merged};
use crate::process::said;
use crate::shellcheck;
use crate::site::{ContentTestSite, machine};

/// A text that would break a script in which it was not quoted.
const ODD: &str = "it's \" ` $( \\ #";

fn operations() -> &'static Content {
    CATALOG.get("operations").unwrap()
}

/// The script of a task, as the machine would get it in a job with these disks.
fn script(site: &ContentTestSite, task: &str, params: &Value, disks: &[&str]) -> String {
    script_in(site, task, params, &json!({"disks": disks}))
}

fn script_in(site: &ContentTestSite, task: &str, params: &Value, job: &Value) -> String {
    site.replace(machine(params));
    let mut tasks = operations().tasks.iter();
    let text = &tasks.find(|it| it.name == task).expect(task).script;
    site.evaluate(&format!("{{% set job = {job} %}}{text}"))
}

/// A script that has run on a made-up machine.
struct Ran {
    is_done: bool,
    /// For each disk, in how many places it still has its data.
    left: String,
    log: String,
    dir: TempDir,
}

impl Ran {
    /// `setup` uses the functions of `operations/tests/tools.sh`.
    fn on(setup: &str, script: &str) -> Self {
        let dir = TempDir::new().unwrap();
        fs::write(dir.path().join("script"), script).unwrap();
        let commands = format!(". \"$0\"\n{setup}\ntrap left EXIT\ninside script >&2");
        let output = Command::new("bash")
            .args(["-ec", &commands])
            .arg(folder("operations/tests/tools.sh"))
            .current_dir(&dir)
            .output()
            .unwrap();
        Self {
            is_done: output.status.success(),
            left: String::from_utf8_lossy(&output.stdout).trim().to_owned(),
            log: said(&output),
            dir,
        }
    }

    fn file(&self, path: &str) -> String {
        fs::read_to_string(self.dir.path().join("root").join(path)).expect(&self.log)
    }
}

fn erase(site: &ContentTestSite, method: &str, disks: &[&str]) -> String {
    script(site, "erase", &json!({"erase-method": method}), disks)
}

#[test]
#[ignore = "needs the lab"]
fn all_tasks_pass_shellcheck_with_examples_and_odd_texts() {
    let site = ContentTestSite::start();
    let needed =
        json!({"erase-method": "clear", "ansible-repository": "https://git.example.org/a"});
    let examples = operations().declares.iter().map(|it| {
        let example = &it.schema.as_ref().unwrap()["examples"][0];
        (it.name.clone(), example.clone())
    });
    let examples = Value::Object(examples.collect());
    let odd = ["ansible-repository", "ansible-checkout", "ansible-playbook"]
        .map(|name| merged(&needed, &json!({name: ODD})));
    let mut scripts = BTreeMap::new();
    for params in [&needed, &examples].into_iter().chain(&odd) {
        for task in &operations().tasks {
            let text = script_in(
                &site,
                &task.name,
                params,
                &json!({"disks": ["it's"], "all_disks": true}),
            );
            assert!(text.starts_with("#!/bin/sh\n"), "{text}");
            let output = Command::new("sh")
                .args(["-n", "-c", &text])
                .output()
                .unwrap();
            let name = &task.name;
            assert!(
                output.status.success(),
                "{name}, {params}: {}",
                said(&output)
            );
            scripts.insert(text, format!("{name} with {params}"));
        }
    }
    crate::assert_none(shellcheck::findings(
        &scripts,
        shellcheck::HARMLESS_IN_DISK_SCRIPTS,
    ));
}

#[test]
#[ignore = "needs the lab"]
fn nothing_is_erased_if_one_disk_is_in_doubt() {
    let site = ContentTestSite::start();
    let script = erase(&site, "purge", &["A", "B"]);
    for (setup, why) in [
        ("used sdb 12 serial=BB", "No disk has the serial B"),
        ("used sdb 12 serial=B ro=1", "B is read-only"),
        ("used sdb 12 serial=A", "Several disks have the serial A"),
        (
            "used sdb 12 serial=B; echo '/dev/sdb /mnt' >root/proc/mounts",
            "B is in use",
        ),
        (
            "used sdb 12 serial=B; mkdir -p root/sys/block/sdb/holders/md127",
            "B is in use",
        ),
        (
            "used sdb 12 serial=B; is ata enabled locked foreign",
            "locked with an unknown ATA password",
        ),
    ] {
        let ran = Ran::on(&format!("used sda 12 serial=A; {setup}"), &script);
        let message = ran.file("step/message");
        assert!(!ran.is_done && message.contains(why), "{setup}: {message}");
        assert_eq!(ran.left, "sda=3 sdb=3", "{setup}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn an_erase_without_disks_succeeds_only_if_the_machine_has_none() {
    let script = erase(&ContentTestSite::start(), "clear", &[]);
    let with_stick = Ran::on("used sda 12 serial=A removable=1", &script);
    assert!(with_stick.is_done, "{}", with_stick.log);
    let with_disk = Ran::on("used sda 12 serial=A", &script);
    assert!(
        !with_disk.is_done && with_disk.log.contains("lists no disk"),
        "{}",
        with_disk.log
    );
    assert_eq!([with_stick.left, with_disk.left], ["sda=3", "sda=3"]);
}

#[test]
#[ignore = "needs the lab"]
fn an_erase_of_all_disks_fails_if_a_built_in_one_is_not_listed() {
    let (params, job) = (
        json!({"erase-method": "purge"}),
        json!({"disks": ["A"], "all_disks": true}),
    );
    let script = script_in(&ContentTestSite::start(), "erase", &params, &job);
    for (other, is_done) in [
        ("used sdb 12 serial=B", false),
        ("used sdb 12 serial=B removable=1", true),
        ("used sdb 12 serial=B device/transport=tcp", true),
        ("bus=pci0/host1/session1 used sdb 12 serial=B", true),
    ] {
        let ran = Ran::on(&format!("used sda 12 serial=A; {other}"), &script);
        assert_eq!(ran.is_done, is_done, "{other}: {}", ran.log);
        assert_eq!(
            ran.log.contains("discover the machine again"),
            !is_done,
            "{other}"
        );
        let left = if is_done {
            "sda=0 sdb=3"
        } else {
            "sda=3 sdb=3"
        };
        assert_eq!(ran.left, left, "{other}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_disk_is_found_by_its_serial_as_templates_get_it() {
    let site = ContentTestSite::start();
    let setup = "used sda 12 serial=OTHER; used sdb 12 \"serial=it's\"";
    let ran = Ran::on(setup, &erase(&site, "clear", &["it_s"]));
    assert!(ran.is_done, "{}", ran.log);
    let commands = ran.file("commands");
    assert!(
        commands.contains("/dev/sdb") && !commands.contains("sda"),
        "{commands}"
    );
}

/// Seen with other tools: the wrong disk is erased, because names change between boots.
#[test]
#[ignore = "needs the lab"]
fn clear_removes_signatures_from_the_listed_disks_only() {
    let site = ContentTestSite::start();
    // A partition from 16 to 32 MiB with a signature at each end, and a label of Ceph in a logical volume.
    let setup = "used sda 12 serial=OTHER; used sdb 1100 \"serial=it's\"
        partition sdb sdb1 32768 32768; put sdb $((16 << 20)) $(((32 << 20) - 8192)) $((1025 << 20))";
    let ran = Ran::on(setup, &erase(&site, "clear", &["it's"]));
    assert!(ran.is_done, "{}", ran.log);
    assert_eq!(ran.left, "sda=3 sdb=1");
    assert_eq!(
        ran.file("step/message"),
        "clear; it's: signatures removed, read back\n"
    );
    let commands = ran.file("commands");
    assert!(
        commands.contains("wipefs --all --force /dev/sdb1\n") && !commands.contains("sda"),
        "{commands}"
    );
}

#[test]
#[ignore = "needs the lab"]
fn purge_leaves_no_data_or_fails() {
    let site = ContentTestSite::start();
    let script = erase(&site, "purge", &["A"]);
    for (disk, behaviour, is_done, words) in [
        ("nvme0n1", "usual", true, "NVMe format (ses=2), read back"),
        ("nvme0n1", "refusing2", true, "NVMe format (ses=1)"),
        ("nvme0n1", "refusing2 refusing1", true, "overwritten"),
        ("nvme0n1", "mute", true, "overwritten"),
        ("nvme0n1", "lying", false, "is still there"),
        ("sda", "ata", true, "A: ATA erase, read back"),
        ("sda", "ata enabled locked", true, "A: ATA erase"),
        (
            "sda",
            "ata frozen",
            true,
            "overwritten (ATA erase is frozen)",
        ),
        ("sda", "ata lying", false, "is still there"),
        (
            "sda",
            "ata failing",
            false,
            "NOT erased: ATA erase has failed",
        ),
        ("vda", "usual", true, "overwritten (it has no ATA erase)"),
    ] {
        let setup = format!("used {disk} 12 serial=A; is {behaviour}");
        let ran = Ran::on(&setup, &script);
        let message = ran.file("step/message");
        assert!(message.contains(words), "{setup}: {message}");
        assert_eq!(ran.is_done, is_done, "{setup}: {}", ran.log);
        assert_eq!(ran.left == format!("{disk}=0"), is_done, "{setup}");
        let has_password = ran.dir.path().join("root/is/enabled").exists();
        assert!(!has_password, "{setup}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn the_password_of_a_bmc_is_only_in_the_secret_output() {
    let site = ContentTestSite::start();
    let ran = Ran::on("", &script(&site, "bmc-setup", &json!({}), &[]));
    assert!(ran.is_done, "{}", ran.log);
    let bmc: Value = serde_json::from_str(&ran.file("step/secrets/bmc")).unwrap();
    let password = bmc["password"].as_str().unwrap();
    assert_eq!(
        bmc,
        json!({"address": "192.0.2.9", "user": "muster", "password": password})
    );
    assert_eq!(password.len(), 16);
    let set = format!("user set password 4 {password} 16\n");
    assert!(ran.file("private").contains(&set));
    assert!(!ran.file("commands").contains(password) && !ran.log.contains(password));
}

#[test]
#[ignore = "needs the lab"]
fn a_password_that_was_set_is_kept_whatever_the_bmc_refuses_then() {
    let script = script(&ContentTestSite::start(), "bmc-setup", &json!({}), &[]);
    let ran = Ran::on("is stubborn", &script);
    assert!(ran.is_done, "{}", ran.log);
    assert!(ran.file("step/secrets/bmc").contains("Mu-7"));
    let message = ran.file("step/message");
    for words in ["is enabled", "is an administrator", "password works"] {
        assert!(message.contains(words), "{message}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn nvme_format_keeps_the_layout_of_the_blocks() {
    let script = erase(&ContentTestSite::start(), "purge", &["A"]);
    let commands = Ran::on("used nvme0n1 12 serial=A", &script).file("commands");
    let format = "format /dev/nvme0n1 --ses=2 --lbaf=3 --ms=1 --pi=1 --pil=1 ";
    assert!(commands.contains(format), "{commands}");
}

#[test]
#[ignore = "needs the lab"]
fn an_update_waits_for_the_lock_and_reboots_only_for_a_newer_kernel() {
    let script = script(
        &ContentTestSite::start(),
        "update-packages",
        &json!({}),
        &[],
    );
    for (older, newer) in [
        ("5.14.0-427.el9.x86_64", "5.14.0-427.13.1.el9_4.x86_64"),
        ("5.14.0-427.13.1.el9_4.x86_64", "5.14.0-503.el9.x86_64"),
        ("6.1.0-9-amd64", "6.1.0-25-amd64"),
        ("6.12.9+deb13-amd64", "6.12.38+deb13-amd64"),
    ] {
        for (kernels, reboots) in [([older, newer], true), ([newer, older], false)] {
            let ran = Ran::on(&format!("with_apt {}", kernels.join(" ")), &script);
            assert!(ran.is_done, "{}", ran.log);
            let asks = ran.dir.path().join("root/step/reboot").exists();
            assert_eq!(asks, reboots, "{kernels:?}");
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn no_package_manager_is_stopped() {
    for task in &operations().tasks {
        let has_one = ["apt-get", "dnf"].iter().any(|it| task.script.contains(it));
        assert_eq!(task.unstoppable, has_one, "{}", task.name);
    }
}

#[test]
#[ignore = "needs the lab"]
fn burn_in_names_what_is_faulty() {
    let site = ContentTestSite::start();
    let script = script(&site, "burn-in", &json!({}), &[]);
    for (behaviour, is_done, words) in [
        ("usual", true, "no fault in 60 min"),
        ("forgetful", false, "the memory has errors"),
        ("failing", false, "disk sda (A) is not healthy"),
    ] {
        let ran = Ran::on(&format!("used sda 12 serial=A; is {behaviour}"), &script);
        let message = ran.file("step/message");
        assert!(message.contains(words), "{behaviour}: {message}");
        assert_eq!((ran.is_done, &*ran.left), (is_done, "sda=3"), "{behaviour}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn erase_disks_never_leads_back_to_the_disk_under_either_name() {
    for name in ["erase-disks", "retire"] {
        let mut workflows = operations().workflows.iter();
        let workflow = workflows.find(|it| it.name == name).unwrap();
        assert_eq!(
            json!(workflow.steps),
            json!([{"boot": "rescue"}, {"task": "erase"}]),
            "{name}"
        );
    }
}

#[test]
#[ignore = "needs the lab"]
fn operations_can_be_installed_without_the_rescue_system() {
    let site = ContentTestSite::empty();
    let operator = site.operator();
    operator.done(&["content", "install", "operations"]);
    operator.done(&["workflows", "get", "erase-disks"]);
    let output = operator.run(&["bootenvs", "get", "rescue"]);
    assert!(!output.status.success(), "{}", said(&output));
}

/// With the real Git and Ansible.
#[test]
#[ignore = "needs the lab"]
fn ansible_pull_runs_the_playbook_of_a_branch() {
    let dir = TempDir::new().unwrap();
    let repository = dir.path().join("site");
    fs::create_dir(&repository).unwrap();
    let play = "[{hosts: localhost, gather_facts: false, tasks: [{debug: {msg: pulled}}]}]";
    fs::write(repository.join("web.yml"), play).unwrap();
    let params = json!({"ansible-repository": repository, "ansible-checkout": "stable", "ansible-playbook": "web.yml"});
    let script = script(&ContentTestSite::start(), "ansible-pull", &params, &[]);
    let commit = "git init -qb stable; git add .; git -c user.name=test -c user.email=test@example.org commit -qm play";
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", &format!("{commit}\n{script}")])
        .current_dir(repository)
        .env("HOME", dir.path());
    let output = shell.output().unwrap();
    assert!(
        output.status.success() && said(&output).contains("pulled"),
        "{}",
        said(&output)
    );
}
