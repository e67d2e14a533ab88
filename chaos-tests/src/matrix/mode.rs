//! Combinations of firmware and loader.

use std::path::PathBuf;

use anyhow::Result;
use clap::ValueEnum;
use serde::Serialize;

use crate::lab::machine::{Firmware, VIRTIO};
use crate::lab::payload;

/// The loaders to upload as artifacts, built if needed: (file, path).
pub fn artifacts() -> Result<Vec<(PathBuf, &'static str)>> {
    let (grub, ipxe) = (payload::grub()?, payload::ipxe()?);
    Ok(vec![
        (ipxe.join("undionly.kpxe"), CURRENT_BIOS),
        (ipxe.join("snponly.efi"), CURRENT_UEFI),
        (PathBuf::from(PXELINUX), "pxelinux/pxelinux.0"),
        (PathBuf::from(LDLINUX), "pxelinux/ldlinux.c32"),
        (grub.join(GRUB_UEFI), GRUB_UEFI),
        (grub.join(GRUB_BIOS), GRUB_BIOS),
        (PathBuf::from(SIGNED_GRUB_FILE), SIGNED_GRUB),
    ])
}

const PXELINUX: &str = "/usr/lib/PXELINUX/pxelinux.0";
const LDLINUX: &str = "/usr/lib/syslinux/modules/bios/ldlinux.c32";
const GRUB_UEFI: &str = "grubx64.efi";
const SIGNED_GRUB_FILE: &str = "/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed";
const SIGNED_GRUB: &str = "grubnetx64.efi.signed";
const GRUB_BIOS: &str = "grub.0";
/// The iPXE of a later Debian than this one.
const CURRENT_BIOS: &str = "current/undionly.kpxe";
const CURRENT_UEFI: &str = "current/snponly.efi";

/// A firmware and its loader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// SeaBIOS; the card's ROM is iPXE
    BiosIpxe,
    /// SeaBIOS; the card's ROM is a current iPXE
    BiosIpxeCurrent,
    /// SeaBIOS; the ROM's iPXE loads another iPXE
    BiosUndionly,
    /// SeaBIOS; the ROM's iPXE loads a current iPXE
    BiosUndionlyCurrent,
    /// SeaBIOS; the ROM's iPXE loads pxelinux by TFTP
    BiosPxelinux,
    /// SeaBIOS; the ROM's iPXE loads GRUB by TFTP
    BiosGrub,
    /// OVMF by PXE, then iPXE; HTTP Boot comes next in its boot order
    UefiPxe,
    /// OVMF by PXE, then a current iPXE
    UefiPxeCurrent,
    /// OVMF by PXE, then GRUB; HTTP Boot comes next in its boot order
    UefiGrub,
    /// OVMF by PXE, then the signed GRUB of Debian
    UefiSignedGrub,
    /// OVMF by HTTP Boot, then iPXE; PXE comes next in its boot order
    UefiHttp,
    /// OVMF by HTTP Boot, then a current iPXE
    UefiHttpCurrent,
}

/// A first-stage loader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loader {
    /// Its requested name, or a part of it.
    pub name: &'static str,
    /// Where it is on this host.
    pub file: PathBuf,
}

impl Mode {
    /// The modes that come up within minutes without a virtual IP. Until they have their configuration, pxelinux
    /// and the signed GRUB ask only one server.
    pub const QUICK: [Self; 10] = [
        Self::BiosIpxe,
        Self::BiosIpxeCurrent,
        Self::BiosUndionly,
        Self::BiosUndionlyCurrent,
        Self::BiosGrub,
        Self::UefiPxe,
        Self::UefiPxeCurrent,
        Self::UefiGrub,
        Self::UefiHttp,
        Self::UefiHttpCurrent,
    ];

    /// The name of the mode in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::BiosIpxe => "BIOS, iPXE ROM",
            Self::BiosIpxeCurrent => "BIOS, current iPXE ROM",
            Self::BiosUndionly => "BIOS, undionly",
            Self::BiosUndionlyCurrent => "BIOS, current undionly",
            Self::BiosPxelinux => "BIOS, pxelinux",
            Self::BiosGrub => "BIOS, GRUB",
            Self::UefiPxe => "UEFI PXE",
            Self::UefiPxeCurrent => "UEFI PXE, current iPXE",
            Self::UefiGrub => "UEFI PXE, GRUB",
            Self::UefiSignedGrub => "UEFI PXE, signed GRUB",
            Self::UefiHttp => "UEFI HTTP",
            Self::UefiHttpCurrent => "UEFI HTTP, current iPXE",
        }
    }

    /// The firmware of the machine. With `retries`, HTTP Boot is followed by PXE.
    pub fn firmware(self, retries: bool) -> Firmware {
        match self {
            Self::BiosIpxe
            | Self::BiosIpxeCurrent
            | Self::BiosUndionly
            | Self::BiosUndionlyCurrent
            | Self::BiosPxelinux
            | Self::BiosGrub => Firmware::Bios,
            Self::UefiPxe | Self::UefiPxeCurrent | Self::UefiGrub | Self::UefiSignedGrub => {
                Firmware::Uefi
            }
            Self::UefiHttp | Self::UefiHttpCurrent if retries => Firmware::UefiHttpThenPxe,
            Self::UefiHttp | Self::UefiHttpCurrent => Firmware::UefiHttp,
        }
    }

    /// Its NIC, for QEMU.
    pub fn nic(self) -> Result<String> {
        Ok(match self {
            Self::BiosIpxeCurrent => {
                let rom = payload::ipxe_dir()?.join("virtio.rom");
                // The ROM is for this device id, not for QEMU's default.
                format!("{VIRTIO}-non-transitional,romfile={}", rom.display())
            }
            _ => VIRTIO.to_owned(),
        })
    }

    /// QEMU arguments that let the machine reboot. With `retries`, BIOS restarts its boot order when nothing has booted.
    pub fn arguments(self, retries: bool) -> &'static [&'static str] {
        match self.firmware(retries) {
            Firmware::Bios if retries => {
                &["-action", "reboot=reset", "-boot", "reboot-timeout=5000"]
            }
            _ => &["-action", "reboot=reset"],
        }
    }

    /// The machine's `loaders`.
    pub fn loaders(self) -> &'static str {
        match self {
            Self::BiosIpxe | Self::BiosIpxeCurrent | Self::UefiPxe | Self::UefiHttp => "{}",
            Self::BiosUndionly => "{ipxe-bios: undionly.kpxe}",
            Self::BiosUndionlyCurrent => "{ipxe-bios: current/undionly.kpxe}",
            Self::UefiPxeCurrent | Self::UefiHttpCurrent => {
                "{uefi-x64: current/snponly.efi, http-x64: current/snponly.efi}"
            }
            Self::BiosPxelinux => "{ipxe-bios: pxelinux/pxelinux.0}",
            Self::BiosGrub => "{ipxe-bios: grub.0}",
            Self::UefiGrub => "{uefi-x64: grubx64.efi}",
            Self::UefiSignedGrub => "{uefi-x64: grubnetx64.efi.signed}",
        }
    }

    /// The loader that the firmware fetches, if any.
    pub fn loader(self) -> Option<Loader> {
        let of_package = |name, file| (name, PathBuf::from(file));
        // `artifacts` has built this file when the cluster was prepared.
        let of_ours = |name| Some((name, payload::grub_dir().ok()?.join(name)));
        let current = |name: &'static str| {
            let file = name.strip_prefix("current/")?;
            Some((name, payload::ipxe_dir().ok()?.join(file)))
        };
        let (name, file) = match self {
            Self::BiosIpxe | Self::BiosIpxeCurrent => return None,
            Self::BiosUndionlyCurrent => current(CURRENT_BIOS)?,
            Self::UefiPxeCurrent | Self::UefiHttpCurrent => current(CURRENT_UEFI)?,
            Self::BiosUndionly => of_package("undionly.kpxe", "/usr/lib/ipxe/undionly.kpxe"),
            Self::BiosPxelinux => of_package("pxelinux.0", PXELINUX),
            Self::BiosGrub => of_ours(GRUB_BIOS)?,
            Self::UefiPxe | Self::UefiHttp => {
                of_package("snponly.efi", "/usr/lib/ipxe/snponly.efi")
            }
            Self::UefiGrub => of_ours(GRUB_UEFI)?,
            Self::UefiSignedGrub => of_package(SIGNED_GRUB, SIGNED_GRUB_FILE),
        };
        Some(Loader { name, file })
    }

    /// Whether the loader is iPXE, which asks for an address of its own.
    pub fn loads_ipxe(self) -> bool {
        matches!(
            self,
            Self::BiosUndionly
                | Self::BiosUndionlyCurrent
                | Self::UefiPxe
                | Self::UefiPxeCurrent
                | Self::UefiHttp
                | Self::UefiHttpCurrent
        )
    }

    /// The requested name of the script.
    pub fn script(self) -> &'static str {
        match self {
            Self::BiosPxelinux => "pxelinux.cfg/01-",
            Self::UefiGrub | Self::BiosGrub => "grub.cfg-01-",
            Self::UefiSignedGrub => "grub.cfg",
            _ => "boot.ipxe",
        }
    }
}
