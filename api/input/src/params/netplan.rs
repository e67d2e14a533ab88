//! Netplan settings as people write them. The model reads them, because DHCP depends on them.

mod doubts;

pub use muster_model::netplan::{TOP, is_wanted_by, read};

pub use self::doubts::doubts;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_spelling_has_one_form() {
        let written = json!({"network": {"version": "2", "renderer": "networkd", "bridges": null,
            "ethernets": {"eno1": {"dhcp4": "no"}, "eno2": null},
            "bonds": {"bond0": {"interfaces": ["eno1", "eno2"], "gateway4": "192.0.2.1",
                "routes": [{"to": "198.51.100.7", "via": "192.0.2.2", "on-link": "yes", "metric": "5"}],
                "parameters": {"mode": "active-backup", "lacp-rate": "fast", "gratuitious-arp": 1, "up-delay": "2s"}}},
            "vlans": {"a": {"id": "20", "link": "bond0", "mtu": "9000"}, "b": {"id": 30, "link": "bond0", "mtu": 4000}}}});
        let expected = json!({"version": 2,
            "ethernets": {"eno1": {"dhcp4": false, "match": {"name": "eno1"}}, "eno2": {"match": {"name": "eno2"}}},
            "bonds": {"bond0": {"interfaces": ["eno1", "eno2"], "mtu": 9000,
                "routes": [{"to": "default", "via": "192.0.2.1"}, {"to": "198.51.100.7/32", "via": "192.0.2.2", "on-link": true, "metric": 5}],
                "parameters": {"mode": "active-backup", "gratuitous-arp": 1, "up-delay": 2000}}},
            "vlans": {"a": {"id": 20, "link": "bond0", "mtu": 9000}, "b": {"id": 30, "link": "bond0", "mtu": 4000}}});
        assert_eq!(read(&written), expected);
        assert_eq!(read(&expected), expected);
    }
}
