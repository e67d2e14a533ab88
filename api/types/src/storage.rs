//! What an install would do with the disks of a machine.

use muster_model::access::Verb;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Endpoint, get};

endpoints! {
    /// The storage layout that the next install gives a machine, on its discovered disks.
    pub const GET_MACHINE_STORAGE: Endpoint<MachineStorage> = get("/machines/{key}/storage", OfKind(Verb::Read));
}

words! {
    /// What an install does with a disk. `keep` formats it only if it is blank, and `ignore` never writes to it.
    pub enum DiskAction { Erase = "erase", Keep = "keep", Ignore = "ignore", Unknown = "unknown" }
}

answers! {
    /// What the next install does with the disks of a machine.
    pub struct MachineStorage {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The param that sets its layout. Absent if no content pack of the site declares one.
        pub layout_param?: Option<String> = "install-storage",
        /// The disks, each followed by what is built on it, in the order of `lsblk`.
        pub devices: Vec<StorageDevice>,
        /// Why the install would be refused.
        pub problems: Vec<String> = ["group 2 of its storage layout: sda is named twice, or by two paths"],
        /// What the list cannot show, and why.
        pub notes: Vec<String> = ["The disks of this machine are not discovered, so the installer chooses them."],
    }

    /// A disk, a partition, an array, a LUKS device or a logical volume.
    pub struct StorageDevice {
        /// 0 for a disk. A device is built on the last one before it with a lower depth.
        pub depth: u32 = 0,
        /// Its name. A disk may have another one at the next boot.
        pub name: String = "sda",
        /// `disk`, `part`, a level such as `raid1`, `crypt` or `lvm`.
        pub device_type: String = "disk",
        /// Its size in MiB, with the headers of RAID and LUKS. Null if it depends on disks that are not known.
        pub size_mib: Option<u64> = 457_862,
        /// Its file system, or `swap`.
        pub file_system: Option<String> = "ext4",
        /// Where it is mounted.
        pub mount: Option<String> = "/var",
        /// What happens to it. Only disks have this.
        pub action: Option<DiskAction>,
        /// The model and serial of a disk, or its selector if it is not known.
        pub about: Option<String> = "SAMSUNG MZQL2960HCJR, serial S4EVNX0N",
        /// As `about`, in words for people.
        pub description?: Option<String> = "a disk of at most 1 TB",
    }
}
