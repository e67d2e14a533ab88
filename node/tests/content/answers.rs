//! Hooks that would break an install are refused, and real cloud-init reads what the others add.

use serde_json::{Value, json};

use crate::folders::{VALUES, merged, oses};
use crate::params::example_certificate;
use crate::site::{ContentTestSite, MACHINE, machine};
use crate::user_data::run_with_cloud_init;

/// Requests an install with the template `hook`. Returns why that is refused without force.
fn install(site: &ContentTestSite, os: &str, params: Value, hook: &str) -> Option<String> {
    site.replace(machine(&VALUES.base));
    site.operator()
        .apply(&json!({"kind": "template", "name": "hook", "contents": hook}).to_string());
    let found = oses().find(|found| found.name == os).unwrap();
    site.assign(found, &machine(&merged(&VALUES.base, &params)))
}

fn read_by_cloud_init(site: &ContentTestSite, template: &str) -> Value {
    let program = "import json, sys; from cloudinit import util; print(json.dumps(util.load_yaml(sys.stdin.read())))";
    run_with_cloud_init("trixie", program, &site.render(template).unwrap())
}

#[test]
#[ignore = "needs the lab"]
fn a_hook_that_cannot_work_is_refused_with_its_param_and_line() {
    let site = ContentTestSite::start();
    let kickstart = "part / --ondisk=MUSTER_DISK1 --label=hush";
    for (os, param, hook, expected) in [
        (
            "image",
            "packages-hook",
            "\npackage_upgrade: true\nmounts: [[hush, /data",
            ", line 3 ",
        ),
        ("image", "install-layout-hook", kickstart, ", line 1 "),
        (
            "ubuntu-24.04",
            "install-layout-hook",
            kickstart,
            ", line 1 ",
        ),
        ("proxmox-ve", "install-layout-hook", kickstart, ", line 1 "),
        (
            "ubuntu-24.04",
            "packages-hook",
            "apt:\n    geoip: true\n  hush: 1",
            ", line 3 ",
        ),
        (
            "ubuntu-24.04",
            "network-hook",
            "network:\n  bonds: {hush",
            ", line 2 ",
        ),
        ("image", "answers-hook", kickstart, ", line 1 "),
        ("ubuntu-24.04", "answers-hook", kickstart, ", line 1 "),
        ("proxmox-ve", "answers-hook", kickstart, ", line 1 "),
        ("rocky-9", "answers-hook", "mounts: [hush]", ", line 1 "),
        ("debian-13", "answers-hook", "mounts: [hush]", ", line 1 "),
        (
            "debian-13",
            "install-early",
            "#!/bin/bash\nhush",
            " needs bash",
        ),
        ("flatcar", "answers-hook", "{\"hush\": 1,}", ", line 1 "),
        ("flatcar", "network-hook", "{\"hush\": 1,}", ", line 1 "),
        (
            "rhel-9",
            "packages-hook",
            "vim\nrepo --name=hush",
            ", line 2 ",
        ),
        (
            "rocky-9",
            "install-layout-hook",
            "mounts: [hush]",
            ", line 1 ",
        ),
        (
            "rocky-9",
            "install-layout-hook",
            "part / --ondisk=MUSTER_DISK2",
            " uses MUSTER_DISK2",
        ),
        (
            "rocky-9",
            "install-layout-hook",
            "part / --ondisk=sdb",
            " names the disk",
        ),
        (
            "rocky-9",
            "answers-hook",
            "ignoredisk --drives=hush",
            " has `ignoredisk`",
        ),
        (
            "rocky-9",
            "install-layout-hook",
            "ignoredisk --only-use=MUSTER_DISK1,hush",
            " has `ignoredisk`",
        ),
        (
            "rocky-9",
            "answers-hook",
            "clearpart --all",
            " has `clearpart`",
        ),
        (
            "ubuntu-24.04",
            "answers-hook",
            "storage: {layout: {name: hush} }",
            " has `storage`",
        ),
        (
            "proxmox-ve",
            "install-layout-hook",
            "disk-list = [\"hush\"]",
            " chooses disks itself",
        ),
    ] {
        let refusal = install(
            &site,
            os,
            json!({param: "hook", "install-disk": "/dev/sda"}),
            hook,
        )
        .expect(hook);
        assert!(
            refusal.contains(&format!("param `{param}`{expected}")),
            "{os}: {refusal}"
        );
        assert!(!refusal.contains("hush"), "{refusal}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn proxmox_keeps_no_address_from_dhcp_that_is_not_reserved() {
    let site = ContentTestSite::start();
    let subnet = json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.199"]});
    site.operator().apply(&subnet.to_string());
    let refusal = install(&site, "proxmox-ve", json!({}), "unused").unwrap();
    assert!(refusal.contains("reserve an address"), "{refusal}");
    let reservation =
        json!({"kind": "reservation", "address": "10.77.0.50", "mac": crate::site::MAC});
    site.operator().apply(&reservation.to_string());
    assert_eq!(install(&site, "proxmox-ve", json!({}), "unused"), None);
}

#[test]
#[ignore = "needs the lab"]
fn cloud_init_reads_both_what_a_hook_adds_and_what_muster_sets() {
    let site = ContentTestSite::start();
    let params = json!({"packages-hook": "hook", "mirror": {"ubuntu-24.04": "http://mirror.example.org/linux"}});
    let hook = "apt: {sources: {own: {source: x} } }\npackages: [git]\nearly-commands: [early]\nlate-commands: [late]\nuser-data: {runcmd: [first]}";
    assert_eq!(install(&site, "ubuntu-24.04", params.clone(), hook), None);
    let answers = &read_by_cloud_init(&site, "ubuntu/user-data")["autoinstall"];
    assert_eq!(answers["apt"]["sources"]["own"]["source"], "x");
    assert_eq!(
        answers["apt"]["primary"][0]["uri"],
        "http://mirror.example.org/linux"
    );
    assert_eq!(answers["apt"]["geoip"], false);
    assert_eq!(answers["apt"]["fallback"], "abort");
    assert_eq!(answers["packages"], json!(["git"]));
    for (stage, own) in [("early", 1), ("late", 0)] {
        let commands = &answers[format!("{stage}-commands")];
        assert!(
            commands[own] == stage && commands[1 - own].to_string().contains("muster_report"),
            "{commands}"
        );
    }
    assert_eq!(answers["user-data"]["runcmd"], json!(["first"]));
    assert!(answers["user-data"]["users"][0]["ssh_authorized_keys"].is_array());

    let hook =
        "\u{feff}users: [default]\npackages: [git]\nwrite_files: [{path: /a, permissions: 0644}]";
    assert_eq!(install(&site, "image", params, hook), None);
    let config = read_by_cloud_init(&site, "image/user-data");
    assert!(
        config["users"][0]["ssh_authorized_keys"].is_array(),
        "{config}"
    );
    assert_eq!(config["users"][1], "default");
    assert_eq!(config["write_files"][0]["permissions"], 0o644);
}

#[test]
#[ignore = "needs the lab"]
fn the_scripts_of_a_hook_run_after_the_confirmation_and_with_the_ca() {
    let site = ContentTestSite::start();
    let params = json!({"answers-hook": "hook", "ca-certificates": format!("# Site\r\n{}", example_certificate())});
    let hook = "%pre\nown-pre\n%end\n%post\nown-post\n%end";
    assert_eq!(install(&site, "rocky-9", params.clone(), hook), None);
    let kickstart = site.render("el/ks.cfg").unwrap();
    let place = |text: &str| kickstart.find(text).expect(text);
    assert!(place("\nmuster_confirm_install\n") < place("own-pre"));
    assert!(place("\nmuster_trust_certificates /mnt/sysroot") < place("own-post"));

    assert_eq!(
        install(&site, "ubuntu-24.04", params, "late-commands: [own]"),
        None
    );
    let commands = &read_by_cloud_init(&site, "ubuntu/user-data")["autoinstall"]["late-commands"];
    assert!(
        commands[0]
            .to_string()
            .contains("muster_trust_certificates /target")
    );
    assert_eq!(commands[1], "own");
}

#[test]
#[ignore = "needs the lab"]
fn further_answers_of_an_image_keep_the_ssh_keys() {
    let site = ContentTestSite::start();
    let params = json!({"answers-hook": "hook", "packages": ["tmux"]});
    let hook = "users: [{name: guest}]\npackages: [git]";
    assert_eq!(install(&site, "image", params, hook), None);
    let config = read_by_cloud_init(&site, "image/user-data");
    assert!(config["users"][0]["ssh_authorized_keys"].is_array());
    assert_eq!(config["users"][1]["name"], "guest");
    assert_eq!(config["packages"], json!(["tmux", "git"]));
}

#[test]
#[ignore = "needs the lab"]
fn a_hook_of_an_image_can_use_all_levels_of_render() {
    let site = ContentTestSite::start();
    let calling = |level: u8| format!("{{{{ render(template='level{level}') }}}}");
    let texts = [calling(3), calling(4), calling(5), "# deepest".to_owned()];
    for (contents, level) in texts.iter().zip(2..) {
        let name = format!("level{level}");
        let template = json!({"kind": "template", "name": name, "contents": contents});
        site.operator().apply(&template.to_string());
    }
    let params = json!({"packages-hook": "hook"});
    assert_eq!(install(&site, "image", params, &calling(2)), None);
    assert!(site.render("image/user-data").unwrap().contains("deepest"));
}

#[test]
#[ignore = "needs the lab"]
fn a_hook_for_one_family_does_not_reach_the_others() {
    let site = ContentTestSite::start();
    for (os, template, has_hook) in [
        ("rocky-9", "el/ks.cfg", true),
        ("ubuntu-24.04", "ubuntu/user-data", false),
    ] {
        assert_eq!(
            install(
                &site,
                os,
                json!({"packages-hook": {"el": "hook"}}),
                "@standard"
            ),
            None
        );
        assert_eq!(
            site.render(template).unwrap().contains("@standard"),
            has_hook,
            "{os}"
        );
    }
}

#[test]
#[ignore = "needs the lab"]
fn an_own_kickstart_that_never_reports_gets_a_warning() {
    let site = ContentTestSite::start();
    site.replace(machine(&VALUES.base));
    for (contents, warns) in [
        ("%post\ntrue\n%end", true),
        (
            "liveimg --url=http://images.example.org/root.tar\nautopart\nreboot",
            true,
        ),
        (
            "%post\ncurl -d '' {{ machine.url }}/report?status=done\n%end",
            false,
        ),
    ] {
        let objects = json!([
            {"kind": "template", "name": "own", "contents": contents},
            {"kind": "bootenv", "name": "own", "system": "rocky-9", "installs": true, "files": [{"path": "ks.cfg", "template": "own"}]},
        ]);
        site.operator().apply(&objects.to_string());
        let output = site.operator().done(&[
            "machines",
            "install",
            MACHINE,
            "--bootenv",
            "own",
            "--dry-run",
        ]);
        assert_eq!(output.contains("never reports"), warns, "{output}");
    }
}
