//! Finds MACs that have lost their last digit. `Mac` itself reads them, and must go on doing so: rules of the cluster
//! depend on what it accepts.

use muster_model::Mac;

/// What to say about such a MAC, after its text.
pub const CUT_OFF: &str = "is cut off: its last byte has only one digit";

/// Whether the last byte has one digit although another byte keeps its leading zero, as in `52:54:00:bb:00:0`. A tool that
/// drops leading zeros drops all of them, as in `52:54:0:bb:0:0`.
pub fn is_cut_off(text: &str) -> bool {
    let bytes = text.trim().rsplit(|c: char| !c.is_ascii_hexdigit());
    let mut bytes = bytes.take(6);
    text.parse::<Mac>().is_ok()
        && bytes.next().is_some_and(|last| last.len() == 1)
        && bytes.any(|byte| byte.len() == 2 && byte.starts_with('0'))
}
