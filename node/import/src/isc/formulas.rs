//! What dhcpd computes from several variables, after it has run all blocks for a client.

use std::collections::{BTreeMap, BTreeSet};

use super::definitions::Definitions;
use super::layers::{Layer, Setting, Variable};
use crate::dhcp::clients::Clients;
use crate::dhcp::{HOST_NAME, ScopeKey, VENDOR_OPTIONS, values};

/// What counts without `default-lease-time`, `max-lease-time` and `min-lease-time`.
pub const DEFAULT_LEASE_SECS: u32 = 43_200;
const MAX_LEASE_SECS: u32 = 86_400;
const MIN_LEASE_SECS: u32 = 300;

/// The codes that `site-option-space` can give another meaning.
const SITE_CODES: std::ops::Range<u8> = 128..255;

/// For each variable, the statement that counts for some clients.
pub type Inputs<'a> = BTreeMap<&'a Variable, &'a Setting>;

/// What some of these clients get.
pub struct FormulaOutcome {
    pub clients: Clients,
    pub value: Vec<u8>,
}

pub enum Formula {
    LeaseTime,
    /// Whether a client is answered. `unknown` are those that have no host.
    Answer {
        unknown: Clients,
    },
    /// The name that a host is sent, if that may be the label of its declaration.
    HostName,
    /// An option that is made of the sub-options of a space, unless it is set as a whole.
    Encapsulated {
        code: u8,
        space: Space,
    },
    /// An option that `site-option-space` takes from one of these spaces.
    SiteOption {
        code: u8,
        spaces: BTreeSet<String>,
    },
}

/// Whose sub-options an option has.
pub enum Space {
    /// That of its definition.
    Fixed(String),
    /// The one of these that `vendor-option-space` chooses.
    Vendor(BTreeSet<String>),
}

impl Formula {
    /// Those that the statements of a server need.
    pub fn all(layers: &[&Layer], definitions: &Definitions) -> Vec<Self> {
        let unknown = definitions.with_host_here.clone().negated();
        let mut all = vec![Self::LeaseTime, Self::Answer { unknown }];
        if layers
            .iter()
            .any(|layer| layer.sets(&Variable::SendsLabels))
        {
            all.push(Self::HostName);
        }
        let vendor_spaces = chosen_spaces(layers, &Variable::VendorSpace);
        for (space, code) in &definitions.outer_options {
            if *code != VENDOR_OPTIONS || vendor_spaces.is_empty() {
                let space = Space::Fixed(space.clone());
                all.push(Self::Encapsulated { code: *code, space });
            }
        }
        if !vendor_spaces.is_empty() {
            all.push(Self::Encapsulated {
                code: VENDOR_OPTIONS,
                space: Space::Vendor(vendor_spaces),
            });
        }
        let site_spaces = chosen_spaces(layers, &Variable::SiteSpace);
        for code in site_codes(layers, &site_spaces) {
            let spaces = site_spaces.clone();
            all.push(Self::SiteOption { code, spaces });
        }
        all
    }

    /// What it computes.
    pub fn key(&self) -> ScopeKey {
        match self {
            Self::LeaseTime => ScopeKey::LeaseSecs,
            Self::Answer { .. } => ScopeKey::Ignore,
            Self::HostName => ScopeKey::Option(HOST_NAME),
            Self::Encapsulated { code, .. } | Self::SiteOption { code, .. } => {
                ScopeKey::Option(*code)
            }
        }
    }

    /// Whether a weaker statement for this variable can still change the outcome.
    pub fn needs(&self, variable: &Variable, inputs: &Inputs<'_>) -> bool {
        if inputs.contains_key(variable) {
            return false;
        }
        let whole = Variable::Sent(self.key());
        match self {
            Self::LeaseTime => matches!(
                variable,
                Variable::DefaultLease | Variable::MaxLease | Variable::MinLease
            ),
            Self::Answer { .. } => match variable {
                Variable::AllowsBooting => true,
                Variable::AllowsUnknown => !denies(inputs, &Variable::AllowsBooting),
                _ => false,
            },
            Self::HostName => *variable == whole || *variable == Variable::SendsLabels,
            Self::Encapsulated { .. } if inputs.contains_key(&whole) => false,
            Self::Encapsulated { space, .. } => *variable == whole || space.needs(variable, inputs),
            Self::SiteOption { code, spaces } => match variable {
                Variable::SubOption { space, code: inner } => {
                    inner == code && spaces.contains(space)
                }
                _ => *variable == whole || *variable == Variable::SiteSpace,
            },
        }
    }

    /// What clients with these inputs get. The first outcome that fits counts. `label` is that of their host.
    pub fn outcomes(&self, inputs: &Inputs<'_>, label: &str) -> Vec<FormulaOutcome> {
        let whole = value_of(inputs, &Variable::Sent(self.key()));
        let value = match self {
            Self::Answer { unknown } => return answers(inputs, unknown),
            Self::LeaseTime => Some(LeaseTimes::of(inputs).usual.to_be_bytes().to_vec()),
            Self::HostName => {
                let flag = inputs.get(&Variable::SendsLabels);
                let sends_label = flag.is_some_and(|setting| setting.is_on());
                sends_label.then(|| whole.unwrap_or_else(|| label.as_bytes().to_vec()))
            }
            Self::Encapsulated { space, .. } => whole.or_else(|| space.encapsulated(inputs)),
            Self::SiteOption { code, .. } => site_option(inputs, *code).or(whole),
        };
        Vec::from_iter(value.map(for_everyone))
    }
}

impl Space {
    fn chosen(&self, inputs: &Inputs<'_>) -> Option<String> {
        match self {
            Self::Fixed(space) => Some(space.clone()),
            Self::Vendor(_) => name_in(inputs, &Variable::VendorSpace),
        }
    }

    fn needs(&self, variable: &Variable, inputs: &Inputs<'_>) -> bool {
        match (self, variable) {
            (Self::Fixed(own), Variable::SubOption { space, .. }) => own == space,
            (Self::Vendor(_), Variable::VendorSpace) => true,
            (Self::Vendor(spaces), Variable::SubOption { space, .. }) => {
                match self.chosen(inputs) {
                    Some(chosen) => chosen == *space,
                    None => spaces.contains(space),
                }
            }
            _ => false,
        }
    }

    fn encapsulated(&self, inputs: &Inputs<'_>) -> Option<Vec<u8>> {
        let chosen = self.chosen(inputs)?;
        let parts = inputs
            .values()
            .filter_map(|setting| match &setting.variable {
                Variable::SubOption { space, code } if *space == chosen => {
                    Some((*code, &setting.value))
                }
                _ => None,
            });
        let value = values::encapsulated(parts);
        // An empty value takes away what a weaker scope gives from another space.
        let has_others = matches!(self, Self::Vendor(spaces) if spaces.len() > 1);
        (!value.is_empty() || has_others).then_some(value)
    }
}

/// The times that dhcpd grants, in seconds.
pub struct LeaseTimes {
    /// To a client that asks for none.
    pub usual: u32,
    pub longest: u32,
    /// Whether the minimum has made the usual time longer than the source says.
    pub is_raised: bool,
}

impl LeaseTimes {
    pub fn of(inputs: &Inputs<'_>) -> Self {
        let secs = |variable: Variable| {
            let bytes = inputs.get(&variable)?.value.first_chunk::<4>()?;
            Some(u32::from_be_bytes(*bytes))
        };
        let default = secs(Variable::DefaultLease).unwrap_or(DEFAULT_LEASE_SECS);
        let max = secs(Variable::MaxLease).unwrap_or(MAX_LEASE_SECS);
        let min = secs(Variable::MinLease).unwrap_or(MIN_LEASE_SECS.min(max));
        Self {
            usual: default.min(max).max(min),
            longest: max.max(min),
            is_raised: default.min(max) < min,
        }
    }
}

/// `allow booting` does not take `deny unknown-clients` back, nor the other way round.
fn answers(inputs: &Inputs<'_>, unknown: &Clients) -> Vec<FormulaOutcome> {
    let ignored = vec![1];
    if denies(inputs, &Variable::AllowsBooting) {
        return vec![for_everyone(ignored)];
    }
    let mut outcomes = Vec::new();
    if denies(inputs, &Variable::AllowsUnknown) {
        outcomes.push(FormulaOutcome {
            clients: unknown.clone(),
            value: ignored,
        });
    }
    outcomes.push(for_everyone(Vec::new()));
    outcomes
}

fn site_option(inputs: &Inputs<'_>, code: u8) -> Option<Vec<u8>> {
    let space = name_in(inputs, &Variable::SiteSpace)?;
    value_of(inputs, &Variable::SubOption { space, code })
}

fn for_everyone(value: Vec<u8>) -> FormulaOutcome {
    FormulaOutcome {
        clients: Clients::EVERYONE,
        value,
    }
}

fn denies(inputs: &Inputs<'_>, variable: &Variable) -> bool {
    inputs.get(variable).is_some_and(|setting| !setting.is_on())
}

fn value_of(inputs: &Inputs<'_>, variable: &Variable) -> Option<Vec<u8>> {
    Some(inputs.get(variable)?.value.clone())
}

fn name_in(inputs: &Inputs<'_>, variable: &Variable) -> Option<String> {
    String::from_utf8(value_of(inputs, variable)?).ok()
}

/// All spaces that the statements for this variable name.
fn chosen_spaces(layers: &[&Layer], variable: &Variable) -> BTreeSet<String> {
    let settings = layers.iter().flat_map(|layer| &layer.settings);
    settings
        .filter(|setting| setting.variable == *variable)
        .map(|setting| String::from_utf8_lossy(&setting.value).into_owned())
        .collect()
}

/// The codes for which any of these spaces has a value.
fn site_codes(layers: &[&Layer], spaces: &BTreeSet<String>) -> BTreeSet<u8> {
    let mut codes = BTreeSet::new();
    for setting in layers.iter().flat_map(|layer| &layer.settings) {
        if let Variable::SubOption { space, code } = &setting.variable
            && spaces.contains(space)
            && SITE_CODES.contains(code)
        {
            codes.insert(*code);
        }
    }
    codes
}
