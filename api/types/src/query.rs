//! The parameters of queries. A struct of them is also the list that requests are checked against.

use muster_model::journal::ActEnding;
use muster_model::{Mac, Sha256};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Defines structs of parameters. After `as` comes the name in the OpenAPI document, if another parameter has the same
/// name. After `=` comes an example. `name?` has a default, as every `Option` has.
macro_rules! queries {
    ($($(#[$meta:meta])* pub struct $name:ident {
        $($(#[doc = $doc:literal])+ pub $field:ident $(? $(@$never:tt)?)? $(as $id:literal)?: $type:ty $(= $example:literal)?,)*
    })*) => {$(
        $(#[$meta])*
        #[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
        pub struct $name {
            $($(#[doc = $doc])+ $($($never)? #[serde(default)])? pub $field: $type,)*
        }

        impl crate::query::Query for $name {
            const PARAMETERS: &[crate::query::Parameter] = &[$(crate::query::Parameter {
                field: stringify!($field),
                id: concat!($($id)?),
                form: <$type as crate::query::Holds>::FORM,
                is_required: <$type as crate::query::Holds>::IS_REQUIRED,
                doc: concat!($($doc),+),
                examples: &[$($example)?],
            }),*];
        }
    )*};
}

/// The parameters that an endpoint has of its own.
pub trait Query: Serialize + DeserializeOwned {
    /// In the order of the fields.
    const PARAMETERS: &[Parameter];
}

impl Query for () {
    const PARAMETERS: &[Parameter] = &[];
}

/// A parameter of a query.
#[derive(Debug, PartialEq, Eq)]
pub struct Parameter {
    pub(crate) field: &'static str,
    pub(crate) id: &'static str,
    pub(crate) doc: &'static str,
    /// Which values it takes.
    pub form: Form,
    /// Whether a request must have it.
    pub is_required: bool,
    /// Values that it can have.
    pub examples: &'static [&'static str],
}

impl Parameter {
    /// Its name in a query.
    pub fn name(&self) -> &'static str {
        self.field.trim_start_matches("r#")
    }

    /// Tells it from other parameters with the same name.
    pub fn id(&self) -> &'static str {
        match self.id {
            "" => self.name(),
            id => id,
        }
    }

    /// What it is for.
    pub fn summary(&self) -> &'static str {
        self.doc.trim().trim_end_matches('.')
    }
}

/// Which values a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Number,
    /// Any text. The handler checks it.
    Text,
    /// One of these.
    Word(&'static [&'static str]),
}

/// The type of a parameter.
pub(crate) trait Holds {
    const FORM: Form = Form::Text;
    const IS_REQUIRED: bool = false;
}

macro_rules! holds {
    ($($type:ty => $form:expr,)*) => { $(impl Holds for $type { const FORM: Form = $form; })* };
}

holds! {
    bool => Form::Flag,
    Option<u64> => Form::Number,
    Option<usize> => Form::Number,
    Option<String> => Form::Text,
    Option<Mac> => Form::Text,
    Option<Sha256> => Form::Text,
    Option<Consistency> => Form::Word(&["linear", "local"]),
    Option<ActEnding> => Form::Word(&["done", "refused", "failed"]),
    Order => Form::Word(&["newest", "oldest"]),
}

impl Holds for String {
    const IS_REQUIRED: bool = true;
}

/// Which entries come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// The newest.
    #[default]
    Newest,
    /// The oldest.
    Oldest,
}

/// How new the answer to a read must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Consistency {
    /// It includes every write that was confirmed before.
    Linear,
    /// It is what this node has.
    Local,
}

queries! {
    /// What every request takes.
    pub struct Freshness {
        /// `linear`: the answer includes every write that was confirmed before, else 503. `local`: the answer is
        /// what this node has. Default: `linear` with a quorum; without one, what this node has, marked with the
        /// header Muster-Stale.
        pub consistency: Option<Consistency>,
        /// Wait until this node has applied this revision, as an earlier answer gave it in Muster-Revision.
        pub min_revision: Option<u64>,
    }

    /// What every write takes.
    #[derive(Copy)]
    pub struct Force {
        /// `true`: write even if templates no longer render for some machines, or stored values do not fit a new schema.
        pub force?: bool,
    }

    /// What every write takes, too.
    pub struct Protection {
        /// The machines that this request may harm although they are in use: their names with commas between them, or
        /// `*` for all.
        pub override_in_use: Option<String> = "m1,m2",
        /// `true`: it may erase an OS or other data that Muster knows of.
        pub reinstall?: bool,
        /// The kept disks and those of other owners that it may erase: their serials with commas between them. For a
        /// machine without an inventory, its name.
        pub give_up: Option<String> = "S6CKNE0T512345",
        /// The `digest` of each plan that you have seen in a dry run, with commas between them, or `none` for an empty
        /// plan. If the request has any other plan, it is refused.
        pub reviewed: Option<String> = "3f9a1c0b7d2e",
        /// A revision from before your dry run. If an object that the request is about has changed since, it is refused.
        pub unchanged_since: Option<u64>,
    }

    /// Which page of a list.
    pub struct Paging {
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }
}
