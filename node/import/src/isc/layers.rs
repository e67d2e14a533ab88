//! What statements set, and for whom. dhcpd runs the statements of several blocks for a client, and keeps the last value
//! of each variable. Here they stand the other way round, as in Muster: the first layer that sets something counts.

use std::collections::BTreeSet;

use crate::dhcp::clients::Clients;
use crate::dhcp::{HOST_NAME, Scope, ScopeKey, ScopeRule, VENDOR_OPTIONS};
use crate::report::{Field, SourcePlace};

/// Something that a statement sets. Each is inherited by itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Variable {
    /// An option or a field of the reply.
    Sent(ScopeKey),
    SubOption {
        space: String,
        code: u8,
    },
    VendorSpace,
    SiteSpace,
    DefaultLease,
    MaxLease,
    MinLease,
    AllowsBooting,
    AllowsUnknown,
    /// `use-host-decl-names`
    SendsLabels,
    Pings,
    IgnoresIdentifiers,
}

impl Variable {
    /// Where clients notice it.
    pub fn field(&self) -> Field {
        match self {
            Self::Sent(key) => key.field(),
            Self::SubOption { .. } | Self::SiteSpace => Field::AnyOption,
            Self::VendorSpace => Field::Option(VENDOR_OPTIONS),
            Self::DefaultLease | Self::MaxLease | Self::MinLease => Field::LeaseTime,
            Self::AllowsBooting | Self::AllowsUnknown => Field::Answer,
            Self::SendsLabels => Field::Option(HOST_NAME),
            Self::Pings | Self::IgnoresIdentifiers => Field::Address,
        }
    }
}

/// What one statement sets.
#[derive(Clone, Debug)]
pub struct Setting {
    pub variable: Variable,
    /// As in a packet. A flag is one byte, and an option space is its name.
    pub value: Vec<u8>,
    pub place: SourcePlace,
    pub subject: String,
}

impl Setting {
    pub fn is_on(&self) -> bool {
        self.value.first() == Some(&1)
    }
}

/// Statements that follow each other, and count for the same clients.
#[derive(Clone, Debug)]
pub struct Layer {
    /// For its class in Muster.
    pub name: Option<String>,
    pub clients: Clients,
    /// In the order of the file, so the last one counts.
    pub settings: Vec<Setting>,
}

impl Layer {
    pub fn is_for_everyone(&self) -> bool {
        self.clients == Clients::EVERYONE
    }

    pub fn sets(&self, variable: &Variable) -> bool {
        self.settings
            .iter()
            .any(|setting| setting.variable == *variable)
    }

    /// The same for those of its clients that are among these. If it was for everyone, it gets the name.
    pub fn narrowed(&self, clients: &Clients, name: Option<&str>) -> Self {
        let name = name.filter(|_| self.is_for_everyone());
        Self {
            name: name.map(str::to_owned),
            clients: clients.clone().and(self.clients.clone()),
            settings: self.settings.clone(),
        }
    }
}

/// Where clients notice what these layers set.
pub fn fields_of<'a>(layers: impl IntoIterator<Item = &'a Layer>) -> Vec<Field> {
    let settings = layers.into_iter().flat_map(|layer| &layer.settings);
    let fields = BTreeSet::from_iter(settings.map(|setting| setting.variable.field()));
    Vec::from_iter(fields)
}

/// The scope that gives the same as these rules, of which the first counts.
pub fn scope_of(rules: Vec<ScopeRule>) -> Scope {
    let mut scope = Scope::default();
    for rule in rules.into_iter().rev() {
        if rule.clients == Clients::EVERYONE {
            scope.add(Scope {
                values: rule.values,
                rules: Vec::new(),
            });
        } else {
            scope.rules.insert(0, rule);
        }
    }
    scope
}
