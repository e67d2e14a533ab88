//! The ISO that `deploy/media/virtual-media.sh` makes, and where its placeholders are.

use std::ops::Range;

use muster_storage::State;
use muster_storage::model::Artifact;

use super::VirtualMediaError;

/// The path of the template among the artifacts.
pub const ARTIFACT: &str = muster_storage::model::ISO_ARTIFACT;

/// Nodes keep the template in memory. A usual one has 2.5 MB.
const TEMPLATE_MAX: u64 = 16 << 20;

/// How a placeholder begins.
const MARKER: &[u8] = b"#!ipxe\n# muster: placeholder 1\n";

/// The length of a placeholder, and so of every script.
pub(super) const SCRIPT_BYTES: usize = 64 << 10;

/// Files begin at multiples of this, both in the ISO and in the FAT image inside it.
const SECTOR: usize = 512;

/// The template, if it is small enough to be read into memory.
pub fn artifact(state: &State) -> Result<&Artifact, VirtualMediaError> {
    match state.artifact(ARTIFACT) {
        None => Err(VirtualMediaError::NoTemplate),
        Some(artifact) if artifact.size > TEMPLATE_MAX => Err(VirtualMediaError::BadTemplate),
        Some(artifact) => Ok(artifact),
    }
}

/// Where the scripts go, one for BIOS and one for UEFI. The ranges ascend, do not overlap, and are inside the template.
pub fn placeholders(template: &[u8]) -> Result<Vec<Range<usize>>, VirtualMediaError> {
    let mut found = Vec::new();
    let mut offset = 0;
    while let Some(file) = template.get(offset..offset + SCRIPT_BYTES) {
        if file.starts_with(MARKER) {
            found.push(offset..offset + SCRIPT_BYTES);
            offset += SCRIPT_BYTES;
        } else {
            offset += SECTOR;
        }
    }
    if found.is_empty() {
        return Err(VirtualMediaError::BadTemplate);
    }
    Ok(found)
}
