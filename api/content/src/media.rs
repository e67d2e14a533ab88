//! Finds out which OS an ISO or a folder is, by the rules in the `media.yaml` of content.

pub mod recognise;
#[allow(missing_docs)] // `docs/reference/media.md` describes each field.
pub mod rules;
pub mod source;
pub mod unpack;
pub mod versions;

use muster_model::Sha256;

/// A file's name, with only the characters that names of objects can have.
pub fn valid_name(name: &str) -> String {
    name.replace(
        |it: char| !it.is_ascii_alphanumeric() && !"._".contains(it),
        "-",
    )
}

/// The path of the artifact that has a file of a medium.
pub fn artifact_path(medium: &str, sha256: Sha256, file: &str) -> String {
    format!("media/{medium}/{}/{file}", short(sha256))
}

/// The part of a digest that stands in such a path.
pub fn short(sha256: Sha256) -> String {
    format!("{:.12}", sha256.to_string())
}

/// Whether a program is Muster's agent, of an earlier version than this one. It has the text that `--version` prints.
pub fn is_older_agent(program: &[u8]) -> bool {
    let numbers =
        |version: &str| Vec::from_iter(version.split('.').map(|it| it.parse::<u64>().ok()));
    let pattern = regex::bytes::Regex::new(r"muster-agent ([0-9]+\.[0-9]+\.[0-9]+)").ok();
    let found = pattern.and_then(|pattern| pattern.captures(program)?.get(1));
    found.is_some_and(|found| {
        numbers(&String::from_utf8_lossy(found.as_bytes())) < numbers(env!("CARGO_PKG_VERSION"))
    })
}
