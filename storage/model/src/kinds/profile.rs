use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{HelpGroup, KindOfObject, ObjectKind, Params, ParamsMut, Reference};
use crate::records::Sealed;
use crate::values::{Loaders, LocalBoot};

/// Params and boot settings that several machines share.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Unique name. The profile `global` is for all machines.
    #[schemars(extend("examples" = ["web"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Web servers"]))]
    pub description: Option<String>,
    /// Values of params, by name.
    #[serde(default)]
    #[schemars(extend("examples" = [{"timezone": "Europe/Paris"}]))]
    pub params: BTreeMap<String, Value>,
    /// The file that firmware loads first, for each platform. It overrides the file that the subnet sets.
    #[serde(default, skip_serializing_if = "Loaders::is_empty")]
    #[schemars(extend("examples" = [{"uefi-x64": "snponly.efi"}]))]
    pub loaders: Loaders,
    /// How a machine with the bootenv `local` continues from the network boot to its own disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["exit"]))]
    pub local_boot: Option<LocalBoot>,
    /// Values of secure params, encrypted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub sealed: BTreeMap<String, Sealed>,
}

impl Profile {
    /// A profile that sets nothing.
    pub(crate) fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..Self::default()
        }
    }
}

impl KindOfObject for Profile {
    const ONE: &'static str = "profile";
    const MANY: &'static str = "profiles";
    const GROUP: HelpGroup = HelpGroup::Install;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Param, ObjectKind::Artifact];
    const SUMMARY: &'static str = "params and boot settings that several machines share";
    const COLUMNS: &'static [&'static str] = &["name", "params", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        Reference::to_loaders(&self.loaders)
    }

    fn params(&self) -> Option<Params<'_>> {
        Some(Params {
            plain: &self.params,
            sealed: &self.sealed,
        })
    }

    fn params_mut(&mut self) -> Option<ParamsMut<'_>> {
        Some(ParamsMut {
            plain: &mut self.params,
            sealed: &mut self.sealed,
        })
    }
}
