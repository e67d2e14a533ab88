//! The messages of the plugin protocol, version 6, with only the fields that the provider uses. The protocol fixes the
//! numbers of the fields, and not their names.

use std::collections::BTreeMap;

use prost::Message;

/// A request or an answer of which nothing is needed.
#[derive(Clone, PartialEq, Message)]
pub struct Empty {}

/// A value, in one of two encodings.
#[derive(Clone, PartialEq, Message)]
pub struct Encoded {
    #[prost(bytes = "vec", tag = "1")]
    pub msgpack: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub json: Vec<u8>,
}

/// An error or a warning for people.
#[derive(Clone, PartialEq, Message)]
pub struct Diagnostic {
    #[prost(int32, tag = "1")]
    pub severity: i32,
    #[prost(string, tag = "2")]
    pub summary: String,
    #[prost(string, tag = "3")]
    pub detail: String,
}

impl Diagnostic {
    /// An error. Only `detail` is wrapped to the width of the terminal.
    pub fn error(summary: &str, detail: String) -> Self {
        Self {
            severity: 1,
            summary: summary.to_owned(),
            detail,
        }
    }

    /// A warning.
    pub fn warning(detail: String) -> Self {
        Self {
            severity: 2,
            summary: "Muster warns".to_owned(),
            detail,
        }
    }
}

/// The way to an attribute.
#[derive(Clone, PartialEq, Message)]
pub struct Path {
    #[prost(message, repeated, tag = "1")]
    pub steps: Vec<AttributeStep>,
}

/// The name of an attribute.
#[derive(Clone, PartialEq, Message)]
pub struct AttributeStep {
    #[prost(string, tag = "1")]
    pub name: String,
}

/// The schema of a resource, a data source or the provider.
#[derive(Clone, PartialEq, Message)]
pub struct Schema {
    #[prost(message, optional, tag = "2")]
    pub block: Option<Block>,
}

/// The attributes of a schema.
#[derive(Clone, PartialEq, Message)]
pub struct Block {
    #[prost(message, repeated, tag = "2")]
    pub attributes: Vec<Attribute>,
}

/// An attribute. It has either `kind`, which is a type in JSON, or `nested`.
#[derive(Clone, PartialEq, Message)]
pub struct Attribute {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(bytes = "vec", tag = "2")]
    pub kind: Vec<u8>,
    #[prost(string, tag = "3")]
    pub description: String,
    #[prost(bool, tag = "4")]
    pub required: bool,
    #[prost(bool, tag = "5")]
    pub optional: bool,
    #[prost(bool, tag = "6")]
    pub computed: bool,
    #[prost(bool, tag = "7")]
    pub sensitive: bool,
    #[prost(message, optional, tag = "10")]
    pub nested: Option<Nested>,
}

/// The attributes inside an attribute.
#[derive(Clone, PartialEq, Message)]
pub struct Nested {
    #[prost(message, repeated, tag = "1")]
    pub attributes: Vec<Attribute>,
    #[prost(int32, tag = "3")]
    pub nesting: i32,
}

impl Nested {
    /// The attribute has one object.
    pub const SINGLE: i32 = 1;
    /// The attribute has a list of objects.
    pub const LIST: i32 = 2;
}

/// The answer to `GetProviderSchema`.
#[derive(Clone, PartialEq, Message)]
pub struct Schemas {
    #[prost(message, optional, tag = "1")]
    pub provider: Option<Schema>,
    #[prost(btree_map = "string, message", tag = "2")]
    pub resources: BTreeMap<String, Schema>,
    #[prost(btree_map = "string, message", tag = "3")]
    pub data_sources: BTreeMap<String, Schema>,
    #[prost(message, optional, tag = "6")]
    pub capabilities: Option<Capabilities>,
}

/// The optional parts of the protocol that a provider supports.
#[derive(Clone, PartialEq, Message)]
pub struct Capabilities {
    /// Whether a destroy is planned by `PlanResourceChange` too.
    #[prost(bool, tag = "1")]
    pub plan_destroy: bool,
}

/// The request of `ConfigureProvider`.
#[derive(Clone, PartialEq, Message)]
pub struct ConfigureRequest {
    #[prost(message, optional, tag = "2")]
    pub config: Option<Encoded>,
}

/// The request of `ReadDataSource`.
#[derive(Clone, PartialEq, Message)]
pub struct DataRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, optional, tag = "2")]
    pub config: Option<Encoded>,
}

/// The answer to `ConfigureProvider`.
#[derive(Clone, PartialEq, Message)]
pub struct ConfigureAnswer {
    #[prost(message, repeated, tag = "1")]
    pub diagnostics: Vec<Diagnostic>,
}

/// The request of `UpgradeResourceState`.
#[derive(Clone, PartialEq, Message)]
pub struct UpgradeRequest {
    #[prost(message, optional, tag = "3")]
    pub stored: Option<StoredState>,
}

/// A resource as the state file has it.
#[derive(Clone, PartialEq, Message)]
pub struct StoredState {
    #[prost(bytes = "vec", tag = "1")]
    pub json: Vec<u8>,
}

/// The request of `ReadResource`.
#[derive(Clone, PartialEq, Message)]
pub struct ReadRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, optional, tag = "2")]
    pub state: Option<Encoded>,
    #[prost(bytes = "vec", tag = "3")]
    pub private: Vec<u8>,
}

/// The answer to `ReadResource`. Without `private`, also to `UpgradeResourceState` and `ReadDataSource`.
#[derive(Clone, PartialEq, Message)]
pub struct ReadAnswer {
    #[prost(message, optional, tag = "1")]
    pub state: Option<Encoded>,
    #[prost(message, repeated, tag = "2")]
    pub diagnostics: Vec<Diagnostic>,
    #[prost(bytes = "vec", tag = "3")]
    pub private: Vec<u8>,
}

/// The request of `PlanResourceChange` and `ApplyResourceChange`. `planned` is a mere proposal in the first.
#[derive(Clone, PartialEq, Message)]
pub struct ChangeRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, optional, tag = "2")]
    pub prior: Option<Encoded>,
    #[prost(message, optional, tag = "3")]
    pub planned: Option<Encoded>,
    #[prost(message, optional, tag = "4")]
    pub config: Option<Encoded>,
    #[prost(bytes = "vec", tag = "5")]
    pub private: Vec<u8>,
}

/// The answer to `PlanResourceChange`.
#[derive(Clone, PartialEq, Message)]
pub struct PlanAnswer {
    #[prost(message, optional, tag = "1")]
    pub planned: Option<Encoded>,
    #[prost(message, repeated, tag = "2")]
    pub requires_replace: Vec<Path>,
    #[prost(bytes = "vec", tag = "3")]
    pub private: Vec<u8>,
    #[prost(message, repeated, tag = "4")]
    pub diagnostics: Vec<Diagnostic>,
}

/// The answer to `ApplyResourceChange`.
#[derive(Clone, PartialEq, Message)]
pub struct ApplyAnswer {
    #[prost(message, optional, tag = "1")]
    pub state: Option<Encoded>,
    #[prost(bytes = "vec", tag = "2")]
    pub private: Vec<u8>,
    #[prost(message, repeated, tag = "3")]
    pub diagnostics: Vec<Diagnostic>,
}

/// The request of `ImportResourceState`.
#[derive(Clone, PartialEq, Message)]
pub struct ImportRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(string, tag = "2")]
    pub id: String,
}

/// A resource that was imported.
#[derive(Clone, PartialEq, Message)]
pub struct Imported {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, optional, tag = "2")]
    pub state: Option<Encoded>,
    #[prost(bytes = "vec", tag = "3")]
    pub private: Vec<u8>,
}

/// The answer to `ImportResourceState`.
#[derive(Clone, PartialEq, Message)]
pub struct ImportAnswer {
    #[prost(message, repeated, tag = "1")]
    pub imported: Vec<Imported>,
    #[prost(message, repeated, tag = "2")]
    pub diagnostics: Vec<Diagnostic>,
}
