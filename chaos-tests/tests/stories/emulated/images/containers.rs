//! Container images are flattened into root archives.

use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Result, ensure};
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::node::{binary, clean};
use muster_chaos::lab::{payload, run, wait_until};
use serde_json::Value;

use super::root::MOCK_ROOT;
use super::{ImageSite, has_all};
use crate::TIMEOUT;

/// Debian's registry on the loopback of this host, where the command line runs. It has no TLS.
pub(super) struct Registry<'a> {
    site: &'a ImageSite,
    address: String,
    /// Another home must not mean new builds.
    cache: PathBuf,
    _daemon: Daemon,
}

impl<'a> Registry<'a> {
    pub(super) fn start(site: &'a ImageSite) -> Result<Self> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string();
        let storage = site.file("registry");
        let settings = format!(
            "{{version: 0.1, storage: {{filesystem: {{rootdirectory: {storage:?}}}}}, http: {{addr: '{address}'}}}}"
        );
        std::fs::write(site.file("registry.yaml"), settings)?;
        std::fs::create_dir_all(site.file(".config/containers"))?;
        std::fs::write(
            site.file(".config/containers/registries.conf"),
            format!("[[registry]]\nlocation = '{address}'\ninsecure = true\n"),
        )?;
        let mut command = Command::new("docker-registry");
        command.arg("serve").arg(site.file("registry.yaml"));
        let daemon = Daemon::start(command.stdout(Stdio::null()).stderr(Stdio::null()))?;
        wait_until("the registry to listen", TIMEOUT, || {
            Ok(TcpStream::connect(&address).ok())
        })?;
        Ok(Self {
            site,
            address,
            cache: payload::user_cache()?,
            _daemon: daemon,
        })
    }

    fn reference(&self, tag: &str) -> String {
        format!("docker://{}/os/compute:{tag}", self.address)
    }

    fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        clean(&mut command).current_dir(self.site.file(""));
        command
            .env("HOME", self.site.file(""))
            .env("XDG_CACHE_HOME", &self.cache);
        command
    }

    /// Pushes a tag of the OCI layout in the folder `layout`. Returns its digest.
    pub(super) fn push(&self, tag: &str) -> Result<String> {
        let source = format!("oci:layout:{tag}");
        run(self.command("skopeo").args([
            "copy",
            "--digestfile",
            "digest",
            &source,
            &self.reference(tag),
        ]))?;
        Ok(std::fs::read_to_string(self.site.file("digest"))?)
    }

    /// Runs `muster media add` for a tag.
    pub(super) fn add(&self, os: &str, tag: &str, name: &str) -> Result<()> {
        let mut muster = self.command(binary()?);
        muster
            .arg("--data-dir")
            .arg(self.site.cluster.node(0).data_dir());
        run(muster.args([
            "media",
            "add",
            os,
            "--name",
            name,
            "--root",
            &self.reference(tag),
        ]))
        .map(drop)
    }
}

/// An image of three layers with the tag `12`. Its kernel is only beside its modules, and its last layer deletes a file.
const MOCK_IMAGE: &str = "
echo kernel >usr/lib/modules/6.1.0-1-amd64/vmlinuz
rm boot/vmlinuz-*
touch usr/sbin/init etc/deleted
cd ..
echo 12 >release
umoci init --layout layout
umoci new --image layout:12
umoci insert --image layout:12 root /
umoci insert --image layout:12 release /etc/release
umoci insert --image layout:12 --whiteout /etc/deleted";

/// A medium, and the files in its root archive.
fn stored(site: &ImageSite, medium: &str) -> Result<(Value, String)> {
    let medium: Value = site.cluster.cli(&["media", "get", medium])?.json()?;
    let url = format!(
        "{}/media/{}/root.archive",
        site.cluster.node(0).boot_url(),
        medium["name"].as_str().unwrap_or_default()
    );
    let files = site.shell(&format!("curl -fsS {url} | tar --zstd --list"))?;
    Ok((medium, files))
}

#[test]
#[ignore = "needs the lab"]
fn an_image_gives_the_same_files_from_a_registry_and_from_its_archives() -> Result<()> {
    ImageSite::with_nodes(1, |site| {
        site.shell(&format!("{MOCK_ROOT}{MOCK_IMAGE}"))?;
        let registry = Registry::start(site)?;
        let digest = registry.push("12")?;
        registry.add("image", &format!("12@{digest}"), "pulled")?;
        let (pulled, files) = stored(site, "pulled")?;
        let facts = &pulled["facts"];
        ensure!(facts["image_digest"] == digest.as_str(), "{facts}");
        has_all(
            &files,
            &["./etc/release\n", "./boot/vmlinuz-6.1.0-1-amd64\n"],
        )?;
        ensure!(!files.contains("deleted"), "{files}");

        site.shell(
            "skopeo copy oci:layout:12 docker-archive:saved.tar:compute:12 && gzip <saved.tar >saved:1.tar.gz
            skopeo copy oci:layout:12 oci-archive:oci.tar",
        )?;
        for (name, file, version) in [
            ("saved", "saved:1.tar.gz", "compute:12@"),
            ("oci", "oci.tar", "oci.tar@"),
        ] {
            site.muster(&format!(
                "media add image --name {name} --root {}",
                site.file(file).display()
            ))?;
            let (other, _) = stored(site, name)?;
            ensure!(
                other["facts"]["root_sha256"] == facts["root_sha256"]
                    && facts["root_sha256"].is_string(),
                "{other} {facts}"
            );
            has_all(other["version"].as_str().unwrap_or_default(), &[version])?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn an_image_that_would_not_boot_is_refused_with_what_to_do() -> Result<()> {
    ImageSite::with_nodes(1, |site| {
        site.shell(&format!("{MOCK_ROOT}{MOCK_IMAGE}"))?;
        let file = site.file("bad.tar").display().to_string();
        let refuses = |os: &str, source: &str, advice: &str| {
            let answer = site.cluster.cli(&["media", "add", os, "--root", source])?;
            ensure!(answer.code == 2, "{answer:?}");
            has_all(&answer.stderr, &[advice])
        };
        for (os, change, advice) in [
            (
                "image",
                "config --config.label containers.bootc=1",
                "bootc-image-builder",
            ),
            (
                "image",
                "insert --whiteout /usr/lib/modules",
                "install linux-image-amd64",
            ),
            ("image", "insert --whiteout /usr/sbin/init", "systemd-sysv"),
            ("diskless", "config --author nobody", "lacks systemd"),
        ] {
            let (verb, arguments) = change.split_once(' ').unwrap_or_default();
            site.shell(&format!(
                "umoci {verb} --image layout:12 --tag bad {arguments} && skopeo copy oci:layout:bad oci-archive:bad.tar"
            ))?;
            refuses(os, &file, advice)?;
        }
        refuses("image", "docker://debian:12", "name the registry too")
    })
}
