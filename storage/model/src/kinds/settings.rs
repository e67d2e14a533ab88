use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::bootenv::HOLD;
use super::{Kind, Reference};
use crate::command::Rejection;
use crate::rules::{check_attempts, invalid};
use crate::state::State;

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
    /// After a lease has ended, no other client gets its address for this many seconds.
    #[serde(default = "Settings::margin_secs")]
    #[schemars(extend("examples" = [30]))]
    pub lease_margin_secs: u32,
    /// If an address is found in use, no client gets it for this many seconds.
    #[serde(default = "Settings::decline_secs")]
    #[schemars(extend("examples" = [300]))]
    pub decline_secs: u32,
    /// How many times a machine may boot the installer before the install has failed. You can choose another number
    /// when you order an install.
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

impl Kind for Settings {
    const ONE: &'static str = "settings";
    const MANY: &'static str = "settings";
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
        Reference::to_bootenv(&self.unknown_bootenv, true).into_iter()
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let at_least_1 =
            |field: &str, value: u32| (value == 0).then(|| invalid(field, "must be at least 1"));
        let is_other = self.name != Self::name();
        let found = [
            is_other.then(|| invalid("name", "the only settings object is `cluster`")),
            at_least_1("lease_secs", self.lease_secs),
            check_attempts("install_attempts", self.install_attempts).err(),
            at_least_1("artifacts.verify_secs", self.artifacts.verify_secs),
        ];
        let wrong = self.browser_origins.iter().filter(|it| !is_origin(it));
        let wrong = wrong.map(|origin| {
            let problem =
                format!("`{origin}` is not an origin; write https://HOST or https://HOST:PORT");
            invalid("browser_origins", &problem)
        });
        found.into_iter().flatten().chain(wrong).collect()
    }
}

/// Whether a text has a scheme and a host, and no path or wildcard (RFC 6454 §6.2).
fn is_origin(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || ".-_:[]".contains(c);
    let parts = text.trim_end_matches('/').split_once("://");
    matches!(parts, Some(("http" | "https", host)) if host.chars().all(plain))
}
