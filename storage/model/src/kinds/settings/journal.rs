//! The settings of the journal: how long it is kept, and where it is sent.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How long the journal is kept. Old entries are deleted when any of their limits is passed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct JournalSettings {
    /// For how many days the audit log is kept, and with it the history of objects.
    #[schemars(extend("examples" = [730]))]
    pub audit_days: u32,
    /// How many entries of the audit log are kept.
    #[schemars(extend("examples" = [5000000]))]
    pub audit_entries: u64,
    /// How many bytes the audit log may take on each node.
    #[schemars(extend("examples" = [2000000000]))]
    pub audit_bytes: u64,
    /// For how many days the history of leases is kept.
    #[schemars(extend("examples" = [90]))]
    pub lease_days: u32,
    /// How many bytes the history of leases may take on each node.
    #[schemars(extend("examples" = [500000000]))]
    pub lease_bytes: u64,
}

impl JournalSettings {
    /// Whether nothing is set.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The limits, with their names.
    pub(super) fn limits(&self) -> [(&str, u64); 5] {
        [
            ("audit_days", self.audit_days.into()),
            ("audit_entries", self.audit_entries),
            ("audit_bytes", self.audit_bytes),
            ("lease_days", self.lease_days.into()),
            ("lease_bytes", self.lease_bytes),
        ]
    }
}

impl Default for JournalSettings {
    fn default() -> Self {
        Self {
            audit_days: 366,
            audit_entries: 1_000_000,
            audit_bytes: 4 << 30,
            lease_days: 366,
            lease_bytes: 1 << 30,
        }
    }
}

/// A syslog server that gets the audit log over TLS (RFC 5424 and 5425). If it asks for a client
/// certificate, it gets the certificate that has `for_syslog`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Syslog {
    /// `HOST` or `HOST:PORT`. The default port is 6514.
    #[schemars(extend("examples" = ["logs.example.org:6514"]))]
    pub address: String,
    /// The CA of its certificate, as PEM. Default: the CAs that the nodes' hosts trust.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [crate::kinds::certificate::EXAMPLE]))]
    pub ca: Option<String>,
}
