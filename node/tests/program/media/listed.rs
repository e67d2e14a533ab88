//! `media add` with a folder of ISOs, and `media mirror`.
//!
//! Name a local mirror before you add a built-in OS. Otherwise the test would contact its publisher.

use serde_json::json;

use super::mirror::Mirror;
use super::{EL_BOOT, Lab};

const ISO: &str = "mirror/isos/x86_64/Rocky-9.10-x86_64-boot.iso";
const ADD: &str = "media add rocky-9 --keyring publisher.asc";

fn rocky(lab: &Lab) -> Mirror<'_> {
    let mirror = Mirror::start(lab);
    lab.iso(ISO, "Rocky-9-10-x86_64-dvd", EL_BOOT);
    lab.write(&ISO.replace("9.10", "9.9"), "an older one");
    lab.shell("cd mirror/isos/x86_64; sha256sum --tag *.iso >CHECKSUM; gpg -u publisher --detach-sign CHECKSUM");
    lab.done(&format!("media mirror rocky-9 {}/", mirror.url));
    mirror
}

#[test]
#[ignore = "needs gpg"]
fn the_download_site_is_used_unless_a_mirror_is_named() {
    let lab = Lab::new();
    let mirror = rocky(&lab);
    let url = &mirror.url;
    let rules = json!({"like": "rocky-9", "vars": {"download_site": url}});
    lab.write("own/media.yaml", &rules.to_string());
    lab.write("own/content.yaml", "{name: own, version: 1.0.0}");
    lab.done("content install -f own");

    lab.check("media add own", 1, "unknown key");
    let add = "media add own --keyring publisher.asc";
    lab.check(add, 0, &format!("using {url}"));
    assert_eq!(lab.json("media get own")["mirror"], *url);

    lab.check(&format!("{add} --mirror {url}/given"), 1, "/given/isos/");
    lab.done(&format!("media mirror own {url}/named"));
    lab.check(add, 1, "/named/isos/");
}

#[test]
fn a_pack_without_a_download_site_needs_a_mirror_or_an_upgrade() {
    let lab = Lab::new();
    let rules = "{arches: {x86_64: {}}, forms: [], fetch: {listed: {folder: isos}}}";
    lab.write("pack/media.yaml", rules);
    for (name, advice) in [
        ("own", "muster media mirror own URL"),
        ("rocky-9", "muster content upgrade"),
    ] {
        let manifest = format!("{{name: {name}, version: 1.0.0}}");
        lab.write("pack/content.yaml", &manifest);
        lab.done("content install -f pack");
        lab.check(&format!("media add {name}"), 2, advice);
    }
}

#[test]
fn first_mirrors_set_at_the_same_time_are_all_kept() {
    let lab = &Lab::new();
    let oses = ["rocky-9", "rocky-10", "alma-9", "alma-10", "debian-13"];
    let url = |os| format!("http://mirror.example.org/{os}");
    std::thread::scope(|scope| {
        for os in oses {
            scope.spawn(move || lab.done(&format!("media mirror {os} {}", url(os))));
        }
    });
    let mirrors = &lab.json("profiles get global")["params"]["mirror"];
    for os in oses {
        assert_eq!(mirrors[os], url(os), "{mirrors}");
    }
}

#[test]
#[ignore = "needs gpg"]
fn an_iso_needs_a_signature_or_a_digest() {
    let lab = Lab::new();
    let mirror = rocky(&lab);
    lab.check("media add rhel-9", 2, "muster media import");
    lab.check("media add rocky-9", 1, "unknown key");
    lab.check("media add rocky-9 --keyring stranger.asc", 1, "unknown key");
    lab.shell("gpg --export-secret-keys >secret; mkdir bin; ln -s $(which muster sqv) bin");
    lab.check(
        "media mirror rocky-9 --keyring secret",
        2,
        "no public OpenPGP key",
    );
    lab.check("PATH=bin media add rocky-9", 1, "no valid signature");
    lab.check(&format!("PATH=bin {ADD} --dry-run"), 0, "is signed by key");
    lab.shell("rm mirror/isos/x86_64/CHECKSUM.sig");
    lab.check(ADD, 2, "--sha256");
    let vouch = |file| format!("media add rocky-9 --sha256 {}", lab.digest(file));
    lab.check(&vouch("password"), 1, "has the SHA-256");
    assert_eq!(lab.artifacts(), 0);
    lab.check(&vouch(ISO), 0, "version 9.10");
    mirror.asked();
    lab.check(&vouch(ISO), 0, "unchanged");
    assert!(!mirror.asked().contains(".iso"));
}

#[test]
#[ignore = "needs gpg"]
fn a_broken_download_continues() {
    let lab = Lab::new();
    let mirror = rocky(&lab);
    for (ignores_ranges, is_damaged, requests) in
        [(false, false, 1), (true, false, 1), (false, true, 2)]
    {
        mirror.traffic.lock().ignores_ranges = ignores_ranges;
        mirror.traffic.lock().breaks_at = Some(50_000);
        lab.check(ADD, 1, "cannot fetch");
        if is_damaged {
            lab.write(
                &format!(".cache/muster/downloads/{}", lab.digest(ISO)),
                &"x".repeat(50_000),
            );
        }
        mirror.traffic.lock().breaks_at = None;
        mirror.asked();
        lab.done(ADD);
        let asked = mirror.asked();
        assert!(asked.contains("range: bytes=50000-"), "{asked}");
        assert_eq!(asked.matches(".iso").count(), requests, "{asked}");
        lab.done("media remove rocky-9");
    }
}

#[test]
#[ignore = "needs gpg"]
fn proxies_and_credentials_are_used_but_not_kept() {
    let lab = Lab::new();
    let mirror = rocky(&lab);
    let (url, secret) = (&mirror.url, mirror.url.replace("//", "//me:hidden@"));
    for (line, code, sent) in [
        (
            format!("{ADD} --proxy {secret}"),
            0,
            "proxy-authorization: Basic",
        ),
        (format!("HTTP_PROXY={url} {ADD}"), 0, "GET http://"),
        (format!("HTTP_PROXY={url} {ADD} --proxy DIRECT"), 0, "GET /"),
        (
            format!("{ADD} --mirror {secret}"),
            0,
            "\nauthorization: Basic",
        ),
        (format!("{ADD} --mirror {secret}/none"), 1, "GET /none"),
        (format!("media mirror rocky-9 {secret}"), 2, ""),
    ] {
        assert!(!lab.check(&line, code, "").contains("hidden"), "{line}");
        assert!(mirror.asked().contains(sent), "{line}");
    }
    let unusable = format!("{ADD} --proxy {}", secret.replace("http:", "ftp:"));
    let said = lab.check(&unusable, 2, "the URL of the proxy is not valid");
    assert!(!said.contains("hidden") && mirror.asked().is_empty());
    assert_eq!(lab.json("media get rocky-9")["mirror"], *url);
    lab.check(&format!("media mirror roky-9 {url}"), 2, "rocky-9");
    lab.done(&format!("media mirror alma-9 {url}"));
    lab.done("media mirror rocky-9 --unset");
    assert_eq!(
        lab.json("media mirror"),
        json!([{"system": "alma-9", "url": url}])
    );
}

#[test]
#[ignore = "needs gpg"]
fn a_failed_download_names_its_cause() {
    let lab = Lab::new();
    let mirror = rocky(&lab);
    // The socket is bound, so nobody else gets its port, but it does not listen.
    let dead = tokio::net::TcpSocket::new_v4().unwrap();
    dead.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let dead = dead.local_addr().unwrap();
    let cause = format!("through the proxy {dead} of the variable http_proxy");
    lab.check(
        &format!("HTTP_PROXY=http://me:hidden@{dead} {ADD}"),
        1,
        &cause,
    );
    mirror.traffic.lock().is_bucket = true;
    lab.shell("cd mirror/isos/x86_64; mv CHECKSUM.sig CHECKSUM.asc");
    lab.check(&format!("{ADD} --dry-run"), 0, "is signed by key");
    lab.write(
        "mirror/isos/x86_64/CHECKSUM.sig",
        "\n<!DOCTYPE html><title>Sign in</title>",
    );
    lab.check(ADD, 1, "CHECKSUM.sig is a web page");
}

#[test]
#[ignore = "needs gpg"]
fn each_publisher_has_its_own_layout() {
    let lab = Lab::new();
    let mirror = Mirror::start(&lab);
    lab.iso(
        "mirror/Everything/x86_64/iso/Fedora-Everything-netinst-x86_64-42-1.1.iso",
        "Fedora-E-dvd-x86_64-42",
        EL_BOOT,
    );
    lab.shell(
        r#"cd mirror/Everything/x86_64/iso; sums=Fedora-Everything-42-1.1-x86_64-CHECKSUM
        sha256sum --tag *.iso | gpg -u publisher --clearsign >$sums; echo "<a href=\"$sums\">" >index.html
        sha256sum --tag *.iso | sed s/-42-/-43-/ >>$sums"#,
    );
    for version in ["24.04", "24.04.3"] {
        let file = format!("mirror/24.04/ubuntu-{version}-live-server-amd64.iso");
        lab.iso(
            &file,
            &format!("Ubuntu-Server {version} LTS amd64"),
            "casper/vmlinuz casper/initrd",
        );
    }
    lab.shell("cd mirror/24.04; sha256sum -b *.iso >SHA256SUMS; gpg -u publisher -abo SHA256SUMS.gpg SHA256SUMS");
    for name in ["fedora", "ubuntu-releases"] {
        lab.done(&format!(
            "media mirror {name} {} --keyring publisher.asc",
            mirror.url
        ));
    }
    assert_eq!(
        lab.json("media add fedora")["version"],
        "42",
        "text after the signature is ignored"
    );
    let ubuntu = lab.json("media add ubuntu-24.04");
    assert_eq!(
        (ubuntu["version"].as_str(), ubuntu.get("mirror")),
        (Some("24.04.3"), None)
    );
}

#[test]
#[ignore = "needs gpg"]
fn an_os_of_the_user_needs_no_code() {
    let lab = Lab::new();
    let mirror = Mirror::start(&lab);
    let docs = include_str!("../../../../docs/reference/media.md");
    lab.write(
        "own/media.yaml",
        docs.split("```")
            .find_map(|it| it.strip_prefix("yaml"))
            .unwrap(),
    );
    lab.write("own/content.yaml", "{name: own, version: 1.0.0}");
    lab.shell(
        "mkdir -p own/keys mirror/amd64; cp publisher.asc own/keys; cd mirror/amd64
        for file in own.vmlinuz own.cpio.gz; do echo $file >$file; gpg -u publisher -b $file; done
        echo other >own.vmlinuz",
    );
    lab.done("content install -f own");
    let add = format!("media add own --mirror {}", mirror.url);
    lab.check(&add, 1, "changed after it was signed");
    lab.write("mirror/amd64/own.vmlinuz", "own.vmlinuz\n");
    lab.done(&add);
    assert_eq!(lab.served("own/vmlinuz"), "own.vmlinuz");
}

#[test]
#[ignore = "needs gpg"]
fn shipped_keys_are_named_after_their_fingerprints() {
    let lab = Lab::new();
    let content = std::fs::canonicalize("../deploy/content").unwrap();
    let content = content.display();
    for file in lab.shell(&format!("ls '{content}'/*/keys/*")).lines() {
        let shown = format!(
            "gpg --show-keys --with-colons '{file}' | grep -A1 ^pub | grep ^fpr | cut -d: -f10"
        );
        assert!(
            file.ends_with(&format!("/{}.asc", lab.shell(&shown))),
            "{file}"
        );
    }
}
