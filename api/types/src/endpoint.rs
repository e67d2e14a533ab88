//! How an endpoint is declared. The router, the check of permissions, the OpenAPI document and the client all read the
//! same declaration. [`crate::routes`] has the routes that follow from it.

use std::borrow::Cow;
use std::marker::PhantomData;

use muster_model::access::{Scope, Verb};
use muster_model::schema_of;
use schemars::{JsonSchema, Schema, SchemaGenerator};

use crate::query::{Parameter, Query};
use crate::resource::Resource;

/// Declares the endpoints of a module, and lists them in `ENDPOINTS`. The doc comment is the summary, and the name in
/// lower case is the id of the operation.
macro_rules! endpoints {
    ($($(#[doc = $doc:literal])+ pub const $name:ident: $type:ty = $declaration:expr;)*) => {
        $($(#[doc = $doc])+ pub const $name: $type = $declaration.named(stringify!($name), concat!($($doc),+));)*

        pub(crate) const ENDPOINTS: &[crate::endpoint::Described] = &[$($name.described()),*];
    };
}

/// An endpoint with the types of its answer, its body and its query.
pub struct Endpoint<A, B = (), Q = ()> {
    /// All that does not depend on the types.
    pub declaration: Declaration,
    types: PhantomData<fn(B, Q) -> A>,
}

/// What somebody needs to send a request at all. Its handler asks for more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// No credentials.
    Nothing,
    /// No permission: the request is about the user's own account. For other accounts the handler asks.
    Account,
    /// To be the user that the path names, or this permission on some user.
    Owner(Verb),
    /// This permission on something of any kind.
    Anywhere(Verb),
    /// This permission on something of the kind in the path.
    OfKind(Verb),
    /// This permission on something of this kind.
    Permission(Verb, Scope),
}

/// What a body is sent as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Media {
    /// JSON or YAML. Nothing, if the type has no value.
    Json,
    /// A merge patch or a JSON patch.
    Patch,
    /// The fields of an HTML form.
    Form,
    /// Text of this media type.
    Text(&'static str),
    /// Bytes of this media type.
    File(&'static str),
    /// Server-sent events.
    Stream,
    /// Server-sent events, or JSON for a client that accepts only that.
    StreamOrJson,
}

/// How an endpoint is tried without a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dry {
    /// Not at all: it reads, or does more than propose commands.
    Never,
    /// Below `/dry-run`, where it answers with a [`crate::writes::DryRun`].
    Report,
    /// Below `/dry-run`, where it gives its usual answer.
    OwnAnswer,
    /// It is always a dry run.
    Always,
}

/// The method, the path, the permission and the rest of an endpoint.
#[derive(Clone, Copy, Debug)]
pub struct Declaration {
    /// The name of its constant.
    pub name: &'static str,
    pub(crate) id: &'static str,
    pub(crate) summary: &'static str,
    /// In lower case.
    pub method: &'static str,
    /// `{all}` stands for the plural of a resource.
    pub path: &'static str,
    /// Whether the path is below `/api/v1`.
    pub is_versioned: bool,
    /// What somebody needs to send it.
    pub needs: Needs,
    /// The resources that `{all}` stands for.
    pub(crate) family: Option<fn(Resource) -> bool>,
    /// How it is tried without a write.
    pub dry: Dry,
    /// Whether it supports `If-Match` and `If-None-Match`.
    pub is_conditional: bool,
    /// Whether it only creates new objects. `If-None-Match: *` then always holds.
    pub creates: bool,
    /// Whether a node may render templates or scripts as a trial before it answers. Clients then wait longer.
    pub has_trial: bool,
    /// What the request is sent as.
    pub takes: Media,
    /// The longest body, in bytes. Uploads have limits of their own.
    pub body_max: usize,
    /// What the answer is sent as.
    pub sends: Media,
    /// The statuses of success. Default: 200, or 204 without a body.
    pub statuses: &'static [u16],
    /// The statuses of problems, besides those that follow from the rest.
    pub refusals: &'static [u16],
    /// The headers that only this request has.
    pub request_headers: &'static [&'static str],
    /// The headers that only this answer has.
    pub answer_headers: &'static [&'static str],
}

macro_rules! methods {
    ($($method:ident)*) => {$(
        pub(crate) const fn $method(path: &'static str, needs: Needs) -> Declaration {
            Declaration {
                name: "", id: "", summary: "", method: stringify!($method), path, is_versioned: true, needs,
                family: None, dry: Dry::Never, is_conditional: false, creates: false, takes: Media::Json,
                has_trial: false, body_max: crate::limits::BODY_MAX,
                sends: Media::Json, statuses: &[], refusals: &[], request_headers: &[], answer_headers: &[],
            }
        }
    )*};
}

methods!(get head post put patch delete options);

macro_rules! setters {
    ($($(#[$doc:meta])* $name:ident($($argument:ident: $type:ty),*) => $($field:ident = $value:expr),+;)*) => {$(
        $(#[$doc])*
        pub(crate) const fn $name(self, $($argument: $type),*) -> Self {
            Self { $($field: $value,)+ ..self }
        }
    )*};
}

impl Declaration {
    setters! {
        /// One route for each of these resources. In the id and the summary, `{one}` and `{all}` stand for its name.
        for_each(family: fn(Resource) -> bool, id: &'static str) => family = Some(family), id = id;
        /// The id of its operation, if that is not the name of its constant.
        known_as(id: &'static str) => id = id;
        at_root() => is_versioned = false;
        dry(dry: Dry) => dry = dry;
        conditional() => is_conditional = true;
        creates() => creates = true;
        with_trial() => has_trial = true;
        takes(media: Media) => takes = media;
        takes_bundle() => body_max = crate::limits::BUNDLE_BYTES_MAX;
        sends(media: Media) => sends = media;
        statuses(statuses: &'static [u16]) => statuses = statuses;
        refuses(statuses: &'static [u16]) => refusals = statuses;
        headers(request: &'static [&'static str], answer: &'static [&'static str])
            => request_headers = request, answer_headers = answer;
    }

    pub(crate) const fn named<A, B, Q>(
        mut self,
        name: &'static str,
        summary: &'static str,
    ) -> Endpoint<A, B, Q> {
        (self.name, self.summary) = (name, summary);
        Endpoint {
            declaration: self,
            types: PhantomData,
        }
    }
}

/// A declaration with what follows from its types. It is apart from [`Endpoint`], so that a client links no schemas.
pub struct Described {
    /// The declaration.
    pub declaration: Declaration,
    /// The parameters of its own.
    pub parameters: &'static [Parameter],
    /// The name and the schema of its body.
    pub body: fn() -> (Cow<'static, str>, Schema),
    /// The schema of its answer, or a reference to it.
    pub answer: fn(&mut SchemaGenerator) -> Schema,
}

impl<A: JsonSchema, B: JsonSchema, Q: Query> Endpoint<A, B, Q> {
    pub(crate) const fn described(&self) -> Described {
        Described {
            declaration: self.declaration,
            parameters: Q::PARAMETERS,
            body: || (B::schema_name(), schema_of::<B>()),
            answer: SchemaGenerator::subschema_for::<A>,
        }
    }
}
