//! What DHCP gives to the clients of all subnets.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::command::Rejection;
use crate::rules::invalid;
use crate::values::Class;

/// DHCP options and classes for all subnets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SiteDhcp {
    /// DHCP options, by number or name. What a subnet sets overrides them. Values may be templates.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"ntp-servers": "10.77.0.1"}]))]
    pub options: BTreeMap<String, String>,
    /// Groups of clients that get other settings. They count after the classes of a subnet, and have no pools.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "phones", "match": {"macs": ["00:04:f2:*"]}, "ignore": true}]]))]
    pub classes: Vec<Class>,
}

impl SiteDhcp {
    /// The most classes. Each packet is compared with them.
    pub const CLASSES_MAX: usize = 2000;

    /// Whether nothing is set.
    pub fn is_empty(&self) -> bool {
        self.options.is_empty() && self.classes.is_empty()
    }

    pub(super) fn against(&self) -> Vec<Rejection> {
        const FIELD: &str = "dhcp.classes";
        let mut found = Class::against_all(FIELD, &self.classes);
        if self.classes.len() > Self::CLASSES_MAX {
            found.push(invalid(
                FIELD,
                &format!("can have at most {} items", Self::CLASSES_MAX),
            ));
        }
        found.extend(self.classes.iter().filter(|it| !it.pools.is_empty()).map(|Class { name, .. }| {
            let problem = format!(
                "class `{name}` has pools; give them to a class of the subnet with `match: {{classes: [{name}]}}`"
            );
            invalid(FIELD, &problem)
        }));
        found
    }
}
