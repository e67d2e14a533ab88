//! What is accepted and what is refused, in the words that a user gets.

use muster_input::user_data::SIZE_MAX;

use super::*;
use crate::prepare::read_user_data;

fn refusal_of(text: &str) -> String {
    match UserData::read(text, SIZE_MAX) {
        Ok(data) => check(&data).err().unwrap_or_default(),
        Err(error) => error.to_string(),
    }
}

fn refusal(config: &str) -> String {
    refusal_of(&format!("#cloud-config\n{config}\n"))
}

#[test]
fn what_cloud_init_acts_on_is_accepted() {
    for config in [
        "",
        "package_update: yes\nssh_pwauth: off\ndisable_root: 'false'\nssh_deletekeys: 'True'",
        "write_files: [{path: /a, permissions: 0644}, {path: /b, permissions: 420, content: }]",
        "runcmd: [[sleep, 5], [sleep, 0.5], [echo, 2030-01-01, 1e3, y], [tar, xf, -], ~]",
        "runcmd: []\nwrite_files:\nntp:\npassword: 1234",
        "mounts: [[sdb, /data, ext4, ~, 0, 2]]\nswap: {size: 2GiB}",
        "apt_update: true\napt_proxy: http://proxy.example\nca-certs: {trusted: [a]}",
        "x-user: &user {shell: /bin/sh}\nusers: [default, {<<: *user, name: a, ssh-authorized-keys: k}]",
        "common: {list: &list [git]}\npackages: *list",
        "groups: [a, {b: [root]}]\nntp: {servers: ['2001:db8::1']}",
        "fs_setup: [{device: sdb, filesystem: xfs, partition: 1}]",
        r#"{"hostname": "a", "runcmd": ["true"]}"#,
    ] {
        assert_eq!(refusal(config), "", "{config}");
    }
    assert_eq!(
        refusal_of("## template: jinja\n#cloud-config\nnetwork: {{ a }}"),
        ""
    );
}

#[test]
fn a_fault_is_named_with_its_line_and_without_its_value() {
    for (config, words) in [
        (
            "network: &a {version: 2}",
            "line 2: cloud-init ignores `network` in user data; set the param `network`",
        ),
        (
            "pakages: [hunter2]",
            "line 2: cloud-init ignores `pakages`; write `packages`",
        ),
        ("run_cmd: &a [hunter2]", "write `runcmd`"),
        (
            "runcmd:\n- a\n- echo hunter2: b",
            "line 4: `runcmd[1]` must be a text or a list; put a text that has `: `",
        ),
        (
            "bootcmd: [true]",
            "`bootcmd[0]` must be a text or a list; put it in quotes",
        ),
        (
            "runcmd: [[chmod, 0755, hunter2]]",
            "`runcmd[0][1]` must be a text; put it in quotes",
        ),
        ("runcmd: [[echo, yes]]", "`runcmd[0][1]` must be a text"),
        ("runcmd:", "`runcmd` must be a list; give it a value"),
        ("packages: hunter2", "`packages` must be a list"),
        (
            "write_files: [{path: /a, permissions: 644}]",
            "`write_files[0].permissions` must be a text; put it in quotes",
        ),
        (
            "write_files: [{content: hunter2}]",
            "`write_files[0]` needs the key `path`",
        ),
        (
            "users:\n- name: a\n  password: hunter2",
            "line 4: in `users[0]`, cloud-init ignores `password`; write `passwd`",
        ),
        (
            "users: [{name: a, passwd: b,hunter2}]",
            "cloud-init ignores this key",
        ),
        (
            "users: [{name: a, passwd:hunter2}]",
            "cloud-init ignores this key",
        ),
        (
            "users: [{name: a, lock_passwd: 'false'}]",
            "must be true or false, without quotes",
        ),
        (
            "users: [{name: a, expiredate: 2030-01-01}]",
            "`users[0].expiredate` must be a text",
        ),
        (
            "power_state: {mode: hunter2}",
            "must be `poweroff`, `reboot` or `halt`",
        ),
        ("swap: {size: hunter2}", "`swap.size` has the wrong form"),
        (
            "runcmd: [a]\nruncmd: [hunter2]",
            "line 3: defined twice: `runcmd` (first on line 2); cloud-init drops the first value, so join them",
        ),
        (
            "runcmd: [[test, a, =, hunter2]]",
            "line 2: cloud-init needs quotes around a lone =",
        ),
        ("password: !hunter2", "line 2: cloud-init knows no such tag"),
        (
            "password: !!hunter2 a",
            "line 2: cloud-init knows no such tag",
        ),
    ] {
        let refusal = refusal(config);
        assert!(refusal.contains(words), "{config}: {refusal}");
        assert!(!refusal.contains("hunter2"), "{refusal}");
    }
}

#[test]
fn all_faults_are_listed_in_order_up_to_a_limit() {
    assert_eq!(
        refusal("fqdn: [a]\nzzzzzz: 1\npackages: a"),
        "line 2: `fqdn` must be a text. line 3: cloud-init ignores `zzzzzz`; check its indentation, or remove it. \
         line 4: `packages` must be a list"
    );
    let commands = |count: usize| refusal(&format!("runcmd:\n{}", "- 1\n".repeat(count)));
    let many = commands(100);
    assert_eq!(many.matches("line ").count(), FAULTS_MAX);
    assert!(many.ends_with("There are more"), "{many}");
    assert!(commands(VALUES_MAX).contains("more than 20000 values"));
}

#[test]
fn each_part_of_a_message_is_checked() {
    let message = |parts: &[(&str, &str)]| {
        let mut text = "Content-Type: multipart/mixed; boundary=B\n\n".to_owned();
        for (mime_type, body) in parts {
            text += &format!("--B\nContent-Type: text/{mime_type}\n\n{body}\n");
        }
        refusal_of(&(text + "--B--\n"))
    };
    let refusal = message(&[
        ("cloud-config", "packages: a"),
        ("plain", "echo"),
        ("cloudconfig", "a: b"),
        ("cloud-config", "## template: jinja\nfqdn: '{{ a }}'"),
    ]);
    for words in [
        "part 1, line 1: `packages`",
        "part 2, line 1: cloud-init will not use",
        "part 3, line 1: cloud-init skips",
        "part 4, line 1: cloud-init will not render",
    ] {
        assert!(refusal.contains(words), "{words}: {refusal}");
    }
    assert_eq!(
        message(&[("part-handler", "#part-handler"), ("own", "a")]),
        ""
    );
}

#[test]
fn each_entry_of_an_archive_is_checked() {
    let archive = |entries: &str| refusal_of(&format!("#cloud-config-archive\n{entries}\n"));
    for good in [
        "- type: text/cloud-config\n  content: |\n    packages: [git]\n- '#!/bin/sh'",
        "- {type: text/cloud-boothook, content: echo a}\n- content: 'locale: C'",
        "- '#part-handler'\n- {type: text/own, content: a}",
    ] {
        assert_eq!(archive(good), "", "{good}");
    }
    for (bad, words) in [
        (
            "- '#!/bin/sh'\n- content: |\n    locale: C\n    pakages: [hunter2]",
            "entry 2, line 2: cloud-init ignores `pakages`",
        ),
        ("- echo hunter2", "entry 1, line 1: write a cloud-config as"),
        (
            "- 'packages:'",
            "entry 1, line 1: `packages` must be a list",
        ),
        (
            "- {type: text/cloudconfig, content: hunter2}",
            "entry 1, line 1: cloud-init skips",
        ),
        (
            "- content: {fqdn: hunter2}",
            "line 2: this entry has no text",
        ),
        ("fqdn: hunter2", "line 2: write an archive as a list"),
    ] {
        let refusal = archive(bad);
        assert!(refusal.contains(words), "{bad}: {refusal}");
        assert!(!refusal.contains("hunter2"), "{refusal}");
        let stored = format!("#cloud-config-archive\n{bad}\n").into();
        assert!(read_user_data("user_data", &stored, |_| true).is_ok());
    }
}

#[test]
fn stored_user_data_can_be_given_again_as_it_was_saved() {
    let stored = "#cloud-config\nnetwork: {}\nlocale: C\nlocale: C\n";
    let given: serde_json::Value = stored.replace('\n', "\r\n").into();
    assert!(read_user_data("user_data", &given, |text| text == stored).is_ok());
    assert!(read_user_data("user_data", &given, |_| false).is_err());
}
