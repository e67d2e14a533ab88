//! Finds out which system an ISO or a folder is, by the rules in the `media.yaml` of content.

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
