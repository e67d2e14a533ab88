//! Reads what people write, in files and in request bodies. Bytes become text, and text becomes values with
//! their line numbers.

mod cloud_config;
mod json;
mod mend;
mod node;
mod relaxed;
mod room;
#[cfg(test)]
mod tests;
mod text;
mod yaml;

pub use cloud_config::CloudConfig;
pub(crate) use cloud_config::only_document;
pub use json::{json, json_within};
pub use mend::{mended_for_cloud_init, stored_values};
pub use node::{Content, Field, InputNode};
pub use room::Room;
pub use text::{GZIP_MAGIC, text};
use yaml::Dialect;

/// Deepest nesting of lists and maps.
pub const DEPTH_MAX: usize = 120;

/// How many bytes of memory the values of a short text may take, such as a sign-on or the value of one param.
pub const SMALL_ROOM: usize = 32 << 20;

/// Why something cannot be read, and where.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct InputFault {
    /// Counted from 1.
    pub line: usize,
    /// The problem, and what to do.
    pub problem: String,
}

impl InputFault {
    pub(crate) fn new(line: usize, problem: impl Into<String>) -> Self {
        let problem = problem.into();
        Self { line, problem }
    }
}

/// Reads all documents of a file, as YAML or JSON.
///
/// # Errors
/// Fails if the file is neither YAML nor JSON, or defines a field twice. The error lists all problems that were found.
pub fn documents(bytes: &[u8]) -> Result<Vec<InputNode>, Vec<InputFault>> {
    documents_within(bytes, usize::MAX)
}

/// As [`documents`], for what a node is sent: the values may take about `room` bytes of memory.
///
/// # Errors
/// Also fails if they need more.
pub fn documents_within(bytes: &[u8], room: usize) -> Result<Vec<InputNode>, Vec<InputFault>> {
    match all_within(bytes, &Room::new(room)) {
        (found, faults) if faults.is_empty() => Ok(found),
        (_, faults) => Err(faults),
    }
}

/// As [`documents`], but returns the readable documents together with the problems.
pub fn all(bytes: &[u8]) -> (Vec<InputNode>, Vec<InputFault>) {
    all_within(bytes, &Room::new(usize::MAX))
}

fn all_within(bytes: &[u8], room: &Room) -> (Vec<InputNode>, Vec<InputFault>) {
    let text = match text(bytes) {
        Ok(text) => text,
        Err(fault) => return (Vec::new(), vec![fault]),
    };
    let json = relaxed::strict(&text);
    let start = json.trim_start();
    if start.starts_with('<') && !start.starts_with("<<") {
        let problem =
            "this is HTML or XML, but YAML or JSON is expected; check that it is not a web page";
        return (Vec::new(), vec![InputFault::new(1, problem)]);
    }
    let as_yaml = |is_json: bool| {
        let dialect = if is_json {
            Dialect::Json
        } else {
            Dialect::Yaml
        };
        let read = yaml::documents(&text, dialect, room);
        (read.found, read.faults)
    };
    if !start.starts_with(['{', '[']) {
        return as_yaml(false);
    }
    let inside = start.trim_start_matches(|c: char| "[{".contains(c) || c.is_whitespace());
    // Separate documents exist only in YAML, even if the first one looks like JSON.
    let has_documents = || text.lines().any(|line| line.starts_with("---"));
    let is_json = inside.starts_with('"') && !has_documents();
    match json::documents(&json, room.left.get()) {
        Ok(all) => all,
        // YAML would join the lines of the string.
        Err(json::Unread::Torn(fault)) if is_json => (Vec::new(), vec![fault]),
        // Text that starts like JSON may still be YAML, which allows more.
        Err(json::Unread::Torn(fault) | json::Unread::Not(fault)) => match as_yaml(is_json) {
            (_, faults) if is_json && !faults.is_empty() => (Vec::new(), vec![fault]),
            all => all,
        },
    }
}
