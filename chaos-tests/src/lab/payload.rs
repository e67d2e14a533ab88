//! What machines boot and are installed with. Scripts build it once, in a shared cache.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use crate::lab::run;
use crate::project;

/// The kernel and initrd that lab machines boot, and the busybox that clients are made of.
#[derive(Clone, Debug)]
pub struct Payload {
    dir: PathBuf,
}

impl Payload {
    /// Builds it, unless it is in the cache.
    pub fn assemble() -> Result<Self> {
        let dir = assemble("payload", &["vmlinuz", "initrd.img", "busybox"])?;
        Ok(Self { dir })
    }

    /// A Debian kernel.
    pub fn kernel(&self) -> PathBuf {
        self.dir.join("vmlinuz")
    }

    /// An initrd that fetches its file, shows it, calls back and switches the machine off.
    pub fn initrd(&self) -> PathBuf {
        self.dir.join("initrd.img")
    }

    /// Debian's static busybox: `udhcpc`, `tftp`, `wget`.
    pub fn busybox(&self) -> PathBuf {
        self.dir.join("busybox")
    }
}

/// The kernel and initrd that write an image to a disk.
#[derive(Clone, Debug)]
pub struct Installer {
    dir: PathBuf,
}

impl Installer {
    const FILES: [&str; 2] = ["vmlinuz", "initrd.img"];

    /// `deploy/media/installer.sh --virtual`, which emulated machines boot sooner.
    pub fn assemble() -> Result<Self> {
        let dir = dir("installer-virtual")?;
        make("installer", &["--virtual"], &dir, &Self::FILES)?;
        Ok(Self { dir })
    }

    /// `deploy/media/installer.sh`, which knows the hardware of servers.
    pub fn for_servers() -> Result<Self> {
        let dir = assemble("installer", &Self::FILES)?;
        Ok(Self { dir })
    }

    /// A Debian kernel.
    pub fn kernel(&self) -> PathBuf {
        self.dir.join("vmlinuz")
    }

    /// The installer itself.
    pub fn initrd(&self) -> PathBuf {
        self.dir.join("initrd.img")
    }
}

/// A small disk image that boots, prints its host name and powers off.
pub fn small_image() -> Result<PathBuf> {
    Ok(assemble("disk", &["disk.img.gz"])?.join("disk.img.gz"))
}

/// Fills a new folder as `muster media add image` would: with the small image, and the installer for virtual machines.
pub fn write_small_medium(folder: &std::path::Path) -> Result<()> {
    let installer = Installer::assemble()?;
    std::fs::create_dir(folder)?;
    std::fs::copy(installer.kernel(), folder.join("vmlinuz"))?;
    std::fs::copy(installer.initrd(), folder.join("initrd.img"))?;
    std::fs::copy(small_image()?, folder.join("disk.img.gz"))?;
    Ok(std::fs::write(
        folder.join("about.txt"),
        "version: lab\nipv6: yes\n",
    )?)
}

/// A disk image with Debian, which takes minutes the first time.
pub fn debian_image() -> Result<PathBuf> {
    Ok(assemble("debian", &["debian.img.gz"])?.join("debian.img.gz"))
}

/// A root archive with Debian and the small kernel for virtual machines, which takes minutes the first time.
pub fn debian_root() -> Result<PathBuf> {
    let dir = dir("root-virtual")?;
    make(
        "debian",
        &["--virtual", "--cloud-init", "--root"],
        &dir,
        &["root.tar.zst"],
    )?;
    Ok(dir.join("root.tar.zst"))
}

/// The container image of the manual, as `docker save` writes it. It takes minutes the first time.
pub fn os_image() -> Result<PathBuf> {
    Ok(assemble("os-image", &["compute.tar"])?.join("compute.tar"))
}

/// The directory with Debian 13 in the guise of other distributions; `look-alike.sh` lists its files. It takes minutes
/// the first time.
pub fn look_alike() -> Result<PathBuf> {
    assemble("look-alike", &["el.tar.zst", "ubuntu.tar.zst", "disk.img"])
}

/// The directory with `grubx64.efi` and `grub.0`.
pub fn grub() -> Result<PathBuf> {
    assemble("grub", &["grubx64.efi", "grub.0"])
}

/// Where `grub` puts them.
pub fn grub_dir() -> Result<PathBuf> {
    dir("grub")
}

/// The directory with the iPXE of a later Debian: its loaders, and `virtio.rom`.
pub fn ipxe() -> Result<PathBuf> {
    assemble("ipxe", &["undionly.kpxe", "snponly.efi", "virtio.rom"])
}

/// The template of the ISO for virtual media.
pub fn virtual_media() -> Result<PathBuf> {
    let source = ipxe()?.join("ipxe.iso").display().to_string();
    let dir = dir("virtual-media")?;
    make("virtual-media", &[&source], &dir, &["virtual-media.iso"])?;
    Ok(dir.join("virtual-media.iso"))
}

/// The directory with two roots that have cloud-init: `bookworm` and `trixie`.
pub fn readers() -> Result<PathBuf> {
    assemble("readers", &["bookworm", "trixie"])
}

/// The directory with `sushy-emulator` and its `python`.
pub fn sushy() -> Result<PathBuf> {
    Ok(assemble("sushy", &["python"])?.join("python/bin"))
}

/// The directory with stand-ins for parts of the debian-installer with this kernel.
pub fn udebs(suite: &str, kernel: &str) -> Result<PathBuf> {
    let dir = dir("udebs")?;
    make("udebs", &[suite, kernel], &dir, &["stand-ins.udeb"])?;
    Ok(dir)
}

/// Where `ipxe` puts them.
pub fn ipxe_dir() -> Result<PathBuf> {
    dir("ipxe")
}

/// The root of a minimal Debian with systemd.
pub fn clean_debian() -> Result<PathBuf> {
    Ok(assemble("clean-root", &["root"])?.join("root"))
}

/// The root of the machines that run Kubernetes.
pub fn kubernetes_root() -> Result<PathBuf> {
    Ok(assemble("kubernetes-root", &["root"])?.join("root"))
}

/// A Debian with Docker, and the base of the container image.
pub fn container_lab() -> Result<PathBuf> {
    assemble("container-lab", &["root", "programs"])
}

/// Two versions of Kubernetes that follow each other.
pub const KUBERNETES_VERSIONS: [&str; 2] = ["1.33.4", "1.34.3"];

/// The directory with `helm` and `etcdctl`, and a folder for each of the [`KUBERNETES_VERSIONS`] with `kubeadm`,
/// `kubelet`, `kubectl` and `images.tar`. Machines see it as `/opt/lab`.
pub fn kubernetes() -> Result<PathBuf> {
    let [old, new] = KUBERNETES_VERSIONS;
    assemble("kubernetes", &["helm", "etcdctl", old, new])
}

/// An archive with a container image of Debian's Keystone.
pub fn keystone_image() -> Result<PathBuf> {
    Ok(assemble("kubernetes-keystone", &["keystone.tar"])?.join("keystone.tar"))
}

/// The directory with the kernel, initrd and disk of an emulated Kubernetes worker.
pub fn kubernetes_debian_13() -> Result<PathBuf> {
    assemble(
        "kubernetes-debian-13",
        &["vmlinuz", "initrd.img", "disk.img"],
    )
}

/// The program `tofu`.
pub fn opentofu() -> Result<PathBuf> {
    Ok(assemble("opentofu", &["tofu"])?.join("tofu"))
}

/// The agent, as `make agent` leaves it.
pub fn agent() -> Result<PathBuf> {
    project::file("target/bin/muster-agent")
        .canonicalize()
        .context("the agent is not there; run `make agent`")
}

/// The agent for arm64, as `make agent-arm64` leaves it.
pub fn arm64_agent() -> Result<PathBuf> {
    project::file("target/bin/muster-agent-arm64")
        .canonicalize()
        .context("the agent for arm64 is not there; run `make agent-arm64`")
}

/// Builds into the cache's folder of this name.
fn assemble(name: &str, files: &[&str]) -> Result<PathBuf> {
    let dir = dir(name)?;
    make(name, &[], &dir, files)?;
    Ok(dir)
}

fn make(name: &str, options: &[&str], dir: &Path, files: &[&str]) -> Result<()> {
    let script = match name {
        "payload" => "scripts/boot-payload.sh".to_owned(),
        "clean-root" => "scripts/clean-debian.sh".to_owned(),
        "disk" => "scripts/small-disk-image.sh".to_owned(),
        "ipxe" => "scripts/newer-ipxe.sh".to_owned(),
        "kubernetes" => "scripts/kubernetes-programs.sh".to_owned(),
        "container-lab"
        | "look-alike"
        | "os-image"
        | "kubernetes-root"
        | "kubernetes-keystone"
        | "kubernetes-debian-13" => {
            format!("scripts/{name}.sh")
        }
        "opentofu" => "scripts/opentofu.sh".to_owned(),
        "readers" => "scripts/metadata-readers.sh".to_owned(),
        "sushy" => "scripts/redfish-emulator.sh".to_owned(),
        "udebs" => "scripts/stand-in-udebs.sh".to_owned(),
        shipped => format!("../deploy/media/{shipped}.sh"),
    };
    let script = project::file("chaos-tests").join(script);
    run(Command::new(&script).args(options).arg(dir))
        .with_context(|| format!("assembling the {name}"))?;
    for file in files {
        let file = dir.join(file);
        ensure!(file.exists(), "{} is not there", file.display());
    }
    Ok(())
}

/// The folder for the caches of this user.
pub fn user_cache() -> Result<PathBuf> {
    Ok(
        match (std::env::var_os("XDG_CACHE_HOME"), std::env::var_os("HOME")) {
            (Some(cache), _) if !cache.is_empty() => PathBuf::from(cache),
            (_, Some(home)) => PathBuf::from(home).join(".cache"),
            _ => bail!("neither XDG_CACHE_HOME nor HOME is set"),
        },
    )
}

fn dir(name: &str) -> Result<PathBuf> {
    Ok(user_cache()?.join("muster").join(name))
}
