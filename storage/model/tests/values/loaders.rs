//! The names of loaders.

use muster_model::{LOADER_NAME_MAX, Loader, Loaders};

#[test]
fn loaders_are_names_paths_and_urls() {
    for (text, good) in [
        ("pxelinux.0", true),
        ("boot/grub/grubnetx64.efi.signed", true),
        ("http://10.77.0.9/a.efi", true),
        ("https://boot.example/a.efi", true),
        ("", false),
        ("/pxelinux.0", false),
        ("a//b", false),
        ("../secret", false),
        ("a/./b", false),
        ("a b", false),
        ("a\\b", false),
        ("a%2fb", false),
        ("a?b", false),
        ("a\0", false),
        ("ä", false),
        ("http://", false),
        ("file://etc/passwd", false),
    ] {
        assert_eq!(Loader::try_from(text.to_owned()).is_ok(), good, "{text}");
    }
    for (length, good) in [(LOADER_NAME_MAX, true), (LOADER_NAME_MAX + 1, false)] {
        assert_eq!(Loader::try_from("x".repeat(length)).is_ok(), good);
    }
}

#[test]
fn loaders_fit_those_who_load_them() {
    for (json, good) in [
        (
            r#"{"bios": "pxelinux.0", "http-x64": "http://10.0.0.1/x.efi"}"#,
            true,
        ),
        (
            r#"{"ipxe-bios": "undionly.kpxe", "ipxe-x64": "snponly.efi"}"#,
            true,
        ),
        (
            r#"{"ipxe-bios": "pxelinux.0", "http-arm64": "a", "uefi-ia32": "b"}"#,
            true,
        ),
        (r#"{"bios": "http://10.0.0.1/pxelinux.0"}"#, false),
        (r#"{"uefi-x64": "tftp://10.0.0.1/a.efi"}"#, false),
        (r#"{"ipxe-x64": "ipxe.efi"}"#, false),
        (r#"{"ipxe-bios": "mine/ipxe.pxe"}"#, false),
        (r#"{"uefi": "a.efi"}"#, false),
    ] {
        assert_eq!(
            serde_json::from_str::<Loaders>(json).is_ok(),
            good,
            "{json}"
        );
    }
}

#[test]
fn ipxe_is_told_from_scripts_by_its_name() {
    for (file, is_ipxe) in [
        ("undionly.kpxe", true),
        ("undionly.0", true),
        ("undionly", true),
        ("boot/snponly.efi", true),
        ("http://10.0.0.9/ipxe-arm64.efi", true),
        ("http://10.0.0.9/undionly-menu.php", false),
        ("ipxe-menu.ipxe", false),
        ("pxelinux.0", false),
    ] {
        assert_eq!(Loader::is_ipxe(file), is_ipxe, "{file}");
    }
}
