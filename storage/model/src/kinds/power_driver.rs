//! Power for machines without a BMC. Many machines share one driver, and each has an id in it.

use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, SecretField};
use crate::command::Rejection;
use crate::records::{PowerAction, Sealed};
use crate::rules::{check_name, invalid};
use crate::state::State;

/// A service that powers machines without a BMC. A machine names it in `bmc.driver`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PowerDriver {
    /// Unique name.
    #[schemars(extend("examples" = ["lab"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The small PCs in the lab"]))]
    pub description: Option<String>,
    /// How nodes talk to it.
    #[schemars(extend("examples" = ["wol"]))]
    pub protocol: DriverProtocol,
    /// The only ids that machines may have in `bmc.address`. If it is empty, they may have any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["1", "2"]]))]
    pub ids: Vec<String>,
    /// For `proxmox`: the URL of a Proxmox VE node, with its port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["https://pve.example.org:8006"]))]
    pub url: Option<String>,
    /// For `hook`: a POST to this URL powers a machine on. `{id}` stands for the machine's id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["https://plugs.example.org/{id}/on"]))]
    pub on_url: Option<String>,
    /// For `hook`: a POST to this URL powers it off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["https://plugs.example.org/{id}/off"]))]
    pub off_url: Option<String>,
    /// For `hook`: a GET of this URL tells its state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["https://plugs.example.org/{id}/query"]))]
    pub query_url: Option<String>,
    /// For `hook`: a regular expression for the answer if the machine is on, in place of `status.*:.*running`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["POWER.*ON"]))]
    pub on_pattern: Option<String>,
    /// For `hook`: the same if it is off, in place of `status.*:.*stopped`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["POWER.*OFF"]))]
    pub off_pattern: Option<String>,
    /// For `proxmox`: the id of an API token, as `USER@REALM!NAME`. For `hook`: the user for HTTP Basic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["muster@pve!power"]))]
    pub user: Option<String>,
    /// The secret of `user`, or else a bearer token. It is stored encrypted, and no answer shows it. A new URL needs it again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["seven-green-herons"]))]
    pub secret: Option<String>,
    /// The secret, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub secret_sealed: Option<Sealed>,
    /// The CA of the service's certificate, as PEM. Default: the CAs that the nodes' hosts trust.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [super::certificate::EXAMPLE]))]
    pub ca: Option<String>,
    /// Allow URLs with `http://`. The network can then read the secret.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub allow_http: bool,
    /// For `wol`: the broadcast address of the machines' network. Without it, each node sends into its own networks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["10.78.0.255"]))]
    pub broadcast: Option<Ipv4Addr>,
}

/// How nodes talk to a power driver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DriverProtocol {
    /// Three URLs, as for the power type `webhook` of MAAS.
    #[default]
    Hook,
    /// The API of Proxmox VE.
    Proxmox,
    /// Wake-on-LAN.
    Wol,
}

impl DriverProtocol {
    /// Why it cannot do an action, if it cannot.
    pub fn refusal(self, action: PowerAction) -> Option<&'static str> {
        match (self, action) {
            _ if !action.is_plain() => Some(crate::values::Bmc::ONLY_POWER),
            (Self::Hook, PowerAction::Shutdown) => Some(
                "a hook cannot ask the OS to shut down; do that on the machine, or power it off",
            ),
            (Self::Hook | Self::Proxmox, _)
            | (Self::Wol, PowerAction::On | PowerAction::Netboot) => None,
            (Self::Wol, _) => {
                Some("Wake-on-LAN can only power a machine on; shut it down from its OS")
            }
        }
    }
}

impl PowerDriver {
    /// Stands for the id of a machine in the URLs of a hook.
    pub const ID: &str = "{id}";

    /// The fields that have URLs.
    pub const URL_FIELDS: [&str; 4] = ["url", "on_url", "off_url", "query_url"];

    /// Its URLs, each with its field.
    pub fn urls(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let urls = [&self.url, &self.on_url, &self.off_url, &self.query_url];
        let named = Self::URL_FIELDS.into_iter().zip(urls);
        named.filter_map(|(field, url)| Some((field, url.as_deref()?)))
    }

    /// The fields that its protocol lacks, or has no use for.
    fn misplaced_fields(&self) -> impl Iterator<Item = Rejection> {
        let is_hook = self.protocol == DriverProtocol::Hook;
        let is_proxmox = self.protocol == DriverProtocol::Proxmox;
        let is_wol = self.protocol == DriverProtocol::Wol;
        let has_secret = self.secret.is_some() || self.secret_sealed.is_some();
        // Whether each is set, allowed and needed.
        let fields = [
            ("url", self.url.is_some(), is_proxmox, is_proxmox),
            ("on_url", self.on_url.is_some(), is_hook, is_hook),
            ("off_url", self.off_url.is_some(), is_hook, is_hook),
            ("query_url", self.query_url.is_some(), is_hook, is_hook),
            ("on_pattern", self.on_pattern.is_some(), is_hook, false),
            ("off_pattern", self.off_pattern.is_some(), is_hook, false),
            ("user", self.user.is_some(), !is_wol, is_proxmox),
            ("secret", has_secret, !is_wol, false),
            ("ca", self.ca.is_some(), !is_wol, false),
            ("broadcast", self.broadcast.is_some(), is_wol, false),
        ];
        fields
            .into_iter()
            .filter_map(|(field, is_set, is_allowed, is_needed)| match is_set {
                true if !is_allowed => Some(invalid(field, "is not for this protocol; remove it")),
                false if is_needed => Some(invalid(field, "is needed for this protocol")),
                _ => None,
            })
    }
}

impl KindOfObject for PowerDriver {
    const ONE: &'static str = "driver";
    const MANY: &'static str = "drivers";
    const GROUP: HelpGroup = HelpGroup::AddMachines;
    const SUMMARY: &'static str = "power for machines without a BMC";
    const COLUMNS: &'static [&'static str] = &["name", "protocol", "description"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn secret(&mut self) -> Option<SecretField<'_>> {
        Some(SecretField {
            name: "secret",
            belongs_to: &Self::URL_FIELDS,
            plain: &mut self.secret,
            sealed: &mut self.secret_sealed,
        })
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        Vec::from_iter(self.secret_sealed.iter().map(|sealed| ("secret", sealed)))
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let mut found = Vec::from_iter(check_name("name", &self.name).err());
        found.extend(self.misplaced_fields());
        let is_token_id = |user: &str| {
            user.rsplit_once('!')
                .is_some_and(|(owner, _)| owner.contains('@'))
        };
        if self.protocol == DriverProtocol::Proxmox && !self.user.as_deref().is_none_or(is_token_id)
        {
            found.push(invalid(
                "user",
                "must be the whole id of an API token, as in muster@pve!power",
            ));
        }
        found
    }
}
