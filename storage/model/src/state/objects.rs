//! The objects of a site's configuration: how they are written, applied and deleted.

pub(super) mod applied;
pub(super) mod artifacts;
pub(super) mod content;
pub(super) mod label_index;
pub(super) mod labels;
mod layouts;
pub(super) mod mac_swaps;
pub(super) mod params;
mod rename;
pub(super) mod sets;
pub(super) mod write;
