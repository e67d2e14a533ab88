//! Classes: groups of clients of a subnet that get other settings.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Pool, TextOctets, address};

/// A group of clients of a subnet that get other settings. A client may be in several classes. If two of them have
/// the same setting, the first one counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Class {
    /// Unique in its subnet.
    #[schemars(extend("examples" = ["firmware"]))]
    pub name: String,
    /// Which clients are in the class. A client has to meet every condition that is set here. If a condition is a list,
    /// one item of the list has to fit.
    #[serde(default, rename = "match")]
    #[schemars(extend("examples" = [{"vendor_classes": ["PXEClient*"]}]))]
    pub condition: Condition,
    /// Ranges of addresses for its clients only. Default: the pools of the subnet.
    #[serde(default)]
    #[schemars(extend("examples" = [["10.77.0.200-10.77.0.219"]]))]
    pub pools: Vec<Pool>,
    /// Lease time in seconds. Default: that of the subnet.
    #[serde(default)]
    #[schemars(extend("examples" = [600]))]
    pub lease_secs: Option<u32>,
    /// DHCP options, by number or name. They override the same options of the subnet.
    #[serde(default)]
    #[schemars(extend("examples" = [{"42": "10.77.0.1"}]))]
    pub options: BTreeMap<String, String>,
    /// The server from which its clients load their boot file. It overrides that of the subnet.
    #[serde(default, deserialize_with = "address::maybe")]
    #[schemars(extend("examples" = ["10.77.0.9"]))]
    pub next_server: Option<Ipv4Addr>,
}

impl Class {
    /// Whether it is for clients of a vendor class or a user class that it names.
    pub fn names_its_clients(&self) -> bool {
        let names =
            |patterns: &[String]| !patterns.is_empty() && patterns.iter().all(|it| it != "*");
        names(&self.condition.vendor_classes) || names(&self.condition.user_classes)
    }
}

/// Which clients are in a class. Of each list that is not empty, one item must match. An empty condition matches
/// every client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// Vendor class (DHCP option 60). A `*` at the end stands for any text.
    #[serde(default)]
    #[schemars(extend("examples" = [["PXEClient*"]]))]
    pub vendor_classes: Vec<String>,
    /// User class (DHCP option 77). A `*` at the end stands for any text.
    #[serde(default)]
    #[schemars(extend("examples" = [["iPXE"]]))]
    pub user_classes: Vec<String>,
    /// Enterprise number (DHCP options 124 and 125).
    #[serde(default)]
    #[schemars(extend("examples" = [[343]]))]
    pub enterprises: Vec<u32>,
    /// Architecture of the firmware (DHCP option 93).
    #[serde(default)]
    #[schemars(extend("examples" = [[7, 9]]))]
    pub architectures: Vec<u16>,
    /// Address of the relay (`giaddr`).
    #[serde(default, deserialize_with = "address::addresses")]
    #[schemars(extend("examples" = [["10.77.0.254"]]))]
    pub relays: Vec<Ipv4Addr>,
    /// Port of the relay (DHCP option 82.1).
    #[serde(default)]
    #[schemars(extend("examples" = [["Gi1/0/7"]]))]
    pub circuit_ids: Vec<TextOctets>,
    /// Identifier of the relay (DHCP option 82.2).
    #[serde(default)]
    #[schemars(extend("examples" = [["switch-1"]]))]
    pub remote_ids: Vec<TextOctets>,
    /// The field `bootenv` of the machine, for example to recognize machines that are being installed.
    #[serde(default)]
    #[schemars(extend("examples" = [["debian"]]))]
    pub bootenvs: Vec<String>,
    /// `true`: only registered machines. `false`: only clients that are not registered as machines.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub known: Option<bool>,
}
