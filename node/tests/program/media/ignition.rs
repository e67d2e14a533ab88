//! The install media of Flatcar and Fedora CoreOS, whose architecture only the kernel shows.

use super::Lab;
use super::mirror::Mirror;

/// A command that prints the start of a kernel, and the end of the name of its medium.
const KERNELS: [(&str, &str); 2] = [
    ("printf 'MZ%512sHdrS' ''", ""),
    (r"printf 'MZ%62sPE\000\000\144\252' ''", "-arm64"),
];

#[test]
#[ignore = "needs xorriso or genisoimage"]
fn the_live_iso_of_fedora_coreos_is_recognised() {
    let lab = Lab::new();
    let volume = "fedora-coreos-42.20250705.3.0";
    for (kernel, suffix) in KERNELS {
        let arguments = format!(r#"{{"default": "coreos.liveiso={volume} ignition.firstboot"}}"#);
        lab.write("tree/coreos/kargs.json", &arguments);
        lab.write("tree/images/pxeboot/rootfs.img", "root");
        lab.shell(&format!("{kernel} >tree/images/pxeboot/vmlinuz"));
        lab.iso("live.iso", volume, "images/pxeboot/initrd.img");
        let medium = lab.json("media import live.iso");
        assert_eq!(medium["name"], format!("fedora-coreos{suffix}"));
        assert_eq!(medium["version"], "42.20250705.3.0");
    }
}

fn write_flatcar(lab: &Lab, folder: &str, kernel: &str) {
    lab.shell(&format!(
        "mkdir -p {folder}; cd {folder}
        {kernel} >flatcar_production_pxe.vmlinuz
        echo initrd >flatcar_production_pxe_image.cpio.gz
        echo image >flatcar_production_image.bin.bz2
        echo FLATCAR_VERSION=4230.2.1 >version.txt"
    ));
}

#[test]
fn a_folder_with_flatcar_is_recognised() {
    let lab = Lab::new();
    for (kernel, suffix) in KERNELS {
        write_flatcar(&lab, "release", kernel);
        let medium = lab.json("media import release");
        assert_eq!(medium["name"], format!("flatcar{suffix}"));
        assert_eq!(medium["version"], "4230.2.1");
    }
}

#[test]
#[ignore = "needs gpg"]
fn flatcar_is_fetched_with_its_disk_image() {
    let lab = Lab::new();
    let mirror = Mirror::start(&lab);
    write_flatcar(&lab, "mirror/amd64-usr/current", KERNELS[0].0);
    lab.shell("for file in mirror/amd64-usr/current/*; do gpg -u publisher -b $file; done");
    lab.done(&format!(
        "media mirror flatcar-releases {} --keyring publisher.asc",
        mirror.url
    ));
    lab.done("media add flatcar");
    assert_eq!(
        lab.served("flatcar/flatcar_production_image.bin.bz2"),
        "image"
    );
}
