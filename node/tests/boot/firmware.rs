//! Each kind of firmware boots the medium that fits it.

use std::time::Instant;

use muster_node::dhcp::unknown_machines::UnknownMachines;
use muster_storage::Command;
use muster_storage::model::{Arch, Install, Sha256};
use serde_json::{Value, json};
use sha2::Digest as _;

use crate::support::{BootTestSite, MAC, UUID, until};

const DASHED: &str = "52-54-00-00-00-50";

/// A medium of the OS `os`. Each of its files contains its own name.
async fn medium(site: &BootTestSite, name: &str, arch: &str, boot: Value) {
    let mut files = json!({});
    for file in ["linux", "linux.bin", "initrd.gz", "BOOT.EFI", "GRUB.EFI"] {
        let path = format!("{name}/{file}");
        site.artifact(&path, path.as_bytes()).await;
        files[file] = path.into();
    }
    let medium = json!({"name": name, "system": "os", "arch": arch, "files": files, "boot": boot});
    site.apply(&json!({"medium": medium}).to_string()).await;
}

fn usual() -> Value {
    json!({"kernel": "linux", "initrds": ["initrd.gz"]})
}

fn pinned(path: &str) -> String {
    format!(
        "/media/{path}?sha256={}",
        Sha256(sha2::Sha256::digest(path).into())
    )
}

/// Machine `m1`, which boots from its second NIC, with an install of `os` ordered.
async fn site(params: Value) -> BootTestSite {
    let site = BootTestSite::new().await;
    site.artifact("own.cpio", b"own").await;
    medium(&site, "os", "x86_64", usual()).await;
    for object in [
        json!({"bootenv": {"name": "os", "system": "os", "initrds": ["own.cpio"], "installs": true,
            "kernel_args": "from={{ medium.name }} BOOTIF=01-52-54-00-00-00-01 --- quiet"}}),
        json!({"machine": {"name": "m1", "uuid": UUID, "macs": ["52:54:00:00:00:01", MAC], "params": params}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    site.lease("127.0.0.1", MAC).await;
    let order = Command::OrderInstall {
        machine: UUID.parse().unwrap(),
        bootenv: "os".into(),
        attempts: None,
    };
    site.propose(order).await;
    site
}

/// Checks that the text at a path has these parts, in this order.
async fn check(site: &BootTestSite, path: &str, parts: &[&str]) -> String {
    let text = site.get(path).await.ok_text();
    parts.iter().fold(text.as_str(), |rest, part| {
        let found = rest.split_once(part);
        found
            .unwrap_or_else(|| panic!("{path} lacks {part}:\n{text}"))
            .1
    });
    text
}

fn script_for(build: &str) -> String {
    format!("/for/{build}/boot.ipxe-01-{MAC}")
}

fn install(site: &BootTestSite) -> Install {
    site.cluster
        .read(|state| state.install(UUID.parse().unwrap()).unwrap().clone())
}

fn arch(site: &BootTestSite) -> Option<Arch> {
    site.cluster
        .read(|state| state.arch_of(state.machine("m1")))
}

#[tokio::test]
async fn every_loader_boots_the_medium_with_the_nic_that_asked() {
    let site = site(json!({})).await;
    let (kernel, initrd) = (&pinned("os/linux"), &pinned("os/initrd.gz"));
    let (own, nic) = ("/artifacts/own.cpio?", &format!("BOOTIF=01-{DASHED}"));
    let added = " initrd=initrd.gz initrd=own.cpio --- quiet &&";
    check(&site, "/boot.ipxe", &[initrd, own, kernel, nic, added]).await;
    let grub = [
        "linux '(http,",
        kernel,
        nic,
        "linux '(tftp,",
        kernel,
        "initrd '(http,",
        initrd,
        own,
    ];
    for directory in [
        "debian-installer/amd64/grub/x86_64-efi",
        "signed/os",
        "EFI/BOOT",
        "grub",
    ] {
        check(&site, &format!("/{directory}/grub.cfg"), &grub).await;
    }
    let pxelinux = [
        kernel,
        "APPEND",
        nic,
        " initrd=",
        initrd,
        own,
        " --- quiet\n",
    ];
    check(&site, &format!("/pxelinux.cfg/{UUID}"), &pxelinux).await;
}

#[tokio::test]
async fn the_kernel_of_the_medium_uses_up_an_attempt() {
    let site = site(json!({})).await;
    check(&site, "/boot.ipxe", &["1 of 3 attempts"]).await;
    check(&site, &pinned("os/linux"), &["os/linux"]).await;
    until("the attempt has started", || install(&site).started).await;
    check(&site, "/boot.ipxe", &["2 of 3 attempts"]).await;
}

#[tokio::test]
async fn bios_gets_its_own_kernel() {
    let site = site(json!({})).await;
    medium(
        &site,
        "os",
        "x86_64",
        json!({"kernel": "linux", "bios_kernel": "linux.bin"}),
    )
    .await;
    let first = check(
        &site,
        "/boot.ipxe",
        &["x86_64-efi && goto fits", &pinned("os/linux")],
    )
    .await;
    assert!(!first.contains("pcbios"), "{first}");
    for path in [
        &script_for("i386-pcbios"),
        "/for/i386-pc/grub.cfg",
        "/pxelinux.cfg/default",
    ] {
        check(&site, path, &[&pinned("os/linux.bin")]).await;
    }
}

#[tokio::test]
async fn a_loader_of_another_architecture_says_so_and_gets_its_medium() {
    let site = site(json!({})).await;
    let again = &script_for("${buildarch}-${platform}");
    let first = check(&site, "/boot.ipxe", &[again, "goto wait\n:fits", "kernel"]).await;
    assert!(!first.contains("arm64"), "{first}");
    let own = script_for("arm64-efi");
    check(
        &site,
        &own,
        &["m1 waits", "muster media add os --arch arm64", again],
    )
    .await;
    assert_eq!(arch(&site), Some(Arch::Arm64));

    medium(&site, "arm", "arm64", usual()).await;
    for path in [&own, "/boot.ipxe"] {
        check(
            &site,
            path,
            &["arm64-efi && goto fits", &pinned("arm/linux"), "from=arm "],
        )
        .await;
    }
    let install = install(&site);
    assert_eq!(
        (install.attempt, install.medium.as_deref()),
        (1, Some("arm"))
    );
}

#[tokio::test]
async fn a_kernel_that_cannot_run_is_not_started() {
    let site = site(json!({"architecture": "arm64"})).await;
    medium(&site, "arm", "arm64", usual()).await;
    let mend = "muster params set architecture x86_64 --machine m1";
    for (path, reason) in [
        (script_for("x86_64-efi").as_str(), mend),
        ("/for/x86_64-efi/grub.cfg", mend),
        ("/pxelinux.cfg/default", mend),
        (&script_for("riscv64-efi"), "this machine is neither"),
    ] {
        check(&site, path, &["m1 waits", reason]).await;
    }
    assert_eq!(install(&site).attempt, 0);
}

#[tokio::test]
async fn only_the_machine_itself_says_its_architecture() {
    let site = site(json!({})).await;
    site.apply(r#"{"machine": {"name": "m2", "macs": ["52:54:00:00:00:02"]}}"#)
        .await;
    check(
        &site,
        "/for/arm64-efi/boot.ipxe-01-52:54:00:00:00:02",
        &["m2"],
    )
    .await;
    assert_eq!(
        site.cluster
            .read(|state| state.arch_of(state.machine("m2"))),
        None
    );
}

#[tokio::test]
async fn an_unknown_machine_without_a_medium_is_remembered_until_there_is_one() {
    let site = BootTestSite::new().await;
    medium(&site, "os", "x86_64", usual()).await;
    for object in [
        json!({"bootenv": {"name": "discovery", "system": "os"}}),
        json!({"subnet": {"name": "new", "cidr": "10.78.0.0/24", "discovery": true}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let (mut unknown, now) = (UnknownMachines::default(), Instant::now());
    for arch in Arch::ALL {
        unknown.note(MAC.parse().unwrap(), arch, "new", now);
    }
    let mut problems = || {
        let unserved = site.cluster.read(|state| unknown.unserved(state, now));
        let problems = unserved.into_iter().map(|machine| machine.problem);
        problems.collect::<Vec<_>>()
    };
    let before = problems();
    assert!(
        matches!(&before[..], [only] if only.contains("media add os --arch arm64")),
        "{before:?}"
    );
    medium(&site, "arm", "arm64", usual()).await;
    assert_eq!(problems(), [""; 0]);
}

#[tokio::test]
async fn unknown_machines_get_the_medium_of_their_architecture() {
    let site = BootTestSite::new().await;
    site.apply(
        r#"{"bootenv": {"name": "live", "system": "os", "kernel_args": "from={{ medium.name }}"}}"#,
    )
    .await;
    site.apply(r#"{"settings": {"unknown_bootenv": "live"}}"#)
        .await;
    for (name, arch) in [("os", "x86_64"), ("arm", "arm64")] {
        medium(&site, name, arch, usual()).await;
        let line = format!("{} from={name} ", pinned(&format!("{name}/linux")));
        check(&site, &script_for(&format!("{arch}-efi")), &[&line]).await;
    }
}

#[tokio::test]
async fn secure_boot_needs_a_shim_which_finds_its_grub() {
    let site = site(json!({"secure-boot": true})).await;
    let mend = "muster params set secure-boot false --machine m1";
    check(
        &site,
        "/grub.cfg",
        &["has no signed shim", mend, "set muster_held=yes"],
    )
    .await;

    medium(
        &site,
        "os",
        "x86_64",
        json!({"kernel": "linux", "shim": "BOOT.EFI", "grub": "GRUB.EFI"}),
    )
    .await;
    check(&site, "/signed/os/shimx64.efi", &["os/BOOT.EFI"]).await;
    check(&site, "/signed/os//grubx64.efi", &["os/GRUB.EFI"]).await;
    check(
        &site,
        "/grub.cfg",
        &["$muster_held", "reboot", &pinned("os/linux")],
    )
    .await;
    for name in [
        "os/revocations.efi",
        "os/grubaa64.efi",
        "other/shimx64.efi",
        "none.efi",
    ] {
        assert_eq!(
            site.get(&format!("/signed/{name}")).await.status,
            404,
            "{name}"
        );
    }
}
