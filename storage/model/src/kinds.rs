//! The kinds of objects that people write. Each kind has a file here, which says all that is special about it, and
//! a line in the list below. What all kinds have in common follows from the list: rows, routes, commands, bundles,
//! schemas and reference pages.
//!
//! For a new kind, write its file, name it here (`mod`, `pub use` and the list), and add a bundle that writes and deletes
//! an object of it to `tests/names/new.jsonl`.

mod artifact;
pub mod bios_passwords;
mod bootenv;
mod certificate;
mod content;
mod difference;
mod discovery_rule;
mod expected;
mod help_group;
mod machine;
mod medium;
mod param;
mod pool;
mod power_driver;
mod profile;
mod provider;
mod reference;
mod reservation;
mod role;
mod secrets;
mod settings;
mod size;
mod subnet;
mod subnet6;
mod task;
mod template;
mod user;
mod webhook;
mod workflow;
mod zone;
mod zone_publishing;

pub use artifact::Artifact;
pub use bootenv::{Bootenv, InitrdSource, LOCAL, NamedInitrd, RenderedFile};
pub use certificate::Certificate;
pub use content::Content;
pub use discovery_rule::{DiscoveryRule, HardwareMatch};
pub use expected::Expected;
pub use help_group::HelpGroup;
pub use machine::Machine;
pub use medium::{BootFiles, Medium};
pub use param::{Param, Purpose};
pub use pool::MachinePool;
pub use power_driver::{DriverProtocol, PowerDriver};
pub use profile::Profile;
pub use provider::Provider;
pub use reference::Reference;
pub use reservation::Reservation;
pub use role::Role;
pub use secrets::{HIDDEN, Params, ParamsMut, SecretField};
pub use settings::{ArtifactSettings, JournalSettings, Settings, SiteDhcp, Syslog};
pub use subnet::{ConflictDetection, Match, Subnet, SubnetMode};
pub use subnet6::{RelayInterface, Subnet6, Subnet6Mode};
pub use task::{Environment, Task};
pub use template::Template;
pub use user::{Identity, User};
pub use webhook::{Webhook, WebhookFormat};
pub use workflow::{AtOnce, DelegateTo, On, Workflow, WorkflowStep};
pub use zone::{RecordType, RecordValue, Zone, ZoneRecord};
pub use zone_publishing::{PublishMode, TsigAlgorithm};

use std::fmt;
use std::str::FromStr;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use crate::command::Rejection;
use crate::records::Sealed;
use crate::rules::check_name;
use crate::state::State;

/// What a kind of object says about itself.
///
/// The struct is the stored form and the form in the API. So a field that is added needs `#[serde(default)]`, and
/// must be absent when it has its default value. Which schema has a field follows from its name.
pub trait KindOfObject:
    Clone + Default + PartialEq + Serialize + DeserializeOwned + JsonSchema
{
    /// The word for one object, as in `kind: machine`.
    const ONE: &'static str;
    /// The word for several, as in paths and commands.
    const MANY: &'static str;
    /// What they are, for help texts.
    const SUMMARY: &'static str;
    /// Where their command stands in the help.
    const GROUP: HelpGroup;
    /// The kinds that the [problems](Self::problems) of an object can name or quote. Only who may read all of these is
    /// shown the problems.
    const CAUSES: &'static [ObjectKind] = &[];
    /// The field that has the key of an object.
    const KEY: &'static str = "name";
    /// The columns of the table that `list` prints.
    const COLUMNS: &'static [&'static str];
    /// Whether other objects can need one of these, so that it cannot be deleted while they name it.
    const CAN_BE_NEEDED: bool = false;

    /// The key of this object. No other object of the kind has it.
    fn key(&self) -> String;

    /// The objects that this one names.
    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        std::iter::empty()
    }

    /// The params that this object sets.
    fn params(&self) -> Option<Params<'_>> {
        None
    }

    /// The params that this object sets, to change them.
    fn params_mut(&mut self) -> Option<ParamsMut<'_>> {
        None
    }

    /// Its secret, if it has one outside of params.
    fn secret(&mut self) -> Option<SecretField<'_>> {
        None
    }

    /// Its encrypted values, by name.
    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        let all = self.params().into_iter().flat_map(|params| params.sealed);
        all.map(|(name, sealed)| (name.as_str(), sealed)).collect()
    }

    /// Its encrypted values, to encrypt them with a new key.
    fn sealed_mut(&mut self) -> Vec<(String, &mut Sealed)> {
        if self.params().is_none() {
            let secret = self
                .secret()
                .and_then(|it| Some((it.sealed_name(), it.sealed.as_mut()?)));
            return Vec::from_iter(secret);
        }
        let all = self
            .params_mut()
            .into_iter()
            .flat_map(|params| params.sealed);
        all.map(|(name, sealed)| (name.clone(), sealed)).collect()
    }

    /// Puts [`HIDDEN`] in place of secrets. Those in params are hidden for all kinds alike.
    fn hide(&mut self) {}

    /// The reasons not to write this object. A write that is refused says the first one, so their order stays.
    fn against(&self, _: &State) -> Vec<Rejection> {
        check_name("name", &self.key()).err().into_iter().collect()
    }

    /// Why this object does not work now, although it may be written.
    fn problems(&self, state: &State) -> Vec<String> {
        state.broken(self.references())
    }
}

/// A kind that is in the list, so that objects of it can be stored.
pub trait Listed: KindOfObject {
    /// Its place in the list.
    const KIND: ObjectKind;

    /// The object, if it is of this kind.
    fn of(object: &Object) -> Option<&Self>;
}

/// Names, texts and schema of a kind.
struct About {
    one: &'static str,
    many: &'static str,
    summary: &'static str,
    group: HelpGroup,
    causes: &'static [ObjectKind],
    key: &'static str,
    columns: &'static [&'static str],
    can_be_needed: bool,
    schema: fn() -> Schema,
}

impl About {
    const fn of<K: KindOfObject>() -> Self {
        Self {
            one: K::ONE,
            many: K::MANY,
            summary: K::SUMMARY,
            group: K::GROUP,
            causes: K::CAUSES,
            key: K::KEY,
            columns: K::COLUMNS,
            can_be_needed: K::CAN_BE_NEEDED,
            schema: schema_of::<K>,
        }
    }
}

/// The JSON Schema of a type, as people write it.
pub fn schema_of<T: JsonSchema>() -> Schema {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.meta_schema = None;
        settings.inline_subschemas = true;
    });
    settings.into_generator().into_root_schema_for::<T>()
}

macro_rules! kinds {
    ($($kind:ident($held:ty),)*) => {
        /// An object of any kind.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum Object {
            $(#[doc = concat!("See [`", stringify!($kind), "`].")] $kind($held),)*
        }

        /// The kinds of objects.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum ObjectKind {
            $(#[doc = concat!("See [`", stringify!($kind), "`](struct@", stringify!($kind), ").")] $kind,)*
        }

        const COUNT: usize = [$(stringify!($kind)),*].len();

        impl ObjectKind {
            /// Every kind, in the order in which a bundle is applied.
            pub const ALL: [Self; COUNT] = [$(Self::$kind),*];

            fn about(self) -> &'static About {
                match self {
                    $(Self::$kind => const { &About::of::<$kind>() },)*
                }
            }

            /// An object of this kind in which nothing is set.
            pub fn blank(self) -> Object {
                match self {
                    $(Self::$kind => Object::$kind(<$held>::default()),)*
                }
            }

            /// Reads an object of this kind.
            pub fn read<'de, D: Deserializer<'de>>(self, from: D) -> Result<Object, D::Error> {
                match self {
                    $(Self::$kind => <$held>::deserialize(from).map(Object::$kind),)*
                }
            }
        }

        impl Object {
            /// Its kind.
            pub fn kind(&self) -> ObjectKind {
                match self {
                    $(Self::$kind(_) => ObjectKind::$kind,)*
                }
            }

            /// Its key. No other object of the kind has it.
            pub fn key(&self) -> String {
                match self {
                    $(Self::$kind(object) => object.key(),)*
                }
            }

            /// The objects that this one names.
            pub fn references(&self) -> Box<dyn Iterator<Item = Reference<'_>> + '_> {
                match self {
                    $(Self::$kind(object) => Box::new(object.references()),)*
                }
            }

            /// Whether another object cannot be deleted because this one names it.
            pub fn needs(&self, kind: ObjectKind, key: &str) -> bool {
                let it = |reference: Reference<'_>| {
                    reference.is_needed && reference.kind == kind && reference.key == key
                };
                match self {
                    $(Self::$kind(object) => object.references().any(it),)*
                }
            }

            /// The params that this object sets.
            pub fn params(&self) -> Option<Params<'_>> {
                match self {
                    $(Self::$kind(object) => object.params(),)*
                }
            }

            /// The params that this object sets, to change them.
            pub fn params_mut(&mut self) -> Option<ParamsMut<'_>> {
                match self {
                    $(Self::$kind(object) => object.params_mut(),)*
                }
            }

            /// Its encrypted values, by name.
            pub fn sealed(&self) -> impl Iterator<Item = (&str, &Sealed)> {
                match self {
                    $(Self::$kind(object) => object.sealed().into_iter(),)*
                }
            }

            /// Its encrypted values, to encrypt them with a new key.
            pub fn sealed_mut(&mut self) -> Vec<(String, &mut Sealed)> {
                match self {
                    $(Self::$kind(object) => object.sealed_mut(),)*
                }
            }

            /// Its secret, if it has one outside of params.
            pub fn secret(&mut self) -> Option<SecretField<'_>> {
                match self {
                    $(Self::$kind(object) => object.secret(),)*
                }
            }

            /// A copy of a machine has no params, which are most of it. For code that needs only the other fields.
            #[must_use]
            pub fn without_machine_params(&self) -> Self {
                let mut copy = self.clone();
                if let Self::Machine(machine) = &mut copy {
                    machine.params = Default::default();
                }
                copy
            }

            /// Its fields, as they are stored.
            pub fn fields(&self) -> Map<String, Value> {
                let fields = match self {
                    $(Self::$kind(object) => serde_json::to_value(object),)*
                };
                match fields {
                    Ok(Value::Object(fields)) => fields,
                    _ => Map::new(),
                }
            }

            fn hide(&mut self) {
                match self {
                    $(Self::$kind(object) => object.hide(),)*
                }
            }

            /// All reasons not to write this object.
            pub(crate) fn against(&self, state: &State) -> Vec<Rejection> {
                match self {
                    $(Self::$kind(object) => object.against(state),)*
                }
            }

            /// Why this object does not work now.
            pub(crate) fn problems(&self, state: &State) -> Vec<String> {
                match self {
                    $(Self::$kind(object) => object.problems(state),)*
                }
            }
        }

        $(impl Listed for $kind {
            const KIND: ObjectKind = ObjectKind::$kind;

            fn of(object: &Object) -> Option<&Self> {
                match object {
                    Object::$kind(object) => Some(object),
                    _ => None,
                }
            }
        })*
    };
}

// A kind stands after those that it names. Large structs are boxed.
kinds! {
    Role(Role),
    Settings(Box<Settings>),
    Content(Box<Content>),
    Param(Param),
    Profile(Profile),
    Template(Template),
    Artifact(Artifact),
    Medium(Box<Medium>),
    Bootenv(Bootenv),
    PowerDriver(Box<PowerDriver>),
    Machine(Machine),
    Subnet(Box<Subnet>),
    Subnet6(Box<Subnet6>),
    Reservation(Reservation),
    User(User),
    Provider(Box<Provider>),
    Webhook(Webhook),
    Certificate(Certificate),
    Task(Box<Task>),
    Workflow(Workflow),
    MachinePool(MachinePool),
    DiscoveryRule(Box<DiscoveryRule>),
    Expected(Expected),
    Zone(Zone),
}

impl ObjectKind {
    /// The word for one object, as in `kind: machine`.
    pub fn singular(self) -> &'static str {
        self.about().one
    }

    /// The word for several, as in paths and commands.
    pub fn plural(self) -> &'static str {
        self.about().many
    }

    /// What they are, for help texts.
    pub fn summary(self) -> &'static str {
        self.about().summary
    }

    /// Where their command stands in the help.
    pub fn help_group(self) -> HelpGroup {
        self.about().group
    }

    /// The kinds that the problems of an object can name or quote.
    pub fn causes(self) -> &'static [ObjectKind] {
        self.about().causes
    }

    /// The field that has the key of an object.
    pub fn key_field(self) -> &'static str {
        self.about().key
    }

    /// The columns of the table that `list` prints.
    pub fn columns(self) -> &'static [&'static str] {
        self.about().columns
    }

    /// Whether other objects can need one of these, so that it cannot be deleted while they name it.
    pub(crate) fn can_be_needed(self) -> bool {
        self.about().can_be_needed
    }

    /// The JSON Schema of an object.
    pub fn schema(self) -> Schema {
        (self.about().schema)()
    }
}

impl fmt::Display for ObjectKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.singular())
    }
}

/// The error for a word that is no kind of object.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not a kind of object")]
pub struct UnknownKind(String);

impl FromStr for ObjectKind {
    type Err = UnknownKind;

    /// Accepts the singular and the plural.
    fn from_str(text: &str) -> Result<Self, UnknownKind> {
        Self::ALL
            .into_iter()
            .find(|kind| kind.singular() == text || kind.plural() == text)
            .ok_or_else(|| UnknownKind(text.to_owned()))
    }
}
