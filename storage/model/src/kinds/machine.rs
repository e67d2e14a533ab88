use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use super::{
    HelpGroup, KindOfObject, LOCAL, ObjectKind, Params, ParamsMut, Reference, SecretField,
};
use crate::SharedParams;
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::records::Sealed;
use crate::rules::{against_labels, check_name, invalid};
use crate::state::State;
use crate::values::{Bmc, Loaders, LocalBoot, Mac, NextServer, parse_uuid};

/// A server that Muster provisions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Machine {
    /// Never changes. The cluster chooses one if you do not.
    #[serde(default)]
    #[schemars(extend("examples" = ["6f1c2a9e-3b7d-4c58-9a10-2d4e8b7f5c31"]))]
    pub uuid: Uuid,
    /// Unique name.
    #[schemars(extend("examples" = ["m1"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Top of rack 1"]))]
    pub description: Option<String>,
    /// The MACs of its NICs, at least one. A MAC belongs to one machine only. With a `bmc` the list can be empty: the machine
    /// then keeps the MACs that it has, or gets them when it first boots.
    #[schemars(extend("examples" = [["52:54:00:00:00:50"]]))]
    pub macs: Vec<Mac>,
    /// Name of the bootenv that it boots. `local` is its own disk.
    // The stored value is configuration. `State::bootenv_of` says what the machine boots now.
    #[serde(default = "local")]
    #[schemars(extend("examples" = ["debian"]))]
    pub bootenv: String,
    /// Names of its profiles. If several of them set the same param, the first one in this list counts.
    #[serde(default)]
    #[schemars(extend("examples" = [["web"]]))]
    pub profiles: Vec<String>,
    /// Values of params, by name. They override the values in profiles.
    #[serde(default)]
    #[schemars(extend("examples" = [{"timezone": "Europe/Paris"}]), with = "BTreeMap<String, Value>")]
    pub params: SharedParams,
    /// Values of secure params, encrypted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub sealed: BTreeMap<String, Sealed>,
    /// DHCP options, by number or name. They override the same options of the subnet. Values may be templates.
    #[serde(default)]
    #[schemars(extend("examples" = [{"42": "10.77.0.1"}]))]
    pub options: BTreeMap<String, String>,
    /// The file that its firmware loads first, for each platform. It overrides what its profiles and its subnet set.
    #[serde(default, skip_serializing_if = "Loaders::is_empty")]
    #[schemars(extend("examples" = [{"uefi-x64": "snponly.efi"}]))]
    pub loaders: Loaders,
    /// How it continues from the network boot to its own disk, if its bootenv is `local`. This overrides what its
    /// profiles set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["sanboot"]))]
    pub local_boot: Option<LocalBoot>,
    /// Labels by which you can find it, for example its rack, owner or purpose.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"rack": "r1"}]))]
    pub labels: BTreeMap<String, String>,
    /// Its BMC, by which Muster powers it on and off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [Machine::bmc_example()]), transform = kept_by_put)]
    pub bmc: Option<Box<Bmc>>,
    /// The server from which it loads its boot file. With `muster` it boots from this cluster, whatever boot server and
    /// file its reservation, classes and subnet name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["muster"]), transform = kept_by_put)]
    pub next_server: Option<NextServer>,
}

impl Machine {
    /// Whether it has `next_server: muster`.
    pub fn boots_from_muster(&self) -> bool {
        self.next_server == Some(NextServer::Muster)
    }

    /// Says that it has no BMC, and how to name one.
    pub fn lacks_bmc(&self) -> String {
        format!(
            "machine `{0}` has no BMC; run `muster machines bmc set {0} --address HOST --user USER --password-file FILE`",
            self.name
        )
    }

    /// The name of its power driver, if it has one in place of a BMC.
    pub fn driver(&self) -> Option<&str> {
        self.bmc.as_ref()?.driver.as_deref()
    }

    /// Whether it has a BMC, and not only a power driver.
    pub fn has_real_bmc(&self) -> bool {
        self.bmc.is_some() && self.driver().is_none()
    }

    /// The objects that it names while it boots this bootenv.
    pub fn references_with<'a>(&'a self, bootenv: &'a str) -> impl Iterator<Item = Reference<'a>> {
        let profiles = self.profiles.iter();
        let profiles = profiles.map(|name| Reference::needed(ObjectKind::Profile, name));
        Reference::to_bootenv(bootenv, true)
            .into_iter()
            .chain(profiles)
            .chain(Reference::to_driver(self.bmc.as_deref()))
            .chain(Reference::to_loaders(&self.loaders))
    }

    pub(super) fn bmc_example() -> Value {
        serde_json::json!({"address": "10.77.1.50", "user": "root", "password": "seven-green-herons"})
    }
}

fn local() -> String {
    LOCAL.to_owned()
}

impl Default for Machine {
    fn default() -> Self {
        Self {
            uuid: Uuid::nil(),
            name: String::new(),
            description: None,
            macs: Vec::new(),
            bootenv: local(),
            profiles: Vec::new(),
            params: SharedParams::default(),
            sealed: BTreeMap::new(),
            options: BTreeMap::new(),
            loaders: Loaders::default(),
            local_boot: None,
            labels: BTreeMap::new(),
            bmc: None,
            next_server: None,
        }
    }
}

impl KindOfObject for Machine {
    const ONE: &'static str = "machine";
    const MANY: &'static str = "machines";
    const GROUP: HelpGroup = HelpGroup::AddMachines;
    const CAUSES: &'static [ObjectKind] = &[
        ObjectKind::Param,
        ObjectKind::Profile,
        ObjectKind::Template,
        ObjectKind::Artifact,
        ObjectKind::Medium,
        ObjectKind::Bootenv,
        ObjectKind::Subnet,
    ];
    const SUMMARY: &'static str = "the servers that Muster provisions";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "address",
        "macs",
        "bootenv",
        "phase",
        "locked",
        "last_seen",
        "available",
        "in_use",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        self.references_with(&self.bootenv)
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

    fn secret(&mut self) -> Option<SecretField<'_>> {
        self.bmc.as_deref_mut().and_then(SecretField::of_bmc)
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        let params = self.sealed.iter().map(|(name, it)| (name.as_str(), it));
        params
            .chain(SecretField::sealed_in_bmc(self.bmc.as_deref()))
            .collect()
    }

    fn sealed_mut(&mut self) -> Vec<(String, &mut Sealed)> {
        let params = self.sealed.iter_mut().map(|(name, it)| (name.clone(), it));
        let password = self.bmc.as_mut().and_then(|it| it.password_sealed.as_mut());
        params
            .chain(password.map(|it| (Bmc::SEALED_NAME.to_owned(), it)))
            .collect()
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let references = self.references_with(state.bootenv_of(self));
        [state.broken(references), state.unfit_media(self)].concat()
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let name = &self.name;
        let other = |owner: &&String| *owner != name;
        let looks_like_a_key = Mac::in_octets(name).is_some() || parse_uuid(name).is_some();
        let rules = [
            check_name("name", name).err(),
            looks_like_a_key
                .then(|| invalid("name", "a machine's name must not be a MAC or a UUID")),
            name.contains('/')
                .then(|| invalid("name", "a machine's name must not contain `/`")),
            (self.macs.is_empty() && !self.has_real_bmc())
                .then(|| invalid("macs", "a machine needs at least one MAC")),
        ];
        let nics = self.macs.iter().filter_map(|mac| {
            let owner = state.machines_by_mac.get(mac).filter(other)?;
            let why = format!("MAC {mac} belongs to machine `{owner}`");
            Some(Rejection::Conflict(why))
        });
        let uuid = &self.uuid;
        let owner = state.machines_by_uuid.get(uuid).filter(other);
        let uuid = owner
            .map(|owner| Rejection::Conflict(format!("uuid {uuid} belongs to machine `{owner}`")));
        let rules = rules.into_iter().flatten();
        let rules = rules.chain(against_labels(&self.labels));
        let bmc = self.bmc.iter().flat_map(|it| it.against());
        rules.chain(nics).chain(uuid).chain(bmc).collect()
    }
}
