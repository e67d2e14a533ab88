//! The parameters that queries can have.

/// A parameter of the query.
#[derive(Debug, PartialEq, Eq)]
pub struct Parameter {
    /// Tells it from other parameters with the same name.
    pub id: &'static str,
    /// Its name.
    pub name: &'static str,
    /// Which values it takes.
    pub value: Form,
    /// What it is for.
    pub summary: &'static str,
    /// Values that it can have.
    pub examples: &'static [&'static str],
}

impl Parameter {
    /// Whether the requests that take it cannot do without it.
    pub fn is_required(&self) -> bool {
        [FOR, TEMPLATE, VERB, SCOPE].contains(&self)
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

macro_rules! parameters {
    ($($constant:ident = $name:literal, $form:expr, $summary:literal $(, $example:literal)*;)*) => {
        $(pub(super) const $constant: &Parameter = &Parameter {
            id: stringify!($constant), name: $name, value: $form, summary: $summary, examples: &[$($example),*],
        };)*
    };
}

parameters! {
    CONSISTENCY = "consistency", Form::Word(&["linear", "local"]),
        "`linear`: the answer includes every write that was confirmed before, else 503. `local`: the answer is \
         what this node has. Default: `linear` with a quorum; without one, what this node has, marked with the \
         header Muster-Stale";
    MIN_REVISION = "min_revision", Form::Number,
        "Wait until this node has applied this revision, as an earlier answer gave it in Muster-Revision";
    FORCE = "force", Form::Flag,
        "`true`: write even if templates no longer render for some machines, or stored values do not fit a new schema";
    LIMIT = "limit", Form::Number, "Return at most this many items";
    AFTER = "after", Form::Text, "Start after this item: `next` of the previous page";
    LABEL = "label", Form::Text, "Only machines with this label: `NAME` or `NAME=VALUE`", "rack=r1";
    WHERE = "where", Form::Text, "Only items that meet this condition, as in `labels.rack in (r1, r2) and not locked`",
        "revision > 0";
    SORT = "sort", Form::Text,
        "Sort by these fields, separated by commas. `-` before a field puts the largest value first",
        "-updated_at";
    FIELDS = "fields", Form::Text,
        "Return only these fields of each item, separated by commas, as in `name,labels.rack`",
        "revision,updated_at";
    COUNT = "count", Form::Flag, "`true`: add `count`, the number of matches on this page and all later ones";
    FOR = "for", Form::Text, "What to wait for: a condition as in a search, `exists` or `deleted`", "exists";
    TIMEOUT_SECS = "timeout_secs", Form::Number, "Give up after this many seconds, at most a week. Default: 1800";
    KINDS = "kinds", Form::Text, "Only events of these kinds, separated by commas, as in `machine,install,step`",
        "machine,step";
    LIST = "list", Form::Flag, "`true`: begin with all that exists, unless the stream is resumed";
    SINCE = "after", Form::Number, "Start after this revision";
    PRUNE = "prune", Form::Flag, "`true`: delete the objects that the set had and that are not in this request";
    MAX_DELETIONS = "max_deletions", Form::Number,
        "Refuse the request if it would delete more objects than this. Default: 10";
    KIND = "kind", Form::Text, "Only events of this kind, as in `machine`", "machine";
    KEY = "key", Form::Text, "Only events of the object with this key", "m1";
    TO = "to", Form::Text, "The version to upgrade to. Default: the newest version that any node runs";
    WITH_ARTIFACTS = "artifacts", Form::Flag, "`true`: include the bytes of all artifacts";
    PROBE = "probe", Form::Flag, "`true`: nodes first search for other DHCP servers";
    TEMPLATE = "template", Form::Text, "Name of the template", "preseed";
    BOOTENV = "bootenv", Form::Text, "Render as if the machine booted this bootenv", "debian";
    SHA256 = "sha256", Form::Text, "The expected SHA-256. A file with another one is refused";
    MACHINE = "machine", Form::Text, "Name, UUID, MAC or address of the machine", "m1";
    MAC = "mac", Form::Text, "MAC of the machine, instead of `machine`", "52:54:00:00:00:50";
    USER = "user", Form::Text, "Only the tokens of this user", "deploy";
    VERB = "verb", Form::Text, "A verb, as in the rules of a role", "install";
    SCOPE = "kind", Form::Text, "A kind, as in the rules of a role", "machines";
    THING = "key", Form::Text, "One thing of this kind. Default: all of them", "m1";
    FIELD = "field", Form::Text, "One of its fields. Default: all of them";
    PARAM = "param", Form::Text, "Only this param";
    TIME = "time", Form::Text, "A time, as in RFC 3339: `2026-12-22T03:14:00Z`. Default: now";
    ACTOR = "actor", Form::Text, "Only what this user did, or root with this login name", "admin";
    ACTION = "action", Form::Text, "Only this action, as in `deleted`";
    OUTCOME = "outcome", Form::Word(&["done", "refused", "failed"]), "Only entries with this outcome";
    FROM = "since", Form::Text, "Only entries from this time on, as in RFC 3339", "2026-01-01T00:00:00Z";
    UNTIL = "until", Form::Text, "Only entries up to this time";
    ORDER = "order", Form::Word(&["newest", "oldest"]), "Which entries come first";
    HEAD = "head", Form::Text, "`ID:DIGEST` of an entry that you noted earlier. The record must still have it";
}
