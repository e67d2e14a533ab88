use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, SecretField};
use crate::records::Sealed;

/// How certificates and keys look in examples.
pub(super) const EXAMPLE: &str = "-----BEGIN CERTIFICATE-----\n...\n-----END CERTIFICATE-----\n";
const KEY_EXAMPLE: &str = "-----BEGIN PRIVATE KEY-----\n...\n-----END PRIVATE KEY-----\n";

/// A certificate from another CA. The API shows it to clients that ask for one of its names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("examples" = [{"name": "site", "chain": EXAMPLE, "private_key": KEY_EXAMPLE}]))]
pub struct Certificate {
    /// Unique name.
    #[schemars(extend("examples" = ["site"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["From the company's CA"]))]
    pub description: Option<String>,
    /// The certificate, followed by those of intermediate CAs, as PEM.
    #[schemars(extend("examples" = [EXAMPLE]))]
    pub chain: String,
    /// Its private key, as PEM. A new certificate needs one. It is stored encrypted, and no answer shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [KEY_EXAMPLE]))]
    pub private_key: Option<String>,
    /// The private key, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub private_key_sealed: Option<Sealed>,
    /// Whether the nodes show it as a client to the syslog server, and not to clients of the API.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub for_syslog: bool,
}

impl KindOfObject for Certificate {
    const ONE: &'static str = "certificate";
    const MANY: &'static str = "certificates";
    const GROUP: HelpGroup = HelpGroup::Access;
    const SUMMARY: &'static str = "certificates of the company's own CA for the names of the site";
    const COLUMNS: &'static [&'static str] =
        &["name", "valid_for", "valid_until", "available", "problems"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        self.private_key_sealed
            .iter()
            .map(|it| ("private_key", it))
            .collect()
    }

    fn secret(&mut self) -> Option<SecretField<'_>> {
        Some(SecretField {
            name: "private_key",
            belongs_to: &[],
            plain: &mut self.private_key,
            sealed: &mut self.private_key_sealed,
        })
    }
}
