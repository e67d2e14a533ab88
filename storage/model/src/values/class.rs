//! Classes: groups of clients that get other settings.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{MacPattern, Pool, TextOctets, address};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_name, invalid};

/// The field `file` has 128 bytes, and ends with a zero (RFC 2131 §2).
const BOOT_FILE_MAX: usize = 127;

/// A group of clients that get other settings. A client may be in several classes. If two of them have
/// the same setting, the first one counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Class {
    /// Unique in its list.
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
    /// The field `file` of the reply, where it is to differ from option 67. Default: option 67.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["pxelinux.0"]))]
    pub boot_file: Option<String>,
    /// Whether its clients get no answer at all.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub ignore: bool,
}

impl Class {
    /// Whether it is for clients of a vendor class or a user class that it names, or with MACs, groups or features of iPXE
    /// that it names.
    pub fn names_its_clients(&self) -> bool {
        let names =
            |patterns: &[String]| !patterns.is_empty() && patterns.iter().all(|it| it != "*");
        names(&self.condition.vendor_classes)
            || names(&self.condition.user_classes)
            || !self.condition.macs.is_empty()
            || !self.condition.groups.is_empty()
            || !self.condition.ipxe_features.is_empty()
    }

    /// The reasons not to write a list of classes as this field.
    pub(crate) fn against_all(field: &str, classes: &[Self]) -> Vec<Rejection> {
        let (mut found, mut earlier) = (Vec::new(), BTreeSet::new());
        let all = BTreeSet::from_iter(classes.iter().map(|it| &it.name));
        for class in classes {
            found.extend(check_name(&format!("{field}.name"), &class.name).err());
            let later = class
                .condition
                .named_classes()
                .filter(|it| all.contains(it) && !earlier.contains(it));
            found.extend(later.map(|other| {
                invalid(
                    field,
                    &format!(
                        "class `{}` names `{other}`, which must stand before it",
                        class.name
                    ),
                )
            }));
            if !earlier.insert(&class.name) {
                found.push(invalid(
                    field,
                    &format!("two classes have the name `{}`", class.name),
                ));
            }
            let boot_file = class.boot_file.as_deref();
            found.extend(Self::against_boot_file(
                &format!("{field}.boot_file"),
                boot_file,
            ));
            if class.lease_secs == Some(0) {
                found.push(invalid(
                    &format!("{field}.lease_secs"),
                    "must be at least 1",
                ));
            }
        }
        found
    }

    /// The reason not to write a value for the field `file` of a reply.
    pub(crate) fn against_boot_file(field: &str, file: Option<&str>) -> Option<Rejection> {
        let problem = "can have at most 127 bytes; put a longer name into option 67";
        (file?.len() > BOOT_FILE_MAX).then(|| invalid(field, problem))
    }

    /// The classes that a list names, and that neither it nor the site has. No client is in them.
    pub fn missing_in(classes: &[Self], of_site: &[Self]) -> Vec<String> {
        let all = BTreeSet::from_iter(classes.iter().chain(of_site).map(|it| &it.name));
        let named = classes.iter().flat_map(|it| it.condition.named_classes());
        named
            .filter(|it| !all.contains(it))
            .map(|it| format!("class `{it}` does not exist"))
            .collect()
    }
}

/// Which clients are in a class. Of each list that is not empty, one item must match. An empty condition matches
/// every client.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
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
    /// The MAC. A `*` stands for any byte, and at the end for all that follow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["52:54:00:*"]]))]
    pub macs: Vec<MacPattern>,
    /// `true`: only clients that have a reservation in the subnet. `false`: only those that have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [false]))]
    pub reserved: Option<bool>,
    /// The client is in one of these classes. They are classes of the site, or stand before this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["firmware", "boards"]]))]
    pub classes: Vec<String>,
    /// The client is in none of these classes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["ipxe"]]))]
    pub not_classes: Vec<String>,
    /// The reservation of the client is in one of these groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["storage"]]))]
    pub groups: Vec<String>,
    /// A feature with which the client's iPXE was built (a sub-option of DHCP option 175): 19 is HTTP, 20 HTTPS, 36 EFI.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[19]]), transform = kept_by_put)]
    pub ipxe_features: Vec<u8>,
}

impl Condition {
    fn named_classes(&self) -> impl Iterator<Item = &String> {
        self.classes.iter().chain(&self.not_classes)
    }
}
