use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::state::State;
use crate::values::Arch;

/// An ISO, or the boot files of one build of an OS. Every node serves its files at `/media/NAME/PATH`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Medium {
    /// Unique name.
    #[schemars(extend("examples" = ["rocky-9"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The DVD of Rocky Linux 9.6"]))]
    pub description: Option<String>,
    /// The OS that it boots. Bootenvs with the same `system` use this installer image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["rocky-9"]))]
    #[serde(rename = "system")]
    pub os: Option<String>,
    /// The processor architecture that it is for.
    #[serde(default)]
    #[schemars(extend("examples" = ["x86_64"]))]
    pub arch: Arch,
    /// The release or build, as its publisher names it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["9.6"]))]
    pub version: Option<String>,
    /// The ISO that has its files: the path of an artifact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["isos/rocky.iso"]))]
    pub iso: Option<String>,
    /// Files that are not in an ISO: for each path in the installer image, the path of an artifact.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"linux": "debian/vmlinuz"}]))]
    pub files: BTreeMap<String, String>,
    /// The files with which a machine boots it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{"kernel": "linux"}]))]
    pub boot: Option<BootFiles>,
    /// The mirror that it came from. Installers take their packages from there, unless the param `mirror` names another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["http://mirror.example.org/rocky"]))]
    pub mirror: Option<String>,
    /// What was found out about it when it was added. Templates see this as `medium.facts`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"volume": "Rocky-9-6-x86_64-dvd"}]))]
    pub facts: BTreeMap<String, String>,
    /// Why it no longer fits its mirror. While this is set, Muster refuses installs from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["the mirror has no modules for its kernel"]))]
    pub outdated: Option<String>,
}

/// The files with which a machine boots an installer image. All are paths in this image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BootFiles {
    /// The kernel.
    #[schemars(extend("examples" = ["linux"]))]
    pub kernel: String,
    /// The kernel for machines with BIOS, if they need another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["memtest.bin"]))]
    pub bios_kernel: Option<String>,
    /// The initrds, in the order in which they are loaded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["initrd.gz"]]))]
    pub initrds: Vec<String>,
    /// The shim, which firmware with Secure Boot loads first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["EFI/BOOT/BOOTX64.EFI"]))]
    pub shim: Option<String>,
    /// The signed GRUB, which the shim loads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["EFI/BOOT/grubx64.efi"]))]
    pub grub: Option<String>,
}

impl BootFiles {
    /// All paths.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        let optional = [&self.bios_kernel, &self.shim, &self.grub];
        let always = std::iter::once(&self.kernel).chain(&self.initrds);
        always.chain(optional.into_iter().flatten())
    }
}

impl Medium {
    /// The file of a medium that is a disk image.
    pub const ZSTD_DISK_IMAGE: &'static str = "disk.img.zst";

    /// The same in the media of clusters before schema 10.
    pub const GZIP_DISK_IMAGE: &'static str = "disk.img.gz";

    /// The fact that says what people call its OS, such as `Debian 12`.
    pub const TITLE: &str = "title";

    /// What people call its OS: its title, or else a name that somebody has chosen for it.
    pub fn title(&self) -> Option<&str> {
        let default_name = self.os.as_ref().map(|os| Self::default_name(os, self.arch));
        let own_name = Some(&self.name).filter(|name| default_name.as_ref() != Some(name));
        let title = self
            .facts
            .get(Self::TITLE)
            .filter(|title| !title.is_empty());
        title.or(own_name).map(String::as_str)
    }

    /// The name of the medium that machines get for an OS, unless a param names another one.
    pub fn default_name(os: &str, arch: Arch) -> String {
        match arch {
            Arch::X86_64 => os.to_owned(),
            Arch::Arm64 => format!("{os}-{arch}"),
        }
    }

    /// The paths of all its artifacts.
    pub fn artifacts(&self) -> impl Iterator<Item = &String> {
        self.iso.iter().chain(self.files.values())
    }

    /// The path of the artifact that has the bytes of a file: its own, or else the ISO.
    pub fn artifact_of(&self, path: &str) -> Option<&String> {
        self.files.get(path).or(self.iso.as_ref())
    }

    /// Whether a machine gets the same files from both.
    pub(crate) fn is_same_build(&self, other: &Self) -> bool {
        (&self.os, self.arch, &self.boot) == (&other.os, other.arch, &other.boot)
            && (&self.iso, &self.files) == (&other.iso, &other.files)
    }
}

impl KindOfObject for Medium {
    const ONE: &'static str = "medium";
    const MANY: &'static str = "media";
    const GROUP: HelpGroup = HelpGroup::Install;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Artifact];
    const SUMMARY: &'static str = "ISOs and boot files of operating systems";
    const COLUMNS: &'static [&'static str] = &["name", "system", "arch", "version", "updated_at"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let artifacts = self.artifacts();
        artifacts.map(|path| Reference::needed(ObjectKind::Artifact, path))
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let named = |field, name: &String| check_name(field, name).err();
        let mut found = Vec::from_iter(named("name", &self.name));
        if self.name.contains('/') || self.name.ends_with(".iso") {
            let problem = "a medium's name must not contain `/` or end in `.iso`";
            found.push(invalid("name", problem));
        }
        found.extend(self.os.iter().filter_map(|it| named("system", it)));
        found.extend(self.files.keys().filter_map(|it| named("files", it)));
        let boot = self.boot.iter().flat_map(BootFiles::paths);
        found.extend(boot.filter_map(|it| named("boot", it)));
        found.extend(state.check_medium_change(self).err());
        found
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let boot = self.boot.iter().flat_map(BootFiles::paths);
        let lacking = boot.filter(|path| self.artifact_of(path).is_none());
        let mut problems = state.broken(self.references());
        problems.extend(lacking.map(|path| format!("it has no file `{path}`")));
        problems
    }
}
