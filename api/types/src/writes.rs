//! What the answers to writes have in common: warnings, trials, dry runs and refusals.

use muster_model::ObjectKind;
use schemars::json_schema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::plan::PlannedMachine;
use crate::problem::{Code, ProblemReason};
use crate::values::{OpenFields, REVISION};

const DETAIL: &str = "macs: a machine needs at least one MAC";
pub(crate) const CHECK_WARNING: &str = "machine `m1`: the installer needs 4 GiB of memory";
pub(crate) const HURT: &str = "subnet `lab`: with the new pools, 1 client cannot renew its lease: 10.77.0.150 (52:54:00:00:00:50)";

pub(crate) const IN_USE: &str =
    "machine `m1` is a member of Kubernetes cluster `prod`; this request overwrites its disk";

/// The kinds whose changes can take something from clients or users. Nodes say whom such a change hurts.
pub const CAN_HURT: [ObjectKind; 11] = [
    ObjectKind::Machine,
    ObjectKind::Profile,
    ObjectKind::Param,
    ObjectKind::Bootenv,
    ObjectKind::Medium,
    ObjectKind::Content,
    ObjectKind::Settings,
    ObjectKind::Subnet,
    ObjectKind::Subnet6,
    ObjectKind::Reservation,
    ObjectKind::Zone,
];

words! {
    /// What a write would do to something.
    pub enum WriteChange { Changed = "changed", Created = "created", Deleted = "deleted" }
}

/// The code of a problem: one of [`Code`], or one of a newer node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemCode(pub String);

impl From<Code> for ProblemCode {
    fn from(code: Code) -> Self {
        Self(code.word().to_owned())
    }
}

schema!(ProblemCode, "ProblemCode", inline: false, {
    let codes = Code::ALL.iter().map(|code| {
        let description = format!("{} ({}).", code.title(), code.status().as_u16());
        json!({"const": code.word(), "description": description})
    });
    json_schema!({"oneOf": Value::from_iter(codes)})
});

/// One of several problems of a request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(inline)]
#[serde(untagged)]
#[allow(missing_docs)] // They would get into the schema.
pub enum Listed {
    Object(ObjectProblem),
    Text(String),
}

answers! {
    /// What people should know about a write.
    pub struct Told {
        /// After a write: what may be a mistake.
        pub warnings?: Option<Vec<String>> = ["machine `m1`: profile `web` does not exist"],
        /// After a write: the trial renders for the machines that it affects.
        pub trial?: Option<Trial>,
    }

    /// The result of rendering templates before a write.
    pub struct Trial {
        /// How many machines were tried.
        pub machines: usize = 12,
        /// How many machines the write affects.
        pub of: usize = 12,
        /// How many texts were rendered.
        pub texts: usize = 24,
        /// Whether everything was tried.
        pub complete: bool,
        /// The first renders that failed.
        pub failures: Vec<RenderFailure>,
        /// What the checks of bootenvs warn about.
        pub warnings?: Vec<String> = [CHECK_WARNING],
    }

    /// A text that cannot be rendered for a machine.
    pub struct RenderFailure {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Where the text is used.
        pub place: String = "kernel_args",
        /// What is wrong.
        pub message: String = "param `timezone` is not set",
        /// Where it is wrong.
        #[serde(flatten)]
        pub at: InTemplate,
    }

    /// The place of an error in a template.
    #[schemars(transform = crate::schema::all_optional)]
    pub struct InTemplate {
        /// The template that has the error.
        pub template: Option<String> = "preseed",
        /// The line of the error.
        pub line: Option<usize> = 3,
        /// The column of the error.
        pub column: Option<usize> = 14,
        /// The param that the error is about.
        pub param: Option<String> = "timezone",
    }

    /// What a write would change. Nothing was written.
    pub struct DryRun {
        /// The changes that the sender may see.
        pub items: Vec<Difference>,
        /// Whether it would change anything, also what the sender may not see.
        pub has_changes: bool,
        /// Those of the warnings that say who loses something. Show them to a person before you write.
        pub hurts?: Vec<String> = [HURT],
        /// The machines whose disks it would overwrite.
        pub plan?: Vec<PlannedMachine>,
        /// The present revision of the cluster.
        pub revision: u64 = REVISION,
        /// Warnings and the trial.
        #[serde(flatten)]
        pub told: Told,
    }

    /// Names an object.
    pub struct ObjectKey {
        /// Its kind.
        pub kind: String = "machine",
        /// Its key.
        pub key: String = "m1",
    }

    /// One change that a write would make.
    pub struct Difference {
        /// Its kind.
        pub kind: String = "machine",
        /// Its key.
        pub key: String = "m1",
        /// What would become of it.
        pub result: WriteChange,
        /// The fields that would change.
        pub fields: Vec<String> = ["labels.rack"],
        /// Its two versions, if it has fields.
        #[serde(flatten)]
        pub sides: Option<Sides>,
    }

    /// Something before and after a write.
    pub struct Sides {
        /// In a dry run: its fields now, without secrets.
        pub before: Option<OpenFields>,
        /// In a dry run: its fields after the write, without secrets.
        pub after: Option<OpenFields>,
    }

    /// Why a request was refused or has failed (RFC 9457).
    #[schemars(rename = "Problem")]
    pub struct ProblemBody {
        /// The code as a URI.
        pub r#type: String = "urn:muster:problem:invalid",
        /// For programs. Codes do not change.
        pub code: ProblemCode,
        /// For programs: tells some problems with the same code apart.
        pub reason?: Option<ProblemReason>,
        /// The HTTP status.
        pub status: u16 = 422,
        /// What the code means.
        pub title: String = "A value is not valid",
        /// For people: what is wrong, and what to do next.
        pub detail: String = DETAIL,
        /// The part of `detail` that names a parameter or a flag. Leave it out if your users have neither.
        pub advice?: Option<String> = ", or repeat the write with force",
        /// The field of the body that is wrong.
        pub field?: Option<String> = "macs",
        /// The parameter of the query that is wrong.
        pub parameter?: Option<String> = "where",
        /// Where a template is wrong.
        #[serde(flatten)]
        pub at: InTemplate,
        /// All problems that were found. Those of an install are texts.
        pub problems?: Vec<Listed>,
        /// The renders that would fail.
        pub failures?: Vec<RenderFailure>,
        /// The revision that the object has now, or 0 if it is gone.
        pub current?: Option<u64> = REVISION,
        /// The revision that was sent.
        pub read?: Option<u64> = REVISION,
        /// The params whose new schemas do not fit their stored values.
        pub params?: Vec<String> = ["timezone"],
        /// The sets that give a field different values.
        pub sets?: Vec<String> = ["site"],
        /// The machines that `override_in_use` must name.
        pub machines?: Vec<String> = ["m1"],
        /// How many machines of the pool meet the conditions of a claim, whether they are free or not.
        pub matching?: Option<usize> = 2,
        /// What an apply would have deleted.
        pub deletions?: Vec<ObjectKey>,
        /// After a wait: the values that the fields of the condition have.
        pub values?: Option<OpenFields>,
        /// The media types or encodings that the API reads.
        pub accepted?: Vec<String> = ["application/json"],
        /// The permission that is missing.
        pub verb?: Option<String> = "install",
        /// The kind on which it is missing.
        pub kind?: Option<String> = "machines",
        /// The thing on which it is missing. Empty if it is no single one.
        pub key?: Option<String> = "m1",
        /// Where the upload continues.
        pub offset?: Option<u64> = 4096,
    }

    /// A problem of one of the objects that were sent.
    pub struct ObjectProblem {
        /// The position of the object, counted from 0.
        pub index: usize = 0,
        /// Its kind.
        pub kind: Option<String> = "machine",
        /// Its key.
        pub key: Option<String> = "m1",
        /// The field that is wrong.
        pub field: Option<String> = "macs",
        /// For programs.
        pub code: ProblemCode,
        /// For programs: tells some problems with the same code apart.
        pub reason?: Option<ProblemReason>,
        /// For people.
        pub detail: String = DETAIL,
    }
}
