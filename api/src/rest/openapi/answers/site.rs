//! The schemas of answers that report on the cluster, on boots and on DHCP.

use crate::query::records::{
    ADDRESS, INSTALL, LOCK, MAC, MACHINE, NODE, NODE_IDENTITY, NODE_STATUS, OF_LEASES, PHASE,
    REVISION,
};
use crate::query::types::Type::{
    Any, Flag, List, Map, Named, Number, Of, Optional, OrNull, Text, Time, Word,
};
use crate::query::types::{Member, Record};

pub const RECORDS: &[&Record] = &[
    &INSTALL,
    &LOCK,
    &HEALTH,
    &CLUSTER,
    &CLUSTER_NODE,
    &UPGRADE,
    &FINALIZED,
    &ROTATION,
    &DIAGNOSIS,
    &FINDING,
    &NODE_FACTS,
    &NODE_LOG,
    &KEPT,
    &LEASE_STORY,
    &LEASE_CHANGE,
    &BOOT_STEP,
    &EFFECTIVE_PARAM,
    &BOOT_PLAN,
    &BOOT_FILE,
];

#[rustfmt::skip]
const HEALTH: Record = Record {
    name: "Health",
    about: "The node answers.",
    groups: &[&[
        ("status", Word(&["alive", "ready"]), "What was checked"),
        ("fault", Optional(&Text("the disk is full")), "Why the node does not take part in the cluster"),
    ]],
};

#[rustfmt::skip]
const CLUSTER: Record = Record {
    name: "Cluster",
    about: "The state of the cluster, as one node sees it.",
    groups: &[&[
        ("cluster_id", OrNull(&Text("0b8e5c1d-7a42-4f6b-8d39-c5e1f2a7b604")), "The id of the cluster"),
        ("leader", OrNull(&Number(1)), "The id of the leader"),
        ("revision", REVISION, "The last revision that this node has applied"),
        ("quorum", Flag, "Whether this node reaches a quorum"),
        ("schema", Number(3), "The schema that the cluster uses"),
        ("minority_since", OrNull(&Time), "Since when this node is in minority mode"),
        ("nodes", List(&Of(&CLUSTER_NODE)), "All nodes"),
    ]],
};

#[rustfmt::skip]
const CLUSTER_NODE: Record = Record {
    name: "ClusterNode",
    about: "The present status of a node.",
    groups: &[NODE_IDENTITY, NODE_STATUS, &[
        ("revision", OrNull(&REVISION), "The last revision that it has applied"),
    ]],
};

#[rustfmt::skip]
const UPGRADE: Record = Record {
    name: "Upgrade",
    about: "The progress of an upgrade.",
    groups: &[&[
        ("to", Text("0.3.0"), "The version that all nodes should run"),
        ("schema", Number(2), "The schema that the cluster uses"),
        ("supported_schema", Number(3), "The newest schema that all nodes support"),
        ("raisable_since", OrNull(&Time), "Since when all nodes support a newer schema"),
        ("raise_due", OrNull(&Time), "When the cluster switches to it by itself"),
        ("left", List(&NODE), "The nodes to upgrade, in this order"),
        ("under_way", OrNull(&NODE), "The node that is draining"),
        ("not_now", List(&Text("node `n2` is not live")), "Why no node may be taken down now"),
    ]],
};

#[rustfmt::skip]
const FINALIZED: Record = Record {
    name: "Finalized",
    about: "The end of an upgrade.",
    groups: &[&[
        ("schema", Number(3), "The schema that the cluster uses now"),
    ]],
};

#[rustfmt::skip]
const ROTATION: Record = Record {
    name: "Rotation",
    about: "The result of replacing the key for secrets.",
    groups: &[&[
        ("key", Number(2), "The number of the new key"),
        ("sealed", Number(12), "How many objects were encrypted again"),
    ]],
};

#[rustfmt::skip]
const DIAGNOSIS: Record = Record {
    name: "Diagnosis",
    about: "Problems of the site, with the facts behind them.",
    groups: &[&[
        ("findings", List(&Of(&FINDING)), "The problems, the worst first"),
        ("cluster", Optional(&OrNull(&Map(&Any))), "Facts about members, subnets, objects and alerts"),
        ("nodes", Optional(&List(&Of(&NODE_FACTS))), "Facts about each node"),
        ("unheard", Optional(&List(&Map(&Any))), "The nodes that did not answer, each with `node` and `why`"),
    ]],
};

#[rustfmt::skip]
const FINDING: Record = Record {
    name: "Finding",
    about: "A problem of the site.",
    groups: &[&[
        ("severity", Word(&["warning", "error", "note"]), "How bad it is"),
        ("check", Text("disk"), "What was checked. These names do not change"),
        ("node", OrNull(&NODE), "The node, unless it concerns the cluster"),
        ("finding", Text("the disk is almost full"), "What is wrong"),
        ("meaning", Text("uploads will fail"), "What that means"),
        ("next", Text("delete unused artifacts"), "What to do"),
        ("kind", Optional(&Text("webhook")), "The kind of the object that it is about"),
        ("key", Optional(&Text("cmdb")), "The key of that object"),
    ]],
};

#[rustfmt::skip]
const NODE_FACTS: Record = Record {
    name: "NodeFacts",
    about: "Facts about a node and its host.",
    groups: &[&[
        ("name", NODE, "Name of the node"),
        ("certificate_days", OrNull(&Number(300)), "Days until its certificate expires"),
        ("clock", OrNull(&Map(&Any)), "Its own time, and that of the cluster"),
        ("configuration", OrNull(&Map(&Any)), "The options with which it was started"),
        ("host", Map(&Any), "Its disk, ports, files and loaders"),
        ("links", OrNull(&Map(&Any)), "Its interfaces, and the relays and other DHCP servers on them"),
    ]],
};

#[rustfmt::skip]
const NODE_LOG: Record = Record {
    name: "NodeLog",
    about: "The latest log lines of a node.",
    groups: &[&[
        ("lines", List(&Text("INFO artifact uploaded")), "The lines, the oldest first"),
    ]],
};

#[rustfmt::skip]
pub const OF_ONE_LEASE: &[Member] = &[
    ("kept", Optional(&Of(&KEPT)), "Why the address is not free yet. Lists do not have this"),
];

#[rustfmt::skip]
const KEPT: Record = Record {
    name: "KeptAddress",
    about: "An address that belongs to nobody, but is not free.",
    groups: &[&[
        ("until", Time, "When it is free at the latest"),
        ("why", List(&Text("another device was found to use the address")), "The reasons"),
    ]],
};

#[rustfmt::skip]
const LEASE_STORY: Record = Record {
    name: "LeaseStory",
    about: "Why a client has its address, or has none.",
    groups: &[&[
        ("leases", List(&Named("Lease")), "Its present and past leases"),
        ("reservations", List(&Map(&Any)), "The fields of its reservations"),
        ("history", List(&Of(&LEASE_CHANGE)), "The latest changes of its leases"),
        ("history_since", OrNull(&Time), "How far back the history goes"),
        ("now", List(&Map(&Any)), "What DHCP would answer now"),
        ("refusals", List(&Map(&Any)), "The requests that nodes have refused or ignored"),
        ("unheard", List(&NODE), "The nodes that did not answer"),
    ]],
};

#[rustfmt::skip]
const LEASE_CHANGE: Record = Record {
    name: "LeaseChange",
    about: "A lease as it was after a change.",
    groups: &[OF_LEASES, &[
        ("what", Text("extended"), "What happened"),
        ("at", Time, "When it happened"),
        ("actor", Text("admin"), "Who did it"),
        ("revision", REVISION, "The revision of the change"),
    ]],
};

#[rustfmt::skip]
const BOOT_STEP: Record = Record {
    name: "BootStep",
    about: "A step of a boot. Its further fields depend on `fact`.",
    groups: &[&[
        ("fact", Word(&["offered", "bound", "loader", "script", "kernel", "initrd", "file", "reported", "install",
            "stalled"]), "What happened"),
        ("at", Time, "When it was first seen"),
        ("until", OrNull(&Time), "When it was last seen, if it was repeated"),
        ("times", Number(1), "How many times in a row it was seen"),
        ("node", OrNull(&NODE), "The node that saw it"),
        ("address", Optional(&ADDRESS), "The address that was offered or bound"),
        ("name", Optional(&Text("snponly.efi")), "The loader that was sent"),
        ("boots", Optional(&Text("debian")), "What the script boots"),
        ("revision", Optional(&REVISION), "The revision from which the script was made"),
        ("attempt", Optional(&Number(1)), "The attempt of the install"),
        ("path", Optional(&Text("debian/vmlinuz")), "The file that was sent"),
        ("phase", Optional(&PHASE), "How the install ended"),
        ("why", Optional(&Text("cancelled by admin")), "Why the install ended"),
    ]],
};

#[rustfmt::skip]
const EFFECTIVE_PARAM: Record = Record {
    name: "EffectiveParam",
    about: "The value that a param has for a machine.",
    groups: &[&[
        ("name", Text("timezone"), "Name of the param"),
        ("value", Any, "Its value. Secrets are hidden"),
        ("from", Text("default"), "Where the value is set"),
        ("problem", OrNull(&Text("must be a string")), "Why the value does not fit the schema of the param"),
    ]],
};

#[rustfmt::skip]
const BOOT_PLAN: Record = Record {
    name: "BootPlan",
    about: "What a machine would boot now, and why.",
    groups: &[&[
        ("mac", MAC, "Its MAC"),
        ("machine", OrNull(&MACHINE), "Its name, if it is registered"),
        ("target", Word(&["bootenv", "install", "local", "hold"]), "What it would do"),
        ("rule", Text("the bootenv of the machine"), "The rule that decides this"),
        ("reason", Optional(&Text("the machine is not registered")), "Why it would wait"),
        ("install", Optional(&Of(&INSTALL)), "Its latest install"),
        ("locked", Optional(&Of(&LOCK)), "Its lock"),
        ("loaders", Map(&Map(&Any)), "For each platform, the `loader` and the object `by` which it is set"),
        ("local_boot", Text("auto"), "How it continues to its own disk"),
        ("architecture", Word(&["x86_64", "arm64"]), "Its processor architecture"),
        ("architecture_reason", Text("its firmware said so"), "How this is known"),
        ("secure_boot", Flag, "Whether its param `secure-boot` is true"),
        ("uefi_loader", Text("signed/debian-12/shimx64.efi"), "What it loads first if it boots by UEFI and PXE"),
        ("uefi_loader_reason", Text("the default"), "Why it loads this"),
        ("medium", Optional(&Text("debian-12")), "The medium that it boots"),
        ("kernel_args_withheld", Optional(&Text("this needs the right `render`")), "Why the arguments are not shown"),
        ("bootenv", Optional(&Text("debian")), "The bootenv"),
        ("kernel", Optional(&OrNull(&Of(&BOOT_FILE))), "The kernel"),
        ("initrds", Optional(&List(&Of(&BOOT_FILE))), "The initrds"),
        ("files", Optional(&List(&Map(&Any))), "The rendered files, each with `path` and `template`"),
        ("files_problem", Optional(&Text("param `timezone` is not set")), "Why a file cannot be rendered"),
        ("kernel_args", Optional(&Text("console=ttyS0")), "The rendered arguments of the kernel"),
        ("kernel_args_problem", Optional(&Text("param `console` is not set")), "Why they cannot be rendered"),
        ("kernel_args_held_by", Optional(&Map(&Any)), "The loaders that cannot pass them on, with the reasons"),
    ]],
};

#[rustfmt::skip]
const BOOT_FILE: Record = Record {
    name: "BootFile",
    about: "An artifact, or a file of a medium, that a machine loads.",
    groups: &[&[
        ("path", Text("debian/vmlinuz"), "Its path"),
        ("sha256", OrNull(&Text("6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c")),
            "The SHA-256 of the artifact that has it"),
        ("size", OrNull(&Number(6)), "Its length in bytes, or null for a file of a medium"),
    ]],
};
