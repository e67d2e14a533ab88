//! Many objects in one write: bundles, the sets that remember them, and content.

use muster_model::access::Scope::Objects;
use muster_model::access::Verb::{Read, Write};
use muster_model::{Content, ObjectKind};
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::endpoint::Needs::{Anywhere, Permission};
use crate::endpoint::{Dry, Endpoint, delete, get, post};
use crate::schema;
use crate::values::{Done, Page, REVISION};
use crate::writes::{Difference, HURT, ObjectKey, Sides, Told};

endpoints! {
    /// Write an array of objects. If one is refused, none is written. Up to 10,000 changes are one step.
    pub const APPLY: Endpoint<Applied, Bundle, Skipping> =
        post("/apply", Anywhere(Write)).takes_bundle().dry(Dry::OwnAnswer).with_trial().refuses(&[412, 423]);
    /// Say what an apply of these objects would change, with each object before and after. Writes nothing.
    pub const PREVIEW_APPLY: Endpoint<Applied, Bundle, Skipping> =
        post("/apply/preview", Anywhere(Write)).takes_bundle().dry(Dry::Always).with_trial().refuses(&[412, 423]);
    /// Write an array of objects as this set. If one is refused, none is written.
    pub const APPLY_SET: Endpoint<Applied, Bundle, Pruning> =
        post("/sets/{name}/apply", Anywhere(Write)).takes_bundle().dry(Dry::OwnAnswer).with_trial().refuses(&[412, 423]);
    /// Install or upgrade content that belongs together: all of it, or none.
    pub const INSTALL_CONTENT: Endpoint<ContentResult, ContentOrder> =
        post("/apply/content", Permission(Write, Objects(ObjectKind::Content))).dry(Dry::OwnAnswer).with_trial().refuses(&[412, 423]);
    /// List the content that this node carries.
    pub const LIST_BUILT_IN: Endpoint<Page<BuiltIn>> = get("/built-in", Permission(Read, Objects(ObjectKind::Content)));
    /// What the cluster lacks of built-in content and of all that it requires. Send the answer to `/apply/content`.
    pub const GET_BUILT_IN: Endpoint<ContentOrder> =
        get("/built-in/{name}", Permission(Write, Objects(ObjectKind::Content))).refuses(&[409]);
    /// List the sets that were applied.
    pub const LIST_SETS: Endpoint<Page<SetSummary>> = get("/sets", Anywhere(Read));
    /// The objects of a set.
    pub const GET_SET: Endpoint<SetMembers> = get("/sets/{name}", Anywhere(Read)).refuses(&[422]);
    /// Forget a set. Its objects stay as they are.
    pub const FORGET_SET: Endpoint<Done> = delete("/sets/{name}", Anywhere(Write)).dry(Dry::Report);
}

queries! {
    /// What the apply of a set may delete or leave out.
    #[derive(Copy)]
    pub struct Pruning {
        /// `true`: delete the objects that the set had and that are not in this request.
        pub prune?: bool,
        /// Refuse the request if it would delete more objects than this. Default: 10.
        pub max_deletions: Option<usize>,
        /// `true`: leave out the machines whose change is refused because they are in use, and what depends on their change.
        pub skip_protected?: bool,
    }

    /// What an apply may leave out.
    pub struct Skipping {
        /// `true`: leave out the machines whose change is refused because they are in use, and what depends on their change.
        pub skip_protected?: bool,
    }
}

/// Objects as people write them, each with its `kind`, and perhaps with an [`Expectation`] in `if`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Bundle(pub Vec<Value>);

schema!(Bundle, "Bundle", inline: true, json_schema!({
    "type": "array",
    "items": schema::named("BundleItem"),
    "examples": [Value::from_iter([ObjectKind::Profile, ObjectKind::Machine].map(schema::example))],
}));

/// What the stored object must be like. Otherwise no object of the bundle is written.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// `true`: it must exist. `false`: it must not exist.
    pub exists: Option<bool>,
    /// It must exist and be at this revision.
    pub revision: Option<u64>,
    /// It must exist and meet this condition, as in a search. Only its own fields can be used.
    pub r#where: Option<String>,
}

/// Content packs to install or to upgrade.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"content": [{"name": "ours", "version": "1.0.0"}]}))]
#[serde(deny_unknown_fields)]
pub struct ContentOrder {
    /// Each one replaces the installed content pack of its name.
    pub content: Vec<Content>,
}

words! {
    /// What an apply did to an object.
    pub enum Became { Changed = "changed", Created = "created", Unchanged = "unchanged", Deleted = "deleted", Kept = "kept" }
}

answers! {
    /// The result of an apply.
    pub struct Applied {
        /// What became of each object.
        pub items: Vec<AppliedObject>,
        /// Those of the warnings that say who loses something, or what another file had set and this apply removes.
        pub hurts?: Vec<String> = [HURT],
        /// The revision of the write. In a dry run, that of the cluster.
        pub revision: u64 = REVISION,
        /// Warnings and the trial.
        #[serde(flatten)]
        pub told: Told,
    }

    /// What an apply did to one object.
    pub struct AppliedObject {
        /// Its kind.
        pub kind: String = "machine",
        /// Its key.
        pub key: String = "m1",
        /// What became of it.
        pub result: Became,
        /// Whether it is new.
        pub created: bool,
        /// The fields that changed.
        pub fields: Vec<String> = ["labels.rack"],
        /// Those of them that somebody else had changed since the last apply.
        pub over: Vec<String> = ["labels.rack"],
        /// Those of them that were in the last apply, but not in this one.
        pub taken_back?: Vec<String> = ["labels.rack"],
        /// Stored fields that were not sent and stay.
        pub left: Vec<String> = ["labels.rack"],
        /// The name that the machine had, if the apply has renamed it.
        pub renamed_from?: Option<String> = "m0",
        /// Why it was kept as it is.
        pub reason?: Option<String> = "it is locked",
        /// True if `skip_protected` has left out its change, or its rename.
        pub skipped?: Option<bool>,
        /// In a dry run: its two versions, if they differ.
        #[serde(flatten)]
        pub sides: Option<Sides>,
    }

    /// The result of installing or upgrading content packs.
    pub struct ContentResult {
        /// In a dry run: the objects that would change.
        pub items?: Option<Vec<Difference>>,
        /// In a dry run: what machines would get that differs.
        pub texts?: Option<Vec<ChangedText>>,
        /// In a dry run: how many machines boot a bootenv or were installed by one.
        pub machines?: Option<usize> = 12,
        /// In a dry run: for how many of them the texts were compared.
        pub compared?: Option<usize> = 12,
        /// The present revision of the cluster.
        pub revision: u64 = REVISION,
        /// Warnings and the trial.
        #[serde(flatten)]
        pub told: Told,
    }

    /// A text of a machine before and after a change, without secrets.
    pub struct ChangedText {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Where the text is used.
        pub place: String = "kernel_args",
        /// The text now.
        pub before: String = "quiet",
        /// The text after the change.
        pub after: String = "quiet console=ttyS0",
    }

    /// A content pack that comes with Muster.
    pub struct BuiltIn {
        /// Its name.
        pub name: String = "debian-12",
        /// Its version.
        pub version: String = "1.0.0",
        /// What it is for.
        pub description: Option<String> = "Installs Debian 12",
        /// Its bootenvs. A content pack without any only serves other packs.
        pub bootenvs: Vec<String> = ["debian-12"],
    }

    /// A set that was applied.
    pub struct SetSummary {
        /// Its name.
        pub name: String = "site",
        /// How many objects it has.
        pub objects: usize = 100,
    }

    /// The objects that one apply answers for.
    pub struct SetMembers {
        /// Name of the set.
        pub name: String = "site",
        /// Its objects.
        pub items: Vec<ObjectKey>,
    }
}
