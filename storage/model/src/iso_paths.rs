//! Where nodes serve the ISO that a BMC mounts as virtual media.

use uuid::Uuid;

/// The path among the artifacts of the template from which these ISOs are made.
pub const ISO_ARTIFACT: &str = "virtual-media.iso";

/// The path of a machine's ISO on the boot port. Some BMCs refuse a URL that is long or does not end in `.iso`.
pub fn iso_path(machine: Uuid) -> String {
    format!("/iso/{machine}.iso")
}

/// The machine that an [`iso_path`] names. The leading slash is optional.
pub fn machine_of_iso_path(path: &str) -> Option<Uuid> {
    let name = path.trim_start_matches('/').strip_prefix("iso/")?;
    name.strip_suffix(".iso")?.parse().ok()
}
