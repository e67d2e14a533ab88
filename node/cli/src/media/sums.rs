//! Reads files of checksums, and picks the newest of several builds.

use std::collections::BTreeMap;

use muster_model::Sha256;
use sha2::Digest as _;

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

pub fn digest(bytes: &[u8]) -> Sha256 {
    Sha256(sha2::Sha256::digest(bytes).into())
}

/// Of the names that fit a pattern with `*`, the one with the highest numbers.
pub fn newest<'a>(pattern: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let pattern = regex::escape(pattern).replace(r"\*", "[-+~._0-9A-Za-z]*");
    let pattern = regex::Regex::new(&format!("^{pattern}$")).ok()?;
    names
        .filter(|name| pattern.is_match(name))
        .max_by_key(|name| numbers(name))
}

/// The numbers in a version, by which versions are sorted.
pub fn numbers(text: &str) -> Vec<u64> {
    // The digits in `amd64` and `x86_64` would make 24.04 newer than 24.04.3.
    let words = text
        .split('-')
        .filter(|word| word.starts_with(|it: char| it.is_ascii_digit()));
    words
        .flat_map(|word| word.split(|it: char| !it.is_ascii_digit()))
        .filter_map(|it| it.parse().ok())
        .collect()
}
