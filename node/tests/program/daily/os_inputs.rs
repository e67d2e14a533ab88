//! What goes into an OS with its install, and what the OS says about itself: keys, user data, its title and its host keys.

use std::fs;

use super::{Operator, Rack, words};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG";
const OTHER_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWH";
const CONFIG: &str = "#cloud-config\nruncmd: [echo hunter2]\n";
const FLAGS: &str = "--bootenv os --user-data-file data.yaml --ssh-key-file key.pub";

fn rack_with_files() -> Rack {
    let rack = Rack::new();
    fs::write(
        rack.desk.path("data.yaml"),
        format!("\u{feff}{}", CONFIG.replace('\n', "\r\n")),
    )
    .unwrap();
    fs::write(rack.desk.path("broken.yaml"), "#cloud-config\nruncmd: [a\n").unwrap();
    fs::write(rack.desk.path("key.pub"), KEY).unwrap();
    rack
}

#[test]
fn user_data_and_keys_reach_new_known_and_selected_machines_as_secrets() {
    let rack = rack_with_files().with_pool();
    let desk = &rack.desk;
    desk.check(
        "machines install web1 --bootenv os --user-data-file broken.yaml",
        1,
        "line",
    );
    assert_eq!(rack.names("status=pending"), "");

    for (number, machines) in [
        (3, "web3 --mac 52:54:00:00:01:03"),
        (1, "web1"),
        (2, "-l rack=r1 --yes"),
    ] {
        desk.done(&format!("machines install {machines} {FLAGS}"));
        let installer = rack.start_installer(number);
        assert_eq!(installer.get("user-data"), CONFIG);
        assert!(installer.get("vendor-data").contains(KEY));
    }
    for view in [
        "machines list -o json",
        "machines params web1",
        "history machine web1 --diff",
        "audit list -o json",
        "export",
    ] {
        assert!(!desk.done(view).contains("hunter2"), "{view}");
    }
    assert!(desk.done("export").contains("user-data"));
    desk.check("machines secrets web1 user-data", 0, "hunter2");
    desk.check(
        "machines offer web1 --pool ci --reinstall",
        4,
        "has a pending install",
    );
}

#[test]
fn secret_user_data_outlasts_changes_of_its_machine_but_not_an_offer() {
    let rack = rack_with_files().with_pool();
    let desk = &rack.desk;
    desk.done(&format!("machines install web1 {FLAGS}"));
    desk.done("machines cancel web1");
    desk.done("machines label web1 row=a");
    desk.done("machines rename web1 db1");
    desk.done("cluster rotate-keys");
    desk.check("machines secrets db1 user-data", 0, "hunter2");

    fs::write(desk.path("new.yaml"), CONFIG.replace("hunter2", "hunter3")).unwrap();
    let late = "\n\n#cloud-config\npakages: [git]\n";
    fs::write(desk.path("late.yaml"), late).unwrap();
    let mut refused = desk.command("params set user-data -f late.yaml --machine db1");
    let refusal = crate::process::said(&refused.output().unwrap());
    assert!(refusal.contains("line 4: cloud-init ignores"), "{refusal}");
    desk.done("params set user-data -f new.yaml --machine db1");
    assert!(!desk.done("machines get db1").contains("hunter3"));
    desk.check("machines secrets db1 user-data", 0, "hunter3");

    let has_inputs = || {
        let params = &rack.json("get db1")["params"];
        ["user-data", "ssh_authorized_keys"].map(|name| params.get(name).is_some())
    };
    assert_eq!(has_inputs(), [true, true]);
    desk.done("machines offer db1 --pool ci");
    assert_eq!(has_inputs(), [false, false]);
    desk.check(
        &format!("machines install db1 {FLAGS} --override-in-use db1"),
        4,
        "machines rebuild",
    );
}

#[test]
fn params_set_stores_user_data_as_a_secret_text_whatever_templates_read_it() {
    let rack = rack_with_files();
    let desk = &rack.desk;
    Operator::of(&rack.site.dir)
        .apply(r#"{kind: template, name: own, contents: "[{{ params['user-data'] }}]"}"#);
    fs::write(desk.path("own.yaml"), "owner: ana\n").unwrap();
    for (given, stored) in [("-f data.yaml", CONFIG), ("-f own.yaml", "owner: ana\n")] {
        desk.done(&format!("params set user-data {given} --machine web1"));
        assert_eq!(rack.json("get web1")["params"]["user-data"], "<secure>");
        desk.check("render web1 own", 0, &format!("[{stored}]"));
    }
    desk.check(
        "params set user-data -f broken.yaml --machine web1",
        2,
        "line",
    );
}

#[test]
fn the_host_keys_of_an_os_are_taken_once_and_end_with_it() {
    let rack = Rack::new();
    let desk = &rack.desk;
    let known_hosts = |machines: &str| {
        let mut command = desk.command(&format!("machines known-hosts {machines}"));
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };
    desk.done("machines install web1 --bootenv os");
    let first = rack.start_installer(1);
    assert!(
        first.post("host-keys", KEY).is_err(),
        "the install has not ended"
    );
    first.post("report", "").unwrap();
    desk.check(
        "machines known-hosts web1",
        3,
        "no host keys are known for web1",
    );

    let sent = format!("{KEY} root@web1\n@cert-authority * {OTHER_KEY}\n");
    first.post("host-keys", &sent).unwrap();
    first.post("host-keys", &sent).unwrap();
    assert!(first.post("host-keys", OTHER_KEY).is_err());
    assert_eq!(known_hosts("-l rack=r1"), format!("web1 {KEY}\n"));

    desk.done("machines install web1 --bootenv os --reinstall");
    let second = rack.start_installer(1);
    second.post("report", "").unwrap();
    assert_eq!(known_hosts(""), "");
    assert!(
        first.post("host-keys", KEY).is_err(),
        "the token is that of the earlier install"
    );
    second.post("host-keys", OTHER_KEY).unwrap();
    assert_eq!(known_hosts("web1"), format!("web1 {OTHER_KEY}\n"));
}

#[test]
fn machines_with_different_images_show_different_oses() {
    let rack = Rack::new();
    let desk = &rack.desk;
    Operator::of(&rack.site.dir).apply(
        "
- {kind: param, name: install-medium, schema: {type: string}}
- {kind: medium, name: own, system: own, version: '12.9', files: {k: kernel}, boot: {kernel: k}, facts: {title: Debian 12}}
- {kind: medium, name: noble, system: own, files: {k: kernel}, boot: {kernel: k}}
- {kind: bootenv, name: own, system: own, installs: true, kernel_args: 'url={{ machine.url }} token={{ machine.token }}'}",
    );
    desk.done("params set install-medium noble --machine web2");
    desk.done("machines install -l rack=r1 --bootenv own --yes");
    assert!(words(&desk.done("machines list")).contains("web1 pending - - - - - gets Debian 12"));
    (1..=2).for_each(|number| rack.boot(number, "done"));
    let list = words(&desk.done("machines list"));
    assert!(
        list.contains("web1 installed Debian 12") && list.contains("web2 installed noble"),
        "{list}"
    );
    desk.check("machines describe web1", 0, "installed (Debian 12)");
    desk.check("machines describe web1", 0, "from medium own, version 12.9");
    assert_eq!(rack.json("describe web1")["disk"]["bootenv"], "own");

    desk.done("params set install-medium noble --machine web1");
    let plan = desk.check(
        "machines install -l rack=r1 --bootenv own --dry-run",
        0,
        "ask for a reinstall",
    );
    assert!(
        plan.contains("Debian 12 (medium `own`, version 12.9)") && plan.contains("noble (medium"),
        "{plan}"
    );
    desk.check("machines install web1 --bootenv ubuntu", 3, "ubuntu-24.04");
}

#[test]
fn the_user_data_for_a_final_file_reaches_no_other_os() {
    let rack = rack_with_files();
    let desk = &rack.desk;
    Operator::of(&rack.site.dir).apply(
        "
- {kind: template, name: config, contents: '{{ params[\"user-data\"] }}'}
- {kind: bootenv, name: sealed, installs: true, kernel: kernel, files: [{path: config, template: config}], final_file: config}",
    );
    desk.done("machines install web1 --bootenv sealed --user-data-file data.yaml");
    desk.done("machines cancel web1");
    for flags in ["", "--ssh-key-file key.pub"] {
        desk.check(
            format!("machines install web1 --bootenv os {flags}").trim(),
            4,
            "another kind of OS",
        );
    }
    desk.done(&format!("machines install web1 {FLAGS}"));
}

#[test]
fn an_encrypted_machine_shows_whether_its_boot_needs_a_person() {
    let rack = Rack::new();
    let desk = &rack.desk;
    desk.done("content install image");
    Operator::of(&rack.site.dir).apply(
        "
- {kind: medium, name: own, system: own, files: {k: kernel}, boot: {kernel: k}, facts: {root: zstd, root_sha256: '0',
   root_bytes: '7', family: debian, kernel: '6.1.0', sizes: /usr=1, tools: bios uefi cryptsetup lvm2 clevis clevis-tpm2}}
- {kind: bootenv, name: own, system: own, installs: true, takes_layout: true, checks: image/checks,
   kernel_args: 'url={{ machine.url }} token={{ machine.token }}'}",
    );
    desk.done(
        "params set admin-password-hash $5$example$rootrootrootrootrootrootrootrootrootrootroo",
    );
    desk.done("params set install-passphrase seven-green-herons");
    fs::write(desk.path("unlock.yaml"), "tpm: true").unwrap();
    desk.done("params set install-unlock -f unlock.yaml --machine web2");
    desk.done("machines install -l rack=r1 --bootenv own --yes");
    (1..=2).for_each(|number| rack.boot(number, "done"));

    // The param counts only at an install.
    desk.done("params set install-unlock -f unlock.yaml --machine web1");
    desk.check("machines describe web1", 0, "has to type the passphrase");
    desk.check("machines describe web2", 0, "unlocks by Tang or its TPM");
    assert_eq!(rack.names("disk.unlock=passphrase"), "web1\n");
}
