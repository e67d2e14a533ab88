//! Finds out what Muster can do with a BMC. It only reads.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::time::{Instant, timeout_at};

use crate::order::BmcControl as _;
use crate::{BmcSession, Driver, NEEDS_REDFISH};

/// How long a check may take. What has not been read by then is unknown.
const CHECK: Duration = Duration::from_secs(60);

pub(crate) const TOO_SLOW: &str = "the BMC was too slow for this part of the check";

/// What a check has found.
#[derive(Clone, Debug)]
pub struct BmcCheckReport {
    /// One finding for each feature.
    pub features: Vec<Finding>,
    /// The Redfish resources that were read, without secrets, serials or addresses.
    pub recording: Value,
}

/// Whether a BMC offers what one feature needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The name of the feature, such as `virtual_media`.
    pub feature: &'static str,
    /// The answer.
    pub support: Support,
    /// How it works, or why it does not.
    pub detail: String,
}

/// The answer for one feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The BMC offers it.
    Yes,
    /// It does not, or not to this user.
    No,
    /// Reading does not tell.
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Feature {
    Power,
    Shutdown,
    Netboot,
    Health,
    Events,
    Locator,
    FirmwareList,
    FirmwareUpdate,
    Bios,
    VirtualMedia,
    Console,
    Password,
}

/// The features with their names. Those that need many requests are checked last.
const FEATURES: [(Feature, &str); 12] = [
    (Feature::Power, "power"),
    (Feature::Shutdown, "shutdown"),
    (Feature::Netboot, "netboot"),
    (Feature::Locator, "locator"),
    (Feature::FirmwareUpdate, "firmware_update"),
    (Feature::VirtualMedia, "virtual_media"),
    (Feature::Console, "console"),
    (Feature::Password, "password"),
    (Feature::Events, "events"),
    (Feature::Bios, "bios"),
    (Feature::Health, "health"),
    (Feature::FirmwareList, "firmware_list"),
];

fn by_ipmi(feature: Feature) -> (Support, String) {
    let (support, detail) = match feature {
        Feature::Power | Feature::Shutdown | Feature::Netboot | Feature::Events => {
            (Support::Yes, "by IPMI")
        }
        Feature::Health => (Support::Yes, "only power, cooling and drives"),
        Feature::FirmwareList => (Support::Yes, "only the version of the BMC"),
        Feature::Locator | Feature::Console => (Support::Unknown, "it is optional in IPMI; try it"),
        Feature::FirmwareUpdate | Feature::Bios | Feature::VirtualMedia | Feature::Password => {
            (Support::No, NEEDS_REDFISH)
        }
    };
    (support, detail.to_owned())
}

impl BmcSession {
    /// Checks each feature, in a minute at most. If the status cannot be read, all are unknown.
    pub async fn check(&mut self) -> BmcCheckReport {
        let end = Instant::now() + CHECK;
        if let Driver::Redfish(redfish) = &mut self.0 {
            redfish.start_recording();
        }
        let failure = match timeout_at(end, self.status()).await {
            Ok(status) => status.err().map(|problem| problem.detail),
            Err(_) => Some(TOO_SLOW.to_owned()),
        };
        let mut findings = BTreeMap::new();
        for (feature, name) in FEATURES {
            let (support, detail) = match (&failure, &mut self.0) {
                (Some(why), _) => (Support::Unknown, why.clone()),
                (None, Driver::Redfish(redfish)) => redfish.check(feature, end).await,
                (None, Driver::Ipmi(_)) => by_ipmi(feature),
            };
            findings.insert(
                feature,
                Finding {
                    feature: name,
                    support,
                    detail,
                },
            );
        }
        let resources = match &mut self.0 {
            Driver::Redfish(redfish) => redfish.finish_recording(),
            Driver::Ipmi(_) => Map::new(),
        };
        BmcCheckReport {
            features: findings.into_values().collect(),
            recording: json!({"format": 1, "resources": resources}),
        }
    }
}
