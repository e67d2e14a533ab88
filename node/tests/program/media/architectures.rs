//! A site holds Muster's own media once for each architecture.

use serde_json::json;

use super::Lab;
use crate::process::Operator;

const MAC: &str = "52:54:00:00:00:57";

/// Another DHCP server gives out the addresses on loopback, so a request from there needs no lease.
const SUBNET: &str = "{kind: subnet, name: lo, cidr: 127.0.0.0/24, mode: proxy, discovery: true}";

impl Lab {
    /// Writes the folder `SYSTEM-ARCH` with the files that a build leaves. Each contains its path.
    fn built(&self, os: &str, arch: &str) -> String {
        let kernel = if arch == "arm64" { "Image" } else { "vmlinuz" };
        let main = match os {
            "discovery" => "muster-agent",
            "rescue" => "root.squashfs",
            _ => "disk.img.gz",
        };
        let folder = format!("{os}-{arch}");
        for file in [kernel, main, "initrd.img", "shim.efi", "grub.efi"] {
            let path = format!("{folder}/{file}");
            self.write(&path, &path);
        }
        self.write(&format!("{folder}/about.txt"), "version: 1\n");
        folder
    }

    fn import(&self, os: &str, arch: &str) {
        self.done(&format!("media import {}", self.built(os, arch)));
    }

    /// The boot script for an iPXE of this architecture.
    fn script(&self, arch: &str) -> String {
        let port = &self.site.record["boot_port"];
        self.shell(&format!(
            "curl -fsS http://127.0.0.1:{port}/for/{arch}-efi/boot.ipxe-01-{MAC}"
        ))
    }

    fn report_arm64(&self) {
        let hardware = json!({"arch": "arm64", "serial": "7XK2Q53", "cards": [{"mac": MAC}]});
        let report = json!({"mac": MAC, "secret": "any", "hardware": hardware});
        self.shell(&format!(
            "curl -fsS --cacert a/ca.pem -d '{report}' {}/agent/v1/report",
            self.site.url
        ));
    }
}

#[test]
fn the_media_of_both_architectures_are_recognised_and_kept_apart() {
    let lab = Lab::new();
    for os in ["discovery", "rescue", "image"] {
        lab.import(os, "x86_64");
        lab.import(os, "arm64");
        for (name, arch) in [(os, "x86_64"), (&format!("{os}-arm64"), "arm64")] {
            let initrd = lab.served(&format!("{name}/initrd.img"));
            assert_eq!(initrd, format!("{os}-{arch}/initrd.img"));
        }
    }
    assert_eq!(lab.json("media get rescue-arm64")["arch"], "arm64");
    lab.check("media import rescue-arm64 --arch x86_64", 2, "is for arm64");
}

#[test]
fn an_older_content_pack_does_not_take_an_arm64_medium_for_its_own() {
    let lab = Lab::new();
    lab.write("old/content.yaml", "name: discovery\nversion: 1.0.0\n");
    lab.write(
        "old/media.yaml",
        "arches: {x86_64: {}}
forms: [{has: {muster-agent: [], about.txt: []}, boot: {kernel: vmlinuz, initrds: [initrd.img]}}]
fetch: {build: discovery}",
    );
    lab.done("content install -f old");
    let import = format!("media import {}", lab.built("discovery", "arm64"));
    for command in [import.as_str(), "media add discovery --arch arm64"] {
        lab.check(command, 2, "run `muster content upgrade`");
    }
    assert_eq!(lab.artifacts(), 0);
    lab.done("content upgrade --yes");
    lab.check(&import, 0, "discovery for arm64");
}

#[test]
fn an_unknown_machine_is_discovered_by_the_medium_of_its_architecture() {
    let lab = Lab::new();
    Operator::of(&lab.site.dir).apply(SUBNET);
    lab.import("discovery", "x86_64");
    lab.done("params set console ttyS1,115200");
    let add = "muster media add discovery --arch arm64";
    let script = lab.script("arm64");
    assert!(
        script.contains(add) && !script.contains("vmlinuz"),
        "{script}"
    );
    Operator::of(&lab.site.dir)
        .apply("{kind: settings, name: cluster, unknown_bootenv: discovery}");
    lab.report_arm64();
    let explained = lab.json(&format!("boot explain {MAC}"));
    assert!(
        explained["reason"].to_string().contains(add),
        "{explained:#}"
    );

    lab.import("discovery", "arm64");
    for (arch, medium, has_console) in [
        ("arm64", "discovery-arm64", false),
        ("x86_64", "discovery", true),
    ] {
        let script = lab.script(arch);
        let agent = format!("muster.image=/media/{medium}/muster-agent ");
        assert!(script.contains(&agent), "{script}");
        assert_eq!(script.contains("console=ttyS1"), has_console, "{script}");
    }
    let explained = lab.json(&format!("boot explain {MAC}"));
    assert_eq!(explained["medium"], "discovery-arm64", "{explained:#}");
}

#[test]
fn a_machine_that_was_just_accepted_keeps_the_architecture_of_its_report() {
    let lab = Lab::new();
    Operator::of(&lab.site.dir).apply(SUBNET);
    lab.import("rescue", "x86_64");
    lab.import("discovery", "arm64");
    lab.report_arm64();
    lab.done("machines accept 7XK2Q53 --name arm1");
    Operator::of(&lab.site.dir).apply("{kind: workflow, name: repair, steps: [{boot: rescue}]}");
    lab.shell("echo ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG >key");
    lab.done("params set ssh_authorized_keys -f key");
    lab.done("artifacts upload key --path muster/agent-x86_64");
    let plan = || lab.shell("muster run repair arm1 --dry-run 2>&1 || true");
    assert!(
        plan().contains("muster media add rescue --arch arm64"),
        "{}",
        plan()
    );
    lab.import("rescue", "arm64");
    assert!(
        plan().contains("muster agent upload --arch arm64"),
        "{}",
        plan()
    );
    lab.done("machines boot arm1 --bootenv rescue");
    assert_eq!(lab.json("boot explain arm1")["medium"], "rescue-arm64");
}
