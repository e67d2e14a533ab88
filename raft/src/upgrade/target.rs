//! The version that an operator wants to upgrade to.

use muster_storage::schema;
use semver::Version;

use crate::status::NodeStatus;

/// The version as nodes write it: `v0.9.0` and `0.9` are `0.9.0`. Any other text stays as it is.
pub fn normalise(typed: &str) -> String {
    let number = typed.trim().trim_start_matches(['v', 'V']);
    let version = Version::parse(number).or_else(|_| Version::parse(&format!("{number}.0")));
    version.map_or_else(|_| typed.to_owned(), |version| version.to_string())
}

/// Why the nodes that are `left` cannot go to this version, while the cluster uses this schema.
pub fn warning(to: &str, left: &[&NodeStatus], cluster_schema: u16) -> Option<String> {
    let Ok(target) = Version::parse(to) else {
        let example = env!("CARGO_PKG_VERSION");
        return (!left.is_empty())
            .then(|| format!("`{to}` is not a version; write it like {example}"));
    };
    left.iter().find_map(|node| {
        let present = Version::parse(&node.version).ok()?;
        let name = &node.name;
        if !is_same_or_next(&present, &target) && !is_same_or_next(&target, &present) {
            return Some(format!(
                "node `{name}` cannot go from {present} to {to}; install each minor version in turn, and finalize each time"
            ));
        }
        let goes_back = (target.major, target.minor) < (present.major, present.minor);
        (goes_back && cluster_schema == schema::CURRENT).then(|| {
            format!("the cluster is finalized at schema {cluster_schema}, so {to} will not start on the data of node `{name}`")
        })
    })
}

fn is_same_or_next(older: &Version, newer: &Version) -> bool {
    match newer.major.checked_sub(older.major) {
        Some(0) => matches!(newer.minor.checked_sub(older.minor), Some(0 | 1)),
        Some(1) => newer.minor == 0,
        _ => false,
    }
}
