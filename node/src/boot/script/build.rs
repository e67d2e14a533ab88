//! The builds of iPXE and GRUB: for which processor and firmware a loader was made.
//!
//! A script that boots a medium first checks that its loader is one of the builds that can start the kernel. Any other
//! reads its script again from `for/BUILD/`. So a node learns the architecture even if it saw no DHCP request.

use muster_storage::model::{Arch, Medium};

use super::Language;

/// The directory below which loaders name their build.
pub const FOR: &str = "for/";

/// A kind of machine, as far as it matters for the choice of kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Build {
    /// x86 with BIOS.
    Bios,
    /// x86 with UEFI.
    Uefi,
    /// 64-bit ARM with UEFI.
    Arm64,
    /// A build for which there are no media.
    Other,
}

impl Build {
    /// The build of a loader that asks in this directory, if that can be told.
    pub fn of(language: Language, directory: &str) -> Option<Self> {
        if language == Language::Pxelinux {
            return Some(Self::Bios);
        }
        let name = directory.strip_prefix(FOR)?.strip_suffix('/')?;
        let mut known = [Self::Bios, Self::Uefi, Self::Arm64].into_iter();
        Some(
            known
                .find(|it| it.names(language).contains(&name))
                .unwrap_or(Self::Other),
        )
    }

    /// The builds that can start the kernel that a loader gets from a medium.
    pub fn fitting(medium: &Medium, asking: Option<Self>) -> &'static [Self] {
        let differ = medium
            .boot
            .as_ref()
            .is_some_and(|boot| boot.bios_kernel.is_some());
        match (medium.arch, differ, asking) {
            (Arch::Arm64, ..) => &[Self::Arm64],
            (Arch::X86_64, false, _) => &[Self::Uefi, Self::Bios],
            (Arch::X86_64, true, Some(Self::Bios)) => &[Self::Bios],
            (Arch::X86_64, true, _) => &[Self::Uefi],
        }
    }

    /// The architecture of its media.
    pub fn arch(self) -> Option<Arch> {
        match self {
            Self::Bios | Self::Uefi => Some(Arch::X86_64),
            Self::Arm64 => Some(Arch::Arm64),
            Self::Other => None,
        }
    }

    /// The names that loaders use for this build.
    pub(super) fn names(self, language: Language) -> &'static [&'static str] {
        match (self, language) {
            (Self::Bios, Language::Ipxe) => &["i386-pcbios", "x86_64-pcbios"],
            (Self::Bios, Language::Grub | Language::Pxelinux) => &["i386-pc"],
            (Self::Uefi, _) => &["x86_64-efi", "i386-efi"],
            (Self::Arm64, _) => &["arm64-efi"],
            (Self::Other, _) => &[],
        }
    }
}
