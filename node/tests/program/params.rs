//! Params take what people have.

use std::fs;

use serde_json::{Value, json};

use crate::process::workstation::Workstation;
use crate::site_files::logged_in;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG";

fn apply(user: &Workstation, documents: &str, code: i32, part: &str) {
    fs::write(user.path("site.yaml"), documents).unwrap();
    user.check("apply -f site.yaml", code, part);
}

fn params(user: &Workstation, profile: &str) -> Value {
    let shown = user.done(&format!("profiles get {profile} -o json"));
    serde_json::from_str::<Value>(&shown).unwrap()["params"].take()
}

#[test]
fn only_keys_that_can_log_in_are_stored() {
    let (user, _site) = logged_in();
    let profile =
        |keys: &str| format!("kind: profile\nname: p\nparams:\n  ssh_authorized_keys: {keys}\n");
    let ppk = "PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 1\nAAAAsesame\n";
    for (text, cause) in [
        ("", "is empty"),
        ("# none yet\n", "no key"),
        (ppk, "private key"),
        (&KEY[..70], "cut off"),
    ] {
        fs::write(user.path("keys"), text).unwrap();
        user.check("params set ssh_authorized_keys -f keys", 2, cause);
    }
    apply(&user, &profile(&json!(ppk).to_string()), 1, "private key");
    apply(
        &user,
        &profile(&format!("[{KEY}, {} ben]", &KEY[..70])),
        1,
        "key 2 (`ssh-ed25519 … ben`) is cut off",
    );
    apply(&user, &profile(&format!("\n  - {KEY} ssh:")), 0, "");
    assert_eq!(
        params(&user, "p")["ssh_authorized_keys"],
        json!([format!("{KEY} ssh:")])
    );
    user.done("diff -f site.yaml");
}

#[test]
fn a_hash_is_not_hashed_again() {
    let (user, _site) = logged_in();
    let hash = format!("$6$saltsalt${}", "a".repeat(86));
    let set = |hash: &str| {
        let script = format!("echo '{hash}' | muster params set root-password-hash --ask");
        user.program("sh").args(["-c", &script]).output().unwrap()
    };
    assert!(crate::process::said(&set(&hash[..80])).contains("cut off"));
    assert!(set(&hash).status.success());
    let template = "{kind: template, name: t, contents: '{{ params[`root-password-hash`] }}'}";
    apply(
        &user,
        &format!("{template}\n---\n{{kind: machine, macs: ['52:54:00:00:00:09'], name: m}}"),
        0,
        "",
    );
    assert_eq!(user.done("render m t").trim(), hash);
}

#[test]
fn a_text_is_stored_as_it_was_typed() {
    let (user, _site) = logged_in();
    fs::write(user.path("disk"), "{wwn: 0x5002538e40a1b2c3}").unwrap();
    user.done("params set install-disk -f disk");
    assert_eq!(
        params(&user, "global")["install-disk"],
        json!({"wwn": "0x5002538e40a1b2c3"})
    );
    apply(
        &user,
        "{kind: param, name: release, schema: {type: string}}",
        0,
        "",
    );
    let values = "{release: 1.10, install-disk: {serial: 210412E00123}, other: 1.1}";
    for value in [
        "[1.10]",
        "0.12345678901234567890123",
        "12345678901234567890123",
    ] {
        let profile =
            format!(r#"{{"kind": "profile", "name": "p", "params": {{"other": {value}}}}}"#);
        apply(
            &user,
            &profile,
            1,
            "params.other: a number in it would lose digits",
        );
    }
    apply(
        &user,
        &format!("{{kind: profile, name: p, params: {values}}}"),
        0,
        "",
    );
    let expected =
        json!({"release": "1.10", "install-disk": {"serial": "210412E00123"}, "other": 1.1});
    assert_eq!(params(&user, "p"), expected);
}

#[test]
fn a_version_keeps_its_last_zero() {
    let (user, _site) = logged_in();
    user.done("params set kubernetes-version 1.30");
    assert_eq!(params(&user, "global")["kubernetes-version"], "1.30");
}

#[test]
fn the_params_of_an_order_come_from_flags_and_files() {
    let (user, _site) = logged_in();
    let site = [
        "{kind: machine, name: m, macs: ['52:54:00:00:00:09']}",
        "{kind: workflow, name: ask, steps: [{approve: Sure, when: params.v and params.note}]}",
        "{kind: param, name: versions, schema: {type: array}}",
        "{kind: param, name: hosts, schema: {type: array}}",
    ];
    apply(&user, &site.join("\n---\n"), 0, "");
    fs::write(user.path("note"), "one # 1\ntwo\n").unwrap();
    fs::write(user.path("hosts"), "a\nb\n").unwrap();
    user.check("run ask m --param-ask note", 2, "not declared as secure");
    user.check("run ask m -p note=x --param-file note=note", 2, "twice");
    user.done(
        "run ask m -p v=1.30 -p versions=[1.30,2] --param-file note=note --param-file hosts=hosts",
    );
    let job = user.done("jobs get 1 -o json");
    assert_eq!(
        serde_json::from_str::<Value>(&job).unwrap()["params"],
        json!({"v": "1.30", "versions": ["1.30", 2], "note": "one # 1\ntwo", "hosts": ["a", "b"]})
    );
    user.check("jobs wait 1 --timeout 200ms", 7, "the time is up");
    user.done("jobs cancel 1");
    user.done("jobs logs 1 -f");
    user.check("jobs logs 1 -f --exit-status", 1, "cancelled");
}

#[test]
fn mistakes_are_named_in_words_and_all_at_once() {
    let (user, _site) = logged_in();
    user.done("content install common");
    user.check(
        "params set timezone US/Easter",
        0,
        "did you mean `America/New_York`",
    );
    user.check(
        "params set timezone America/Berlin",
        0,
        "did you mean `Europe/Berlin`",
    );
    user.check("params set keyboard uk", 0, "did you mean `gb`");
    user.check(
        "params set locale german",
        1,
        "is not a language and a country",
    );
    let file = "network:\n  ethernets:\n    eno1: {adresses: [], gateway4: router, dhcp4: no}\n";
    fs::write(user.path("net.yaml"), file).unwrap();
    for cause in [
        "did you mean `addresses`",
        "\"router\" is not an IP address",
        "network-hook",
    ] {
        user.check("params set network -f net.yaml", 1, cause);
    }
    let version_1 = "version: 1\nconfig:\n- type: physical\n  name: eno1\n  subnets:\n  \
        - {type: static, address: 192.0.2.10, netmask: 255.255.255.0, gateway: 192.0.3.1}\n";
    fs::write(user.path("net.yaml"), version_1).unwrap();
    user.check(
        "params set network -f net.yaml",
        0,
        "eno1 has the gateway 192.0.3.1",
    );
}

#[test]
fn kernel_arguments_that_would_hold_a_machine_are_refused_at_the_write() {
    let (user, _site) = logged_in();
    fs::write(user.path("kernel"), "k").unwrap();
    user.done("artifacts upload kernel --path kernel");
    let bootenv = "{kind: bootenv, name: b, kernel: kernel, kernel_args: '{{ params.more }}'}";
    let machine = |more: &str| {
        format!(
            "{{kind: machine, macs: ['52:54:00:00:00:09'], name: m, bootenv: b, params: {{more: '{more}'}}}}"
        )
    };
    apply(&user, &format!("{bootenv}\n---\n{}", machine("a")), 0, "");
    apply(&user, &machine("a || b"), 1, "kernel_args");
    user.done("apply -f site.yaml --force");
    assert!(
        user.done("machines get m -o json")
            .contains("\"available\": false")
    );
}

#[test]
fn who_gets_a_param_is_told_where_its_values_are() {
    let (user, _site) = logged_in();
    let hint = "muster machines params MACHINE";
    user.check("params get color", 3, hint);
    apply(&user, "{kind: param, name: color}", 0, "");
    user.check("params get color", 0, hint);
    assert!(!user.done("params get color -o json").contains(hint));
}

#[test]
fn a_patch_with_an_equals_sign_is_shown_as_yaml() {
    let (user, _site) = logged_in();
    for (typed, meant) in [
        ("bootenv=local", "-p 'bootenv: local'"),
        ("params.color=red", "-p 'params: {color: red}'"),
    ] {
        user.check(&format!("machines patch a-1 -p {typed}"), 1, meant);
    }
}
