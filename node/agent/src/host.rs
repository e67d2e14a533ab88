//! Finds what tells this host from one with a copy of its disk. So nothing here may come from the disk, as the MACs of
//! bridges and bonds do.

use std::fs;
use std::path::Path;

use muster_agent_protocol::messages::HostIdentity;

use crate::hardware::text;

/// How the NICs of containers are named. Their other links come and go with what runs in them.
const NICS_OF_CONTAINERS: [&str; 3] = ["eth", "en", "host"];

/// The range from which Docker has given the same MACs on every host.
const MACS_OF_DOCKER: &str = "02:42:";

/// `NET_ADDR_RANDOM` of Linux: the driver makes up another MAC at each boot.
const RANDOM: &str = "1";

pub fn read(root: &Path) -> HostIdentity {
    let links = fs::read_dir(root.join("sys/class/net"))
        .into_iter()
        .flatten();
    let links = Vec::from_iter(links.flatten().map(|it| it.path()));
    let nics = Vec::from_iter(links.iter().filter(|it| it.join("device").exists()));
    // A container sees the firmware of its host, as all others there do.
    if nics.is_empty() {
        let macs = links.iter().filter_map(|it| mac_in_container(it));
        return HostIdentity {
            macs: macs.collect(),
            ..HostIdentity::default()
        };
    }
    let serials = [
        "sys/class/dmi/id/product_serial",
        "proc/device-tree/serial-number",
    ];
    let mut serials = serials.into_iter().map(|it| text(root.join(it)));
    HostIdentity {
        uuid: text(root.join("sys/class/dmi/id/product_uuid")),
        serial: serials.find(|it| !it.is_empty()).unwrap_or_default(),
        macs: nics.into_iter().filter_map(|it| lasting_mac(it)).collect(),
    }
}

fn mac_in_container(link: &Path) -> Option<String> {
    let name = link.file_name()?.to_str()?;
    let is_nic = NICS_OF_CONTAINERS.iter().any(|it| name.starts_with(it));
    let mac = text(link.join("address"));
    (is_nic && !mac.starts_with(MACS_OF_DOCKER)).then_some(mac)
}

fn lasting_mac(nic: &Path) -> Option<String> {
    // Many machines have the same MAC on the USB link to their BMC.
    let is_usb = fs::read_link(nic.join("device/subsystem")).is_ok_and(|it| it.ends_with("usb"));
    let is_virtual_function = nic.join("device/physfn").exists();
    if is_usb || is_virtual_function || text(nic.join("addr_assign_type")) == RANDOM {
        return None;
    }
    let macs = ["bonding_slave/perm_hwaddr", "address"].map(|it| text(nic.join(it)));
    macs.into_iter().find(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host_with(files: &[(&str, &str)]) -> HostIdentity {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let file = root.path().join("sys/class").join(path);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        read(root.path())
    }

    #[test]
    fn a_server_is_known_by_nothing_that_its_disk_or_a_boot_decides() {
        let host = host_with(&[
            ("dmi/id/product_uuid", "U\n"),
            ("net/bond0/address", "of the bond"),
            ("net/eno1/device/vendor", ""),
            ("net/eno1/address", "of the bond"),
            ("net/eno1/bonding_slave/perm_hwaddr", "its own"),
            ("net/eno2/device/vendor", ""),
            ("net/eno2/address", "made up"),
            ("net/eno2/addr_assign_type", "1"),
        ]);
        assert_eq!(host.uuid, "U");
        assert_eq!(host.macs, ["its own"]);
    }

    #[test]
    fn a_container_is_not_known_by_the_firmware_of_its_host() {
        let host = host_with(&[
            ("dmi/id/product_uuid", "U\n"),
            ("net/eth0/address", "its own"),
            ("net/veth12/address", "of a pod"),
        ]);
        assert_eq!(host.uuid, "");
        assert_eq!(host.macs, ["its own"]);
    }
}
