//! What the packages of released versions had, and the installer in them took.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

const FILES: &[&str] = &[
    "usr/bin/muster",
    "usr/lib/muster/muster-agent",
    "usr/lib/systemd/system/muster.service",
    "usr/lib/sysusers.d/muster.conf",
    "usr/share/muster/muster.env",
    "usr/share/muster/grub.sh",
    "usr/share/muster/installer.sh",
    "usr/share/muster/image.sh",
    "usr/share/muster/debian.sh",
    "usr/share/muster/assemble.sh",
    "usr/share/muster/bootstrap.sh",
    "usr/share/muster/netboot.sh",
    "usr/share/doc/muster/docs/*",
    "usr/share/bash-completion/completions/muster",
    "usr/share/zsh/vendor-completions/_muster",
    "usr/share/fish/vendor_completions.d/muster.fish",
    "usr/share/man/man1/*.1.gz",
];

/// Arguments of the kernel that the installer reads.
const ARGUMENTS: &[&str] = &[
    "image", "urls", "token", "disk", "root", "files", "script", "seed", "drivers", "firmware",
];

/// Those that the discovery system reads.
const DISCOVERY_ARGUMENTS: &[&str] = &["image", "urls", "nodes", "ca", "token"];

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap()
}

#[test]
fn the_package_has_its_files() {
    let manifest = read("Cargo.toml");
    // Source, place and mode of each.
    let assets = manifest.lines().filter_map(|line| {
        let asset = line.trim().trim_end_matches(',');
        serde_json::from_str::<[String; 3]>(asset).ok()
    });
    let files: BTreeSet<String> = assets
        .map(|[source, place, _]| match place.ends_with('/') {
            true => place + source.rsplit('/').next().unwrap(),
            false => place,
        })
        .collect();
    for file in FILES {
        assert!(files.contains(*file), "the package has no /{file} any more");
    }
}

#[test]
fn the_oses_take_their_arguments() {
    for (os, names) in [("installer", ARGUMENTS), ("discovery", DISCOVERY_ARGUMENTS)] {
        let script = read(&format!("../deploy/media/{os}.sh"));
        for name in names {
            let reads = format!("$(argument muster.{name}");
            assert!(
                script.contains(&reads),
                "{os}.sh does not read muster.{name}"
            );
        }
    }
}

/// Who says no directory looks for what was made where it always was.
#[test]
fn the_scripts_leave_what_they_make_where_they_did() {
    let scratch = tempfile::tempdir().unwrap();
    let nothing = "cache=/cache image_tools=()\nneed() { :; }\nbegin() { echo \"$1\"; exit; }\n";
    fs::write(scratch.path().join("assemble.sh"), nothing).unwrap();
    fs::write(
        scratch.path().join("target.sh"),
        "debian_arch=amd64 agent_sum=\nfind_agent() { :; }\n",
    )
    .unwrap();
    for (call, dir) in [
        ("installer.sh", "/cache/installer"),
        ("installer.sh --virtual", "/cache/installer"),
        ("installer.sh --virtual here", "here"),
        ("debian.sh", "/cache/debian"),
        ("grub.sh", "/cache/grub"),
    ] {
        let mut words = call.split(' ');
        let name = words.next().unwrap();
        let script = scratch.path().join(name);
        fs::write(&script, read(&format!("../deploy/media/{name}"))).unwrap();
        let said = Command::new("bash").arg(script).args(words).output();
        let said = String::from_utf8(said.unwrap().stdout).unwrap();
        assert_eq!(said.trim(), dir, "{call}");
    }
}
