//! Reads files of checksums.

use std::collections::BTreeMap;

use muster_model::Sha256;

/// Digests by the names of files.
pub type Sums = BTreeMap<String, Sha256>;

/// Reads the lines with a SHA-256, in the form of GNU, of BSD, or of an apt release.
pub fn parse(text: &str) -> Sums {
    let entry = |line: &str| {
        let (name, digest) = match *line.split_whitespace().collect::<Vec<_>>() {
            ["SHA256", name, "=", digest] => (name.strip_prefix('(')?.strip_suffix(')')?, digest),
            [digest, name] => (name.trim_start_matches('*'), digest),
            [digest, size, name] if size.parse::<u64>().is_ok() => (name, digest),
            _ => return None,
        };
        Some((
            name.trim_start_matches("./").to_owned(),
            digest.parse().ok()?,
        ))
    };
    text.lines().filter_map(entry).collect()
}
