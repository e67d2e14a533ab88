//! Reads the YAML of user data, which is one document.

use std::collections::HashSet;

use super::yaml::{self, Dialect, Documents};
use super::{Field, InputFault, InputNode, Room, mended_for_cloud_init};

/// A cloud-config that was read.
#[derive(Debug)]
pub struct CloudConfig {
    /// As it was given.
    pub text: String,
    /// Its outermost keys.
    pub fields: Vec<Field>,
    /// Those of them whose values define an anchor.
    pub anchor_holders: HashSet<String>,
}

/// The only document of a text.
pub(crate) struct Document {
    /// None if the text is empty.
    pub root: Option<InputNode>,
    /// The keys that it has twice.
    pub repeated: Vec<InputFault>,
    pub anchor_holders: HashSet<String>,
}

pub(crate) fn only_document(text: &str, room: &Room) -> Result<Document, InputFault> {
    let is_forbidden = |letter: char| letter.is_control() && !letter.is_ascii_whitespace();
    if let Some(index) = text.lines().position(|line| line.contains(is_forbidden)) {
        return Err(InputFault::new(
            index + 1,
            "YAML cannot have control characters; remove them",
        ));
    }
    let Documents {
        mut found,
        failure,
        faults,
        anchor_holders,
    } = yaml::documents(&mended_for_cloud_init(text), Dialect::CloudConfig, room);
    if let Some(fault) = failure {
        return Err(fault);
    }
    if let Some(second) = found.get(1) {
        return Err(InputFault::new(
            second.line,
            "cloud-init reads only one YAML document; merge this one into the first, with each key once",
        ));
    }
    Ok(Document {
        root: found.pop().filter(|root| !root.is_nothing()),
        repeated: faults,
        anchor_holders,
    })
}
