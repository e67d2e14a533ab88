//! Decides when UEFI firmware loads the shim and GRUB of a medium, and under which names they are served.
//!
//! A shim loads `grubx64.efi` or `grubaa64.efi` from its own directory. So both files of a medium are served in
//! `signed/MEDIUM/`, whatever the medium calls them.

use serde_json::Value;

use super::plan::{BootClient, BootTarget};
use super::subnet::BootSubnet;
use crate::state::table::State;
use crate::{Arch, Bootenv, Loader, Mac, Machine, Medium, Sha256};

/// The param that says that a machine starts only signed programs.
const SECURE_BOOT: &str = "secure-boot";

/// The directory of these loaders.
const SIGNED: &str = "signed/";

/// A file that does not exist. Firmware then goes on to its next boot entry, whereas an unsigned loader can make it
/// wait for a key.
const NO_LOADER: &str = "signed/none.efi";

/// What firmware loads instead of iPXE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedLoader {
    /// The name that the firmware is told.
    pub loader: Loader,
    /// The digest of the artifact that has it.
    pub sha256: Option<Sha256>,
    /// Why it loads this, for people.
    pub why: String,
}

/// What firmware would load if there were no media.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UsualLoader {
    /// A loader that somebody chose.
    Chosen,
    /// The default iPXE.
    Ipxe,
    /// Nothing, because the default iPXE is not there.
    Missing,
}

impl State {
    /// Whether a machine, or an unknown one, is set to boot with Secure Boot.
    pub fn wants_secure_boot(&self, machine: Option<&Machine>) -> bool {
        self.plain_param(machine, SECURE_BOOT) == Some(&Value::Bool(true))
    }

    /// What the UEFI firmware with this MAC loads instead of its usual loader, if anything.
    pub fn signed_loader(
        &self,
        (mac, subnet): (Mac, Option<BootSubnet<'_>>),
        arch: Arch,
        usual: UsualLoader,
    ) -> Option<SignedLoader> {
        let secure = self.wants_secure_boot(self.machine_with_mac(mac));
        let cause = match (secure, arch, usual) {
            (true, ..) => "param `secure-boot` is true",
            (false, Arch::Arm64, UsualLoader::Missing) => "for nodes that have no ipxe-arm64.efi",
            (false, ..) => return None,
        };
        let of = |medium: &Medium, role: &str| {
            let (loader, path) = first_loader(medium, secure)?;
            Some(SignedLoader {
                loader,
                sha256: Some(self.artifact(medium.artifact_of(path)?)?.sha256),
                why: format!("{cause}: `{path}` of medium `{}`, {role}", medium.name),
            })
        };
        let plan = self.boot_plan_in(&BootClient { mac }, subnet);
        let os = match plan.target {
            BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
                bootenv.os.as_ref()
            }
            BootTarget::Hold { .. } => None,
            BootTarget::Local if secure && usual != UsualLoader::Chosen => {
                return Some(SignedLoader {
                    loader: NO_LOADER.to_owned().try_into().ok()?,
                    sha256: None,
                    why: format!(
                        "{cause}: this file does not exist, so the firmware goes on to the disk"
                    ),
                });
            }
            BootTarget::Local => return None,
        };
        let own = os.and_then(|it| self.medium_for_arch(it, plan.machine, Some(arch)).ok());
        let own = own.and_then(|medium| of(medium, "which the machine boots"));
        if own.is_some() || usual == UsualLoader::Chosen {
            return own;
        }
        // Any GRUB can show why the machine waits.
        let mut others = self.all::<Medium>().filter(|medium| medium.arch == arch);
        others.find_map(|medium| of(medium, "the first medium that has such a loader"))
    }

    /// The medium and the path in it that firmware or a shim means by this name.
    pub fn signed_file(&self, name: &str) -> Option<(&Medium, &str)> {
        let (medium, _) = name.strip_prefix(SIGNED)?.split_once('/')?;
        let medium = self.get::<Medium>(medium)?;
        let boot = medium.boot.as_ref()?;
        let mut files = [("shim", &boot.shim), ("grub", &boot.grub)].into_iter();
        let (_, path) = files.find(|(program, _)| served_as(medium, program) == name)?;
        Some((medium, path.as_ref()?))
    }

    /// Why the firmware settings of a machine, or an unknown one, do not fit the medium of a bootenv.
    pub(in crate::state) fn unfit_firmware(
        &self,
        bootenv: &Bootenv,
        machine: Option<&Machine>,
    ) -> Option<String> {
        let os = bootenv
            .os
            .as_ref()
            .filter(|_| self.wants_secure_boot(machine))?;
        let medium = self.medium_for(os, machine).ok()?;
        let boot = medium.boot.as_ref()?;
        let problem = match (first_loader(medium, true), &boot.shim, &boot.grub) {
            (Some(_), ..) => return None,
            (None, Some(_), Some(_)) => "has a name that is too long for DHCP",
            (None, ..) => "has no signed shim and GRUB that boot from the network",
        };
        let whose = machine.map(|it| format!(" --machine {}", it.name));
        Some(format!(
            "param `{SECURE_BOOT}` is true, but medium `{}` {problem}; use another medium, or switch Secure Boot \
             off in the firmware and run `muster params set {SECURE_BOOT} false{}`",
            medium.name,
            whose.unwrap_or_default()
        ))
    }
}

/// The file of a medium that firmware loads first: its name, and its path in the medium. Only Secure Boot needs the shim.
fn first_loader(medium: &Medium, secure: bool) -> Option<(Loader, &str)> {
    let boot = medium.boot.as_ref()?;
    let grub = boot.grub.as_ref()?;
    let (program, path) = match secure {
        true => ("shim", boot.shim.as_ref()?),
        false => ("grub", grub),
    };
    Some((served_as(medium, program).try_into().ok()?, path))
}

/// UEFI 2.10 §3.5.1.1 has the short names of the architectures.
fn served_as(medium: &Medium, program: &str) -> String {
    let arch = match medium.arch {
        Arch::X86_64 => "x64",
        Arch::Arm64 => "aa64",
    };
    format!("{SIGNED}{}/{program}{arch}.efi", medium.name)
}
