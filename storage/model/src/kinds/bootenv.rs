use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_name, invalid};
use crate::state::{State, no_medium};

/// The bootenv that boots a machine's own disk. It is built in.
pub const LOCAL: &str = "local";

/// The bootenv that shows unknown machines how to register them. It is built in.
pub(super) const HOLD: &str = "hold";

/// The most named initrds of a bootenv. Each one adds lines to its boot scripts for every node.
const NAMED_INITRDS_MAX: usize = 16;

/// What a machine boots: kernel, initrds, arguments and files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bootenv {
    /// Unique name.
    #[schemars(extend("examples" = ["debian"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Installs Debian 12"]))]
    pub description: Option<String>,
    /// The OS whose install media have the kernel and the first initrds. Each machine gets the media for its architecture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["debian-12"]))]
    #[serde(rename = "system")]
    pub os: Option<String>,
    /// The kernel: the path of an artifact. With `system`, it replaces the kernel of the installer image.
    #[serde(default)]
    #[schemars(extend("examples" = ["debian/vmlinuz"]))]
    pub kernel: Option<String>,
    /// The initrds: paths of artifacts, in the order in which they are loaded.
    #[serde(default)]
    #[schemars(extend("examples" = [["debian/initrd.gz"]]))]
    pub initrds: Vec<String>,
    /// Files that the boot loader adds to the root directory of the initramfs. They need iPXE or GRUB.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "extra.gz", "source": "artifact", "path": "debian/initrd.gz"}]]))]
    #[schemars(transform = kept_by_put)]
    pub named_initrds: Vec<NamedInitrd>,
    /// The arguments of the kernel. They may contain placeholders, as in a template.
    #[serde(default)]
    #[schemars(extend("examples" = ["console=ttyS0 hostname={{ machine.name }}"]))]
    pub kernel_args: String,
    /// Files that are rendered for each machine.
    #[serde(default)]
    #[schemars(extend("examples" = [[{"path": "preseed.cfg", "template": "preseed"}]]))]
    pub files: Vec<RenderedFile>,
    /// The name of a template that checks the params of a machine. Each line that it prints is a reason why the machine
    /// cannot boot this bootenv, unless the line begins with `warning:`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["debian/checks"]))]
    pub checks: Option<String>,
    /// Set this to `true` if the bootenv can overwrite disks. A machine then boots it only when you request an install.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub installs: bool,
    /// For an installer that cannot report: the path of one of `files`. When the machine fetches it, the install ends
    /// as `unconfirmed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["preseed.cfg"]), transform = kept_by_put)]
    pub final_file: Option<String>,
    /// Whether its installer follows the param `install-storage`. With `false`, Muster refuses to install a machine that
    /// has a layout. Without a value, it assumes that the install erases all disks, unless the bootenv is the copy of a
    /// built-in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub takes_layout: Option<bool>,
    /// Whether its installer writes only to the disks of the param `install-disk`. Otherwise Muster assumes that an
    /// install erases all disks. Default: true for the copy of a built-in bootenv, else false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub takes_install_disk: Option<bool>,
    /// Whether its installer calls `muster_confirm_install` before it writes to a disk. Muster then knows whether an
    /// install that has failed or was cancelled has left the old OS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub confirms_install: bool,
    /// Whether it is the OS of its machines, and runs from memory. Jobs, claims and installs then treat it like an
    /// installed OS, and only root on a machine gets its private files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [false]), transform = kept_by_put)]
    pub diskless: bool,
}

/// A file that the boot loader adds to the initramfs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedInitrd {
    /// Its name in the root directory of the initramfs.
    #[schemars(extend("examples" = ["extra.gz"]))]
    pub name: String,
    /// Where its contents come from.
    #[schemars(extend("examples" = ["artifact"]))]
    pub source: InitrdSource,
    /// The path of the artifact or of the rendered file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["debian/initrd.gz"]))]
    pub path: Option<String>,
}

/// Where the contents of a named initrd come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum InitrdSource {
    /// An artifact.
    Artifact,
    /// One of the bootenv's `files`. The boot loader fetches it with the machine's token.
    File,
    /// The whole ISO of the installer image.
    Iso,
}

/// A file that is rendered for each machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RenderedFile {
    /// Path of the file. The machine fetches it from this path below `/machines/UUID/`.
    #[schemars(extend("examples" = ["preseed.cfg"]))]
    pub path: String,
    /// Name of its template.
    #[schemars(extend("examples" = ["preseed"]))]
    pub template: String,
    /// Whether the machine can fetch this file only by HTTPS. Use it for passphrases and activation keys.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub https_only: bool,
}

impl Bootenv {
    /// The templates that it names.
    pub fn templates(&self) -> impl Iterator<Item = &String> {
        let files = self.files.iter().map(|file| &file.template);
        files.chain(&self.checks)
    }

    /// Whether a bootenv with this name is built in, so that nobody writes one.
    pub fn is_built_in(name: &str) -> bool {
        name == LOCAL || name == HOLD
    }

    /// The named initrds that come from this source.
    pub fn initrds_from(&self, source: InitrdSource) -> impl Iterator<Item = &NamedInitrd> {
        let all = self.named_initrds.iter();
        all.filter(move |initrd| initrd.source == source)
    }

    /// The rendered file with this path.
    pub fn file(&self, path: &str) -> Option<&RenderedFile> {
        self.files.iter().find(|file| file.path == path)
    }

    /// Whether an install ends when the machine fetches this path.
    pub fn ends_with_file(&self, path: &str) -> bool {
        self.final_file.as_deref() == Some(path)
    }

    /// Whether a claim can name it, to give its machines an OS.
    pub fn provides_os(&self) -> bool {
        self.installs || self.diskless
    }

    fn check_diskless(&self) -> Result<(), Rejection> {
        let problem = match self.diskless {
            true if self.installs => "a bootenv cannot both install and be diskless",
            true if self.initrds_from(InitrdSource::File).next().is_some() => {
                "a boot loader cannot fetch the files of a diskless OS; leave out the named initrds with `source: file`"
            }
            _ => return Ok(()),
        };
        Err(invalid("diskless", problem))
    }

    fn check_final_file(&self) -> Result<(), Rejection> {
        let problem = match &self.final_file {
            Some(_) if !self.installs => "needs `installs: true`",
            Some(path) if self.file(path).is_none() => "must be the path of one of `files`",
            Some(_) | None => return Ok(()),
        };
        Err(invalid("final_file", problem))
    }

    fn check_named_initrds(&self) -> Result<(), Rejection> {
        if self.named_initrds.len() > NAMED_INITRDS_MAX {
            let problem = format!("can have at most {NAMED_INITRDS_MAX} items");
            return Err(invalid("named_initrds", &problem));
        }
        let mut names = BTreeSet::new();
        for initrd in &self.named_initrds {
            let name = &initrd.name;
            check_name("named_initrds.name", name)?;
            // Older iPXE creates no directories, GRUB ends the name at a colon, and a hyphen would start an option.
            if name.contains(['/', ':']) || name.starts_with('-') || !names.insert(name) {
                let problem = "must be unique, contain no `/` or `:`, and not begin with `-`";
                return Err(invalid("named_initrds.name", problem));
            }
            self.check_source(initrd)?;
        }
        Ok(())
    }

    fn check_source(&self, initrd: &NamedInitrd) -> Result<(), Rejection> {
        let problem = match (initrd.source, &initrd.path) {
            (InitrdSource::Artifact, Some(path)) => return check_name("named_initrds.path", path),
            (InitrdSource::File, Some(path)) => match self.file(path) {
                Some(file) if !file.https_only && !self.ends_with_file(path) => return Ok(()),
                Some(_) => "a boot loader cannot fetch an `https_only` file or the `final_file`",
                None => "with `source: file`, `path` must be the path of one of `files`",
            },
            (InitrdSource::Artifact | InitrdSource::File, None) => "this `source` needs a `path`",
            (InitrdSource::Iso, None) if self.os.is_some() => return Ok(()),
            (InitrdSource::Iso, _) => "`source: iso` needs a bootenv with `system`, and no `path`",
        };
        Err(invalid("named_initrds", problem))
    }
}

impl KindOfObject for Bootenv {
    const ONE: &'static str = "bootenv";
    const MANY: &'static str = "bootenvs";
    const GROUP: HelpGroup = HelpGroup::Boot;
    const CAUSES: &'static [ObjectKind] = &[
        ObjectKind::Bootenv,
        ObjectKind::Template,
        ObjectKind::Artifact,
        ObjectKind::Medium,
    ];
    const SUMMARY: &'static str = "kernels, initrds, arguments and files that machines boot";
    const COLUMNS: &'static [&'static str] =
        &["name", "kernel", "initrds", "available", "problems"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let named = self.initrds_from(InitrdSource::Artifact);
        let named = named.filter_map(|initrd| initrd.path.as_ref());
        let loaded = self.kernel.iter().chain(&self.initrds).chain(named);
        let loaded = loaded.map(|path| Reference::needed(ObjectKind::Artifact, path));
        let rendered = self.templates();
        loaded.chain(rendered.map(|name| Reference::needed(ObjectKind::Template, name)))
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let mut problems = state.broken(self.references());
        let lacking = self
            .os
            .iter()
            .filter(|it| state.media_of(it).next().is_none());
        problems.extend(lacking.map(|os| no_medium(os, None)));
        problems
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let built_in = Self::is_built_in(&self.name);
        let built_in = built_in.then(|| invalid("name", "`local` and `hold` are built in"));
        let loaded = self.kernel.iter().chain(&self.initrds);
        let loaded = loaded.map(|path| check_name("kernel or initrds", path));
        let files = self
            .files
            .iter()
            .map(|file| check_name("files.path", &file.path));
        let name = check_name("name", &self.name).err();
        let found = name.into_iter().chain(built_in);
        found
            .chain(loaded.chain(files).filter_map(Result::err))
            .chain(self.check_named_initrds().err())
            .chain(self.check_final_file().err())
            .chain(self.check_diskless().err())
            .collect()
    }
}
