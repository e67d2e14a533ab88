//! `media add` and `media check` with an apt archive.

use super::Lab;
use super::mirror::Mirror;

const SUITE: &str = "mirror/dists/bookworm";
const IMAGES: &str = "main/installer-amd64/current/images";

/// Publishes an installer with this kernel, both as loose files and as a package.
fn publish(lab: &Lab, kernel: &str) {
    let loose = format!("{SUITE}/{IMAGES}/netboot");
    for (place, folder) in [
        ("loose", loose.as_str()),
        (
            "packed",
            "package/usr/lib/debian-installer/images/12/amd64/text",
        ),
    ] {
        for file in ["linux", "initrd.gz", "bootnetx64.efi", "grubx64.efi"] {
            let text = format!("{place} {file} {kernel}-amd64 (debian-kernel@example.org)");
            lab.write(&format!("{folder}/debian-installer/amd64/{file}"), &text);
        }
    }
    lab.package("mirror/pool/i.deb");
    let digest = lab.digest("mirror/pool/i.deb");
    let entry = format!(
        "Package: debian-installer-12-netboot-amd64\nVersion: 7\nFilename: pool/i.deb\nSHA256: {digest}\n"
    );
    lab.write(&format!("{SUITE}/main/binary-amd64/Packages"), &entry);
    let entry = format!("Package: kernel-image-{kernel}-amd64-di\n");
    lab.write(
        &format!("{SUITE}/main/debian-installer/binary-amd64/Packages"),
        &entry,
    );
    lab.shell(&format!(
        r#"cd {SUITE}; xz -f main/*/Packages; gzip -f main/*/*/Packages
        (cd {IMAGES}; sha256sum ./netboot/*/*/* >SHA256SUMS)
        (printf 'Origin: Debian\nCodename: bookworm\nSHA256:\n'
        for file in $(find main -name '[PS]*'); do echo " $(sha256sum $file | cut -c-64) $(wc -c <$file) $file"; done
        ) | gpg --clearsign -u publisher -u stranger >InRelease"#
    ));
}

fn archive(lab: &Lab) -> Mirror<'_> {
    let mirror = Mirror::start(lab);
    publish(lab, "6.1.0-1");
    lab.done("media mirror debian-12 --keyring publisher.asc");
    mirror
}

#[test]
#[ignore = "needs gpg"]
fn only_what_the_publisher_signed_is_uploaded() {
    let lab = Lab::new();
    let mirror = archive(&lab);
    let add = format!("media add debian-12 -y --mirror {}", mirror.url);
    let kernel = format!("{SUITE}/{IMAGES}/netboot/debian-installer/amd64/linux");
    lab.shell("cp -r mirror good");
    for (damage, code, said) in [
        (
            format!("sed -i s/Debian/Other/ {SUITE}/InRelease"),
            1,
            "changed after it was signed",
        ),
        (
            format!("sed -i /^-----/d {SUITE}/InRelease"),
            2,
            "has no signature",
        ),
        (
            format!("echo Codename: buster | gpg --clearsign -u publisher >{SUITE}/InRelease"),
            1,
            "another release",
        ),
        (
            format!("echo x | tee -a {kernel} mirror/pool/i.deb"),
            1,
            "i.deb has the SHA-256",
        ),
    ] {
        lab.shell(&damage);
        lab.check(&add, code, said);
        lab.shell("cp -r good/* mirror");
    }
    assert_eq!(lab.artifacts(), 0);

    lab.shell(&format!("rm {kernel}"));
    lab.check(&add, 0, "version 7");
    assert!(
        lab.served("debian-12/initrd.gz").starts_with("packed"),
        "builds are not mixed"
    );
    lab.shell("cp -r good/* mirror");
    lab.check(&add, 0, "--bootenv debian-12");
    assert!(lab.served("debian-12/linux").starts_with("loose"));
    mirror.asked();
    lab.check(&add, 0, "unchanged");
    assert!(!mirror.asked().contains("initrd.gz"));
}

#[test]
#[ignore = "needs gpg"]
fn the_mirror_and_the_proxy_are_those_of_apt() {
    let lab = Lab::new();
    let mirror = archive(&lab);
    let url = &mirror.url;
    lab.shell("mkdir -p host/etc/apt/sources.list.d host/var/lib/apt/lists");
    lab.write(
        "apt.conf",
        &format!(
            "Dir {:?};\nAcquire::http::Proxy {url:?};\n",
            lab.path("host")
        ),
    );
    lab.write("mirrors", &format!("# The nearest first.\n{url}\n"));
    let add = "APT_CONFIG=apt.conf media add debian-12";
    lab.check(add, 2, "muster media mirror debian-12 URL");
    for (file, text) in [
        (
            "a.list",
            format!("deb {url}/vendor stable main\ndeb [arch=amd64] {url} trixie main\n"),
        ),
        (
            "a.sources",
            format!("Types: deb\nURIs: {url}\nSuites: bookworm\nComponents: main\n"),
        ),
        (
            "b.list",
            format!(
                "deb mirror+file://{} bookworm main\n",
                lab.path("mirrors").display()
            ),
        ),
    ] {
        lab.write(&format!("host/etc/apt/sources.list.d/{file}"), &text);
        lab.done(add);
        assert!(
            mirror.asked().contains(&format!("GET {url}/dists/")),
            "{file}"
        );
        lab.shell("rm host/etc/apt/sources.list.d/*");
    }
    assert_eq!(lab.json("media get debian-12")["mirror"], *url);
}

#[test]
#[ignore = "needs gpg"]
fn an_installer_that_is_older_than_its_mirror_is_noticed_before_a_machine_is() {
    let lab = Lab::new();
    let mirror = archive(&lab);
    lab.done(&format!("media mirror debian-12 {}", mirror.url));
    lab.done("media add debian-12");
    lab.shell("echo ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG >key; muster params set ssh_authorized_keys -f key; cp -r mirror old");
    let install = "machines install a-1 --bootenv debian-12";
    for (noticing, code) in [
        ("media check", 1),
        (install, 1),
        (
            "machines install --where name=a-1 --bootenv debian-12 -y",
            1,
        ),
    ] {
        lab.shell("cp -r old/* mirror");
        lab.check("media check debian-12", 0, "current");
        publish(&lab, "6.1.0-2");
        lab.check("media check --dry-run", 1, "kernel-image-6.1.0-1-amd64-di");
        assert!(!lab.done("media list").contains("outdated"));
        lab.check(noticing, code, "run `muster media add debian-12");
        lab.check("media list", 0, "outdated");
    }
    let diagnosis =
        lab.shell("curl -fsS --unix-socket a/muster.sock http://localhost/api/v1/diagnosis");
    assert!(
        diagnosis.contains("medium `debian-12`: it is outdated"),
        "{diagnosis}"
    );
    lab.done("media add debian-12");
    assert_eq!(lab.artifacts(), 4);

    lab.shell("rm -r mirror");
    lab.check("media check", 1, "unknown");
    lab.check(install, 0, "could not be compared");
    lab.check("media remove debian-12", 4, "machine `a-1`");
}
