//! Loaders: the files that firmware loads first. Also how a machine gets from the network to its own disk.

use std::collections::BTreeMap;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::Arch;

/// What loads the first file: a kind of firmware with its processor and protocol, or the iPXE in a ROM.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Platform {
    /// PC BIOS, by PXE.
    Bios,
    /// x86-64 UEFI, by PXE.
    UefiX64,
    /// 32-bit x86 UEFI, by PXE.
    UefiIa32,
    /// ARM64 UEFI, by PXE.
    UefiArm64,
    /// PC BIOS, by HTTP.
    HttpBios,
    /// x86-64 UEFI, by HTTP Boot.
    HttpX64,
    /// 32-bit x86 UEFI, by HTTP Boot.
    HttpIa32,
    /// ARM64 UEFI, by HTTP Boot.
    HttpArm64,
    /// iPXE on PC BIOS.
    IpxeBios,
    /// iPXE on x86-64 UEFI.
    IpxeX64,
    /// iPXE on 32-bit x86 UEFI.
    IpxeIa32,
    /// iPXE on ARM64 UEFI.
    IpxeArm64,
}

impl Platform {
    /// Whether it can load a file from a URL.
    pub fn takes_urls(self) -> bool {
        !matches!(
            self,
            Self::Bios | Self::UefiX64 | Self::UefiIa32 | Self::UefiArm64
        )
    }

    /// The architecture of the OSes that it boots.
    pub fn arch(self) -> Arch {
        match self {
            Self::UefiArm64 | Self::HttpArm64 | Self::IpxeArm64 => Arch::Arm64,
            _ => Arch::X86_64,
        }
    }

    /// Whether it is 64-bit UEFI firmware, which can start the shim and GRUB of a medium.
    pub fn is_uefi64(self) -> bool {
        matches!(
            self,
            Self::UefiX64 | Self::HttpX64 | Self::UefiArm64 | Self::HttpArm64
        )
    }

    /// Whether it is iPXE.
    pub fn is_ipxe(self) -> bool {
        matches!(
            self,
            Self::IpxeBios | Self::IpxeX64 | Self::IpxeIa32 | Self::IpxeArm64
        )
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The longest name of a loader. It has to fit into a field of the DHCP packet, with a NUL at the end (RFC 2131 §2).
pub const LOADER_NAME_MAX: usize = 127;

/// A file for firmware to load: the name of a file in the loader directory, the path of an artifact, or a URL.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Loader(String);

/// The error for a text that is not a loader.
#[derive(Debug, thiserror::Error)]
#[error(
    "`{0}` is not a loader; write the name of a file in the loader directory, the path of an artifact, \
     or an http URL, with at most {LOADER_NAME_MAX} printable ASCII characters and no space, \\ % ? or #"
)]
pub struct BadLoader(String);

impl Loader {
    /// The text as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether it is a URL.
    pub fn is_url(&self) -> bool {
        self.0.contains("://")
    }

    /// The last part of the name.
    pub fn file_name(&self) -> &str {
        last_part(&self.0)
    }

    /// Whether a file is iPXE, judging by its name: `undionly.kpxe`, `boot/snponly.efi`, `ipxe-arm64.efi`. The start of
    /// the name is not enough, because scripts have names such as `ipxe-menu.php`.
    pub fn is_ipxe(file: &str) -> bool {
        let name = last_part(file);
        match name.rsplit_once('.') {
            Some((_, "0" | "efi" | "pxe" | "kpxe" | "kkpxe" | "kkkpxe")) => {
                chips(name).is_some() || name.starts_with("ipxe")
            }
            Some(_) => false,
            None => chips(name).is_some(),
        }
    }

    /// Whether iPXE would load itself by this loader, again and again. Such a loader is left to the boot script.
    pub fn restarts_ipxe(&self) -> bool {
        self.ipxe_chips().is_some() || Self::is_ipxe(self.as_str())
    }

    /// For builds of iPXE that use only the network driver of the firmware: the names that they can give to the chip of
    /// the NIC. By these names, a script can tell them from other builds. None for all other loaders.
    pub fn ipxe_chips(&self) -> Option<&'static [&'static str]> {
        chips(self.file_name())
    }
}

fn last_part(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

fn chips(name: &str) -> Option<&'static [&'static str]> {
    if name.starts_with("undionly") {
        Some(&["undionly"])
    } else if name.starts_with("snponly") {
        // This depends on the protocol that the firmware offers.
        Some(&["SNP", "NII", "MNP"])
    } else {
        None
    }
}

impl TryFrom<String> for Loader {
    type Error = BadLoader;

    fn try_from(text: String) -> Result<Self, BadLoader> {
        let path = match text.split_once("://") {
            Some(("http" | "https" | "tftp", path)) => path,
            Some(_) => return Err(BadLoader(text)),
            None => &text,
        };
        let plain = |segment: &str| !matches!(segment, "" | "." | "..");
        let fits = text.len() <= LOADER_NAME_MAX
            && text
                .bytes()
                .all(|octet| octet.is_ascii_graphic() && !b"\\%?#".contains(&octet))
            && path.split('/').all(plain);
        if fits {
            Ok(Self(text))
        } else {
            Err(BadLoader(text))
        }
    }
}

impl From<Loader> for String {
    fn from(loader: Loader) -> Self {
        loader.0
    }
}

/// A loader for each platform.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(schema_with = "by_platform", inline)]
#[serde(
    try_from = "BTreeMap<Platform, Loader>",
    into = "BTreeMap<Platform, Loader>"
)]
pub struct Loaders(BTreeMap<Platform, Loader>);

fn by_platform(generator: &mut SchemaGenerator) -> Schema {
    let platform = generator.subschema_for::<Platform>();
    json_schema!({
        "type": "object",
        "propertyNames": platform,
        "additionalProperties": {"type": "string"},
    })
}

/// The error for a loader that its platform cannot use.
#[derive(Debug, thiserror::Error)]
pub enum BadLoaders {
    /// A URL for a PXE platform. PXE can only load files by TFTP, from the server in its DHCP answer.
    #[error("`{0}` cannot load a URL; write the name of a file or the path of an artifact")]
    Url(Platform),
    /// A build of iPXE that would load itself forever.
    #[error(
        "`{0}` cannot load `{1}`: Muster cannot tell this build of iPXE from the one that loads it, so it \
         would load itself forever; use an undionly or snponly build"
    )]
    Endless(Platform, String),
}

impl Loaders {
    /// The loader for a platform.
    pub fn get(&self, platform: Platform) -> Option<&Loader> {
        self.0.get(&platform)
    }

    /// All loaders, with their platforms.
    pub fn iter(&self) -> impl Iterator<Item = (Platform, &Loader)> {
        self.0.iter().map(|(platform, loader)| (*platform, loader))
    }

    /// The loaders that are artifacts, with their paths.
    pub fn uploaded(&self) -> impl Iterator<Item = (Platform, &str)> {
        let uploaded = self
            .iter()
            .filter(|(_, loader)| !loader.is_url() && loader.as_str().contains('/'));
        uploaded.map(|(platform, loader)| (platform, loader.as_str()))
    }

    /// Whether no platform has a loader here.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl TryFrom<BTreeMap<Platform, Loader>> for Loaders {
    type Error = BadLoaders;

    fn try_from(loaders: BTreeMap<Platform, Loader>) -> Result<Self, BadLoaders> {
        for (platform, loader) in &loaders {
            if loader.is_url() && !platform.takes_urls() {
                return Err(BadLoaders::Url(*platform));
            }
            if platform.is_ipxe() && loader.file_name().starts_with("ipxe") {
                let name = loader.as_str().to_owned();
                return Err(BadLoaders::Endless(*platform, name));
            }
        }
        Ok(Self(loaders))
    }
}

impl From<Loaders> for BTreeMap<Platform, Loader> {
    fn from(loaders: Loaders) -> Self {
        loaders.0
    }
}

/// How a machine gets from the network to its own disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum LocalBoot {
    /// The way that works best with the firmware and loader of the machine.
    #[default]
    Auto,
    /// The loader exits, and the firmware continues with its next boot entry.
    Exit,
    /// The loader itself boots the first disk.
    Sanboot,
    /// The firmware gets no loader: it is told that the file does not exist, and continues with its next boot entry.
    Refuse,
}
