//! The rules about what a machine is made of. The report itself is defined with the messages of the agent.

mod disks;
mod marks;

pub(crate) use disks::listed_serials;
pub use disks::{ChooseDisks, DiskChoice, INSTALL_DISK};
pub(crate) use marks::HardwareMarks;
pub use marks::Mark;
pub(crate) use muster_agent_protocol::serials::is_same_uuid;
pub use muster_agent_protocol::serials::{real_serial, real_uuid};
pub use muster_agent_protocol::{Disk, Hardware, MemoryModule, Nic, printable};

use serde::{Deserialize, Serialize};

/// A part of a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "HardwarePart")]
pub struct HardwarePart {
    /// What it is, for example `disk`.
    pub kind: String,
    /// Its serial or MAC.
    pub id: String,
    /// Its model, size or place.
    pub about: String,
}

impl HardwarePart {
    /// The parts that can be replaced, for people, each with what identifies it.
    pub(crate) fn all_of(hardware: &Hardware) -> Vec<Self> {
        let part = |kind: &str, id: &str, about: String| Self {
            kind: kind.to_owned(),
            id: id.to_owned(),
            about: about.trim().to_owned(),
        };
        let own = [
            part(
                "system",
                &hardware.serial,
                format!("{} {}", hardware.vendor, hardware.model),
            ),
            part("board", &hardware.board_serial, hardware.uuid.clone()),
            part(
                "processors",
                "",
                format!("{} x {}", hardware.sockets, hardware.processor),
            ),
            part("memory", "", format!("{} GiB", hardware.memory_gb)),
            part(
                "firmware",
                "",
                format!("{} {}", hardware.firmware, hardware.firmware_version),
            ),
        ];
        let modules = hardware.modules.iter();
        let modules = modules.map(|it| {
            part(
                "module",
                &it.serial,
                format!("{} MiB in {}", it.size_mb, it.slot),
            )
        });
        let disks = hardware.disks.iter();
        let disks = disks.map(|it| {
            part(
                "disk",
                &it.serial,
                format!("{} GB {}", it.size_mb / 1000, it.model),
            )
        });
        let nics = hardware
            .nics
            .iter()
            .map(|it| part("card", &it.mac, it.driver.clone()));
        let links = hardware.nics.iter().filter(|it| !it.port.is_empty());
        let links = links.map(|it| part("link", &it.mac, format!("{} {}", it.switch, it.port)));
        own.into_iter()
            .chain(modules)
            .chain(disks)
            .chain(nics)
            .chain(links)
            .collect()
    }
}
