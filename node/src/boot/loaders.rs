//! The loaders that firmware gets by default: builds of iPXE, under the names that distributions give
//! them.

use muster_storage::model::Platform;

/// A loader for one kind of machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standard {
    /// The name by which firmware asks for it.
    pub name: &'static str,
    /// Other names that the file may have in the loader directory.
    pub others: &'static [&'static str],
    /// What it is for, and where it comes from.
    pub about: &'static str,
    /// Whether most sites have such machines.
    pub is_common: bool,
}

/// The one loader that is in a folder of the loader directory.
pub const RHEL_ARM64: &str = "arm64-efi/snponly.efi";

const BIOS: Standard = Standard {
    name: "undionly.kpxe",
    others: &[],
    about: "BIOS",
    is_common: true,
};

const X64: Standard = Standard {
    name: "snponly.efi",
    others: &["ipxe-snponly-x86_64.efi"],
    about: "64-bit UEFI",
    is_common: true,
};

const ARM64: Standard = Standard {
    name: "ipxe-arm64.efi",
    others: &["snponly-arm64.efi", RHEL_ARM64],
    about: "ARM64 UEFI; in the package ipxe since Debian 13, or in ipxe-bootimgs-aarch64",
    is_common: false,
};

const IA32: Standard = Standard {
    name: "snponly-i386.efi",
    others: &["ipxe-i386.efi"],
    about: "32-bit UEFI; not packaged by Debian",
    is_common: false,
};

/// Not a default: sites choose it for firmware whose own network driver fails.
const X64_WITH_DRIVERS: Standard = Standard {
    name: "ipxe.efi",
    others: &["ipxe-x86_64.efi"],
    about: "64-bit UEFI, with the drivers of iPXE",
    is_common: false,
};

/// The defaults of all platforms.
pub const STANDARD: [Standard; 4] = [BIOS, X64, ARM64, IA32];

/// The one for a platform.
pub fn standard(platform: Platform) -> Standard {
    match platform {
        Platform::Bios | Platform::HttpBios | Platform::IpxeBios => BIOS,
        Platform::UefiX64 | Platform::HttpX64 | Platform::IpxeX64 => X64,
        Platform::UefiIa32 | Platform::HttpIa32 | Platform::IpxeIa32 => IA32,
        Platform::UefiArm64 | Platform::HttpArm64 | Platform::IpxeArm64 => ARM64,
    }
}

/// All names of a loader, starting with the given one.
pub fn names(name: &str) -> impl Iterator<Item = &str> {
    let standard = STANDARD
        .into_iter()
        .chain([X64_WITH_DRIVERS])
        .find(|it| it.name == name || it.others.contains(&name));
    let all = standard.map(|it| std::iter::once(it.name).chain(it.others.iter().copied()));
    let others = all.into_iter().flatten().filter(move |it| *it != name);
    std::iter::once(name).chain(others)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loader_is_found_by_each_of_its_names() {
        let all = |name| names(name).collect::<Vec<_>>();
        assert_eq!(all("undionly.kpxe"), ["undionly.kpxe"]);
        assert_eq!(all("grubx64.efi"), ["grubx64.efi"]);
        for (name, other) in [
            ("ipxe-arm64.efi", "snponly-arm64.efi"),
            ("snponly-arm64.efi", "ipxe-arm64.efi"),
        ] {
            assert_eq!(all(name), [name, other, "arm64-efi/snponly.efi"]);
        }
    }
}
