mod dhcp;
mod journal;

pub use dhcp::SiteDhcp;
pub use journal::{JournalSettings, Syslog};

use std::net::{IpAddr, Ipv4Addr};

use ipnet::{IpNet, Ipv4Net};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::bootenv::HOLD;
use super::{HelpGroup, KindOfObject, ObjectKind, Reference, Role, Zone};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_attempts, invalid, is_host};
use crate::state::State;
use crate::values::Class;

/// The most names of a site, and the most balancers. Each connection is compared with them.
const HOSTS_MAX: usize = 100;

/// Settings of the whole cluster. There is one object, named `cluster`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Always `cluster`.
    #[serde(default = "Settings::name")]
    #[schemars(extend("examples" = ["cluster"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The site in Paris"]))]
    pub description: Option<String>,
    /// The bootenv for machines that are not registered. With `hold`, such a machine waits and asks again, and its
    /// screen shows the command that registers it.
    #[serde(default = "Settings::hold")]
    #[schemars(extend("examples" = ["local"]))]
    pub unknown_bootenv: String,
    /// Lease time in seconds, for subnets that do not set their own.
    #[serde(default = "Settings::lease_secs")]
    #[schemars(extend("examples" = [7200]))]
    pub lease_secs: u32,
    /// After a lease has expired or was released, no other client gets its address for this many seconds.
    #[serde(default = "Settings::margin_secs")]
    #[schemars(extend("examples" = [30]))]
    pub lease_margin_secs: u32,
    /// If an address is found in use, no client gets it for this many seconds.
    #[serde(default = "Settings::decline_secs")]
    #[schemars(extend("examples" = [300]))]
    pub decline_secs: u32,
    /// How many times a machine may boot the installer before the install has failed. You can choose another number
    /// when you request an install.
    #[serde(default = "Settings::install_attempts")]
    #[schemars(extend("examples" = [2]))]
    pub install_attempts: u32,
    /// If a boot makes no progress for this many seconds, Muster raises an alert. 0: no alert.
    #[serde(default = "Settings::boot_stall_secs")]
    #[schemars(extend("examples" = [1800]))]
    pub boot_stall_secs: u32,
    /// After an upgrade, the cluster switches to the newer schema when all nodes have supported it for this many
    /// seconds. 0: it switches only when you run `muster cluster finalize`.
    #[serde(default = "Settings::finalize_after_secs")]
    #[schemars(extend("examples" = [3600]))]
    pub finalize_after_secs: u32,
    /// How much space artifacts may use, and how nodes check and remove them.
    #[serde(default, skip_serializing_if = "ArtifactSettings::is_default")]
    #[schemars(extend("examples" = [{"grace_secs": 600}]))]
    pub artifacts: ArtifactSettings,
    /// The origins of web pages that may call the API from a browser. Pages of the cluster's own nodes always may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["https://portal.example.org"]]))]
    pub browser_origins: Vec<String>,
    /// The roles of a user that is created with a password and without `roles`. None in a new cluster, `admin` in one
    /// that was upgraded. With `admin`, such a user is refused. If you leave this out, it stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["viewer"]]))]
    pub default_roles: Option<Vec<String>>,
    /// The least number of characters in a new password: 8 in a new cluster, 1 in one that was upgraded. If you leave
    /// this out, it stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [15]))]
    pub password_min_length: Option<u32>,
    /// DNS names or addresses by which clients reach the API of any node, for example through a balancer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["muster.example.org"]]))]
    pub site_names: Vec<String>,
    /// The addresses or networks of load balancers. Only they are believed when they name the address of a client.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["10.77.0.2", "10.78.0.0/28"]]))]
    pub balancers: Vec<String>,
    /// How long the audit log and the history of leases are kept.
    #[serde(default, skip_serializing_if = "JournalSettings::is_default")]
    #[schemars(extend("examples" = [{"audit_days": 730}]))]
    pub journal: JournalSettings,
    /// A syslog server that gets the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{"address": "logs.example.org:6514"}]))]
    pub syslog: Option<Syslog>,
    /// Addresses that one live node holds, each with its prefix: one for each link that the nodes share. If you leave
    /// this out, it stays as it is; `[]` removes them.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::values::address::maybe_networks"
    )]
    #[schemars(with = "Option<Vec<String>>", extend("examples" = [["10.77.0.10/24"]]))]
    #[serde(rename = "service_addresses")]
    pub virtual_ips: Option<Vec<Ipv4Net>>,
    /// DHCP options and classes for all subnets.
    #[serde(default, skip_serializing_if = "SiteDhcp::is_empty")]
    #[schemars(extend("examples" = [{"options": {"ntp-servers": "10.77.0.1"}}]))]
    #[schemars(transform = kept_by_put)]
    pub dhcp: SiteDhcp,
    /// The DNS servers that nodes ask for names outside the zones, for clients in the subnets.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::values::address::addresses"
    )]
    #[schemars(extend("examples" = [["192.0.2.53"]]), transform = kept_by_put)]
    pub dns_forwarders: Vec<Ipv4Addr>,
    /// Has no effect: machines in use are always protected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub protect_in_use: bool,
    /// Whether the serial consoles of machines are recorded during installs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub record_consoles: bool,
    /// The longest IP packet that TFTP sends, 576 to 1500 bytes. Set it if a tunnel lies between the nodes and the
    /// machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [1420]), transform = kept_by_put)]
    pub tftp_mtu: Option<u16>,
    /// Whether a node without a quorum gives leases of two minutes for reservations by `mac`. Set it if the hosts or
    /// switches of the nodes need DHCP to start. The address of a changed reservation then stays blocked until all nodes
    /// have the change, and those leases have ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub reservations_without_quorum: bool,
    /// For how many days the BMC password and the secure params of a deleted machine are kept, for
    /// `muster undelete --with-secrets`. With 0 they are purged at once. Default: 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [7]), transform = kept_by_put)]
    pub deleted_secrets_days: Option<u16>,
    /// The URL at which BMCs reach the boot port, for images and ISOs. Default: the virtual IP of the network by which the
    /// leader reaches a BMC, or else its own address there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["https://boot.example.org"]), transform = kept_by_put)]
    pub bmc_base_url: Option<String>,
    /// What some BMCs need besides the built-in quirks, or in place of them. See docs/reference/bmc-quirks.md.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"vendor": "Acme", "cd_target": "UsbCd"}]]), transform = kept_by_put)]
    #[schemars(with = "Vec<serde_json::Map<String, serde_json::Value>>")]
    pub bmc_quirks: Vec<serde_json::Value>,
    /// Do not poll any BMC for its power state, health and firmware.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub no_bmc_polling: bool,
    /// Machines get images only from the nodes, and do not pass them on to each other.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub no_image_sharing: bool,
}

/// How much space artifacts may use, and how nodes check and remove them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ArtifactSettings {
    /// How many bytes all artifacts together may have. Without it the disks are the limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [2000000000]))]
    pub quota_bytes: Option<u64>,
    /// How many bytes one artifact may have.
    #[schemars(extend("examples" = [1000000000]))]
    pub max_bytes: u64,
    /// How long nodes keep the bytes of a deleted artifact, in seconds. Machines that are booting may still need
    /// them.
    #[schemars(extend("examples" = [600]))]
    pub grace_secs: u32,
    /// How often nodes verify the files on their disks, in seconds.
    #[schemars(extend("examples" = [43200]))]
    pub verify_secs: u32,
}

impl Settings {
    /// Key of the one settings object.
    pub const NAME: &'static str = "cluster";

    /// Key of the one settings object.
    pub fn name() -> String {
        Self::NAME.to_owned()
    }

    /// The least length of a password, unless another one is set (NIST SP 800-63B).
    pub const PASSWORD_MIN_LENGTH: u32 = 8;

    /// Every IPv4 host accepts packets of this length (RFC 791). They hold TFTP's default block of 512 bytes.
    const TFTP_MTU_MIN: u16 = 576;

    /// The MTU of Ethernet. Firmware does not receive jumbo frames, even if the node can send them.
    pub const TFTP_MTU_MAX: u16 = 1500;

    /// The settings of a new cluster with roles. They say what differs in an upgraded one, so exports say it too.
    pub fn with_roles() -> Self {
        Self {
            default_roles: Some(Vec::new()),
            password_min_length: Some(Self::PASSWORD_MIN_LENGTH),
            ..Self::default()
        }
    }

    /// Whether this is the address of a balancer.
    pub fn is_balancer(&self, address: IpAddr) -> bool {
        let mut networks = self.balancers.iter().filter_map(|it| network(it));
        networks.any(|network| network.contains(&address.to_canonical()))
    }

    fn against_tftp_mtu(&self) -> Option<Rejection> {
        let (least, most) = (Self::TFTP_MTU_MIN, Self::TFTP_MTU_MAX);
        let is_valid = (least..=most).contains(&self.tftp_mtu?);
        (!is_valid).then(|| invalid("tftp_mtu", &format!("must be {least} to {most}")))
    }

    fn against_access(&self, state: &State) -> Vec<Rejection> {
        let mut found = Role::against_names(
            state,
            "default_roles",
            self.default_roles.as_deref().unwrap_or_default(),
        );
        if self
            .password_min_length
            .is_some_and(|it| !(1..=128).contains(&it))
        {
            found.push(invalid("password_min_length", "must be 1 to 128"));
        }
        for name in self.site_names.iter().filter(|it| !is_host(it)) {
            let problem = format!(
                "`{name}` is not a DNS name or an address; write it without scheme and port"
            );
            found.push(invalid("site_names", &problem));
        }
        for wrong in self
            .balancers
            .iter()
            .filter(|it| network(it).is_none_or(|it| it.prefix_len() == 0))
        {
            found.push(invalid(
                "balancers",
                &format!("`{wrong}` is not the address or the network of a balancer"),
            ));
        }
        for (field, list) in [
            ("site_names", &self.site_names),
            ("balancers", &self.balancers),
        ] {
            if list.len() > HOSTS_MAX {
                found.push(invalid(
                    field,
                    &format!("can have at most {HOSTS_MAX} items"),
                ));
            }
        }
        for (name, _) in self
            .journal
            .limits()
            .into_iter()
            .filter(|(_, limit)| *limit == 0)
        {
            found.push(invalid(&format!("journal.{name}"), "must be at least 1"));
        }
        found
    }

    /// The built-in bootenv for unknown machines.
    pub fn hold() -> String {
        HOLD.to_owned()
    }

    fn lease_secs() -> u32 {
        3600
    }

    fn margin_secs() -> u32 {
        10
    }

    fn decline_secs() -> u32 {
        600
    }

    fn install_attempts() -> u32 {
        3
    }

    fn boot_stall_secs() -> u32 {
        900
    }

    fn finalize_after_secs() -> u32 {
        24 * 3600
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            name: Self::name(),
            description: None,
            unknown_bootenv: Self::hold(),
            lease_secs: Self::lease_secs(),
            lease_margin_secs: Self::margin_secs(),
            decline_secs: Self::decline_secs(),
            install_attempts: Self::install_attempts(),
            boot_stall_secs: Self::boot_stall_secs(),
            finalize_after_secs: Self::finalize_after_secs(),
            artifacts: ArtifactSettings::default(),
            browser_origins: Vec::new(),
            default_roles: None,
            password_min_length: None,
            site_names: Vec::new(),
            balancers: Vec::new(),
            journal: JournalSettings::default(),
            syslog: None,
            virtual_ips: None,
            dhcp: SiteDhcp::default(),
            dns_forwarders: Vec::new(),
            protect_in_use: false,
            record_consoles: false,
            tftp_mtu: None,
            reservations_without_quorum: false,
            deleted_secrets_days: None,
            bmc_base_url: None,
            bmc_quirks: Vec::new(),
            no_bmc_polling: false,
            no_image_sharing: false,
        }
    }
}

impl ArtifactSettings {
    /// Whether nothing is set.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Default for ArtifactSettings {
    fn default() -> Self {
        Self {
            quota_bytes: None,
            // Room for an image of a disk, and a limit for what one mistake can fill.
            max_bytes: 64 << 30,
            grace_secs: 3600,
            verify_secs: 86_400,
        }
    }
}

impl KindOfObject for Settings {
    const ONE: &'static str = "settings";
    const MANY: &'static str = "settings";
    const GROUP: HelpGroup = HelpGroup::Cluster;
    const CAUSES: &'static [ObjectKind] = &[
        ObjectKind::Bootenv,
        ObjectKind::Template,
        ObjectKind::Artifact,
        ObjectKind::Medium,
    ];
    const SUMMARY: &'static str = "limits and defaults for the whole cluster";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "unknown_bootenv",
        "lease_secs",
        "lease_margin_secs",
        "decline_secs",
        "install_attempts",
        "boot_stall_secs",
        "finalize_after_secs",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        Reference::to_bootenv(&self.unknown_bootenv, true)
            .into_iter()
            .chain(Reference::to_roles(self.default_roles.iter().flatten()))
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let (classes, forwarders) = (
            Class::missing_in(&self.dhcp.classes, &[]),
            Zone::loops(state, &self.dns_forwarders),
        );
        [state.broken(self.references()), classes, forwarders].concat()
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let at_least_1 =
            |field: &str, value: u32| (value == 0).then(|| invalid(field, "must be at least 1"));
        let is_other = self.name != Self::name();
        let found = [
            is_other.then(|| invalid("name", "the only settings object is `cluster`")),
            at_least_1("lease_secs", self.lease_secs),
            check_attempts("install_attempts", self.install_attempts).err(),
            at_least_1("artifacts.verify_secs", self.artifacts.verify_secs),
            self.against_tftp_mtu(),
        ];
        let wrong = self.browser_origins.iter().filter(|it| !is_origin(it));
        let wrong = wrong.map(|origin| {
            let problem =
                format!("`{origin}` is not an origin; write https://HOST or https://HOST:PORT");
            invalid("browser_origins", &problem)
        });
        found
            .into_iter()
            .flatten()
            .chain(wrong)
            .chain(self.against_access(state))
            .chain(self.dhcp.against())
            .chain(Zone::against_forwarders(
                "dns_forwarders",
                &self.dns_forwarders,
            ))
            .chain(state.against_virtual_ips(self.virtual_ips.as_deref().unwrap_or_default()))
            .collect()
    }
}

/// Whether a text has a scheme and a host, and no path or wildcard (RFC 6454 §6.2).
fn is_origin(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || ".-_:[]".contains(c);
    let parts = text.trim_end_matches('/').split_once("://");
    matches!(parts, Some(("http" | "https", host)) if host.chars().all(plain))
}

fn network(text: &str) -> Option<IpNet> {
    text.parse()
        .ok()
        .or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}
