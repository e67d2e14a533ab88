//! ISOs and folders: recognised, served, replaced and removed.

use serde_json::json;

use super::{EL_BOOT, Lab};

const CASPER: &str = "casper/vmlinuz casper/initrd";

/// Volume id and boot files; then the name and the version of the medium.
#[rustfmt::skip]
const KNOWN: &[(&str, &str, &str, &str)] = &[
    ("RHEL-9-6-0-BaseOS-x86_64", EL_BOOT, "rhel-9", "9.6"),
    ("RHEL-10-0-BaseOS-aarch64", EL_BOOT, "rhel-10-arm64", "10.0"),
    ("Rocky-9-6-x86_64-dvd", EL_BOOT, "rocky-9", "9.6"),
    ("Rocky-10-1-x86_64-dvd", EL_BOOT, "rocky-10", "10.1"),
    ("AlmaLinux-9-4-aarch64-dvd", EL_BOOT, "alma-9-arm64", "9.4"),
    ("AlmaLinux-10-0-x86_64-dvd", EL_BOOT, "alma-10", "10.0"),
    ("CentOS-Stream-9-BaseOS-x86_64", EL_BOOT, "centos-stream-9", "9"),
    ("CentOS-Stream-10-BaseOS-x86_64", EL_BOOT, "centos-stream-10", "10"),
    ("OL-9-7-0-BaseOS-x86_64", EL_BOOT, "oracle-9", "9.7"),
    ("OL-10-0-0-BaseOS-aarch64", EL_BOOT, "oracle-10-arm64", "10.0"),
    ("Fedora-S-dvd-x86_64-42", EL_BOOT, "fedora", "42"),
    ("Ubuntu-Server 22.04.5 LTS arm64", CASPER, "ubuntu-22.04-arm64", "22.04.5"),
    ("Ubuntu-Server 24.04.3 LTS amd64", CASPER, "ubuntu-24.04", "24.04.3"),
    ("Ubuntu-Server 26.04.1 LTS amd64", CASPER, "ubuntu-26.04", "26.04.1"),
    ("Debian 12.5.0 amd64 n", "install.amd/vmlinuz install.amd/initrd.gz", "debian-12-amd64-cd", "12.5.0"),
    ("Debian 13.1.0 arm64 1", "install.a64/vmlinuz install.a64/initrd.gz", "debian-13-arm64-cd", "13.1.0"),
];

#[test]
#[ignore = "needs the lab"]
fn an_iso_of_each_os_is_recognised_and_served_from_within() {
    let lab = Lab::new();
    for (volume, files, name, version) in KNOWN {
        lab.iso("some.iso", volume, files);
        let medium = lab.json("media import some.iso");
        assert_eq!([&medium["name"], &medium["version"]], [name, version]);
        let kernel = medium["boot"]["kernel"].as_str().unwrap();
        assert_eq!(
            lab.served(&format!("{name}/{kernel}")),
            format!("{kernel} of {volume}")
        );
        assert_eq!(
            lab.json(&format!("bootenvs get {}", medium["system"]))["system"],
            medium["system"]
        );
    }
    assert_eq!(lab.artifacts(), KNOWN.len());
    let list = lab.done("media list --where system=rocky-9");
    assert_eq!(list.lines().count(), 2);
    for part in ["x86_64", "9.6", "KiB", "AGE", "n1"] {
        assert!(list.contains(part), "no {part} in {list}");
    }
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn talos_and_proxmox_are_recognised_by_their_files() {
    let lab = Lab::new();
    for (kernel, arch, name) in [
        ("vmlinuz", "amd64", "talos"),
        ("kernel", "arm64", "talos-arm64"),
    ] {
        lab.write(&format!("{arch}/{kernel}-{arch}"), "kernel");
        lab.write(&format!("{arch}/initramfs-{arch}.xz"), "initramfs");
        assert_eq!(lab.json(&format!("media import {arch}"))["name"], name);
    }

    let info = "RELEASE='9.0'\nISORELEASE='1'\nPRODUCTLONG='Proxmox VE'\n";
    lab.write("tree/.disk/info", info);
    lab.iso("some.iso", "PVE", "boot/linux26 boot/initrd.img");
    let medium = lab.json("media import some.iso");
    assert_eq!(medium["name"], "proxmox-ve");
    assert_eq!(medium["version"], "9.0");
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn almalinux_for_older_processors_takes_its_own_packages() {
    let lab = Lab::new();
    lab.iso("some.iso", "AlmaLinux-10-2-x86_64_v2-dvd", EL_BOOT);
    lab.done("media import some.iso");
    lab.done("media mirror alma-10 http://mirror.example.org/10");
    lab.write(
        "m.yaml",
        "{kind: machine, name: m, macs: ['52:54:00:00:00:09']}",
    );
    lab.done("apply -f m.yaml");
    lab.check("render m el/ks.cfg", 0, "/10/BaseOS/x86_64_v2/os/");
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn a_mirror_of_oracle_linux_has_its_own_folders() {
    let lab = Lab::new();
    lab.iso("some.iso", "OL-9-7-0-BaseOS-x86_64", EL_BOOT);
    lab.done("media import some.iso");
    for below in ["", "/baseos/latest/x86_64"] {
        let url = format!("http://mirror.example.org/OL9{below}");
        lab.done(&format!("media mirror oracle-9 {url}"));
        for folder in ["/OL9/baseos/latest/x86_64/", "/OL9/appstream/x86_64/"] {
            lab.check("render a-1 oracle-9/ks.cfg", 0, folder);
        }
    }
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn a_rebuilt_iso_is_recognised_by_its_files() {
    let lab = Lab::new();
    lab.write("tree/.treeinfo", "[header]\nversion = 1.2\n\n[release]\nname = Rocky Linux\nversion = 9.5\n\n[tree]\narch = aarch64\n");
    lab.shell("mkdir -p tree/images/pxeboot; echo plain | gzip >tree/images/pxeboot/vmlinuz");
    let files = "images/pxeboot/initrd.img EFI/BOOT/BOOTAA64.EFI BaseOS/repodata/repomd.xml AppStream/repodata/repomd.xml";
    lab.iso("my dvd (1).iso", "OURS", files);
    let medium = lab.json("media import my*.iso");
    assert_eq!(medium["version"], "9.5");
    assert_eq!(medium["facts"]["repositories"], "AppStream BaseOS");
    assert_eq!(medium["boot"]["shim"], "EFI/BOOT/BOOTAA64.EFI");
    assert_eq!(
        lab.served(&format!("rocky-9-arm64/{}", medium["boot"]["kernel"])),
        "plain"
    );

    lab.write(
        "tree/.disk/info",
        "Ubuntu-Server 24.04.1 LTS \"Noble Numbat\" - Release amd64 (20240827)",
    );
    lab.write(
        "package/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed",
        "for networks",
    );
    lab.package("tree/pool/main/g/grub2-signed/grub-efi-amd64-signed_1.202+2.12_amd64.deb");
    lab.iso("u.iso", "OURS", CASPER);
    lab.check("media import u.iso --arch arm64", 2, "is for x86_64");
    let medium = lab.json("media import u.iso");
    assert_eq!(
        lab.served(&format!("ubuntu-24.04/{}", medium["boot"]["grub"])),
        "for networks"
    );
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn an_unknown_iso_is_served_and_can_be_told_what_it_is() {
    let lab = Lab::new();
    lab.iso("next.iso", "Next", EL_BOOT);
    lab.check("media import next.iso", 0, "--as SYSTEM");
    lab.check("media import next.iso --as roky-9", 2, "rocky-9");
    lab.check(
        "media import next.iso --as ubuntu-24.04",
        2,
        "no casper/vmlinuz",
    );
    lab.check(
        "media import next.iso --as own --kernel none",
        2,
        "no file `none`",
    );
    lab.check("media import password", 2, "cannot import password");
    lab.served("next/images/pxeboot/vmlinuz");
    lab.check(
        "media import next.iso --as rocky-9",
        0,
        "muster machines install MACHINE --bootenv rocky-9",
    );
    assert_eq!(lab.artifacts(), 1, "the ISO is stored once");
    lab.done("media remove next");
    lab.served("rocky-9/images/pxeboot/vmlinuz");
    lab.done("media remove rocky-9");
    assert_eq!(lab.artifacts(), 0);
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn another_build_replaces_a_medium_only_on_request() {
    let lab = Lab::new();
    lab.iso("old.iso", "Rocky-9-5-x86_64-dvd", EL_BOOT);
    lab.iso("new.iso", "Rocky-9-6-x86_64-dvd", EL_BOOT);
    lab.check("media import old.iso --dry-run", 0, "would be uploaded");
    lab.check("media import old.iso --name a/b", 1, "name");
    lab.check(
        &format!("media import old.iso --sha256 {}", lab.digest("new.iso")),
        1,
        "nothing was uploaded",
    );
    assert_eq!((lab.artifacts(), lab.json("media list")), (0, json!([])));
    let first = lab.json("media import old.iso");
    lab.check("media import old.iso", 0, "unchanged");
    lab.check("media import new.iso", 4, "--replace");
    assert_eq!(lab.json("media get rocky-9")["revision"], first["revision"]);
    let mut terminal = lab.terminal("muster media import new.iso");
    terminal.shows("Replace it? [y/N] ");
    terminal.press("y\n");
    terminal.shows("version 9.6");
    assert_eq!(terminal.exit_code(), 0);
    lab.check("media import old.iso --replace", 0, "version 9.5");
    assert_eq!(lab.artifacts(), 1);
}

#[test]
fn a_folder_of_an_own_os_stays_while_it_is_needed() {
    let lab = Lab::new();
    lab.write("own/boot/k", "kernel");
    lab.write("own/i", "initrd");
    lab.check(
        "media import own --as own --kernel boot/k --initrd i",
        0,
        "system: own",
    );
    assert_eq!(lab.served("own/boot/k"), "kernel");
    assert_eq!(lab.json("media get own")["total_bytes"], 12);
    lab.done("artifacts upload password --path media/own/notes");
    lab.shell("echo '{kind: bootenv, name: mine, system: own}' | muster apply -f -");
    lab.check("media remove own", 4, "bootenv `mine`");
    lab.done("bootenvs delete mine");
    lab.done("media remove own --dry-run");
    assert_eq!(lab.artifacts(), 3);
    lab.done("media remove own");
    assert_eq!(lab.artifacts(), 1, "the user's own artifact stays");
    lab.check("media remove own", 3, "own");
}

#[test]
fn the_archive_of_a_release_is_recognised_and_checked() {
    let lab = Lab::new();
    for file in [
        "vmlinuz",
        "initrd.img",
        "shim.efi",
        "grub.efi",
        "root.squashfs",
    ] {
        lab.write(&format!("built/{file}"), file);
    }
    lab.write("built/about.txt", "version: Debian 12 of 2026-12-31\n");
    lab.shell("tar -C built -czf download . && head -c -6 download >cut.tar.gz");
    lab.check("media import cut.tar.gz", 1, "cannot unpack cut.tar.gz");
    lab.shell("tar -C built -cf - about.txt root.squashfs vmlinuz | head -c 2048 >cut.tar");
    lab.check("media import cut.tar", 1, "its end is missing");
    let wrong = format!("media import download --sha256 {}", "0".repeat(64));
    lab.check(&wrong, 1, "nothing was uploaded");
    lab.shell("tar -C built -cf - . | head -c 1030 >cut.tar");
    lab.check("media import cut.tar", 1, "download it again");
    let double = "--transform 's/.*/&&&&&&&&/' ".repeat(6);
    lab.shell(&format!("tar -C built -cf long.tar {double} about.txt"));
    lab.check("media import long.tar", 1, "more than 1 MiB");
    assert_eq!(lab.artifacts(), 0);

    let medium = lab.json(&format!(
        "media import download --sha256 {}",
        lab.digest("download")
    ));
    assert_eq!(medium["name"], "rescue");
    assert_eq!(medium["version"], "Debian 12 of 2026-12-31");
    assert_eq!(lab.served("rescue/root.squashfs"), "root.squashfs");

    // The same files in a folder, as a Mac packs them, and with a link out of the archive.
    lab.shell("ln -s $PWD/password built/link && touch ._built built/.DS_Store && tar -cf repacked.tar ._built built");
    lab.check("media import repacked.tar", 0, "left out `built/link`");
    assert_eq!(lab.json("media get rescue")["files"], medium["files"]);
}

const API: &str = "curl -sS --unix-socket a/muster.sock -H 'Tus-Resumable: 1.0.0' http://localhost";

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn a_second_run_continues_an_interrupted_upload() {
    let lab = Lab::new();
    lab.iso("x.iso", "X", "file");
    let digest = lab.digest("x.iso");
    let upload = lab.shell(&format!(
        "{API}/api/v1/uploads -f -X POST -w '%header{{location}}' -H \"Upload-Length: $(wc -c <x.iso)\" -H \
         \"Upload-Metadata: path $(printf media/x/{digest:.12}/x.iso | base64),sha256 $(printf {digest} | base64 -w0)\""
    ));
    lab.shell(&format!(
        "head -c 40000 x.iso | {API}{upload} -f -X PATCH --data-binary @- -H 'Upload-Offset: 0' \
         -H 'Content-Type: application/offset+octet-stream'"
    ));
    lab.done("--data-dir a media import x.iso");
    assert!(
        lab.shell(&format!("{API}{upload} -I"))
            .starts_with("HTTP/1.1 404"),
        "it is finished"
    );
    assert_eq!(lab.served("x/file"), "file of X");
}

#[test]
fn a_node_without_room_is_named() {
    let lab = Lab::new();
    let files: Vec<_> = (0..2000)
        .map(|it| json!({"path": format!("f{it}"), "size": 64_u64 << 30}))
        .collect();
    lab.write(
        "files.json",
        &json!({"files": files, "everywhere": true}).to_string(),
    );
    let answer = lab.shell(&format!("{API}/api/v1/uploads/announce --json @files.json"));
    assert!(
        answer.contains("node `n1` needs 131072000 MiB, but has room for"),
        "{answer}"
    );
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn a_node_makes_the_same_medium_of_an_uploaded_iso() {
    let lab = Lab::new();
    let call = |path: &str, body: &str| {
        let post = if body.is_empty() {
            String::new()
        } else {
            format!("--json '{body}'")
        };
        let line = format!("curl -sS --unix-socket a/muster.sock http://node/api/v1/{path} {post}");
        serde_json::from_str::<serde_json::Value>(&lab.shell(&line)).unwrap()
    };
    lab.shell("mkdir -p tree/casper; echo kernel | gzip >tree/casper/vmlinuz");
    lab.iso(
        "some.iso",
        "Ubuntu-Server 24.04.3 LTS arm64",
        "casper/initrd",
    );
    lab.done("artifacts upload some.iso --path some.iso");
    let made = call("uploads/recognise", r#"{"artifact": "some.iso"}"#)["medium"].take();
    assert_eq!(made["iso"], "some.iso");

    let lacking = call("built-in/ubuntu-24.04", "");
    let names = lacking["content"].as_array().unwrap().iter();
    assert_eq!(
        Vec::from_iter(names.map(|it| &it["name"])),
        ["common", "ubuntu", "ubuntu-24.04"]
    );
    let imported = lab.json("media import some.iso");
    for field in [
        "name", "system", "arch", "version", "boot", "files", "facts",
    ] {
        assert_eq!(made[field], imported[field], "{field}");
    }
    assert_eq!(call("built-in/ubuntu-24.04", "")["content"], json!([]));

    lab.write("notes.txt", "no ISO");
    lab.done("artifacts upload notes.txt --path notes.txt");
    for (body, code) in [
        (r#"{"artifact": "notes.txt"}"#, "invalid"),
        (r#"{"artifact": "typo.iso"}"#, "not_found"),
        (
            r#"{"artifact": "some.iso", "system": "rocky-9"}"#,
            "invalid",
        ),
    ] {
        assert_eq!(call("uploads/recognise", body)["code"], code, "{body}");
    }
}

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn a_medium_offers_the_content_upgrade_that_it_needs() {
    let lab = Lab::new();
    crate::content::install_old_common(&lab);
    lab.iso("some.iso", "Rocky-9-6-x86_64-dvd", EL_BOOT);
    lab.check(
        "media import some.iso",
        6,
        "run `muster content upgrade common`, and then `muster content install rocky-9`",
    );
    let mut terminal = lab.terminal("muster media import some.iso");
    terminal.shows("Show their upgrade now?");
    terminal.press("y\ny\n");
    assert_eq!(terminal.exit_code(), 0);
    lab.done("bootenvs get rocky-9");
}
